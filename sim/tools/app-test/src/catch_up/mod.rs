//! Waits until the application has done all that it is going to do with the input.

pub(crate) mod accepted;
mod commits;
mod driver;
pub(crate) mod streams;

use trial_delivery::{Delivered, Harm, Offer};
use trial_node::Span;
use trial_sorted::SortedSet;

use self::driver::{look_at_outputs, read_all};
use crate::conduct::{Conduct, LONG_ABSENCE_MIN};
use crate::rig::{Mark, Patience, Rig};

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
    /// See [`Conduct::is_librdkafka_waiting`](crate::conduct::Conduct::is_librdkafka_waiting).
    InLibrdkafka,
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

/// Returns the time without progress after which the application is stuck. It grows with its own timeouts and delays.
fn stuck(rig: &Rig<'_>, backlog: &SortedSet<String>) -> Patience {
    // A fault may send a record to a tier of retries that no run without faults has used.
    let may_be_delayed =
        backlog.iter().any(|topic| rig.baseline.is_none() || !rig.plan.links.contains(topic));
    let base = if may_be_delayed && rig.plan.timing.max_delay.is_none() {
        Patience { fair: STUCK.fair, ..IN_A_TOPIC }
    } else {
        STUCK
    };
    let longest = rig.conducts().iter().map(Conduct::long_absence).max().unwrap_or(LONG_ABSENCE_MIN);
    base.plus(longest - LONG_ABSENCE_MIN)
        .plus(usual_lull(rig))
        .plus(rig.plan.timing.max_delay.unwrap_or_default())
}

/// Returns the time for which the application may hold a record back. The user's figure gets room for a restart.
fn delay(rig: &Rig<'_>, default: Patience) -> Patience {
    rig.plan.timing.max_delay.map_or(default, |given| GIVEN_UP.plus(given))
}

/// See [`Seen::lull`](crate::rig::Seen::lull).
fn usual_lull(rig: &Rig<'_>) -> Span {
    rig.baseline.map_or(Span::ZERO, |baseline| baseline.lull)
}
