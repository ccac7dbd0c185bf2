//! Proves causes and finds fixes by repeating a run with one thing changed.
//!
//! Chains, the notes of nodes and each part's table of settings only propose suspects.
//! `causes` tests them, `luck` guards against a harm that
//! vanishes by chance, and `fixes` tries changes in the whole run. `light` makes most of those runs cheap, and a
//! [`Repeater`] makes them.
//!
//! Architecture invariant: no decision depends on how many runs are made at once, so an answer is the same on
//! every machine.
//!
//! Only a repeated run makes a cause: the harm must go, or at least halve. `shares` also names what added less
//! to a wait.
//!
//! A proof gets at most 400 runs, and no more than add up to 60 million events.
//!
//! A rerun that only lacks a fault goes on from a copy of an earlier one, and any rerun stops as soon as it shows that its
//! change has not helped. One that reaches both 500,000 events and ten times the events
//! of the original run is abandoned, and nothing is concluded from it.
//!
//! Violations are explained before exceeded bounds. If one check fails for several reasons, such as two crashes that
//! each stop another topic, up to three of them are explained separately. A run with several clusters is proved as a
//! whole. Only outages have shares.
//!
//! To add a setting as a possible cause, make a `Decision` where it takes the unusual branch. If it is a safeguard,
//! grade its values in `safety.rs`. Two settings that need each other are a row in `unfinished.rs`. Any other cause is a
//! row in `rules.rs`, or else a function that `sources.rs` lists.

mod addresses;
mod application;
mod causes;
mod clients;
mod cost;
mod events;
mod fixes;
mod harm;
mod lab;
mod lag;
mod light;
mod luck;
mod machine;
mod moved;
mod overload;
mod placement;
mod queries;
mod question;
mod remedies;
mod rollout;
mod rules;
mod safety;
mod screening;
mod services;
mod settings;
mod shares;
mod sources;
mod space;
mod story;
mod suspect;
mod sweep;
mod tables;
#[cfg(test)]
mod tests;
mod throttle;
mod unfinished;
mod verdict;
mod work;

/// The settings that are in force in a scenario, defaults included.
pub mod setting_tables {
    pub use super::safety::millis;
    pub use super::tables::{of_brokers, of_workload};
}

use trial_node::CauseKind;
use trial_run_record::{Chain, CutShort, Explanation, ProofEffort, RunRecord, SuspectKind};
use trial_scenarios::Scenario;

use causes::Investigation;
use harm::Harm;
pub(crate) use harm::{duplicated, lost};
use lab::Lab;
pub use lab::{Repeater, Repetition};
pub use question::{RerunNeeds, RerunQuestion};
use suspect::{Standing, Suspect};

/// The name of the suspect that a log was never flushed.
pub(crate) const UNFLUSHED: &str = "flush.messages=unset";

/// The name of the suspect that a broker was busy, which stands for all keys of `[machine]`.
pub(crate) const BUSY_MACHINE: &str = "machine";
/// The name of the suspect that a group's members came or went, which stands for their `start` and `stop`.
pub(crate) const SCHEDULE: &str = "schedule";

/// The extent of a proof.
#[derive(Clone, Copy, Debug)]
pub struct ProofScope {
    /// The most repetitions.
    pub reruns_max: u32,
    /// The number of chains to prove, from the first.
    pub chains: usize,
    /// The fixes to seek for the first chain's harm.
    pub fixes: FixesWanted,
    /// False for a session, whose recorded requests fit no other seed.
    pub has_other_seeds: bool,
    /// True if the record has its series and its timeline, so that it can stand for the unchanged run.
    pub has_all_figures: bool,
}

/// The fixes that a proof seeks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FixesWanted {
    /// Only causes matter.
    None,
    /// The one that [`FixesWanted::Several`] would list first. This is for a short answer, which also lets a light run dismiss
    /// any suspect.
    Best,
    /// Up to three.
    Several,
}

