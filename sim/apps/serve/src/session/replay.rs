//! Replays a recorded session against a new cluster.

use std::fmt::Display;
use std::io::Read;

use bytes::Bytes;
use trial_node::{ConnId, Endpoint, Time};
use trial_runner::OutsideHost;
use trial_sorted::SortedMap;

use super::contents::RecordedRequest;
use super::entry::{RecordedCheckpoint, SessionEntry, SessionOutcome};
use super::reader::{SessionReadError, SessionReader};
use super::receipts::Receipts;
use crate::cluster::ServedCluster;

/// The result of a replay.
#[derive(Debug)]
pub struct Replayed {
    /// Number of inputs replayed.
    pub inputs: u64,
    /// The number of those that the cluster could not take, with [`OnMismatch::Skip`].
    pub skipped: u64,
    /// The records and commits in the inputs, and which of them the cluster took.
    pub receipts: Receipts,
    /// The first input that the cluster did not take as it did in the recording.
    pub mismatch: Option<Mismatch>,
    /// The way the file ended.
    pub ending: SessionEnding,
    /// The checkpoints found in the file.
    pub checkpoints: Vec<RecordedCheckpoint>,
}

/// The way a session file ends.
#[derive(Debug)]
pub enum SessionEnding {
    /// The file is complete and includes the outcome.
    Whole(SessionOutcome),
    /// The outcome is missing: the process died or the run could not finish.
    Early,
    /// The file has an unreadable entry.
    Damaged(SessionReadError),
}

/// The reaction to an input that the cluster does not take as it did in the recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnMismatch {
    /// Fail with [`ReplayError::Diverged`].
    Stop,
    /// Go on, without the inputs that have lost their meaning.
    Skip,
}

/// An input that the cluster did not take as it did in the recording.
#[derive(Clone, Debug, thiserror::Error)]
#[error(
    "the replay diverged at or before {at}, input {input}: {what}; {}",
    match checkpoint {
        Some(RecordedCheckpoint { event, at, .. }) => {
            format!("the first checkpoint that differs is after event {event} at {at}")
        }
        None => "all earlier checkpoints match".to_owned(),
    }
)]
pub struct Mismatch {
    /// Time of the input.
    pub at: Time,
    /// The input's number, counting from 1.
    pub input: u64,
    /// The mismatch.
    pub what: String,
    /// The first recorded checkpoint that differs from the replay.
    pub checkpoint: Option<RecordedCheckpoint>,
}

/// A failure to replay a session.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError<E> {
    /// The cluster failed.
    #[error(transparent)]
    Cluster(E),
    /// The replay diverged so far that an input could not be applied.
    #[error(transparent)]
    Diverged(Mismatch),
    /// The cluster refused to cancel the manual faults of an unfinished session, for this reason.
    #[error("{0}")]
    Uncancelled(String),
}

/// Applies a session's inputs to a cluster, up to the end of the file or the first corrupt entry. `brokers`
/// lists the endpoints of brokers and services in index order.
///
/// # Errors
/// [`ReplayError`].
pub fn replay<R: Read, C: ServedCluster>(
    session: &mut SessionReader<R>,
    cluster: &mut C,
    brokers: &[Endpoint],
    on_mismatch: OnMismatch,
) -> Result<Replayed, ReplayError<C::Error>> {
    let mut replayed = Replayed {
        inputs: 0,
        skipped: 0,
        receipts: Receipts::default(),
        mismatch: None,
        ending: SessionEnding::Early,
        checkpoints: Vec::new(),
    };
    let mut clients = RecordedClients::new(brokers);

    while let Some(entry) = replayed.next_entry(session, cluster.now()) {
        if let Some(at) = entry.at() {
            cluster.run_until(at).map_err(ReplayError::Cluster)?;
        }
        clients.receive(cluster);

        match entry {
            SessionEntry::Checkpoint(checkpoint) => replayed.checkpoints.push(checkpoint),
            SessionEntry::End { .. } => {}
            SessionEntry::Outcome(outcome) => replayed.ending = SessionEnding::Whole(outcome),
            input => replayed.count(clients.apply(input, cluster), cluster),
        }
        if on_mismatch == OnMismatch::Stop
            && let Some(mismatch) = replayed.mismatch.take()
        {
            return Err(ReplayError::Diverged(mismatch));
        }
    }
    Ok(Replayed { receipts: clients.receipts, ..replayed })
}

impl Replayed {
    /// Reads the next entry. Returns `None` at the end of the file, or at damage, which becomes the ending.
    fn next_entry<R: Read>(&mut self, session: &mut SessionReader<R>, now: Time) -> Option<SessionEntry> {
        let offset = session.offset();
        let damage = match session.next().transpose()? {
            Err(error) => error,
            Ok(_) if matches!(self.ending, SessionEnding::Whole(_)) => {
                SessionReadError::Damaged { offset, what: "an entry after the outcome" }
            }
            Ok(entry) if entry.at().is_some_and(|at| at < now) => {
                SessionReadError::Damaged { offset, what: "an entry is older than the previous one" }
            }
            Ok(entry) => return Some(entry),
        };
        self.ending = SessionEnding::Damaged(damage);
        None
    }

