//! Replays some of a session's inputs, to find out which of them matter.

use std::collections::BTreeMap;
use std::io::Read;

use serde::{Deserialize, Serialize};
use trial_node::{Endpoint, Time};

use super::entry::Entry;
use super::reader::Session;
use super::replay::apply_input;
use crate::cluster::Cluster;

/// Refers to one input of a session file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct InputRef {
    /// The entry's position in the file.
    pub index: usize,
    /// The time at which to apply it.
    pub at: Time,
    /// The recorded connection; `None` for the operator's commands.
    pub connection: Option<u64>,
}

/// Lists the inputs up to the end of the file or the first corrupt entry.
pub fn list_inputs<R: Read>(session: Session<R>) -> Vec<InputRef> {
    let input = |(index, entry): (usize, Entry)| {
        let connection = match entry {
            Entry::Connect { conn, .. } | Entry::Request { conn, .. } | Entry::Close { conn, .. } => {
                Some(conn.0)
            }
            _ => None,
        };
        Some(InputRef { index, at: entry.at()?, connection })
    };
    entries(session).filter_map(input).collect()
}

/// Applies `inputs`, which are in file order. One that makes no sense without the omitted ones is skipped.
/// `progress` is called for each input.
///
/// # Errors
/// If the cluster fails.
pub fn replay_excerpt<R: Read, C: Cluster>(
    session: Session<R>,
    inputs: &[InputRef],
    cluster: &mut C,
    brokers: &[Endpoint],
    progress: &mut dyn FnMut(),
) -> Result<(), C::Error> {
    let mut entries = entries(session);
    // Connections are numbered in the order of opening, so their ids differ from the recorded ones.
    let mut opened = BTreeMap::new();
    for input in inputs {
        let Some((_, mut entry)) = entries.find(|(index, _)| *index == input.index) else { break };
        cluster.run_until(input.at)?;
        cluster.arrivals();
        progress();
        match &mut entry {
            Entry::Connect { conn, broker, port, .. } => {
                let to = brokers.get(*broker as usize).map(|to| Endpoint { port: *port, ..to.clone() });
                opened.extend(to.and_then(|to| cluster.connect(&to)).map(|new| (*conn, new)));
                continue;
            }
            Entry::Request { conn, .. } | Entry::Close { conn, .. } => match opened.get(conn) {
                Some(new) => *conn = *new,
                None => continue,
            },
            Entry::ControlCommand { .. } => {}
            Entry::Header(_) | Entry::Checkpoint(_) | Entry::End { .. } | Entry::Outcome(_) => continue,
        }
        // A rejected input leaves the cluster unchanged.
        apply_input(entry, cluster, brokers).ok();
    }
    Ok(())
}

fn entries<R: Read>(mut session: Session<R>) -> impl Iterator<Item = (usize, Entry)> {
    std::iter::from_fn(move || session.next().ok().flatten()).enumerate()
}
