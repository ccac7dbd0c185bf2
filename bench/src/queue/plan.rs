//! Gives the share group and the consumer group each a topic, a group and the configs that suit it.

use trial_client::share::ShareConsumerConfig;
use trial_node::{KafkaVersion, OpenError};
use trial_reports::BenchSetting;
use trial_text::format::count;
use trial_workloads::{Keys, Pace};

use super::record::ContenderKind;
use super::work::Work;
use crate::load::{BenchTopic, Group, Load, Properties};
use crate::plan::{BenchPlan, BenchPlanError, BenchRequest, LoadOverrides};
use crate::settings;

/// The most jobs of one contender. The tally has a byte for each.
const JOBS_MAX: u64 = 100_000_000;
const ACKNOWLEDGEMENT_MODE: &str = "share.acknowledgement.mode";
/// The configs with which a small cluster can create `__share_group_state`.
const STATE_REPLICAS: [&str; 2] =
    ["share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr"];

/// A request that makes no comparison.
#[derive(Debug, thiserror::Error)]
pub enum QueuePlanError {
    /// The topics, the producer or the consumers cannot be planned.
    #[error(transparent)]
    Load(#[from] BenchPlanError),
    /// The version has no share groups.
    #[error("--kafka {}: share groups need Kafka 4.2 or later", .0.name())]
    TooOld(KafkaVersion),
    /// The rate and the duration make this many jobs.
    #[error("this makes {} jobs, but the limit is {}; lower --rate or --duration", count(*.0), count(JOBS_MAX))]
    TooManyJobs(u64),
    /// The user has chosen the way of acknowledging.
    #[error("{ACKNOWLEDGEMENT_MODE}: workers acknowledge each job by itself; remove this config")]
    AcknowledgementMode,
    /// A config of the share consumers is invalid.
    #[error("share consumers")]
    ShareConsumers(#[source] OpenError),
}

/// A comparison to run.
#[derive(Debug)]
pub struct QueuePlan {
    /// The jobs and the workers.
    pub work: Work,
    /// The cluster, and a load for each of [`QueuePlan::CONTENDERS`]. Its groups have the configs of plain consumers.
    pub bench: BenchPlan,
    /// The configs that only share consumers take.
    of_share: Properties,
}

impl QueuePlan {
    /// The contenders on Kafka, in the order of the loads.
    pub const CONTENDERS: [ContenderKind; 2] = [ContenderKind::ShareGroup, ContenderKind::ConsumerGroup];

    /// Plans a comparison. Unless the request sets the partitions, the share group has one, which all its workers
    /// share, and the consumer group has one for each worker.
    ///
    /// # Errors
    /// [`QueuePlanError`].
    pub fn new(
        work: Work,
        request: &BenchRequest,
        mut overrides: LoadOverrides,
    ) -> Result<QueuePlan, QueuePlanError> {
        let kafka = request.kafka.unwrap_or(KafkaVersion::NEWEST);
        if kafka < KafkaVersion::V4_2 {
            return Err(QueuePlanError::TooOld(kafka));
        }
        if work.jobs() > JOBS_MAX {
            return Err(QueuePlanError::TooManyJobs(work.jobs()));
        }
        if overrides.consumer.contains_key(ACKNOWLEDGEMENT_MODE) {
            return Err(QueuePlanError::AcknowledgementMode);
        }

        let mut bench = BenchPlan::of_flags(&BenchRequest { rate: Some(work.rate), ..request.clone() })?;
        bench.cluster.kafka = Some(kafka);
        if !request.is_real && request.brokers < 3 {
            for name in STATE_REPLICAS {
                bench.cluster.config.entry(name.to_owned()).or_insert_with(|| request.brokers.to_string());
            }
        }
        bench.loads = [("share", 1), ("consumer", work.workers)]
            .map(|(name, partitions)| {
                load(&work, &bench.loads[0], name, request.partitions.unwrap_or(partitions))
            })
            .into();

        // Without the limit, a broker locks whole batches for one worker, however few jobs it asks for.
        let mut of_share =
            properties([(ACKNOWLEDGEMENT_MODE, "explicit"), ("share.acquire.mode", "record_limit")]);
        of_share.extend(overrides.consumer.extract_if(.., |name, _| name.starts_with("share.")));
        bench.apply(&overrides)?;

        let plan = QueuePlan { work, bench, of_share };
        ShareConsumerConfig::from_properties(&plan.properties(ContenderKind::ShareGroup))
            .map_err(QueuePlanError::ShareConsumers)?;
        Ok(plan)
    }

    /// Returns a contender's load.
    pub fn load(&self, kind: ContenderKind) -> &Load {
        &self.bench.loads[usize::from(kind == ContenderKind::ConsumerGroup)]
    }

    /// Returns the configs of a contender's consumers.
    pub(crate) fn properties(&self, kind: ContenderKind) -> Properties {
        let group = &self.load(kind).groups[0];
        let mut config = group.config.clone();
        if kind == ContenderKind::ShareGroup {
            config.retain(|name, _| ShareConsumerConfig::has(name));
            config.extend(self.of_share.clone());
        } else {
            config.entry("auto.offset.reset".to_owned()).or_insert_with(|| "earliest".to_owned());
        }
        config.extend(group.id.clone().map(|id| ("group.id".to_owned(), id)));
        config
    }

    /// Lists the settings of the work and of Kafka's contenders.
    pub fn settings(&self) -> Vec<BenchSetting> {
        let Work {
            workers, prefetch, job_time, slow_jobs, slow_time, failures, poison, attempts, seed, ..
        } = self.work;
        let work = [
            ("workers", workers.to_string()),
            ("prefetch", prefetch.to_string()),
            ("job-time", job_time.in_words()),
            ("slow-jobs", slow_jobs.to_string()),
            ("slow-time", slow_time.in_words()),
            ("failures", failures.to_string()),
            ("poison", poison.to_string()),
            ("attempts", attempts.to_string()),
            ("seed", seed.to_string()),
        ];

        let load = &self.bench.loads[0];
        let mut topic = load.topics[0].config.clone();
        topic.insert("replication factor".to_owned(), load.topics[0].replication_factor.to_string());

        let mut all = Vec::new();
        settings::add(&mut all, "load", &properties(work), &[]);
        settings::add(&mut all, "broker", &self.bench.cluster.config, &[]);
        settings::add(&mut all, "topic", &topic, &[]);
        settings::add(&mut all, "producer", &load.producer, &settings::PRODUCER);
        for kind in QueuePlan::CONTENDERS {
            settings::add(&mut all, kind.name(), &self.properties(kind), &[]);
        }
        all
    }
}

/// Builds a contender's load, with the values and replicas of `like`.
fn load(work: &Work, like: &Load, name: &str, partitions: u32) -> Load {
    let name = format!("jobs-{name}");
    // Retention must not delete a backlog.
    let topic =
        BenchTopic { name: name.clone(), partitions, config: Properties::new(), ..like.topics[0].clone() };
    let config = properties([("max.poll.records", work.prefetch.to_string())]);
    Load {
        topics: vec![topic],
        producers: 1,
        pace: Pace::Steady(work.rate),
        keys: Keys::Unique,
        values: like.values.clone(),
        // RabbitMQ's publisher does not wait for more jobs either.
        producer: properties([("linger.ms", "0")]),
        transaction: None,
        headers: Vec::new(),
        stands_for: None,
        groups: vec![Group { id: Some(name.clone()), consumers: work.workers, config, ..Group::default() }],
        name,
    }
}

fn properties<V: Into<String>>(pairs: impl IntoIterator<Item = (&'static str, V)>) -> Properties {
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect()
}
