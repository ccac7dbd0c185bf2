//! Lists a run's outages, and holds the reasons that producers and consumers share.

use std::cmp::Reverse;

use trial_coordinator::{TRANSACTION_STATE, is_of_brokers};
use trial_node::{Span, Time, TopicPartition};
use trial_run_record::{Leaderless, Outage, OutageKind, ReasonKind, RunRecord, Timeline, Unavailability};
use trial_sorted::{Sort, SortedMap};
use trial_wire::TopicName;
use trial_world::HostId;

use super::blame::{Faults, Harm};
use super::buffers::Backlog;
use super::connections::{Awaited, Wait};
use super::explanation::{Explanation, during};
use super::period::{Period, Periods};
use super::{Host, Impact};
use crate::load::{GAP_MIN, LoadFigures};

/// Partitions share an entry only if their outages start and end this close to each other.
const SAME_TIME: Span = Span::from_secs(2);

/// The notes of a finished run, and the outages on which others depend.
pub(super) struct Analysis<'a> {
    pub notes: &'a Impact,
    pub load: &'a LoadFigures,
    pub faults: Faults,
    /// The whole run.
    pub run: Period,
    pub quorum: Vec<Explanation>,
    /// For each producer and leader, the periods in which Produce requests were held for a follower that was gone.
    pub held_requests: SortedMap<(HostId, HostId), Vec<Explanation>>,
    /// For each producer, the periods in which one partition's records filled its buffer.
    pub backlogs: SortedMap<HostId, Vec<Backlog>>,
    pub partitions: SortedMap<TopicPartition, Vec<Explanation>>,
    unplaced_waits: SortedMap<TopicName, Vec<(Time, Option<Time>)>>,
}

impl<'a> Analysis<'a> {
    pub fn new(
        notes: &'a Impact,
        load: &'a LoadFigures,
        faults: Faults,
        timeline: &Timeline,
        end: Time,
    ) -> Analysis<'a> {
        let run = Period::new(Time::ZERO, end);
        let mut analysis = Analysis {
            notes,
            load,
            faults,
            run,
            quorum: Vec::new(),
            held_requests: SortedMap::new(),
            backlogs: SortedMap::new(),
            partitions: SortedMap::new(),
            unplaced_waits: load.unplaced_waits(),
        };

        analysis.quorum = analysis.quorum_outages(timeline);
        analysis.held_requests = analysis.find_held_requests();

        let known = |internal| {
            notes
                .partitions
                .iter()
                .map(|(tp, _)| tp)
                .filter(move |tp| is_of_brokers(tp.topic.as_str()) == internal)
        };
        // A real cluster's partitions are known only from what producers saw.
        let remote = load.acks().keys().filter(|tp| notes.partitions.get(tp).is_none()).cloned();
        // Internal topics go first, because their outages explain others.
        for tp in known(true).chain(known(false)).chain(remote) {
            let outages = analysis.partition_outages(&tp);
            if !outages.is_empty() {
                analysis.partitions.insert(tp, outages);
            }
        }

