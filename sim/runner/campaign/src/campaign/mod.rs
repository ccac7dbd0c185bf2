//! Runs a scenario under random faults with many seeds, and keeps the results in a folder.
//!
//! [`Campaign::open`] a folder and [`Campaign::run`] seeds, or [`Campaign::merge`] other folders. Then
//! [`Campaign::shrink`] the failures. The state is a fold over the folder's journal, so a campaign that is killed
//! and opened again ends as if nothing had happened.
//!
//! A later build can continue or merge a folder. The earlier runs count as they were judged then, and the summary
//! says which build made which.
//!
//! A failed run joins the first group that applies: a property violated for no known cause, a known cause, a
//! missed expectation, a crash, or a hang. Power losses, unclean elections and expectations are split further
//! by the settings that the recording points to.
//!
//! A cluster that has lost committed records often never recovers, and waiting for that would take most of a
//! campaign's time. If the scenario allows the loss and the run is green otherwise, it gets a `settle` of 30 s,
//! which its plan then has too.
//!
//! A plan that is the first to reach something is kept. After 32 runs, every third seed varies a kept plan:
//! it repeats that run up to the moment of the discovery and draws other faults from there
//! (`nemesis.branches`). `--unguided` turns this off. Each shard varies only its own plans. With
//! `--unguided`, the merged result equals that of a single campaign.
//!
//! A run gets the full time to recover if the scenario has a guarantee, alerts, rolls or several clusters, or both
//! `[nemesis]` and `settle`. The summary counts the runs with the short wait, because they miss later problems.

mod aims;
mod alerts;
mod answer;
mod evidence;
mod folder;
mod grid;
mod journal;
mod margins;
mod merge;
mod page;
mod parcel;
mod plans;
mod real;
mod rehearsal;
mod results;
mod scope;
mod setup;
mod sources;
mod stored;
mod summary;
#[cfg(test)]
mod tests;
mod words;

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

pub use alerts::{AlertTotals, RuleTotals};
pub use evidence::{AimedRun, Evidence, WorstRecovery};
pub(crate) use journal::Entry;
use journal::{Journal, Reader};
pub use margins::Margin;
pub use parcel::{Inbox, Outbox};
use plans::{Planner, SeedPlan};
pub use real::{EarlierBuild, RealSetup, RealTotals};
pub use rehearsal::{Rehearsal, WorstCase};
pub use results::ResultTotals;
pub use scope::{LongTimer, Scope};
pub use setup::{CampaignSetup, Shard, alerts_digest, with_random_faults};
pub use sources::{Defect, FileAdvice, ImportFacts, Origins};
pub use summary::{AllowedHarm, Area, BuildRuns, CampaignSummary, FailureGroup, ProvedRun};
use trial_reports::{JunitCase, MARKDOWN_FILE, ReservationKind, Tolerance};
use trial_runner::spec::Build;
use trial_runner::{ReadScenario, RunSpec};
use trial_scenarios::Scenario;
use trial_text::format::counted;
use trial_user_files::OutputFolder;
pub use words::Total;

use self::folder::{CampaignFolder, claim, refuse_newer};
use crate::command::{real_words, run_command};
use crate::error::{CampaignError, at};
use crate::json::{get_json, put_json, to_json};
use crate::shrink::{Case, SCENARIO, Saved, Shrinker, Shrunk};
use crate::{Breakdown, Extent, Finding, Job, JobResult, JunitFile, Pool};

const SETUP: &str = "setup.json";
const SUMMARY: &str = "campaign.json";
/// The name of the page in a campaign's folder.
pub const PAGE: &str = "campaign.html";
const JUNIT: &str = "junit.xml";
/// The subfolder for the same plans on an earlier build.
pub const BEFORE: &str = "before";

/// The description of a group's folder, which is written last.
const SHRUNK: &str = "shrunk.json";
/// The run of a group whose causes were proved, if the group was not shrunk.
const EXAMPLE: &str = "example.toml";

/// The gaps of one run that a campaign's other runs close.
const OF_SINGLE_RUNS: [ReservationKind; 3] =
    [ReservationKind::BoundDropped, ReservationKind::NoFault, ReservationKind::NoCommit];

/// A campaign and its folder.
pub struct Campaign {
    folder: CampaignFolder,
    /// The build that is running.
    build: Build,
    setup: CampaignSetup,
    journal: Journal,
    planner: Planner,
    summary: CampaignSummary,
    junit: Vec<JunitFile>,
}

