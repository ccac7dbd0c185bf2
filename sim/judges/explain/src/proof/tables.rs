//! Derives suspects from the tables of settings that services, clients and brokers read, defaults included.
//!
//! There are hundreds, so they come in groups for the [sweep](super::sweep). The members of a group belong to one part
//! and all move the same way, which keeps most limits between them intact.
//!
//! They are tried only for the first problem, if no other setting explains it. The search covers the first six
//! workloads, and makes each number up to 32 times larger or smaller. It can miss a cause that needs two of these
//! changes together. It never turns off a flag that is on by default, and leaves partition counts and most of a query's
//! text alone.

use trial_run_record::{Chain, DecidedSetting, RunEdit};
use trial_scenarios::{ConfigKind, Scenario, broker_configs, properties};
use trial_service_api::{ClientKind, ReadSetting, ScenarioView, SettingTable};
use trial_sorted::SortedMap;

use super::harm::Harm;
use super::safety;
use super::settings::{BOLD, MILD, scaled, too_far};
use super::sources::Case;
use super::suspect::{Change, Standing, Suspect};

/// An imported scenario has a workload for each topic, and they differ little.
const WORKLOADS_MAX: usize = 6;
/// A shorter timer holds nothing up, and lowering it makes a run slow. In ms.
const SHORT_TIMER_MS: u64 = 1_000;
/// A longer timer that left a note may have run elsewhere too, without running out. In ms.
const LONG_TIMER_MS: u64 = 60_000;
/// A larger number stands for no limit.
const UNLIMITED: u64 = 100_000_000;
/// A smaller number counts things such as tasks, of which a bold change would make too many.
const FEW: u64 = 100;

/// A way to change settings. Those that most often remove a cause come first, and those that may only hide it last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Way {
    Safer,
    /// Shortens a timer that watches a peer and never ran out, so that a failure is noticed before it does harm.
    Warier,
    Sooner,
    Larger,
    /// Switches a flag on, or takes another choice. Nothing is switched off, since its check would go with it.
    Other(usize),
    Smaller,
    /// Shortens a timeout. That easily breaks a run, and would then hide the other members of its group.
    Hastier,
    Later,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reader {
    Service,
    ClientOfService,
    Workload,
    Broker,
}

/// One part's table, in its cluster.
struct Part<'a> {
    cluster: &'a Scenario,
    reader: Reader,
    table: SettingTable,
}

/// Lists the settings that give internal topics few replicas, where the cluster has room for more.
pub(super) fn few_replicas(case: &Case<'_>) -> Vec<Suspect> {
    // While every partition has its leader, more copies only shift the timing.
    if case.record.leaderless.is_none() {
        return Vec::new();
    }

    let mut suspects = Vec::new();
    for part in parts(case.clusters) {
        // The tables that rely on the brokers' default have that value themselves.
        let is_own = |name: &str| name.ends_with("replication.factor") && !name.starts_with("default.");
        for setting in part.table.settings.iter().filter(|it| is_own(&it.name)) {
            let suspect = part.suspect(setting, Way::Safer, &part.safer(setting));
            suspects.push(Suspect { standing: Standing::Noted, ..suspect });
        }
    }
    suspects
}

/// Raises a producer's limit on a record's size together with the brokers', which would refuse the record next.
pub(super) fn size_limits(clusters: &[Scenario], chain: &Chain) -> Option<Suspect> {
    let DecidedSetting { name, value, other, .. } =
        chain.decided.iter().find(|it| it.name == "max.request.size")?;
    let is_refusing = |limit: &str| limit.parse::<u64>().ok() < other.parse().ok();
    let has_lower_limit = |cluster: &Scenario| {
        let topics = cluster.topics.iter().map(|it| &it.get_ref().name);
        topics.flat_map(|topic| cluster.topic_values(topic, "max.message.bytes")).any(|it| is_refusing(&it))
    };
    if !clusters.iter().any(has_lower_limit) {
        return None;
    }

    let refusing = ReadSetting::new(name, value);
    let mut edit = RunEdit::setting("max.message.bytes", other);
    for Part { table, .. } in parts(clusters).iter().filter(|part| part.table.settings.contains(&refusing)) {
        edit = edit.and(&RunEdit::setting(&format!("{}{name}", table.prefix), other));
    }

    let change = Change::with(edit, format!("{name} and max.message.bytes at {other}"));
    let clause = format!("a record was larger than both {name}={value} and its topic's max.message.bytes");
    Some(Suspect::setting(format!("{name}={value}"), clause, Standing::Noted, vec![change]))
}

