//! Puts the answer's load on managed services.
//!
//! Each offer is sized in its own way:
//!
//! - MSK Standard: By a search of up to eight candidates, with the same exam as the answer, among `kafka.*`
//!   machines: Apache Kafka on the EC2 type of that name, with one gp2 volume of at most 250 MiB/s.
//!   Replication between zones is free. `--machine kafka.m5.xlarge` or `--provider msk` gives it the whole
//!   answer.
//! - MSK Express: The cheapest brokers whose published sustained limits hold with the `--headroom`, after the
//!   failure in `--survive`.
//! - MSK Serverless, Confluent Cloud: The units that the peak takes, all month. The peak with its headroom
//!   must fit into one cluster.
//!
//! The limits are on data in and out, partitions or replicas, requests, connections, and data per partition.
//! An offer that cannot take the load gets the reason instead of a price. Requests are estimated from the
//! batches, and a client counts as one connection. A month has 720 hours.

use trial_size_report::{ClusterHealth, CostItem, CostKind, ManagedCluster};
use trial_text::format::count;

use super::offer::{Offer, OfferKind, UnitLimits};
use crate::candidate::Candidate;
use crate::error::Result;
use crate::lab::Lab;
use crate::price;
use crate::question::{Pins, SizeQuestion, set};
use crate::search::CandidateSearch;
use crate::slice::{batching, require_whole_load};

/// Every service spreads its brokers over this many zones, and has as many replicas unless it is simulated.
const ZONES: u32 = 3;
/// The most candidates that are run for one service.
const CANDIDATES_MAX: usize = 8;

/// The load as a service meters it: after compression, and at the peak.
#[derive(Clone, Copy, Debug)]
pub(super) struct MeteredLoad {
    pub in_bytes_per_s: f64,
    pub groups: f64,
    /// The average as a share of the peak.
    pub average_share: f64,
    /// The size of one copy of all retained records.
    pub retained_bytes: f64,
    pub partitions: u32,
    /// An estimate: a request for each batch that is sent, and for each that a group reads.
    pub requests_per_s: f64,
    /// A lower bound of the connections.
    pub clients: f64,
    pub reads_nearest: bool,
}

/// Prices the services that cannot be simulated.
pub(super) fn priced(question: &SizeQuestion, chosen: &Candidate) -> Vec<ManagedCluster> {
    let load = MeteredLoad::of(question, chosen);
    let cheapest = |service: &String| {
        let sizes = question.planning.prices.sizes(service).filter(|offer| offer.kind != OfferKind::Machine);
        let clusters: Vec<_> = sizes.map(|offer| by_limits(question, offer, load)).collect();
        // Prices often grow in step with size, and then the fewest brokers win. If no size fits, the largest tells why.
        let fitting = clusters.iter().filter(|cluster| cluster.usd_per_month.is_some());
        let cheapest = fitting
            .min_by_key(|cluster| (cluster.usd_per_month.map(|usd| usd.round() as u64), cluster.units));
        cheapest.or(clusters.last()).cloned()
    };
    question.planning.managed.iter().filter_map(cheapest).collect()
}

/// Searches each service that runs Apache Kafka on known machines, and puts it before the `found` ones.
pub(super) fn simulate(lab: &Lab<'_>, chosen: &Candidate, found: &mut Vec<ManagedCluster>) -> Result<()> {
    let planning = &lab.question.planning;
    let own = planning.prices.seller(&chosen.machine).map(|offer| &offer.name);
    for service in planning.managed.iter().rev().filter(|service| Some(*service) != own) {
        let sizes: Vec<_> = planning.prices.sizes(service).filter(|offer| offer.hardware.is_some()).collect();
        if !sizes.is_empty() {
            lab.supervisor.say(&format!("running the load on {service}"));
            found.insert(0, by_runs(lab, chosen, &sizes)?);
        }
    }
    Ok(())
}

fn by_runs(lab: &Lab<'_>, chosen: &Candidate, sizes: &[&Offer]) -> Result<ManagedCluster> {
    let question = on_service(&lab.question, chosen, sizes);
    let lab = Lab::new(question, lab.supervisor);
    let question = &lab.question;
    let unfit =
        |reason: String| ManagedCluster { reason, is_simulated: true, ..described(question, sizes[0]) };
    if let Err(refusal) = question.check() {
        return Ok(unfit(refusal.to_string()));
    }

    let mut search = CandidateSearch::default();
    search.run(&lab)?;
    let failures = search.failures();
    let Some(best) = search.best.filter(|best| require_whole_load(question, best).is_ok()) else {
        return Ok(unfit(match failures {
            0 => "the load is beyond its limits".to_owned(),
            tried => format!(
                "none of the {tried} cheapest clusters meets the goal; --provider {} tries more",
                sizes[0].provider
            ),
        }));
    };

    let costs = price::bill(question, &best);
    let space = best.space(question);
    let rebuilds = space.disk_bytes(question) > space.steady_bytes / question.goal.disk_fill;
    let offer = described(question, question.planning.prices.seller(&best.machine).unwrap_or(sizes[0]));
    let remarks = [
        (best.is_tiered(), "has tiered storage"),
        (rebuilds, "has disks with room for the replicas of failed brokers"),
    ];
    Ok(ManagedCluster {
        remarks: [offer.remarks.clone(), applying(&remarks)].concat(),
        size: format!("{} x {}", best.brokers, best.machine.name),
        units: best.brokers,
        partitions: best.partitions,
        is_simulated: true,
        is_tiered: best.is_tiered(),
        run: Some(lab.run(&best.at(question.goal.survive, question.demand.rate))?.run),
        usd_per_month: Some(costs.iter().map(|cost| cost.usd_per_month).sum()),
        costs,
        ..offer
    })
}

