//! Carries the runs of shards to another machine while they run, without a shared folder.
//!
//! A shard that starts over makes the same runs again, so the receiver keeps the first copy of each.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use trial_reports::{Reservation, ReservationKind};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;
use trial_user_files::OutputFolder;

use super::journal::{Entry, Journal, Reader};
use super::merge::Progress;
use super::{Campaign, CampaignSetup, SETUP, SUMMARY, Shard, claim};
use crate::CampaignError;
use crate::json::{get_json, put_json, to_json};

/// The folder for the shards' folders, until they are merged whole.
pub(super) const SHARDS: &str = "received-shards";
/// The file with a shard's [`Origin`].
const ORIGIN: &str = "origin.json";

/// Consecutive runs of one shard. Each parcel can be read without the others.
#[derive(Serialize, Deserialize)]
struct Parcel {
    setup: CampaignSetup,
    /// The number of runs before these.
    position: u64,
    entries: Vec<Entry>,
    is_last: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    shortened_to: Option<Duration>,
}

/// The facts about a received shard that its runs do not tell.
#[derive(Default, Serialize, Deserialize)]
struct Origin {
    job: String,
    shortened_to: Option<Duration>,
}

/// Packs the runs of a running shard.
pub struct Outbox {
    setup: CampaignSetup,
    journal: Reader,
    position: u64,
    /// The time that the shard had, if it was less than asked and too little for its seeds.
    pub shortened_to: Option<Duration>,
}

impl Outbox {
    /// Follows `campaign`. `setup` is its setup with the paths that hold on the receiving machine.
    pub fn new(campaign: &Campaign, setup: CampaignSetup) -> Result<Outbox, CampaignError> {
        Ok(Outbox { setup, journal: Reader::open(campaign.folder())?, position: 0, shortened_to: None })
    }

    /// Packs the runs since the last call.
    pub fn pack(&mut self, is_last: bool) -> Result<String, CampaignError> {
        let mut parcel = Parcel {
            setup: self.setup.clone(),
            position: self.position,
            entries: Vec::new(),
            is_last,
            shortened_to: self.shortened_to,
        };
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
    /// The name of the Job that sends the parcels, if it is known.
    pub job: String,
    /// The other inputs of the merge. Shards that were received earlier may be among them.
    pub sources: Vec<PathBuf>,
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
    has_ended: bool,
    origin: Origin,
}

impl Received {
    fn new(journal: Journal, origin: Origin) -> Received {
        Received {
            journal,
            position: 0,
            missed: SortedSet::new(),
            is_in_order: true,
            has_ended: false,
            origin,
        }
    }

    /// Notes that the shard has made the runs before `position`.
    fn skip_to(&mut self, position: u64) {
        self.missed.extend(self.position..position);
        self.position = self.position.max(position);
    }

    /// Notes the run at `position`, and returns true if it is new.
    fn admit(&mut self, position: u64) -> bool {
        self.skip_to(position);
        if position == self.position {
            self.position += 1;
            return true;
        }

        let fills_gap = self.missed.remove(&position);
        self.is_in_order &= !fills_gap;
        fills_gap
    }
}

impl Inbox {
    /// Receives into the `folder` of the merge to come. Nothing is written before the first parcel.
    pub fn new(folder: &Path) -> Inbox {
        Inbox {
            folder: folder.join(SHARDS),
            shards: SortedMap::new(),
            job: String::new(),
            sources: Vec::new(),
            runs: 0,
            failed: 0,
        }
    }

