//! Carries out a job on Apache Kafka inside a campaign's worker.
//!
//! The jobs of one chain share a cluster. A run that fails there is repeated alone, since that is easier to hand on. If the
//! failure does not recur on a fresh cluster, it is reported together with the earlier runs.
//!
//! The command of a run that passed without a finding leaves the earlier schedules out, so its timing can differ. What
//! happens while the topics are deleted between two schedules is not judged. A schedule with workers or several
//! clusters always starts new brokers.

use trial_campaign::{Breakdown, RealChoices, RealJob, RealWorker, with_causes};
use trial_impact::coverage::Reached;
use trial_run_record::{RunRecord, Verdict};
use trial_runner::spec::Build;
use trial_runner::{Capture, Preloaded, PreparedRun, RunSpec};
use trial_sorted::SortedMap;

use crate::{
    Chain, Experiment, Failure, Fitting, Kafka, Keeper, Launcher, RealError, Software, find_kafka, insight,
};

/// The part for the campaigns' [`REAL_JOBS`](trial_campaign::REAL_JOBS).
pub fn worker(announce: fn(RealChoices)) -> Box<dyn RealWorker> {
    Box::new(Worker::new(announce))
}

/// The state that a worker keeps from one job of a chain to the next.
struct Worker {
    /// Tells the pool which plan is to blame if the process crashes or hangs.
    announce: fn(RealChoices),
    number: Option<u64>,
    chain: Chain,
    scout: Scout,
    /// The build of the last job, whose warm JVM outlasts the chain.
    kafka: Option<Kafka>,
}

impl Worker {
    fn new(announce: fn(RealChoices)) -> Worker {
        Worker { announce, number: None, chain: Chain::default(), scout: Scout::default(), kafka: None }
    }
}

impl RealWorker for Worker {
    fn run(
        &mut self,
        own: &RunSpec,
        job: &RealJob,
        build: &Build,
        progress: &mut dyn FnMut(),
    ) -> Result<(RunRecord, Reached, RealChoices), Breakdown> {
        if job.chain.is_none() || job.chain != self.number {
            *self = Worker { number: job.chain, kafka: self.kafka.take(), ..Worker::new(self.announce) };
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
        let mut kafka = find_kafka(&job.kafka, Some(&chosen.scenario), &mut |_| ())?;
        self.kafka.iter().for_each(|earlier| kafka.share_template(earlier));
        self.kafka = Some(kafka.clone());
        let keeper = Keeper::of_this_program()
            .map_err(|error| Breakdown::Refused(format!("cannot find Trial's own binary: {error}")))?;
        let launcher = Launcher::new(Software::Kafka(kafka), keeper, build.to_string());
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

impl From<RealError> for Breakdown {
    fn from(error: RealError) -> Breakdown {
        match error {
            RealError::TooLarge(_) => Breakdown::OutOfMemory(with_causes(&error)),
            _ => Breakdown::Refused(with_causes(&error)),
        }
    }
}

/// Brokers that do not start end the campaign. A run that they cannot finish only lacks its verdict.
fn decided(
    result: Result<RunRecord, RealError>,
    choices: RealChoices,
) -> Result<(RunRecord, RealChoices), Breakdown> {
    match result {
        Ok(ref record) if let Some(why) = record.inconclusive() => {
            Err(Breakdown::Undecided(why.to_owned(), choices))
        }
        // On the real clock, half of the checks are off.
        Ok(record) if record.trace_hash.is_empty() => {
            Err(Breakdown::Undecided(record.remarks.join("; "), choices))
        }
        Err(error @ (RealError::Run(_) | RealError::Setup(_))) => {
            Err(Breakdown::Undecided(error.to_string(), choices))
        }
        result => Ok((result?, choices)),
    }
}

fn experiment(spec: &RunSpec) -> Result<Experiment, Breakdown> {
    let PreparedRun { scenario, options, .. } =
        PreparedRun::new(spec, Preloaded::default(), Capture::default())?;
    Ok(Experiment::new(scenario, options, Fitting { insight: insight(true, false), may_trim: true })?)
}

fn simulate(spec: &RunSpec, progress: &mut dyn FnMut()) -> Result<Scouted, Breakdown> {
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