/// The same load, goal and clients, with only the service's machines to choose from.
fn on_service(asked: &SizeQuestion, chosen: &Candidate, sizes: &[&Offer]) -> SizeQuestion {
    let (mut machines, mut volumes): (Vec<_>, Vec<_>) =
        sizes.iter().filter_map(|offer| offer.hardware.clone()).unzip();
    // An older family that costs more for slower cores would only use up runs.
    let all = machines.clone();
    machines.retain(|it| {
        !all.iter().any(|other| {
            other.vcpu == it.vcpu
                && other.cpu_percent < it.cpu_percent
                && other.usd_per_hour < it.usd_per_hour
        })
    });
    volumes.truncate(1);

    let producer = &chosen.tuning.producer;
    let mut configs = asked.pins.configs.clone();
    configs.producer.clone_from(&chosen.tuning.configs.producer);
    configs.consumer.clone_from(&chosen.tuning.configs.consumer);
    set(&mut configs.producer, "compression.type", chosen.tuning.codec().name());
    set(&mut configs.producer, "batch.size", producer.batch_size);
    set(&mut configs.producer, "linger.ms", producer.linger.as_millis());

    let has_store = machines.iter().all(|machine| asked.planning.prices.store(machine).is_some());
    let mut question = asked.clone();
    question.pins = Pins {
        machines,
        volumes,
        partitions: asked.pins.partitions,
        tiered: asked.pins.tiered.filter(|is_tiered| !is_tiered),
        local_retention: asked.pins.local_retention.filter(|_| has_store),
        nearest_replica: Some(reads_nearest(asked, chosen)),
        configs,
        ..Pins::default()
    };
    question.demand.zones = ZONES;
    question.goal.budget = None;
    question.planning.kubernetes = None;
    question.candidates_max = asked.candidates_max.min(CANDIDATES_MAX);
    question
}

/// A cluster in one zone has no use for nearest replicas, but its consumers would use a service's.
fn reads_nearest(question: &SizeQuestion, chosen: &Candidate) -> bool {
    chosen.tuning.reads_nearest() || (question.demand.zones == 1 && question.pins.nearest_replica.is_none())
}

fn applying(remarks: &[(bool, &str)]) -> Vec<String> {
    remarks.iter().filter(|(applies, _)| *applies).map(|(_, remark)| (*remark).to_owned()).collect()
}

fn described(question: &SizeQuestion, offer: &Offer) -> ManagedCluster {
    let discount = question.planning.prices.discount_of(&offer.name);
    let percent = (discount * 1e4).round() / 100.0;
    ManagedCluster {
        remarks: applying(&[(discount > 0.0, &format!("has a discount of {percent} %"))]),
        offer: offer.name.clone(),
        price_date: offer.price_date.clone(),
        source: offer.source.clone(),
        ..ManagedCluster::default()
    }
}

impl MeteredLoad {
    fn of(question: &SizeQuestion, chosen: &Candidate) -> MeteredLoad {
        let demand = &question.demand;
        let producers = chosen.producers(question, demand.rate);
        let sent = demand.load(&chosen.tuning.configs, chosen.partitions, producers, demand.rate);
        let (_, per_batch) = batching(&chosen.tuning, &sent, demand.rate);
        // With keys, one request carries the batches of all partitions that a broker leads.
        let per_request = if demand.keyed { (chosen.partitions / chosen.brokers).max(1) } else { 1 };
        let groups = f64::from(demand.groups);
        let consumers = chosen.consumers(question, demand.rate).max(question.consumers_min());
        MeteredLoad {
            in_bytes_per_s: demand.rate * chosen.tuning.stored_bytes,
            groups,
            average_share: demand.average_share,
            retained_bytes: chosen.tuning.retained_bytes(question),
            partitions: chosen.partitions,
            requests_per_s: demand.rate / per_batch / f64::from(per_request) * (1.0 + groups),
            clients: f64::from(producers) + f64::from(consumers) * groups,
            reads_nearest: reads_nearest(question, chosen),
        }
    }

