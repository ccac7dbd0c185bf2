//! Picks the example of a harm to explain, when the question does not name one.

use trial_node::{Offset, Span, Time};
use trial_run_record::{OutageKind, RunRecord};
use trial_sorted::SortedSet;
use trial_wire::ApiKey;

use super::facts::{Facts, pick};
use super::finding::Finding;
use super::group::GroupInput;
use super::inquiry::Inquiry;
use crate::{Fact, PartitionIndex};

impl<'a> Facts<'a> {
    pub(super) fn groups(&self) -> SortedSet<&'a str> {
        self.roster.hosts.iter().filter_map(|host| host.group.as_deref()).collect()
    }

    pub(super) fn any_loss(&'a self, record: &'a RunRecord) -> Option<Finding> {
        let audited = record.lost.first().and_then(|lost| {
            self.loss_at(self.roster.find_partition(&lost.partition).ok()?, Offset(lost.offset))
        });
        let mut losing = record.pipelines.iter().filter(|it| it.lost > 0).map(|it| it.group.as_str());
        self.chain(|it| Some(it.loss(&audited?)))
            .or_else(|| self.in_any_partition(&|it, partition| it.never_arrived(partition)))
            .or_else(|| {
                self.in_any_partition(&|it, partition| Some(it.loss(&self.losses(partition).next()?)))
            })
            .or_else(|| losing.find_map(|group| self.any_dropped(group)))
    }

    pub(super) fn any_dropped(&'a self, group: &'a str) -> Option<Finding> {
        self.in_any_input(group, &|it, input| it.no_output(input, self.first_dropped(input)?))
    }

    pub(super) fn any_duplicate(&'a self, record: &'a RunRecord) -> Option<Finding> {
        let mut repeating = record.pipelines.iter().filter(|it| it.duplicated > 0);
        let by_retry = self.in_any_partition(&|it, partition| it.duplicate(partition, None));
        by_retry.or_else(|| repeating.find_map(|it| self.any_read_again(&it.group)))
    }

    pub(super) fn any_read_again(&'a self, group: &'a str) -> Option<Finding> {
        self.in_any_input(group, &|it, input| it.read_again(input, self.first_repeated(input)?))
    }

    pub(super) fn any_reordering(&'a self) -> Option<Finding> {
        self.in_any_partition(&|it, partition| it.reordering(partition))
    }

    pub(super) fn any_failure(&'a self) -> Option<Finding> {
        let (event, failure) = pick!(self.during(Time::ZERO, Time::MAX), Fact::Failed(_, it) => it).next()?;
        self.chain(|it| Some(it.failure(event, failure)))
    }

    pub(super) fn longest_outage(
        &'a self,
        record: &RunRecord,
        partition: Option<PartitionIndex>,
        at: Option<Time>,
    ) -> Option<Finding> {
        let name = partition.map(|it| self.roster.partition(it));
        let outages = record.outages.iter().filter(|it| {
            name.as_ref().is_none_or(|name| it.partitions.contains(name))
                && at.is_none_or(|at| (it.from_ns..=it.to_ns.unwrap_or(u64::MAX)).contains(&at.0))
        });
        let longest = match (partition, at) {
            (None, None) => record.longest_outage(),
            _ => outages.max_by_key(|it| {
                (!it.unnoticed, it.kind == OutageKind::Topic, it.length_ns(record.simulated_ns))
            }),
        };
        self.chain(|it| Some(it.outage(longest?, partition)))
    }

    /// Explains the slowest write, or the one whose latency is closest to `near`.
    pub(super) fn slowest_write(
        &'a self,
        partition: Option<PartitionIndex>,
        at: Option<Time>,
        near: Option<Span>,
    ) -> Option<Finding> {
        let partitions = partition.map_or_else(|| self.roster.all_partitions(), |it| vec![it]);
        let writes = partitions.into_iter().flat_map(|partition| self.writes(partition));
        let waiting =
            writes.filter(|it| at.is_none_or(|at| it.from <= at + super::MOMENT && at <= it.acked.at));
        let write = waiting.min_by_key(|it| it.latency().0.abs_diff(near.map_or(u64::MAX, |near| near.0)))?;
        self.chain(|it| {
            Some(format!(
                "{}{}",
                if near.is_some() { "at the 99th percentile, " } else { "" },
                it.slow_write(&write)?
            ))
        })
    }

    /// Explains a client's slowest request other than Produce, and other than a Fetch that merely waited for data.
    pub(super) fn slowest_request(&'a self, at: Option<Time>) -> Option<Finding> {
        let ended = self.during(at.unwrap_or_default(), Time::MAX);
        let calls = pick!(ended, Fact::Ended(call, _) if call.api != ApiKey::Produce as i16 => call).filter(
            |(event, call)| {
                let is_hit = || {
                    self.roster
                        .faults
                        .iter()
                        .any(|it| it.overlaps(call.sent, event.at) && it.hits(call.to, event.host))
                };
                !self.roster.hosts[event.host.0 as usize].is_server
                    && event.at.since(call.sent) > super::MOMENT
                    && at.is_none_or(|at| call.sent <= at)
                    && (![ApiKey::Fetch as i16, ApiKey::ShareFetch as i16].contains(&call.api) || is_hit())
            },
        );
        let slowest = calls.max_by_key(|(event, call)| event.at.since(call.sent))?;
        self.chain(|it| Some(it.slow_request(slowest)))
    }

    fn in_any_partition(
        &'a self,
        inquire: &dyn Fn(&mut Inquiry<'a>, PartitionIndex) -> Option<String>,
    ) -> Option<Finding> {
        self.roster.all_partitions().into_iter().find_map(|partition| self.chain(|it| inquire(it, partition)))
    }

    fn in_any_input(
        &'a self,
        group: &'a str,
        inquire: &dyn Fn(&mut Inquiry<'a>, GroupInput<'a>) -> Option<String>,
    ) -> Option<Finding> {
        self.in_any_partition(&|it, partition| inquire(it, GroupInput { group, partition }))
    }
}
