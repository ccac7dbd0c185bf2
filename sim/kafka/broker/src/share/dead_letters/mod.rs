//! Writes rejected and exhausted records to their group's dead letter queue (KIP-1191; `ShareGroupDLQStateManager`
//! in Kafka).
//!
//! A job covers one range of records. It finds or creates the queue, reads the originals if they are to be copied, and
//! produces. Kafka retries few errors, and archives the records whether or not the job succeeded.

mod batch;

use std::collections::VecDeque;

use trial_metadata::ConfigResource;
use trial_node::trace::ShareChange;
use trial_node::{Decision, Io, NodeId, Now, Offset, Time, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::api::latest_in;
use trial_wire::message::request_api;
use trial_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::{CreateTopicsRequest, ProduceRequest};
use trial_wire::{BatchBuilder, Compression, ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName};

use super::hosted::HostedId;
use super::partition::DeadLetters;
use super::retries::{REQUEST_TIMEOUT, Retries, error_of};
use super::{DeadLetterCounts, RemoteReader, Timer};
use crate::Broker;
use crate::channel::{ChannelCompletion, ChannelError, ChannelId, ChannelPurpose};
use crate::replica::{MetadataCache, SharedRead, SharedRecords};
use batch::{Originals, push_letters};

/// The topic config with which a topic agrees to be a dead letter queue.
const ENABLE: &str = "errors.deadletterqueue.group.enable";
/// The size of one read of originals, in bytes.
const READ_BYTES: usize = 1 << 20;

/// The partition that a job writes to.
#[derive(Clone, Debug)]
struct Target {
    topic: TopicName,
    tp: TopicIdPartition,
    leader: NodeId,
    batch_bytes_max: usize,
}

#[derive(Clone, Debug)]
struct Job {
    source: HostedId,
    letters: DeadLetters,
    /// The first offset whose letter is not confirmed.
    next: i64,
    /// The offset after the last letter in flight.
    sent: i64,
    target: Option<Target>,
    originals: Option<Originals>,
    /// The id and the deadline of its read from the object store.
    remote_read: Option<(u64, Time)>,
    creations: Retries,
    produces: Retries,
}

#[derive(Clone, Debug)]
enum InFlight {
    Creation(u64),
    Produce(Vec<u64>),
}

#[derive(Clone, Debug, Default)]
pub(super) struct DeadLetterQueues {
    jobs: SortedMap<u64, Job>,
    /// The jobs that can take their next step.
    ready: VecDeque<u64>,
    /// The jobs that wait to be produced, by the queue's leader.
    queued: SortedMap<NodeId, Vec<u64>>,
    /// The brokers that have a Produce request in flight.
    busy: SortedSet<NodeId>,
    in_flight: SortedMap<u64, InFlight>,
    pub counts: SortedMap<StrBytes, DeadLetterCounts>,
}

impl DeadLetterQueues {
    pub fn is_idle(&self) -> bool {
        self.ready.is_empty()
    }

    /// Returns true if records wait for their turn to be sent.
    pub fn has_queued(&self) -> bool {
        !self.queued.is_empty()
    }

    fn job(&mut self, id: u64) -> &mut Job {
        self.jobs.get_mut(&id).expect("a job is kept until it ends")
    }
}

impl Broker {
    pub(super) fn queue_dead_letters(&mut self, source: HostedId, letters: DeadLetters) {
        let id = self.next_id();
        let job = Job {
            source,
            letters,
            next: letters.first,
            sent: letters.first,
            target: None,
            originals: None,
            remote_read: None,
            creations: Retries::default(),
            produces: Retries::default(),
        };
        self.shares.hosted.entry(source).and_modify(|hosted| hosted.unfinished += 1);
        self.shares.dead_letters.jobs.insert(id, job);
        self.shares.dead_letters.ready.push_back(id);
    }

    pub(super) fn drive_dead_letters(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some(id) = self.shares.dead_letters.ready.pop_front() {
            if let Err(why) = self.step_job(now, io, id) {
                self.end_job(now, io, id, Some(why));
            }
        }
        for node in Vec::from_iter(self.shares.dead_letters.queued.keys().copied()) {
            self.produce_dead_letters(now, io, node);
        }
    }

    /// Takes a job's next step, or returns the reason to give up.
    fn step_job(&mut self, now: Now, io: &mut Io<'_>, id: u64) -> Result<(), String> {
        let source = &self.shares.hosted[&self.shares.dead_letters.job(id).source];
        let (group, tp) = (source.group.clone(), source.tp);
        let config = self.share_config(&group);
        let copies = config.dlq_copy_record;
        let topic = config.dlq_topic.clone().ok_or("the group no longer has a dead letter queue")?;
        self.check_queue(now, io, &topic)?;

        let Some(target) = self.queue_target(&topic, tp.partition) else {
            // Kafka also asks for the topic if only its leader is missing, and so retries.
            return self.create_queue(now, io, id, topic);
        };
        let leader = target.leader;
        let job = self.shares.dead_letters.job(id);
        job.target = Some(target);

        match job.originals {
            None if copies => self.read_originals(now, io, id, tp),
            _ => {
                job.originals.get_or_insert(Originals::none(job.letters.last));
                self.shares.dead_letters.queued.entry(leader).or_default().push(id);
            }
        }
        Ok(())
    }

    fn check_queue(&self, now: Now, io: &mut Io<'_>, topic: &TopicName) -> Result<(), String> {
        let image = &self.published.image;
        let name = topic.as_str();
        let exists = image.topic_named(topic).is_some();
        let enable =
            image.config(&ConfigResource::Topic(topic.clone())).and_then(|it| it.get(ENABLE.as_bytes()));
        let prefix = &self.effective.errors_deadletterqueue_topic_name_prefix;

        if name.starts_with("__") {
            Err(format!("{name} has the name of an internal topic"))
        } else if exists && !enable.is_some_and(|value| value.trim().eq_ignore_ascii_case("true")) {
            Err(format!("{name} does not have {ENABLE}=true"))
        } else if !exists && !self.effective.errors_deadletterqueue_auto_create_topics_enable {
            let setting = "errors.deadletterqueue.auto.create.topics.enable";
            io.decided([Decision::refused(setting, false, now.mono)]);
            Err(format!("{name} does not exist, and {setting} is false"))
        } else if !name.starts_with(prefix.as_str()) {
            Err(format!("{name} does not begin with errors.deadletterqueue.topic.name.prefix, {prefix:?}"))
        } else {
            Ok(())
        }
    }

    fn queue_target(&self, topic: &TopicName, source_partition: i32) -> Option<Target> {
        let known = self.published.image.topic_named(topic)?;
        let partition = source_partition.checked_rem(i32::try_from(known.partitions.len()).ok()?)?;
        let leader = known.partitions.get(&partition)?.leader;
        self.published.endpoint(leader)?;

        let batch_bytes_max = self.published.topic_config(known.id).max_message_bytes as usize;
        let tp = TopicIdPartition { topic_id: known.id, partition };
        Some(Target { topic: topic.clone(), tp, leader, batch_bytes_max })
    }

    fn create_queue(&mut self, now: Now, io: &mut Io<'_>, id: u64, topic: TopicName) -> Result<(), String> {
        let node = self.some_live_broker(io);
        if node == NodeId::NONE {
            return Err(format!("no broker was alive to create {}", topic.as_str()));
        }

        let configs = [(ENABLE, "true"), ("message.timestamp.type", "CreateTime")].map(|(name, value)| {
            CreatableTopicConfig::default()
                .with_name(StrBytes::from_static_str(name))
                .with_value(Some(StrBytes::from_static_str(value)))
        });
        let topic = CreatableTopic::default()
            .with_name(topic)
            .with_num_partitions(-1)
            .with_replication_factor(-1)
            .with_configs(configs.into());
        let request = CreateTopicsRequest::default().with_topics(vec![topic]);
        self.send_for_jobs(now, io, node, request.into(), InFlight::Creation(id));
        Ok(())
    }

    fn read_originals(&mut self, now: Now, io: &mut Io<'_>, id: u64, tp: TopicIdPartition) {
        let job = self.shares.dead_letters.job(id);
        let (from, last) = (Offset(job.next), Offset(job.letters.last));
        let read = SharedRead { tp, from, last, max_bytes: READ_BYTES, read_committed: false };

        let local = self.replicate(now, io, |replicas, ctx| replicas.read_shared(ctx, read));
        if matches!(local, Ok(None))
            && let Ok(remote) =
                self.replicate(now, io, |replicas, ctx| replicas.read_shared_remotely(ctx, read))
        {
            let deadline = now.mono + self.effective.remote_fetch_max_wait;
            self.shares.dead_letters.job(id).remote_read = Some((remote, deadline));
            self.shares.remote_reads.insert(remote, RemoteReader::DeadLetters(id));
            return self.shares.timers.set(deadline, Timer::DeadLetters(id));
        }
        self.originals_read(id, local.ok().flatten());
    }

    /// Takes the records that a job has read. Without them, its letters have only headers.
    pub(super) fn originals_read(&mut self, id: u64, read: Option<SharedRecords>) {
        let job = self.shares.dead_letters.job(id);
        if let Some((_, deadline)) = job.remote_read.take() {
            self.shares.timers.clear(deadline, Timer::DeadLetters(id));
        }
        let bytes_max = job.target.as_ref().map_or(READ_BYTES, |target| target.batch_bytes_max);
        let records = read.unwrap_or_default().records;
        job.originals = Some(Originals::pick(records, (job.next, job.letters.last), bytes_max));
        self.shares.dead_letters.ready.push_back(id);
    }

    pub(super) fn dead_letter_timeout(&mut self, id: u64) {
        match self.shares.dead_letters.job(id).remote_read {
            Some((remote, _)) => {
                self.shares.remote_reads.remove(&remote);
                self.replicas.cancel_shared_read(remote);
                self.originals_read(id, None);
            }
            None => self.shares.dead_letters.ready.push_back(id),
        }
    }

    /// Sends the letters that wait for a broker, as one batch per partition, unless a request is in flight.
    fn produce_dead_letters(&mut self, now: Now, io: &mut Io<'_>, node: NodeId) {
        let DeadLetterQueues { jobs, queued, busy, counts, .. } = &mut self.shares.dead_letters;
        if !busy.insert(node) {
            return;
        }

        let mut batches = SortedMap::new();
        let mut included = Vec::new();
        for id in queued.remove(&node).unwrap_or_default() {
            let Some(Job {
                source,
                letters,
                next,
                sent,
                target: Some(target),
                originals: Some(originals),
                ..
            }) = jobs.get_mut(&id)
            else {
                unreachable!("a queued job has its target and originals");
            };
            let source = &self.shares.hosted[source];
            let batch = batches.entry(target.tp).or_insert_with(|| BatchBuilder::new(Compression::None));
            *sent = push_letters(
                batch,
                (now.wall_ms, target.batch_bytes_max),
                source,
                (*letters, *next),
                originals,
            );

            if sent == next {
                queued.entry(node).or_default().push(id);
            } else {
                counts.entry(source.group.clone()).or_default().produces += 1;
                included.push(id);
            }
        }

        let timeout_ms = i32::try_from(REQUEST_TIMEOUT.as_millis()).expect("it is short");
        let mut request = ProduceRequest::default().with_acks(-1).with_timeout_ms(timeout_ms);
        for (tp, batch) in batches {
            let records = Some(batch.build().bytes().clone());
            let data = PartitionProduceData::default().with_index(tp.partition).with_records(records);
            match request.topic_data.last_mut().filter(|topic| topic.topic_id == tp.topic_id) {
                Some(topic) => topic.partition_data.push(data),
                None => {
                    let topic = TopicProduceData::default()
                        .with_topic_id(tp.topic_id)
                        .with_partition_data(vec![data]);
                    request.topic_data.push(topic);
                }
            }
        }
        self.send_for_jobs(now, io, node, request.into(), InFlight::Produce(included));
    }

    fn send_for_jobs(&mut self, now: Now, io: &mut Io<'_>, node: NodeId, body: RequestKind, jobs: InFlight) {
        let tag = self.next_id();
        self.shares.dead_letters.in_flight.insert(tag, jobs);

        let channel = ChannelId { node, purpose: ChannelPurpose::DeadLetters };
        let version = latest_in(self.config.behavior.kafka(), request_api(&body));
        match self.published.endpoint(node) {
            Some(endpoint) => {
                self.channels.send(now, io, channel, endpoint, (tag, version, body), REQUEST_TIMEOUT)
            }
            None => {
                let result = Err(ChannelError::Disconnected);
                self.dead_letter_completed(now, io, ChannelCompletion { channel, tag, result });
            }
        }
    }

    /// Handles the outcome of a request for a dead letter queue.
    pub(crate) fn dead_letter_completed(&mut self, now: Now, io: &mut Io<'_>, completion: ChannelCompletion) {
        let response = completion.result.as_deref().map_err(|error| error_of(*error));
        match self.shares.dead_letters.in_flight.remove(&completion.tag) {
            Some(InFlight::Creation(id)) => self.queue_created(now, io, id, response),
            Some(InFlight::Produce(ids)) => {
                let queues = &mut self.shares.dead_letters;
                queues.busy.remove(&completion.channel.node);
                // The jobs that were left out have their turn, with the leaders of now.
                queues.ready.extend(queues.queued.remove(&completion.channel.node).unwrap_or_default());
                for id in ids {
                    self.dead_letters_produced(now, io, id, response);
                }
            }
            None => {}
        }
    }

    fn queue_created(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        id: u64,
        response: Result<&ResponseKind, ErrorCode>,
    ) {
        use ErrorCode::*;
        let error = match response {
            Ok(ResponseKind::CreateTopics(response)) => response
                .topics
                .first()
                .map_or(Some(UnknownServerError), |it| ErrorCode::try_from_code(it.error_code)),
            Ok(_) => Some(UnknownServerError),
            Err(error) => Some(error),
        };

        let source = &self.shares.hosted[&self.shares.dead_letters.job(id).source];
        let (group, partition) = (source.group.clone(), source.tp.partition);
        let topic = self.share_config(&group).dlq_topic.clone().unwrap_or_default();
        if error.is_none() && self.queue_target(&topic, partition).is_some() {
            return self.shares.dead_letters.ready.push_back(id);
        }

        let is_retriable =
            response.is_err() || matches!(error, None | Some(TopicAlreadyExists | ThrottlingQuotaExceeded));
        let creations = &mut self.shares.dead_letters.job(id).creations;
        if let Some(backoff) = is_retriable.then(|| creations.backoff(io.rng)).flatten() {
            return self.shares.timers.set(now.mono + backoff, Timer::DeadLetters(id));
        }
        let why = match error {
            None | Some(TopicAlreadyExists) => format!("{} had no leader in five attempts", topic.as_str()),
            Some(error) => format!("creating {} failed with {}", topic.as_str(), error.name()),
        };
        self.end_job(now, io, id, Some(why));
    }

    fn dead_letters_produced(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        id: u64,
        response: Result<&ResponseKind, ErrorCode>,
    ) {
        let DeadLetterQueues { jobs, ready, counts, .. } = &mut self.shares.dead_letters;
        let job = jobs.get_mut(&id).expect("a job is kept until it ends");
        let Target { topic, tp, .. } = job.target.clone().expect("a job that was sent has a target");
        let source = &self.shares.hosted[&job.source];
        let counts = counts.entry(source.group.clone()).or_default();

        let Err(error) = response.and_then(|response| produce_result(response, tp)) else {
            let (first, last) = (Offset(job.next), Offset(job.sent - 1));
            source.trace(io, ShareChange::DeadLettersWritten { first, last, topic });
            counts.records += job.sent.abs_diff(job.next);

            job.next = job.sent;
            job.produces = Retries::default();
            job.originals.take_if(|originals| originals.last < job.next);
            return match job.next > job.letters.last {
                true => self.end_job(now, io, id, None),
                false => ready.push_back(id),
            };
        };

        let is_retriable = response.is_err() || error == ErrorCode::NotLeaderOrFollower;
        match is_retriable.then(|| job.produces.backoff(io.rng)).flatten() {
            Some(backoff) => self.shares.timers.set(now.mono + backoff, Timer::DeadLetters(id)),
            None => {
                counts.failed_produces += 1;
                self.end_job(
                    now,
                    io,
                    id,
                    Some(format!("the write to {} failed with {}", topic.as_str(), error.name())),
                );
            }
        }
    }

    /// Ends a job, with the reason if it has failed, and archives its records.
    fn end_job(&mut self, now: Now, io: &mut Io<'_>, id: u64, failure: Option<String>) {
        let Job { source, letters, next, .. } =
            self.shares.dead_letters.jobs.remove(&id).expect("a job ends once");
        let hosted = self.shares.hosted.get_mut(&source).expect("it is kept while work is under way");
        hosted.unfinished -= 1;
        if let Some(why) = failure {
            hosted.trace(
                io,
                ShareChange::DeadLettersLost { first: Offset(next), last: Offset(letters.last), why },
            );
        }

        if let Some(partition) = &mut hosted.partition {
            partition.dead_letters_done(letters);
        }
        self.share_partition_changed(now, io, source);
    }
}

fn produce_result(response: &ResponseKind, tp: TopicIdPartition) -> Result<(), ErrorCode> {
    let ResponseKind::Produce(response) = response else { return Err(ErrorCode::UnknownServerError) };
    let topics = response.responses.iter().filter(|topic| topic.topic_id == tp.topic_id);
    let mut results = topics.flat_map(|topic| &topic.partition_responses);
    let result = results.find(|result| result.index == tp.partition).ok_or(ErrorCode::UnknownServerError)?;
    ErrorCode::try_from_code(result.error_code).map_or(Ok(()), Err)
}
