//! Makes an archive of Kafka's classes (AppCDS), which saves a third of each JVM's start.
//!
//! An archive changes the order of threads. So a seeded run never goes without one because the cache is empty, and the
//! archive owes nothing to the scenario: it has the classes that one fixed broker loads under the scheduler.
//!
//! It takes 60 MB in the cache's folder `classes`, which users may delete. If that folder cannot be written, each run
//! makes its own archive, and the run is the same either way.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use trial_kafka_jars::CachedArchive;
use trial_process::{Exit, Keeper, Scheduler};

use crate::clock::{Origin, SeededClock};
use crate::error::Result;
use crate::kafka::{BROKER, FORMAT, JVM_FLAGS, Kafka, SEEDED_FLAGS, write_jvm_files};
use crate::server::Site;

/// Under the scheduler, these ports are files in the broker's folder.
const CONFIG: &str = "\
node.id=1
process.roles=broker,controller
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:9093
log.dirs=logs
log.cleaner.dedupe.buffer.size=8388608
";
const LIST: &str = "-XX:DumpLoadedClassList=classes";
const DUMP: [&str; 3] = ["-Xshare:dump", "-XX:SharedClassListFile=classes", "-XX:SharedArchiveFile=archive"];
/// The time after which the broker is shut down.
const LIFE: Duration = Duration::from_secs(10);
/// A JVM's exit code after SIGTERM.
const TERMINATED: i32 = 143;

impl Kafka {
    /// Puts the archive beside the servers' folders. It is empty if this Java cannot make one.
    pub(crate) fn provide_archive(&self, clock: &SeededClock, keeper: &Keeper, site: &Site) -> Result<()> {
        let path = site.home.join(self.archive());
        if path.exists() {
            return Ok(());
        }

        let recipe = (env!("CARGO_PKG_VERSION"), Scheduler::fingerprint(), JVM_FLAGS, SEEDED_FLAGS, CONFIG);
        let cached = CachedArchive::new(&self.java, &self.jars, "kafka", &format!("{recipe:?}"));
        let bytes = match cached.read() {
            Some(bytes) => Some(bytes),
            None => self.make_archive(clock, keeper, site)?.inspect(|bytes| cached.write(bytes)),
        };
        Ok(fs::write(path, bytes.unwrap_or_default())?)
    }

    /// Returns the flag that gives a JVM the archive, if there is one.
    pub(crate) fn archive_flag(&self, site: &Site) -> Option<String> {
        let size = site.home.join(self.archive()).metadata().ok()?.len();
        (size > 0).then(|| format!("-XX:SharedArchiveFile={}", self.archive().display()))
    }

    fn archive(&self) -> PathBuf {
        format!("../classes-{}", self.release()).into()
    }

    fn make_archive(&self, clock: &SeededClock, keeper: &Keeper, site: &Site) -> Result<Option<Vec<u8>>> {
        let folder = tempfile::tempdir_in(site.home.with_file_name(""))?;
        let site = Site { home: folder.path().to_owned(), ..site.clone() };
        write_jvm_files(&site)?;
        for name in ["format.properties", "server.properties"] {
            fs::write(site.home.join(name), CONFIG)?;
        }

        let broker = [&[LIST], &BROKER[..]].concat();
        for (words, code) in [(&FORMAT[..], 0), (&broker, TERMINATED), (&DUMP, 0)] {
            let (exit, _) = clock.run_alone(Origin::New(keeper), &self.command(&site, words), &site, LIFE)?;
            if exit != Some(Exit::Code(code)) {
                return Ok(None);
            }
        }
        Ok(fs::read(site.home.join("archive")).ok())
    }
}
