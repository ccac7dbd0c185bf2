//! Carries the runs of shards to another machine while they run, without a shared folder.
//!
//! A shard that starts over makes the same runs again, so the receiver keeps the first copy of each.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use trial_files::OutputFolder;
use trial_sorted::{SortedMap, SortedSet};

use super::journal::{Entry, Journal, Reader};
use super::merge::Progress;
use super::{Campaign, CampaignSetup, SETUP, SUMMARY, Shard, claim};
use crate::CampaignError;
use crate::json::put_json;

/// The folder for the shards' folders, until they are merged whole.
pub(super) const SHARDS: &str = "received-shards";

/// Consecutive runs of one shard. Each parcel can be read without the others.
#[derive(Serialize, Deserialize)]
struct Parcel {
    setup: CampaignSetup,
    /// The number of runs before these.
    position: u64,
    entries: Vec<Entry>,
    is_last: bool,
}

/// Packs the runs of a running shard.
pub struct Outbox {
    setup: CampaignSetup,
    journal: Reader,
    position: u64,
}

impl Outbox {
    /// Follows `campaign`. `setup` is its setup with the paths that hold on the receiving machine.
    pub fn new(campaign: &Campaign, setup: CampaignSetup) -> Result<Outbox, CampaignError> {
        Ok(Outbox { setup, journal: Reader::open(campaign.folder())?, position: 0 })
    }

    /// Packs the runs since the last call.
    pub fn pack(&mut self, is_last: bool) -> Result<String, CampaignError> {
        let mut parcel =
            Parcel { setup: self.setup.clone(), position: self.position, entries: Vec::new(), is_last };
        while let Some(entry) = self.journal.read()? {
            parcel.entries.push(entry);
            self.position += 1;
        }
        Ok(serde_json::to_string(&parcel).expect("a parcel is plain data"))
    }
}

/// Unpacks parcels into folders that [`Campaign::merge`] takes.
pub struct Inbox {
    folder: PathBuf,
    shards: SortedMap<Shard, Received>,
    /// The number of runs received.
    pub runs: u64,
    /// The number of those that failed.
    pub failed: u64,
}

struct Received {
    journal: Journal,
    /// The position after the last run received.
    position: u64,
    /// The positions before that whose runs have not come.
    missed: SortedSet<u64>,
    /// False once a run has filled a gap.
    is_in_order: bool,
}

impl Inbox {
    /// Receives into the `folder` of the merge to come. Nothing is written before the first parcel.
    pub fn new(folder: &Path) -> Inbox {
        Inbox { folder: folder.join(SHARDS), shards: SortedMap::new(), runs: 0, failed: 0 }
    }

    /// Makes sure that `folder` can take the merge of a new campaign, before any machine works on it.
    pub fn reserve(
        folder: &Path,
        setup: &CampaignSetup,
        junit: Option<&Path>,
        fresh: bool,
    ) -> Result<Inbox, CampaignError> {
        let has_runs =
            Reader::open(folder).and_then(|mut journal| journal.read()).is_ok_and(|first| first.is_some());
        if !fresh && (has_runs || folder.join(SHARDS).exists()) {
            return Err(CampaignError::NotContinued(folder.to_owned()));
        }

        super::folder::check(folder, junit)?;
        claim(folder, setup, true)?;
        let out = OutputFolder::at(folder);
        for shard in out.subfolders(&[&format!("{SHARDS}/*")]) {
            shard.discard(&["*"])?;
        }
        std::fs::remove_dir(folder.join(SHARDS)).ok();
        out.discard(&[SETUP, super::journal::JOURNAL])?;
        Ok(Inbox::new(folder))
    }

    /// Keeps the runs of a parcel from [`Outbox::pack`] that are new.
    pub fn receive(&mut self, parcel: &str) -> Result<(), CampaignError> {
        let parcel: Parcel = serde_json::from_str(parcel).map_err(|_| CampaignError::NoParcel)?;
        let shard = parcel.setup.shard.ok_or(CampaignError::NoParcel)?;
        let folder = self.folder.join(shard.to_string());
        if !self.shards.contains_key(&shard) {
            let (journal, _) = claim(&folder, &parcel.setup, true)?;
            self.shards.insert(
                shard,
                Received { journal, position: 0, missed: SortedSet::new(), is_in_order: true },
            );
        }

        let received = self.shards.get_mut(&shard).expect("it was just added");
        received.missed.extend(received.position..parcel.position);
        for (position, entry) in (parcel.position..).zip(&parcel.entries) {
            let fills_gap = received.missed.remove(&position);
            if position < received.position && !fills_gap {
                continue;
            }
            received.is_in_order &= !fills_gap;
            received.journal.append(entry)?;
            self.runs += 1;
            self.failed += u64::from(entry.failure.is_some());
        }
        received.position = received.position.max(parcel.position + parcel.entries.len() as u64);

        // A predecessor's parcels may come after the last one of its successor.
        if parcel.is_last || folder.join(SUMMARY).exists() {
            put_json(&folder.join(SUMMARY), &Progress { finished: true, runs: received.position })?;
        }
        Ok(())
    }

    /// Counts the runs whose parcels never came. Their shards count as unfinished.
    pub fn missed(&self) -> u64 {
        self.shards.values().map(|received| received.missed.len() as u64).sum()
    }

    /// Puts each shard's runs in order of seed, and returns the folders to merge.
    pub fn finish(&mut self) -> Result<Vec<PathBuf>, CampaignError> {
        for (shard, received) in self.shards.iter_mut().filter(|(_, received)| !received.is_in_order) {
            let mut reader = Reader::open(&self.folder.join(shard.to_string()))?;
            let mut entries = SortedMap::new();
            while let Some(entry) = reader.read()? {
                entries.insert(entry.seed, Box::new(entry));
            }

            received.journal.truncate(0)?;
            entries.values().try_for_each(|entry| received.journal.append(entry))?;
        }
        Ok(self.folders())
    }

    fn folders(&self) -> Vec<PathBuf> {
        self.shards.keys().map(|shard| self.folder.join(shard.to_string())).collect()
    }

    /// Removes the shards' folders, unless the `merged` campaign has gaps that someone may want to fill.
    pub fn close(self, merged: &Campaign) -> Result<(), CampaignError> {
        if merged.summary.gaps.is_empty() {
            self.folders().iter().try_for_each(|folder| OutputFolder::at(folder).discard(&["*"]))?;
            std::fs::remove_dir(&self.folder).ok();
        }
        Ok(())
    }
}
