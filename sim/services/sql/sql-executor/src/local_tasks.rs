//! Runs the tasks of a push query in memory, so that it leaves no topic or group on the cluster.

use std::collections::VecDeque;

use trial_client::producer::partition_for_key;
use trial_streams_operators::{
    Emitted, KnownSchemas, PartitionCounts, Plan, Position, RecordError, Route, SourceRecord, Task, TopicKind,
};

use crate::Fetched;

/// One task per sub-topology and partition, as on a cluster. Each has its own stream time.
#[derive(Clone, Debug)]
pub(crate) struct LocalTasks {
    plan: Plan,
    counts: PartitionCounts,
    /// By sub-topology, then partition.
    tasks: Vec<Vec<Task>>,
    schemas: KnownSchemas,
    /// The records that tasks have written and nobody has read.
    emitted: Vec<Emitted>,
    repartitioned: VecDeque<Emitted>,
    /// The records for the plan's sink.
    pub results: Vec<Emitted>,
    /// The first result that a function could not compute.
    pub first_failure: Option<String>,
}

impl LocalTasks {
    pub fn new(plan: &Plan, counts: PartitionCounts) -> LocalTasks {
        let parts = counts.tasks.iter().enumerate();
        let tasks = parts.map(|(part, count)| vec![Task::new(plan, part, 0); *count as usize]).collect();
        let (schemas, emitted, repartitioned, results) = Default::default();
        LocalTasks {
            plan: plan.clone(),
            counts,
            tasks,
            schemas,
            emitted,
            repartitioned,
            results,
            first_failure: None,
        }
    }

    pub fn set_schemas(&mut self, schemas: &KnownSchemas) {
        if !self.schemas.is_same(schemas) {
            self.schemas = schemas.clone();
            self.tasks.iter_mut().flatten().for_each(|task| task.set_schemas(schemas));
        }
    }

    pub fn event_time(&self, fetched: &Fetched) -> i64 {
        let record = self.source_record(fetched);
        let reader = self.plan.sub_topologies().iter().position(|part| part.sources.contains(&record.topic));
        self.tasks[reader.expect("only the plan's sources are read")][0].timestamp_of(&record)
    }

    /// Processes a record and all that follows from it. An error reports the first thing that was skipped.
    pub fn process(&mut self, fetched: &Fetched, wall_ms: i64) -> Result<(), RecordError> {
        let mut result = self.deliver(&self.source_record(fetched), wall_ms);
        while let Some(next) = self.repartitioned.pop_front() {
            let partition = match next.route() {
                Route::Key(key) => partition_for_key(key, self.counts.topics[next.topic.0] as usize) as i32,
                Route::Partition(partition) => partition,
                Route::TaskPartition | Route::Any => 0,
            };
            result = result.and(self.deliver(
                &SourceRecord {
                    topic: next.topic,
                    position: Position { partition, offset: 0 },
                    key: next.key.as_deref(),
                    value: next.value.as_deref(),
                    timestamp: next.timestamp,
                    headers: &[],
                },
                wall_ms,
            ));
        }
        result
    }

    /// Counts the records that came after their window had closed.
    pub fn late(&self) -> u64 {
        self.tasks.iter().flatten().map(|task| task.counts().late).sum()
    }

    fn source_record<'a>(&self, fetched: &'a Fetched) -> SourceRecord<'a> {
        SourceRecord {
            topic: self.plan.topic_id(&fetched.tp.topic).expect("only the plan's sources are read"),
            position: Position { partition: fetched.tp.partition, offset: fetched.offset },
            key: fetched.key.as_deref(),
            value: fetched.value.as_deref(),
            timestamp: fetched.timestamp,
            headers: &fetched.headers,
        }
    }

    fn deliver(&mut self, record: &SourceRecord<'_>, wall_ms: i64) -> Result<(), RecordError> {
        let partition = record.position.partition as usize;
        let mut result = Ok(());
        for (part, tasks) in self.plan.sub_topologies().iter().zip(&mut self.tasks) {
            if part.sources.contains(&record.topic) {
                let task = &mut tasks[partition];
                task.set_clock(wall_ms);
                result = result.and(task.process(record, &mut self.emitted));
                if self.first_failure.is_none() {
                    self.first_failure = task.first_failure().map(str::to_owned);
                }
            }
        }

        for record in self.emitted.drain(..) {
            match self.plan.topic(record.topic).kind {
                TopicKind::External => self.results.push(record),
                TopicKind::Repartition => self.repartitioned.push_back(record),
                TopicKind::Changelog(_) => {}
            }
        }
        result
    }
}
