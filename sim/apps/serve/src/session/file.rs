//! Opens a session on disk, and replays it into a run.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use trial_runner::spec::Build;
use trial_runner::{RunError, RunSpec};

use super::header::{HeaderError, SessionHeader};
use super::migrate;
use super::reader::{SessionReadError, SessionReader};
use super::replay::{OnMismatch, ReplayError, Replayed, SessionEnding, replay};
use crate::{ServedCluster, ServedRun};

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
pub enum SessionOpenError {
    /// The file cannot be opened.
    #[error("{0}: cannot be read")]
    Unreadable(PathBuf, #[source] io::Error),
    /// The file does not begin as a session does.
    #[error("{0}")]
    Format(PathBuf, #[source] SessionReadError),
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
    /// [`SessionOpenError`].
    pub fn open(path: &Path) -> Result<SessionFile, SessionOpenError> {
        let file = trial_user_files::input::open(path)
            .map_err(|error| SessionOpenError::Unreadable(path.into(), error))?;
        let entries = SessionReader::open(BufReader::new(file))
            .map_err(|error| SessionOpenError::Format(path.into(), error))?;
        let header = serde_json::from_str(entries.header())
            .map_err(|error| SessionOpenError::Fields(path.into(), error))?;
        Ok(SessionFile { path: path.to_owned(), header, entries })
    }

    /// Describes the recorded run.
    ///
    /// # Errors
    /// [`SessionOpenError::Header`].
    pub fn spec(&self) -> Result<RunSpec, SessionOpenError> {
        let spec = self.header.spec().map_err(|error| SessionOpenError::Header(self.path.clone(), error))?;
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
        served.run.hash_batches(migrate::batch_hashing(self.entries.version()));
        let brokers = served.run.destinations();
        let replayed = replay(&mut self.entries, served, &brokers, on_mismatch)?;

        if !matches!(replayed.ending, SessionEnding::Whole(_)) {
            // The recording ended before the session cancelled its manual faults.
            served.cancel_manual_faults().map_err(ReplayError::Uncancelled)?;
        }
        Ok(replayed)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_node::{ConnId, Time};
    use trial_runner::spec::ScenarioSource;
    use trial_runner::{Capture, Preloaded, PreparedRun};
    use trial_scenarios::RemovedFaults;

    use super::*;
    use crate::session::{Journal, ReplayDifference, SessionEntry, SessionOutcome};
    use crate::{ControlCommand, FaultId};

    /// The clients' host is down when the recording has its first connection.
    const SCENARIO: &str = "
warmup = '1s'
duration = '4s'
cluster.nodes = 1
fault = [{ at = '1s', kill = 'outside', for = '1s' }]
";
    /// ApiVersions in version 0, without a client id.
    const REQUEST: Bytes = Bytes::from_static(&[0, 18, 0, 0, 0, 0, 0, 1, 255, 255]);

    fn replay_by(build: &Build) -> (Result<Replayed, ReplayError<RunError>>, ServedRun) {
        let source = ScenarioSource::Stored {
            path: "s.toml".to_owned(),
            text: SCENARIO.to_owned(),
            removed_faults: RemovedFaults::default(),
        };
        let header = SessionHeader::new(&RunSpec::new(source, 1), &Build::new("0.2.0", "abc"), 0);
        let client = |ms: u64, id| {
            let at = Time(ms * 1_000_000);
            let conn = ConnId(id);
            [
                SessionEntry::Connect { at, conn, broker: 0, port: 9092 },
                SessionEntry::Request { at, conn, frame: REQUEST },
            ]
        };
        let end = [
            SessionEntry::ControlCommand { at: Time(3_000_000_000), order: ControlCommand::Heal(FaultId(7)) },
            SessionEntry::Outcome(SessionOutcome { events: 1, hash: 1, passed: false }),
        ];

        let file = tempfile::NamedTempFile::new().unwrap();
        let journal = Journal::create(file.path(), header.to_json()).unwrap();
        assert!(journal.put([client(1_500, 1), client(2_500, 2), end].concat()));
        journal.close().unwrap();

        let mut session = SessionFile::open(file.path()).unwrap();
        let prepared = PreparedRun::new(&session.spec().unwrap(), Preloaded::default(), Capture::default());
        let mut served = ServedRun::new(prepared.unwrap(), 0).unwrap();
        (session.replay(&mut served, build), served)
    }

    #[test]
    fn a_session_of_another_build_is_replayed_past_the_inputs_that_no_longer_fit() {
        let (replayed, served) = replay_by(&Build::new("0.3.0", "abc"));
        let replayed = replayed.unwrap();
        let record = served.run.finish(&mut |_| ()).unwrap().record;

        assert_eq!((replayed.inputs, replayed.skipped), (5, 3));
        assert!(
            matches!(replayed.difference(&record), Some(ReplayDifference::Input(first)) if first.input == 1)
        );
        assert_eq!(record.outside.unwrap().responses, 1, "the second client is served under its new id");
    }

    #[test]
    fn a_session_of_this_build_stops_at_the_first_of_them() {
        let (replayed, _) = replay_by(&Build::new("0.2.0", "abc"));
        assert!(matches!(replayed, Err(ReplayError::Diverged(first)) if first.input == 1));
    }
}
