//! Decides when a worker joins again, and when it may act on its assignment.

use trial_client::network::Holdup;
use trial_kit::log::{Entry, LogWriter};
use trial_node::{Io, Now, Span};

use super::{Herder, HerderEvent};
use crate::ExactlyOnce;
use crate::store::{Job, Log, entry, fencing_writer};

/// The pause before a worker joins again after a rebalance that assigned nothing.
const MISMATCH_BACKOFF: Span = Span::from_millis(300);

impl Herder {
    /// Returns true if it has an assignment for the connectors and tasks that it knows from the config topic.
    pub fn is_settled(&self) -> bool {
        let configs = self.configs();
        let is_current = self.membership.assignment.as_ref().is_some_and(|assignment| {
            !assignment.is_mismatch
                && (configs.work_offset..=configs.offset).contains(&assignment.config_offset)
        });
        is_current && self.member.is_assigned() && self.stores.is_loaded() && self.shutdown.is_none()
    }

    /// Returns true if it leads the group, as far as it knows.
    pub fn is_leader(&self) -> bool {
        self.membership.is_leader && self.membership.assignment.is_some()
    }

    /// Returns true if the leader has put off the next rebalance.
    pub(crate) fn is_delayed(&self) -> bool {
        self.membership.assignment.as_ref().is_some_and(|assignment| assignment.delay > Span::ZERO)
    }

    /// Returns the reason why its part in the group is unfinished, if it is.
    pub(crate) fn rebalancing(&self) -> Option<Holdup> {
        (!self.is_settled() || !self.member.is_stable()).then(|| self.member.holdup())
    }

    pub(super) fn follow_assignment(&mut self, now: Now, io: &mut Io<'_>) {
        if std::mem::take(&mut self.membership.is_new)
            && let Some(assignment) = &self.membership.assignment
        {
            self.events.push(HerderEvent::Assigned {
                is_leader: self.membership.is_leader,
                delay: assignment.delay,
            });
            self.rebalances.since.get_or_insert(now.mono);
            self.errands.start_over(&assignment.leader_url);
        }

        // The others may have its jobs by now (KAFKA-9184).
        if let Some(since) = self.member.unreachable_since()
            && self.membership.assignment.is_some()
            && self.has_come(since + self.config.settings.heartbeat_interval, now)
        {
            self.membership.assignment = None;
            self.events.push(HerderEvent::LostCoordinator);
        }

        if self.is_settled() && self.rebalances.complete(now.mono) && self.is_leader() {
            self.remove_stale_statuses();
            self.claim_config_topic(io);
        }
        if !self.is_leader() {
            self.stores.set_claim(None, io);
        }
    }

    pub(super) fn rejoin_if_due(&mut self, now: Now) {
        // Revoked tasks commit their offsets before another worker can get them.
        let is_stopping = self.tasks.values().any(|slot| slot.is_stopping);
        self.member.hold(is_stopping || !self.stores.is_loaded() || self.shutdown.is_some());

        let configs = self.configs();
        let assigned_at = self.membership.assigned_at;
        let due_at = match &self.membership.assignment {
            None => Some(now.mono),
            Some(_) if !self.stores.is_loaded() => Some(now.mono),
            Some(it) if it.is_mismatch => {
                (configs.offset >= it.config_offset).then_some(assigned_at + MISMATCH_BACKOFF)
            }
            Some(it) if !it.revoked.is_empty() || configs.work_offset > it.config_offset => Some(now.mono),
            Some(it) => (it.delay > Span::ZERO).then_some(assigned_at + it.delay),
        };
        if due_at.is_some_and(|at| self.has_come(at, now)) {
            self.member.rejoin();
        }
    }

    /// Returns true if it may write to the config topic as the leader. It first fences all earlier leaders, if the
    /// workers use transactions.
    pub(super) fn claim_config_topic(&mut self, io: &mut Io<'_>) -> bool {
        if self.config.settings.exactly_once == ExactlyOnce::Disabled {
            return true;
        }
        if self.stores.claim().is_none_or(|claim| claim.failure().is_some()) {
            let id = format!("connect-cluster-{}", self.config.settings.group);
            self.stores.set_claim(fencing_writer(&self.config, id).ok(), io);
        }
        self.stores.claim().is_some_and(LogWriter::is_ready)
    }

    fn remove_stale_statuses(&mut self) {
        let (configs, statuses) = (self.configs(), self.statuses());
        let connectors = statuses.connectors.keys().cloned().map(Job::Connector);
        let jobs = connectors.chain(statuses.tasks.keys().cloned().map(Job::Task));
        let mut stale: Vec<Entry> =
            jobs.filter(|job| !configs.has(job)).map(|job| entry::status(&job, None)).collect();

        for (name, topics) in
            statuses.topics.iter().filter(|(name, _)| !configs.connectors.contains_key(*name))
        {
            stale.extend(topics.iter().map(|topic| entry::forgotten_topic(topic, name)));
        }
        self.stores.write(Log::Statuses, stale);
    }
}