impl Campaign {
    /// Starts a campaign in `folder`, or continues the one there unless it should be `fresh`. `junit` gets a copy
    /// of the folder's JUnit file. The build in `setup` must be this one. `last_seed` is as for [`Campaign::run`].
    ///
    /// # Errors
    /// [`CampaignError`] if the folder is unusable, in use, or holds something else.
    pub fn open(
        folder: &Path,
        mut setup: CampaignSetup,
        last_seed: u64,
        junit: Option<&Path>,
        fresh: bool,
    ) -> Result<Campaign, CampaignError> {
        let scenario = Scenario::from_toml(SCENARIO, &setup.scenario)?;
        let is_junit_named = folder::check(folder, junit)?;
        let (journal, began_by) = claim(folder, &setup, fresh)?;
        let build = std::mem::replace(&mut setup.build, began_by);

        let out = OutputFolder::at(folder);
        let own_junit = match out.reserve(JUNIT) {
            _ if is_junit_named => None,
            reserved => Some(reserved?),
        };
        let junit = junit.into_iter().chain(own_junit.as_deref());
        let mut campaign = Campaign {
            folder: CampaignFolder::open(folder)?,
            build,
            journal,
            junit: junit.map(|path| JunitFile::new(path, &scenario.name)).collect(),
            summary: CampaignSummary::new(scenario.name.clone(), scenario.tolerance()),
            planner: Planner::new(scenario, setup.guided && setup.real.is_none()),
            setup,
        };

        campaign.aim_at_real_brokers_first();

        let mut reader = Reader::open(folder)?;
        let mut intact = 0;
        let mut has_own_run = false;
        while let Some(entry) = reader.read()?
            && Some(entry.seed) == campaign.setup.seed_at(campaign.summary.runs)
        {
            refuse_newer(folder, campaign.build_of(&entry), &campaign.build)?;
            has_own_run |= *campaign.build_of(&entry) == campaign.build;
            campaign.count(&entry)?;
            intact = reader.offset;
        }

        // Its verdict would look like this build's, although this build has run nothing.
        let runs = campaign.summary.runs;
        if !has_own_run && runs > 0 && runs >= campaign.setup.runs_up_to(last_seed) {
            return Err(CampaignError::AnsweredByOtherBuild(folder.to_owned(), campaign.setup.build));
        }

        campaign.journal.truncate(intact)?;
        // If this campaign is killed, no earlier verdict may stand for it.
        out.clear(&[PAGE, MARKDOWN_FILE])?;
        campaign.publish().map(|()| campaign)
    }

    /// The campaign's folder.
    pub fn folder(&self) -> &Path {
        self.folder.out.path()
    }

    /// The choices that define the campaign.
    pub fn setup(&self) -> &CampaignSetup {
        &self.setup
    }

    /// The results so far.
    pub fn summary(&self) -> &CampaignSummary {
        &self.summary
    }

    /// Accepts more than the scenario does, or refuses more. Call it before [`Campaign::conclude`].
    pub fn amend_tolerance(&mut self, Tolerance { allowed, strict }: Tolerance) {
        self.summary.tolerance.allowed.extend(allowed);
        self.summary.tolerance.strict |= strict;
    }

    /// The folder with a group's small case.
    pub fn folder_of(&self, group: &FailureGroup) -> PathBuf {
        self.folder.of_failure(&group.name)
    }

    /// Runs the remaining seeds up to `last_seed`, or until the first result after `time`. `progress` is called
    /// after each result.
    ///
    /// # Errors
    /// [`CampaignError`] if the scenario cannot run or the folder cannot be written.
    pub fn run(
        &mut self,
        pool: &mut Pool,
        last_seed: u64,
        time: Duration,
        progress: &mut dyn FnMut(&CampaignSummary),
    ) -> Result<(), CampaignError> {
        let began = Instant::now();
        // The rest is for what the runs find.
        let deadline = pool.ration(2.0 / 3.0);
        let mut submitted = VecDeque::new();
        let mut recent = real::Recent::default();
        loop {
            while pool.has_room()
                && let Some((seed, plan)) = self.next_plan(submitted.len(), last_seed)
            {
                let position = self.summary.runs + submitted.len() as u64;
                let candidates = self.candidates(position, plan);
                pool.submit(self.job(position, &candidates));
                submitted.push_back((seed, candidates));
            }

            let Some((seed, candidates)) = submitted.pop_front() else { break };
            let answer = match pool.answer() {
                Err(CampaignError::OutOfTime) => {
                    self.note_early_end(last_seed)?;
                    break;
                }
                answer => answer?,
            };
            let entry = match answer {
                Err(Breakdown::Refused(why)) => return Err(CampaignError::Refused(why)),
                Err(Breakdown::OutOfMemory(why)) => {
                    self.add_gap(format!(
                        "seed {seed} has no verdict: {why}; the campaign then continues there"
                    ))?;
                    break;
                }
                answer => {
                    self.entry(seed, recent.plan_of(seed, candidates, &answer, pool.last_tried), answer)
                }
            };

            self.append(entry, self.build.clone())?;
            self.publish()?;
            progress(&self.summary);
            if began.elapsed() >= time {
                break;
            }
        }

        pool.cancel();
        pool.deadline = deadline;
        self.finish()
    }

