//! `trial serve --data-dir`: keeps the brokers' files between sessions.

use std::path::Path;

use anyhow::Result;
use trial_commands::out::complain;
use trial_log::log_dir::{CheckpointFile, decode_checkpoint};
use trial_runner::DataDir;
use trial_runner::spec::SpecError;
use trial_scenarios::Scenario;
use trial_serve::ServedRun;

/// Backs the brokers' disks with `folder`.
pub fn keep_in(folder: &Path, scenario: &Scenario, served: &mut ServedRun) -> Result<DataDir> {
    if scenario.has_several_clusters() {
        return Err(SpecError::SeveralClusters("a data folder").into());
    }
    let data = DataDir::open(folder, scenario)?;
    // Brokers keep every file of every partition open.
    crate::open_files::raise_limit("partitions");

    served.run.keep_in(&data)?;
    served.report_failures(|host, why| complain!("error: {host} is down: {why}"));
    warn_of_checkpoints(folder, scenario);
    Ok(data)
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
