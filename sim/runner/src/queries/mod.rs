//! Waits for a scenario's queries to catch up, and hands their audit to the checkers.

pub(crate) mod figures;
mod results;
mod rows;
mod suspects;

use std::collections::{BTreeMap, BTreeSet};

use trial_client::AssignedPartition;
use trial_node::{Offset, Pending, Symptom, TopicPartition};
use trial_query::audit::{Audit, Ending};
use trial_query::{Instance, InstanceView, Role, State};
use trial_scenarios::{Application, Scenario};
use trial_world::{Engine, HostId};

use crate::member::Member;
use crate::run::Run;

type Ends = BTreeMap<TopicPartition, (Offset, Offset)>;

/// Returns the audit for a scenario that has queries.
pub(crate) fn audit(scenario: &Scenario) -> Option<Box<Audit>> {
    let mut audit: Option<Box<Audit>> = None;
    scenario.applications().for_each(|it| audit.get_or_insert_default().watch(&it.plan, &it.settings));
    audit
}

/// Lists the instances whose processes run.
pub(crate) fn instances(world: &impl Engine<Member>) -> impl Iterator<Item = (HostId, &Instance)> {
    (0..world.host_count() as u32).map(HostId).flat_map(|host| {
        let instances = if let Some(Member::Query(node)) = world.node(host) { node.instances() } else { &[] };
        instances.iter().map(move |instance| (host, instance))
    })
}

impl<E: Engine<Member>> Run<E> {
    /// Leaves out the instances that a fault never lets go.
    fn healthy_instances(&self) -> impl Iterator<Item = &Instance> {
        instances(&self.world).filter(|(host, _)| !self.is_struck(*host)).map(|(_, instance)| instance)
    }

    /// Names what each application still has to do.
    pub(crate) fn unfinished_queries(&self, ends: &Ends) -> Vec<Pending> {
        let unfinished = self.scenario.applications().filter_map(|application| {
            let id = application.plan.application_id();
            let views = self.healthy_instances().map(Instance::view);
            let views =
                Vec::from_iter(views.filter(|view| view.application == id && view.state != State::Stopped));
            let failure = views.iter().find(|view| matches!(view.state, State::Failed(_)));
            let busy = failure.into_iter().chain(&views).find_map(|view| unfinished_at(view, ends));
            let pending = busy.or_else(|| unread_partition(application, &views, ends))?;
            Some(Pending { summary: format!("query {id} {}", pending.summary), ..pending })
        });
        unfinished.collect()
    }

    /// Compares the queries' results with their input. Most of that needs a run that has `drained`.
    pub(crate) fn check_queries(&mut self, drained: bool) {
        let Some(mut audit) = self.watch.queries.take() else { return };
        let may_be_removed = &|tp: &TopicPartition, offset| self.watch.checkers.may_be_removed(tp, offset);
        let partitions_fixed = self.outside.is_none()
            && self.scenario.admin.iter().all(|step| step.get_ref().add_partitions.is_empty());
        let clients = self.scenario.query_entries().flat_map(|query| query.pull_clients());
        audit.finish(&Ending {
            pulls: clients.filter_map(|(host, _)| self.pull_stats(&host)).collect(),
            instances: self.healthy_instances().collect(),
            drained,
            partitions_fixed,
            may_be_removed,
        });
        for outcome in audit.outcomes() {
            for (property, what) in &outcome.violations {
                let evidence = vec![format!("query {}: {what}", outcome.application)];
                self.watch.checkers.service_violated(self.world.now(), (*property).into(), evidence);
            }
        }
        self.watch.queries = Some(audit);
    }
}

fn unfinished_at(view: &InstanceView, ends: &Ends) -> Option<Pending> {
    let host = &view.name;
    let is_behind = |input: &&AssignedPartition| input.position < ends.get(&input.tp).map(|(end, _)| *end);
    Some(match &view.state {
        State::Failed(why) => Pending::new(Symptom::ServiceFailed, format!("failed on {host}")).because(why),
        State::Starting => {
            Pending::new(Symptom::ServiceStarting, format!("is still looking up its topics on {host}"))
        }
        State::Rebalancing => {
            Pending::new(Symptom::ServiceRebalancing, format!("is still rebalancing or restoring on {host}"))
        }
        _ if view.uncommitted => {
            Pending::new(Symptom::ServiceUncommitted, format!("has uncommitted work on {host}"))
        }
        _ => {
            let tp = &view.tasks.iter().flat_map(|task| &task.inputs).find(is_behind)?.tp;
            Pending::new(Symptom::ServiceBehind, format!("is behind in {tp} on {host}"))
        }
    })
}

fn unread_partition(
    Application { plan, .. }: &Application,
    views: &[InstanceView],
    ends: &Ends,
) -> Option<Pending> {
    let active = views.iter().flat_map(|view| &view.tasks).filter(|task| task.role == Role::Active);
    let read = BTreeSet::from_iter(active.flat_map(|task| &task.inputs).map(|input| &input.tp));
    let sources = plan.sub_topologies().iter().flat_map(|part| &part.sources);
    let sources = BTreeSet::from_iter(sources.map(|topic| plan.topic(*topic).name.as_str()));
    let unread = ends.keys().find(|tp| sources.contains(tp.topic.as_str()) && !read.contains(tp))?;
    (!views.is_empty())
        .then(|| Pending::new(Symptom::ServiceUnassigned, format!("has no active task for {unread}")))
}
