//! Runs a test again on several partitions and under faults, and finds out what a difference depends on.
//!
//! Each run has three new brokers, an empty schema registry, and one instance of each query with the prompt's settings.
//! A row without `ROWTIME` has the same time in every run: 2025-01-01T00:00:00Z, and one millisecond for each earlier
//! statement. `--partitions` takes 2 to 100.
//!
//! Rows are compared in the key and the columns that the test asserts, so a duplicate of the last asserted row counts
//! too. `exactly_once_v2` is recommended only if the failing seed passes with it. Faults never hit the test's own
//! inserts, and never kill the registry.

use std::ops::RangeInclusive;

use trial_sorted::SortedSet;
use trial_text::format::counted;

use crate::compare::{Comparison, Leeway};
use crate::faults::Fault;
use crate::file::StepKind;
use crate::reference::{self, Reference, Stop};
use crate::stage::{Conditions, Stage};
use crate::{Failure, FailureKind, Outcome, Test};

/// The runs that follow a test's reference run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// Asks for runs in which every topic has this many partitions.
    pub partitions: Option<u32>,
    /// Asks for runs under faults. They have as many partitions, unless those alone change the result.
    pub faults: bool,
    /// Each seed gives one run of each kind.
    pub seeds: RangeInclusive<u64>,
}

impl Default for Plan {
    fn default() -> Plan {
        Plan { partitions: None, faults: false, seeds: 1..=5 }
    }
}

/// Runs a test.
pub fn run(test: &Test, plan: &Plan) -> Outcome {
    let mut outcome = Outcome::default();
    let reference = reference::run(test, &mut outcome);
    if !outcome.failures.is_empty() || (plan.partitions.is_none() && !plan.faults) {
        return outcome;
    }
    if reference.checkpoints.is_empty() {
        outcome.notes.push("it asserts no rows, so it ran only once".to_owned());
        return outcome;
    }

    let mut runs = Runs { test, plan, reference, outcome };
    let mut partitions = None;
    match plan.partitions {
        Some(_) if test.skip.partitions => runs.note("it skips several partitions".to_owned()),
        Some(count) => partitions = runs.on_partitions(count).then_some(count),
        None => {}
    }
    match plan.faults {
        true if test.skip.faults => runs.note("it skips faults".to_owned()),
        true => runs.under_faults(partitions),
        false => {}
    }
    runs.outcome
}

/// The course of one run.
#[derive(Default)]
struct Course {
    /// The harmless differences, each with its source.
    leeways: SortedSet<(Leeway, String)>,
    struck: Vec<(usize, Fault)>,
    deviation: Option<Deviation>,
}

/// The first thing in a run that is not as in the reference.
struct Deviation {
    lines: Vec<String>,
    /// True if the run did not get as far as the rows.
    is_unfinished: bool,
}

struct Runs<'a> {
    test: &'a Test,
    plan: &'a Plan,
    reference: Reference,
    outcome: Outcome,
}

