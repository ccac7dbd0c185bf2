//! Adds up the facts that give a campaign's verdict its weight: the faults tried, the recoveries, the allowed harm.

use serde::{Deserialize, Serialize};
use trial_faults::FaultPlan;
use trial_reports::promise::{PromiseRecord, Recovery};
use trial_reports::{LongestWait, Mishandling, RunRecord};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::{self, counted};

use super::AllowedHarm;
use super::aims::Aim;
use super::journal::Entry;

/// A recovery from this length on is explained. The journal of a large campaign has no room for the reasons of all.
const SLOW_RECOVERY_NS: u64 = 20_000_000_000;

/// One run's part, as the journal keeps it.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct RunEvidence {
    promise: Option<PromiseRecord>,
    recovery: Option<Recovery>,
    /// What took so long, if the recovery was slow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_wait: Option<String>,
    /// The bugs of Kafka that `longest_wait` names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bugs_in_longest_wait: Option<Vec<String>>,
    /// The number of faults that struck.
    pub struck: Option<u64>,
    pub fault_kinds: SortedSet<String>,
    /// The number of records by harm, such as `duplicated`.
    harms: SortedMap<String, u64>,
    kinder_defaults: Vec<String>,
    /// True if several servers had failed together before any violation.
    lost_several: bool,
    /// The sends that failed, and all sends.
    #[serde(skip_serializing_if = "Option::is_none")]
    failed_sends: Option<(u64, u64)>,
}

/// The evidence of all runs.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Evidence {
    /// The promise and the stages at which it was judged, in words; absent without a promise.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub promise: Option<String>,
    /// The limits of the promise, in words.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_checked: Option<String>,
    /// The runs with aimed faults.
    pub aimed: Vec<AimedRun>,
    /// The number of runs that had each kind of fault, without those in `aimed`.
    pub fault_kinds: SortedMap<String, u64>,
    /// The number of faults that struck in all runs.
    pub faults: u64,
    /// The slowest recovery of a run that passed. Without a promise, it is the longest outage.
    pub worst_recovery: Option<WorstRecovery>,
    /// The runs in which only a known bug of Kafka broke the promise, by bug.
    pub kafka_bugs: SortedMap<String, AllowedHarm>,
    /// The runs that passed with repeated, reordered or dropped records, by harm.
    pub harms: SortedMap<String, AllowedHarm>,
    /// The runs that passed although sends failed, without those whose faults were made to outlast a timeout.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_sends: Option<AllowedHarm>,
    /// Without a promise, the defaults that were kinder than Kafka's and mattered.
    pub kinder_defaults: SortedSet<String>,
    /// The red runs in which more servers had failed together than `survive` says, or more than one without it.
    pub failed_after_several: u64,
}

/// A run with aimed faults.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct AimedRun {
    /// The faults, in words.
    pub name: String,
    /// Its seed.
    pub seed: u64,
    /// The number of faults that struck.
    pub struck: u64,
    /// True if it passed.
    pub passed: bool,
}

/// The slowest recovery of a campaign.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct WorstRecovery {
    /// Its length and its place.
    #[serde(flatten)]
    pub recovery: Recovery,
    /// The longest outage of that run, and what its clients waited for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// The bugs of Kafka that `why` names. The JSON form leaves them out.
    #[serde(skip)]
    pub bugs: Vec<String>,
    /// The seed of its run.
    pub seed: u64,
    /// The command that repeats that run. The JSON form leaves it out, so that a merge equals the whole campaign.
    #[serde(skip)]
    pub repeat: String,
}

impl RunEvidence {
    pub fn has_kafka_bugs(&self) -> bool {
        self.promise.as_ref().is_some_and(|promise| !promise.kafka_bugs.is_empty())
    }

