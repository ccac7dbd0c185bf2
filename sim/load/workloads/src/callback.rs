//! The `rebalance_callback` table of a workload.
//!
//! An application that commits in its listener does so at the end of the call. Unlike Java's, a consumer that is
//! closing gives up on its listener after 30 s.

use serde::Deserialize;
use trial_client::consumer::CallbackTimes;
use trial_node::{Span, Time};
use trial_text::quantity;

use super::kind::InvalidField;

/// The time for which each method of a rebalance listener blocks. It counts against `max.poll.interval.ms`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct RebalanceCallback {
    /// The time in `onPartitionsRevoked`.
    #[serde(with = "quantity::SpanText")]
    pub revoked: Span,
    /// The time in `onPartitionsAssigned`, which is called even if no partition is new.
    #[serde(with = "quantity::SpanText")]
    pub assigned: Span,
    /// The time in `onPartitionsLost`. By default it equals `revoked`, which Java then calls.
    #[serde(with = "quantity::OptionalSpanText")]
    pub lost: Option<Span>,
    /// The time from which calls block.
    #[serde(with = "quantity::SpanText")]
    pub start: Span,
    /// The time from which new calls no longer block. By default they block to the end.
    #[serde(with = "quantity::OptionalSpanText")]
    pub stop: Option<Span>,
}

impl RebalanceCallback {
    pub(super) fn times(self) -> CallbackTimes {
        let RebalanceCallback { revoked, assigned, lost, start, stop } = self;
        let during = Time::ZERO + start..stop.map_or(Time::MAX, |stop| Time::ZERO + stop);
        CallbackTimes { revoked, assigned, lost: lost.unwrap_or(revoked), during }
    }

    pub(super) fn check(self, has_listener: bool) -> Result<(), InvalidField> {
        let needle = "rebalance_callback";
        let what = if !has_listener && self != RebalanceCallback::default() {
            "needs a `group`, and rebalance_listener = true"
        } else if self.times().during.is_empty() {
            "`stop` must be later than `start`"
        } else {
            return Ok(());
        };
        Err(InvalidField { needle, what: format!("{needle}: {what}") })
    }
}
