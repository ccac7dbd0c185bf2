//! Joins the folders of several shards into one campaign.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use trial_reports::{Reservation, ReservationKind};
use trial_runner::spec::Build;
use trial_sorted::{SortedMap, SortedSet};

use super::journal::Reader;
use super::plans::SeedPlan;
use super::{Campaign, CampaignSetup, SETUP, SUMMARY, Shard, refuse_newer};
use crate::CampaignError;
use crate::json::get_json;

/// A folder to merge.
struct Part<'a> {
    folder: &'a Path,
    setup: CampaignSetup,
    /// The number of runs, if the shard finished.
    runs: Option<u64>,
}

/// Tells apart the runs that count separately.
#[derive(PartialEq)]
struct RunKey {
    seed: u64,
    plan: SeedPlan,
    made_by: Build,
}

/// The fields of a shard's summary that a merge reads.
#[derive(Serialize, Deserialize)]
pub(super) struct Progress {
    pub(super) finished: bool,
    pub(super) runs: u64,
}

impl Campaign {
    /// Merges `sources` into `folder`, replacing an earlier merge. A run that several have counts once,
    /// unless different builds made it. `build` is this one.
    ///
    /// # Errors
    /// [`CampaignError`] if the sources are not parts of one campaign, or come from a later build.
    pub fn merge(
        sources: &[PathBuf],
        build: &Build,
        folder: &Path,
        junit: Option<&Path>,
    ) -> Result<Campaign, CampaignError> {
        if get_json::<CampaignSetup>(&folder.join(SETUP)).is_some_and(|setup| setup.shard.is_some()) {
            return Err(CampaignError::MergeOverCampaign(folder.to_owned()));
        }

        // A wildcard may match the result of an earlier merge.
        let target = folder.canonicalize().ok();
        let sources =
            sources.iter().filter(|source| target.is_none() || source.canonicalize().ok() != target);
        let parts: Vec<Part<'_>> = sources.map(|source| Part::open(source)).collect::<Result<_, _>>()?;
        let first = parts.first().ok_or_else(|| CampaignError::MergeOverCampaign(folder.to_owned()))?;
        if let Some((part, what)) =
            parts.iter().find_map(|part| Some((part, first.setup.unlike(&part.setup)?)))
        {
            return Err(CampaignError::Unrelated(first.folder.to_owned(), part.folder.to_owned(), what));
        }
        for part in &parts {
            refuse_newer(part.folder, &part.setup.build, build)?;
            // Shards that pods have sent are removed after the merge.
            if !part.folder.starts_with(folder.join(super::parcel::SHARDS)) {
                for name in [SETUP, SUMMARY, super::journal::JOURNAL] {
                    trial_user_files::input::protect(&part.folder.join(name));
                }
            }
        }

        let import = parts.iter().find_map(|part| part.setup.import.clone());
        let setup = CampaignSetup {
            build: build.clone(),
            shard: None,
            import: import.clone(),
            ..first.setup.clone()
        };
        let mut campaign = Campaign::open(folder, setup, u64::MAX, junit, true)?;
        let read = campaign.interleave(&parts)?;

        let unfinished = parts.iter().zip(read).filter(|(part, read)| part.runs != Some(*read));
        let unfinished = unfinished.map(|(part, _)| format!("{} did not finish", part.folder.display()));
        for gap in missing(&parts).map(|shard| format!("shard {shard} is missing")).chain(unfinished) {
            campaign.add_gap(gap)?;
        }
        campaign.inherit_reservations(&parts);
        campaign.finish()?;
        if let Some(facts) = import {
            campaign.take_facts(facts)?;
            campaign.write_summary()?;
        }
        Ok(campaign)
    }

    /// The runs of a part do not show that it lacked time for more.
    fn inherit_reservations(&mut self, parts: &[Part<'_>]) {
        #[derive(Deserialize)]
        struct Summary {
            reservations: Vec<Reservation>,
        }

        let folders = Vec::from_iter(parts.iter().map(|part| part.folder));
        let own = &mut self.summary.reservations;
        own.extend(super::parcel::lack_of_time(&folders));

        let lacks_time = |it: &Reservation| it.kind == ReservationKind::RunsLeft;
        if !own.iter().any(lacks_time) {
            let summaries = folders.iter().filter_map(|folder| get_json::<Summary>(&folder.join(SUMMARY)));
            own.extend(summaries.flat_map(|it| it.reservations).find(lacks_time));
        }
    }

    /// Copies the journals' entries in order of seed. Returns the number of entries in each.
    fn interleave(&mut self, parts: &[Part<'_>]) -> Result<Vec<u64>, CampaignError> {
        let mut heads = SortedMap::new();
        for (index, part) in parts.iter().enumerate() {
            let mut reader = Reader::open(part.folder)?;
            heads.extend(reader.read()?.map(|entry| ((entry.seed, index), (entry, reader))));
        }

        let mut read = vec![0; parts.len()];
        let mut copied = Vec::new();
        while let Some(((seed, index), (entry, mut reader))) = heads.pop_first() {
            let part = &parts[index];
            let made_by = entry.build.clone().unwrap_or_else(|| part.setup.build.clone());
            refuse_newer(part.folder, &made_by, &self.build)?;
            read[index] += 1;

            // Overlapping campaigns can give one seed different plans, and builds can run one plan differently.
            let run = RunKey { seed, plan: entry.plan.clone(), made_by: made_by.clone() };
            copied.retain(|earlier: &RunKey| earlier.seed == seed);
            if !copied.contains(&run) {
                self.append(entry, made_by)?;
                copied.push(run);
            }
            heads.extend(reader.read()?.map(|entry| ((entry.seed, index), (entry, reader))));
        }
        Ok(read)
    }
}

impl Part<'_> {
    fn open(folder: &Path) -> Result<Part<'_>, CampaignError> {
        let setup =
            get_json(&folder.join(SETUP)).ok_or_else(|| CampaignError::NoCampaign(folder.to_owned()))?;
        let progress = get_json::<Progress>(&folder.join(SUMMARY)).filter(|progress| progress.finished);
        Ok(Part { folder, setup, runs: progress.map(|progress| progress.runs) })
    }
}

/// Lists the shards whose siblings are among the parts, but which are not.
fn missing(parts: &[Part<'_>]) -> impl Iterator<Item = Shard> {
    let present: SortedSet<_> =
        parts.iter().filter_map(|p| Some((p.setup.first_seed, p.setup.shard?))).collect();
    let siblings = |&(seed, shard): &(u64, Shard)| {
        (1..=shard.count).map(move |number| (seed, Shard { number, ..shard }))
    };
    let expected: SortedSet<_> = present.iter().flat_map(siblings).collect();
    expected.into_iter().filter(move |shard| !present.contains(shard)).map(|(_, shard)| shard)
}
