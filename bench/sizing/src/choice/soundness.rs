//! Judges one cluster by itself: whether it is worth recommending, and how far the model may be given the benefit of
//! the doubt.
//!
//! Architecture invariant: nothing here looks at the other clusters that the pins allow. The choice is the cheapest
//! cluster that passes, so a narrower choice cannot be cheaper.
//!
//! A cluster is ruled out if it has a flaw that costs less than 3 % of its bill to cure. The flaws are a resource above
//! 60 % of what the goal allows, unequal zones, volumes above 16 TiB, and more than 24 brokers for each core of one
//! broker. Such a cluster is taken only to meet `--budget`, or if the pins leave no other within 15 % of its price.
//!
//! A cluster has ample hardware if traffic takes at most 30 % of it. It may then miss the p99 within the model's error,
//! except with `--bad-end`.
//!
//! A harder goal can be cheaper only through a setting that it forces, and then by at most 2 %.

use trial_bench::band::Figure;
use trial_node::Span;

use crate::arithmetic::candidate::Candidate;
use crate::arithmetic::strain::Strain;
use crate::arithmetic::tuning::LARGE_BATCH;
use crate::question::SizeQuestion;
use crate::question::demand::PARTITIONS_PER_BROKER;

/// A cluster has its margin below this load. With the usual headroom, it then carries twice the peak.
pub(crate) const MARGIN_LOAD: f64 = 0.6;
/// The same for its delays.
const MARGIN_DELAY: f64 = 0.7;

/// A flaw rules a cluster out if the machines that cure it cost less than this share of its bill.
const CURE_PRICE: f64 = 0.03;

/// A cluster whose traffic is below this has over three times the hardware that the load takes. More of it would only
/// shorten the stalls that the model assumes.
const AMPLE_TRAFFIC: f64 = 0.3;

/// The delays of such a cluster count less the more hardware it has, by up to this factor. Real clusters have been
/// that much faster than the model, and a run decides whether the goal is really within reach.
const TOLERANCE_MAX: f64 = 4.0;

/// The rule of thumb for a broker's volumes, all of which a replacement has to copy.
pub(crate) const VOLUME_BYTES_MAX: u64 = 16 << 40;

/// More brokers for each core of one are a flaw, since fewer and larger machines cost about the same.
const BROKERS_PER_CORE_MAX: u32 = 24;

/// A longer `linger.ms` is a burden.
const LINGER_MAX: Span = Span::from_millis(20);

const HOURS_PER_MONTH: f64 = 720.0;

impl Strain {
    /// Returns true if more hardware would only cure the model.
    pub fn is_ample(self) -> bool {
        self.traffic <= AMPLE_TRAFFIC
    }

    /// Returns true if the cluster has all the tolerance that there is, so that no larger one is worth a look.
    pub fn is_lavish(self) -> bool {
        self.tolerance() >= TOLERANCE_MAX
    }

    fn tolerance(self) -> f64 {
        (AMPLE_TRAFFIC / self.traffic).powi(2).clamp(1.0, TOLERANCE_MAX)
    }

    /// The strain with the delays that count. Those of an ample cluster get the benefit of the doubt, if it `may_doubt`.
    pub fn counted(self, question: &SizeQuestion, may_doubt: bool) -> Strain {
        let tolerance = match (question.goal.at_bad_end, may_doubt) {
            // Runs split a latency more kindly than the band of all clusters would.
            (true, _) => Figure::P99.band().high.sqrt().recip(),
            (false, true) => self.tolerance(),
            (false, false) => 1.0,
        };
        let fixed = self.fixed_delay.min(self.delay);
        Strain { delay: fixed + (self.delay - fixed) / tolerance, ..self }
    }

    /// The lack of a margin, in steps of a tenth; 0 with one.
    pub fn tightness(self) -> u32 {
        (((self.load / MARGIN_LOAD).max(self.delay / MARGIN_DELAY) - 1.0) * 10.0).ceil() as u32
    }
}

/// The lowest prices of a provider, per month. They price a cure alike for all its machines, or else the dearest
/// machine with a flaw would be the one to keep it.
#[derive(Clone, Copy)]
pub(crate) struct CurePrices {
    core: f64,
    machine: f64,
}

impl CurePrices {
    /// Returns `None` for a machine without a price.
    pub fn of(question: &SizeQuestion, candidate: &Candidate) -> Option<CurePrices> {
        let own = &candidate.machine;
        own.usd_per_hour?;

        let siblings = question.market.iter().filter(|other| other.provider == own.provider).chain([own]);
        let prices = siblings.filter_map(|machine| {
            let month = machine.usd_per_hour? * HOURS_PER_MONTH;
            Some(CurePrices { core: month / f64::from(machine.vcpu), machine: month })
        });
        prices.reduce(|a, b| CurePrices { core: a.core.min(b.core), machine: a.machine.min(b.machine) })
    }

    /// Returns true if the cluster saves a little on its `bill` by being tight, by unequal zones, by huge volumes or by very
    /// many brokers.
    pub fn is_penny_wise(
        self,
        question: &SizeQuestion,
        candidate: &Candidate,
        strain: Strain,
        bill: f64,
    ) -> bool {
        let brokers = f64::from(candidate.brokers);
        let compute = brokers * f64::from(candidate.machine.vcpu) * self.core;
        let is_cheap = |cured: f64| cured - compute <= bill * CURE_PRICE;
        // The cure is priced for a full load, or else a harder goal would make it dear and excuse the flaw.
        if strain.load > MARGIN_LOAD && is_cheap(compute / MARGIN_LOAD) {
            return true;
        }
        if question.pins.brokers.is_some() {
            return false;
        }

        let in_equal_zones = f64::from(candidate.brokers.next_multiple_of(question.demand.zones));
        let excess = if candidate.buys_space(question) {
            candidate.disk_bytes as f64 / VOLUME_BYTES_MAX as f64
        } else {
            0.0
        };
        (in_equal_zones > brokers && is_cheap(compute * in_equal_zones / brokers))
            || (excess > 1.0 && is_cheap(brokers * excess * self.machine))
            || candidate.brokers > candidate.machine.vcpu * BROKERS_PER_CORE_MAX
    }
}

/// Counts the settings that make a cluster slower or harder to run, and so are not worth a small saving.
pub(crate) fn burdens(candidate: &Candidate) -> usize {
    let tuning = &candidate.tuning;
    let burdens = [
        tuning.reads_nearest(),
        tuning.producer.linger > LINGER_MAX,
        tuning.producer.batch_size < LARGE_BATCH,
        candidate.is_tiered(),
        candidate.choices.partitions_per_broker < PARTITIONS_PER_BROKER,
        candidate.disk_bytes > VOLUME_BYTES_MAX,
    ];
    burdens.into_iter().filter(|is_burden| *is_burden).count()
}
