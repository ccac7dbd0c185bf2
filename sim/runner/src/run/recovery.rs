//! Waits for the clusters to recover after the last fault, and finds what has not.
//!
//! Consumers must also finish their last poll. Without `liveness`, the run waits up to 12 h for a poll and 1 h for a
//! send or a transaction, so that their errors count.
//!
//! Work that still waits at the end violates `liveness`. These cases do not fail the run:
//!
//! - An allowed cause explains it, or `expect.violations` has `liveness`.
//! - A mirror has no worker left, and `lag_records_max` bounds what it leaves behind.
//! - A cluster is lost for good, or a group goes down with its region. The first line says so.
//! - A connector or query that a real client of `trial serve` created has failed. The client may have provoked the
//!   failure on purpose, so the session is only inconclusive.

use std::cell::LazyCell;
use std::collections::VecDeque;

use trial_checkers::{CauseKind, ClusterState, Part, Stall};
use trial_node::view::BrokerView;
use trial_node::{NodeId, Offset, Pending, Property, Span, Symptom, Time, TopicPartition};
use trial_observer::Member;
use trial_service_api::LogEnds;
use trial_sorted::{Sort, SortedMap};
use trial_wire::ApiKey;
use trial_workloads::{ClientView, ConsumerView, ProducerView};
use trial_world::{HostId, Role};

use super::{AnyRun, RunError};
use crate::causes;
use crate::view::ClusterView;

/// Poll interval while the cluster drains.
const DRAIN_STEP: Span = Span::from_millis(250);
/// A proof's repetition that is slow to recover is polled this many times less often. Polls of an idle cluster cost as
/// much as running it.
const RERUN_PATIENCE: u64 = 16;
/// Time allowed for every broker to apply a committed metadata record: two quorum fetches of up to 500 ms
/// each.
const METADATA_PROPAGATION: Span = Span::from_secs(1);

/// The time for recovery in a run that gives up after an allowed loss. It outlasts elections and catching up.
const SETTLE_AFTER_LOSS: Span = Span::from_secs(30);

/// The time for which a real cluster must look recovered, since a survey is a little behind.
const REAL_QUIET: Span = Span::from_secs(1);
/// The time after which a real run stops waiting for unread records if nothing else is pending. A lost record never
/// arrives, and `settle` would take minutes.
const REAL_UNREAD_MAX: Span = Span::from_secs(60);

/// Samples of the highest metadata offset that any broker of a cluster has applied, oldest first.
pub(crate) struct MetadataSamples(VecDeque<(Time, Offset)>);

impl MetadataSamples {
    /// Adds a sample, and returns the offset that every broker has had time to apply.
    fn due(&mut self, (now, offset): (Time, Offset)) -> Offset {
        self.0.push_back((now, offset));
        while self.0.get(1).is_some_and(|(at, _)| *at + METADATA_PROPAGATION <= now) {
            self.0.pop_front();
        }
        self.0[0].1
    }
}

