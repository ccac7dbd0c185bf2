//! Plans a benchmark from flags, a list of topics, a scenario or OpenMessaging files.

mod configs;
mod error;
mod repeats;
mod request;
mod topics;
mod values;
mod wishes;

use std::path::Path;

use crate::openmessaging::Openmessaging;
use trial_client::producer::ProducerConfig;
use trial_node::Span;
use trial_reports::{Reservation, ReservationKind};
use trial_scenarios::corpus::{self, Contents};
use trial_scenarios::write::ClusterSpec;
use trial_scenarios::{Machine, Scenario};
use trial_sorted::SortedSet;
use trial_wire::Compression;
use trial_workloads::{Keys, Pace, Rate, WorkloadConfig};

use crate::amounts::is_too_fast;
use crate::load::{BenchTopic, Group, Load, Properties};
use crate::question::{BenchQuestion, Count};
use crate::scenario;
use crate::simulated::{EAGER_UPLOADS, SHORT_SEGMENT_BYTES, short_retention};
use configs::{check, drain, is_known, stream};

pub use configs::{is_consumer_config, is_producer_config};
pub use error::BenchPlanError;
pub use request::{BenchRequest, LoadOverrides, VALUE_BYTES_MAX, is_in_limits};
pub use values::ValueStyle;
pub use wishes::Wishes;

/// A benchmark to run, independent of how it was specified.
#[derive(Debug)]
pub struct BenchPlan {
    /// The loads. Topic and group names have no prefix until [`BenchPlan::rename`] adds one.
    pub loads: Vec<Load>,
    /// The kind of measurement.
    pub question: BenchQuestion,
    /// The record payloads, unless the notes describe them.
    pub contents: Vec<Contents>,
    /// The brokers, if they are simulated.
    pub cluster: ClusterSpec,
    /// A scenario's `[machine]` with its number of racks, if it names a type.
    pub machine: Option<(Machine, u32)>,
    /// Measurement time per run, if specified.
    pub measured: Option<Span>,
    /// The things that the load's file asks for, and that the benchmark may depart from.
    pub wishes: Wishes,
    /// The ways in which the load departs from its description.
    pub notes: Vec<Reservation>,
    /// The OpenMessaging driver name, if any, for the result files written in that format.
    pub driver: Option<String>,
}

impl BenchPlan {
    /// Takes the load from the request alone.
    ///
    /// # Errors
    /// [`BenchPlanError`].
    pub fn of_flags(request: &BenchRequest) -> Result<BenchPlan, BenchPlanError> {
        let contents = request.contents()?;
        let cluster = request.cluster();
        Ok(BenchPlan {
            loads: vec![request.load(&contents)],
            question: request.question(None),
            notes: Vec::new(),
            contents: vec![contents],
            cluster,
            machine: None,
            measured: request.duration,
            wishes: Wishes::default(),
            driver: None,
        })
    }

