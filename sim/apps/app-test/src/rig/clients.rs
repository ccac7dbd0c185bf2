//! Trial's own clients in a try: they write the input and read the output, from the host `outside`.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use trial_client::admin::{Admin, AdminCall, AdminConfig};
use trial_client::consumer::{Consumer, ConsumerConfig};
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_node::{CloseReason, ConnId, Effect, Endpoint, Input, Io, Message, Now, Request};
use trial_promises::{Entry, IdSource, Place};
use trial_registry_client::{RegistryClient, RegistryConfig};
use trial_runner::{OutsideHost, Run};
use trial_serve::ServedCluster;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::frame::encode_request_frame;
use trial_wire::{ErrorCode, RecordRef, StrBytes};
use trial_workloads::{conn_of, topic_name};
use trial_world::HostCore;

use super::schemas::{Decoder, RawRecord};
use super::tap::Tap;
use crate::TestPlan;
use crate::conduct::{Offsets, Partition};
use crate::encoding::stamp;
use crate::input::Prepared;

pub(super) const FEEDER_ID: &str = "trial-input";
pub(super) const READER_ID: &str = "trial-reader";

/// Writes records to the streams and the tables.
pub(crate) struct Feeder {
    pub producer: Producer,
    /// By input.
    topics: Vec<String>,
    unsent: VecDeque<Prepared>,
    /// The ids of the key's and the value's schema in each input, if Trial has encoded them.
    pub schema_ids: Vec<[Option<u32>; 2]>,
    /// The offset of the last acknowledged record in each partition.
    pub last_offsets: Offsets,
    /// The input and the timestamp of the last record that was sent to each partition. They identify it in every try.
    pub last_sent: SortedMap<Partition, (usize, i64)>,
    /// The number of acknowledged records.
    pub written: usize,
    /// The first error that cost a record.
    pub error: Option<ErrorCode>,
}

/// Reads the committed records of some topics from their start.
pub(crate) struct Reader {
    consumer: Consumer,
    /// The topics whose records it keeps, each with the place of their ids.
    kept: SortedMap<String, IdSource>,
    /// More topics, of which it notes only the last offsets.
    pub followed: SortedSet<String>,
    /// The offset of the last committed record in each partition.
    pub last_offsets: Offsets,
    /// The assigned partitions, by the consumer's index.
    assigned: Vec<(String, i32)>,
    decoder: Decoder,
    /// Keys and values with a schema id are JSON here.
    pub entries: Vec<Entry>,
}

/// All of Trial's clients, and their connections.
pub(crate) struct OwnClients {
    pub feeder: Feeder,
    /// A second feeder, which uses transactions.
    pub transactor: Feeder,
    pub reader: Reader,
    /// Reads the streams beside the outputs, for a chain that compares them as they come.
    pub watcher: Option<Reader>,
    /// Made for the first call, which most tries never make.
    pub admin: Option<Admin>,
    /// See [`RegistryConfig::any_then_each`]. Empty if the cluster has no registry.
    pub registries: Vec<RegistryClient>,
    host: HostCore,
    /// The cluster's id for each open connection.
    conns: SortedMap<ConnId, ConnId>,
}

fn properties(pairs: &[(&str, &str)]) -> SortedMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// Like the operator, these clients use the listener that needs no login.
fn bootstrap(run: &Run) -> Vec<Endpoint> {
    trial_scenarios::plan::endpoints(&run.scenario, trial_broker::BROKER_PORT)
}

impl Feeder {
    fn new(run: &Run, plan: &TestPlan, more: &[(&str, &str)]) -> Feeder {
        // Input must outlast every fault.
        let patient =
            [("linger.ms", "0"), ("delivery.timeout.ms", "86400000"), ("request.timeout.ms", "5000")];
        let config = ProducerConfig::from_properties(&properties(&[&patient, more].concat()));
        let producer =
            config.and_then(|config| Producer::new(config, StrBytes::from(FEEDER_ID), bootstrap(run)));
        Feeder {
            producer: producer.expect("the config is valid"),
            topics: plan.inputs.iter().filter_map(|input| input.topic().cloned()).collect(),
            unsent: VecDeque::new(),
            schema_ids: Vec::new(),
            last_offsets: SortedMap::new(),
            last_sent: SortedMap::new(),
            written: 0,
            error: None,
        }
    }

    pub fn send(&mut self, records: impl IntoIterator<Item = Prepared>) {
        for mut input in records {
            let [key_id, value_id] = self.schema_ids[input.input];
            stamp(&mut input.record.key, key_id);
            stamp(&mut input.record.value, value_id);
            let partition = (self.topics[input.input].clone(), input.partition);
            self.last_sent.insert(partition, (input.input, input.timestamp));
            self.unsent.push_back(input);
        }
    }

    /// Returns true if every record has been answered.
    pub fn is_idle(&self) -> bool {
        self.unsent.is_empty() && self.producer.is_idle()
    }

