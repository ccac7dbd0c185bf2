//! Explains why a group's lag went above its bound.

use trial_node::Time;
use trial_run_record::{Expectation, GroupLag, LagBound, LagSample, Outage, OutageKind, Subject, Trouble};
use trial_text::format::{count, counted, span};

use super::facts::Facts;
use super::finding::{Damage, Finding};
use super::inquiry::Inquiry;
use crate::describe::when;

/// A group still keeps up while its lag is no more than this part of its bound.
const CALM_SHARE: u64 = 10;

impl<'a> Facts<'a> {
    /// Explains the lag of a group for an expectation, if it went above its bound.
    pub(super) fn lag(&'a self, group: &str, expectation: &Expectation) -> Option<Finding> {
        let lag = self.record.lags.iter().find(|lag| lag.group == group)?;
        let mut finding = self.chain(|inquiry| inquiry.lag(lag))?;
        finding.explains = vec![expectation.what.clone()];
        finding.expectations = vec![expectation.id.clone()];
        Some(finding)
    }

    /// Explains the groups that fell behind as `expect.falls_behind` demands.
    pub(super) fn expected_lags(&'a self) -> impl Iterator<Item = Finding> {
        self.record.expectations.iter().filter(|it| it.met).filter_map(|it| match &it.subject {
            Subject::Lag { group } => self.lag(group, it),
            _ => None,
        })
    }
}

impl Inquiry<'_> {
    fn lag(&mut self, lag: &GroupLag) -> Option<String> {
        let GroupLag { name, bound, .. } = lag;
        let breach = lag.breach()?;
        let is_calm =
            |it: &&LagSample| it.at_ns < breach.at_ns && bound.figure(it) <= bound.limit() / CALM_SHARE;
        let calm = lag.samples.iter().rfind(is_calm).copied().unwrap_or_default();
        let (from, to) = (Time(calm.at_ns), Time(breach.at_ns));
        self.is_about(Trouble::Lag { group: lag.group.clone() });
        self.explains(Damage::Lag { group: lag.group.clone() });
        self.began_by(to);

        for change in lag.changes.iter().filter(|change| change.at_ns <= breach.at_ns) {
            self.say(Time(change.at_ns), &change.what);
            self.suspect(Some(change.key.clone()), &change.what);
        }
        self.holdups(lag, from, to);

        let arrived = breach.written.saturating_sub(calm.written);
        let processed = (arrived + calm.records).saturating_sub(breach.records);
        let reason = if self.was_joining(lag, from, to) {
            "records came before its members had joined"
        } else if processed == 0 {
            "records came while its members finished none"
        } else {
            "records came faster than its members processed them"
        };

        let (start, end, limit) = (when(from), when(to), bound.amount(bound.limit()));
        let (arrived, processed) = (counted(arrived, "record"), count(processed));
        self.say(to, format!("from {start} to {end}, {name} got {arrived} and advanced by {processed}, which took its lag above {limit}"));
        self.course_of_lag(lag);

        if !self.has_root() {
            self.reason(reason.to_owned());
        }
        let unrest = self.unrest(lag, from, to).unwrap_or_default();
        Some(format!("{name} {unrest}fell behind by {}", bound.amount(bound.figure(&lag.peak()))))
    }

    /// Starts the harm's predicate with the evictions or rebalances while the lag grew, which operators see first.
    fn unrest(&self, lag: &GroupLag, from: Time, to: Time) -> Option<String> {
        let group = self.facts.record.groups.iter().find(|group| group.name == lag.name)?;
        let later = group.rebalances.iter().skip(1);
        let rebalancing: u64 =
            later.map(|(start, end)| to.0.min(*end).saturating_sub(from.0.max(*start))).sum();

        if group.poll_timeouts > 0 {
            Some(format!("exceeded max.poll.interval.ms {} and ", counted(group.poll_timeouts, "time")))
        } else {
            let count = counted(group.rebalances.len().saturating_sub(1) as u64, "rebalance");
            (rebalancing * 3 > to.since(from).0).then(|| format!("was held up by {count} and "))
        }
    }

    /// Returns true if the group's first join took up most of a period.
    fn was_joining(&self, lag: &GroupLag, from: Time, to: Time) -> bool {
        let group = self.facts.record.groups.iter().find(|group| group.name == lag.name);
        let first = group.and_then(|group| group.rebalances.first());
        first.is_some_and(|(_, joined)| *joined > from.0.midpoint(to.0))
    }

    /// Tells of the outage, or else the faults, during which the lag grew.
    fn holdups(&mut self, lag: &GroupLag, from: Time, to: Time) {
        let record = self.facts.record;
        let shared = |it: &&Outage| super::stall::overlap(it, from, to);
        let related = record.noticed_outages().filter(|it| match it.kind {
            OutageKind::Group => it.name == lag.name,
            OutageKind::Topic => lag.topics.contains(&it.name),
            OutageKind::Quorum | OutageKind::InternalTopic => false,
        });

        let related = Vec::from_iter(related);
        let held_ns: u64 = related.iter().map(|it| shared(it).0).sum();
        match related.into_iter().max_by_key(shared).filter(|_| held_ns * 3 > to.since(from).0) {
            Some(outage) => self.behind_outage(outage, None),
            None => self.tell_faults(&|fault| fault.overlaps(from, to)),
        }
    }

    /// Tells of the peak, and of what came after it.
    fn course_of_lag(&mut self, lag: &GroupLag) {
        let peak = lag.peak();
        let at = Time(peak.at_ns);
        let waiting = counted(peak.records, "record");
        let wait = span(peak.wait_ns);
        // The number of records and their age peak at different times.
        let state = match lag.bound {
            LagBound::Records(_) => {
                format!("the lag peaked at {waiting}; the oldest had then waited for {wait}")
            }
            LagBound::WaitNs(_) => {
                format!("the wait of the oldest record peaked at {wait}; {waiting} waited at that time")
            }
        };
        self.say(at, format!("at {}, {state}", when(at)));

        if let [(partition, most), (_, next), ..] = &lag.partitions[..]
            && *most > next * 3
        {
            self.say(
                at,
                format!("{partition} had {} of them, and the next partition {}", count(*most), count(*next)),
            );
        }

        let is_within = |it: &&LagSample| lag.bound.figure(it) <= lag.bound.limit();
        match lag.samples.iter().rev().take_while(is_within).last().map(|it| Time(it.at_ns)) {
            Some(back) => self.say(back, format!("from {}, the lag was within its bound again", when(back))),
            None => self.say(self.roster.end, "the lag was still above its bound when the run ended"),
        }
    }
}
