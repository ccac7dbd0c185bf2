//! `trial serve --data-dir`: keeps the brokers' files between sessions.

use std::path::Path;

use anyhow::Result;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use trial_runner::DataDir;
use trial_runner::spec::SpecError;
use trial_scenarios::Scenario;
use trial_server::ServedRun;
use trial_storage::log_dir::{CheckpointFile, decode_checkpoint};

use crate::out::complain;

/// Limits on open files to ask for, in turn: Linux's usual ceiling, and macOS's `OPEN_MAX`. The hard limit of macOS
/// is "unlimited", which it may refuse as a soft limit.
const OPEN_FILES: [u64; 2] = [1 << 20, 10_240];

/// Backs the brokers' disks with `folder`.
pub fn keep_in(folder: &Path, scenario: &Scenario, served: &mut ServedRun) -> Result<DataDir> {
    if scenario.has_several_clusters() {
        return Err(SpecError::SeveralClusters("a data folder").into());
    }
    let data = DataDir::open(folder, scenario)?;
    // Brokers keep every file of every partition open.
    if let Err(error) = raise(getrlimit(Resource::Nofile), |limit| setrlimit(Resource::Nofile, limit)) {
        complain!("warning: cannot raise the open file limit: {error}; for many partitions, raise ulimit -n");
    }

    served.run.keep_in(&data)?;
    served.report_failures(|host, why| complain!("error: {host} is down: {why}"));
    warn_of_checkpoints(folder, scenario);
    Ok(data)
}

/// Raises the soft limit to the first of [`OPEN_FILES`] that `set` accepts. It never lowers the limit.
fn raise(limit: Rlimit, mut set: impl FnMut(Rlimit) -> rustix::io::Result<()>) -> rustix::io::Result<()> {
    let mut raise_to = |files: u64| {
        let files = files.min(limit.maximum.unwrap_or(u64::MAX));
        let is_higher = limit.current.is_some_and(|current| files > current);
        if is_higher { set(Rlimit { current: Some(files), ..limit }) } else { Ok(()) }
    };

    let [many, fewer] = OPEN_FILES;
    raise_to(many).or_else(|_| raise_to(fewer))
}

/// Warns of the checkpoints that brokers will read as empty, as Kafka does in its log.
fn warn_of_checkpoints(folder: &Path, scenario: &Scenario) {
    let consequences = [
        (
            CheckpointFile::LogStartOffset,
            "logs start at their first segment, so deleted records may come back",
        ),
        (CheckpointFile::RecoveryPoint, "the recovery points go back to 0"),
    ];
    let mut log_dirs = trial_scenarios::log_dirs(&scenario.cluster.config);
    log_dirs.push(String::new());

    for broker in trial_scenarios::plan::broker_names(scenario) {
        for (log_dir, (file, consequence)) in log_dirs.iter().flat_map(|dir| consequences.map(|it| (dir, it)))
        {
            let path = folder.join(&broker).join(log_dir).join(file.name());
            if std::fs::read(&path)
                .is_ok_and(|bytes| !bytes.is_empty() && decode_checkpoint(&bytes).is_none())
            {
                complain!("warning: {}: the file is malformed; {consequence}", path.display());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn the_open_file_limit_rises_as_far_as_the_system_allows() {
        for (current, maximum, ceiling, expected) in [
            (1_024, Some(4_096), u64::MAX, Ok(4_096)),
            (256, None, u64::MAX, Ok(1 << 20)),
            (256, None, 24_576, Ok(10_240)),
            (20_000, None, 24_576, Ok(20_000)),
            (256, None, 256, Err(Errno::INVAL)),
        ] {
            let mut files = current;
            let raised = raise(Rlimit { current: Some(current), maximum }, |limit| {
                files = limit.current.filter(|asked| *asked <= ceiling).ok_or(Errno::INVAL)?;
                Ok(())
            });
            assert_eq!(raised.map(|()| files), expected);
        }
    }
}
