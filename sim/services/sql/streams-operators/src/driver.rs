//! Runs a whole plan in memory, like Kafka's `TopologyTestDriver`.

use std::collections::VecDeque;

use crate::{
    Emitted, Header, KnownSchemas, Plan, Position, Record, RecordError, SourceRecord, Task, TopicId,
};

/// Stops a plan that feeds itself forever.
const FOLLOW_UPS_MAX: usize = 1_000_000;

/// A plan with one partition per topic and no cluster. It commits after every record, and its clock shows the
/// timestamp of the last piped one.
#[derive(Clone, Debug)]
pub struct TopologyDriver {
    plan: Plan,
    tasks: Vec<Task>,
    topics: Vec<TopicState>,
    ready: ReadyTopics,
    output: Vec<Emitted>,
}

#[derive(Clone, Debug, Default)]
struct TopicState {
    readers: Vec<usize>,
    unread: VecDeque<Emitted>,
    next_offset: i64,
}

impl TopologyDriver {
    /// Starts a plan without a cache.
    pub fn new(plan: &Plan) -> Self {
        Self::with_cache(plan, 0)
    }

    /// Starts a plan with a cache for each task. It merges the updates that one record causes.
    pub fn with_cache(plan: &Plan, cache_bytes: usize) -> Self {
        let tasks =
            (0..plan.sub_topologies().len()).map(|index| Task::new(plan, index, cache_bytes)).collect();
        let mut topics = vec![TopicState::default(); plan.topics().len()];
        for (index, part) in plan.sub_topologies().iter().enumerate() {
            for topic in &part.sources {
                topics[topic.0].readers.push(index);
            }
        }
        Self { plan: plan.clone(), tasks, topics, ready: ReadyTopics::default(), output: Vec::new() }
    }

    /// Sets the schemas for formats that use a registry.
    pub fn set_schemas(&mut self, schemas: &KnownSchemas) {
        self.tasks.iter_mut().for_each(|task| task.set_schemas(schemas));
    }

    /// Processes a record and everything that follows from it. An error reports the first thing that was skipped.
    pub fn pipe(
        &mut self,
        topic: &str,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        timestamp: i64,
    ) -> Result<(), RecordError> {
        self.pipe_with_headers(topic, key, value, timestamp, &[])
    }

    /// Like [`pipe`](Self::pipe), for a record with headers.
    pub fn pipe_with_headers(
        &mut self,
        topic: &str,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        timestamp: i64,
        headers: &[Header],
    ) -> Result<(), RecordError> {
        let source = self.plan.topic_id(topic).filter(|id| !self.topics[id.0].readers.is_empty());
        let source = source.ok_or_else(|| RecordError::NotASource { topic: topic.into() })?;
        for task in &mut self.tasks {
            task.set_clock(timestamp);
        }
        let mut result = self.deliver(source, key, value, timestamp, headers);
        for _ in 0..=FOLLOW_UPS_MAX {
            let Some(next) = self.next_unread() else { return result };
            result = result.and(self.deliver(
                next.topic,
                next.key.as_deref(),
                next.value.as_deref(),
                next.timestamp,
                next.headers.as_deref().unwrap_or_default(),
            ));
        }
        while self.next_unread().is_some() {}
        Err(RecordError::Endless { limit: FOLLOW_UPS_MAX })
    }

    /// Takes the records written to all topics, internal ones included, in order.
    pub fn take_output(&mut self) -> Vec<Emitted> {
        std::mem::take(&mut self.output)
    }

    /// Takes the records written to one topic.
    pub fn read(&mut self, topic: &str) -> Vec<Emitted> {
        let topic = self.plan.topic_id(topic);
        self.output.extract_if(.., |record| Some(record.topic) == topic).collect()
    }

    /// Lists the rows of a store; none if the plan has no queryable store of this name.
    pub fn scan(&self, store: &str) -> Vec<Record> {
        self.plan
            .store_id(store)
            .map(|id| self.tasks[self.plan.store(id).sub_topology].scan(id))
            .unwrap_or_default()
    }

    /// Lists the task of each sub-topology.
    pub fn tasks(&self) -> &[Task] {
        &self.tasks
    }

    /// Gives access to the tasks, for example to restore them.
    pub fn tasks_mut(&mut self) -> &mut [Task] {
        &mut self.tasks
    }

    fn deliver(
        &mut self,
        topic: TopicId,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        timestamp: i64,
        headers: &[Header],
    ) -> Result<(), RecordError> {
        let state = &mut self.topics[topic.0];
        let position = Position { partition: 0, offset: state.next_offset };
        let record = SourceRecord { topic, position, key, value, timestamp, headers };
        state.next_offset += 1;
        let first_new = self.output.len();
        let mut result = Ok(());
        for &reader in &state.readers {
            let task = &mut self.tasks[reader];
            result = result.and(task.process(&record, &mut self.output)).and(task.flush(&mut self.output));
        }
        for record in &self.output[first_new..] {
            let state = &mut self.topics[record.topic.0];
            if !state.readers.is_empty() {
                if state.unread.is_empty() {
                    self.ready.push(record);
                }
                state.unread.push_back(record.clone());
            }
        }
        result
    }

    fn next_unread(&mut self) -> Option<Emitted> {
        let unread = &mut self.topics[self.ready.pop()?.0].unread;
        let record = unread.pop_front();
        if let Some(head) = unread.front() {
            self.ready.push(head);
        }
        record
    }
}

/// A binary heap of topics by the timestamp of their first unread record.
///
/// Ties are common and decide the results of joins. This textbook heap breaks them as Kafka's driver does;
/// `BinaryHeap` does not.
#[derive(Clone, Debug, Default)]
struct ReadyTopics(Vec<(i64, TopicId)>);

impl ReadyTopics {
    fn push(&mut self, head: &Emitted) {
        let heap = &mut self.0;
        let mut index = heap.len();
        heap.push((head.timestamp, head.topic));
        while index > 0 && heap[index].0 < heap[(index - 1) / 2].0 {
            heap.swap(index, (index - 1) / 2);
            index = (index - 1) / 2;
        }
    }

    fn pop(&mut self) -> Option<TopicId> {
        let heap = &mut self.0;
        let (_, topic) = (!heap.is_empty()).then(|| heap.swap_remove(0))?;
        let mut index = 0;
        while let Some(child) = (2 * index + 1..heap.len()).take(2).min_by_key(|&child| heap[child].0)
            && heap[child].0 < heap[index].0
        {
            heap.swap(index, child);
            index = child;
        }
        Some(topic)
    }
}
