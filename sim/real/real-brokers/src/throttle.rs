//! Limits the rate of requests on a connection between two servers that take turns.
//!
//! Such servers are infinitely fast. So followers would fetch each batch by itself, and a request that is repeated without
//! a back-off would come thousands of times a second. Both cost real time, and show nothing new.
//!
//! Each connection carries about 100 requests a second, so a high load is batched and waits longer.

use std::collections::VecDeque;

use bytes::Bytes;

/// The requests that pass at once after a quiet time.
const BURST: u32 = 200;
/// The requests that each refill allows. A follower needs two to acknowledge a batch.
const REFILL: u32 = 2;

#[derive(Default)]
pub(crate) struct Throttle {
    spent: u32,
    pub waiting: VecDeque<Bytes>,
}

impl Throttle {
    pub fn refill(&mut self) {
        self.spent = self.spent.saturating_sub(REFILL);
    }

    /// Returns the oldest waiting request, if it may pass now.
    pub fn release(&mut self) -> Option<Bytes> {
        if self.spent == BURST {
            return None;
        }
        self.waiting.pop_front().inspect(|_| self.spent += 1)
    }
}