    /// The brokers or units that `factor` times the load takes, as a fraction, and the limit that decides it.
    fn units(&self, offer: &Offer, factor: f64, surviving: f64) -> (f64, &'static str) {
        let limits = &offer.limits;
        let in_mb_s = self.in_bytes_per_s * factor / 1e6;
        let needs = [
            (limits.in_mb_s, in_mb_s / surviving, "data in"),
            (limits.out_mb_s, in_mb_s * self.groups / surviving, "data out"),
            (limits.requests_per_s, self.requests_per_s * factor / surviving, "requests (estimated)"),
            (limits.connections, self.clients, "connections"),
            (limits.partitions, f64::from(self.partitions), "partitions"),
            (limits.replicas, f64::from(self.partitions * ZONES), "replicas"),
        ];
        let shares = needs.into_iter().filter_map(|(limit, need, what)| Some((need / limit?, what)));
        shares.max_by(|a, b| a.0.total_cmp(&b.0)).unwrap_or((0.0, "nothing"))
    }
}

/// Sizes an offer by its published limits.
pub(super) fn by_limits(question: &SizeQuestion, offer: &Offer, mut load: MeteredLoad) -> ManagedCluster {
    let factor = 1.0 + question.goal.headroom;
    let unfit = |reason: String| ManagedCluster { reason, ..described(question, offer) };

    let in_mb_s = load.in_bytes_per_s * factor / 1e6;
    let for_writes = offer.limits.partition_in_mb_s.map_or(0.0, |most| in_mb_s / most);
    let for_reads = offer.limits.partition_out_mb_s.map_or(0.0, |most| in_mb_s * load.groups / most);
    let partitions = for_writes.max(for_reads).ceil() as u32;
    if partitions > load.partitions && question.pins.partitions.is_some() {
        return unfit(format!("its limit per partition takes at least {partitions} partitions"));
    }
    load.partitions = load.partitions.max(partitions);

    let most = offer.limits.units.unwrap_or(f64::from(u16::MAX)) as u32;
    let has_brokers = offer.kind == OfferKind::Broker;
    let need = |units: u32| {
        let lost = match question.goal.survive {
            ClusterHealth::BrokerDown if has_brokers => 1,
            ClusterHealth::ZoneDown if has_brokers => units / ZONES,
            _ => 0,
        };
        load.units(offer, factor, f64::from(units - lost) / f64::from(units))
    };
    let step = if has_brokers { ZONES } else { 1 };
    let Some(bought) = (step..=most).step_by(step as usize).find(|units| need(*units).0 <= f64::from(*units))
    else {
        let (units, what) = need(most.max(step));
        let percent = count((units * 100.0 / f64::from(most.max(1))).ceil() as u64);
        return unfit(format!("the load with its headroom takes {percent} % of the limit on {what}"));
    };

    // Units are billed as they are used, so headroom is free.
    let units = if has_brokers { bought } else { (load.units(offer, 1.0, 1.0).0.ceil() as u32).max(1) };
    let costs = price::discounted(question, &offer.name, bill(offer, units, &load));
    let usd = &offer.usd;
    let is_unsized = offer.limits == UnitLimits { units: offer.limits.units, ..UnitLimits::default() };
    let gaps = [
        (is_unsized, "has no limits to size it by"),
        (usd.gib_month == 0.0, "has no price for storage"),
        (usd.gib_in + usd.gib_out + usd.gib_between_zones == 0.0, "has no price for traffic"),
    ];
    let offered = described(question, offer);
    ManagedCluster {
        is_unsized,
        remarks: [offered.remarks.clone(), applying(&gaps)].concat(),
        size: format!("{units} x {}", offer.size),
        units,
        partitions: load.partitions,
        reason: format!("its tightest limit is on {}", need(bought).1),
        usd_per_month: Some(costs.iter().map(|cost| cost.usd_per_month).sum()),
        costs,
        ..offered
    }
}

fn bill(offer: &Offer, units: u32, load: &MeteredLoad) -> Vec<CostItem> {
    let usd = &offer.usd;
    let written = load.in_bytes_per_s * load.average_share;
    let read = written * load.groups;
    let remote = f64::from(ZONES - 1) / f64::from(ZONES);
    let mut items = vec![
        price::hourly(if offer.kind == OfferKind::Broker { "brokers" } else { "capacity" }, units, usd.hour),
        price::hourly("partitions", load.partitions, usd.partition_hour),
        price::stored("storage", load.retained_bytes * offer.billed_copies, usd.gib_month),
        price::moved("data in", written, usd.gib_in),
        price::moved("data out", read, usd.gib_out),
        price::moved("producing between zones", written * remote, usd.gib_between_zones),
        price::moved(
            "consuming between zones",
            if load.reads_nearest { 0.0 } else { read * remote },
            usd.gib_between_zones,
        ),
    ];
    if offer.billed_copies > 1.0 {
        let storage = items.iter_mut().filter(|item| item.kind == CostKind::Storage);
        storage.for_each(|item| item.basis += &format!(" ({} copies)", offer.billed_copies));
    }
    items
}