    fn count(&mut self, applied: Applied, cluster: &impl ServedCluster) {
        self.inputs += 1;
        let what = match applied {
            Applied::AsRecorded => return,
            Applied::Renumbered { recorded, made } => {
                format!("expected connection id {}, got {}", recorded.0, made.0)
            }
            Applied::Refused(why) => {
                self.skipped += 1;
                why
            }
        };

        if self.mismatch.is_none() {
            let checkpoint = first_difference(&self.checkpoints, cluster);
            self.mismatch = Some(Mismatch { at: cluster.now(), input: self.inputs, what, checkpoint });
        }
    }
}

/// Finds the first recorded checkpoint that differs from the replay so far.
fn first_difference(
    recorded: &[RecordedCheckpoint],
    cluster: &impl ServedCluster,
) -> Option<RecordedCheckpoint> {
    let differs = |(index, recorded): &(usize, &RecordedCheckpoint)| {
        cluster.checkpoint(*index).is_some_and(|found| found != **recorded)
    };
    recorded.iter().enumerate().find(differs).map(|(_, recorded)| *recorded)
}

/// The way in which a cluster took an input.
pub(super) enum Applied {
    AsRecorded,
    /// A connection was opened, but got another id.
    Renumbered {
        recorded: ConnId,
        made: ConnId,
    },
    /// The cluster is unchanged, for this reason.
    Refused(String),
}

/// Stands in for a session's clients and its operator.
pub(super) struct RecordedClients<'a> {
    brokers: &'a [Endpoint],
    /// The cluster's id for each recorded connection, or `None` if it could not be opened. A cluster numbers
    /// connections in the order of opening, so one that is missing shifts all later ids.
    opened: SortedMap<ConnId, Option<ConnId>>,
    receipts: Receipts,
}

impl RecordedClients<'_> {
    pub(super) fn new(brokers: &[Endpoint]) -> RecordedClients<'_> {
        RecordedClients { brokers, opened: SortedMap::new(), receipts: Receipts::default() }
    }

    /// Returns true if the recorded connection has been opened in this replay.
    pub(super) fn has_opened(&self, conn: ConnId) -> bool {
        self.opened.get(&conn).is_some_and(Option::is_some)
    }

    /// Takes what the cluster has sent. The recorded requests do not depend on it.
    pub(super) fn receive(&mut self, cluster: &mut impl ServedCluster) {
        for input in cluster.arrivals() {
            self.receipts.receive(&input);
        }
    }

    pub(super) fn apply(&mut self, input: SessionEntry, cluster: &mut impl ServedCluster) -> Applied {
        let done = match input {
            SessionEntry::Connect { conn, broker, port, .. } => {
                return self.connect(conn, broker, port, cluster);
            }
            SessionEntry::Request { conn, frame, .. } => self.send(conn, frame, cluster),
            SessionEntry::Close { conn, .. } => self.id_of(conn).map(|conn| cluster.close(conn)),
            SessionEntry::ControlCommand { order, .. } => cluster
                .execute(&order)
                .map(drop)
                .map_err(|why| format!("a recorded command was rejected: {why}")),
            SessionEntry::Header(_) => Err("a second header".to_owned()),
            SessionEntry::Checkpoint(_) | SessionEntry::End { .. } | SessionEntry::Outcome(_) => {
                unreachable!("not an input")
            }
        };
        done.map_or_else(Applied::Refused, |()| Applied::AsRecorded)
    }

    fn send(
        &mut self,
        recorded: ConnId,
        frame: Bytes,
        cluster: &mut impl ServedCluster,
    ) -> Result<(), String> {
        let refused = |error: &dyn Display| format!("a recorded request was rejected: {error}");
        match RecordedRequest::decode(&frame).map_err(|error| refused(&error))? {
            RecordedRequest::Http(request) => {
                self.receipts.send_http(self.id_of(recorded).ok(), &request);
                cluster.http_request(self.id_of(recorded)?, *request).map_err(|error| refused(&error))
            }
            RecordedRequest::Kafka(request) => {
                self.receipts.send(self.id_of(recorded).ok(), &request);
                cluster.request(self.id_of(recorded)?, request, frame).map_err(|error| refused(&error))
            }
        }
    }

    fn connect(
        &mut self,
        recorded: ConnId,
        broker: u32,
        port: u16,
        cluster: &mut impl ServedCluster,
    ) -> Applied {
        let to = self.brokers.get(broker as usize).map(|to| Endpoint { port, ..to.clone() });
        let made = to.as_ref().and_then(|to| cluster.connect(OutsideHost::of(recorded), to));
        self.opened.insert(recorded, made);

        match made {
            Some(made) if made == recorded => Applied::AsRecorded,
            Some(made) => Applied::Renumbered { recorded, made },
            None if to.is_none() => Applied::Refused(format!("there is no broker {broker}")),
            None => Applied::Refused("a recorded connection cannot be opened".to_owned()),
        }
    }

    /// A connection that the file never opens keeps its id, and the cluster ignores it.
    fn id_of(&self, recorded: ConnId) -> Result<ConnId, String> {
        let id = self.opened.get(&recorded).copied().unwrap_or(Some(recorded));
        id.ok_or_else(|| "its connection could not be opened".to_owned())
    }
}
