//! Carries out a job on Apache Kafka inside a worker.
//!
//! The jobs of one chain share a cluster. A run that fails there is repeated alone, since that is easier to hand on. If it
//! then lacks that failure, the failure stands with the runs before it.

use serde::{Deserialize, Serialize};
use trial_impact::coverage::Reached;
use trial_real_broker_run::{
    Chain, Experiment, Failure, Fitting, KafkaChoice, Keeper, Launcher, RealError, Software, insight,
};
use trial_reports::{RunRecord, Verdict};
use trial_runner::spec::Build;
use trial_runner::{Capture, Preloaded, PreparedRun, RunSpec};
use trial_sorted::SortedMap;

use crate::execute::JobError;

/// The part of a job that puts it on real brokers.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RealJob {
    /// The brokers.
    pub kafka: KafkaChoice,
    /// The runs to make on the same cluster first. Their scenarios are files.
    pub after: Vec<RunSpec>,
    /// Jobs with the same number run one after the other, in one worker.
    pub chain: Option<u64>,
    /// Other plans. The simulator tries them and the job's own, and the most promising one is run.
    pub rivals: Vec<RunSpec>,
}

/// The choices that a worker has made for a [`RealJob`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RealChoices {
    /// The plan that was run: 0 for the job's own, and then its rivals.
    pub plan: usize,
    /// The number of runs that its cluster had had before.
    pub earlier_runs: usize,
}

impl RealJob {
    /// Returns the flags that make `trial run` do the same.
    pub(crate) fn words(&self) -> Vec<String> {
        let after = self
            .after
            .iter()
            .flat_map(|it| ["--after".to_owned(), format!("{}:{}", it.seed, it.source.file_name())]);
        ["--real", "--skip-unfit"]
            .map(str::to_owned)
            .into_iter()
            .chain(self.kafka.words())
            .chain(after)
            .collect()
    }
}

/// The state that a worker keeps from one job of a chain to the next.
pub(crate) struct RealWorker {
    keeper: Keeper,
    /// Tells the pool which plan is to blame if the process crashes or hangs.
    announce: fn(RealChoices),
    number: Option<u64>,
    chain: Chain,
    scout: Scout,
}

impl RealWorker {
    pub fn new(keeper: Keeper, announce: fn(RealChoices)) -> RealWorker {
        RealWorker { keeper, announce, number: None, chain: Chain::default(), scout: Scout::default() }
    }

    /// Returns the real run, and the states that its simulation reached.
    pub fn run(
        &mut self,
        own: &RunSpec,
        job: &RealJob,
        build: &Build,
        progress: &mut dyn FnMut(),
    ) -> Result<(RunRecord, Reached, RealChoices), JobError> {
        if job.chain.is_none() || job.chain != self.number {
            *self = RealWorker { number: job.chain, ..RealWorker::new(self.keeper.clone(), self.announce) };
        }

        let plans = Vec::from_iter([own].into_iter().chain(&job.rivals));
        let mut scouted = Vec::new();
        for (plan, spec) in plans.iter().enumerate() {
            (self.announce)(RealChoices { plan, earlier_runs: 0 });
            scouted.push(simulate(spec, progress)?);
        }
        let plan = self.scout.choose(&scouted);
        if scouted[plan].is_red {
            self.chain = Chain::default();
        }

        (self.announce)(RealChoices { plan, earlier_runs: self.chain.runs() });
        let chosen = experiment(plans[plan])?;
        let kafka = job.kafka.find(Some(&chosen.scenario), &mut |_| ())?;
        let launcher = Launcher::new(Software::Kafka(kafka), self.keeper.clone(), build.to_string());
        let mut run = |experiment: &Experiment| {
            let finished = experiment.run(&launcher, &mut self.chain, &mut |_| progress());
            decided(finished.map(|it| it.record), RealChoices { plan, earlier_runs: self.chain.earlier_runs })
        };
        for earlier in &job.after {
            run(&experiment(earlier)?)?;
        }

        let (mut record, mut choices) = run(&chosen)?;
        if record.verdict == Verdict::Fail
            && choices.earlier_runs > job.after.len()
            && let Ok(alone) = run(&chosen)
            && alone.0.verdict == Verdict::Fail
            && Failure::all(&record).first().is_none_or(|it| it.is_in(&alone.0))
        {
            (record, choices) = alone;
        }
        Ok((record, scouted.swap_remove(plan).reached, choices))
    }
}

/// Brokers that do not start end the campaign. A run that they cannot finish only lacks its verdict.
fn decided(
    result: Result<RunRecord, RealError>,
    choices: RealChoices,
) -> Result<(RunRecord, RealChoices), JobError> {
    match result {
        Ok(ref record) if let Some(why) = record.inconclusive() => {
            Err(JobError::Undecided(why.to_owned(), choices))
        }
        // On the real clock, half of the checks are off.
        Ok(record) if record.trace_hash.is_empty() => {
            Err(JobError::Undecided(record.remarks.join("; "), choices))
        }
        Err(error @ (RealError::Run(_) | RealError::Setup(_))) => {
            Err(JobError::Undecided(error.to_string(), choices))
        }
        result => Ok((result?, choices)),
    }
}

fn experiment(spec: &RunSpec) -> Result<Experiment, JobError> {
    let PreparedRun { scenario, options, .. } =
        PreparedRun::new(spec, Preloaded::default(), Capture::default())?;
    Ok(Experiment::new(scenario, options, Fitting { insight: insight(true, false), may_trim: true })?)
}

fn simulate(spec: &RunSpec, progress: &mut dyn FnMut()) -> Result<Scouted, JobError> {
    let prepared =
        PreparedRun::new(spec, Preloaded::default(), Capture { coverage: true, ..Capture::default() })?;
    let finished = prepared.run(&mut |_, _| progress())?;
    Ok(Scouted { is_red: finished.record.verdict == Verdict::Fail, reached: finished.reached })
}

struct Scouted {
    is_red: bool,
    reached: Reached,
}

/// Picks plans by their simulations alone, so that two builds of Kafka get the same ones.
#[derive(Default)]
struct Scout {
    /// The number of simulations that have reached each state. One that was chosen counts many times.
    counts: SortedMap<usize, usize>,
    has_chosen_red: bool,
}

impl Scout {
    /// Returns the index of the plan with the rarest states. A red one goes first, but only once in a chain.
    fn choose(&mut self, plans: &[Scouted]) -> usize {
        plans.iter().for_each(|plan| self.count(plan, 1));
        let rarity = |plan: &Scouted| {
            plan.reached.iter().map(|(state, _)| 1_000_000 / self.counts[state]).sum::<usize>()
        };
        let best = (0..plans.len())
            .max_by_key(|it| (plans[*it].is_red && !self.has_chosen_red, rarity(&plans[*it])))
            .unwrap_or(0);

        self.count(&plans[best], plans.len());
        self.has_chosen_red |= plans[best].is_red;
        best
    }

    fn count(&mut self, plan: &Scouted, times: usize) {
        for (state, _) in &plan.reached {
            *self.counts.entry(*state).or_default() += times;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scout_takes_one_red_plan_and_then_rare_states_in_turn() {
        let plan = |is_red, states: &[usize]| Scouted {
            is_red,
            reached: states.iter().map(|it| (*it, trial_node::Time::ZERO)).collect(),
        };
        let plans = [plan(false, &[0, 1, 2]), plan(true, &[0]), plan(false, &[0, 3]), plan(false, &[0])];
        let mut scout = Scout::default();
        assert_eq!([(); 3].map(|()| scout.choose(&plans)), [1, 0, 2]);
    }
}
