//! The reasons why a link cannot be read or written.

use trial_runner::spec::SpecError;
use trial_scenarios::NeedsFile;

use crate::VERSION;
use crate::address::{CHARS_MAX, UNPACKED_BYTES_MAX};
use crate::choices::SETTINGS_MAX;

/// A link that leads to no run, or a run that fits no link. Print it with its sources.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    /// The end is missing.
    #[error("the link is cut off; copy all of it, from its # to the version at its end, such as /v{VERSION}")]
    CutOff,
    /// A part cannot be read.
    #[error("the link is damaged in its {0}; copy it again, or ask for a new one")]
    Damaged(&'static str),
    /// A part cannot be read, and another version wrote it.
    #[error("this link is from Trial {0}, and {VERSION} cannot read it; open it with that version")]
    OtherVersion(String),
    /// A limit is exceeded.
    #[error(
        "a link has at most {CHARS_MAX} characters, and a scenario of at most {} KiB with {SETTINGS_MAX} settings; \
         use the scenario's file with `trial run FILE` instead",
        UNPACKED_BYTES_MAX >> 10
    )]
    TooLarge,
    /// The scenario does not stand alone.
    #[error(transparent)]
    File(#[from] NeedsFile),
    /// The scenario has an `[[app]]`.
    #[error(
        "the scenario has an [[app]], and a link or a web page never starts a program; use its file with `trial test`"
    )]
    App,
    /// The scenario has an `exec` fault.
    #[error(
        "the scenario has an exec fault, and a link or a web page never starts a program; remove that fault"
    )]
    Exec,
    /// The text would mean something else once it is saved and read again.
    #[error("the scenario has a byte order mark or a NUL character; remove it")]
    HiddenCharacter,
    /// The run depends on more than its scenario.
    #[error("a link cannot hold {0}; leave that out")]
    Unportable(&'static str),
    /// A setting or a version of Kafka is malformed.
    #[error("{given:?}: {what}")]
    Malformed {
        /// The text.
        given: String,
        /// The problem and how to fix it.
        what: String,
    },
    /// The scenario or a change is invalid.
    #[error(transparent)]
    Spec(#[from] SpecError),
}