/// Lists all settings in groups, the likeliest first.
pub(super) fn groups(clusters: &[Scenario], chain: &Chain, harm: &Harm<'_>) -> Vec<Vec<Suspect>> {
    let mut groups: SortedMap<_, Vec<Suspect>> = SortedMap::new();
    for (index, part) in parts(clusters).iter().enumerate() {
        for setting in &part.table.settings {
            let has_decided = chain.decided.iter().any(|it| it.name == setting.name);
            for (way, values) in
                part.ways(setting, has_decided, harm).into_iter().filter(|(_, it)| !it.is_empty())
            {
                groups
                    .entry((part.reader, way, index))
                    .or_default()
                    .push(part.suspect(setting, way, &values));
            }
        }
    }
    groups.into_values().collect()
}

fn parts(clusters: &[Scenario]) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    for cluster in clusters {
        for service in &cluster.services {
            for mut table in service.deployment.settings(cluster) {
                if let Some(name) =
                    cluster.cluster.name.as_ref().filter(|_| !service.manifest.in_every_cluster)
                {
                    table.prefix.insert_str(0, &format!("cluster.{name}."));
                }
                let reader = if table.is_client { Reader::ClientOfService } else { Reader::Service };
                parts.push(Part::new(cluster, reader, table));
            }
        }
        for index in 0..cluster.workloads.len().min(WORKLOADS_MAX) {
            parts.extend(
                of_workload(cluster, index).into_iter().map(|it| Part::new(cluster, Reader::Workload, it)),
            );
        }
        parts.push(Part::new(cluster, Reader::Broker, of_brokers(cluster)));
    }
    parts
}

/// Lists the tables of the clients of one workload, by its index.
pub fn of_workload(cluster: &Scenario, index: usize) -> Vec<SettingTable> {
    let workload = cluster.workloads[index].get_ref();
    let number = match cluster.workload_number(index) {
        Some(number) if workload.is_enabled() => number,
        _ => return Vec::new(),
    };
    let own = SettingTable::new(
        &super::clients::hosts(cluster, number),
        &format!("workload.{number}."),
        Vec::new(),
    );

    let clients = [
        workload.producer().map(|it| (ClientKind::Producer, "producer.", it.config)),
        workload.consumer().map(|it| (ClientKind::Consumer, "consumer.", it.config)),
        workload.worker().map(|it| (ClientKind::ShareConsumer, "consumer.", it.config)),
    ];
    let tables = clients.into_iter().flatten().map(|(kind, infix, config)| {
        let mut given = properties(config);
        given.extend(
            workload.consumer().and_then(|it| it.group).map(|it| ("group.id".to_owned(), it.to_owned())),
        );
        own.client(kind, infix, &given)
    });
    tables.collect()
}

/// Lists the brokers' numbers. Their flags and choices leave a note wherever they decide something.
pub fn of_brokers(cluster: &Scenario) -> SettingTable {
    let numbers =
        broker_configs().iter().filter(|def| matches!(def.kind, ConfigKind::Int(..) | ConfigKind::Long(..)));
    let settings = numbers.map(|def| match cluster.cluster.config.get(def.name) {
        Some(value) => ReadSetting::new(def.name, &value.text()),
        None => ReadSetting::new(def.name, &def.default_in(cluster.behavior().kafka())),
    });

    match &cluster.cluster.name {
        Some(name) => SettingTable::new(
            &format!("cluster {name}"),
            &format!("cluster.{name}.config."),
            settings.collect(),
        ),
        None => SettingTable::new("the brokers", "cluster.config.", settings.collect()),
    }
}

