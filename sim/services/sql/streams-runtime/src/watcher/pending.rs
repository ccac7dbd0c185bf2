//! Finds what a persistent query still has to do.

use trial_node::{Offset, Pending, Symptom, TopicPartition};
use trial_service_api::{LogEnds, RunView};
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::AssignedPartition;

use crate::service::{Application, QueryEntry};
use crate::{Instance, InstanceState, InstanceView, TaskRole};

type Ends = SortedMap<TopicPartition, LogEnds>;

/// Names one thing. A failure comes first, because it explains why other instances wait.
pub(super) fn of_application(
    application: &Application,
    instances: &[&Instance],
    ends: &Ends,
) -> Option<Pending> {
    let id = application.plan.application_id();
    let own = instances.iter().filter(|instance| instance.plan().application_id() == id);
    let views = own.map(|instance| instance.view());
    let views = Vec::from_iter(views.filter(|view| view.state != InstanceState::Stopped));

    let failure = views.iter().find(|view| matches!(view.state, InstanceState::Failed(_)));
    let busy = failure.into_iter().chain(&views).find_map(|view| of_instance(view, ends));
    let pending = busy.or_else(|| unread_partition(application, &views, ends))?;
    // An input tells the hosts of this query from those of the others.
    let partition = sources(application).first().map(|topic| TopicPartition::new((*topic).to_owned(), 0));
    Some(Pending { summary: format!("query {id} {}", pending.summary), partition, ..pending })
}

/// Names an input that waits for a query whose instances are all out of service.
pub(super) fn abandoned(query: &QueryEntry, run: &dyn RunView) -> Option<Pending> {
    run.absence(&Vec::from_iter(query.servers())).filter(|_| query.stop.is_none())?;

    let ends = run.record_ends();
    let committed = run.committed_offsets();
    query.program.applications.iter().find_map(|application| {
        let id = application.plan.application_id();
        let sources = sources(application);
        let (unread, _) = ends.iter().find(|(tp, end)| {
            let offset = committed.get(&(id.to_owned(), (*tp).clone())).copied().unwrap_or(Offset::ZERO);
            sources.contains(tp.topic.as_str()) && offset < **end
        })?;
        Some(Pending::new(Symptom::ServiceUnassigned, format!("query {id} has no active task for {unread}")))
    })
}

fn of_instance(view: &InstanceView, ends: &Ends) -> Option<Pending> {
    let host = &view.name;
    let is_behind =
        |input: &&AssignedPartition| input.position < ends.get(&input.tp).map(|end| end.high_watermark);

    Some(match &view.state {
        InstanceState::Failed(why) => {
            Pending::new(Symptom::ServiceFailed, format!("failed on {host}")).because(why)
        }
        _ if view.registry_trouble.is_some() => {
            Pending::new(Symptom::ServiceBehind, format!("is waiting for the schema registry on {host}"))
                .because(view.registry_trouble.as_deref().unwrap_or_default())
        }
        InstanceState::Starting => {
            Pending::new(Symptom::ServiceStarting, format!("is still looking up its topics on {host}"))
        }
        InstanceState::Rebalancing => {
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

fn unread_partition(application: &Application, views: &[InstanceView], ends: &Ends) -> Option<Pending> {
    let active = views.iter().flat_map(|view| &view.tasks).filter(|task| task.role == TaskRole::Active);
    let read = SortedSet::from_iter(active.flat_map(|task| &task.inputs).map(|input| &input.tp));
    let sources = sources(application);

    let unread = ends.keys().find(|tp| sources.contains(tp.topic.as_str()) && !read.contains(tp))?;
    (!views.is_empty())
        .then(|| Pending::new(Symptom::ServiceUnassigned, format!("has no active task for {unread}")))
}

fn sources(Application { plan, .. }: &Application) -> SortedSet<&str> {
    let sources = plan.sub_topologies().iter().flat_map(|part| &part.sources);
    sources.map(|topic| plan.topic(*topic).name.as_str()).collect()
}
