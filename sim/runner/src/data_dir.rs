//! Persists a served cluster's data on disk between sessions (`--data-dir`).

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use trial_disk::FileDisk;
use trial_disk::SimDisk;
use trial_log::log_dir::META_PROPERTIES;
use trial_node::{DiskError, Rng, Span};
use trial_scenarios::{Scenario, plan};
use trial_sorted::Sort;
use trial_world::{Engine, Platform};

use crate::run::{Run, RunError};

/// The manifest that identifies the cluster stored in a folder.
const ABOUT: &str = "trial.json";
/// The manifest's temporary name while it is being written.
const ABOUT_NEW: &str = "trial.json.new";
/// Locked while a process uses the folder.
const LOCK: &str = ".lock";
/// The version of the folder's layout.
const FORMAT: u32 = 1;

/// Maximum wait for a restored cluster to recover. After that it is served anyway.
const SETTLE_MAX: Span = Span::from_secs(60);
/// Poll interval during that wait.
const STEP: Span = Span::from_millis(100);

/// A cluster's data folder, with one subfolder per broker host and one for an object store. Locked until dropped.
#[derive(Debug)]
pub struct DataDir {
    root: PathBuf,
    /// True if no session has used it before.
    is_new: bool,
    _lock: File,
}

/// A folder cannot be used for the cluster's data.
#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    /// An I/O operation failed.
    #[error("{path}: {error}", path = path.display())]
    Io {
        /// The file or folder.
        path: PathBuf,
        /// The underlying error.
        error: io::Error,
    },
    /// Another process is using the folder.
    #[error("{path}: in use by another process", path = .0.display())]
    Locked(PathBuf),
    /// The folder contains unrelated files.
    #[error("{path}: the folder is not empty and has no {ABOUT}; choose another folder", path = .0.display())]
    Foreign(PathBuf),
    /// The folder belongs to a different cluster.
    #[error("{path}: {what}", path = path.display())]
    Other {
        /// The folder.
        path: PathBuf,
        /// A description of the mismatch.
        what: String,
    },
    /// A broker has data in a directory that `log.dirs` does not list.
    #[error(
        "{path}: this log directory is missing from log.dirs = \"{log_dirs}\"; add it so the broker finds its data",
        path = path.display()
    )]
    LeftOut {
        /// The log directory.
        path: PathBuf,
        /// The current value of `log.dirs`.
        log_dirs: String,
    },
    /// A broker's data cannot be read.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The scenario has workloads.
    #[error(
        "scenario {0} has workloads, whose records the next session would mistake for duplicates; remove \
         [[workload]] to use a data folder"
    )]
    Loaded(String),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Manifest {
    format: u32,
    cluster_id: String,
    brokers: u32,
    /// The voters' host names, unless they are exactly the brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    voters: Option<Vec<String>>,
    /// The servers' ids, if the scenario chooses them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    node_ids: Vec<i32>,
}

impl DataDir {
    /// Returns true if the folder holds a cluster whose ids Trial chose.
    pub fn has_default_ids(root: &Path) -> bool {
        let found = fs::read(root.join(ABOUT)).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        found.is_some_and(|it: Manifest| it.cluster_id == plan::CLUSTER_ID && it.node_ids.is_empty())
    }

    /// Opens and locks the data folder, creating it if needed.
    ///
    /// # Errors
    /// See [`DataDirError`].
    pub fn open(root: &Path, scenario: &Scenario) -> Result<DataDir, DataDirError> {
        let can_keep_data = scenario.services.iter().all(|service| service.deployment.can_keep_data());
        if !scenario.workloads.is_empty() || !can_keep_data {
            return Err(DataDirError::Loaded(scenario.name.clone()));
        }

        let at = |path: &Path| {
            let path = path.to_owned();
            move |error| DataDirError::Io { path, error }
        };
        fs::create_dir_all(root).map_err(at(root))?;

        // Lock first, so we never inspect a folder that another process is still initializing.
        let lock_path = root.join(LOCK);
        let mut options = File::options();
        options.write(true);
        let (lock, is_mine) = match options.clone().create_new(true).open(&lock_path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => (options.open(&lock_path), false),
            made => (made, true),
        };
        let lock = lock.map_err(at(&lock_path))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(DataDirError::Locked(root.to_owned())),
            Err(TryLockError::Error(error)) => return Err(DataDirError::Io { path: lock_path, error }),
        }

