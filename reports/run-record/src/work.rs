//! The work that a service did, by which a proof tells a fix from a change that merely stops the service.

use serde::{Deserialize, Serialize};

/// One figure of a service's work. A `part` has the same name in every run of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Work {
    /// A part got through some records.
    Done {
        /// The part, such as a connector.
        part: String,
        /// Their number, without repeats.
        count: u64,
    },
    /// This part did something, in an amount that depends on settings or includes repeats.
    Active(String),
    /// The service gave readers records that they should not have got. Without those, they rightly read less.
    Surplus {
        /// The readers' cluster, or `None` for any.
        cluster: Option<String>,
        /// The number of records.
        count: u64,
    },
}

impl Work {
    /// Creates a [`Work::Done`].
    pub fn done(part: &str, count: u64) -> Work {
        Work::Done { part: part.to_owned(), count }
    }

    /// Creates a [`Work::Active`], unless `count` is 0.
    pub fn active(part: &str, count: u64) -> Option<Work> {
        (count > 0).then(|| Work::Active(part.to_owned()))
    }
}