impl AnyRun {
    /// Runs to the planned end, and on until all clusters have recovered or `settle` is over. Returns what is
    /// still pending in each.
    pub(super) fn drain(&mut self, progress: &mut dyn FnMut(Time)) -> Result<Vec<Vec<Stall>>, RunError> {
        let end = self.planned();
        self.advance(Time(end.0.saturating_sub(METADATA_PROPAGATION.0)), progress)?;
        let mut samples = Vec::from_iter(self.watch.cluster_ids().map(|id| self.cluster(id).first_sample()));
        self.advance(end, progress)?;

        // An aimed fault that fired late may outlast the load, and so may a roll.
        self.stop_aiming();
        while let Some(due) = self.next_roll() {
            self.stride(due, progress)?;
        }
        let end = self.planned();
        self.advance(end, progress)?;

        self.watch.cluster_ids().for_each(|cluster| self.excuse_lost_consumers(cluster));
        let last_heal = self.last_heal();
        let mut deadline = end;
        for cluster in self.watch.clusters.iter_mut() {
            cluster.checkers.healed(last_heal);

            // Real clients may outlast the plan, and leave transactions and members that have yet to time out.
            let is_served = !self.outside.is_empty();
            let quiet = if is_served { self.world.now() + cluster.outside.longest_timeout() } else { end };
            deadline = deadline.max(quiet + cluster.scenario.settle());
        }

        let mut busy_at = self.world.now();
        loop {
            let clusters = self.watch.cluster_ids().zip(&mut samples);
            let mut pending = Vec::from_iter(clusters.map(|(id, samples)| self.cluster(id).pending(samples)));
            let is_drained = pending.iter().all(Vec::is_empty)
                && !self.may_be_in_crash_loop()
                && self.watch.cluster_ids().map(|id| self.cluster(id)).all(|cluster| {
                    cluster.lost_at().is_some() || cluster.watch.checkers.all_acked_are_read()
                });
            if !pending.iter().all(Vec::is_empty) || self.may_be_in_crash_loop() {
                busy_at = self.world.now();
            }
            let is_over = match self.real {
                None => is_drained,
                Some(_) => {
                    self.world.now().since(busy_at) >= if is_drained { REAL_QUIET } else { REAL_UNREAD_MAX }
                }
            };
            let waited = self.world.now().since(end);
            if !is_over && waited >= SETTLE_AFTER_LOSS && self.may_give_up(&pending[0]) {
                // The audit goes by the scenario's `settle` too.
                self.watch.first_mut().scenario.settle = Some(waited);
                self.shortened_settle = Some(waited);
                deadline = self.world.now();
            }
            if is_over || self.world.now() >= deadline {
                for (id, pending) in self.watch.cluster_ids().zip(&mut pending).filter(|_| !is_drained) {
                    pending.splice(..0, self.running_in_crash_loop(id, end).into_iter().map(Stall::from));
                }
                if !is_over {
                    self.await_outcomes(progress)?;
                }
                return Ok(pending);
            }

            let is_patient = self.rerun.is_some() && waited >= SETTLE_AFTER_LOSS;
            let step = self.drain_step().times(if is_patient { RERUN_PATIENCE } else { 1 });
            self.advance((self.world.now() + step).min(deadline), progress)?;
        }
    }

    /// Returns true if [`RunOptions::gives_up_after_loss`](super::RunOptions::gives_up_after_loss) applies.
    fn may_give_up(&self, pending: &[Stall]) -> bool {
        // The run must be the one that a file with the shorter `settle` gives, and a roll has used the longer one.
        let [cluster] = &self.watch.clusters[..] else { return false };
        if !self.gives_up_after_loss || cluster.scenario.settle.is_some() || !self.rolls.is_empty() {
            return false;
        }

        // A red run waits in full, because all its findings are reported.
        let violations = cluster.checkers.violations();
        let is_allowed = |cause: Option<CauseKind>| {
            cause.is_some_and(|cause| causes::is_allowed(&cluster.scenario, cause))
        };
        violations.iter().any(|it| it.property == Property::LeaderCompleteness)
            && violations.iter().all(|it| is_allowed(it.cause))
            && pending.iter().all(|stall| is_allowed(cluster.checkers.cause_of(stall)))
    }

    /// Returns the time between two checks for recovery. Each visits every partition, so a very large cluster
    /// is checked less often.
    pub(super) fn drain_step(&self) -> Span {
        let topics = self.watch.clusters.iter().flat_map(|cluster| &cluster.scenario.topics);
        let partitions: u64 = topics.map(|topic| u64::from(topic.get_ref().partitions)).sum();
        Span(DRAIN_STEP.0 * (partitions / 10_000).max(1))
    }

