//! The files and folders of a simulated disk, each with what is durable and what is not yet.

use bytes::BytesMut;
use trial_node::Rng;
use trial_sorted::SortedMap;

use super::Name;
use crate::rope::Rope;

#[derive(Clone, Debug, Default)]
pub(super) struct File {
    pub content: Rope,
    /// Length of the durable prefix of `content`.
    pub synced: u64,
    /// Old data still on the device past `synced`, left by an unsynced truncation.
    pub stale: Rope,
    /// The file's length at the last write-back pass. `None` if there has been no pass since the last sync or
    /// truncation.
    pub aged: Option<u64>,
    /// Corrupted bytes, by position. `content` keeps the original data.
    pub damage: SortedMap<u64, u8>,
    /// Data before this position is not in the page cache: it was evicted, or written before the last boot.
    pub cold_to: u64,
    /// The length the device falsely reported as synced.
    pub unsynced_by_device: Option<u64>,
    /// The length when bytes were last swapped out.
    pub len_at_pass: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Folder {
    pub names: SortedMap<Name, u32>,
    pub durable: SortedMap<Name, u32>,
    /// The operations that turn `durable` into `names`, in order.
    pub pending: Vec<NameOp>,
    /// The length of `pending` at the last write-back pass.
    pub aged: usize,
    /// True if the device falsely reported the pending operations as synced.
    pub unsynced_by_device: bool,
}

#[derive(Clone, Debug)]
pub(super) enum NameOp {
    Set(Name, u32),
    Clear(Name),
    Rename(Name, Name),
}

impl NameOp {
    /// Applies the operation and returns the node it unlinked, if any.
    pub fn apply(&self, names: &mut SortedMap<Name, u32>) -> Option<u32> {
        match self {
            NameOp::Set(name, node) => names.insert(name.clone(), *node),
            NameOp::Clear(name) => names.remove(name),
            NameOp::Rename(from, to) => {
                let node = names.remove(from)?;
                names.insert(to.clone(), node)
            }
        }
    }
}

impl File {
    pub fn dirty_bytes(&self) -> u64 {
        self.content.len() - self.synced
    }

    pub fn is_dirty(&self) -> bool {
        self.dirty_bytes() > 0 || self.stale.len() > 0
    }

    pub fn sync(&mut self) {
        self.synced = self.content.len();
        self.stale = Rope::default();
        self.aged = None;
        self.unsynced_by_device = None;
    }

    pub fn truncate(&mut self, len: u64) {
        self.cold_to = self.cold_to.min(len);
        self.damage.split_off(&len);
        self.unsynced_by_device = self.unsynced_by_device.map(|said| said.min(len));
        let mut cut = self.content.split_off(len);
        if len < self.synced {
            cut.split_off(self.synced - len);
            cut.extend(std::mem::take(&mut self.stale));
            self.stale = cut;
            self.synced = len;
            self.aged = None;
        } else {
            self.aged = self.aged.map(|aged| aged.min(len));
        }
    }

    /// Decides which data survives a power loss.
    pub fn lose_power(&mut self, rng: &mut Rng, torn: bool) {
        const PAGE: u64 = 4096;

        if self.unsynced_by_device.is_some() {
            self.content.split_off(self.synced);
            self.content.extend(std::mem::take(&mut self.stale));
            return self.sync();
        }
        if torn {
            self.tear(rng);
            return self.sync();
        }

        if self.stale.len() > 0 && rng.chance(1, 2) {
            self.content.split_off(self.synced);
            self.content.extend(std::mem::take(&mut self.stale));
        }
        self.stale = Rope::default();
        self.synced = self.synced.min(self.content.len());

        let unsynced = self.dirty_bytes();
        if unsynced > 0 {
            let mut lost = self.content.split_off(self.synced);
            match rng.below(5) {
                // Everything is lost.
                0 => {}
                // Everything survives.
                1 => self.content.extend(lost),
                // A prefix survives.
                2 => {
                    lost.split_off(rng.below(unsynced + 1));
                    self.content.extend(lost);
                }
                // A prefix survives, followed by whatever those blocks held before.
                3 => {
                    let kept = rng.below(unsynced + 1);
                    lost.split_off(kept);
                    self.content.extend(lost);
                    let torn = rng.between(1, (unsynced - kept).clamp(1, PAGE));
                    let mut garbage = BytesMut::zeroed(torn as usize);
                    if rng.chance(1, 2) {
                        rng.fill(&mut garbage);
                    }
                    self.content.push(garbage.freeze());
                }
                // The full length survives, but some pages were never written.
                _ => {
                    let lost = lost.read(0, unsynced);
                    let mut torn = lost.try_into_mut().unwrap_or_else(|shared| BytesMut::from(&shared[..]));
                    for page in torn.chunks_mut(PAGE as usize) {
                        if rng.chance(1, 2) {
                            page.fill(0);
                        }
                    }
                    self.content.push(torn.freeze());
                }
            }
        }

        self.sync();
    }
}

impl Folder {
    /// Makes the names of new `.log` files durable, and no other pending operation. A device that ignores syncs writes
    /// in any order, and at worst a segment's name arrives without its data.
    pub fn commit_new_segments(&mut self) {
        for op in &self.pending {
            if let NameOp::Set(name, node) = op
                && name.ends_with(".log")
                && self.names.get(name) == Some(node)
            {
                self.durable.insert(name.clone(), *node);
            }
        }
    }

    /// Makes the first `n` pending operations durable and returns the nodes that are no longer linked.
    pub fn commit(&mut self, n: usize) -> Vec<u32> {
        let mut unnamed = Vec::new();
        let later = self.pending.split_off(n);
        for op in std::mem::replace(&mut self.pending, later) {
            if let Some(node) = op.apply(&mut self.durable) {
                unnamed.push(node);
            }
        }
        self.aged = self.aged.saturating_sub(n);
        // There are no hard links. Searching for one would cost each checkpoint a visit to every partition's name.
        debug_assert!(unnamed.iter().all(|node| {
            let named = |names: &SortedMap<Name, u32>| names.values().any(|other| other == node);
            let awaited = self.pending.iter().any(|op| matches!(op, NameOp::Set(_, other) if other == node));
            !(named(&self.durable) || named(&self.names) || awaited)
        }));
        unnamed
    }
}
