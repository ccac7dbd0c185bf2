//! Says where, when and why records were lost, duplicated or reordered.

use trial_checkers::{Checkers, LostRange, OutsideLoss};
use trial_node::{RecordId, Span, Time, TopicPartition};
use trial_run_record::{Anomaly, AnomalyKind, RecordPeriod, RunRecord};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_world::HostId;

use super::analysis::Analysis;
use super::blame::Harm;
use super::period::{Period, Periods};

/// Records written at most this far apart belong to one incident.
const SAME_INCIDENT: Span = Span::from_secs(2);
/// The time for which a deposed leader may go on acknowledging before it hears of the change.
const HANDOVER: Span = Span::from_secs(1);

impl Analysis<'_> {
    pub(super) fn add_anomalies(&self, record: &mut RunRecord, lost: &[LostRange], checkers: &Checkers) {
        let mut by_partition: SortedMap<&TopicPartition, Vec<RecordId>> = SortedMap::new();
        for LostRange { first, count, tp, .. } in lost {
            let ids =
                (first.sequence..first.sequence + count).map(|sequence| RecordId { sequence, ..*first });
            by_partition.entry(tp).or_default().extend(ids);
        }
        for (tp, ids) in by_partition {
            record.anomalies.extend(self.incidents(AnomalyKind::Lost, tp, &ids));
        }
        record.anomalies.extend(checkers.outside_losses().iter().map(|loss| self.outside_incident(loss)));
        for (tp, found) in checkers.misplaced() {
            record.duplicated_records += found.duplicated.len() as u64;
            record.out_of_order_records += found.out_of_order.len() as u64;
            record.anomalies.extend(self.incidents(AnomalyKind::Duplicated, tp, &found.duplicated));
            record.anomalies.extend(self.incidents(AnomalyKind::OutOfOrder, tp, &found.out_of_order));
        }
        record.anomalies.stable_sort_by_key(|anomaly| anomaly.from_ns);
    }

    fn incidents(&self, kind: AnomalyKind, tp: &TopicPartition, ids: &[RecordId]) -> Vec<Anomaly> {
        let write_of = |id: RecordId| {
            let (from, to) = self.load.under_way(id);
            (Period::new(from, to), id)
        };
        let mut writes = Vec::from_iter(ids.iter().copied().map(write_of));
        writes.stable_sort();
        let mut rest = writes.as_slice();
        let incident = |period: Period| {
            let (own, later) = rest.split_at(rest.partition_point(|(write, _)| write.from <= period.to));
            rest = later;
            let (first, _) = own[0];
            let faults = match kind {
                AnomalyKind::Lost => self.behind_loss(tp, Period::new(first.to, period.to)),
                AnomalyKind::Duplicated | AnomalyKind::OutOfOrder => self.behind_retries(tp, period),
            };
            let faults = if faults.is_empty() {
                self.faults_near(tp, period.with_lead(HANDOVER))
            } else {
                faults.into_iter().collect()
            };
            Anomaly {
                kind,
                partition: tp.to_string(),
                count: own.len() as u64,
                from_ns: period.from.0,
                to_ns: period.to.0,
                faults,
                by_broker: self.by_broker(tp, own),
            }
        };
        let periods = writes.iter().map(|(write, _)| *write);
        Periods::joined(periods.collect(), SAME_INCIDENT).iter().map(incident).collect()
    }

    fn outside_incident(&self, loss: &OutsideLoss) -> Anomaly {
        let period = Period::new(loss.from, loss.to);
        let mut faults = Vec::from_iter(self.behind_loss(&loss.tp, period));
        if faults.is_empty() {
            faults = self.faults_near(&loss.tp, period.with_lead(HANDOVER));
        }

        let (from_ns, to_ns, count) = (loss.from.0, loss.to.0, loss.count);
        let broker = self.notes.servers.host(loss.broker).map(|host| self.host(host).name.clone());
        let by_broker = broker.map(|name| (name, vec![RecordPeriod { from_ns, to_ns, count }]));
        Anomaly {
            kind: AnomalyKind::Lost,
            partition: loss.tp.to_string(),
            count,
            from_ns,
            to_ns,
            faults,
            by_broker: by_broker.into_iter().collect(),
        }
    }

    /// Assigns sorted writes to the brokers that acknowledged them. A write without a response, as with `acks=0`,
    /// goes to the leader of that time.
    fn by_broker(
        &self,
        tp: &TopicPartition,
        writes: &[(Period, RecordId)],
    ) -> SortedMap<String, Vec<RecordPeriod>> {
        let leader_at = |at: Time| {
            let (_, state) = self.notes.partitions.get(tp)?.states(Period::new(at, Time::MAX)).next()?;
            state.leader
        };

        let mut periods: SortedMap<HostId, Vec<RecordPeriod>> = SortedMap::new();
        for (write, id) in writes {
            let Some(broker) = self.load.acked_by(*id).or_else(|| leader_at(write.from)) else { continue };
            let record = RecordPeriod { from_ns: write.from.0, to_ns: write.to.0, count: 1 };
            record.add_to(periods.entry(broker).or_default());
        }
        periods.into_iter().map(|(broker, periods)| (self.host(broker).name.clone(), periods)).collect()
    }

    /// Returns the faults that ended the term of the leader that had `acknowledged` the records, and those that
    /// had left it alone in the ISR.
    fn behind_loss(&self, tp: &TopicPartition, acknowledged: Period) -> SortedSet<usize> {
        let Some(partition) = self.notes.partitions.get(tp) else { return SortedSet::new() };
        let window = acknowledged.with_lead(HANDOVER);
        let mut states = partition.states(Period::new(window.from, Time::MAX)).peekable();
        let mut faults = SortedSet::new();
        while let Some((part, state)) = states.next() {
            let goes_on = states.peek().is_none_or(|(_, next)| next.leader == state.leader);
            let Some(leader) = state.leader.filter(|_| !goes_on) else { continue };
            let term = Period::new(window.from, part.to);
            let end = Period::new(part.to, part.to).with_lead(HANDOVER);
            let deposed_by = self.faults.that_sidelined(leader, end);
            faults.extend(self.faults.matching(term, &|fault| deposed_by.contains(&fault.index)));
            faults.extend(
                self.faults
                    .matching(end, &|fault| matches!(&fault.harm, Harm::MovesLeader(moved) if moved == tp)),
            );
            if state.isr.len() == 1 {
                faults.extend(
                    state.out_of_sync().flat_map(|replica| self.faults.that_sidelined(replica, part)),
                );
            }

            // Files that are lost before the next leader takes over may have held the last copies.
            let next_leader = states.clone().find(|(_, next)| next.leader.is_some());
            let until_next = Period::new(window.from, next_leader.map_or(part.to, |(next, _)| next.from));
            faults.extend(self.faults.matching(until_next, &|fault| {
                fault.harm == Harm::BreaksDisk && state.isr.iter().all(|replica| fault.names(*replica))
            }));

            // A leader that was cut off goes on acknowledging, so later terms prove nothing.
            if !faults.is_empty() || part.to + HANDOVER >= acknowledged.to {
                break;
            }
        }
        faults
    }

    fn behind_retries(&self, tp: &TopicPartition, period: Period) -> SortedSet<usize> {
        let faults = self.outages_of(tp, period).into_iter().flat_map(|outage| outage.faults());
        faults.filter(|fault| self.faults.began(*fault) < period.to).collect()
    }
}
