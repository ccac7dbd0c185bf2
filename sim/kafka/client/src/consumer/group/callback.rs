//! Rebalance callbacks that block.
//!
//! Java calls them inside `poll`, on the application's thread. So heartbeats go on and `max.poll.interval.ms` keeps
//! running, but the member neither rejoins nor acknowledges an assignment.

use std::ops::Range;

use trial_node::{Now, Span, Time};

use crate::consumer::Consumer;

/// The time that each method of a `ConsumerRebalanceListener` takes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallbackTimes {
    /// `onPartitionsRevoked`.
    pub revoked: Span,
    /// `onPartitionsAssigned`, which is called even if no partition is new.
    pub assigned: Span,
    /// `onPartitionsLost`.
    pub lost: Span,
    /// The period outside which a call returns at once.
    pub during: Range<Time>,
}

/// A callback that has not returned yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Callback {
    pub until: Time,
    /// True if a KIP-848 member acknowledges its assignment afterwards.
    pub acknowledges: bool,
}

impl Consumer {
    /// Returns true while a rebalance callback keeps the application's thread busy.
    #[inline]
    pub fn is_in_callback(&self) -> bool {
        self.group.as_ref().is_some_and(|group| group.callback.is_some())
    }

    /// Returns the time at which the running rebalance callback ends.
    pub fn callback_ends_at(&self) -> Option<Time> {
        Some(self.group.as_ref()?.callback.as_ref()?.until)
    }

    /// Calls one method of the listener, after any that is running. Returns true if it blocks.
    pub(super) fn begin_callback(&mut self, now: Now, method: fn(&CallbackTimes) -> Span) -> bool {
        let group = self.group_mut();
        let times = &group.config.callback_times;
        let blocks = method(times) > Span::ZERO && times.during.contains(&now.mono);
        if blocks {
            let callback = group.callback.get_or_insert(Callback { until: now.mono, acknowledges: false });
            callback.until += method(times);
        }
        blocks
    }

    /// Goes on with the rebalance if a callback has returned.
    pub(in crate::consumer) fn end_callback_if_due(&mut self, now: Now) {
        let Some(group) = &mut self.group else { return };
        let Some(callback) = group.callback.take_if(|it| it.until <= now.mono) else { return };

        if callback.acknowledges {
            self.reconciler().acknowledge_now(now);
        }
        self.resume_revocation();
    }
}
