//! Starts and stops persistent queries. Each has one instance, in the session's own process.

use std::task::Poll;

use trial_sql_compiler::{Query, StatementTopic};
use trial_sql_executor::{CLIENT_ID, CatchUp, ExecError, LogEnd, internal_topics};
use trial_streams_operators::{PartitionCounts, Plan, TopicKind};
use trial_streams_runtime::{Instance, internal_topic, transactional_id};
use trial_workloads::App;

use super::SqlSession;
use crate::link::PATIENCE;
use crate::{PromptError, Uses};

impl SqlSession {
    /// Lists the id and the plan of each persistent query.
    pub(super) fn queries(&self) -> Vec<(&str, &Plan)> {
        self.plans.iter().map(|(id, plan)| (id.as_str(), plan)).collect()
    }

    /// Lists the ids of the queries that this session started.
    pub(super) fn own_queries(&self) -> Vec<String> {
        self.link.backend.executor().instances.keys().cloned().collect()
    }

    pub(super) fn owns(&self, id: &str) -> bool {
        self.link.backend.executor().instances.contains_key(id)
    }

    pub(super) fn start(
        &mut self,
        query: &Query,
        sink: Option<StatementTopic>,
        replaces: Option<String>,
    ) -> Result<(), PromptError> {
        let plan = Plan::clone(&query.plan);
        let sink = sink.map(|topic| self.topic_under_test(topic));
        let new = |name: &str| sink.as_ref().filter(|topic| topic.name == name).map(|topic| topic.partitions);
        let counts = plan.partition_counts(|name| self.link.cluster().partition_count(name).or(new(name)))?;
        let needs = self.needs(&plan)?;
        self.link.backend.check(&needs)?;

        let instance = self.link.backend.executor().config.instance(&plan, self.settings()?)?;
        if sink.is_none() && replaces.is_none() && query.creates_sink {
            self.warn_if_written(&query.sink.topic)?;
        }

        let is_new = replaces.is_none();
        match replaces {
            // The successor takes over the offsets and the changelogs.
            Some(id) if id == query.id && self.owns(&id) => {
                self.settle_unless_failed(&id)?;
                self.stop(&[id])?;
            }
            other => self.finish(other.as_slice())?,
        }

        sink.map_or(Ok(()), |topic| self.create_topic(&topic))?;
        self.create_internal_topics(&plan, &counts)?;
        self.start_under_test(&plan, is_new)?;
        self.link.work().instances.insert(query.id.clone(), instance);
        self.plans.insert(query.id.clone(), plan);
        if let Err(error) = self.link.catch_up(CatchUp::of_start(&query.id, &query.plan)) {
            if let Err(also) = self.terminate(std::slice::from_ref(&query.id)) {
                self.output.warn(&also.to_string());
            }
            return Err(error);
        }

        self.output.say(&format!("Started query {}, which writes to {}", query.id, query.sink.name));
        if let Some(caveat) = &query.caveat {
            self.output.warn(&format!("{}: {caveat}", query.sink.name));
        }
        Ok(())
    }

    pub(super) fn create_topic(&mut self, topic: &StatementTopic) -> Result<(), PromptError> {
        for note in self.link.create_topic(topic)? {
            self.output.warn(&note);
        }
        Ok(())
    }

    /// Creates the internal topics ahead of the instance, which could only repeat a request that a policy refuses.
    fn create_internal_topics(&mut self, plan: &Plan, counts: &PartitionCounts) -> Result<(), PromptError> {
        let settings = self.settings()?;
        let mut missing = Vec::new();
        for (topic, partitions) in plan.topics().iter().zip(&counts.topics) {
            if topic.kind != TopicKind::External && self.link.cluster().partition_count(&topic.name).is_none()
            {
                missing.push(internal_topic(topic, *partitions, &settings));
            }
        }

        let notes = self.link.backend.prepare_application(plan.application_id(), &missing);
        self.link.check_interrupt()?;
        for note in notes? {
            self.output.warn(&note);
        }
        Ok(())
    }

    /// Lists what a query's instance uses, apart from the topics that it creates or writes.
    fn needs(&self, plan: &Plan) -> Result<Uses, PromptError> {
        let sources = plan.sub_topologies().iter().flat_map(|part| &part.sources).map(|id| plan.topic(*id));
        let external = sources.filter(|topic| topic.kind == TopicKind::External);
        let transactional_id = self.settings()?.exactly_once.then(|| transactional_id(plan, CLIENT_ID));
        Ok(Uses {
            read: external.map(|topic| topic.name.clone()).collect(),
            groups: vec![plan.application_id().to_owned()],
            transactional_ids: Vec::from_iter(transactional_id),
        })
    }

