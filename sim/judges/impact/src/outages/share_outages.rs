//! Explains the periods in which a share group got none of the records that were waiting for it.

use trial_checkers::ShareStall;
use trial_coordinator::{CONSUMER_OFFSETS, SHARE_GROUP_STATE, share_key};
use trial_node::TopicPartition;
use trial_run_record::{Outage, OutageKind, ReasonKind, ShareGroupRecord};
use trial_sorted::{Sort, SortedSet};
use trial_world::HostId;

use super::Host;
use super::analysis::Analysis;
use super::explanation::Explanation;
use super::period::Period;

impl Analysis<'_> {
    /// Lists the stalls that have a reason. In the others, the workers were merely busy.
    pub(super) fn share_outages(&self, stalls: &[ShareStall]) -> Vec<Outage> {
        let explained = stalls.iter().filter_map(|stall| {
            let outage = self.explain_stall(stall);
            Some((&stall.group, outage.within(outage.explained()?)?, SortedSet::from([stall.tp.to_string()])))
        });
        let mut parts = Vec::from_iter(explained);
        parts.stable_sort_by_key(|(group, part, _)| (*group, part.period));
        parts.dedup_by(|(group, next, more), (same, kept, partitions)| {
            let joins = group == same && next.period.from <= kept.period.to;
            if joins {
                kept.absorb(next);
                partitions.append(more);
            }
            joins
        });

        let entries = parts.into_iter().map(|(group, mut outage, partitions)| {
            outage.order_causes(&self.faults);
            outage.to_outage(
                OutageKind::Group,
                &ShareGroupRecord::name_of(group),
                Vec::from_iter(partitions),
                self.run.to,
            )
        });
        entries.collect()
    }

    fn explain_stall(&self, stall: &ShareStall) -> Explanation {
        let ShareStall { group, id, tp, .. } = stall;
        let mut outage = Explanation::new(Period::new(stall.from, stall.to));
        for behind in self.outages_of(tp, outage.period) {
            outage.findings.extend(behind.findings);
        }

        let key = share_key(group, id.topic_id, id.partition);
        if let Some(state) = self.notes.partitions.coordinating(SHARE_GROUP_STATE, &key) {
            self.explain_coordinator(&mut outage, &state);
            self.explain_held_state(&mut outage, &state);
        }
        if let Some(queue) = self.awaited_queue(stall) {
            let behind = outage.unexplained().into_iter().flat_map(|part| self.outages_of(&queue, part));
            for it in behind.flat_map(|behind| behind.findings) {
                let what = format!("dead letters for {queue} held up the records in flight: {}", it.what);
                outage.add(it.kind, it.period, what, it.faults);
            }
        }
        self.explain_absent_workers(&mut outage, group);
        for (worker, _) in self.workers_of(group) {
            self.explain_dead_connections(&mut outage, worker, &|wait, broker| {
                self.led(broker, tp, wait.period)
            });
        }
        if let Some(offsets) = self.notes.partitions.coordinating(CONSUMER_OFFSETS, group) {
            self.explain_coordinator(&mut outage, &offsets);
        }

        // Busy workers fill the window too. It is a reason only if a lock had to expire for the group to go on.
        let mut expiries = self.notes.lock_expiries.get(&(group.clone(), tp.clone())).into_iter().flatten();
        if let Some(limit) = stall.full_at.filter(|_| expiries.any(|at| (stall.from..=stall.to).contains(at)))
        {
            for part in outage.unexplained() {
                let what =
                    format!("{tp} was at share.partition.max.record.locks ({limit}) until locks expired");
                outage.add(ReasonKind::BusyMember, part, what, Vec::new());
            }
        }
        outage
    }

    /// Returns the partition for the dead letters of a stall that began at the limit of records in flight. A record
    /// stays in flight until its letter is written, and so do all behind it.
    pub(super) fn awaited_queue(&self, stall: &ShareStall) -> Option<TopicPartition> {
        let topic = stall.full_at.and(self.notes.dead_letter_topics.get(stall.group.as_str()))?;
        // Busy workers reach the limit too, so a letter must have been under way.
        let ends = self.notes.dead_letter_ends.get(&(stall.group.clone(), stall.tp.clone()))?;
        ends.iter().find(|at| (stall.from..=stall.to).contains(at))?;

        let count =
            self.notes.partitions.iter().filter(|(tp, _)| tp.topic.as_str() == topic.as_str()).count();
        let partition = stall.tp.partition.checked_rem(i32::try_from(count).ok()?)?;
        Some(TopicPartition::new(topic.clone(), partition))
    }

    /// Acknowledgements wait for the followers of `tp`, which holds the group's state. No producer writes there, so
    /// the partition has no outage of its own for that.
    fn explain_held_state(&self, outage: &mut Explanation, tp: &TopicPartition) {
        let Some(partition) = self.notes.partitions.get(tp) else { return };
        let mut held = Explanation::new(outage.period);
        for (part, state) in outage.unexplained().into_iter().flat_map(|part| partition.states(part)) {
            self.explain_replication(&mut held, part, state);
        }
        for it in held.findings {
            outage.add(it.kind, it.period, format!("share state in {tp}: {}", it.what), it.faults);
        }
    }

    fn workers_of(&self, group: &str) -> impl Iterator<Item = (HostId, &Host)> {
        let hosts = (0..).map(HostId).zip(&self.notes.hosts);
        hosts.filter(move |(_, host)| host.share_group.as_deref() == Some(group))
    }

    /// A worker that is gone keeps its partitions until its session times out.
    fn explain_absent_workers(&self, outage: &mut Explanation, group: &str) {
        for (id, host) in self.workers_of(group) {
            for period in outage.unexplained().into_iter().flat_map(|part| host.stopped.within(part)) {
                let faults = self.faults.that_stopped(id, period);
                outage.add(
                    ReasonKind::ConsumerGone,
                    period,
                    format!("{} was not running", host.name),
                    faults,
                );
            }
            for part in outage.unexplained() {
                for fault in self.faults.during(part).filter(|fault| fault.cuts_off(id)) {
                    let what = format!("{} was cut off", host.name);
                    outage.add(
                        ReasonKind::ConsumerGone,
                        fault.period.overlap(part).unwrap_or(part),
                        what,
                        vec![fault.index],
                    );
                }
            }
        }
    }
}
