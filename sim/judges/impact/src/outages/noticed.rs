//! Tells the outages that clients had from those of things that nobody needed.
//!
//! The others are `unnoticed` in `record.json`. Clients noticed an outage in these cases:
//!
//! - A partition: Records waited to be written or read, or the broker refused them.
//! - A consumer group: It was joining, had records to read, or had read some within 5 s and so had offsets to commit.
//! - A partition of an internal topic: It holds a transactional id, or a group whose outage was noticed.
//! - The metadata quorum: Its absence is a reason of a noticed outage, or an `[[admin]]` step waited.
//!
//! Trial does not follow the waits of queries and external clients. With those, every outage of a partition or of the
//! quorum counts as noticed.

use trial_coordinator::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use trial_node::{Time, TopicPartition};
use trial_run_record::{Outage, ReasonKind};

use super::analysis::Analysis;
use super::period::Period;

impl Analysis<'_> {
    /// Returns true if a client waited for a partition or was refused by it. `groups` are the groups' outages.
    pub(super) fn is_partition_noticed(
        &self,
        tp: &TopicPartition,
        period: Period,
        groups: &[Outage],
    ) -> bool {
        let notes = self.notes;
        let touches = |other: &Period| other.from <= period.to && period.from <= other.to;
        let coordinates = |topic, id: &Option<String>| {
            id.as_ref().and_then(|id| notes.partitions.coordinating(topic, id)).as_ref() == Some(tp)
        };

        match tp.topic.as_str() {
            CONSUMER_OFFSETS => {
                let own =
                    notes.groups.all.iter().filter(|it| coordinates(CONSUMER_OFFSETS, &it.record.group));
                let mut outages =
                    own.flat_map(|group| groups.iter().filter(|it| it.name == group.record.name));
                let workers = notes.hosts.iter().filter(|it| coordinates(CONSUMER_OFFSETS, &it.share_group));
                let share_groups = workers.filter_map(|it| it.share_group.as_deref());
                let names = Vec::from_iter(share_groups.map(trial_run_record::ShareGroupRecord::name_of));
                // Workers fetch without their coordinator, so its absence must be a reason for their wait.
                let reasons = groups.iter().filter(|it| names.contains(&it.name)).flat_map(|it| &it.reasons);
                let mut waits = reasons.filter(|it| it.kind == ReasonKind::NoCoordinator);

                outages.any(|outage| !outage.unnoticed && touches(&period_of(outage)))
                    || waits.any(|it| touches(&Period::new(Time(it.from_ns), Time(it.to_ns))))
            }
            TRANSACTION_STATE => {
                notes.hosts.iter().any(|it| coordinates(TRANSACTION_STATE, &it.transactional_id))
            }
            trial_coordinator::SHARE_GROUP_STATE => {
                let of_workers = notes.hosts.iter().filter_map(|it| it.share_group.as_deref());
                let names = Vec::from_iter(of_workers.map(trial_run_record::ShareGroupRecord::name_of));
                groups.iter().any(|outage| names.contains(&outage.name) && touches(&period_of(outage)))
            }
            _ => {
                let refusals = notes.partitions.get(tp).into_iter().flat_map(|it| &it.refusals);
                let mut stalls = notes.groups.all.iter().flat_map(|group| &group.stalls);
                self.producer_waits(tp).iter().chain(refusals.map(|(run, _)| run)).any(touches)
                    || stalls.any(|stall| stall.tp == *tp && touches(&stall.period))
            }
        }
    }

    /// Returns true if the lack of a quorum was a reason for one of the `others` that a client had, or if the
    /// operator waited.
    pub(super) fn is_quorum_noticed(&self, period: Period, others: &[Outage]) -> bool {
        let reasons = others.iter().filter(|outage| !outage.unnoticed).flat_map(|outage| &outage.reasons);
        let felt = reasons.filter(|reason| reason.kind == ReasonKind::NoQuorum);
        let felt = felt.map(|reason| Period::new(Time(reason.from_ns), Time(reason.to_ns)));

        let operators = self.notes.hosts.iter().filter(|host| host.is_operator);
        let waits = operators.flat_map(|host| &host.connections.waits).map(|wait| wait.period);
        felt.chain(waits).any(|other| other.overlap(period).is_some())
    }
}

fn period_of(outage: &Outage) -> Period {
    Period::new(Time(outage.from_ns), outage.to_ns.map_or(Time::MAX, Time))
}
