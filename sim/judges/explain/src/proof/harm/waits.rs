//! Decides which waits of a run belong to a harm.
//!
//! The harm was one wait, but a change that moves it, or that spares only one of many like it, has not prevented it.
//! So the whole run counts, apart from the waits of other troubles: those that other faults caused, and those that the
//! original run had too, for another reason.

use serde::{Deserialize, Serialize};
use trial_run_record::{FaultSpan, Outage, OutageKind, ReasonKind, RunRecord, Trouble};

use super::Harm;

/// Two periods are about the same time if no more than this lies between them, in ns.
pub(super) const NEAR_NS: u64 = 1_000_000_000;

/// A period in which someone waited, in ns.
#[derive(Clone, Copy)]
struct Wait {
    from: u64,
    to: u64,
}

/// The faults and the reason that a run recorded for a wait.
struct Origin<'r> {
    faults: Vec<&'r FaultSpan>,
    reason: Option<ReasonKind>,
}

impl Wait {
    fn length(self) -> u64 {
        self.to.saturating_sub(self.from)
    }

    fn is_near(self, other: Wait) -> bool {
        self.from <= other.to.saturating_add(NEAR_NS) && other.from <= self.to.saturating_add(NEAR_NS)
    }

    fn shared_with(self, other: Wait) -> u64 {
        self.to.min(other.to).saturating_sub(self.from.max(other.from))
    }

    fn of(outage: &Outage, run: &RunRecord) -> Wait {
        Wait { from: outage.from_ns, to: outage.to_ns.unwrap_or(run.simulated_ns) }
    }
}

/// Those who had a harm, as far as that is a wait.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::proof) struct Waiters {
    trouble: Trouble,
    /// The partitions that were out, for an outage of some.
    partitions: Vec<String>,
}

impl Waiters {
    pub(super) fn of(trouble: &Trouble, run: &RunRecord) -> Waiters {
        let partitions = match trouble {
            Trouble::Outage { partition: Some(partition), .. } => vec![partition.clone()],
            Trouble::Outage { kind: OutageKind::Topic, name, from_ns, .. } => {
                let same = run.outages.iter().find(|it| it.name == *name && it.from_ns == *from_ns);
                same.map(|outage| outage.partitions.clone()).unwrap_or_default()
            }
            _ => Vec::new(),
        };
        Waiters { trouble: trouble.clone(), partitions }
    }

    /// Returns the length of the longest wait at the time of the trouble. No later part of the run can shorten it.
    pub(in crate::proof) fn longest_own_wait(&self, run: &RunRecord) -> u64 {
        let (Trouble::Outage { from_ns, to_ns, .. } | Trouble::Stall { from_ns, to_ns, .. }) = self.trouble
        else {
            return 0;
        };
        let own = Wait { from: from_ns, to: to_ns };
        self.waits(run).into_iter().filter(|wait| wait.is_near(own)).map(Wait::length).max().unwrap_or(0)
    }

    fn is_own_outage(&self, outage: &Outage) -> bool {
        let Trouble::Outage { kind, name, .. } = &self.trouble else { return false };
        (outage.kind, &outage.name) == (*kind, name)
            && (self.partitions.is_empty() || outage.partitions.iter().any(|it| self.partitions.contains(it)))
    }

    /// Lists all waits of those who had the harm.
    fn waits(&self, run: &RunRecord) -> Vec<Wait> {
        match &self.trouble {
            Trouble::Stall { group, .. } => {
                let groups = run.groups.iter().filter(|it| it.name == *group);
                groups.flat_map(|it| &it.stalls).map(|&(from, to)| Wait { from, to }).collect()
            }
            Trouble::SlowWrite { .. } => {
                let ends = (1..).map(|index| index * run.series.interval_ns);
                let slowest = ends.zip(&run.series.produce_max);
                slowest.map(|(to, wait)| Wait { from: to.saturating_sub(*wait), to }).collect()
            }
            _ => joined(run.outages.iter().filter(|it| self.is_own_outage(it)).map(|it| Wait::of(it, run))),
        }
    }
}

impl Harm<'_> {
    /// Returns the length of the longest wait in `run` that is part of the harm, which lasted `from` `to` at first.
    pub(super) fn longest_wait(&self, run: &RunRecord, from: u64, to: u64) -> u64 {
        let own = Wait { from, to };
        let counts = |wait: &Wait| !self.is_local || wait.is_near(own) || self.is_repetition(own, *wait, run);
        self.waiters.waits(run).into_iter().filter(counts).map(Wait::length).max().unwrap_or(0)
    }

    /// Returns true if a `wait` of `run` is the harm's `own` one again, at another time.
    fn is_repetition(&self, own: Wait, wait: Wait, run: &RunRecord) -> bool {
        if wait.length() <= own.length() / 2 {
            return false;
        }

        let source = self.origin(own, self.original);
        let is_of_other_faults = |origin: &Origin<'_>| {
            !origin.faults.is_empty() && !origin.faults.iter().any(|it| self.is_among(it, &source.faults))
        };
        if is_of_other_faults(&self.origin(wait, run)) {
            return false;
        }

        let is_other_trouble = |known: &Wait| {
            let origin = self.origin(*known, self.original);
            known.length() <= own.length() / 2
                || origin.reason != source.reason
                || origin.faults.is_empty() != source.faults.is_empty()
                || is_of_other_faults(&origin)
        };
        let known =
            self.waiters.waits(self.original).into_iter().filter(|it| it.is_near(wait) && !it.is_near(own));
        let excused = known.filter(is_other_trouble).map(Wait::length).max().unwrap_or(0);
        wait.length() > excused + own.length() / 2
    }

    /// Tells a fault by its time, since a rerun that lacks others numbers it anew. One that waits for a request comes
    /// at a new time in each run, and is told by its description.
    fn is_among(&self, fault: &FaultSpan, originals: &[&FaultSpan]) -> bool {
        let is_timed = self.original.timeline.faults.iter().any(|it| it.from_ns == fault.from_ns);
        originals.iter().any(|it| if is_timed { it.from_ns == fault.from_ns } else { it.what == fault.what })
    }

    /// Takes the origin from the outage that covers most of a wait, or else from the faults at its start.
    fn origin<'r>(&self, wait: Wait, run: &'r RunRecord) -> Origin<'r> {
        let shared = |outage: &Outage| Wait::of(outage, run).shared_with(wait);
        let covering = run.outages.iter().filter(|it| shared(it) * 2 > wait.length());
        let Some(outage) = covering.max_by_key(|it| (self.waiters.is_own_outage(it), shared(it))) else {
            let start = Wait { from: wait.from, to: wait.from };
            let faults = run.timeline.faults.iter();
            let active = faults.filter(|it| start.is_near(Wait { from: it.from_ns, to: it.to_ns }));
            return Origin { faults: active.collect(), reason: None };
        };

        let reason = outage.reasons.iter().max_by_key(|it| it.to_ns.saturating_sub(it.from_ns));
        Origin {
            faults: outage.faults.iter().filter_map(|index| run.timeline.faults.get(*index)).collect(),
            reason: reason.map(|it| it.kind),
        }
    }
}

/// Joins the waits that touch. They must come earliest first.
fn joined(waits: impl Iterator<Item = Wait>) -> Vec<Wait> {
    let mut joined: Vec<Wait> = Vec::new();
    for wait in waits {
        match joined.last_mut().filter(|last| wait.from <= last.to) {
            Some(last) => last.to = last.to.max(wait.to),
            None => joined.push(wait),
        }
    }
    joined
}
