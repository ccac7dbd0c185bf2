//! Lets persistent queries process what their topics hold, so that a SELECT sees the effect of every earlier INSERT.

use std::collections::VecDeque;
use std::task::{Poll, ready};

use trial_kit::wait::{Calls, Offsets};
use trial_node::Time;
use trial_sorted::SortedMap;
use trial_streams_operators::Plan;
use trial_streams_runtime::{Instance, InstanceState, InstanceView, TaskRole};

use crate::{ExecError, Executor, TopicEnd};

/// The wait for some persistent queries, each after those that feed it.
#[derive(Clone, Debug, Default)]
pub struct CatchUp {
    queries: VecDeque<QueryWait>,
}

/// The wait for one query. Each round takes the records through one more repartition topic. The rounds are counted,
/// because under load the ends never stand still.
#[derive(Clone, Debug)]
struct QueryWait {
    id: String,
    plan: Plan,
    /// False if the rows come from its store, so that its output need not be committed.
    needs_output: bool,
    stage: Stage,
    rounds: usize,
    /// The ends of its inputs in the last round.
    ends: Offsets,
    reached: Offsets,
    /// The last time at which `reached` or the stage changed.
    moved_at: Option<Time>,
}

#[derive(Clone, Debug)]
enum Stage {
    Starting,
    FindingEnds(Calls),
    Processing,
    /// Holds the time of the commit that it waits for, by the instance's process.
    Committing(SortedMap<String, Time>),
}

impl CatchUp {
    /// Waits for those of `all` queries that have these ids.
    pub fn of_queries(all: &[(&str, &Plan)], ids: &[String]) -> CatchUp {
        let mut catch_up = CatchUp::default();
        catch_up.add(all, &|id, _| ids.iter().any(|wanted| wanted == id), &mut Vec::new());
        catch_up
    }

    /// Waits for those of `all` queries that write to these topics.
    pub fn of_writers(all: &[(&str, &Plan)], topics: &[&str]) -> CatchUp {
        let mut catch_up = CatchUp::default();
        catch_up.add(all, &|_, plan| writes_to(plan, topics), &mut Vec::new());
        catch_up
    }

    /// Waits only until a new query knows where it starts to read.
    pub fn of_start(id: &str, plan: &Plan) -> CatchUp {
        CatchUp { queries: [QueryWait::new(id, plan, Stage::Starting)].into() }
    }

    /// Leaves out the last query's last commit, for a caller that reads its store and not its output.
    pub fn for_store(mut self) -> CatchUp {
        if let Some(last) = self.queries.back_mut() {
            last.needs_output = false;
        }
        self
    }

    /// Goes on waiting. A query without an instance in the executor or among `others` is passed over.
    ///
    /// # Errors
    /// If a query has failed or is stuck. The next call goes on with the next query.
    pub fn poll(&mut self, executor: &mut Executor, others: &[&Instance]) -> Poll<Result<(), ExecError>> {
        while let Some(query) = self.queries.front_mut() {
            let result = ready!(query.poll(executor, others));
            self.queries.pop_front();
            result?;
        }
        Poll::Ready(Ok(()))
    }

    fn add<'a>(
        &mut self,
        all: &[(&'a str, &Plan)],
        is_meant: &dyn Fn(&str, &Plan) -> bool,
        seen: &mut Vec<&'a str>,
    ) {
        for &(id, plan) in all {
            if is_meant(id, plan) && !seen.contains(&id) {
                seen.push(id);
                self.add(all, &|_, feeder| writes_to(feeder, &plan.input_topics()), seen);
                self.queries.push_back(QueryWait::new(id, plan, Stage::FindingEnds(Calls::default())));
            }
        }
    }
}

fn writes_to(plan: &Plan, topics: &[&str]) -> bool {
    plan.output_topics().iter().any(|topic| topics.contains(topic))
}

impl QueryWait {
    fn new(id: &str, plan: &Plan, stage: Stage) -> QueryWait {
        QueryWait {
            id: id.to_owned(),
            plan: plan.clone(),
            needs_output: true,
            stage,
            rounds: 0,
            ends: Offsets::new(),
            reached: Offsets::new(),
            moved_at: None,
        }
    }

