//! Waits until the application has done all that it is going to do with the input.
//!
//! Each kind of application has a `Wait`, a state machine that takes observations and says when and how the wait ends.
//! `streams` is for readers of topics, share groups included, and `accepted` is for all others. An application without
//! input goes through `producing` first.
//!
//! Architecture invariant: only `driver` touches processes, the cluster or a clock, so every decision can be tested with
//! a timeline.
//!
//! A try ends when the application has read all its topics to the end and has fallen silent. In a topic that Trial does
//! not fill itself, a record counts as read only once its offset is committed. The waits are these, in simulated time
//! and then on the real clock:
//!
//! - 65 min or 90 s for a record in a retry topic;
//! - 6 min or 70 s for an output that may wait in an outbox, which is then lost;
//! - 70 s or 15 s for any other output whose input the application has moved past, which is then lost unless a shutdown
//!   flushes it; and
//! - 620 s or 90 s for any progress, after which the application is stuck.
//!
//! The longest delay without faults is added. `--max-delay` replaces the first three, plus time for a restart. An
//! application is also stuck after three crashes without progress, or when it refuses more than 12 requests in a row.
//! Being stuck fails the test, except after the fatal error of `error:Produce` or with an open bug of librdkafka.

mod accepted;
mod commits;
mod driver;
mod observation;
mod producing;
mod streams;
#[cfg(test)]
mod tests;

use trial_node::Span;
use trial_promises::{Delivered, Harm, Offer};
use trial_sorted::SortedSet;

pub(crate) use self::driver::catch_up;
pub(crate) use self::streams::Goal;
use crate::client_bugs::Hang;
use crate::rig::{Mark, Patience, Seen};

/// The most outputs per input that count as progress, where the right number is unknown.
const OUTPUTS_PER_INPUT_MAX: usize = 10;
/// The silence after which a result that is complete, or already harmed, is taken as final.
const SHORT: Patience = Patience::of(2, 1, 20);
/// The silence after which an unknown result is final. Kafka Streams holds outputs back for 30 s.
const FLUSHED: Patience = Patience::of(35, 6, 400);
/// The silence after which outputs that the application has moved past will not come.
const GIVEN_UP: Patience = Patience::of(70, 15, 1_000);
/// The time for the very first output, which may wait for a timer.
const FIRST_OUTPUT: Patience = Patience::of(130, 40, 1_000);
/// The time without progress after which it is stuck: twice the five minutes of Kafka's longest timeouts.
const STUCK: Patience = Patience::of(620, 90, 5_000);
/// The default time for which a record may wait in a topic. Tiers of retries rarely go beyond an hour.
const IN_A_TOPIC: Patience = Patience::of(3_900, 90, 1_000);
/// The same in a place that Trial cannot see. An outbox may lease a row to a dead relay for five minutes.
const OUT_OF_SIGHT: Patience = Patience::of(360, 70, 1_000);

/// The results of a try.
#[derive(Default)]
pub(crate) struct Caught {
    pub delivered: Delivered,
    /// The requests or the reports of an application that reads no stream.
    pub offers: Vec<Offer>,
    /// All harm, whatever the promise.
    pub harms: Vec<Harm>,
    /// The number of expected outputs that the application never got to.
    pub unreached: usize,
    /// The topics that it has not read to their end.
    pub unfinished: SortedSet<String>,
    /// Set if the application stopped making progress, even if a restart mended that.
    pub stall: Option<Stall>,
    /// True if an application without input fell silent and kept running.
    pub has_idled: bool,
}

/// The way in which an application stopped making progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stall {
    Silent,
    Crashing,
    /// It accepts no more requests.
    Refusing,
    InLibrdkafka(Hang),
}

/// The things that a wait has found out for later looks and tries.
struct Learned<'a> {
    /// See [`Seen::lull`].
    lull: Span,
    /// See [`Seen::endless`].
    endless: &'a SortedSet<String>,
}

impl Learned<'_> {
    /// Must follow every look, since the next observation leaves the endless topics out.
    fn note_in(self, seen: &mut Seen) {
        seen.lull = self.lull;
        seen.endless.extend(self.endless.iter().cloned());
    }
}

/// A value, and the moment at which it last changed.
struct Watched<T> {
    value: T,
    since: Mark,
    /// The longest time between two changes.
    longest: Span,
}

impl<T: PartialEq> Watched<T> {
    fn new(value: T, since: Mark) -> Watched<T> {
        Watched { value, since, longest: Span::ZERO }
    }

    /// Returns true if it has changed.
    fn set(&mut self, value: T, now: Mark) -> bool {
        let has_changed = value != self.value;
        if has_changed {
            *self = Watched { value, since: now, longest: self.longest.max(now.at.since(self.since.at)) };
        }
        has_changed
    }
}
