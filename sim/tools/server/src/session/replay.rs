//! Replays a recorded session against a new cluster.

use std::io::Read;

use trial_node::{ConnId, Endpoint, Time};

use super::entry::{Checkpoint, Entry, Outcome};
use super::reader::{Session, SessionError};
use crate::cluster::Cluster;
use trial_net::edge;

/// The result of a replay.
#[derive(Debug)]
pub struct Replayed {
    /// Number of inputs replayed.
    pub inputs: u64,
    /// The way the file ended.
    pub ending: Ending,
    /// The checkpoints found in the file.
    pub checkpoints: Vec<Checkpoint>,
}

/// The way a session file ends.
#[derive(Debug)]
pub enum Ending {
    /// The file is complete and includes the outcome.
    Whole(Outcome),
    /// The outcome is missing: the process died or the run could not finish.
    Early,
    /// The file has an unreadable entry.
    Damaged(SessionError),
}

/// A failure to replay a session.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError<E> {
    /// The cluster failed.
    #[error(transparent)]
    Cluster(E),
    /// The replay diverged so far that an input could not be applied.
    #[error(
        "the replay diverged at or before {at}, input {input}: {what}; {}",
        match checkpoint {
            Some(Checkpoint { event, at, .. }) => {
                format!("the first checkpoint that differs is after event {event} at {at}")
            }
            None => "all earlier checkpoints match".to_owned(),
        }
    )]
    Diverged {
        /// Time of the input.
        at: Time,
        /// The input's number, counting from 1.
        input: u64,
        /// The mismatch.
        what: String,
        /// The first recorded checkpoint that differs from the replay.
        checkpoint: Option<Checkpoint>,
    },
}

/// Finds the first recorded checkpoint that differs from the replay so far.
fn first_difference(recorded: &[Checkpoint], cluster: &impl Cluster) -> Option<Checkpoint> {
    let differs = |(index, recorded): &(usize, &Checkpoint)| {
        cluster.checkpoint(*index).is_some_and(|found| found != **recorded)
    };
    recorded.iter().enumerate().find(differs).map(|(_, recorded)| *recorded)
}

/// Applies a session's inputs to a cluster, up to the end of the file or the first corrupt entry. `brokers`
/// lists the endpoints in index order.
///
/// # Errors
/// [`ReplayError`].
pub fn replay<R: Read, C: Cluster>(
    session: &mut Session<R>,
    cluster: &mut C,
    brokers: &[Endpoint],
) -> Result<Replayed, ReplayError<C::Error>> {
    let (mut inputs, mut checkpoints) = (0, Vec::new());
    let mut ending = Ending::Early;
    loop {
        let offset = session.offset();
        let entry = match session.next() {
            Ok(Some(entry)) => entry,
            Ok(None) => break,
            Err(error) => {
                ending = Ending::Damaged(error);
                break;
            }
        };
        let wrong = match (&ending, entry.at()) {
            (Ending::Whole(_), _) => Some("an entry after the outcome"),
            (_, Some(at)) if at < cluster.now() => Some("an entry is older than the previous one"),
            _ => None,
        };
        if let Some(what) = wrong {
            ending = Ending::Damaged(SessionError::Damaged { offset, what });
            break;
        }
        if let Some(at) = entry.at() {
            cluster.run_until(at).map_err(ReplayError::Cluster)?;
        }
        // Discard responses; a replay has no clients.
        cluster.arrivals();
        match entry {
            Entry::Checkpoint(checkpoint) => checkpoints.push(checkpoint),
            Entry::End { .. } => {}
            Entry::Outcome(outcome) => ending = Ending::Whole(outcome),
            input => {
                inputs += 1;
                if let Err(what) = apply_input(input, cluster, brokers) {
                    let checkpoint = first_difference(&checkpoints, cluster);
                    return Err(ReplayError::Diverged { at: cluster.now(), input: inputs, what, checkpoint });
                }
            }
        }
    }
    Ok(Replayed { inputs, ending, checkpoints })
}

/// Applies one input. Fails if the cluster does not accept it as it did in the recording.
pub(super) fn apply_input(
    input: Entry,
    cluster: &mut impl Cluster,
    brokers: &[Endpoint],
) -> Result<(), String> {
    match input {
        Entry::Connect { conn, broker, port, .. } => {
            let Some(to) = brokers.get(broker as usize) else {
                return Err(format!("there is no broker {broker}"));
            };
            match cluster.connect(&Endpoint { port, ..to.clone() }) {
                Some(made) if made == conn => Ok(()),
                Some(ConnId(made)) => Err(format!("expected connection id {}, got {made}", conn.0)),
                None => Err("a recorded connection cannot be opened".to_owned()),
            }
        }
        Entry::Request { conn, frame, .. } => {
            let refused = |error: &dyn std::fmt::Display| format!("a recorded request was rejected: {error}");
            let request = edge::request(frame.clone()).map_err(|error| refused(&error))?;
            cluster.request(conn, request, frame).map_err(|error| refused(&error))
        }
        Entry::Close { conn, .. } => {
            cluster.close(conn);
            Ok(())
        }
        Entry::ControlCommand { order, .. } => match cluster.execute(&order) {
            Ok(_) => Ok(()),
            Err(refused) => Err(format!("a recorded command was rejected: {refused}")),
        },
        Entry::Header(_) => Err("a second header".to_owned()),
        Entry::Checkpoint(_) | Entry::End { .. } | Entry::Outcome(_) => unreachable!("not an input"),
    }
}