        let mut names = fs::read_dir(root).map_err(at(root))?;
        let about_path = root.join(ABOUT);
        let is_new = !about_path.exists();
        let foreign = |entry: io::Result<fs::DirEntry>| {
            entry.is_ok_and(|entry| ![LOCK, ABOUT_NEW].iter().any(|ours| entry.file_name() == *ours))
        };
        if is_new && names.any(foreign) {
            if is_mine {
                fs::remove_file(&lock_path).map_err(at(&lock_path))?;
            }
            return Err(DataDirError::Foreign(root.to_owned()));
        }

        let cluster = &scenario.cluster;
        let voters = cluster.voters().map(|server| cluster.host_name(server)).collect();
        let about = Manifest {
            format: FORMAT,
            cluster_id: plan::cluster_id(scenario),
            brokers: cluster.nodes,
            voters: cluster.voters().ne(0..cluster.nodes).then_some(voters),
            node_ids: cluster.node_ids.clone(),
        };
        if is_new {
            let text = serde_json::to_string(&about).expect("the manifest serializes");
            // Write atomically, since the next session could not parse a partial manifest.
            let new = root.join(ABOUT_NEW);
            let written = File::create(&new).and_then(|mut file| {
                file.write_all(text.as_bytes())?;
                file.sync_all()?;
                fs::rename(&new, &about_path)?;
                File::open(root)?.sync_all()
            });
            written.map_err(at(&about_path))?;
        } else {
            let text = fs::read_to_string(&about_path).map_err(at(&about_path))?;
            let other = |what| DataDirError::Other { path: root.to_owned(), what };
            let found: Manifest =
                serde_json::from_str(&text).map_err(|error| other(format!("{ABOUT} is invalid: {error}")))?;
            if found.brokers != about.brokers {
                return Err(other(format!(
                    "the folder holds a cluster of {} brokers, but scenario {} has {}",
                    found.brokers, scenario.name, about.brokers
                )));
            }
            if found.voters != about.voters {
                let voters = found.voters.map_or("its brokers".to_owned(), |voters| voters.join(", "));
                return Err(other(format!(
                    "the folder holds a cluster whose controllers are {voters}; set the same in [cluster]"
                )));
            }
            if (&found.cluster_id, &found.node_ids) != (&about.cluster_id, &about.node_ids) {
                return Err(other(format!(
                    "the folder holds the cluster {:?} with node_ids = {:?}; use those ids, or another folder",
                    found.cluster_id, found.node_ids
                )));
            }
            if found != about {
                return Err(other(format!("expected {about:?}, found {found:?}")));
            }
        }

        Ok(DataDir { root: root.to_owned(), is_new, _lock: lock })
    }
}

/// Checks that `log_dirs` lists every log directory in a broker's folder.
fn check_log_dirs(broker: &Path, log_dirs: &[String]) -> Result<(), DataDirError> {
    let at = |error| DataDirError::Io { path: broker.to_owned(), error };
    let mut found = vec![("/".to_owned(), broker.to_owned())];
    match fs::read_dir(broker) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(at(error)),
        Ok(entries) => {
            for entry in entries {
                let entry = entry.map_err(at)?;
                found.push((format!("/{}", entry.file_name().display()), entry.path()));
            }
        }
    }
    let mut left_out = found
        .into_iter()
        .filter(|(dir, path)| !log_dirs.contains(dir) && path.join(META_PROPERTIES).exists())
        .map(|(_, path)| path)
        .collect::<Vec<_>>();
    left_out.stable_sort();
    let Some(path) = left_out.into_iter().next() else { return Ok(()) };
    Err(DataDirError::LeftOut { path, log_dirs: log_dirs.join(",") })
}

