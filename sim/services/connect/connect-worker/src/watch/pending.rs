//! Finds what a group of workers still has to do.

use trial_node::{Pending, Symptom, TopicPartition};
use trial_service_api::{LogEnds, RunView};
use trial_sorted::SortedMap;

use super::WorkersWatch;
use crate::Herder;
use crate::store::{Job, State, TargetState};
use crate::task::Task;

type Ends = SortedMap<TopicPartition, LogEnds>;

impl WorkersWatch {
    /// Lists what has not recovered: first the workers themselves, and once they have, their connectors and tasks.
    pub fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        if self.are_real() {
            return self.real.pending(&self.hosts, run);
        }

        let healthy = self.herders(run, false);
        let of_workers: Vec<Pending> = healthy.iter().filter_map(|herder| of_worker(herder)).collect();
        let Some(newest) =
            healthy.iter().max_by_key(|herder| herder.configs().offset).filter(|_| of_workers.is_empty())
        else {
            return of_workers;
        };

        // A worker that is paused or cut off for good still has its tasks, but is no longer in the group.
        let mut all = self.herders(run, true);
        all.retain(|herder| herder.generation() == newest.generation());
        let is_placed = |job: &Job| all.iter().flat_map(|herder| herder.jobs()).any(|(own, _)| own == job);
        let unplaced = newest.configs().jobs().filter(|job| !is_placed(job)).map(|job| {
            let pending = Pending::new(Symptom::ServiceUnassigned, format!("{job} is on no worker"));
            if newest.is_delayed() {
                pending.because("the leader waits for scheduled.rebalance.max.delay.ms")
            } else {
                pending
            }
        });

        let ends = run.log_ends();
        let mut pending: Vec<Pending> = unplaced.collect();
        for herder in &healthy {
            pending.extend(herder.jobs().filter_map(|(job, state)| self.of_job(herder, job, state)));
            pending.extend(herder.tasks().filter_map(|task| of_task(herder, task, &ends)));
        }
        pending
    }

    fn of_job(&self, herder: &Herder, job: &Job, state: Option<State>) -> Option<Pending> {
        let host = &herder.config().host;
        let has_no_tasks =
            || herder.configs().connectors.get(job.connector()).is_some_and(|it| it.tasks_offset == 0);
        match state {
            None => {
                Some(Pending::new(Symptom::ServiceStarting, format!("{job} is still starting on {host}")))
            }
            Some(State::Failed) => {
                let failure = herder.auto_restart(job).and(self.failures.get(job))?;
                Some(
                    Pending::new(Symptom::ServiceFailed, format!("{job} failed on {host}"))
                        .because(&failure.error),
                )
            }
            Some(State::Running) if has_no_tasks() => {
                Some(Pending::new(Symptom::ServiceStarting, format!("{job} has made no tasks yet")))
            }
            Some(_) => None,
        }
    }
}

fn of_worker(herder: &Herder) -> Option<Pending> {
    let host = &herder.config().host;
    if let Some((refusal, holdup)) = herder.loading() {
        let pending = Pending::new(Symptom::ServiceStarting, format!("{host} is still reading its topics"));
        return Some(holdup.explain(refusal.into_iter().fold(pending, Pending::because)));
    }
    if let Some(holdup) = herder.rebalancing() {
        return Some(
            holdup.explain(Pending::new(Symptom::ServiceRebalancing, format!("{host} is still rebalancing"))),
        );
    }
    if let Some((what, error)) = herder.open_errand() {
        let pending = Pending::new(Symptom::ServiceStarting, format!("{host} still has to {what}"));
        return Some(error.into_iter().fold(pending, Pending::because));
    }

    let name = &herder.undeclared().first()?.name;
    Some(Pending::new(Symptom::ServiceStarting, format!("{host} does not know the connector {name} yet")))
}

fn of_task(herder: &Herder, task: &Task, ends: &Ends) -> Option<Pending> {
    let (id, host) = (task.id(), &herder.config().host);
    let is_running = matches!(task.state(), crate::task::TaskState::Running);
    if !is_running || herder.configs().target_state(&id.connector) != TargetState::Started {
        return None;
    }

    let mut positions = task.sink_positions().into_iter();
    match positions.find(|(tp, position)| Some(*position) < ends.get(tp).map(|end| end.high_watermark)) {
        Some((tp, _)) => {
            Some(Pending::new(Symptom::ServiceBehind, format!("task {id} is behind in {tp} on {host}")))
        }
        None => (!task.is_caught_up()).then(|| {
            Pending::new(Symptom::ServiceUncommitted, format!("task {id} has unfinished work on {host}"))
        }),
    }
}