    fn poll(&mut self, executor: &mut Executor, others: &[&Instance]) -> Poll<Result<(), ExecError>> {
        let failed = |why: String| ExecError::QueryFailed { id: self.id.clone(), why };
        let inputs = executor.cluster.inputs(&self.plan).map_err(|error| failed(error.to_string()))?;
        let views = Vec::from_iter(executor.instances_of(&self.plan, others).into_iter().map(Instance::view));
        for view in &views {
            if let InstanceState::Failed(why) = &view.state {
                return Poll::Ready(Err(failed(why.clone())));
            }
        }
        if views.iter().all(|view| view.state == InstanceState::Stopped) {
            return Poll::Ready(Ok(()));
        }

        if std::mem::replace(&mut self.reached, positions(&views)) != self.reached {
            self.moved_at = None;
        }
        let is_running = views.iter().any(|view| view.state == InstanceState::Running);
        if is_running && self.advance(executor, &inputs, &views)?.is_ready() {
            return Poll::Ready(Ok(()));
        }

        let now = executor.now.mono;
        let patience = executor.config.patience;
        if now <= *self.moved_at.get_or_insert(now) + patience {
            Poll::Pending
        } else if views.iter().any(|view| view.uncommitted && view.next_commit > now) {
            Poll::Ready(Err(ExecError::RareCommits { id: self.id.clone(), patience }))
        } else {
            let trouble = views.iter().find_map(|view| view.registry_trouble.as_deref());
            Poll::Ready(Err(ExecError::stuck(format!("run query {}", self.id), patience, trouble)))
        }
    }

    fn advance(
        &mut self,
        executor: &mut Executor,
        inputs: &[TopicEnd],
        views: &[InstanceView],
    ) -> Poll<Result<(), ExecError>> {
        loop {
            let is_last_round = self.rounds == inputs.len();
            self.stage = match &mut self.stage {
                Stage::Starting => {
                    let mut assigned =
                        views.iter().flat_map(|view| &view.tasks).flat_map(|task| &task.inputs);
                    if assigned.any(|input| input.position.is_none()) {
                        return Poll::Pending;
                    }
                    break;
                }

                Stage::FindingEnds(_) if is_last_round => break,
                Stage::FindingEnds(calls) => {
                    let ends = ready!(executor.cluster.offsets(executor.now, calls, inputs))?;
                    if ends == self.ends {
                        break;
                    }
                    self.ends = ends;
                    self.rounds += 1;
                    Stage::Processing
                }

                Stage::Processing if self.ends.iter().any(|(tp, end)| self.reached.get(tp) < Some(end)) => {
                    return Poll::Pending;
                }
                Stage::Processing if is_last_round && !self.needs_output => break,
                Stage::Processing => Stage::Committing(
                    views.iter().map(|view| (view.name.clone(), view.next_commit)).collect(),
                ),

                Stage::Committing(due) => {
                    if views
                        .iter()
                        .any(|view| view.uncommitted && due.get(&view.name) == Some(&view.next_commit))
                    {
                        return Poll::Pending;
                    }
                    Stage::FindingEnds(Calls::default())
                }
            };
            self.moved_at = None;
        }
        Poll::Ready(Ok(()))
    }
}

/// Returns the next offset that the active tasks will process in each of their inputs.
pub fn positions(views: &[InstanceView]) -> Offsets {
    let active = views.iter().flat_map(|view| &view.tasks).filter(|task| task.role == TaskRole::Active);
    active
        .flat_map(|task| &task.inputs)
        .filter_map(|input| Some((input.tp.clone(), input.position?)))
        .collect()
}