impl Run {
    /// Backs the disk of each broker, and of an object store, with its subfolder. Call this before the run starts.
    ///
    /// # Errors
    /// [`DataDirError`] if a folder is unreadable or has data outside `log.dirs`.
    pub fn keep_in(&mut self, data: &DataDir) -> Result<(), DataDirError> {
        let log_dirs = self.broker_config().log_dirs;
        let mut folders = Vec::new();
        let mut hosts = Vec::from_iter(self.first_cluster().servers().map(|(host, _)| host));
        let needed = self.scenario.services.iter().filter(|service| service.inventory.serves_brokers);
        let store = data.root.join("object-store");
        if needed.clone().next().is_none() && store.read_dir().is_ok_and(|mut it| it.next().is_some()) {
            let what = "tiered topics have their records here; set remote.log.storage.system.enable=true, or remove \
                        the folder once no topic is tiered";
            return Err(DataDirError::Other { path: store, what: what.to_owned() });
        }
        hosts.extend(
            needed
                .flat_map(|service| &service.inventory.hosts)
                .filter_map(|host| self.world.find(&host.name)),
        );
        for &host in &hosts {
            let path = data.root.join(self.world.name(host));
            check_log_dirs(&path, &log_dirs)?;
            folders.push(FileDisk::new(&path).map_err(|error| DataDirError::Io { path, error })?);
        }

        for (host, folder) in hosts.into_iter().zip(folders) {
            self.world.set_disk(host, SimDisk::mirrored(folder)?);
        }
        self.watch.first_mut().checkers.begins_with_data();
        if !data.is_new {
            self.renew_random_streams();
        }
        Ok(())
    }

    /// Mixes the session's start time into every node's random stream. The seed alone would repeat the ids of
    /// segments, topics, directories and members that earlier sessions have stored.
    fn renew_random_streams(&mut self) {
        for (host, row) in self.watch.hosts.all() {
            let stream = format!("host/{}/node/{}", row.name, self.world.clocks(host).wall_ms);
            self.world.core(host).node_rng = Rng::named(self.seed, &stream);
        }
    }

    /// Runs a restored cluster until it recovers. As after a full crash, the controller readmits a broker
    /// only once its previous session expires (`broker.session.timeout.ms`).
    ///
    /// # Errors
    /// [`RunError`] if the run cannot continue.
    pub fn settle(&mut self) -> Result<(), RunError> {
        let deadline = self.now() + SETTLE_MAX;
        let mut samples = self.first_cluster().first_sample();
        while self.now() < deadline && !self.first_cluster().pending(&mut samples).is_empty() {
            self.run_until(self.now() + STEP)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ReadScenario, RunOptions};
    use trial_scenarios::BARE;

    fn scenario(text: &str) -> Scenario {
        Scenario::to_serve("test.toml", text).expect("valid input")
    }

    #[test]
    fn data_survives_between_sessions() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let topic = "topic = [{ name = \"orders\", partitions = 2, replication_factor = 3 }]";
        let made = scenario(&BARE.replace("topic = []", topic));
        let session = |scenario: &Scenario| {
            let data = DataDir::open(folder.path(), scenario).expect("it is free");
            let options = RunOptions { outside: Some(0), ..RunOptions::default() };
            let mut run = Run::new(scenario.clone(), options).expect("the built-in corpus is valid");
            run.keep_in(&data).expect("the read succeeds");
            run.run_until(run.warm()).expect("the cluster forms");
            run.settle().expect("the run continues");
            let topics: Vec<String> =
                run.first_cluster().topics_at_the_end().iter().map(|topic| topic.to_string()).collect();
            let finished = run.finish(&mut |_| ()).expect("the run completes");
            assert_eq!(finished.record.violations, []);
            topics
        };
        assert_eq!(session(&made), ["orders"]);
        // The topic is audited even though this scenario does not declare it.
        assert_eq!(session(&scenario(BARE)), ["orders"]);
    }