impl<'a> Part<'a> {
    fn new(cluster: &'a Scenario, reader: Reader, mut table: SettingTable) -> Part<'a> {
        let default = cluster.cluster.config.get("default.replication.factor");
        for setting in &mut table.settings {
            if setting.name.ends_with("replication.factor") && setting.value == "-1" {
                setting.value = default.map_or("1".to_owned(), |it| it.text());
            }
        }

        // Another number of partitions or another id only moves things to hosts that the faults spare.
        let is_amount =
            |name: &str| !["partitions", ".id", ".port", ".level"].iter().any(|it| name.ends_with(it));
        table.settings.retain(|setting| is_amount(&setting.name) || safety::is_graded(&setting.name));
        Part { cluster, reader, table }
    }

    /// Lists the ways to change a setting, each with its values, the mildest first.
    fn ways(&self, setting: &ReadSetting, has_decided: bool, harm: &Harm<'_>) -> Vec<(Way, Vec<String>)> {
        let ReadSetting { name, value, others } = setting;
        if safety::is_graded(name) {
            // Workloads have defaults of their own for these, and chains name them.
            return Vec::from_iter(
                (self.reader != Reader::Workload).then(|| (Way::Safer, self.safer(setting))),
            );
        }

        let Some(amount) = safety::millis(name, value).or(value.parse().ok()) else {
            let on = value.eq_ignore_ascii_case("false").then_some("true");
            let others = others.iter().copied().chain(on).filter(|_| self.reader == Reader::Service);
            return others.enumerate().map(|(index, it)| (Way::Other(index), vec![it.to_owned()])).collect();
        };

        let is_timer = safety::millis(name, value).is_some();
        let is_timeout =
            safety::is_timeout(name) || name.contains("heartbeat") || name.starts_with("max.poll.interval");
        let factors: &[u64] = if amount < FEW && !is_timer { &[MILD] } else { &[MILD, BOLD] };
        let divisors =
            factors.iter().filter(|it| **it == MILD || !is_timer || amount / **it >= SHORT_TIMER_MS);
        let mut lowered = Vec::from_iter(divisors.filter_map(|divisor| scaled(name, value, 1, *divisor)));
        if [".min.", ".max."].iter().any(|it| name.contains(it)) && is_timeout {
            // Such a bound only refuses the timeouts that clients ask for.
            lowered.clear();
        }
        if name.starts_with("session") {
            // The coordinator would refuse the member, which no check of the scenario foresees.
            let least_ms = self.cluster.broker_limit("group.min.session.timeout.ms");
            lowered.retain(|other| safety::millis(name, other) >= Some(least_ms));
        }
        let raised = match amount {
            0 if is_timer => {
                vec!["10000".to_owned(), "300000".to_owned()]
            }
            _ => factors.iter().filter_map(|factor| scaled(name, value, *factor, 1)).collect(),
        };

        // The timers of clients and brokers leave notes if they run out. Only in a service is the note's own change
        // out of reach.
        let is_open =
            self.reader == Reader::Service || (self.reader == Reader::ClientOfService && has_decided);
        let least_ms = match (is_open, has_decided) {
            (true, _) => SHORT_TIMER_MS,
            (false, true) => LONG_TIMER_MS,
            (false, false) => SHORT_TIMER_MS * MILD,
        };
        // Against a loss, noticing a failure sooner only changes whom the next fault hits.
        let shorter = if safety::detects_failures(name) && !has_decided && !harm.is_loss() {
            Way::Warier
        } else if is_timeout {
            Way::Hastier
        } else {
            Way::Sooner
        };
        let ways = match is_timer {
            true => [(shorter, lowered, amount >= least_ms), (Way::Later, raised, is_open)],
            false => [(Way::Smaller, lowered, amount > 1), (Way::Larger, raised, true)],
        };
        let wanted = ways.into_iter().filter(|(.., is_wanted)| *is_wanted && amount < UNLIMITED);
        wanted.map(|(way, values, _)| (way, values)).collect()
    }

    /// Returns the safest value of a safeguard that the cluster has room for, unless it is in force.
    fn safer(&self, ReadSetting { name, value, .. }: &ReadSetting) -> Vec<String> {
        let safest = safety::safest(name, self.cluster.cluster.nodes);
        Vec::from_iter(safest.filter(|safest| safety::weakens(name, safest, value)))
    }

    fn suspect(&self, ReadSetting { name, value, .. }: &ReadSetting, way: Way, values: &[String]) -> Suspect {
        let SettingTable { owner, prefix, .. } = &self.table;
        let changes = values.iter().map(|other| Change {
            prices: Vec::from_iter(safety::price(name, value, other)),
            is_palliative: way == Way::Later && safety::is_timeout(name),
            ..Change::set(
                RunEdit::setting(&format!("{prefix}{name}"), other),
                format!("{name}={other} for {owner}"),
            )
        });

        let verdict = match way {
            Way::Safer if *name == "replication.factor" && value == "1" => {
                "gave its own topics no second copy"
            }
            Way::Safer if name.ends_with("replication.factor") && value == "1" => "kept no second copy",
            Way::Safer if name.ends_with("replication.factor") => "kept too few copies",
            Way::Safer | Way::Other(_) => "allowed it",
            Way::Warier => "was too long to run out in time",
            _ => too_far(safety::millis(name, value).is_some(), matches!(way, Way::Larger | Way::Later)),
        };

        // Among so many, some broker's number or client's timer will shift a run away from any one fault.
        let standing = match (self.reader, way) {
            (Reader::Service | Reader::ClientOfService, _) | (_, Way::Safer | Way::Warier) => Standing::Read,
            (Reader::Workload, Way::Larger | Way::Smaller) => Standing::Read,
            _ => Standing::Incidental,
        };
        let clause = format!("{name}={value} of {owner} {verdict}");
        Suspect::setting(format!("{name}={value}"), clause, standing, changes.collect())
    }
}

#[cfg(test)]
mod tests {
    use trial_run_record::{RunRecord, Trouble};

