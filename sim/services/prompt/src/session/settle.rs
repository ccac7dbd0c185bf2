//! Waits for persistent queries to catch up, so that a SELECT sees the effect of every earlier INSERT.

use trial_node::{Offset, Span, TopicPartition};
use trial_query::{Instance, InstanceState, InstanceView, TaskRole};
use trial_sorted::{SortedMap, SortedSet};
use trial_streams::{PartitionCounts, Plan, TopicId};

use super::SqlSession;
use crate::PromptError;
use crate::link::PATIENCE;

/// The time between two looks at a query's instances.
const POLL_INTERVAL: Span = Span::from_millis(5);

type Offsets = SortedMap<TopicPartition, Offset>;

impl SqlSession {
    /// Waits for these queries, each after those that feed it.
    pub(super) fn settle(&mut self, ids: Vec<String>) -> Result<(), PromptError> {
        let mut seen = SortedSet::new();
        ids.iter().try_for_each(|id| self.settle_from_upstream(id, &mut seen))
    }

    /// Lists the queries that write to a topic.
    pub(super) fn writers_of(&self, topic: &str) -> Vec<String> {
        self.plans
            .iter()
            .filter(|(_, plan)| plan.output_topics().contains(&topic))
            .map(|(id, _)| id.clone())
            .collect()
    }

    /// Waits until a new query knows where it starts to read.
    pub(super) fn await_start(&mut self, id: &str) -> Result<(), PromptError> {
        self.watch(id, |_, views| {
            let mut inputs = views.iter().flat_map(|view| &view.tasks).flat_map(|task| &task.inputs);
            views.iter().all(|view| view.state == InstanceState::Running)
                && inputs.all(|input| input.position.is_some())
        })
    }

    fn settle_from_upstream(&mut self, id: &str, seen: &mut SortedSet<String>) -> Result<(), PromptError> {
        let Some(plan) = self.plans.get(id).filter(|_| seen.insert(id.to_owned())).cloned() else {
            return Ok(());
        };
        let counts = plan.partition_counts(|name| self.link.topics.get(name).copied());
        let counts =
            counts.map_err(|error| PromptError::QueryFailed { id: id.to_owned(), why: error.to_string() })?;
        let sources = sized(&plan, &counts, plan.sub_topologies().iter().flat_map(|part| &part.sources));
        for writer in Vec::from_iter(sources.iter().flat_map(|(topic, _)| self.writers_of(topic))) {
            self.settle_from_upstream(&writer, seen)?;
        }

        // In the middle of a scenario, its queries are shown as they are.
        if self.owns(id) || self.link.cluster.is_load_over() { self.settle_one(id, &sources) } else { Ok(()) }
    }

    /// Each round takes the records through one more repartition topic. Under load, the ends never stand still.
    fn settle_one(&mut self, id: &str, sources: &[(String, u32)]) -> Result<(), PromptError> {
        let mut reached = Offsets::new();
        for _ in sources {
            let ends = self.link.end_offsets(sources)?;
            if ends == reached {
                break;
            }
            self.watch(id, |_, views| {
                let positions = positions(views);
                ends.iter().all(|(tp, end)| positions.get(tp) >= Some(end))
            })?;
            self.await_commit(id)?;
            reached = ends;
        }
        Ok(())
    }

    fn await_commit(&mut self, id: &str) -> Result<(), PromptError> {
        let mut due = SortedMap::new();
        self.watch(id, |instances, views| {
            let waiting = instances.iter().zip(views).filter(|(instance, view)| {
                *due.entry(view.name.clone()).or_insert(instance.next_commit()) == instance.next_commit()
                    && view.uncommitted
            });
            waiting.count() == 0
        })
    }

    /// Runs until a query's instances are ready, or none is left. It fails if they make no progress.
    fn watch(
        &mut self,
        id: &str,
        mut is_ready: impl FnMut(&[&Instance], &[InstanceView]) -> bool,
    ) -> Result<(), PromptError> {
        let mut last_positions = Offsets::new();
        let mut moved_at = self.link.now();
        loop {
            let instances = self.link.cluster.instances(self.plans[id].application_id());
            let views: Vec<_> = instances.iter().map(|instance| instance.view()).collect();
            for view in &views {
                if let InstanceState::Failed(why) = &view.state {
                    return Err(PromptError::QueryFailed { id: id.to_owned(), why: why.clone() });
                }
            }
            if views.iter().all(|view| view.state == InstanceState::Stopped) || is_ready(&instances, &views) {
                return Ok(());
            }

            let positions = positions(&views);
            if positions != last_positions {
                last_positions = positions;
                moved_at = self.link.now();
            } else if moved_at + PATIENCE < self.link.now() {
                let awaits_commit = |(instance, view): (&&Instance, &InstanceView)| {
                    view.uncommitted && instance.next_commit() > self.link.now()
                };
                return Err(if instances.iter().zip(&views).any(awaits_commit) {
                    PromptError::RareCommits { id: id.to_owned() }
                } else {
                    PromptError::stuck(
                        format!("run query {id}"),
                        views.iter().find_map(|it| it.registry_trouble.as_deref()),
                    )
                });
            }

            self.wait(POLL_INTERVAL)?;
        }
    }
}

/// Pairs the names of a plan's topics with their partition counts.
pub(super) fn sized<'a>(
    plan: &Plan,
    counts: &PartitionCounts,
    topics: impl Iterator<Item = &'a TopicId>,
) -> Vec<(String, u32)> {
    topics.map(|topic| (plan.topic(*topic).name.clone(), counts.topics[topic.0])).collect()
}

/// Returns the next offset that the active tasks will process in each of their inputs.
pub fn positions(views: &[InstanceView]) -> Offsets {
    let active = views.iter().flat_map(|view| &view.tasks).filter(|task| task.role == TaskRole::Active);
    active
        .flat_map(|task| &task.inputs)
        .filter_map(|input| Some((input.tp.clone(), input.position?)))
        .collect()
}
