//! Simulates a scenario, and then runs it on real brokers.

use trial_node::{NodeId, Time};
use trial_real_brokers::Launcher;
use trial_run_record::{RealRecord, Reservation, ReservationKind, RunRecord, Verdict};
use trial_runner::spec::EngineKind;
use trial_runner::{Detail, Finished, Gates, Layout, PreparedRun, Rehearsal, Run, RunOptions};
use trial_scenarios::Scenario;

use crate::launch::Chain;
use crate::{Failure, Fitting, RealError, Started, excerpt, fit, launch, likeness, verdict};

/// The number of simulated runs that a real one is compared with.
const SEEDS: u64 = 8;

/// The state of an experiment.
#[derive(Clone, Copy, Debug)]
pub enum Progress {
    /// The brokers are starting.
    Starting,
    /// The run is at the first time, and planned to last until the second.
    Running(Time, Time),
}

/// A scenario that is fit for real brokers, with its results in the simulator.
pub struct Experiment {
    /// The scenario, with written faults only.
    pub scenario: Scenario,
    /// The parts that were taken out of it, each with the reason.
    pub trimmed: Vec<String>,
    /// True if steps wait for the simulated state on the seeded scheduler too, as the narrow faults of a shrunk case need.
    pub waits_for_states: bool,
    /// The scenario with the faults that its nemesis drew, if it has one.
    drawn: Option<String>,
    /// With a nemesis, the number of the user's own faults, and the user's own parts among the trimmed ones.
    own: Option<(usize, Vec<String>)>,
    options: RunOptions,
    rehearsal: Rehearsal,
    other_seeds: Vec<RunRecord>,
}

impl Experiment {
    /// Fits the scenario and simulates it.
    ///
    /// # Errors
    /// [`RealError::Unfit`], [`RealError::TooLarge`], [`RealError::Run`].
    pub fn new(
        mut scenario: Scenario,
        options: RunOptions,
        mut fitting: Fitting,
    ) -> Result<Experiment, RealError> {
        let options = RunOptions { detail: Detail::Off, ..options };
        let simulation = |scenario: &Scenario, seed| {
            Run::new(scenario.clone(), RunOptions { seed, history: false, ..options.clone() })
        };
        let (mut drawn, mut own) = (None, None);
        if scenario.nemesis.is_some() {
            fitting.may_trim = true;
            let mut written = scenario.clone();
            let trimmed = fit(&mut written, fitting)?;
            own = Some((written.faults.len(), trimmed));

            drawn = simulation(&scenario, options.seed)?.finish(&mut |_| ())?.record.drawn_scenario;
            scenario = scenario.pinned(drawn.as_deref());
        }
        let trimmed = fit(&mut scenario, fitting)?;
        launch::admit(&scenario)?;

        let mut rehearsal = simulation(&scenario, options.seed)?.rehearse()?;
        let mut other_seeds = Vec::new();
        for offset in 1..SEEDS {
            other_seeds
                .push(simulation(&scenario, options.seed.wrapping_add(offset))?.finish(&mut |_| ())?.record);
        }

        for record in
            other_seeds.iter_mut().chain([&mut rehearsal.record]).filter(|it| it.verdict == Verdict::Fail)
        {
            let options = RunOptions { seed: record.seed, history: false, ..options.clone() };
            PreparedRun { scenario: scenario.clone(), engine: EngineKind::World, options }
                .excuse_kafka_bugs(record, &mut |_, _| ());
        }
        Ok(Experiment {
            scenario,
            trimmed,
            waits_for_states: false,
            drawn,
            own,
            options,
            rehearsal,
            other_seeds,
        })
    }

    /// Returns true if a real run checks this expectation, if it is one. It does not demand that something happens.
    pub fn checks(&self, failure: &Failure) -> Result<bool, RealError> {
        let Failure::Unmet(unmet) = failure else { return Ok(true) };
        let mut scenario = self.scenario.clone();
        verdict::lift_demands(&mut scenario.expect);
        let mut run = Run::new(scenario, self.options.clone())?;
        run.demands_violations = false;
        Ok(run.finish(&mut |_| ())?.record.expectations.iter().any(|it| it.id == unmet.id))
    }

    /// The simulated runs, the one with the real run's seed first.
    pub fn simulated(&self) -> impl Iterator<Item = &RunRecord> + Clone {
        [&self.rehearsal.record].into_iter().chain(&self.other_seeds)
    }

