//! The write-ahead log: one line of JSON per entry, behind its checksum.

use trial_node::{Disk, DiskError, FileId};
use xxhash_rust::xxh3::xxh3_64;

use super::store::{Entry, Store};

const FILE: &str = "wal";
/// The digits of a checksum.
const CHECKSUM_LEN: usize = 16;

#[derive(Clone, Debug)]
pub(super) struct Wal(FileId);

impl Wal {
    /// Replays the log into `store`, and cuts it off at the first damaged line.
    pub fn recover(disk: &mut dyn Disk, store: &mut Store) -> Result<Wal, DiskError> {
        let file = disk.open(FILE, true)?;
        disk.sync_folder("")?;
        let len = disk.len(file);
        let bytes = disk.read(file, 0, len)?;

        let mut valid = 0;
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            let Some(entry) = decode(line) else { break };
            store.apply(&entry);
            valid += line.len() as u64;
        }
        if valid < len {
            disk.truncate(file, valid)?;
        }
        Ok(Wal(file))
    }

    pub fn append(&self, disk: &mut dyn Disk, entry: &Entry) -> Result<(), DiskError> {
        let json = serde_json::to_string(entry).expect("an entry has only string keys");
        disk.append(self.0, &[format!("{}{json}\n", checksum(json.as_bytes())).into()])?;
        disk.sync(self.0)
    }
}

fn checksum(json: &[u8]) -> String {
    format!("{:0CHECKSUM_LEN$x}", xxh3_64(json))
}

fn decode(line: &[u8]) -> Option<Entry> {
    let (stated, json) = line.strip_suffix(b"\n")?.split_at_checked(CHECKSUM_LEN)?;
    (stated == checksum(json).as_bytes()).then(|| serde_json::from_slice(json).ok())?
}
