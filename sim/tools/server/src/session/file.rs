//! Opens a session on disk, and replays it into a run.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use trial_runner::spec::Build;
use trial_runner::{RunError, RunSpec};

use super::MAGIC;
use super::header::{HeaderError, SessionHeader};
use super::reader::{SessionError, SessionReader};
use super::replay::{Ending, OnMismatch, ReplayError, Replayed, replay};
use crate::{Cluster, ServedRun};

/// A session file whose header has been read.
#[derive(Debug)]
pub struct SessionFile {
    path: PathBuf,
    /// The header.
    pub header: SessionHeader,
    /// The entries after it.
    pub entries: SessionReader<BufReader<File>>,
}

/// A file that cannot be used as a session. Print it with its sources.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The file cannot be opened.
    #[error("{0}: cannot be read")]
    Unreadable(PathBuf, #[source] io::Error),
    /// The file does not begin as a session does.
    #[error("{0}")]
    Format(PathBuf, #[source] SessionError),
    /// The header has other fields.
    #[error("{0}: this version of trial cannot read the session header")]
    Fields(PathBuf, #[source] serde_json::Error),
    /// The header has values that this version does not know.
    #[error("{0}")]
    Header(PathBuf, #[source] HeaderError),
}

impl SessionFile {
    /// Opens a file and reads its header.
    ///
    /// # Errors
    /// [`OpenError`].
    pub fn open(path: &Path) -> Result<SessionFile, OpenError> {
        let file = File::open(path).map_err(|error| OpenError::Unreadable(path.into(), error))?;
        let entries = SessionReader::open(BufReader::new(file))
            .map_err(|error| OpenError::Format(path.into(), error))?;
        let header =
            serde_json::from_str(entries.header()).map_err(|error| OpenError::Fields(path.into(), error))?;
        Ok(SessionFile { path: path.to_owned(), header, entries })
    }

    /// Returns true if `path` is a regular file that begins as a session does.
    pub fn is_at(path: &Path) -> bool {
        let mut start = [0; MAGIC.len()];
        path.is_file()
            && File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
            && start == *MAGIC
    }

    /// Describes the recorded run.
    ///
    /// # Errors
    /// [`OpenError::Header`].
    pub fn spec(&self) -> Result<RunSpec, OpenError> {
        let spec = self.header.spec().map_err(|error| OpenError::Header(self.path.clone(), error))?;
        Ok(RunSpec { session: Some(self.path.clone()), ..spec })
    }

    /// Applies all inputs to a new run, which is then ready to be finished. `build` is the one that replays.
    ///
    /// A session of another build is replayed whole, although a correction may leave some of its inputs without
    /// meaning. In a session of this build, such an input is an error.
    ///
    /// # Errors
    /// [`ReplayError`].
    pub fn replay(
        &mut self,
        served: &mut ServedRun,
        build: &Build,
    ) -> Result<Replayed, ReplayError<RunError>> {
        let is_own = self.header.build() == *build;
        let on_mismatch = if is_own { OnMismatch::Stop } else { OnMismatch::Skip };
        let brokers = served.run.bootstrap();
        let replayed = replay(&mut self.entries, served, &brokers, on_mismatch)?;

        if !matches!(replayed.ending, Ending::Whole(_)) {
            // The recording ended before the session cancelled its manual faults.
            served.cancel_manual_faults().map_err(ReplayError::Uncancelled)?;
        }
        Ok(replayed)
    }
}