    use super::*;
    use crate::proof::tests::{SCENARIO, Table, chain, read};

    #[test]
    fn each_reader_moves_its_settings_in_its_own_ways() {
        let scenario = read(SCENARIO);
        let (chain, record) =
            (chain(Trouble::Failed), RunRecord { failed_records: 1, ..RunRecord::default() });
        let harm = Harm::of(&chain, &record).unwrap();
        let settings = [
            ("replication.factor", "-1"),
            ("offset.replication.factor", "2"),
            ("processing.guarantee", "at_least_once"),
            ("sync.enabled", "false"),
            ("checks.enabled", "true"),
            ("storage.partitions", "5"),
            ("tasks.max", "1"),
            ("cache.bytes", "100"),
            ("buffer.bytes", "100000000"),
            ("idle.ms", "0"),
            ("poll.ms", "999"),
            ("commit.interval.ms", "4000"),
            ("refresh.interval.seconds", "60"),
            ("session.timeout.ms", "24000"),
            ("group.max.timeout.ms", "9000"),
        ];

        let mut table = Table::default();
        let readers = [
            (Reader::Service, false),
            (Reader::ClientOfService, false),
            (Reader::ClientOfService, true),
            (Reader::Workload, true),
        ];
        for (reader, has_decided) in readers {
            let own = settings.iter().map(|(name, value)| ReadSetting::new(name, value));
            let part = Part::new(&scenario, reader, SettingTable::new("it", "", own.collect()));
            table.case(&format!("{reader:?}, with notes: {has_decided}"));

            for setting in &part.table.settings {
                for (way, values) in part.ways(setting, has_decided, &harm) {
                    table.suspect(&part.suspect(setting, way, &values));
                }
            }
        }
        table.check("ways");
    }
}
