//! Finds the segments of each log on a server's disk.

use std::os::unix::fs::DirEntryExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use trial_node::{Offset, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::Uuid;
use walkdir::WalkDir;
use walkdir::os::unix::DirEntryExt as _;

use crate::election::{Election, METADATA_LOG};

pub(super) const METADATA: TopicIdPartition = TopicIdPartition { topic_id: Uuid::from_u128(1), partition: 0 };

/// The segments of one log, by their base offsets.
pub(super) type SegmentFiles = SortedMap<Offset, SegmentFile>;

#[derive(Clone)]
pub(super) struct SegmentFile {
    pub inode: u64,
    pub path: PathBuf,
}

#[derive(Default)]
pub(super) struct Folders {
    disk: PathBuf,
    /// The folder in which a segment stays readable after the broker has deleted it.
    pub links: PathBuf,
    metadata_folder: Option<PathBuf>,
    /// The partition of each folder, by its path and inode.
    ids: SortedMap<(PathBuf, u64), TopicIdPartition>,
    /// The segments of the last scan, by inode.
    found: SortedMap<u64, Found>,
    /// Those that a fault has removed under the running process.
    lost: SortedMap<u64, Found>,
}

#[derive(Clone)]
struct Found {
    owner: TopicIdPartition,
    base: Offset,
    path: PathBuf,
}

impl Folders {
    pub fn new(home: &Path, disk: &Path) -> io::Result<Folders> {
        let links = home.join("followed");
        fs::create_dir(&links)?;
        Ok(Folders { disk: disk.to_owned(), links, ..Folders::default() })
    }

    pub fn owner_of(&self, inode: u64) -> Option<TopicIdPartition> {
        self.found.get(&inode).map(|it| it.owner)
    }

    pub fn election(&self) -> Option<Election> {
        Election::read(self.metadata_folder.as_ref()?)
    }

    pub fn keep_lost(&mut self) {
        self.lost = self.found.clone();
        self.lost.retain(|_, it| !it.path.exists());
    }

    pub fn forget_lost(&mut self) {
        self.lost.clear();
    }

    pub fn scan(&mut self) -> SortedMap<TopicIdPartition, SegmentFiles> {
        let known = std::mem::take(&mut self.ids);
        self.found = self.lost.clone();
        let mut folders = WalkDir::new(&self.disk).into_iter().filter_entry(|it| it.file_type().is_dir());
        while let Some(Ok(folder)) = folders.next() {
            let key = (folder.path().to_owned(), folder.ino());
            let Some(owner) = known.get(&key).copied().or_else(|| partition_of(folder.path())) else {
                continue;
            };
            folders.skip_current_dir();
            self.ids.insert(key, owner);
            self.add_segments(folder.path(), owner);
        }

        let mut logs = SortedMap::<_, SegmentFiles>::new();
        for (&inode, Found { owner, base, path }) in &self.found {
            // The cleaner's replacement counts only once the original is gone.
            let files = logs.entry(*owner).or_default();
            if path.extension().is_some_and(|it| it == "log") || !files.contains_key(base) {
                files.insert(*base, SegmentFile { inode, path: path.clone() });
            }
        }
        logs
    }

    fn add_segments(&mut self, folder: &Path, owner: TopicIdPartition) {
        if owner == METADATA {
            self.metadata_folder = Some(folder.to_owned());
        }
        for file in fs::read_dir(folder).into_iter().flatten().flatten() {
            if let Some((base, "log" | "log.swap")) = file.file_name().to_string_lossy().split_once('.')
                && let Ok(base) = base.parse()
            {
                self.found.insert(file.ino(), Found { owner, base: Offset(base), path: file.path() });
            }
        }
    }
}

/// A folder that is being deleted or moved has a suffix, and is no replica. Kafka writes the id before the first batch.
fn partition_of(folder: &Path) -> Option<TopicIdPartition> {
    if folder.ends_with(METADATA_LOG) {
        return Some(METADATA);
    }
    let partition = folder.file_name()?.to_str()?.rsplit_once('-')?.1.parse().ok()?;
    let text = fs::read_to_string(folder.join("partition.metadata")).ok()?;
    let topic_id = trial_log::parse_uuid(text.split_once("topic_id: ")?.1.trim())?;
    Some(TopicIdPartition { topic_id, partition })
}