/// Replaces the guesses in `record.why` with proofs, and adds fixes. `scenario` is that of the run, with any random
/// faults written out, and `repeater` must run the same one.
pub fn prove(record: &mut RunRecord, scenario: &Scenario, scope: ProofScope, repeater: &mut dyn Repeater) {
    let Some(mut why) = record.why.take() else { return };
    let mut prover = ChainProver {
        scenario,
        record,
        scope,
        lab: Lab::new(scenario, record, scope, repeater),
        cut_short: None,
    };

    for index in 0..why.chains.len().min(scope.chains) {
        prover.prove_chain(&mut why, index);
        if prover.cut_short.is_some() {
            break;
        }
    }

    let ChainProver { lab, cut_short, .. } = prover;
    let effort = ProofEffort { reruns: lab.used(), reruns_max: scope.reruns_max, cut_short };
    why.effort = (effort.reruns > 0 || cut_short.is_some()).then_some(effort);
    record.why = Some(why);
}

struct ChainProver<'a> {
    scenario: &'a Scenario,
    record: &'a RunRecord,
    scope: ProofScope,
    lab: Lab<'a>,
    cut_short: Option<CutShort>,
}

impl ChainProver<'_> {
    fn prove_chain(&mut self, why: &mut Explanation, index: usize) {
        let chain = why.chains[index].clone();
        let Some(harm) = Harm::of(&chain, self.record).filter(|_| !chain.harm.is_empty()) else { return };
        let harm = harm.trusting_light_runs(self.scope.fixes == FixesWanted::Best);
        let seeks_fixes = self.scope.fixes != FixesWanted::None && index == 0;
        let suspects = sources::suspects(self.scenario, self.record, &why.faults, &chain, &harm);

        // However many suspects there are, some repetitions remain for the fixes.
        self.lab.limit = if seeks_fixes {
            self.scope.reruns_max - self.scope.reruns_max / 3
        } else {
            self.scope.reruns_max
        };
        // A sweep takes dozens of runs, so only the first harm gets one.
        let sweeps = index == 0 && damaged_file(&chain).is_none();
        let groups = if sweeps { tables::groups(&self.scenario.split(), &chain, &harm) } else { Vec::new() };
        let mut investigation =
            Investigation::new(&harm, suspects, chain.began_ns, self.scope.has_other_seeds);
        self.cut_short = investigation.run(&mut self.lab, groups).err();
        if investigation.tested.iter().any(|it| it.screening.is_some()) || self.cut_short.is_none() {
            why.chains[index] = investigation.conclude(&chain);
        }
        if index == 0 {
            investigation.weigh(&mut why.faults);
        }

        if seeks_fixes && matches!(self.cut_short, None | Some(CutShort::Limit)) {
            self.lab.limit = self.scope.reruns_max;
            let mut fixes = Vec::new();
            let moved = if self.scope.has_other_seeds {
                moved::all(self.scenario, self.record, &why.faults)
            } else {
                Vec::new()
            };
            let ended = fixes::find(&mut investigation, &mut self.lab, self.scope, &moved, &mut fixes).err();
            why.fixes = (ended.or(self.cut_short).is_none() || !fixes.is_empty()).then_some(fixes);
            self.cut_short = ended.or(self.cut_short);
        }
    }
}

/// Returns the clause in which a chain blames a suspect.
fn blame_of(chain: &Chain, suspect: &str) -> Option<String> {
    chain
        .blames
        .iter()
        .find(|blame| blame.suspect.as_deref() == Some(suspect))
        .map(|blame| blame.clause.clone())
}

/// Returns the clause in which a chain blames a damaged file. No rerun can test that, because no setting turns it off.
fn damaged_file(chain: &Chain) -> Option<String> {
    blame_of(chain, CauseKind::DamagedFile.name())
}

/// Returns true if the suspect's first change makes the setup safer, so that it can be combined with any other.
fn is_safeguard(suspect: &Suspect) -> bool {
    let is_safer = suspect.kind == SuspectKind::Setting
        && safety::is_graded(suspect.key())
        && !suspect.changes[0].trades_safety;
    is_safer || (suspect.kind == SuspectKind::Kafka && suspect.standing == Standing::Linked)
}

fn text_of(value: &toml::Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
