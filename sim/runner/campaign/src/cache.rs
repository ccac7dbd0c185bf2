//! What a worker keeps from one job for the next.
//!
//! Reading a scenario can take a fifth of a short run, and a proof makes many changes to one scenario, each in several seeds.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};

use toml::Table;
use trial_runner::spec::ScenarioSource;
use trial_runner::{Capture, Preloaded, PreparedRun, RunCopies, RunSpec};
use trial_scenarios::Scenario;

use crate::job::{Breakdown, Job};

/// The number of changed scenarios that are kept. A proof goes back and forth between a few.
const PREPARED_MAX: usize = 16;

/// No result depends on it.
#[derive(Default)]
pub(crate) struct WorkerCache {
    /// The scenario of the latest repetition before its edits, by its spec without those and without a seed.
    unedited: Option<(RunSpec, Scenario)>,
    /// The latest repetitions, by their specs without a seed.
    prepared: VecDeque<(RunSpec, PreparedRun)>,
    pub(crate) copies: RunCopies,
}

impl WorkerCache {
    pub(crate) fn prepare(&mut self, job: &Job) -> Result<PreparedRun, Breakdown> {
        // A campaign has turned to its next seeds.
        if job.forks.is_none() {
            *self = WorkerCache::default();
        }

        let mut prepared = match job.rerun {
            Some(_) => self.repetition(job)?,
            None => prepare(job, job.spec.scenario()?)?,
        };
        prepared.options.seed = job.spec.seed;
        prepared.options.events_max = job.events_max;
        prepared.options.rerun.clone_from(&job.rerun);
        Ok(prepared)
    }

    fn repetition(&mut self, job: &Job) -> Result<PreparedRun, Breakdown> {
        let spec = RunSpec { seed: 0, ..job.spec.clone() };
        if let Some((_, prepared)) = self.prepared.iter().find(|(known, _)| *known == spec) {
            return Ok(prepared.clone());
        }

        let prepared = prepare(job, spec.scenario_from(self.unedited(&spec)?)?)?;
        self.prepared.truncate(PREPARED_MAX - 1);
        self.prepared.push_front((spec, prepared.clone()));
        Ok(prepared)
    }

    fn unedited(&mut self, spec: &RunSpec) -> Result<Scenario, Breakdown> {
        let mut spec = spec.clone();
        spec.changes.set.clear();
        spec.changes.without_faults.clear();

        let known = self.unedited.take().filter(|(known, _)| *known == spec);
        let scenario = known.map_or_else(|| spec.unedited_scenario(), |(_, scenario)| Ok(scenario))?;
        self.unedited = Some((spec, scenario.clone()));
        Ok(scenario)
    }
}

/// Returns the [key](trial_runner::SharedStart::key) of a job: a hash of all that decides its run, except the written faults.
pub(crate) fn start_key(job: &Job) -> u64 {
    let mut spec = job.spec.clone();
    spec.changes.without_faults.clear();

    // The repetitions of a proof all have one text.
    let text = spec.source.text().filter(|_| job.rerun.is_none());
    if let Some(mut file) = text.and_then(|text| text.parse::<Table>().ok()) {
        file.remove("fault");
        spec.source = ScenarioSource::File { path: spec.source.file_name(), text: file.to_string() };
    }

    let spec = serde_json::to_string(&spec).expect("a job has come as JSON");
    let mut hasher = DefaultHasher::new();
    (spec, &job.corpus_copy, job.coverage, job.all_rows).hash(&mut hasher);
    hasher.finish()
}

fn prepare(job: &Job, scenario: Scenario) -> Result<PreparedRun, Breakdown> {
    let corpus = job.corpus_copy.as_ref().or(job.spec.corpus.as_ref()).map(std::fs::read);
    let corpus = corpus.transpose().map_err(|error| Breakdown::Refused(format!("--payload: {error}")))?;

    let files = Preloaded { corpus: corpus.map(Into::into), exporter: None };
    let capture = Capture { coverage: job.coverage, all_rows: job.all_rows, ..Capture::default() };
    Ok(PreparedRun::of(&job.spec, scenario, files, capture)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_written_faults_leave_the_key_as_it_is() {
        let job = |text: &str| {
            Job::new(RunSpec::new(ScenarioSource::File { path: "s.toml".into(), text: text.into() }, 1))
        };
        let key_after = |change: fn(&mut RunSpec)| {
            let mut job = job("duration = '9s'");
            change(&mut job.spec);
            start_key(&job)
        };
        let key = key_after(|_| ());

        assert_eq!(start_key(&job("duration = '9s'\nfault = [{ at = '6s', kill = 'broker-1' }]")), key);
        assert_eq!(key_after(|spec| spec.changes.without_faults = vec![1]), key);
        assert_ne!(start_key(&job("duration = '8s'")), key);
        assert_ne!(key_after(|spec| spec.seed = 2), key);
        assert_ne!(key_after(|spec| spec.changes.set = vec!["acks=1".parse().unwrap()]), key);
        assert_ne!(key_after(|spec| spec.changes.fix_bugs = vec!["late-marker".into()]), key);
    }
}