        // One partition's outage can fill a producer's buffer, and so explain those of the others.
        analysis.backlogs = analysis.find_backlogs();
        for (tp, acks) in load.acks() {
            if acks.kept_waiting.iter().any(|producer| analysis.backlogs.contains_key(producer)) {
                let outages = analysis.partition_outages(tp);
                analysis.partitions.insert(tp.clone(), outages);
            }
        }
        analysis
    }

    pub fn add_outages(&self, record: &mut RunRecord, share_stalls: &[trial_checkers::ShareStall]) {
        let mut groups =
            Vec::from_iter(self.notes.groups.all.iter().flat_map(|group| self.group_outages(group)));
        groups.extend(self.share_outages(share_stalls));
        // The waits of services and applications are not followed, so those may have noticed anything.
        let outside = self.notes.outside_use.as_ref();
        let has_other_clients =
            !record.services.0.is_empty() || (record.outside.is_some() && outside.is_none());

        let stalls_workers = |tp: &TopicPartition, period: Period| {
            let mut stalls =
                share_stalls.iter().filter(|it| it.tp == *tp || self.awaited_queue(it).as_ref() == Some(tp));
            stalls.any(|it| Period::new(it.from, it.to).overlap(period).is_some())
        };
        let is_noticed = |tp: &_, period| {
            has_other_clients
                || outside.is_some_and(|it| it.needed(tp, period, &self.notes.partitions))
                || stalls_workers(tp, period)
                || self.is_partition_noticed(tp, period, &groups)
        };
        record.outages = self.topic_outages(&is_noticed);
        record.outages.extend(groups);
        for outage in &self.quorum {
            let unnoticed = !has_other_clients
                && !outside.is_some_and(|it| it.needed_controller(outage.period))
                && !self.is_quorum_noticed(outage.period, &record.outages);
            let outage = outage.to_outage(OutageKind::Quorum, "metadata quorum", Vec::new(), self.run.to);
            record.outages.push(Outage { unnoticed, ..outage });
        }

        record.outages.stable_sort_by_key(|outage| (outage.from_ns, outage.kind));
        record.unavailability = self.unavailability(&record.timeline);
        record.leaderless = self.longest_leaderless();
    }

    pub fn host(&self, host: HostId) -> &'a Host {
        &self.notes.hosts[host.0 as usize]
    }

    /// Returns the parts of a partition's outages that lie within `window`.
    pub fn outages_of(&self, tp: &TopicPartition, window: Period) -> Vec<Explanation> {
        during(self.partitions.get(tp).map_or(&[], Vec::as_slice), window).collect()
    }

    /// Explains what is left of an outage with the outages of a coordinator's partition.
    pub fn explain_coordinator(&self, outage: &mut Explanation, tp: &TopicPartition) {
        let role = match tp.topic.as_str() {
            TRANSACTION_STATE => " for transactions",
            trial_coordinator::SHARE_GROUP_STATE => " for share state",
            _ => "",
        };
        let behind = outage.unexplained().into_iter().flat_map(|part| self.outages_of(tp, part));
        for finding in behind.flat_map(|behind| behind.findings) {
            let state = match finding.kind {
                ReasonKind::NoLeader => "had no leader",
                ReasonKind::BelowMinIsr => "was below min.insync.replicas",
                _ => {
                    outage.findings.push(finding);
                    continue;
                }
            };
            outage.add(
                ReasonKind::NoCoordinator,
                finding.period,
                format!("no coordinator{role}: {tp} {state}"),
                finding.faults,
            );
        }
    }

    /// Like [`Self::explain_coordinator`], for the transactional id of `client`, if it has one.
    pub fn explain_transaction_coordinator(&self, outage: &mut Explanation, client: HostId) {
        let id = self.host(client).transactional_id.as_ref();
        if let Some(tp) = id.and_then(|id| self.notes.partitions.coordinating(TRANSACTION_STATE, id)) {
            self.explain_coordinator(outage, &tp);
        }
    }

    /// Explains what is left of an outage with the `relevant` waits of a client for a broker that was gone.
    pub fn explain_dead_connections(
        &self,
        outage: &mut Explanation,
        client: HostId,
        relevant: &dyn Fn(&Wait, HostId) -> bool,
    ) {
        for part in outage.unexplained() {
            self.explain_addresses(outage, (client, part), &|broker, period| {
                let name = self.host(broker).name.clone().into();
                relevant(&Wait { period, broker: name, awaited: Awaited::Other, answered: false }, broker)
            });
        }

        let waits = &self.host(client).connections.waits;
        for part in outage.unexplained() {
            for wait in &waits[waits.partition_point(|wait| wait.period.to <= part.from)..] {
                let Some(period) = wait.period.overlap(part) else { continue };
                let broker = self.faults.host(wait.broker.as_str());
                let Some(broker) = broker.filter(|broker| relevant(wait, *broker)) else { continue };

                let mut cuts = self.faults.during(wait.period).filter(|fault| match fault.harm {
                    Harm::Stops => fault.names(broker),
                    Harm::Cuts => fault.separates(client, broker),
                    _ => false,
                });
                let Some(first) = cuts.next() else { continue };

                // A coordinator that answers a JoinGroup late was waiting for other members.
                let to = if wait.answered && wait.awaited == Awaited::JoinGroup {
                    first.period.to
                } else {
                    Time::MAX
                };
                if let Some(period) = period.overlap(Period::new(first.period.from, to)) {
                    let request = if wait.awaited == Awaited::JoinGroup { " (JoinGroup)" } else { "" };
                    let what = format!("the connection to {} was dead{request}", wait.broker.as_str());
                    outage.add(ReasonKind::DeadConnection, period, what, vec![first.index]);
                }
            }
        }
    }

    /// Returns true if `broker` led the partition at some time in `window`.
    pub fn led(&self, broker: HostId, tp: &TopicPartition, window: Period) -> bool {
        let partition = self.notes.partitions.get(tp);
        partition
            .is_some_and(|partition| partition.states(window).any(|(_, state)| state.leader == Some(broker)))
    }

    /// Lists the partitions' outages, with one entry for those of a topic that went through the same.
    fn topic_outages(&self, is_noticed: &dyn Fn(&TopicPartition, Period) -> bool) -> Vec<Outage> {
        let mut each: Vec<_> = self
            .partitions
            .iter()
            .flat_map(|(tp, outages)| outages.iter().map(move |outage| (tp, outage)))
            .collect();
        each.stable_sort_by_key(|(_, outage)| Reverse(outage.period.length()));
        let near = |a: u64, b: u64| a.abs_diff(b) <= SAME_TIME.0;
        let mut alike: SortedMap<(&str, Vec<usize>), Vec<Outage>> = SortedMap::new();
        for (tp, explanation) in each {
            let topic = tp.topic.as_str();
            let kind = if is_of_brokers(topic) { OutageKind::InternalTopic } else { OutageKind::Topic };
            let mut outage = explanation.to_outage(kind, topic, vec![tp.to_string()], self.run.to);
            outage.unnoticed = !is_noticed(tp, explanation.period);
            let entries = alike.entry((topic, outage.faults.clone())).or_default();
            let same = entries.iter_mut().find(|entry| {
                entry.unnoticed == outage.unnoticed
                    && near(entry.from_ns, outage.from_ns)
                    && near(entry.to_ns.unwrap_or(u64::MAX), outage.to_ns.unwrap_or(u64::MAX))
                    && entry.reasons.iter().map(|r| &r.what).eq(outage.reasons.iter().map(|r| &r.what))
                    && !entry.partitions.contains(&outage.partitions[0])
            });
            match same {
                Some(entry) => entry.partitions.append(&mut outage.partitions),
                None => entries.push(outage),
            }
        }
        alike.into_values().flatten().collect()
    }

    /// Returns the periods in which producers waited for a partition, or for its topic while the partition was out.
    pub(super) fn producer_waits(&self, tp: &TopicPartition) -> Vec<Period> {
        let gaps = self.write_gaps(tp);
        let mut unplaced = Vec::new();
        for (from, to) in self.unplaced_waits.get(&tp.topic).into_iter().flatten() {
            let parts = self.outages_of(tp, Period::new(*from, to.unwrap_or(self.run.to)));
            // A record that never got an outcome was not waiting for a partition that came back.
            unplaced
                .extend(parts.iter().map(|it| it.period).filter(|it| to.is_some() || it.to >= self.run.to));
        }

        match unplaced.is_empty() {
            true => gaps,
            false => Periods::joined([gaps, unplaced].concat(), GAP_MIN).iter().collect(),
        }
    }

    /// Lists the parts of the outages in which producers were waiting.
    fn unavailability(&self, timeline: &Timeline) -> Vec<Unavailability> {
        let mut list = Vec::new();
        for tp in self.partitions.keys() {
            for outage in self.producer_waits(tp).into_iter().flat_map(|gap| self.outages_of(tp, gap)) {
                let faults: Vec<&str> =
                    outage.faults().iter().map(|index| &*timeline.faults[*index].what).collect();
                let reasons: Vec<String> = outage.reasons().into_iter().map(|reason| reason.what).collect();
                list.push(Unavailability {
                    partition: tp.to_string(),
                    fault: faults.join("; "),
                    reason: reasons.join("; "),
                    from_ns: outage.period.from.0,
                    to_ns: (outage.period.to < self.run.to).then_some(outage.period.to.0),
                });
            }
        }
        list
    }

    fn longest_leaderless(&self) -> Option<Leaderless> {
        let mut ongoing = false;
        let totals = self.notes.partitions.iter().map(|(tp, partition)| {
            let periods = partition.states(self.run).flat_map(|(part, state)| self.leaderless(part, state));
            let periods = periods.inspect(|period| ongoing |= period.to == self.run.to);
            (periods.map(|period| period.length().0).sum::<u64>(), tp)
        });
        let (total_ns, tp) =
            totals.min_by_key(|(total, tp)| (Reverse(*total), is_of_brokers(tp.topic.as_str())))?;
        (total_ns > 0).then(|| Leaderless { partition: tp.to_string(), total_ns, ongoing })
    }
}
