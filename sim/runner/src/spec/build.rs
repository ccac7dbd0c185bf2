//! Names the build of Trial that carries out a spec, since a seed means the same only within one.

use std::fmt;
use std::time::Duration;

use trial_run_record::RunRecord;

/// One build of Trial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Build {
    /// The version, such as `0.3.0`.
    pub version: String,
    /// The commit that it was built from.
    pub commit: String,
}

impl Build {
    /// Describes a build.
    pub fn new(version: &str, commit: &str) -> Build {
        Build { version: version.to_owned(), commit: commit.to_owned() }
    }

    /// Returns true if this build's version is higher than that of `other`.
    pub fn is_newer_than(&self, other: &Build) -> bool {
        self.numbers() > other.numbers()
    }

    /// Completes a record with what a run cannot know: the commit, and the real time that it took.
    pub fn stamp(&self, record: &mut RunRecord, took: Duration) {
        debug_assert!(record.is_decided(), "a finding has changed since the verdict was derived");
        record.wall_ns = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        record.commit.clone_from(&self.commit);
    }

    fn numbers(&self) -> Vec<u64> {
        self.version.split(['.', '-', '+']).map_while(|number| number.parse().ok()).collect()
    }
}

impl fmt::Display for Build {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.version, self.commit)
    }
}