    /// Takes the loads from a scenario and ignores its faults. `named` is its path or name as the user typed it.
    ///
    /// # Errors
    /// [`BenchPlanError`].
    pub fn of_scenario(
        request: &BenchRequest,
        named: &str,
        scenario: &Scenario,
    ) -> Result<BenchPlan, BenchPlanError> {
        let size = request.only_size()?;
        let values = |bytes: u32| match &request.payload {
            Some(path) => corpus::read(path, size),
            None => Ok(Contents::built_in(bytes)),
        };
        let (mut loads, contents) = scenario::loads(scenario, values)
            .map_err(|error| BenchPlanError::Scenario(named.to_owned(), error))?;

        let own = |load: &Load| if let Pace::Steady(rate) = load.pace { rate.records_per_s() } else { 0.0 };
        let total: f64 = loads.iter().map(own).sum();
        for load in &mut loads {
            if !request.is_real && request.backlog.is_none() {
                for topic in &mut load.topics {
                    let given = std::mem::replace(&mut topic.config, short_retention());
                    topic.config.extend(given);
                }
            }
            if let Some(rate) = request.rate {
                let records = rate.records_per_1000_s() as f64 * own(load) / total;
                load.pace = Pace::Steady(Rate::per_1000_s((records.round() as u64).max(1)));
            }
            if matches!(load.pace, Pace::Steady(rate) if is_too_fast(rate)) {
                return Err(BenchPlanError::TooFast { scenario: named.to_owned(), load: load.name.clone() });
            }
        }

        let mut notes = Vec::new();
        if !scenario.faults.is_empty() {
            notes.push(ReservationKind::LoadAdapted.because(format!(
                "The scenario's faults were ignored; use `trial run {}` to inject them.",
                trial_reports::words::shell_word(named)
            )));
        }
        if scenario.node_configs().next().is_some() {
            let what = "The scenario's node_config and rolls were ignored; all brokers have cluster.config.";
            // A real cluster has its own brokers anyway.
            let kind =
                if request.is_real { ReservationKind::LoadAdapted } else { ReservationKind::SettingIgnored };
            notes.push(kind.because(what.to_owned()));
        }

        let racks = scenario.cluster.racks.iter().collect::<SortedSet<_>>().len() as u32;
        let mut config = trial_scenarios::properties(&scenario.cluster.config);
        config.extend(request.broker_config.clone());
        Ok(BenchPlan {
            loads,
            question: request.question(Some(BenchQuestion::Latency)),
            contents,
            cluster: ClusterSpec {
                kafka: request.kafka.or(scenario.cluster.kafka),
                controllers: scenario.cluster.controllers,
                combined: scenario.cluster.combined,
                object_store: object_store_speed(scenario),
                ..ClusterSpec::new(scenario.cluster.nodes, config)
            },
            machine: scenario.machine.kind.is_some().then(|| (scenario.machine.clone(), racks)),
            measured: request.duration,
            wishes: Wishes { measured: Some(scenario.duration), ..Wishes::default() },
            notes,
            driver: None,
        })
    }

    /// Takes the load and the question from a workload file and a driver file.
    ///
    /// # Errors
    /// [`BenchPlanError`].
    pub fn of_openmessaging(
        request: &BenchRequest,
        workload: &Path,
        driver: Option<&Path>,
    ) -> Result<BenchPlan, BenchPlanError> {
        let mut described = Openmessaging::read(workload, driver)?;
        if let Some(id) = &described.client_id {
            described.producer.insert("client.id".to_owned(), id.clone());
            described.consumer.insert("client.id".to_owned(), id.clone());
        }

        let real = request.is_real;
        let backlog = described.backlog.filter(|_| request.rate.is_none()).map(|backlog| backlog.bytes);
        let keeps = real || request.backlog.is_some() || backlog.is_some();
        let topic = |(name, partitions): &(String, u32)| {
            let mut config = if keeps { Properties::new() } else { short_retention() };
            config.extend(described.topic_config.clone());
            config.extend(described.real_topic_config.clone().into_iter().filter(|_| real));
            let replicas = described.replication_factor.map_or(3.min(request.brokers), u32::from);
            BenchTopic { name: name.clone(), partitions: *partitions, replication_factor: replicas, config }
        };
        let groups = (0..described.subscriptions_per_topic).map(|n| Group {
            id: Some(format!("sub-{n:03}")),
            consumers: described.consumers_per_subscription,
            config: described.consumer.clone(),
            processing_time: Span::ZERO,
        });

        let rate = request.rate.or(described.rate);
        let transaction = described.transaction_length(rate);
        let load = Load {
            name: described.name.clone(),
            topics: described.topics.iter().map(topic).collect(),
            producers: described.producers_per_topic,
            pace: rate.map_or(Pace::Unlimited, Pace::Steady),
            keys: described.keys,
            values: described.contents.corpus.clone(),
            producer: described.producer.clone(),
            transaction,
            headers: Vec::new(),
            stands_for: None,
            groups: groups.collect(),
        };

        let asked = match (described.backlog, described.rate) {
            (Some(backlog), Some(rate)) => {
                let bytes_per_s =
                    u128::from(rate.records_in(Span::from_secs(1))) * u128::from(described.value_bytes);
                let seconds = u128::from(backlog.bytes).div_ceil(bytes_per_s.max(1));
                BenchQuestion::Backlog { after: Span::from_secs(u64::try_from(seconds).unwrap_or(u64::MAX)) }
            }
            (_, Some(_)) => BenchQuestion::Latency,
            (_, None) => BenchQuestion::HighestRate { p99: None },
        };

        let wishes = Wishes {
            warmup: described.warmup,
            measured: described.measured,
            rate_is_ceiling: request.rate.is_none(),
        };
        let notes = adapted(described.notes(real, transaction));
        Ok(BenchPlan {
            loads: vec![load],
            question: request.question(Some(asked)),
            contents: vec![described.contents],
            cluster: request.cluster(),
            machine: None,
            // Ignore the file's duration when simulating: a longer run costs real time and does not improve
            // steady results.
            measured: request.duration.or(described.measured.filter(|_| real)),
            wishes,
            notes,
            driver: Some(described.driver),
        })
    }