    /// Explains why a host's process is down.
    pub fn why_down(&self, host: HostId) -> String {
        let supervision = self.watch.of(self.watch.hosts[host].cluster).supervision.as_ref();
        if let Some(crash_loop) = supervision.and_then(|it| it.crash_loop(host, Time::ZERO)) {
            return crash_loop;
        }

        let halted = self.watch.halted.get(&host);
        halted.map_or("it is down".to_owned(), |(at, why)| format!("{why} (at {})", at.in_words()))
    }
}

impl ClusterView<'_> {
    pub(crate) fn first_sample(&self) -> MetadataSamples {
        MetadataSamples(VecDeque::from([self.metadata_applied()]))
    }

    fn metadata_applied(&self) -> (Time, Offset) {
        (self.run.world.now(), self.newest().map_or(Offset::ZERO, |broker| broker.metadata().offset))
    }

    /// Lists everything that has not recovered yet.
    pub(crate) fn pending(&self, samples: &mut MetadataSamples) -> Vec<Stall> {
        self.pending_with(samples, ClusterState::default())
    }

    /// Like [`ClusterView::pending`], without the state of single replicas, which names no client.
    pub(crate) fn pending_work(&self) -> Vec<Stall> {
        self.pending_with(
            &mut self.first_sample(),
            ClusterState { skips_replicas: true, ..ClusterState::default() },
        )
    }

    fn pending_with(&self, samples: &mut MetadataSamples, state: ClusterState<'_>) -> Vec<Stall> {
        let mut unfinished = self.pending_of_services();
        if self.lost_at().is_some() {
            return unfinished;
        }

        let mut state = ClusterState { metadata_due: samples.due(self.metadata_applied()), ..state };
        // External clients may reassign partitions too.
        if !self.has_outside_clients() && !self.watch.scenario.admin.is_empty() {
            state.assignments = trial_scenarios::admin::assignments(&self.watch.scenario);
            for topic in self.watch.scenario.shuffled_topics() {
                state.assignments.retain(|tp, _| tp.topic.as_str() != topic);
            }
        }

        let run = self.run;
        let ends = LazyCell::new(|| self.log_ends());
        let stranded = self.stranded();
        let mut workers = Vec::new();
        for (host, row) in self.hosts() {
            if let Some(server) = row.server().filter(|server| !server.is_broker) {
                state.controllers.extend([(server.node, row.name.as_str())]);
            }

            // A fault that never ends excuses a server that stays down, but not one that keeps trying.
            let awaits_restart = self.watch.supervision.as_ref().is_some_and(|it| it.awaits_restart(host));
            let is_stranded = stranded.contains(&host);
            let is_struck = || is_stranded || run.is_struck(host);
            match (run.world.node(host).filter(|_| !is_stranded), row.role) {
                (Some(Member::Broker(broker)), _) => state.brokers.push(&**broker as &dyn BrokerView),
                (Some(Member::Client(client)), _) => {
                    let view = client.view();
                    let of_client = self.note_client((host, &view), &ends, &mut state);
                    unfinished
                        .extend(of_client.into_iter().map(|it| Stall::new(it, vec![Part::Host(host.0)])));
                    workers.extend(view.workers);
                }
                (Some(Member::Service(_)), _) | (None, Role::Outside | Role::App(_)) => {}
                (None, Role::Server(_) | Role::Service(_)) if !is_stranded && self.has_process(host) => {}
                (None, Role::Server(server)) if is_struck() && !awaits_restart => {
                    state.struck.push(server.node)
                }
                (None, Role::Server(server)) => state.down.push((server.node, run.why_down(host))),
                (None, _) if is_struck() => {}
                (None, _) => state.clients_down.push((row.name.clone(), run.why_down(host))),
            }
        }

        state.surveyed = self.survey().map(|survey| survey.views().collect());
        let loading =
            self.running().filter(|(host, broker)| broker.is_loading_logs() && !run.is_struck(*host));
        let mut pending = Vec::from_iter(loading.map(|(host, _)| {
            let summary = format!("{} is still loading its logs", run.world.name(host));
            Stall::from(Pending::new(Symptom::BrokerDown, summary))
        }));
        // Without its coordinator, a group's offsets are unknown.
        if state.down.is_empty() {
            pending.extend(self.blocked_by_poison());
        }
        pending.extend(trial_checkers::pending(&state));
        pending.extend(self.pending_in_survey());
        pending.extend(unfinished);
        // A service that has failed says why, and its group only waits for it.
        if pending.iter().any(|it| matches!(it.pending.symptom, Symptom::ServiceFailed)) {
            pending.stable_sort_by_key(|it| matches!(it.pending.symptom, Symptom::GroupRebalancing));
        }
        pending.extend(crate::share_groups::pending(run.world.now(), &workers, &self.watch.checkers));
        self.date(&mut pending);
        pending
    }

    /// Lists what real brokers have not finished, besides what their metadata shows.
    fn pending_in_survey(&self) -> Vec<Stall> {
        let Some(survey) = self.survey() else { return Vec::new() };
        let mut pending = Vec::new();
        if survey.lacks_controller {
            pending.push(Pending::new(Symptom::NoQuorumLeader, "the metadata quorum has no leader"));
        }
        if !survey.is_current {
            pending.push(Pending::new(Symptom::MetadataBehind, "no broker answers with recent metadata"));
        }
        for host in
            self.watch.starting.keys().filter(|host| self.has_process(**host) && !self.run.is_struck(**host))
        {
            pending.push(Pending::new(
                Symptom::BrokerDown,
                format!("{} has not finished starting", self.run.world.name(*host)),
            ));
        }

        let mut open = Vec::new();
        for (tp, state) in
            survey.partitions.iter().filter(|(tp, _)| !trial_coordinator::is_of_brokers(&tp.topic))
        {
            match survey.offsets.get(tp) {
                None if state.leader != NodeId::NONE => {
                    pending.push(Pending::new(
                        Symptom::LeaderUnaware,
                        format!("broker {} does not answer as the leader of {tp}", state.leader),
                    ));
                }
                Some(offsets) if offsets.last_stable_offset < offsets.high_watermark => {
                    let summary =
                        format!("{tp} has a transaction open since offset {}", offsets.last_stable_offset);
                    open.push(Stall::in_log(
                        Pending::new(Symptom::TransactionOpenInLog, summary),
                        tp.clone(),
                    ));
                }
                _ => {}
            }
        }
        pending.into_iter().map(Stall::from).chain(open).collect()
    }

    /// Adds a client's unanswered records and unread partitions to `state`. Returns the rest that it waits for.
    fn note_client(
        &self,
        (host, client): (HostId, &ClientView),
        ends: &LazyCell<
            SortedMap<TopicPartition, LogEnds>,
            impl FnOnce() -> SortedMap<TopicPartition, LogEnds>,
        >,
        state: &mut ClusterState<'_>,
    ) -> Vec<Pending> {
        let checkers = &self.watch.checkers;
        let outstanding: u64 = client.producers.iter().map(|producer| producer.outstanding).sum();
        state.outstanding += outstanding;
        state.senders.extend((outstanding > 0).then_some(Part::Host(host.0)));

        let behind = |consumer: &ConsumerView, tp: &TopicPartition, why: String| {
            let summary = format!("consumer {} is behind in {tp}", consumer.number);
            let error = consumer.holdup.error.map(|(error, _)| error);
            let pending = Pending::new(Symptom::ConsumerBehind, summary).with_error(error);
            // A client that writes too can be held up by any of its partitions.
            let reader =
                if client.producers.is_empty() { Part::Membership(host.0) } else { Part::Host(host.0) };
            Stall::new(pending.because(why), vec![reader, Part::Partition(tp.clone())])
        };

        // A client that a fault holds for good learns nothing more.
        let is_free = !self.run.is_struck(host);
        let mut unfinished = unfinished_at(client);
        for reader in client.busy.iter().filter(|_| is_free) {
            let summary = format!(
                "consumer {} is still at work on its poll of {}",
                reader.number,
                reader.since.in_words()
            );
            let end = format!("it would be done at {}", reader.until.in_words());
            unfinished.push(Pending::new(Symptom::ConsumerBusy, summary).because(end));
        }

        for consumer in &client.consumers {
            let is_member = is_free && consumer.epoch.is_some_and(|epoch| epoch > 0);
            if is_member && let Some(group) = &consumer.group {
                *state.believed_members.entry(group.to_string()).or_default() += 1;
            }

            // A member that gave up its partitions to rejoin is behind in none of them. If it writes too, it may
            // have to read again what it had not committed.
            let is_rejoining = consumer.epoch.is_some()
                && matches!(consumer.holdup.request, Some((ApiKey::JoinGroup | ApiKey::SyncGroup, _)));
            if is_rejoining && !(client.producers.is_empty() && checkers.all_acked_are_read()) {
                let summary = format!("consumer {} is still rejoining its group", consumer.number);
                unfinished.push(consumer.holdup.explain(Pending::new(Symptom::ConsumerRejoining, summary)));
            }

            if let Some(group) = consumer.group.as_ref().filter(|_| !client.producers.is_empty()) {
                let held = state.writing_groups.entry(group.to_string()).or_default();
                held.members += 1;
                held.partitions += consumer.partitions.len();
            }

            if let Some(tp) = consumer
                .awaited
                .as_ref()
                .filter(|tp| ends.contains_key(*tp) && !checkers.is_deleted(&tp.topic))
            {
                let what = format!("it has no metadata for the topic{}", consumer.holdup);
                state.behind.push(behind(consumer, tp, what));
            }
            for p in consumer.partitions.iter().filter(|p| !checkers.is_deleted(&p.tp.topic)) {
                // The consumer's own end offset is stale if it has stopped fetching.
                let end = ends.get(&p.tp).map(|ends| ends.high_watermark).max(p.end_offset);
                if p.position.is_none() || p.position < end {
                    let text =
                        |offset: Option<Offset>| offset.map_or("nothing".to_owned(), |it| it.to_string());
                    let what = format!(
                        "read up to {}, the end is {}{}",
                        text(p.position),
                        text(end),
                        consumer.holdup
                    );
                    state.behind.push(behind(consumer, &p.tp, what));
                }
            }
        }
        unfinished
    }
}