    pub fn of(record: &RunRecord) -> RunEvidence {
        let plan: FaultPlan = toml::from_str(&record.fault_plan).unwrap_or_default();
        let failed_at = record.violations.iter().find(|it| !it.expected).map_or(u64::MAX, |it| it.at_ns);
        let outage = || {
            record
                .longest_outage()
                .map(|it| Recovery { ns: it.length_ns(record.simulated_ns), stage: it.name.clone() })
        };

        // The loss of acknowledged records has a total of its own.
        let counts = record
            .record_counts()
            .into_iter()
            .filter(|it| it.is_harm && it.count > 0 && it.title() != "lost");
        let surplus = record.mishandled.iter().filter(|it| it.how == Mishandling::Surplus);
        let surplus = surplus.map(|it| (format!("duplicated by {}", it.by), it.count));

        let recovery = record.promise.as_ref().map_or_else(outage, |promise| promise.recovery.clone());
        let is_slow = recovery.as_ref().is_some_and(|it| it.ns >= SLOW_RECOVERY_NS);
        let wait = if is_slow { trial_reports::longest_wait(record) } else { LongestWait::default() };

        RunEvidence {
            promise: record.promise.clone(),
            recovery,
            bugs_in_longest_wait: wait.why.is_some().then_some(wait.bugs),
            longest_wait: wait.why,
            struck: Some(record.timeline.faults.iter().filter(|fault| !fault.had_no_effect).count() as u64),
            fault_kinds: plan.entries.iter().map(|entry| entry.fault.kind().name().to_owned()).collect(),
            harms: counts.map(|it| (it.title(), it.count)).chain(surplus).collect(),
            kinder_defaults: record.kinder_defaults.clone(),
            lost_several: record.beyond_survive_ns.is_some_and(|at| at <= failed_at),
            failed_sends: (record.failed_records > 0).then_some((record.failed_records, record.sent_records)),
        }
    }
}

impl Evidence {
    /// Counts a run. Returns true if its command `repeat` is now cited.
    pub(super) fn add(&mut self, entry: &Entry, repeat: &str) -> bool {
        let run = &entry.facts.evidence;
        let passed = entry.failure.is_none();
        let struck = run.struck.unwrap_or_default();
        self.faults += struck;
        self.kinder_defaults.extend(run.kinder_defaults.iter().cloned());
        if let (None, Some(promise)) = (&self.promise, &run.promise) {
            self.promise = Some(format!("{}; {} may fail", promise.in_words(), promise.survive.in_words()));
            self.not_checked = promise.not_checked();
        }

        match &entry.plan.aim {
            Some(aim) => {
                self.aimed.push(AimedRun { name: aim.name.clone(), seed: entry.seed, struck, passed })
            }
            None => run
                .fault_kinds
                .iter()
                .for_each(|kind| *self.fault_kinds.entry(kind.clone()).or_default() += 1),
        }
        if !passed {
            self.failed_after_several += u64::from(run.lost_several);
            return false;
        }

        let mut is_cited = false;
        let mut count = |totals: &mut SortedMap<String, AllowedHarm>, name: &String, example: String| {
            is_cited |= !totals.contains_key(name);
            totals
                .entry(name.clone())
                .or_insert(AllowedHarm { runs: 0, example, repeat: repeat.to_owned() })
                .runs += 1;
        };
        let bugs = Vec::from_iter(run.promise.iter().flat_map(|promise| &promise.kafka_bugs));
        for bug in &bugs {
            count(&mut self.kafka_bugs, bug, format!("seed {}", entry.seed));
        }
        for (harm, records) in run.harms.iter().filter(|_| bugs.is_empty()) {
            count(&mut self.harms, harm, format!("{} {harm}", counted(*records, "record")));
        }

        if let Some((failed, sent)) = run.failed_sends
            && !entry.plan.aim.as_ref().is_some_and(Aim::fails_sends)
        {
            is_cited |= self.failed_sends.is_none();
            let example = format!("{} of {}", format::count(failed), counted(sent, "send"));
            self.failed_sends
                .get_or_insert(AllowedHarm { runs: 0, example, repeat: repeat.to_owned() })
                .runs += 1;
        }

        let worst = self.worst_recovery.as_ref().map_or(0, |it| it.recovery.ns);
        if let Some(recovery) = run.recovery.clone().filter(|it| it.ns > worst) {
            self.worst_recovery = Some(WorstRecovery {
                recovery,
                why: run.longest_wait.clone(),
                bugs: run.bugs_in_longest_wait.clone().unwrap_or_default(),
                seed: entry.seed,
                repeat: repeat.to_owned(),
            });
            return true;
        }
        is_cited
    }
}
