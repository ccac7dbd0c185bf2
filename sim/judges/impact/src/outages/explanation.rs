//! Collects the reasons for one outage.

use trial_node::{Span, Time};
use trial_run_record::{Outage, OutageKind, Reason, ReasonKind};
use trial_sorted::{Sort, SortedSet};

use super::blame::Faults;
use super::period::{Period, Periods};
use crate::load::GAP_MIN;

/// A reason that returns within this time has not ended.
pub(super) const RELAPSE: Span = Span::from_secs(2);
/// A shorter wait without any reason or fault is put down to lingering, quotas or load.
pub(super) const UNEXPLAINED_MIN: Span = Span::from_secs(10);

/// One period in which a reason applied, and the faults behind it.
#[derive(Clone, Debug)]
pub(super) struct Finding {
    pub kind: ReasonKind,
    pub what: String,
    pub period: Period,
    pub faults: Vec<usize>,
}

/// An outage and the reasons found so far. Callers try the most direct reasons first, and offer only what is
/// still [unexplained](Self::unexplained) to the next, so a fault that merely coincides gets no blame.
#[derive(Clone, Debug)]
pub(super) struct Explanation {
    pub period: Period,
    pub findings: Vec<Finding>,
}

impl Explanation {
    pub fn new(period: Period) -> Explanation {
        Explanation { period, findings: Vec::new() }
    }

    pub fn add(&mut self, kind: ReasonKind, period: Period, what: String, faults: Vec<usize>) {
        self.findings.push(Finding { kind, what, period, faults });
    }

    /// Extends the outage by another one, and takes its reasons.
    pub fn absorb(&mut self, other: &mut Explanation) {
        self.period = self.period.hull(other.period);
        self.findings.append(&mut other.findings);
    }

    /// Returns the parts that have no reason yet and are long enough to need one.
    pub fn unexplained(&self) -> Vec<Period> {
        let explained: Periods = self.findings.iter().map(|finding| finding.period).collect();
        explained.gaps(self.period).into_iter().filter(|gap| gap.length() > GAP_MIN).collect()
    }

    /// Returns the period from the first reason to the last, if there are any.
    pub fn explained(&self) -> Option<Period> {
        self.findings.iter().map(|finding| finding.period).reduce(Period::hull)
    }

    /// Makes sure that no cause comes after its effect. A short wait before the first fault was only lingering or a
    /// request under way, so the outage begins with the fault. If it had begun without any, no fault caused it.
    pub fn order_causes(&mut self, faults: &Faults) {
        for finding in &mut self.findings {
            finding.faults.retain(|fault| faults.began(*fault) < finding.period.to);
        }
        let Some(first) = self.faults().into_iter().map(|fault| faults.began(fault)).min() else { return };
        if first <= self.period.from {
            return;
        }

        let lead = first.since(self.period.from);
        let has_earlier_reason = self.findings.iter().any(|finding| finding.period.from + GAP_MIN < first);
        let rest = self.within(Period::new(first, self.period.to));
        match rest.filter(|_| lead < UNEXPLAINED_MIN && !has_earlier_reason) {
            Some(rest) => *self = rest,
            None => self.findings.iter_mut().for_each(|finding| finding.faults.clear()),
        }
    }

    /// Returns the part of the outage that lies within `window`.
    pub fn within(&self, window: Period) -> Option<Explanation> {
        let period = self.period.overlap(window)?;
        let cut =
            |finding: &Finding| Some(Finding { period: finding.period.overlap(window)?, ..finding.clone() });
        Some(Explanation { period, findings: self.findings.iter().filter_map(cut).collect() })
    }

    pub fn faults(&self) -> Vec<usize> {
        let faults: SortedSet<usize> =
            self.findings.iter().flat_map(|finding| &finding.faults).copied().collect();
        faults.into_iter().collect()
    }

    /// Lists the reasons, earliest first. Fleeting ones are left out if there are others.
    pub fn reasons(&self) -> Vec<Reason> {
        let mut reasons: Vec<Reason> = Vec::new();
        let mut findings: Vec<&Finding> = self.findings.iter().collect();
        findings.stable_sort_by_key(|finding| finding.period.from);
        for Finding { kind, what, period: Period { from, to }, .. } in findings {
            let known = reasons.iter_mut().rfind(|known| known.what == *what);
            match known.filter(|known| from.since(Time(known.to_ns)) <= RELAPSE) {
                Some(known) => known.to_ns = known.to_ns.max(to.0),
                None => {
                    reasons.push(Reason { kind: *kind, what: what.clone(), from_ns: from.0, to_ns: to.0 })
                }
            }
        }
        let lasts = |reason: &Reason| reason.to_ns - reason.from_ns > GAP_MIN.0;
        if reasons.iter().any(lasts) {
            reasons.retain(lasts);
        }
        reasons
    }

    /// Builds the entry for the record of a run that ended at `end`.
    pub fn to_outage(&self, kind: OutageKind, name: &str, partitions: Vec<String>, end: Time) -> Outage {
        let from_ns = self.period.from.0;
        let to_ns = (self.period.to < end).then_some(self.period.to.0);
        Outage {
            kind,
            name: name.to_owned(),
            partitions,
            from_ns,
            to_ns,
            reasons: self.reasons(),
            faults: self.faults(),
            unnoticed: false,
        }
    }
}

/// Returns the parts of `outages`, which are sorted and do not overlap, that lie within `window`.
pub(super) fn during(outages: &[Explanation], window: Period) -> impl Iterator<Item = Explanation> {
    let first = outages.partition_point(|outage| outage.period.to <= window.from);
    outages[first..].iter().map_while(move |outage| outage.within(window))
}