    /// Writes the summary, its Markdown and the page. `is_hurried` is true if the time limit ended the steps after the runs.
    ///
    /// # Errors
    /// [`CampaignError`] if the folder cannot be written.
    pub fn conclude(&mut self, is_hurried: bool) -> Result<(), CampaignError> {
        self.note_scope();
        self.summary.out_of_time |= is_hurried;
        self.write_summary()?;

        // A gap has its own case already.
        let missing = self.summary.missing();
        if !missing.is_empty() {
            let case =
                JunitCase::inconclusive(self.summary.scenario.clone(), "all runs".to_owned(), 0, missing);
            self.each_junit(&|file| file.amend(&case))?;
        }

        let markdown = self.summary.to_markdown(self.folder());
        let files = [(MARKDOWN_FILE.to_owned(), markdown), (PAGE.to_owned(), page::of(self))];
        Ok(self.folder.out.put_all(&files)?)
    }

    /// Repeats the run that the page cites for each failure without a small case, because a campaign's runs keep no
    /// timeline. It gives up silently when the time is over.
    ///
    /// # Errors
    /// [`CampaignError`] if no worker starts.
    pub fn record_timelines(&mut self, pool: &mut Pool) -> Result<(), CampaignError> {
        for group in &mut self.summary.groups {
            let is_repeatable =
                self.setup.real.is_none() && group.found_by.is_none() && group.failure.has_verdict();
            if group.shrunk.is_some() || !is_repeatable {
                continue;
            }

            let plan = match (&group.example, group.examples.first()) {
                (Some(_), Some((_, proved))) => proved,
                _ => &group.first_plan,
            };
            let spec = RunSpec { alerts: self.setup.alerts.clone(), ..self.planner.spec(plan) };
            match pool.run(Job { extent: Extent::Whole, ..Job::new(spec) }) {
                Err(CampaignError::OutOfTime) => break,
                result => group.run = result?.ok().map(|run| Box::new(run.record)),
            }
        }
        Ok(())
    }

    fn job(&self, position: u64, candidates: &[SeedPlan]) -> Job {
        let spec = RunSpec { alerts: self.setup.alerts.clone(), ..self.planner.spec(&candidates[0]) };
        // An alert may need minutes to fire.
        let gives_up_after_loss = spec.alerts.rules.is_empty() && !self.planner.scenario.has_promise;
        Job {
            coverage: true,
            explain: true,
            gives_up_after_loss,
            real: self.chained_job(position, candidates),
            ..Job::new(spec)
        }
    }

    fn note_early_end(&mut self, last_seed: u64) -> Result<(), CampaignError> {
        let what = format!("--time-limit left time for {}", counted(self.summary.runs, "run"));
        self.summary.out_of_time = true;
        if self.summary.runs == 0 {
            return self.add_gap(what);
        }
        if last_seed < u64::MAX {
            let planned = self.setup.runs_up_to(last_seed);
            self.summary.reservations.push(ReservationKind::RunsLeft.because(format!("{what} of {planned}")));
        }
        Ok(())
    }

    /// Gives a run the reservations that hold for the campaign. A bound that only some runs drop is judged by the others,
    /// and an aim also waits at hosts that have no work. If our faults keep a poison record from its reader, the run without
    /// faults has met it.
    fn entry(&self, seed: u64, plan: SeedPlan, mut answer: JobResult) -> Entry {
        if let Ok(run) = &mut answer {
            let is_ours = plan.aim.is_some()
                || (!self.planner.aims.is_empty() && self.planner.scenario.faults.is_empty());
            let has_struck = is_ours && run.record.timeline.faults.iter().any(|fault| !fault.had_no_effect);
            let reservations = &mut run.record.reservations;
            reservations.retain(|it| {
                let is_missed_aim = has_struck && it.kind == ReservationKind::FaultMissed;
                !(is_missed_aim || OF_SINGLE_RUNS.contains(&it.kind))
            });
            reservations.extend(self.planner.scenario.dropped_bounds());

            // The campaign weighs them once for all runs, so a later `--allow` needs no run to be repeated.
            run.record.tolerance.allowed = ReservationKind::ALL.to_vec();
            run.record.decide();
        }
        Entry::new(&self.summary.scenario, seed, plan, answer)
    }

