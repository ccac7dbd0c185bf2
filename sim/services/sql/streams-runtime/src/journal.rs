//! An instance's account of the order in which it worked. The audit takes the keys and values from the logs.

use trial_node::{Offset, ProducerId, Span};
use trial_streams_operators::{Header, Task, TopicId};

use crate::TaskId;
use crate::inputs::PartitionRecord;

/// Identifies the time for which a task is active on one instance without interruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TenureId(pub u64);

#[derive(Clone, Copy, Debug)]
pub(crate) enum Entry {
    /// The instance writes under this id.
    Producer(ProducerId),
    /// A task has restored its stores and starts to process.
    Started {
        tenure: TenureId,
        task: TaskId,
        cache_bytes: usize,
        restored: u64,
        took: Span,
    },
    Step(TenureId, Step),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    /// The task processed a record of its own partition.
    Input(TopicId, Offset),
    /// The time of the next step, in milliseconds since the epoch. Only a task that reads the clock has these.
    Clock(i64),
    /// The task emptied its cache for a commit.
    Flush,
}

/// The entries since the start of the node's current step, if anybody reads them.
#[derive(Clone, Debug)]
pub(crate) struct Journal {
    pub enabled: bool,
    pub entries: Vec<Entry>,
    pub has_new_schemas: bool,
    /// The headers that tasks have read, since a broker's view of its log has none.
    pub headers: Vec<InputHeaders>,
}

#[derive(Clone, Debug)]
pub(crate) struct InputHeaders {
    pub topic: TopicId,
    pub partition: i32,
    pub offset: Offset,
    pub headers: Box<[Header]>,
}

impl Journal {
    pub fn new(enabled: bool) -> Journal {
        Journal { enabled, entries: Vec::new(), has_new_schemas: false, headers: Vec::new() }
    }

    pub fn clear(&mut self) {
        self.entries.clear();
        self.has_new_schemas = false;
        self.headers.clear();
    }

    pub fn push_headers(&mut self, topic: TopicId, partition: i32, record: PartitionRecord) {
        if self.enabled && !record.headers.is_empty() {
            self.headers.push(InputHeaders {
                topic,
                partition,
                offset: record.offset,
                headers: record.headers,
            });
        }
    }

    /// Notes a step that `task` has taken at `wall_ms`.
    pub fn push_step(&mut self, tenure: TenureId, step: Step, task: &Task, wall_ms: i64) {
        if task.has_read_clock() {
            self.push(Entry::Step(tenure, Step::Clock(wall_ms)));
        }
        self.push(Entry::Step(tenure, step));
    }

    pub fn push(&mut self, entry: Entry) {
        if self.enabled {
            self.entries.push(entry);
        }
    }
}
