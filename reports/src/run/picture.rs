//! The picture of a run, with which its page opens.
//!
//! Each subject has its place on the timeline:
//!
//! - Leaders and the ISR: In two bars per broker. Internal topics count only beyond 64 partitions, where the bars give
//!   numbers and no names.
//! - Lost, duplicated and reordered records: Below the broker that acknowledged them, from the first send to the last
//!   acknowledgement.
//! - Stalled writes: Below the broker that led the partition when they began to wait. A run that passed shows only
//!   waits of a second or more.
//! - Failed sends: Below the producers, when they gave up.
//! - Stalled reads, rebalances, records read again: In a lane for each of the four worst groups.
//! - A pipeline's losses and duplicates: In its group's lane: a loss when the input was written, a duplicate when its
//!   last output was.
//! - Records that a service dropped: At the first of them, or else at the first failed check.
//! - Faults: As bands, with a frame around the hosts that they hit. More than 40 are drawn as a histogram.
//!
//! Clients and services have a lane of their own only if they stopped or a fault hit them. With more than six brokers,
//! those that lost records or that a fault hit keep a full lane, and the others get a thin one. A long stretch in which
//! nothing happens is compressed.

use super::quiet;
use crate::RunRecord;
use crate::draw::{TimeAxis, for_each_screen, timeline};

/// Draws a run's timeline for a [`crate::Page`].
pub fn timeline_html(record: &RunRecord) -> String {
    for_each_screen(time_axis(record), &|time| timeline::draw(record, time)).into_string()
}

/// Returns the axis that all of a run's charts share.
pub(super) fn time_axis(record: &RunRecord) -> TimeAxis {
    TimeAxis::new(record.simulated_ns).compressing(quiet::stretch(record))
}
