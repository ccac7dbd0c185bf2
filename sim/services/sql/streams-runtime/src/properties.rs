//! The properties of stream processing, which the [audit](crate::audit) tests.

use trial_node::{Property, PropertyInfo, ServiceProperty};

/// The results equal the plan folded over the input.
pub const RESULT: Property = Property::Service(&ServiceProperty {
    name: "query-result",
    harm: "a query's result did not match its input",
    rank: 0,
    caused_like: Property::ExactlyOnce,
});

/// Active stores equal their changelogs.
pub const CHANGELOG: Property = Property::Service(&ServiceProperty {
    name: "store-changelog",
    harm: "a query's store differed from its changelog",
    rank: 2,
    caused_like: Property::ExactlyOnce,
});

/// Standby stores equal active ones.
pub const STANDBY: Property = Property::Service(&ServiceProperty {
    name: "standby-store",
    harm: "a standby store differed from the active one",
    rank: 3,
    caused_like: Property::ExactlyOnce,
});

/// A window has no second final result.
pub const FINAL_WINDOW: Property = Property::Service(&ServiceProperty {
    name: "final-window",
    harm: "a window got a second final result",
    rank: 1,
    caused_like: Property::ExactlyOnce,
});

/// The properties with their guarantees.
pub const ALL: &[PropertyInfo] = &[
    PropertyInfo {
        property: RESULT,
        about: "A query skips no input. With exactly-once, its committed output, final tables and last answers to \
                pull queries equal its plan folded over the committed input, in the order in which each task read \
                it. With at-least-once, this holds for each task until it has to process records again, and with \
                acks=all a task without stores never loses output.",
        source: "KIP-129; KIP-447",
    },
    PropertyInfo {
        property: CHANGELOG,
        about: "Once a query has caught up, each active store equals one rebuilt from its committed changelog.",
        source: "Kafka Streams documentation, Fault Tolerance",
    },
    PropertyInfo {
        property: STANDBY,
        about: "Once a query has caught up, each standby store equals the active one.",
        source: "Kafka Streams documentation, num.standby.replicas",
    },
    PropertyInfo {
        property: FINAL_WINDOW,
        about: "With exactly-once, no window gets a second final result for a key. Kafka itself can reopen a \
                session or sliding window, so there a second result is allowed if the reference computation \
                has it too. A note reports that.",
        source: "KIP-328",
    },
];