    /// Shrinks each group into its folder, unless that was done before from the same runs.
    ///
    /// # Errors
    /// [`CampaignError`] if a folder cannot be written.
    pub fn shrink(&mut self, shrinker: &mut Shrinker<'_>) -> Result<(), CampaignError> {
        for index in 0..self.summary.groups.len() {
            let saved = self.shrink_group(&self.summary.groups[index], shrinker)?;
            self.summary.out_of_time |= saved.as_ref().is_some_and(|saved| saved.out_of_time);
            self.summary.groups[index].shrunk = saved;
            self.write_summary()?;
        }
        Ok(())
    }

    /// Proves the causes of each group that has no small case, on the run with the fewest faults.
    ///
    /// # Errors
    /// [`CampaignError`] if a folder cannot be written.
    pub fn prove(&mut self, pool: &mut Pool) -> Result<(), CampaignError> {
        for index in 0..self.summary.groups.len() {
            let group = &self.summary.groups[index];
            if group.shrunk.is_none() {
                self.summary.groups[index].example = self.prove_group(group, pool)?;
            }
        }
        self.write_summary()
    }

    fn prove_group(&self, group: &FailureGroup, pool: &mut Pool) -> Result<Option<ProvedRun>, CampaignError> {
        let Some((_, plan)) = group.examples.first().filter(|_| group.failure.has_verdict()) else {
            return Ok(None);
        };
        let scenario = Scenario::from_toml(SCENARIO, &self.planner.text(plan))?;
        let random = Case::new(&scenario, plan.seed, &self.setup.alerts);
        let Some(case) = random.written_out(pool)? else { return Ok(None) };
        let Some(why) = case.prove(&group.failure, pool)? else { return Ok(None) };

        let text = format!("# Run with --seed {}\n{}", plan.seed, case.text());
        let file = OutputFolder::at(&self.folder_of(group)).put(EXAMPLE, text.as_bytes())?;
        let repeat = run_command(&file, plan.seed, &self.setup.alerts);
        Ok(Some(ProvedRun { finding: Finding::new(why, &repeat), repeat }))
    }

    fn shrink_group(
        &self,
        group: &FailureGroup,
        shrinker: &mut Shrinker<'_>,
    ) -> Result<Option<Saved>, CampaignError> {
        let folder = self.folder_of(group);
        let plans: Vec<SeedPlan> = group.examples.iter().map(|(_, plan)| plan.clone()).collect();
        let inputs = (plans, shrinker.runs_max, crate::command::path_word(&folder));
        if let Some((earlier, mut saved)) = get_json::<(_, Saved)>(&folder.join(SHRUNK))
            && inputs == earlier
        {
            // Only the journal has the id of an expectation.
            if matches!(saved.failure, crate::RunFailure::Expectation(_))
                && saved.failure.group() == group.failure.group()
            {
                saved.failure.clone_from(&group.failure);
            }
            return Ok(Some(saved));
        }
        let Some(shrunk) = self.smallest(group, shrinker)? else { return Ok(None) };
        let out = OutputFolder::at(&folder);
        out.clear(&[SHRUNK])?;
        let saved = shrunk.save(shrinker.pool, &folder)?;
        if !saved.out_of_time {
            out.put(SHRUNK, to_json(&(inputs, &saved)).as_bytes())?;
        }
        Ok(Some(saved))
    }

    fn smallest(
        &self,
        group: &FailureGroup,
        shrinker: &mut Shrinker<'_>,
    ) -> Result<Option<Shrunk>, CampaignError> {
        let folder = self.folder_of(group);
        let mut results = Vec::new();
        for (_, plan) in &group.examples {
            let scenario = Scenario::from_toml(SCENARIO, &self.planner.text(plan))?;
            // A later example starts large, and must not replace the first one's result.
            let unfinished = results.is_empty().then_some(folder.as_path());
            let shrunk = match shrinker.shrink(
                Case::new(&scenario, plan.seed, &self.setup.alerts).on(self.real_job(plan)),
                None,
                unfinished,
            ) {
                // A run that ran out of time or memory may pass when it has the machine to itself. So may
                // one that an earlier build made.
                Err(CampaignError::NothingToShrink(_) | CampaignError::Undecided(_)) => continue,
                result => result?,
            };
            let is_enough =
                shrunk.after.is_small() || shrinker.pool.deadline.is_some() || self.setup.real.is_some();
            results.push(shrunk);
            if is_enough || !group.failure.has_verdict() {
                return Ok(results.pop());
            }
        }
        Ok(results.into_iter().min_by_key(|shrunk| shrunk.after))
    }

