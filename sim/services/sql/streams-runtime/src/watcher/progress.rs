//! Tells how far each query is in its sources and repartition topics.

use trial_client::consumer::ResetPolicy;
use trial_node::Time;
use trial_service_api::{GroupProgress, RunView};

use crate::service::QueryDeployment;
use crate::{Instance, TaskRole};

pub(super) fn of_queries(queries: &QueryDeployment, run: &dyn RunView) -> Vec<GroupProgress> {
    let views = Vec::from_iter(run.processes().into_iter().flat_map(super::instances).map(Instance::view));
    let started = queries.entries().filter(|query| Time::ZERO + query.start.unwrap_or_default() <= run.now());

    let groups = started.flat_map(|query| &query.program.applications).map(|application| {
        let plan = &application.plan;
        let sources = plan.sub_topologies().iter().flat_map(|part| &part.sources);
        let tasks = views
            .iter()
            .filter(|view| view.application == plan.application_id())
            .flat_map(|view| &view.tasks);
        let inputs = tasks.filter(|task| task.role == TaskRole::Active).flat_map(|task| &task.inputs);

        GroupProgress {
            group: plan.application_id().to_owned(),
            topics: sources.map(|topic| plan.topic(*topic).name.clone()).collect(),
            starts_at_end: application.settings.consumer.reset_policy == ResetPolicy::Latest,
            positions: inputs.filter_map(|input| Some((input.tp.clone(), input.position?))).collect(),
        }
    });
    groups.collect()
}
