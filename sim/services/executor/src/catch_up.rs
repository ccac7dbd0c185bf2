//! Lets persistent queries process what their topics hold, so that a pull query sees every earlier insert.

use std::collections::VecDeque;
use std::task::{Poll, ready};

use trial_node::{Span, Time};
use trial_prompt::positions;
use trial_query::InstanceState;
use trial_sql::Catalog;

use crate::node::{Calls, Engine, LogEnd, Offsets};

/// After this time, the pull query gets the rows as they are.
const WAIT_MAX: Span = Span::from_secs(10);

#[derive(Clone, Debug)]
pub(super) struct CatchUp {
    /// The ids of the queries to wait for, each after those that feed it.
    queries: VecDeque<String>,
    /// False if the rows come from the last query's store, so that its output need not be written.
    reads_output: bool,
    progress: Progress,
    deadline: Time,
}

/// The wait for one query. Each round takes the records through one more repartition topic.
#[derive(Clone, Debug, Default)]
struct Progress {
    rounds: usize,
    /// The ends of its inputs in the last round.
    ends: Offsets,
    stage: Stage,
    calls: Calls,
}

#[derive(Clone, Copy, Debug, Default)]
enum Stage {
    #[default]
    FindingEnds,
    Processing,
    /// Holds the time of the commit that it waits for.
    Committing(Time),
}

impl CatchUp {
    /// Waits for the queries that write to `topics`, directly or not.
    pub fn new(now: Time, catalog: &Catalog, topics: &[&str], reads_output: bool) -> CatchUp {
        let mut queries = VecDeque::new();
        add_writers(catalog, topics, &mut Vec::new(), &mut queries);
        CatchUp { queries, reads_output, progress: Progress::default(), deadline: now + WAIT_MAX }
    }

    pub fn poll(&mut self, engine: &mut Engine) -> Poll<()> {
        while let Some(id) = self.queries.front().filter(|_| engine.now.mono < self.deadline) {
            ready!(self.progress.poll(engine, id, self.reads_output || self.queries.len() > 1));
            self.queries.pop_front();
            self.progress = Progress::default();
        }
        Poll::Ready(())
    }
}

fn add_writers<'a>(
    catalog: &'a Catalog,
    topics: &[&str],
    seen: &mut Vec<&'a str>,
    order: &mut VecDeque<String>,
) {
    for query in catalog.queries().filter(|query| topics.contains(&query.sink.topic.as_str())) {
        if !seen.contains(&query.id.as_str()) {
            seen.push(&query.id);
            add_writers(catalog, &query.plan.input_topics(), seen, order);
            order.push_back(query.id.clone());
        }
    }
}

impl Progress {
    /// Is ready when the query has caught up, or never will.
    fn poll(&mut self, engine: &mut Engine, id: &str, needs_output: bool) -> Poll<()> {
        let Some(instance) = engine.queries.instance(id) else { return Poll::Ready(()) };
        let view = instance.view();
        match view.state {
            InstanceState::Failed(_) => return Poll::Ready(()),
            InstanceState::Running => {}
            _ => return Poll::Pending,
        }
        let plan = instance.plan();
        let Ok(counts) = plan.partition_counts(|name| engine.cluster.partition_count(name)) else {
            return Poll::Ready(());
        };
        let inputs = Vec::from_iter(plan.sub_topologies().iter().flat_map(|part| &part.sources));
        let reached = positions(std::slice::from_ref(&view));

        loop {
            self.stage = match self.stage {
                Stage::FindingEnds if self.rounds == inputs.len() => return Poll::Ready(()),
                Stage::FindingEnds => {
                    let topics = inputs
                        .iter()
                        .map(|id| (plan.topic(**id).name.as_str(), counts.topics[id.0], LogEnd::Latest));
                    match ready!(engine.cluster.offsets(engine.now, &mut self.calls, topics)) {
                        Ok(ends) if ends != self.ends => self.ends = ends,
                        _ => return Poll::Ready(()),
                    }
                    self.rounds += 1;
                    Stage::Processing
                }
                Stage::Processing if self.ends.iter().any(|(tp, end)| reached.get(tp) < Some(end)) => {
                    return Poll::Pending;
                }
                Stage::Processing if self.rounds == inputs.len() && !needs_output => return Poll::Ready(()),
                Stage::Processing => Stage::Committing(instance.next_commit()),
                Stage::Committing(due) if view.uncommitted && instance.next_commit() == due => {
                    return Poll::Pending;
                }
                Stage::Committing(_) => Stage::FindingEnds,
            };
        }
    }
}
