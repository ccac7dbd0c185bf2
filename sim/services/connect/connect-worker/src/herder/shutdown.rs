//! Stops a worker gracefully: its jobs first, then their statuses, then its membership.

use trial_node::{Io, Now, Span, Time};

use super::{Herder, HerderError};

/// The time that a worker waits for its last statuses, and again for its leave to be confirmed.
const STAGE_MAX: Span = Span::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shutdown {
    /// Tasks limit this stage themselves.
    StoppingJobs,
    Flushing {
        deadline: Time,
    },
    Leaving {
        deadline: Time,
    },
    Done,
}

impl Herder {
    /// Begins to stop.
    pub fn shut_down(&mut self) {
        self.shutdown.get_or_insert(Shutdown::StoppingJobs);
        self.wake();
    }

    /// Returns true once the process may exit.
    pub fn has_shut_down(&self) -> bool {
        self.shutdown == Some(Shutdown::Done)
    }

    pub(super) fn follow_shutdown(&mut self, now: Now, io: &mut Io<'_>) {
        let Some(stage) = self.shutdown else { return };
        for operation in std::mem::take(&mut self.operations) {
            self.finish(now, operation, Err(HerderError::Internal("Worker is shutting down".to_owned())), io);
        }

        let deadline = now.mono + STAGE_MAX;
        self.shutdown = Some(match stage {
            Shutdown::StoppingJobs if self.tasks.is_empty() => Shutdown::Flushing { deadline },
            Shutdown::Flushing { deadline: at } if self.stores.is_flushed() || self.has_come(at, now) => {
                self.member.leave();
                Shutdown::Leaving { deadline }
            }
            Shutdown::Leaving { deadline: at } if self.member.has_left() || self.has_come(at, now) => {
                Shutdown::Done
            }
            _ => return,
        });
        self.wake();
    }
}
