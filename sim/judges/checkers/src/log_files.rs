//! Checks the names of the files in a log's folder.
//!
//! A file that a truncation leaves behind does nothing until the log grows past it and the broker crashes. Recovery
//! then takes it for a part of the log.

use trial_node::{Disk, NodeId, Offset, Time};
use trial_sorted::SortedSet;

use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::LogFiles,
    about: "After a truncation, after recovery and at the end of the run, a log's folder has no segment or producer \
            snapshot beyond the log's end, and no index without its segment.",
    source: "Kafka documentation, Log; KIP-98",
};

/// Checks a folder whose log ends at `end`. A folder that cannot be listed is not judged.
pub(crate) fn check(
    at: Time,
    node: NodeId,
    disk: &mut dyn Disk,
    (folder, end): (&str, Offset),
    out: &mut Findings,
) {
    let names = disk.list(folder).unwrap_or_default();
    let segments = segment_bases(&names);

    for (name, offset, kind) in with_offsets(&names) {
        let why = match kind {
            "log" | "snapshot" if offset > end => format!("its log ends at {end}"),
            "index" | "timeindex" | "txnindex" if !segments.contains(&offset) => {
                "that segment is gone".to_owned()
            }
            _ => continue,
        };
        out.of(INFO.property);
        out.report(at, vec![format!("broker {node} still has {folder}/{name}, although {why}")]);
    }
}

pub(crate) fn segment_bases(names: &[String]) -> SortedSet<Offset> {
    with_offsets(names).filter(|(.., kind)| *kind == "log").map(|(_, base, _)| base).collect()
}

/// Lists the files that are named after an offset, each with that offset and its extension.
fn with_offsets(names: &[String]) -> impl Iterator<Item = (&String, Offset, &str)> {
    names.iter().filter_map(|name| {
        let (offset, kind) = name.split_once('.')?;
        Some((name, Offset(offset.parse().ok()?), kind))
    })
}

#[cfg(test)]
mod tests {
    use trial_disk::SimDisk;

    use super::*;

    fn mistakes(names: &[&str]) -> Vec<String> {
        let mut disk = SimDisk::new();
        for name in ["0.log", "0.index", "7.log", "7.snapshot", "leader-epoch-checkpoint"].iter().chain(names)
        {
            disk.open(&format!("t-0/{name}"), true).unwrap();
        }
        let mut out = Findings::new(&[INFO.property]);
        check(Time::ZERO, NodeId(1), &mut disk, ("t-0", Offset(7)), &mut out);
        out.violations().iter().map(|violation| violation.evidence[0].clone()).collect()
    }

    #[test]
    fn detects_files_that_a_truncation_left() {
        assert_eq!(mistakes(&["9.log.deleted"]), [""; 0]);
        assert_eq!(
            mistakes(&["8.snapshot"]),
            ["broker 1 still has t-0/8.snapshot, although its log ends at 7"]
        );
        assert_eq!(mistakes(&["8.log"]), ["broker 1 still has t-0/8.log, although its log ends at 7"]);
        assert_eq!(
            mistakes(&["3.txnindex"]),
            ["broker 1 still has t-0/3.txnindex, although that segment is gone"]
        );
    }
}