    /// Applies the overrides, and checks the clients' configs.
    ///
    /// # Errors
    /// [`BenchPlanError`].
    pub fn apply(&mut self, overrides: &LoadOverrides) -> Result<(), BenchPlanError> {
        for load in &mut self.loads {
            load.headers.clone_from(&overrides.headers);
            load.producer.extend(overrides.producer.clone());
            for topic in &mut load.topics {
                topic.replication_factor = overrides.replication_factor.unwrap_or(topic.replication_factor);
                topic.config.extend(overrides.topic.clone());
            }
            for group in &mut load.groups {
                group.config.extend(overrides.consumer.clone());
            }
            check(load)?;
        }

        self.check_back_pressure()?;
        self.avoid_repeats()
    }

    /// Returns true if a search for the highest rate needs only the size of each value. Compression, keys and the
    /// configs of topics and brokers can depend on the bytes themselves, and large values change how batches fill.
    pub fn counts_only_bytes(&self) -> bool {
        let is_plain = |load: &Load| {
            let bytes = load.values.value(0).len();
            let producer = ProducerConfig::from_properties(&load.producer);
            producer.is_ok_and(|it| it.compression.codec == Compression::None && bytes <= it.batch_size / 4)
                && load.keys == Keys::None
                && load.transaction.is_none()
                && (0..load.values.len() as u64).all(|n| load.values.value(n).len() == bytes)
                && load.topics.iter().all(|topic| topic.config == short_retention())
        };
        let has_acks = |load: &Load| load.producer.get("acks").is_none_or(|acks| acks != "0");

        // Millions of records are usual for Kafka's own tools, whatever their codec.
        if matches!(self.question, BenchQuestion::Count(_)) {
            return self.cluster.config.is_empty() && self.loads.iter().all(|load| load.keys == Keys::None);
        }

        matches!(self.question, BenchQuestion::HighestRate { .. })
            && self.cluster.config.is_empty()
            && matches!(&self.loads[..], [load] if is_plain(load) && has_acks(load))
    }

    /// Estimates the time for which the load writes, if each run takes `each` and an unthrottled one has `bytes_per_s`.
    pub fn writing_time(&self, each: Span, bytes_per_s: u64) -> Span {
        let (BenchQuestion::Count(Count { records: Some(records), most, .. }), [load]) =
            (&self.question, &self.loads[..])
        else {
            return each.times(self.question.runs());
        };
        let per_s = match load.pace {
            Pace::Steady(rate) => rate.records_per_s(),
            _ => bytes_per_s as f64 / load.mean_value_bytes().max(1) as f64,
        };
        Span((*records as f64 / per_s * 1e9) as u64).min(most.unwrap_or(Span(u64::MAX)))
    }

    /// Says what JSON records would weigh in other formats.
    pub fn note_formats(&mut self) {
        let notes = self.contents.first().map(crate::formats::notes).unwrap_or_default();
        self.notes.extend(notes.into_iter().map(|note| ReservationKind::Measurement.because(note)));
    }

    /// Switches tiered storage on for all topics. Trial's brokers get segments that close within a measurement.
    pub fn tier(&mut self, local_retention: Option<Span>, is_real: bool) {
        for topic in self.loads.iter_mut().flat_map(|load| &mut load.topics) {
            topic.config.insert("remote.storage.enable".to_owned(), "true".to_owned());
            let local_ms = local_retention.map(|span| span.as_millis().to_string());
            topic.config.extend(local_ms.map(|ms| ("local.retention.ms".to_owned(), ms)));
            if !is_real {
                // A light load or a miniature would take too long to fill a segment.
                for (name, value) in [("segment.bytes", SHORT_SEGMENT_BYTES), ("segment.ms", 1_000)] {
                    topic.config.entry(name.to_owned()).or_insert_with(|| value.to_string());
                }
            }
        }
        if !is_real {
            for (name, value) in [("remote.log.storage.system.enable", "true"), EAGER_UPLOADS] {
                self.cluster.config.entry(name.to_owned()).or_insert_with(|| value.to_owned());
            }
        }
    }