impl Runs<'_> {
    /// Returns true if the result is the same in every seed.
    fn on_partitions(&mut self, partitions: u32) -> bool {
        let mut leeways = SortedSet::new();
        for seed in self.plan.seeds.clone() {
            let conditions = Conditions { seed, partitions, in_batches: true, ..Conditions::REFERENCE };
            let course = self.run(conditions);
            self.outcome.partitioned_runs += 1;
            if let Some(deviation) = course.deviation {
                let repeat = Plan { partitions: Some(partitions), faults: false, seeds: seed..=seed };
                self.blame(conditions, deviation, repeat);
                return false;
            }
            leeways.extend(course.leeways);
        }
        self.note_leeways(&format!("on {partitions} partitions"), &leeways);
        true
    }

    fn under_faults(&mut self, partitions: Option<u32>) {
        let mut leeways = SortedSet::new();
        for seed in self.plan.seeds.clone() {
            let conditions = Conditions {
                seed,
                partitions: partitions.unwrap_or(1),
                has_faults: true,
                ..Conditions::REFERENCE
            };
            let course = self.run(conditions);
            self.outcome.faults_struck += course.struck.len() as u64;
            if let Some(mut deviation) = course.deviation {
                let faults = course.struck.iter().map(|(index, fault)| {
                    format!("after the insert at {}, {}", self.test.steps[*index].place, fault.in_words())
                });
                deviation.lines.extend(faults);
                return self.blame(
                    conditions,
                    deviation,
                    Plan { partitions, faults: true, seeds: seed..=seed },
                );
            }
            leeways.extend(course.leeways);
        }

        // The runs on several partitions have told of the order.
        leeways.retain(|(leeway, _)| partitions.is_none() || *leeway != Leeway::OrderBetweenKeys);
        self.note_leeways("under faults", &leeways);
        if self.outcome.faults_struck == 0 {
            self.note("no fault fired, since no query handled the rows that they waited for".to_owned());
        }
    }

    /// Takes away the faults, then the partitions, and blames the first without which the deviation goes.
    fn blame(&mut self, conditions: Conditions, mut deviation: Deviation, repeat: Plan) {
        let Conditions { seed, partitions, has_faults, .. } = conditions;
        let calm = Conditions { has_faults: false, ..conditions };
        if has_faults && let Some(own) = self.run(calm).deviation {
            return self.blame(calm, own, repeat);
        }
        let single = Conditions { partitions: 1, ..conditions };
        if !has_faults
            && partitions > 1
            && let Some(own) = self.run(single).deviation
        {
            return self.blame(single, own, repeat);
        }

        let place = counted(partitions.into(), "partition");
        let (kind, headline) = if deviation.is_unfinished {
            let faults = if has_faults { " under faults" } else { "" };
            (FailureKind::Unfinished, format!("did not finish{faults}"))
        } else if has_faults {
            deviation.lines.push("the same run without faults has the right rows".to_owned());
            deviation.lines.extend(self.try_exactly_once(conditions));
            (FailureKind::Faults, "depends on faults".to_owned())
        } else if partitions > 1 {
            deviation.lines.push("the same run on one partition has the right rows".to_owned());
            (FailureKind::Partitions, "depends on the partitions".to_owned())
        } else {
            deviation.lines.push("only the timing differs from the run that passed".to_owned());
            (FailureKind::Timing, "depends on timing".to_owned())
        };
        let headline = format!("{headline} (seed {seed}, {place})");
        self.outcome.failures.push(Failure { kind, headline, lines: deviation.lines, repeat });
    }

    fn try_exactly_once(&self, conditions: Conditions) -> Option<String> {
        let course = self
            .reference
            .has_at_least_once
            .then(|| self.run(Conditions { exactly_once: true, ..conditions }))?;
        (course.deviation.is_none() && !course.struck.is_empty()).then(|| {
            "the queries run at_least_once; with SET 'processing.guarantee' = 'exactly_once_v2', this seed passes".to_owned()
        })
    }

    /// Runs the test up to its last checkpoint, or to the first deviation.
    fn run(&self, conditions: Conditions) -> Course {
        let step_count = self.reference.checkpoints.last().map_or(0, |last| last.step + 1);
        let mut course = Course::default();
        let result =
            Stage::open(self.test, step_count, conditions).map_err(|error| self.stopped(0, error.into()));
        let result = result.and_then(|mut stage| {
            let mut comparison = Comparison::default();
            let result = (0..step_count)
                .try_for_each(|index| self.step(index, &mut stage, &mut comparison, &mut course));
            course.struck = stage.struck;
            result
        });
        Course { deviation: result.err(), ..course }
    }

    fn step(
        &self,
        index: usize,
        stage: &mut Stage<'_>,
        comparison: &mut Comparison,
        course: &mut Course,
    ) -> Result<(), Deviation> {
        let step = &self.test.steps[index];
        if step.kind != StepKind::Assert {
            return stage.execute(index).map_err(|error| self.stopped(index, error.into()));
        }
        let checkpoints = &self.reference.checkpoints;
        let Ok(found) = checkpoints.binary_search_by_key(&index, |checkpoint| checkpoint.step) else {
            return Ok(());
        };

        let checkpoint = &checkpoints[found];
        let name = &checkpoint.source.name;
        let rows = stage.new_rows(name).map_err(|error| self.stopped(index, error.into()))?;
        let leeway =
            comparison.check(&checkpoint.source, &self.reference.asserted[name], &checkpoint.rows, &rows);
        let leeway = leeway.map_err(|difference| Deviation {
            lines: [vec![format!("{}: {}", step.place, difference.summary)], difference.details].concat(),
            is_unfinished: false,
        })?;
        course.leeways.extend(leeway.map(|leeway| (leeway, name.clone())));
        Ok(())
    }

    fn stopped(&self, index: usize, Stop { message, details, .. }: Stop) -> Deviation {
        let first = format!("{}: {message}", self.test.steps[index].place);
        Deviation { lines: [vec![first], details].concat(), is_unfinished: true }
    }

    fn note_leeways(&mut self, circumstance: &str, leeways: &SortedSet<(Leeway, String)>) {
        for (leeway, name) in leeways {
            match leeway {
                Leeway::OrderBetweenKeys if leeways.contains(&(Leeway::Updates, name.clone())) => {}
                Leeway::OrderBetweenKeys => {
                    self.note(format!("{circumstance}, only the order between the keys of {name} differs"))
                }
                Leeway::Updates => self.note(format!(
                    "{circumstance}, the table {name} has other updates, but the same rows after them"
                )),
            }
        }
    }

    fn note(&mut self, note: String) {
        self.outcome.notes.push(note);
    }
}
