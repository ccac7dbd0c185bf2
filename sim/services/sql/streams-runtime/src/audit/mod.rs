//! Checks the results of queries.
//!
//! Instances only report the order of their work. The records, and which commits took effect, come from the
//! brokers' logs. At the end, a task that never fails repeats the committed work, and its results are compared
//! with the logs and with the instances' stores.
//!
//! Under at-least-once, a task must be just as exact until it has to process records again. From then on, a
//! note counts missing records, surplus records and wrong keys in stores, and `different_max` bounds their
//! sum. A record with another value is both missing and surplus. With `acks=all`, a task without stores may
//! never lose a record. In a task without windows or joins, only the keys of the repeated records may differ
//! in its stores. A query that fails or never catches up violates `liveness`.
//!
//! Answers from standbys are not compared, nor those of a task that missed input through compaction,
//! retention or `auto.offset.reset`. Where uncommitted rows depend on timing, as in a join, the last answer
//! that followed a commit is compared.

mod answers;
mod fold;
mod logs;
mod mishaps;
mod outputs;
mod stores;
#[cfg(test)]
mod tests;

use trial_coordinator::CONSUMER_OFFSETS;
use trial_node::view::BrokerView;
use trial_node::{Disk, DiskError, Offset, ProducerId, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_streams_operators::{Counts, KnownSchemas, Plan, Task};

use crate::journal::{Entry, Step, TenureId};
use crate::{Instance, PullStats, QueryNode, Settings, TaskId};

pub use crate::inputs::PartitionRecord;
use fold::Fold;
use logs::Logs;
pub use mishaps::{Input, Jump, Lateness, Mishaps, Stop};

/// A property of a query's results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Property {
    /// Output and tables equal the plan folded over the input.
    Result,
    /// Active stores equal their changelogs.
    Changelog,
    /// Standby stores equal active ones.
    Standby,
    /// A window has no second final result.
    FinalWindow,
}

impl From<Property> for trial_node::Property {
    fn from(property: Property) -> trial_node::Property {
        match property {
            Property::Result => crate::properties::RESULT,
            Property::Changelog => crate::properties::CHANGELOG,
            Property::Standby => crate::properties::STANDBY,
            Property::FinalWindow => crate::properties::FINAL_WINDOW,
        }
    }
}

/// The results of one application.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// `application.id`.
    pub application: String,
    /// The totals of the committed work.
    pub counts: Counts,
    /// The same for each task.
    pub tasks: SortedMap<TaskId, Counts>,
    /// The records committed to its sinks.
    pub outputs: u64,
    /// The records whose processing was not committed, and so had to be repeated.
    pub processed_again: u64,
    /// The differences from processing each record once.
    pub differences: Differences,
    /// The missing records that no repeat or setting accounts for.
    pub lost: u64,
    /// The keys that have all their records, but not in order.
    pub reordered_keys: u64,
    /// The session and sliding windows that got a second final result, as they do in Kafka Streams.
    pub reopened_windows: u64,
    /// True if it left committed input unread, as a query may that stops early.
    pub is_behind: bool,
    /// The committed inputs that it went past, as a reset or a removal allows.
    pub passed_over: Vec<(TopicPartition, Vec<Offset>)>,
    /// Each time that a task became active.
    pub restorations: Vec<Restoration>,
    /// The first record that was skipped for an error.
    pub first_error: Option<String>,
    /// A result that a function could not compute.
    pub first_failure: Option<String>,
    /// The inputs behind its dropped records and its failure.
    pub mishaps: Mishaps,
    /// The reason why the results could not be compared.
    pub unchecked: Option<&'static str>,
    /// The violations, each with its evidence.
    pub violations: Vec<(Property, String)>,
}

/// The differences between an application's results and the fold. A changed record is missing and surplus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Differences {
    /// The records that its sinks and repartition topics lack.
    pub missing: u64,
    /// The records that they have too often, or should not have.
    pub surplus: u64,
    /// The entries that differ in its stores and changelogs.
    pub entries: u64,
}

impl Differences {
    /// Adds them up.
    pub fn total(self) -> u64 {
        self.missing + self.surplus + self.entries
    }
}

/// The start of an active task.
#[derive(Clone, Debug)]
pub struct Restoration {
    /// The task.
    pub task: TaskId,
    /// The instance's name.
    pub instance: String,
    /// The time at which the task could process.
    pub at: Time,
    /// The time since it was assigned.
    pub took: Span,
    /// The changelog records that it read in that time.
    pub records: u64,
}

/// The state of a run at its end.
pub struct Ending<'a> {
    /// The instances whose processes run.
    pub instances: Vec<&'a Instance>,
    /// The results of the pull queries.
    pub pulls: Vec<&'a PullStats>,
    /// True if they have caught up and no transaction is open.
    pub drained: bool,
    /// True if no topic can have gained partitions.
    pub partitions_fixed: bool,
    /// Tells whether retention or compaction may have removed a record.
    pub may_be_removed: &'a dyn Fn(&TopicPartition, Offset) -> bool,
}

/// Watches the queries of one run.
#[derive(Clone, Debug, Default)]
pub struct Audit {
    logs: Logs,
    accounts: Vec<Account>,
    outcomes: Vec<Outcome>,
}