    /// Runs the scenario on the chain's cluster, or a new one. The caller fills in the record's `wall_ns` and `commit`.
    ///
    /// # Errors
    /// [`RealError`]. A violation is no error.
    pub fn run(
        &self,
        launcher: &Launcher,
        chain: &mut Chain,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<Finished, RealError> {
        let mut clusters = self.scenario.split();
        for (cluster, layout) in clusters.iter_mut().zip(&self.rehearsal.layouts) {
            verdict::lift_demands(&mut cluster.expect);
            if launcher.software.is_kafka() {
                place_replicas(cluster, layout);
            }
        }
        let mut scenario = Scenario::reunited(clusters);

        progress(Progress::Starting);
        let started =
            launch::start(launcher, chain, &mut scenario, self.options.seed, &self.rehearsal.layouts)?;
        let real = started.for_run(self.gates(launcher, started.status().is_seeded));
        let mut run = Run::new(scenario, RunOptions { real: Some(real), ..self.options.clone() })?;
        run.asked_faults = self.own.as_ref().map(|(faults, _)| *faults);
        run.left_out.extend(self.skipped());
        run.left_out.extend(started.reservation.clone());

        run.collect_failures();
        run.run_until(run.warm())?;
        if let Some((_, why)) = run
            .take_failures()
            .into_iter()
            .find(|(host, _)| run.scenario.each_cluster().any(|it| *host == it.cluster.own_name("operator")))
        {
            return Err(RealError::Setup(why));
        }
        let controller = run.active_controller();
        let planned = run.planned();
        let mut finished = run.finish(&mut |now| progress(Progress::Running(now, planned)))?;

        let status = started.status();
        if status.is_seeded {
            self.leave_trail(launcher, &started, &mut finished.record)?;
        }
        let mut plan_differences = likeness::fault_differences(&self.rehearsal.record, &finished.record);
        plan_differences.splice(..0, self.other_controller(controller));
        let real =
            RealRecord { not_judged: started.not_judged.clone(), plan_differences, ..RealRecord::default() };
        verdict::judge(self, launcher, &status, real, &mut finished.record);
        finished.record.drawn_scenario.clone_from(&self.drawn);

        match (finished.record.has_held(), &launcher.report) {
            (true, _) if status.bug_damage.is_empty() => chain.keep(started),
            (false, Some(report)) => excerpt::write(report, &finished.record)?,
            _ => {}
        }
        Ok(finished)
    }

    /// Warns of the user's own parts that were trimmed. Nobody has asked for a random fault.
    fn skipped(&self) -> Vec<Reservation> {
        let own = self.own.as_ref().map_or(&self.trimmed, |(_, trimmed)| trimmed);
        let warn = |part| ReservationKind::FaultSkipped.because(format!("Trial left out {part}"));
        own.iter().map(warn).collect()
    }

    /// A fault on a named server means something else if another one leads the quorum.
    fn other_controller(&self, real: Option<NodeId>) -> Option<String> {
        let (simulated, real) = self.rehearsal.layouts[0].controller.zip(real)?;
        (simulated != real && !self.scenario.faults.is_empty())
            .then(|| format!("the first controller was node {real}; in the simulator, node {simulated}"))
    }

    /// Adds the trail to the report, and says so if it should have been the same as the one that it replaces.
    fn leave_trail(
        &self,
        launcher: &Launcher,
        started: &Started,
        record: &mut RunRecord,
    ) -> Result<(), RealError> {
        let Some(report) = &launcher.report else { return Ok(()) };
        let upgrade = launcher.upgrade.as_ref().map_or("", |next| next.release());
        let inputs = format!("{} {} {upgrade}", self.rehearsal.record.trace_hash, launcher.software.name());
        let trail = started.trail(inputs, record.trace_hash.clone())?;

        let remark = launcher.earlier.as_ref().and_then(|earlier| trail.remark_on(earlier));
        record.tell(remark.map(|what| ReservationKind::Observation.because(what)));
        Ok(trail.write(report)?)
    }

    fn gates(&self, launcher: &Launcher, is_seeded: bool) -> Gates {
        // Gates look at one cluster.
        let waits = self.waits_for_states && !self.scenario.has_several_clusters();
        if is_seeded && !waits && launcher.upgrade.is_none() {
            return Gates::default();
        }

        let mut gates = self.rehearsal.gates.clone();
        if !launcher.software.is_kafka() {
            gates.ignore_quorum();
        }
        if launcher.upgrade.is_some() {
            gates.demand_health(self.scenario.cluster.nodes);
        }
        gates
    }
}

/// Kafka places replicas at random, so a fault on a named broker would hit other partitions than in the rehearsal.
fn place_replicas(scenario: &mut Scenario, layout: &Layout) {
    let cluster = &scenario.cluster;
    let host =
        |node| (0..cluster.nodes).find(|it| cluster.node_id(*it) == node).map(|it| cluster.host_name(it));
    for topic in
        scenario.topics.iter_mut().map(|topic| topic.get_mut()).filter(|it| it.assignments.is_empty())
    {
        let placed = layout.placement.iter().filter(|(tp, _)| tp.topic.as_str() == topic.name);
        let lists = Vec::from_iter(
            placed.map(|(_, replicas)| Vec::from_iter(replicas.iter().copied().filter_map(host))),
        );
        // An admin step in the warm-up may have changed the topic.
        if lists.len() == topic.partitions as usize
            && lists.iter().all(|it| it.len() == topic.replication_factor as usize)
        {
            topic.assignments = lists;
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_runner::ReadScenario;

    use super::*;

    #[test]
    fn only_the_users_own_fault_is_missed() {
        let text = "duration = '9s'\ncluster.nodes = 3\nnemesis = { kinds = ['misdirected_write'], every = '1s' }\n\
                    fault = [{ at = '6s', transfer_leadership = { quorum = 'controller' } }]\n\
                    topic = [{ name = 't', partitions = 1, replication_factor = 3 }]\n\
                    workload = [{ kind = 'produce', topic = 't', rate = '1/s' }]";
        let scenario = Scenario::from_toml("s.toml", text).unwrap();
        let fitting = Fitting { insight: crate::insight(true, false), may_trim: false };
        let experiment = Experiment::new(scenario, RunOptions::default(), fitting).unwrap();

        assert!(experiment.trimmed.len() > 1, "{:?}", experiment.trimmed);
        let [skipped] = &experiment.skipped()[..] else { panic!("{:?}", experiment.skipped()) };
        assert!(skipped.what.contains("transfer_leadership at 6 s"), "{skipped:?}");
    }
}