    fn step(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some(Prepared { record, input, partition, timestamp }) = self.unsent.front() {
            let headers = Vec::from_iter(record.headers.iter().map(|(name, value)| (&name[..], &value[..])));
            let record = ProducerRecord {
                timestamp: *timestamp,
                key: record.key.as_deref(),
                value: record.value.as_deref(),
                partition: Some(*partition),
                headers: &headers,
                token: *input as u64,
            };

            let topic = self.producer.topic(&topic_name(&self.topics[*input]));
            match self.producer.send(now, io, topic, &record) {
                Ok(()) => {}
                Err(SendError::NoMetadata | SendError::BufferFull) => break,
                Err(SendError::Failed(error)) => self.error = self.error.or(Some(error)),
            }
            self.unsent.pop_front();
        }
        self.producer.poll(now, io);

        for report in self.producer.deliveries() {
            match report.outcome {
                Ok(base) => {
                    self.written += report.tokens.len();
                    let input = report.tokens.iter().next().expect("a batch has a record");
                    let topic = self.topics[input as usize].clone();
                    self.last_offsets
                        .insert((topic, report.partition), base.0 + report.tokens.len() as i64 - 1);
                }
                Err(failure) => self.error = self.error.or(Some(failure.error)),
            }
        }
    }
}

impl Reader {
    pub fn new<'a>(run: &Run, plan: &TestPlan, topics: impl Iterator<Item = &'a String>) -> Reader {
        let id_in =
            |topic: &str| plan.input_in(topic).map_or(&plan.id, |input| &plan.inputs[input].id).clone();
        let config = ConsumerConfig::from_properties(&properties(&[
            ("isolation.level", "read_committed"),
            ("auto.offset.reset", "earliest"),
            // Long waits keep the recording small.
            ("fetch.max.wait.ms", "4000"),
            ("request.timeout.ms", "5000"),
        ]));
        let consumer =
            config.and_then(|config| Consumer::new(config, StrBytes::from(READER_ID), bootstrap(run)));
        Reader {
            consumer: consumer.expect("the config is valid"),
            kept: topics.map(|topic| (topic.clone(), id_in(topic))).collect(),
            followed: SortedSet::new(),
            last_offsets: Offsets::new(),
            assigned: Vec::new(),
            decoder: Decoder::default(),
            entries: Vec::new(),
        }
    }

    /// Returns true if it has read to the end of every log, so that no transaction is open there.
    pub fn is_at_end(&mut self, run: &Run) -> bool {
        let ends = run.log_ends();
        let wanted = ends.keys().filter(|tp| {
            self.kept.contains_key(tp.topic.as_str()) || self.followed.contains(tp.topic.as_str())
        });
        for tp in wanted {
            let partition = (tp.topic.to_string(), tp.partition);
            if !self.assigned.contains(&partition) {
                let topic = self.consumer.topic(&tp.topic);
                self.consumer.assign(topic, tp.partition);
                self.assigned.push(partition);
            }
        }

        self.decoder.waiting.is_empty()
            && self.assigned.iter().enumerate().all(|(index, (topic, partition))| {
                let end = ends.get(&trial_node::TopicPartition::new(topic.clone(), *partition));
                end.zip(self.consumer.position(index))
                    .is_some_and(|(end, position)| position >= end.log_end_offset)
            })
    }

    /// Returns true if records wait for their schema.
    pub fn awaits_registry(&self) -> bool {
        !self.decoder.waiting.is_empty()
    }

    /// Describes a value with a schema id that cannot be decoded.
    pub fn unreadable(&self) -> Option<&str> {
        self.decoder.unreadable()
    }

    fn step(&mut self, now: Now, registries: &mut [RegistryClient], io: &mut Io<'_>) {
        self.consumer.wake(now, io);
        let copy = Bytes::copy_from_slice;
        let mut keep = |index: usize, record: &RecordRef<'_>| {
            let (topic, partition) = self.assigned[index].clone();
            self.last_offsets.insert((topic.clone(), partition), record.offset);
            if !self.kept.contains_key(&topic) {
                return;
            }
            self.decoder.waiting.push_back(RawRecord {
                key: record.key.map(copy),
                value: record.value.map(copy),
                headers: record
                    .headers
                    .filter_map(|(name, value)| Some((copy(name), copy(value?))))
                    .collect(),
                place: Place { topic, partition, offset: record.offset },
            });
        };
        while self.consumer.take(now, &mut keep) > 0 {}
        while let Some(id) = self.decoder.waiting.front().map(|record| &self.kept[&record.place.topic])
            && let Some(entry) = self.decoder.next(registries, id)
        {
            self.entries.push(entry);
        }

        self.consumer.events();
        self.consumer.poll(now, io);
    }
}

