//! Opens the log directories at startup: formats new ones, checks ownership and detects failures.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - Assigning a directory affects only that replica's eligibility (KIP-966), which it loses if its old directory is
//!   gone. Any election follows at once. Kafka clears the partition's whole list of eligible replicas, and elects when
//!   a broker is next unfenced. Trial clears it only if the replica was the last leader and has lost its directory (bug
//!   1).
//! - A rejected directory assignment is retried with growing backoff, up to 10 s. Kafka backs off only when the whole
//!   request fails, and retries individual rejections every 100 ms.
//! - A heartbeat that reports a newly failed directory changes nothing else. Unfencing, for example, waits for the next
//!   heartbeat.

use trial_log::log_dir::{MetaProperties, read_meta_properties, take_clean_shutdown, write_meta_properties};
use trial_node::path_in;
use trial_node::{Io, OpenError};

use crate::BrokerConfig;
use crate::lifecycle::random_uuid;
use crate::replica::{FoundDirectory, LogDirectory, as_disk_error};

/// Checks that each directory belongs to this node, and formats empty ones like `kafka-storage format`. A
/// disk error takes a directory offline, except for the first, which holds the metadata log.
///
/// # Errors
/// [`OpenError`] if the first directory is unusable, or any directory belongs to another node.
pub(crate) fn open(
    config: &BrokerConfig,
    effective: &trial_metadata::BrokerConfig,
    io: &mut Io<'_>,
) -> Result<Vec<LogDirectory>, OpenError> {
    let mut directories = Vec::with_capacity(effective.log_dirs.len());
    for dir in &effective.log_dirs {
        let path = dir.trim_start_matches('/').to_owned();
        let found = match format_or_check(config, io, &path) {
            Err(error @ OpenError::Corrupt { .. }) => return Err(error),
            Err(error) if directories.is_empty() => return Err(error),
            found => found.map_err(as_disk_error),
        };
        directories.push(LogDirectory { path, found });
    }
    Ok(directories)
}

/// Returns the previous broker epoch if every directory records the same clean shutdown, otherwise −1
/// (KIP-966). An empty replacement directory has no such record.
pub(crate) fn previous_broker_epoch(directories: &[LogDirectory]) -> i64 {
    let mut epochs = directories.iter().map(|directory| directory.found.as_ref().ok()?.clean_shutdown);
    match epochs.next().flatten() {
        Some(first) if epochs.all(|epoch| epoch == Some(first)) => first,
        _ => -1,
    }
}

fn format_or_check(config: &BrokerConfig, io: &mut Io<'_>, dir: &str) -> Result<FoundDirectory, OpenError> {
    let found = read_meta_properties(io.disk, dir)?;
    let is_new = found.is_none();
    let id = match found {
        Some(meta) => {
            check(config, dir, &meta)?;
            meta.directory_id
        }
        None => {
            let meta = MetaProperties {
                cluster_id: config.cluster_id.to_string(),
                node_id: config.node_id,
                directory_id: random_uuid(io.rng),
            };
            write_meta_properties(io.disk, dir, &meta)?;
            meta.directory_id
        }
    };
    // If the directory was wiped under a running broker, that broker may still have written the marker on
    // exit. Such a marker cannot be trusted.
    let clean_shutdown = take_clean_shutdown(io.disk, dir)?.filter(|_| !is_new);
    Ok(FoundDirectory { id, clean_shutdown })
}

fn check(config: &BrokerConfig, dir: &str, meta: &MetaProperties) -> Result<(), OpenError> {
    if meta.cluster_id == config.cluster_id.as_str() && meta.node_id == config.node_id {
        return Ok(());
    }
    Err(OpenError::Corrupt {
        path: path_in(dir, "meta.properties"),
        what: format!(
            "the folder belongs to node {} of cluster {}, not to node {} of cluster {}",
            meta.node_id,
            meta.cluster_id,
            config.node_id,
            config.cluster_id.as_str()
        ),
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use trial_log::log_dir::{CheckpointFile, write_checkpoint, write_clean_shutdown};
    use trial_node::{NodeId, Offset};
    use trial_sorted::SortedMap;
    use trial_wire::StrBytes;

    use super::*;
    use crate::published::PublishedMetadata;
    use crate::testing::TestIo;

    #[test]
    fn a_clean_shutdown_needs_a_valid_marker_in_every_directory() {
        let config = BrokerConfig {
            behavior: trial_node::Behavior::default(),
            node_id: NodeId(0),
            cluster_id: StrBytes::from_static_str("trial"),
            roles: Default::default(),
            voters: SortedMap::from([(NodeId(0), StrBytes::from_static_str("broker-0"))]),
            rack: None,
            properties: SortedMap::from([("log.dirs".to_owned(), "/a,/b".to_owned())]),
            users: SortedMap::new(),
            acls: Vec::new(),
            features: SortedMap::new(),
            log_times: None,
            metadata_pool: Default::default(),
        };
        let static_config = Arc::new(config.static_config().unwrap());
        let published = PublishedMetadata::new(&config, static_config.clone());
        let effective =
            trial_metadata::BrokerConfig::resolve(&static_config, &published.image, config.node_id);
        // The file lost before the restart, and the expected epoch.
        let log = "b/orders-0/00000000000000000005.log";
        let cases = [
            (None, 7),
            (Some("b/.kafka_cleanshutdown"), -1),
            (Some("b/meta.properties"), -1),
            // Like Kafka, the broker trusts its markers, whatever became of the logs.
            (Some("b/orders-0"), 7),
            (Some(log), 7),
        ];
        for (lost, expected) in cases {
            let (epoch, _) = TestIo::new().call(|io| {
                let first = open(&config, &effective, io).unwrap();
                assert_eq!(previous_broker_epoch(&first), -1);
                let file = io.disk.open(log, true).unwrap();
                io.disk.close(file);
                let ends = [("orders", 0, Offset(5))];
                write_checkpoint(io.disk, "b", CheckpointFile::RecoveryPoint, ends.into_iter()).unwrap();
                for directory in &first {
                    write_clean_shutdown(io.disk, &directory.path, 7).unwrap();
                }
                lost.into_iter().for_each(|path| io.disk.remove(path).unwrap());
                previous_broker_epoch(&open(&config, &effective, io).unwrap())
            });
            assert_eq!(epoch, expected, "{lost:?}");
        }
    }
}