/// Lists a client's unfinished sends, transactions, rebalances and offset commits, and what holds each up.
pub fn unfinished_at(view: &ClientView) -> Vec<Pending> {
    let transactions = view.producers.iter().filter_map(|producer| {
        let ProducerView { number, holdup, .. } = *producer;
        let Some(transaction) = producer.transaction else {
            return (producer.outstanding > 0).then(|| {
                let summary = format!("producer {number} has unacknowledged records");
                holdup.explain(Pending::new(Symptom::ProducerWaiting, summary))
            });
        };
        let id = transaction.id.number;
        let since = transaction.since;
        let summary =
            format!("transaction {id} of producer {number} has been open since {}", since.in_words());
        Some(holdup.explain(Pending::new(Symptom::TransactionOpenAtProducer, summary)))
    });

    let consumers = view.consumers.iter().filter_map(|consumer| {
        let group = consumer.group.as_ref()?.as_str();
        let (symptom, what) = if consumer.epoch.is_none() {
            (Symptom::ConsumerOutsideGroup, format!("is not a member of group {group}"))
        } else if consumer.revoking {
            (Symptom::ConsumerRevoking, format!("is still revoking partitions in group {group}"))
        } else if consumer.uncommitted {
            (Symptom::OffsetsUncommitted, format!("has uncommitted offsets in group {group}"))
        } else {
            return None;
        };
        Some(consumer.holdup.explain(Pending::new(symptom, format!("consumer {} {what}", consumer.number))))
    });
    transactions.chain(consumers).collect()
}
