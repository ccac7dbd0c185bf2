//! Runs the seeds, with the same faults under both versions and with every default.
//!
//! A nemesis watches the cluster, so it draws other faults once any timing differs. It therefore runs only once for
//! each seed, and the other runs repeat the scenario that it drew.
//!
//! That scenario is saved in `trial-report`, so that a run can be repeated.

use std::ops::RangeInclusive;

use toml::Table;
use trial_campaign::{Extent, Job, Pool};
use trial_node::KafkaVersion;
use trial_reports::{Concern, Reservation, RunRecord, Verdict};
use trial_runner::RunSpec;
use trial_runner::spec::{Changes, ScenarioSource};
use trial_scenarios::secret::Mask;
use trial_scenarios::write::{tables, tables_mut};
use trial_scenarios::{RemovedFaults, Scenario};
use trial_sorted::SortedMap;

use super::outcome::Outcome;
use super::{RepeatCommand, Result, UpgradeError};

/// Runs each seed on the workers.
pub(super) struct SeedRunner {
    pool: Pool,
    seeds: RangeInclusive<u64>,
    repeat: RepeatCommand,
    mask: Mask,
    /// The scenario that a nemesis drew, by seed.
    drawn: SortedMap<u64, String>,
    /// The scenario's file as each version reads it.
    files: [(KafkaVersion, Table); 2],
    /// The number of faults that the user wrote. In a drawn scenario, they come first.
    own_faults: usize,
    /// The bounds that a drawn scenario no longer has.
    dropped_bounds: Vec<Reservation>,
}

impl SeedRunner {
    pub fn new(
        pool: Pool,
        seeds: RangeInclusive<u64>,
        repeat: RepeatCommand,
        scenarios: [&Scenario; 2],
    ) -> SeedRunner {
        let files = scenarios.map(|it| (it.behavior().kafka(), it.masked_file(&it.mask())));
        SeedRunner {
            pool,
            seeds,
            repeat,
            mask: scenarios[1].mask(),
            drawn: SortedMap::new(),
            files,
            own_faults: scenarios[1].faults.len(),
            dropped_bounds: scenarios[1].dropped_bounds().collect(),
        }
    }

    /// Returns true once a nemesis has run.
    pub fn has_random_faults(&self) -> bool {
        !self.drawn.is_empty()
    }

    /// Describes the run of one seed under `kafka`, which is the version of `template`.
    pub fn spec(&self, template: &RunSpec, kafka: KafkaVersion, seed: u64) -> RunSpec {
        let Some(text) = self.drawn.get(&seed) else { return RunSpec { seed, ..template.clone() } };

        // The text has the template's changes already.
        let own = self.files.iter().find(|(version, _)| *version == kafka);
        let source = ScenarioSource::Stored {
            path: template.source.file_name(),
            text: own.and_then(|(_, own)| with_properties_of(own, text)).unwrap_or_else(|| text.clone()),
            removed_faults: RemovedFaults::default(),
        };
        let changes = Changes { kafka: Some(kafka), ..Changes::default() };
        RunSpec { changes, variant: template.variant, ..RunSpec::new(source, seed) }
    }

    /// Runs `template`, after `amend` has had its say on the run of each seed.
    pub fn run(
        &mut self,
        template: &RunSpec,
        kafka: KafkaVersion,
        amend: impl Fn(&SeedRunner, &mut RunSpec) -> Result<()>,
    ) -> Result<Outcome> {
        let spec_of = |runner: &SeedRunner, seed| {
            let mut spec = runner.spec(template, kafka, seed);
            amend(runner, &mut spec).map(|()| spec)
        };
        let seeds = self.seeds.clone();
        let mut upcoming = seeds.clone();
        let mut outcome = Outcome::new(kafka);

        for seed in seeds {
            while self.pool.has_room()
                && let Some(seed) = upcoming.next()
            {
                let spec = spec_of(self, seed)?;
                self.pool.submit(Job { extent: Extent::Whole, ..Job::new(spec) });
            }

            let mut record = match self.pool.answer()? {
                Ok(completed) => completed.record,
                Err(breakdown) => {
                    return Err(UpgradeError::Run(Box::new(breakdown), self.command(spec_of(self, seed)?)));
                }
            };
            if self.drawn.contains_key(&seed) {
                self.judge_as_random(&mut record);
            }
            if record.verdict == Verdict::Fail && outcome.first_failure.is_none() {
                outcome.first_failure = Some(self.command(spec_of(self, seed)?));
            }
            outcome.add(&record);
            self.drawn.extend(record.drawn_scenario.map(|text| (seed, text)));
        }
        Ok(outcome)
    }

    /// Gives the run of a drawn scenario the verdict that it would have under its nemesis, whose faults may miss.
    fn judge_as_random(&self, record: &mut RunRecord) {
        let is_drawn = |it: &Reservation| matches!(it.concern, Some(Concern::Fault { entry, .. }) if entry >= self.own_faults);
        record.reservations.retain(|it| !is_drawn(it));
        record.reservations.extend(self.dropped_bounds.iter().cloned());
        record.decide();
    }

    fn command(&self, spec: RunSpec) -> String {
        (self.repeat)(spec, &self.mask)
    }
}

/// Returns the `drawn` scenario with the `cluster.properties` of `own`, unless it has them. Each version keeps only
/// the properties that it knows.
fn with_properties_of(own: &Table, drawn: &str) -> Option<String> {
    let mut file: Table = drawn.parse().ok()?;
    let mut is_changed = false;
    for (cluster, own) in tables_mut(&mut file, "cluster").zip(tables(own, "cluster")) {
        let Some(properties) = own.get("properties") else { continue };
        is_changed |=
            cluster.insert("properties".to_owned(), properties.clone()).as_ref() != Some(properties);
    }
    is_changed.then(|| file.to_string())
}

#[cfg(test)]
mod tests {
    use trial_runner::ReadScenario;

    use super::*;

    #[test]
    fn a_drawn_scenario_gets_the_properties_that_only_the_other_version_knows() {
        trial_parts::install();
        let read = |kafka| {
            let text = "duration = '9s'\ntopic = [{ name = 'a', partitions = 1, replication_factor = 1 }]\n\
                workload = [{ kind = 'produce', topic = 'a', rate = '1/s' }]\n\
                [cluster]\nnodes = 3\nproperties = '''\n\ngroup.streams.max.size=7\n'''\n";
            Scenario::from_toml_as(Some(kafka), "mine.toml", text).unwrap()
        };
        let drawn = read(KafkaVersion::V3_9).current_text();
        assert!(!drawn.contains("group.streams.max.size"));

        let text = with_properties_of(&read(KafkaVersion::V4_4).file(), &drawn).unwrap();
        assert!(text.contains("group.streams.max.size=7"), "{text}");
        assert_eq!(with_properties_of(&read(KafkaVersion::V3_9).file(), &drawn), None);
    }
}
