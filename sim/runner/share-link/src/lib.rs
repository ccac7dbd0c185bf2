//! A run as a link, which the web page and `trial run` both read and write.
//!
//! ```text
//! BASE#leader-crash/seed-7/with-eJyrVipO…/trace-486183f9aa0c/v0.3.0
//! ```
//!
//! All of it is in the fragment, which a browser sends to no server. [`Link::of`] describes a run, and
//! [`Link::spec`] leads back to it.
//!
//! Architecture invariant: a link is a stranger's. It has no place for an engine, an address or a file, and a
//! scenario that names a file or a program is refused.
//!
//! `with-` holds the changes and the scenario's text, as JSON packed with zlib and base64url. `trace-` is the
//! start of the author's trace hash. Both are optional.
//!
//! A link has at most 100,000 characters, 512 KiB unpacked, and 50 settings. Comments, and values that Trial does not
//! use, are left out. Replacing the users' passwords changes the run's trace hash.

mod address;
mod choices;
mod error;
mod portable;
#[cfg(test)]
mod tests;

use trial_runner::RunSpec;

pub use address::is_link;
pub use choices::Choices;
pub use error::LinkError;

/// The version of this build.
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The digits of a trace hash that a link keeps.
const TRACE_DIGITS: usize = 12;

/// One run in the simulated world.
#[derive(Clone, Debug, PartialEq)]
pub struct Link {
    /// A scenario of the catalog, or only a label if [`Choices::text`] is set. It is safe as a file's name.
    pub name: String,
    /// The seed.
    pub seed: u64,
    /// The differences from the catalog's scenario.
    pub choices: Choices,
    /// The start of the trace hash that the link's author saw.
    trace: Option<String>,
    /// The version of Trial that wrote the link.
    version: String,
    /// True if [`Link::of`] has replaced passwords, so that the link's run has another trace hash.
    has_stand_ins: bool,
}

impl Link {
    /// Describes and checks the run.
    ///
    /// # Errors
    /// [`LinkError`] if the scenario is invalid, or names a file or a program.
    pub fn spec(&self) -> Result<RunSpec, LinkError> {
        self.choices.spec(&self.name, self.seed)
    }

    /// Adds the run's trace hash, so that whoever opens the link learns whether they see the same run.
    #[must_use]
    pub fn with_trace(self, hash: &str) -> Link {
        let trace = hash.get(..TRACE_DIGITS).filter(|_| !self.has_stand_ins);
        Link { trace: trace.map(str::to_owned), ..self }
    }

    /// Tells the link's author if it does not hold quite their run.
    pub fn stand_in_note(&self) -> Option<&'static str> {
        self.has_stand_ins
            .then_some("the link has stand-ins for the users' passwords, so its run has another trace hash")
    }

    /// Tells the reader if the link is from another version.
    pub fn version_note(&self) -> Option<String> {
        (self.version != VERSION).then(|| {
            format!(
                "this link is from Trial {}, and this is {VERSION}; the same seed may give another run",
                self.version
            )
        })
    }

    /// Tells the reader if their run, which has this `hash`, is not the author's.
    pub fn trace_note(&self, hash: &str) -> Option<String> {
        let theirs = self.trace.as_ref().filter(|theirs| !hash.starts_with(*theirs))?;
        Some(format!(
            "this is not the run that the link's author saw, whose trace hash starts with {theirs}; the link was \
             edited, or comes from another build of Trial"
        ))
    }
}