    fn warn_if_written(&mut self, topic: &str) -> Result<(), PromptError> {
        let end = self.link.cluster().end_of(topic, LogEnd::Latest);
        if self.link.offsets(&[end])?.values().any(|end| end.0 > 0) {
            self.output.warn(&format!(
                "the topic `{topic}` has been written before; the query adds its output to that"
            ));
        }
        Ok(())
    }

    /// Lets queries process the records written so far, and terminates them.
    pub(super) fn finish(&mut self, ids: &[String]) -> Result<(), PromptError> {
        if let Some(id) = ids.iter().find(|id| self.plans.contains_key(*id) && !self.owns(id)) {
            let id = id.clone();
            let is_simulated = self.link.backend.is_simulated();
            return Err(if is_simulated { PromptError::NotOwned { id } } else { PromptError::Served { id } });
        }
        ids.iter().try_for_each(|id| self.settle_unless_failed(id))?;
        self.warn_of_skipped_records();
        self.terminate(ids)?;
        for id in ids {
            self.output.say(&format!("Terminated query {id}"));
        }
        Ok(())
    }

    /// Waits for these queries, each after those that feed it.
    pub(super) fn settle(&mut self, ids: &[String]) -> Result<(), PromptError> {
        let queries = CatchUp::of_queries(&self.queries(), ids);
        self.link.catch_up(queries)
    }

    /// Waits for a query, and only warns if it has failed. Ctrl-C at a prompt cuts the wait short.
    pub(super) fn settle_unless_failed(&mut self, id: &str) -> Result<(), PromptError> {
        match self.settle(&[id.to_owned()]) {
            Err(PromptError::Interrupted) if self.is_attended => Ok(()),
            Err(error @ PromptError::Exec(ExecError::QueryFailed { .. } | ExecError::Stuck { .. })) => {
                self.output.warn(&error.to_string());
                Ok(())
            }
            other => other,
        }
    }

    /// Stops the session's own queries, and deletes what their instances have created.
    pub(super) fn terminate(&mut self, ids: &[String]) -> Result<(), PromptError> {
        let plans: Vec<Plan> = ids.iter().filter_map(|id| self.plans.remove(id)).collect();
        if plans.is_empty() {
            return Ok(());
        }

        let groups: Vec<_> = plans.iter().map(|plan| plan.application_id().to_owned()).collect();
        let stopped = self.stop(ids);
        let deleted = self.link.delete_topics(plans.iter().flat_map(internal_topics).collect());
        stopped.and(deleted).and(self.link.backend.delete_groups(&groups)).map_err(|error| {
            error.at(format!("the groups and internal topics of {} may remain", groups.join(", ")))
        })
    }

    fn stop(&mut self, ids: &[String]) -> Result<(), PromptError> {
        let now = self.link.backend.now();
        for (_, instance) in self.link.work().instances.iter_mut().filter(|(id, _)| ids.contains(id)) {
            instance.stop(now);
        }

        let stopped = self.link.block_on(|executor, _| {
            if ids.iter().filter_map(|id| executor.instances.get(id)).all(App::is_stopped) {
                Poll::Ready(Ok(()))
            } else if executor.now.mono < now.mono + PATIENCE {
                Poll::Pending
            } else {
                Poll::Ready(Err(ExecError::Stuck { action: "stop the query".to_owned(), patience: PATIENCE }))
            }
        });
        self.link.work().instances.retain(|id, _| !ids.contains(id));
        stopped
    }

    /// Tells once per query that it has skipped a record, and once that it could not compute a result.
    pub(super) fn warn_of_skipped_records(&mut self) {
        let (executor, others) = self.link.backend.executor_and_others();
        for (id, plan) in &self.plans {
            let instances = executor.instances_of(plan, &others);
            let views =
                Vec::from_iter(instances.into_iter().filter(|it| !it.is_stopped()).map(Instance::view));
            if let Some(failure) = views.iter().find_map(|view| view.first_failure.as_ref())
                && self.reported_failures.insert(id.clone())
            {
                self.output.warn_of_failure(&format!("query {id}"), failure);
            }
            if let Some(error) = views.iter().find_map(|view| view.first_error.as_ref())
                && self.reported.insert(id.clone())
            {
                self.output.warn(&format!("query {id} {error}; it skips such records"));
            }
        }
    }
}
