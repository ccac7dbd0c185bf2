//! Finds a registry's topic in a data folder, and replays it.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use trial_schema_registry::{Level, Record, State};
use trial_sorted::Sort;
use trial_wire::Batch;
use trial_wire::batch::RECORDS_MAX;

const PARTITION: &str = "_schemas-0";

/// Lists the replicas of `_schemas` that belong to the same cluster as a segment.
pub fn replicas(segment: &Path) -> Vec<PathBuf> {
    let segment = segment.canonicalize().unwrap_or_default();
    let Some(broker) = segment.ancestors().nth(2) else { return Vec::new() };

    // Only in Trial's own layout are the folders next to a broker's known to be those of its cluster.
    let is_broker = |folder: &Path| {
        folder.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"broker-"))
    };
    let brokers = match broker.parent().filter(|_| is_broker(broker)) {
        Some(data) => listed(data, is_broker),
        None => vec![broker.to_owned()],
    };
    brokers.into_iter().map(|broker| broker.join(PARTITION)).filter(|replica| replica.is_dir()).collect()
}

/// Returns the state that the most advanced replica holds.
pub fn replay(replicas: &[PathBuf]) -> Option<State> {
    let logs = replicas.iter().map(|replica| batches(replica));
    let log = logs.max_by_key(|log| log.last().map(|batch| batch.header().last_offset()))?;

    let mut state = State::new(Level::default());
    let data = log.iter().filter(|batch| !batch.header().is_control());
    for records in data.filter_map(|batch| batch.open(RECORDS_MAX).ok()) {
        for record in records.iter().flatten().filter_map(|record| Record::decode(record.key?, record.value))
        {
            state.replay(record);
        }
    }
    Some(state)
}

/// Reads each segment up to its first damaged batch. A schema that is lost so shows as an unknown id.
fn batches(replica: &Path) -> Vec<Batch> {
    let mut batches = Vec::new();
    for segment in listed(replica, |file| file.extension().is_some_and(|extension| extension == "log")) {
        let mut rest = Bytes::from(std::fs::read(segment).unwrap_or_default());
        while let Some(header) = Batch::peek(&rest).ok().filter(|header| header.size <= rest.len()) {
            let bytes = rest.split_to(header.size);
            let Ok(batch) = Batch::check(&bytes, 0).and_then(|_| Batch::parse_trusted(bytes)) else { break };
            batches.push(batch);
        }
    }
    batches
}

fn listed(folder: &Path, is_wanted: impl Fn(&Path) -> bool) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths = Vec::from_iter(entries.map(|entry| entry.path()).filter(|path| is_wanted(path)));
    paths.stable_sort();
    paths
}