impl OwnClients {
    pub fn new(run: &Run, plan: &TestPlan, wall_start_ms: i64, compression: &str) -> OwnClients {
        let ports = Some(run.scenario.registry_ports()).filter(|ports| !ports.is_empty());
        let configs = ports.into_iter().flat_map(RegistryConfig::any_then_each);
        OwnClients {
            feeder: Feeder::new(run, plan, &[]),
            transactor: Feeder::new(
                run,
                plan,
                &[("transactional.id", FEEDER_ID), ("compression.type", compression)],
            ),
            reader: Reader::new(run, plan, plan.sink.topics.iter()),
            watcher: None,
            admin: None,
            registries: configs.map(RegistryClient::new).collect(),
            host: HostCore::new(0, "trial".to_owned(), Vec::new(), wall_start_ms),
            conns: SortedMap::new(),
        }
    }

    /// Begins a call, whose answer comes to [`OwnClients::admin`].
    pub(super) fn call(&mut self, tap: &Tap, call: AdminCall) {
        let new = || {
            let patient = properties(&[("default.api.timeout.ms", "600000"), ("request.timeout.ms", "5000")]);
            let admin = AdminConfig::from_properties(&patient)
                .and_then(|config| Admin::new(config, StrBytes::from("trial-admin"), bootstrap(tap.run())));
            admin.expect("the config is valid")
        };
        self.admin.get_or_insert_with(new).call(self.host.clock.now(tap.now()), call);
    }

    /// Handles what has arrived, and sends what is due. Returns true if there was anything to send.
    pub(super) fn step(&mut self, tap: &mut Tap) -> bool {
        let now = self.host.clock.now(tap.now());
        let arrivals = std::mem::take(&mut tap.own_arrivals);
        let inputs = Vec::from_iter(arrivals.into_iter().filter_map(|input| self.renamed(input)));

        let mut effects = Vec::new();
        let HostCore { disk, node_rng, last_conn, .. } = &mut self.host;
        let io = &mut Io { disk, rng: node_rng, effects: &mut effects, last_conn };
        for (conn, input) in inputs {
            let mut producers = [&mut self.feeder.producer, &mut self.transactor.producer].into_iter();
            let mut readers = [&mut self.reader].into_iter().chain(&mut self.watcher);
            if let Some(producer) = producers.find(|producer| producer.owns(conn)) {
                producer.handle(now, input, io);
            } else if let Some(reader) = readers.find(|reader| reader.consumer.owns(conn)) {
                reader.consumer.handle(now, input, io);
            } else if let Some(admin) = self.admin.as_mut().filter(|admin| admin.owns(conn)) {
                admin.handle(now, input, io);
            } else if let Some(registry) = self.registries.iter_mut().find(|registry| registry.owns(conn)) {
                registry.offer(now, input, io);
            }
        }
        self.admin.iter_mut().for_each(|admin| admin.poll(now, io));
        self.feeder.step(now, io);
        self.transactor.step(now, io);
        for reader in [&mut self.reader].into_iter().chain(&mut self.watcher) {
            reader.step(now, &mut self.registries, io);
        }
        for registry in &mut self.registries {
            registry.offer(now, Input::Timeout, io);
            registry.poll(now, io);
        }

        let has_sent =
            effects.iter().any(|effect| matches!(effect, Effect::Send { .. } | Effect::Connect { .. }));
        for effect in effects {
            self.carry_out(effect, tap);
        }
        has_sent
    }

    /// Gives an input the id under which its client knows the connection.
    fn renamed(&mut self, mut input: Input) -> Option<(ConnId, Input)> {
        let in_cluster = conn_of(&input)?;
        let own = *self.conns.iter().find(|(_, conn)| **conn == in_cluster)?.0;
        if let Input::Connected { conn }
        | Input::Response { conn, .. }
        | Input::HttpResponse { conn, .. }
        | Input::Closed { conn, .. } = &mut input
        {
            *conn = own;
        }
        if matches!(input, Input::Closed { .. }) {
            self.conns.remove(&own);
        }
        Some((own, input))
    }

    fn carry_out(&mut self, effect: Effect, tap: &mut Tap) {
        match effect {
            Effect::Connect { conn, to, .. } => {
                let opened = tap.connect(OutsideHost::Shared, &to);
                // While a fault keeps the host down, the cluster gives out no id.
                let in_cluster = opened.unwrap_or(ConnId(0));
                self.conns.insert(conn, in_cluster);
                if opened.is_none() {
                    tap.own_arrivals.push(Input::Closed { conn: in_cluster, reason: CloseReason::Refused });
                }
            }
            Effect::Send { conn, message: Message::Request(request) } => {
                let Some(conn) = self.conns.get(&conn) else { return };
                let Request { correlation_id, api_version, client_id, body } = &request;
                let mut frame = BytesMut::new();
                encode_request_frame(*correlation_id, *api_version, client_id, body, &mut frame)
                    .and_then(|()| tap.request(*conn, request, frame.split_off(4).freeze()))
                    .expect("our clients send valid requests");
            }
            Effect::Send { conn, message: Message::HttpRequest(request) } => {
                let Some(conn) = self.conns.get(&conn) else { return };
                tap.http_request(*conn, *request).expect("our clients send valid requests");
            }
            Effect::Close { conn } => self.conns.remove(&conn).into_iter().for_each(|conn| tap.close(conn)),
            _ => {}
        }
    }
}
