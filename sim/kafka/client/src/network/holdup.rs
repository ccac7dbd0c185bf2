//! Explains why a client makes no progress.

use std::fmt;

use trial_node::{Pending, Time};
use trial_wire::ApiKey;

/// The likely causes of a client's stall. Displays as clauses to append to a sentence about the client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Holdup {
    /// The oldest unanswered request, other than a Fetch, and the time it was sent.
    pub request: Option<(ApiKey, Time)>,
    /// The last error and its time.
    pub error: Option<(&'static str, Time)>,
    /// A consumer has given up on a partition and may not reset its position.
    pub no_reset: bool,
}

impl Holdup {
    /// Adds these causes to the report of a stall.
    pub fn explain(self, pending: Pending) -> Pending {
        pending.remarking(self).with_error(self.error.map(|(error, _)| error))
    }
}

impl fmt::Display for Holdup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((api, since)) = self.request {
            write!(f, "; it has been waiting for a response to {} since {}", api.name(), since.in_words())?;
        }
        if let Some((error, at)) = self.error {
            write!(f, "; its last error was {error}, at {}", at.in_words())?;
        }
        if self.no_reset {
            f.write_str("; it has no usable offset in a partition, and auto.offset.reset=none")?;
        }
        Ok(())
    }
}
