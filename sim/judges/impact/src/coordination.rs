//! Counts the transactions of external clients at their coordinators. A client does not always learn the outcome.

use trial_node::view::{BrokerView, CoordinatorEntry, CoordinatorKind, TransactionState};
use trial_node::{LeaderEpoch, ProducerEpoch, Span};
use trial_run_record::OutsideTransactions;
use trial_sorted::SortedMap;
use trial_wire::RequestKind;

/// Caps the timeouts that clients ask for. By default, brokers refuse any above half of this.
const TIMEOUT_MAX: Span = Span::from_secs(3_600);

/// Follows what external clients have going on at coordinators.
#[derive(Clone, Debug, Default)]
pub struct OutsideCoordination {
    ids: SortedMap<String, Progress>,
    longest_timeout: Span,
    has_ended: bool,
}

/// The transactions of one transactional id.
#[derive(Clone, Debug, Default)]
struct Progress {
    committed: u64,
    aborted: u64,
    phase: Phase,
    /// The epoch of the newest coordinator seen.
    coordinator: LeaderEpoch,
    /// The producer epoch and time of the last completion. A new coordinator that lacks the start of the next
    /// transaction shows it again.
    completed: Option<(ProducerEpoch, i64)>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Idle,
    Open,
    Committing,
    Aborting,
}

impl OutsideCoordination {
    /// Takes note of an external client's request.
    pub fn requested(&mut self, request: &RequestKind) {
        let timeout_ms = match request {
            RequestKind::InitProducerId(init) => {
                let Some(id) = &init.transactional_id else { return };
                self.ids.entry(id.as_str().to_owned()).or_default();
                init.transaction_timeout_ms
            }
            RequestKind::JoinGroup(join) => join.session_timeout_ms,
            _ => return,
        };

        let timeout = Span::from_millis(u64::try_from(timeout_ms).unwrap_or(0));
        self.longest_timeout = self.longest_timeout.max(timeout.min(TIMEOUT_MAX));
    }

    /// The longest time for which a coordinator may wait for one of the clients after it has gone.
    pub fn longest_timeout(&self) -> Span {
        self.longest_timeout
    }

    /// Follows the transaction coordinators that changed in a broker's step.
    #[inline]
    pub fn broker_stepped(&mut self, broker: &dyn BrokerView) {
        if self.ids.is_empty() || self.has_ended {
            return;
        }

        for &tp in broker.changed_coordinators() {
            let view = broker.coordinator(tp).filter(|view| view.kind == CoordinatorKind::Transaction);
            let Some(view) = view else { continue };

            broker.coordinator_entries(tp, &mut |entry| {
                if let CoordinatorEntry::Transaction {
                    transactional_id,
                    producer_epoch,
                    state,
                    last_update_ms,
                    ..
                } = entry
                    && let Some(progress) = self.ids.get_mut(transactional_id)
                {
                    progress.observe(view.leader_epoch, state, (producer_epoch, last_update_ms));
                }
            });
        }
    }

    /// Stops counting, because the clients have left. What they left open would otherwise count as aborted.
    pub fn end(&mut self) {
        self.has_ended = true;
    }

    /// Returns the counts so far.
    pub fn transactions(&self) -> OutsideTransactions {
        let mut counts = OutsideTransactions::default();
        for Progress { committed, aborted, phase, .. } in self.ids.values() {
            counts.committed += committed + u64::from(*phase == Phase::Committing);
            counts.aborted += aborted + u64::from(*phase == Phase::Aborting);
            counts.open += u64::from(*phase == Phase::Open);
        }
        counts
    }
}

impl Progress {
    fn observe(&mut self, coordinator: LeaderEpoch, state: TransactionState, stamp: (ProducerEpoch, i64)) {
        use TransactionState as State;

        if coordinator < self.coordinator {
            return;
        }
        let has_moved = std::mem::replace(&mut self.coordinator, coordinator) != coordinator;

        // A transaction can complete and the next begin within one step.
        if state == State::Ongoing && !has_moved {
            self.committed += u64::from(self.phase == Phase::Committing);
            self.aborted += u64::from(self.phase == Phase::Aborting);
        }

        self.phase = match state {
            State::Ongoing => Phase::Open,
            State::PrepareEpochFence => self.phase,
            State::Empty | State::Dead => Phase::Idle,
            // This ends no transaction, or one that is counted already.
            State::PrepareCommit | State::PrepareAbort if self.phase == Phase::Idle => Phase::Idle,
            State::PrepareCommit => Phase::Committing,
            State::PrepareAbort => Phase::Aborting,
            State::CompleteCommit | State::CompleteAbort => {
                let is_repeated = self.completed.replace(stamp) == Some(stamp) && has_moved;
                let count =
                    if state == State::CompleteCommit { &mut self.committed } else { &mut self.aborted };
                *count += u64::from(self.phase != Phase::Idle && !is_repeated);
                Phase::Idle
            }
        };
    }
}

#[cfg(test)]
mod tests {
    use TransactionState::*;

    use super::*;

    /// Each step has the coordinator's epoch, the state and its time. Returns the committed, aborted and open.
    fn counts(steps: &[(i32, TransactionState, i64)]) -> (u64, u64, u64) {
        let mut progress = Progress::default();
        for &(epoch, state, at) in steps {
            progress.observe(LeaderEpoch(epoch), state, (ProducerEpoch(0), at));
        }

        let all = OutsideCoordination { ids: [("id".to_owned(), progress)].into(), ..Default::default() };
        let OutsideTransactions { committed, aborted, open } = all.transactions();
        (committed, aborted, open)
    }

    #[test]
    fn a_transaction_counts_once_whichever_states_are_seen() {
        assert_eq!(counts(&[(0, Empty, 0), (0, Ongoing, 1), (0, Ongoing, 2)]), (0, 0, 1));
        assert_eq!(counts(&[(0, Ongoing, 1), (0, PrepareAbort, 2)]), (0, 1, 0));
        assert_eq!(counts(&[(0, Ongoing, 1), (0, CompleteCommit, 2), (0, CompleteCommit, 2)]), (1, 0, 0));
        assert_eq!(counts(&[(0, Ongoing, 1), (0, PrepareCommit, 2), (0, Ongoing, 3)]), (1, 0, 1));
        assert_eq!(counts(&[(0, Empty, 1), (0, PrepareAbort, 2), (0, CompleteAbort, 3)]), (0, 0, 0));
    }

    #[test]
    fn a_new_coordinator_may_lack_the_last_changes() {
        assert_eq!(counts(&[(0, Ongoing, 1), (0, PrepareCommit, 2), (1, Ongoing, 1)]), (0, 0, 1));
        assert_eq!(counts(&[(1, Ongoing, 1), (0, PrepareAbort, 2)]), (0, 0, 1));

        let committed = [(0, Ongoing, 1), (0, CompleteCommit, 2)];
        for later in
            [[(1, PrepareCommit, 2), (1, CompleteCommit, 3)], [(0, Ongoing, 3), (1, CompleteCommit, 2)]]
        {
            assert_eq!(counts(&[committed, later].concat()), (1, 0, 0));
        }
    }
}