    /// Gives topics and groups unique names. `prefix` is shared by all parts of a split load; `own` is unique
    /// to this part.
    pub fn rename(&mut self, prefix: &str, topic: Option<&str>, own: &str) {
        for load in &mut self.loads {
            if load.transaction.is_some() {
                load.producer
                    .entry("transactional.id".to_owned())
                    .or_insert_with(|| format!("{own}-{}", load.name));
            }
            for of_load in &mut load.topics {
                of_load.name = topic.map_or_else(|| format!("{prefix}-{}", of_load.name), str::to_owned);
            }
            for id in load.groups.iter_mut().filter_map(|group| group.id.as_mut()) {
                *id = format!("{prefix}-{id}");
            }
        }
    }

    /// Applies the login and client configs from a properties file. Client configs on the command line take
    /// precedence. Returns the names of the properties that no client takes.
    ///
    /// # Errors
    /// [`BenchPlanError`].
    pub fn connect(
        &mut self,
        properties: &Properties,
        login: &Properties,
    ) -> Result<Vec<String>, BenchPlanError> {
        let mut unsupported = Vec::new();
        for (name, value) in properties {
            let one = Properties::from([(name.clone(), value.clone())]);
            let of_producers = is_known(&stream(one.clone(), None));
            // The benchmark picks its own group ids.
            let of_consumers = is_known(&drain(one.clone())) && name != "group.id";
            let needs_group =
                ["group.", "enable.auto.", "auto.commit."].iter().any(|start| name.starts_with(start));

            if of_producers {
                // Only an id needs a transaction to be valid.
                let transaction = match name.as_str() {
                    "transactional.id" => self.loads.iter().find_map(|load| load.transaction),
                    _ => None,
                };
                stream(one, transaction)
                    .check()
                    .map_err(|error| BenchPlanError::Property(name.clone(), error))?;
                for load in &mut self.loads {
                    load.producer.entry(name.clone()).or_insert_with(|| value.clone());
                }
            }
            if of_consumers {
                let groups = self.loads.iter_mut().flat_map(|load| &mut load.groups);
                for group in groups.filter(|group| group.id.is_some() || !needs_group) {
                    group.config.entry(name.clone()).or_insert_with(|| value.clone());
                }
            }
            if !of_producers && !of_consumers {
                unsupported.push(name.clone());
            }
        }

        for load in &mut self.loads {
            load.producer.extend(login.clone());
            for group in &mut load.groups {
                group.config.extend(login.clone());
            }
        }
        self.check_back_pressure()?;
        self.loads.iter().try_for_each(check)?;
        self.avoid_repeats()?;
        Ok(unsupported)
    }

    /// Rejects unthrottled runs with `acks=0`.
    fn check_back_pressure(&self) -> Result<(), BenchPlanError> {
        let is_zero = |config: &Properties| config.get("acks").is_some_and(|acks| acks == "0");
        let swept = matches!(&self.question, BenchQuestion::Sweep { variants, .. } if variants.iter().any(|it| is_zero(&it.producer)));
        for load in &self.loads {
            let no_acks = swept || is_zero(&load.producer);
            let unthrottled =
                load.pace == Pace::Unlimited || matches!(self.question, BenchQuestion::HighestRate { .. });
            if no_acks && unthrottled {
                return Err(BenchPlanError::NoBackPressure);
            }
        }
        Ok(())
    }
}

fn adapted(notes: Vec<String>) -> Vec<Reservation> {
    notes.into_iter().map(|note| ReservationKind::LoadAdapted.because(note)).collect()
}

/// Returns the `latency` and the `bandwidth` of a scenario's object store, as far as the file has them.
fn object_store_speed(scenario: &Scenario) -> Properties {
    let file = scenario.file();
    let table = trial_scenarios::write::tables(&file, "object_store").next();
    let text = |key: &str| Some((key.to_owned(), table?.get(key)?.as_str()?.to_owned()));
    ["latency", "bandwidth"].into_iter().filter_map(text).collect()
}
