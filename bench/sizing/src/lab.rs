//! Runs candidates on all cores and remembers the results.

use std::sync::{Mutex, MutexGuard, PoisonError};

use trial_size_report::{ClusterHealth, SizingRun};
use trial_world::{Resource, StallKind};

use super::candidate::Candidate;
use super::error::Result;
use super::question::SizeQuestion;
use super::rig::Rig;

/// Watches a search and can stop it.
pub trait Supervisor: Sync {
    /// Reports what the search is doing.
    fn say(&self, what: &str);
    /// Returns true if the search should end with its best answer so far.
    fn is_interrupted(&self) -> bool;
    /// The number of runs to simulate at once.
    fn threads(&self) -> usize;
}

/// A candidate in one state under one load.
#[derive(Clone, Debug)]
pub(super) struct Experiment {
    pub rate: f64,
    pub state: ClusterHealth,
    pub candidate: Candidate,
    /// Is added to the question's seed.
    pub repeat: u64,
    /// True if the run is long and waits for its stalls, instead of causing them.
    pub is_long: bool,
    /// True if all topics run as one, with the most replicas that any has.
    pub is_one_topic: bool,
}

/// Experiments are equal if their runs are, whatever their machines are called and their disks hold.
impl PartialEq for Experiment {
    fn eq(&self, other: &Experiment) -> bool {
        let figures = |of: &Experiment| {
            let Candidate { hardware, brokers, partitions, producer_factor, consumer_factor, .. } =
                of.candidate;
            let cluster = (brokers, partitions, producer_factor, consumer_factor, of.candidate.is_tiered());
            (of.rate, of.state, of.repeat, of.is_long, of.is_one_topic, cluster, hardware)
        };
        figures(self) == figures(other) && self.candidate.tuning.configs == other.candidate.tuning.configs
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ExperimentResult {
    pub run: SizingRun,
    /// The resources in use, the likeliest limit first.
    pub suspects: Vec<Resource>,
    /// The stalls that make the run too slow, if it would hold without any. They do not show in the utilization.
    pub stalled_by: Option<StallKind>,
    /// The time that stalls add to the p99.
    pub stalls_ns: u64,
}

/// Runs the experiments for one question, each at most once.
pub(super) struct Lab<'a> {
    pub question: SizeQuestion,
    pub supervisor: &'a dyn Supervisor,
    done: Mutex<Vec<(Experiment, ExperimentResult)>>,
}

impl Candidate {
    pub fn at(&self, state: ClusterHealth, rate: f64) -> Experiment {
        Experiment { candidate: self.clone(), state, rate, repeat: 0, is_long: false, is_one_topic: false }
    }
}

impl<'a> Lab<'a> {
    pub fn new(question: SizeQuestion, supervisor: &'a dyn Supervisor) -> Lab<'a> {
        Lab { question, supervisor, done: Mutex::default() }
    }

    /// A lab for a question with the same load and seed. It knows this one's runs if they are judged alike.
    pub fn about(&self, question: SizeQuestion) -> Lab<'a> {
        let terms = |of: &SizeQuestion| (of.goal.p99, of.demand.zones);
        let mut done =
            if terms(&question) == terms(&self.question) { self.done().clone() } else { Vec::new() };
        // The local retention decides which topics of a list are uploaded.
        if question.demand.workload.is_some() && question.local_retention() != self.question.local_retention()
        {
            done.retain(|(experiment, _)| !experiment.candidate.is_tiered());
        }
        Lab { question, supervisor: self.supervisor, done: Mutex::new(done) }
    }

    pub fn run(&self, experiment: &Experiment) -> Result<ExperimentResult> {
        if let Some(outcome) = self.known(experiment) {
            return Ok(outcome);
        }
        let is_one_broker = self.question.lost(experiment.state, experiment.candidate.brokers) == 1;
        let outcome = if experiment.state == ClusterHealth::ZoneDown && is_one_broker {
            let same = self.run(&Experiment { state: ClusterHealth::BrokerDown, ..experiment.clone() })?;
            ExperimentResult { run: SizingRun { state: experiment.state, ..same.run }, ..same }
        } else {
            Rig::steady(self, experiment)?.measure()?
        };
        self.done().push((experiment.clone(), outcome.clone()));
        Ok(outcome)
    }

    /// Runs `now`. Spare threads run the experiments that are likely to be needed `next`.
    pub fn run_ahead(
        &self,
        now: Experiment,
        next: impl Iterator<Item = Experiment>,
    ) -> Result<ExperimentResult> {
        if self.known(&now).is_none() {
            let mut batch = vec![now.clone()];
            let mut unknown = next.filter(|experiment| self.known(experiment).is_none());
            while batch.len() < self.supervisor.threads()
                && let Some(experiment) = unknown.find(|experiment| !batch.contains(experiment))
            {
                batch.push(experiment);
            }
            // An error counts only once its experiment is needed.
            self.in_parallel(&batch, |experiment| Ok(self.run(experiment).is_ok()))?;
        }
        self.run(&now)
    }

    /// Maps `items` in order.
    pub fn in_parallel<T: Sync, R: Send>(
        &self,
        items: &[T],
        work: impl Fn(&T) -> Result<R> + Sync,
    ) -> Result<Vec<R>> {
        let results: Vec<_> = items.iter().map(|_| Mutex::new(None)).collect();
        trial_memory_budget::for_each_index(items.len(), self.supervisor.threads(), &|index| {
            *lock(&results[index]) = Some(work(&items[index]));
        });
        results.iter().filter_map(|result| lock(result).take()).collect()
    }

    pub fn known(&self, experiment: &Experiment) -> Option<ExperimentResult> {
        self.done().iter().find(|(done, _)| done == experiment).map(|(_, outcome)| outcome.clone())
    }

    fn done(&self) -> MutexGuard<'_, Vec<(Experiment, ExperimentResult)>> {
        lock(&self.done)
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
