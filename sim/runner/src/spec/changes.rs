//! The ways in which a run differs from its scenario, and the order in which they apply.

use serde::{Deserialize, Serialize};
use trial_node::{KafkaVersion, KnownBug};
use trial_run_record::promise::{Survive, Terms};
use trial_scenarios::{RemovedFaults, Scenario, Setting};

use super::options::{ALLOW, FAIL_ON_KAFKA_BUGS, FIX_BUGS, PROMISE, SET, SURVIVE, WITHOUT_FAULT};
use super::{RunSpec, SpecError, as_text};

/// The differences between a run and its scenario. They apply in the order of the fields.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Changes {
    /// The version of Kafka, in place of `cluster.kafka`.
    #[serde(default, skip_serializing_if = "Option::is_none", with = "as_text::option")]
    pub kafka: Option<KafkaVersion>,
    /// The promise, in place of the file's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promise: Option<Terms>,
    /// The failure to survive, in place of the file's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub survive: Option<Survive>,
    /// Sets `expect.fail_on_kafka_bugs` if true.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fail_on_kafka_bugs: bool,
    /// Replaces the scenario's faults with random ones if true.
    pub nemesis: bool,
    /// The things that a pass may have, named as in `expect.allow`.
    pub allow: Vec<String>,
    /// The faults of Apache Kafka to fix, named as in `cluster.fix_bugs`.
    #[serde(rename = "mend")]
    pub fix_bugs: Vec<String>,
    /// A fixed bug of Apache Kafka to put back.
    #[serde(with = "bug_name")]
    pub bug: Option<KnownBug>,
    /// The scenario that the nemesis drew for this seed, which takes its place so that its faults have numbers.
    pub drawn: Option<String>,
    /// The configs and fields to set.
    #[serde(with = "as_text::list")]
    pub set: Vec<Setting>,
    /// The faults to leave out, counted from 1.
    pub without_faults: Vec<usize>,
}

impl Changes {
    /// Returns true if something is set or a fault is left out.
    pub fn has_edits(&self) -> bool {
        !self.set.is_empty() || !self.without_faults.is_empty()
    }

    /// Writes the promise into `scenario`. Unlike an edit, that comes before any faults are drawn.
    fn apply_promise(&self, scenario: &mut Scenario) -> Result<(), SpecError> {
        let settings = [
            (PROMISE.flag, self.promise.map(|terms| format!("promise={terms}"))),
            (SURVIVE.flag, self.survive.map(|failure| format!("survive={failure}"))),
            (
                FAIL_ON_KAFKA_BUGS.flag,
                self.fail_on_kafka_bugs.then(|| "expect.fail_on_kafka_bugs=true".to_owned()),
            ),
        ];
        for (flag, setting) in settings {
            let Some(setting) = setting else { continue };
            *scenario =
                setting.parse().and_then(|it| scenario.with_settings(&[it])).map_err(SpecError::of(flag))?;
        }
        Ok(())
    }

    /// Adds the causes to allow, the faults to fix and the bug to those of `scenario`.
    ///
    /// # Errors
    /// [`SpecError::Setting`] for an unknown name.
    pub fn apply_causes(&self, scenario: &mut Scenario) -> Result<(), SpecError> {
        for name in &self.allow {
            scenario.expect.allow.add(name).map_err(SpecError::of(ALLOW.flag))?;
        }
        for name in &self.fix_bugs {
            scenario
                .cluster
                .fix_bugs
                .extend(trial_scenarios::kafka_faults(name).map_err(SpecError::of(FIX_BUGS.flag))?);
        }
        scenario.cluster.bug = self.bug.or(scenario.cluster.bug);
        Ok(())
    }

    /// Checks that every fault to leave out has come up in a run that has `kept` others.
    ///
    /// # Errors
    /// [`SpecError::NoSuchFault`].
    pub fn check_removed(removed: &RemovedFaults, kept: usize) -> Result<(), SpecError> {
        match removed.unmatched() {
            Some(number) => Err(SpecError::NoSuchFault { number, faults: removed.number(kept) - 1 }),
            None => Ok(()),
        }
    }
}

impl RunSpec {
    /// Returns the scenario to which [`Changes::set`] and [`Changes::without_faults`] apply.
    ///
    /// # Errors
    /// [`SpecError`].
    pub fn unedited_scenario(&self) -> Result<Scenario, SpecError> {
        if self.changes.kafka.is_some() && self.session.is_some() {
            return Err(SpecError::SessionHasVersion);
        }

        let mut scenario = self.source.parse(self.changes.kafka)?;
        self.changes.apply_promise(&mut scenario)?;
        if self.changes.nemesis {
            scenario = scenario.under_nemesis();
        }
        self.changes.apply_causes(&mut scenario)?;

        if self.engine.is_real() {
            if scenario.has_several_clusters() {
                return Err(SpecError::SeveralClusters("--bootstrap"));
            }
            if !scenario.region_names().is_empty() {
                return Err(SpecError::RegionsInRealCluster);
            }
            if scenario.cluster.bug.is_some() {
                return Err(SpecError::BugInRealCluster);
            }
            // A real cluster sets its own transaction version.
            scenario.variants.transaction_version.clear();
        }

        let scenario = scenario.choose(self.variant)?;
        Ok(match &self.changes.drawn {
            Some(drawn) => scenario.pinned(Some(drawn)),
            None => scenario,
        })
    }

    pub(super) fn edit(&self, scenario: Scenario) -> Result<Scenario, SpecError> {
        if !self.changes.has_edits() {
            return Ok(scenario);
        }

        // Each step reads the whole scenario again.
        let Changes { set, without_faults, .. } = &self.changes;
        let mut edited = scenario.clone();
        if !set.is_empty() {
            edited = edited.with_settings(set).map_err(SpecError::of(SET.flag))?;
        }
        if self.session.is_some() && edited.behavior().kafka() != scenario.behavior().kafka() {
            return Err(SpecError::SessionHasVersion);
        }
        if !without_faults.is_empty() {
            edited = edited.without_faults(without_faults).map_err(SpecError::of(WITHOUT_FAULT.flag))?;
        }

        // A session's operator may have injected more faults, which only its replay brings up.
        if self.session.is_none() {
            Changes::check_removed(&edited.removed_faults, edited.faults.len())?;
        }

        if self.engine.is_real() {
            // Editing reads the text again, which still lists the transaction versions.
            edited.variants = scenario.variants.clone();
            edited = edited.choose(scenario.variant())?;
        }
        Ok(edited)
    }
}

mod bug_name {
    use serde::{Serialize, Serializer};
    use trial_node::KnownBug;

    pub use super::as_text::option::deserialize;

    pub fn serialize<S: Serializer>(bug: &Option<KnownBug>, serializer: S) -> Result<S::Ok, S::Error> {
        bug.map(|bug| bug.name()).serialize(serializer)
    }
}
