//! The limits that Kafka has built in for a leader's requests to share coordinators and dead letter queues.

use trial_node::{Rng, Span};
use trial_wire::ErrorCode;

use crate::channel::ChannelError;

pub(super) const REQUEST_TIMEOUT: Span = Span::from_secs(30);
const ATTEMPTS_MAX: u32 = 5;

/// Counts the failed attempts of one request.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Retries(u32);

impl Retries {
    /// Counts a failure. Returns the wait before the next attempt, if there is one: about 2, 4, 8 and 16 s.
    pub fn backoff(&mut self, rng: &mut Rng) -> Option<Span> {
        self.0 += 1;
        (self.0 < ATTEMPTS_MAX).then(|| Span::from_millis(rng.between(800 << self.0, 1_200 << self.0)))
    }
}

/// Kafka's error for a request that got no response.
pub(super) fn error_of(error: ChannelError) -> ErrorCode {
    match error {
        ChannelError::Disconnected => ErrorCode::NetworkException,
        ChannelError::TimedOut => ErrorCode::RequestTimedOut,
    }
}
