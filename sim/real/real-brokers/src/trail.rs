//! The hashes that a seeded run leaves in its report, which show where two runs part.
//!
//! `trial verify --real` runs a scenario's first variant twice. If the runs differ, it names the brokers and the 200 ms
//! in which their threads first ran differently, and keeps both reports. The `repeat` command replaces the first run's
//! report, and says the same if it parts from that run. It also says whether Trial, Java, its options or the jars have
//! changed.

use std::fmt;
use std::path::Path;

use serde::{Deserialize, Serialize};
use trial_node::Time;
use trial_sorted::{Sort, SortedMap};
use trial_user_files::OutputFolder;

use crate::error::Result;
use crate::{Cluster, Software};

const FILE: &str = "brokers/schedule.json";
const TRIAL: &str = "Trial";

/// The course of a run on the seeded scheduler.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Trail {
    /// Stands for the scenario, the seed and the release. Runs with the same inputs must agree.
    pub inputs: String,
    /// The run's trace hash, which covers all messages.
    pub trace_hash: String,
    /// The versions and checksums of all else that decides a run, by the names that a message has for them.
    #[serde(default)]
    pub(crate) tools: SortedMap<String, String>,
    /// A hash of each host's segment files at the end.
    pub(crate) segments: SortedMap<String, u64>,
    pub(crate) marks: Vec<Mark>,
}

/// The hash of each host's schedule at one time, which is zero while the cluster forms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mark {
    pub at_ns: u64,
    pub schedules: SortedMap<String, u64>,
}

/// The first difference between two runs.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Parting {
    Threads { hosts: Vec<String>, after: Time, before: Time },
    Segments { hosts: Vec<String> },
    Messages,
}

impl Trail {
    /// Reads the trail in a report's folder, if there is an intact one.
    pub fn read(report: &Path) -> Option<Trail> {
        serde_json::from_slice(&std::fs::read(report.join(FILE)).ok()?).ok()
    }

    /// Adds the trail of another cluster of the same run.
    pub fn join(&mut self, other: Trail) {
        self.segments.extend(other.segments);
        self.marks.extend(other.marks);
        self.marks.stable_sort_by_key(|mark| mark.at_ns);
    }

    /// Adds it to a report.
    pub fn write(&self, report: &OutputFolder) -> Result<()> {
        report.put(FILE, &serde_json::to_vec(self).map_err(std::io::Error::other)?)?;
        Ok(())
    }

    /// Says where this run parted from one that it should have repeated, and what has changed since.
    pub fn remark_on(&self, earlier: &Trail) -> Option<String> {
        // Another Trial may have another hash for the same inputs.
        if self.inputs != earlier.inputs && self.tools.get(TRIAL) == earlier.tools.get(TRIAL) {
            return None;
        }
        let parting = earlier.parting(self)?;
        Some(format!(
            "this run did not repeat the last one in its folder: {parting}; {}",
            self.changes_since(earlier)
        ))
    }

    /// Names the tools that differ between two runs.
    pub fn changes_since(&self, earlier: &Trail) -> String {
        let changes = Vec::from_iter(self.tools.iter().filter_map(|(name, now)| {
            let before = earlier.tools.get(name).map_or("unknown", String::as_str);
            (before != now).then(|| format!("{name} changed from {before} to {now}"))
        }));
        if changes.is_empty() {
            "Trial, Java and the jars are the same".to_owned()
        } else {
            changes.join("; ")
        }
    }

    /// Returns `None` if the runs were the same.
    pub fn parting(&self, other: &Trail) -> Option<Parting> {
        let mut after = Time::ZERO;
        for (ours, theirs) in self.marks.iter().zip(&other.marks) {
            let hosts = differing(&ours.schedules, &theirs.schedules);
            if !hosts.is_empty() {
                return Some(Parting::Threads { hosts, after, before: Time(ours.at_ns.min(theirs.at_ns)) });
            }
            after = Time(ours.at_ns);
        }

        let hosts = differing(&self.segments, &other.segments);
        if !hosts.is_empty() {
            return Some(Parting::Segments { hosts });
        }
        (self.trace_hash != other.trace_hash).then_some(Parting::Messages)
    }
}

impl Cluster {
    pub(crate) fn tools(&self) -> SortedMap<String, String> {
        let Software::Kafka(kafka) = &self.launcher.software else { return SortedMap::new() };
        let jars = kafka
            .jars
            .checksum()
            .wrapping_add(self.launcher.upgrade.as_ref().map_or(0, |it| it.jars.checksum()));
        let has_archive = self.servers.values().any(|server| kafka.archive_flag(&server.site).is_some());
        let has_template = kafka.template.get().is_some();
        let presence = |is_there| if is_there { "present" } else { "missing" }.to_owned();

        let tools = [
            (TRIAL, self.launcher.build.clone()),
            ("Java", kafka.java.build.clone()),
            (
                "the checksum of JAVA_TOOL_OPTIONS, _JAVA_OPTIONS and JDK_JAVA_OPTIONS",
                format!("{:04x}", kafka.java.options),
            ),
            ("the jars' checksum", format!("{jars:08x}")),
            ("the class archive", presence(has_archive || has_template)),
            ("the warm JVM", presence(has_template)),
        ];
        tools.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

fn differing(ours: &SortedMap<String, u64>, theirs: &SortedMap<String, u64>) -> Vec<String> {
    ours.iter().filter(|(host, hash)| theirs.get(*host) != Some(hash)).map(|(host, _)| host.clone()).collect()
}

impl fmt::Display for Parting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let listed = |hosts: &[String]| trial_text::format::listed(hosts, 3);
        match self {
            Parting::Threads { hosts, after, before } => {
                write!(f, "the threads of {} first ran differently ", listed(hosts))?;
                if *before == Time::ZERO {
                    return f.write_str("while the cluster formed");
                }
                write!(f, "between {} and {}", after.in_words(), before.in_words())
            }
            Parting::Segments { hosts } => {
                write!(f, "the threads ran in the same order, but the segments of {} differ", listed(hosts))
            }
            Parting::Messages => f.write_str("the threads ran in the same order, but some message differed"),
        }
    }
}