/// Everything that the instances of one application have reported.
#[derive(Clone, Debug)]
struct Account {
    plan: Plan,
    settings: Settings,
    producers: SortedSet<ProducerId>,
    schemas: KnownSchemas,
    tenures: SortedMap<TenureId, TenureAccount>,
}

#[derive(Clone, Debug)]
struct TenureAccount {
    task: TaskId,
    since: Time,
    cache_bytes: usize,
    steps: Vec<Step>,
    times: mishaps::StepTimes,
}

impl Account {
    fn new_task(&self, sub_topology: usize, cache_bytes: usize) -> Task {
        let mut task = Task::new(&self.plan, sub_topology, cache_bytes);
        task.set_schemas(&self.schemas);
        task
    }
}

impl Audit {
    /// Adds an application, before the run starts.
    pub fn watch(&mut self, plan: &Plan, settings: &Settings) {
        let topics = plan.topics().iter().map(|topic| topic.name.as_str()).chain([CONSUMER_OFFSETS]);
        self.logs.0.extend(topics.map(|name| (name.to_owned(), SortedMap::new())));
        self.outcomes.push(Outcome { application: plan.application_id().to_owned(), ..Outcome::default() });
        self.accounts.push(Account {
            plan: plan.clone(),
            settings: settings.clone(),
            producers: (!settings.producer.idempotence).then_some(ProducerId::NONE).into_iter().collect(),
            schemas: KnownSchemas::default(),
            tenures: SortedMap::new(),
        });
    }

    /// Reads the records that a broker's last step committed.
    pub fn broker_stepped(&mut self, broker: &dyn BrokerView, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.logs.read(broker, disk)
    }

    /// Notes the work of a node's last step.
    pub fn node_stepped(&mut self, at: Time, node: &QueryNode) {
        for instance in
            node.instances().iter().filter(|it| it.journal.has_new_schemas || !it.journal.entries.is_empty())
        {
            let Instance { config, journal, .. } = instance;
            if let Some(index) =
                self.outcomes.iter().position(|it| it.application == config.plan.application_id())
            {
                for entry in &journal.entries {
                    self.note(at, index, &config.name, *entry);
                }
                if journal.has_new_schemas {
                    self.accounts[index].schemas.merge(instance.link.schemas());
                }
                for input in &journal.headers {
                    self.logs.set_headers(&config.plan, input);
                }
            }
        }
    }

    fn note(&mut self, at: Time, application: usize, instance: &str, entry: Entry) {
        let Account { producers, tenures, .. } = &mut self.accounts[application];
        match entry {
            Entry::Producer(id) => _ = producers.insert(id),
            Entry::Step(tenure, step) => {
                let tenure = tenures.get_mut(&tenure).expect("a task starts first");
                tenure.times.note(tenure.steps.len(), at);
                tenure.steps.push(step);
            }
            Entry::Started { tenure, task, cache_bytes, restored, took } => {
                let times = mishaps::StepTimes::default();
                tenures
                    .insert(tenure, TenureAccount { task, since: at, cache_bytes, steps: Vec::new(), times });
                let restoration =
                    Restoration { task, instance: instance.to_owned(), at, took, records: restored };
                self.outcomes[application].restorations.push(restoration);
            }
        }
    }

    /// Judges the run and completes the [`Audit::outcomes`].
    pub fn finish(&mut self, ending: &Ending<'_>) {
        for (account, outcome) in self.accounts.iter().zip(&mut self.outcomes) {
            let fold = Fold::run(account, &self.logs, ending, outcome);
            outcome.mishaps = mishaps::find(&fold, outcome);
            let of_fold = outcome.violations.len();
            outputs::compare(&fold, outcome);
            stores::compare(&fold, &ending.instances, outcome);
            let mut logs = account.plan.topics().iter().flat_map(|topic| self.logs.0[&topic.name].values());
            if logs.any(|log| log.recreated) {
                outcome.unchecked = Some("one of its topics was created again");
            }
            if outcome.unchecked.is_some() || !ending.drained {
                outcome.violations.truncate(if outcome.unchecked.is_some() { 0 } else { of_fold });
                (outcome.differences, outcome.reopened_windows) = (Differences::default(), 0);
            }
        }
    }

    /// Returns the applications' results, in the order in which they were added.
    pub fn outcomes(&self) -> &[Outcome] {
        &self.outcomes
    }

    /// Returns the schemas that any instance has read or written with.
    pub fn schemas(&self) -> KnownSchemas {
        let mut all = KnownSchemas::default();
        self.accounts.iter().for_each(|account| all.merge(&account.schemas));
        all
    }

    /// Lists every record that was committed to one of the plans' topics, by partition and offset.
    pub fn committed(&self, topic: &str) -> impl Iterator<Item = (i32, &PartitionRecord)> + use<'_> {
        self.logs.committed(topic).map(|(partition, written)| (partition, &written.record))
    }
}

/// Shows the start of a key or value as one line of text.
fn shown(bytes: Option<&[u8]>) -> String {
    const BYTES_MAX: usize = 120;
    bytes.map_or("null".to_owned(), |bytes| {
        bytes[..bytes.len().min(BYTES_MAX)].escape_ascii().to_string().replace("\\\"", "\"")
    })
}