    /// Makes sure that `folder` can take the merge of a new campaign, before any machine works on it.
    pub fn reserve(
        folder: &Path,
        setup: &CampaignSetup,
        junit: Option<&Path>,
        fresh: bool,
    ) -> Result<Inbox, CampaignError> {
        if !fresh && (has_runs(folder) || folder.join(SHARDS).exists()) {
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

    /// Goes on with the runs of `job` that `folder` has already received, since the cluster may no longer have them.
    pub fn resume(folder: &Path, junit: Option<&Path>, job: &str) -> Result<Inbox, CampaignError> {
        if get_json::<CampaignSetup>(&folder.join(SETUP)).is_some_and(|setup| setup.shard.is_some()) {
            return Err(CampaignError::MergeOverCampaign(folder.to_owned()));
        }

        super::folder::check(folder, junit)?;
        let mut inbox = Inbox { job: job.to_owned(), ..Inbox::new(folder) };
        for entry in std::fs::read_dir(&inbox.folder).into_iter().flatten().flatten() {
            inbox.reopen(&entry.path())?;
        }
        if inbox.shards.is_empty() && has_runs(folder) {
            return Err(CampaignError::Collected(folder.to_owned()));
        }
        Ok(inbox)
    }

    fn reopen(&mut self, folder: &Path) -> Result<(), CampaignError> {
        let Some(setup @ CampaignSetup { shard: Some(shard), .. }) = get_json(&folder.join(SETUP)) else {
            return Ok(());
        };
        let origin: Origin = get_json(&folder.join(ORIGIN)).unwrap_or_default();
        if !self.job.is_empty() && origin.job != self.job {
            return Err(CampaignError::OtherJob(self.folder.clone()));
        }

        let mut received = Received::new(Journal::lock(folder)?, origin);
        OutputFolder::at(folder).reserve(SUMMARY)?;
        let mut reader = Reader::open(folder)?;
        while let Some(entry) = reader.read()? {
            received.admit(setup.runs_up_to(entry.seed).saturating_sub(1));
            self.runs += 1;
            self.failed += u64::from(entry.failure.is_some());
        }
        received.journal.truncate(reader.offset)?;

        if let Some(Progress { finished, runs }) = get_json(&folder.join(SUMMARY)) {
            received.has_ended = finished;
            received.skip_to(runs);
        }
        self.shards.insert(shard, received);
        Ok(())
    }

    /// Starts a shard's folder anew, unless it is an input or came straight from a Job. It may then have runs that no log has.
    fn open(&mut self, shard: Shard, folder: &Path, setup: &CampaignSetup) -> Result<(), CampaignError> {
        let is_from_logs =
            get_json::<Origin>(&folder.join(ORIGIN)).is_some_and(|origin| origin.job.is_empty());
        let is_input = self.sources.iter().any(|source| trial_user_files::named::is_same(source, folder));
        if (is_input || !is_from_logs) && has_runs(folder) {
            return match get_json::<CampaignSetup>(&folder.join(SETUP)) {
                Some(earlier) if earlier.build == setup.build && earlier.cannot_continue(setup).is_none() => {
                    self.reopen(folder)
                }
                _ => Err(CampaignError::OtherJob(self.folder.clone())),
            };
        }

        let (journal, _) = claim(folder, setup, true)?;
        let origin = Origin { job: self.job.clone(), shortened_to: None };
        OutputFolder::at(folder).put(ORIGIN, to_json(&origin).as_bytes())?;
        self.shards.insert(shard, Received::new(journal, origin));
        Ok(())
    }

    /// Keeps the runs of a parcel from [`Outbox::pack`] that are new.
    pub fn receive(&mut self, parcel: &str) -> Result<(), CampaignError> {
        let parcel: Parcel = serde_json::from_str(parcel).map_err(|_| CampaignError::NoParcel)?;
        let shard = parcel.setup.shard.ok_or(CampaignError::NoParcel)?;
        let folder = self.folder.join(shard.to_string());
        if !self.shards.contains_key(&shard) {
            self.open(shard, &folder, &parcel.setup)?;
        }

        let received = self.shards.get_mut(&shard).expect("it was just added");
        received.skip_to(parcel.position);
        for (position, entry) in (parcel.position..).zip(&parcel.entries) {
            if !received.admit(position) {
                continue;
            }
            received.journal.append(entry)?;
            self.runs += 1;
            self.failed += u64::from(entry.failure.is_some());
        }

        if parcel.shortened_to.is_some() {
            received.origin.shortened_to = parcel.shortened_to;
            OutputFolder::at(&folder).put(ORIGIN, to_json(&received.origin).as_bytes())?;
        }

        // A predecessor's parcels may come after the last one of its successor.
        received.has_ended |= parcel.is_last;
        if received.has_ended {
            put_json(&folder.join(SUMMARY), &Progress { finished: true, runs: received.position })?;
        }
        Ok(())
    }

    /// Returns true if the shard with this number has ended, and all its runs have come.
    pub fn has_all_of(&self, number: u32) -> bool {
        self.shards
            .iter()
            .any(|(shard, it)| u32::from(shard.number) == number && it.has_ended && it.missed.is_empty())
    }

    /// Counts the runs whose parcels never came. Their shards count as unfinished.
    pub fn missed(&self) -> u64 {
        self.shards.values().map(|received| received.missed.len() as u64).sum()
    }

    /// Puts each shard's runs in order of seed, and returns the folders to merge.
    pub fn finish(&mut self) -> Result<Vec<PathBuf>, CampaignError> {
        for (shard, received) in self.shards.iter_mut().filter(|(_, received)| !received.is_in_order) {
            received.journal.sort(&self.folder.join(shard.to_string()))?;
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

/// Returns a reservation if any of these folders has a shard that lacked time.
pub(super) fn lack_of_time(folders: &[&Path]) -> Option<Reservation> {
    let times =
        Vec::from_iter(folders.iter().filter_map(|it| get_json::<Origin>(&it.join(ORIGIN))?.shortened_to));
    let least = times.iter().min()?.as_secs();
    let parts = counted(times.len() as u64, "part");
    Some(
        ReservationKind::RunsLeft.because(format!(
            "{parts} started late or started over, with as little as {least} s of --for left"
        )),
    )
}

fn has_runs(folder: &Path) -> bool {
    Reader::open(folder).and_then(|mut journal| journal.read()).is_ok_and(|first| first.is_some())
}