    #[test]
    fn data_that_log_dirs_no_longer_names_is_refused() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let told = |log_dirs: &str| {
            let config = format!("config = {{ \"log.dirs\" = \"{log_dirs}\", ");
            let scenario = scenario(&BARE.replace("config = { ", &config));
            let data = DataDir::open(folder.path(), &scenario).expect("it is free");
            let options = RunOptions { outside: Some(0), ..RunOptions::default() };
            let mut run = Run::new(scenario, options).expect("the built-in corpus is valid");
            if let Err(error) = run.keep_in(&data) {
                return error.to_string().replace(&folder.path().display().to_string(), "DATA");
            }
            run.run_until(run.warm()).expect("the cluster forms");
            run.finish(&mut |_| ()).expect("the run completes");
            String::new()
        };
        let left_out = |dir: &str, log_dirs: &str| {
            format!(
                "DATA/{dir}: this log directory is missing from log.dirs = \"{log_dirs}\"; add it so the \
                 broker finds its data"
            )
        };
        assert_eq!(told("/a,/b"), "");
        assert_eq!(told("/b,/a,/c"), "");
        assert_eq!(told("/a,/c"), left_out("broker-1/b", "/a,/c"));
        assert_eq!(told("/"), left_out("broker-1/a", "/"));
        fs::rename(folder.path().join("broker-1/a"), folder.path().join("a")).expect("it can be moved");
        fs::remove_dir_all(folder.path().join("broker-1")).expect("it can be removed");
        fs::rename(folder.path().join("a"), folder.path().join("broker-1")).expect("it can be moved");
        assert_eq!(told("/a,/b,/c"), left_out("broker-1", "/a,/b,/c"));
    }

    #[test]
    fn a_half_initialized_folder_counts_as_new_once_unlocked() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let root = folder.path();
        let lock = File::create(root.join(LOCK)).expect("creation succeeds");
        lock.lock().expect("not locked");
        fs::write(root.join(ABOUT_NEW), "{\"form").expect("the write succeeds");
        fs::create_dir(root.join("broker-1")).expect("creation succeeds");
        let refused = DataDir::open(root, &scenario(BARE)).expect_err("another uses it");
        assert!(matches!(refused, DataDirError::Locked(_)), "{refused}");
        drop(lock);
        fs::remove_dir(root.join("broker-1")).expect("it is empty");
        drop(DataDir::open(root, &scenario(BARE)).expect("it is new"));
        let mut names: Vec<_> = fs::read_dir(root)
            .expect("should exist")
            .map(|entry| entry.expect("a readable entry").file_name())
            .collect();
        names.stable_sort();
        assert_eq!(names, [LOCK, ABOUT]);
    }

    #[test]
    fn a_folder_that_does_not_fit_is_refused() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let error = |root: &Path, text: &str| {
            DataDir::open(root, &scenario(text)).expect_err("it does not fit").to_string()
        };
        let held = DataDir::open(folder.path(), &scenario(BARE)).expect("it is new");
        assert!(error(folder.path(), BARE).ends_with("in use by another process"));
        drop(held);
        let four = BARE.replace("nodes = 3", "nodes = 4");
        assert!(
            error(folder.path(), &four)
                .ends_with("the folder holds a cluster of 3 brokers, but scenario serve has 4")
        );
        fs::create_dir(folder.path().join("other")).expect("creation succeeds");
        fs::write(folder.path().join("other/letter"), "").expect("the write succeeds");
        assert!(error(&folder.path().join("other"), BARE).contains("the folder is not empty"));
        let names = fs::read_dir(folder.path().join("other")).expect("should exist");
        assert_eq!(names.count(), 1, "an unrelated folder is left untouched");
        let loaded = trial_scenarios::catalog::FILES.iter().find(|(name, _)| *name == "leader-crash");
        let (_, loaded) = loaded.expect("it is in the catalog");
        assert!(error(folder.path(), loaded).contains("has workloads"));
    }
}