    fn next_plan(&self, under_way: usize, last_seed: u64) -> Option<(u64, SeedPlan)> {
        let position = self.summary.runs + under_way as u64;
        let seed = self.setup.seed_at(position).filter(|seed| *seed <= last_seed)?;
        let aim =
            usize::try_from(seed - self.setup.first_seed).ok().and_then(|index| self.planner.aims.get(index));
        // Without keys, a producer writes to one broker at a time. With one seed for all servers, it cannot dodge them all.
        let is_at_servers = aim.is_some_and(|aim| aim.at.covers_servers());
        let plan = self.planner.draw(position, if is_at_servers { self.setup.first_seed } else { seed })?;
        Some((seed, SeedPlan { aim: aim.cloned(), ..plan }))
    }

    /// Writes a run to the journal, and counts it.
    fn append(&mut self, mut entry: Entry, made_by: Build) -> Result<(), CampaignError> {
        entry.build = (made_by != self.setup.build).then_some(made_by);
        self.journal.append(&entry)?;
        self.count(&entry)
    }

    fn build_of<'a>(&'a self, entry: &'a Entry) -> &'a Build {
        entry.build.as_ref().unwrap_or(&self.setup.build)
    }

    /// Adds a run to the totals, and saves its plan if it failed, reached something new or is cited in the summary.
    fn count(&mut self, entry: &Entry) -> Result<(), CampaignError> {
        let Entry { seed, plan, .. } = entry;
        let is_kept = self.planner.learn(plan, &entry.facts.reached);
        let file = self.plan_file(*seed, plan);
        let is_missed = entry.facts.alerts.as_ref().is_some_and(alerts::RunAlerts::missed);
        let is_example = entry.facts.allowed.is_some() && self.summary.allowed.is_none();
        let repeat =
            run_command(&file, plan.seed, &self.setup.alerts) + &real_words(self.real_job(plan).as_ref());
        let is_worst = rehearsal::keep_worst(&mut self.summary.worst_cases, &entry.facts.costs, &repeat);
        // Any plan on real brokers may turn out to be in the chain of a failure.
        let is_cited = self.summary.evidence.add(entry, &repeat) || self.setup.real.is_some();
        if (is_kept || is_cited || is_missed || is_example || is_worst || entry.failure.is_some())
            && !file.exists()
        {
            self.save_plan(*seed, plan)?;
        }

        self.summary.plans_kept += u64::from(is_kept);
        let made_by = self.build_of(entry).clone();
        self.summary.add(entry, &repeat, &made_by, &self.build);
        self.each_junit(&|file| file.add(&entry.junit, Some(&repeat)))
    }

    fn plan_file(&self, seed: u64, plan: &SeedPlan) -> PathBuf {
        self.folder().join(self.folder.plan_name(&plan.stem(seed)))
    }

    fn save_plan(&self, seed: u64, plan: &SeedPlan) -> Result<(), CampaignError> {
        let mut head = format!("# Run with --seed {}\n", plan.seed);
        if plan.settle.is_some() {
            head += "# The campaign set `settle` after an allowed loss. Remove it to see if the run recovers later.\n";
        }
        self.folder.put_plan(&plan.stem(seed), &(head + &self.planner.text(plan))).map(drop)
    }

    /// Notes that runs are missing, so that the campaign cannot pass.
    fn add_gap(&mut self, gap: String) -> Result<(), CampaignError> {
        let case = JunitCase::inconclusive(self.summary.scenario.clone(), gap.clone(), 0, vec![gap.clone()]);
        self.summary.gaps.push(gap);
        self.each_junit(&|file| file.add(&case, None))
    }

    fn publish(&mut self) -> Result<(), CampaignError> {
        self.each_junit(&JunitFile::update)?;
        self.write_summary()
    }

    fn finish(&mut self) -> Result<(), CampaignError> {
        self.summary.finished = self.summary.gaps.is_empty();
        self.each_junit(&JunitFile::finish)?;
        self.write_summary()
    }

    fn write_summary(&mut self) -> Result<(), CampaignError> {
        self.summary.decide();
        self.summary.set_coverage(&self.planner.counts);
        put_json(&self.folder().join(SUMMARY), &self.summary)
    }

    fn each_junit(&mut self, act: &dyn Fn(&mut JunitFile) -> io::Result<()>) -> Result<(), CampaignError> {
        self.junit.iter_mut().try_for_each(|file| act(file).map_err(at(file.path())))
    }
}
