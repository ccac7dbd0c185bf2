//! An operator's tools for one cluster: questions about offsets, and a look at records.

use trial_client::admin::{Admin, AdminCall, AdminConfig, CallId, OffsetCall};
use trial_client::consumer::{Consumer, ConsumerConfig, ResetPolicy};
use trial_client::timeout;
use trial_node::{
    Behavior, ConnId, Endpoint, Input, Io, Now, Offset, OpenError, RecordId, Span, Time, TopicPartition,
};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, ResponseKind, StrBytes};
use trial_workloads::conn_of;

/// Special timestamps of ListOffsets.
pub(crate) const LATEST: i64 = -1;
pub(crate) const EARLIEST: i64 = -2;

/// The pause before a question is asked again.
const PAUSE: Span = Span::from_millis(250);

pub(crate) type PartitionOffsets = SortedMap<TopicPartition, Offset>;

/// The way to a cluster.
#[derive(Clone, Debug)]
pub(crate) struct Access {
    pub bootstrap: Vec<Endpoint>,
    pub login: SortedMap<String, String>,
    pub behavior: Behavior,
    pub client_id: StrBytes,
}

/// Remembers its questions, so that a procedure can run again from its top until none of them returns `None`.
///
/// Call [`Inspector::handle`] before the procedure and [`Inspector::poll`] after it.
#[derive(Clone, Debug)]
pub(crate) struct Inspector {
    admin: Admin,
    consumer: Consumer,
    asked: SortedMap<Question, Progress>,
    /// The consumer's index of each partition that is being read.
    reading: SortedMap<TopicPartition, usize>,
    /// The records that nobody has taken yet, by that index.
    fetched: SortedMap<usize, Vec<Record>>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Question {
    Topics,
    Offset(TopicPartition, i64),
    Committed(String),
    Commit(String),
}

#[derive(Clone, Debug)]
enum Progress {
    Sent(CallId),
    Answered(Answer),
    Pausing(Time),
}

#[derive(Clone, Debug)]
enum Answer {
    Topics(Vec<TopicPartition>),
    Offset(Offset),
    Committed(PartitionOffsets),
    /// False if the group has members.
    Commit(bool),
}

/// A record that was read.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub offset: Offset,
    pub timestamp: i64,
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    pub id: Option<Vec<u8>>,
}

impl Inspector {
    pub fn new(access: &Access) -> Result<Inspector, OpenError> {
        let mut admin = AdminConfig::from_properties(&access.login)?;
        admin.network.set_behavior(access.behavior);
        let network = admin.network.clone();
        let consumer = ConsumerConfig { network, reset_policy: ResetPolicy::Earliest, ..Default::default() };

        Ok(Inspector {
            admin: Admin::new(admin, access.client_id.clone(), access.bootstrap.clone())?,
            consumer: Consumer::new(consumer, access.client_id.clone(), access.bootstrap.clone())?,
            asked: SortedMap::new(),
            reading: SortedMap::new(),
            fetched: SortedMap::new(),
        })
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.admin.owns(conn) || self.consumer.owns(conn)
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        let pauses = self.asked.values().filter_map(|progress| match progress {
            Progress::Pausing(until) => Some(*until),
            _ => None,
        });
        timeout::first([self.admin.poll_timeout(), self.consumer.poll_timeout(), pauses.min()])
    }

    /// Takes an input on one of its connections, or else only the time.
    pub fn handle(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        match input.and_then(|input| Some((conn_of(&input)?, input))) {
            Some((conn, input)) if self.admin.owns(conn) => self.admin.handle(now, input, io),
            Some((conn, input)) if self.consumer.owns(conn) => self.consumer.handle(now, input, io),
            _ => {}
        }
        self.consumer.wake(now, io);
        self.collect_answers(now);
        self.asked.retain(|_, it| !matches!(it, Progress::Pausing(until) if *until <= now.mono));

        let fetched = &mut self.fetched;
        let mut keep = |index, record: &trial_wire::RecordRef<'_>| {
            fetched.entry(index).or_default().push(Record {
                offset: Offset(record.offset),
                timestamp: record.timestamp,
                key: record.key.unwrap_or_default().to_vec(),
                value: record.value.unwrap_or_default().to_vec(),
                id: record.headers.find(RecordId::HEADER.as_bytes()).flatten().map(<[u8]>::to_vec),
            });
        };
        while self.consumer.take(now, &mut keep) > 0 {}
        self.consumer.events();
    }

    /// Sends the new questions.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        self.admin.poll(now, io);
        self.collect_answers(now);
        self.consumer.poll(now, io);
    }

    pub fn close(&mut self, io: &mut Io<'_>) {
        self.admin.close(io);
        self.consumer.disconnect(io);
    }

    /// Lists the partitions of those `topics` that exist.
    pub fn partitions(&mut self, now: Now, topics: &[String]) -> Option<Vec<TopicPartition>> {
        let Answer::Topics(all) = self.ask(now, Question::Topics, AdminCall::ListTopics(None))? else {
            return None;
        };
        Some(all.iter().filter(|tp| topics.iter().any(|it| it == tp.topic.as_str())).cloned().collect())
    }

    /// Looks up [`LATEST`] or [`EARLIEST`], or the first record since a time. That is [`Offset::UNKNOWN`] if there is none.
    pub fn offset(&mut self, now: Now, tp: &TopicPartition, timestamp: i64) -> Option<Offset> {
        let call = AdminCall::Offsets(OffsetCall::List(tp.clone(), timestamp));
        match self.ask(now, Question::Offset(tp.clone(), timestamp), call)? {
            Answer::Offset(offset) => Some(*offset),
            _ => None,
        }
    }

    /// Looks up the first record since a time, or else the end of the log.
    pub fn offset_since(&mut self, now: Now, tp: &TopicPartition, timestamp: i64) -> Option<Offset> {
        // The end comes first, or a record could slip in between the two.
        let end = self.offset(now, tp, LATEST)?;
        let found = self.offset(now, tp, timestamp.max(0))?;
        Some(if found < Offset::ZERO { end } else { found })
    }

    pub fn committed(&mut self, now: Now, group: &str) -> Option<PartitionOffsets> {
        let call = AdminCall::Offsets(OffsetCall::Fetch(StrBytes::from_string(group.to_owned())));
        match self.ask(now, Question::Committed(group.to_owned()), call)? {
            Answer::Committed(offsets) => Some(offsets.clone()),
            _ => None,
        }
    }

    /// Commits for a group from outside. Returns false if the group has members.
    pub fn commit(&mut self, now: Now, group: &str, offsets: PartitionOffsets) -> Option<bool> {
        let call = OffsetCall::Commit(StrBytes::from_string(group.to_owned()), offsets.into_iter().collect());
        match self.ask(now, Question::Commit(group.to_owned()), AdminCall::Offsets(call))? {
            Answer::Commit(is_done) => Some(*is_done),
            _ => None,
        }
    }

    /// Drops an answer, so that its question is asked again after a pause.
    pub fn forget(&mut self, now: Now, question: Question) {
        self.asked.insert(question, Progress::Pausing(now.mono + PAUSE));
    }

    /// Returns a partition's records since the last call, and the offset that follows them. The first call starts at `from`.
    pub fn read(&mut self, tp: &TopicPartition, from: Offset) -> (Vec<Record>, Offset) {
        let consumer = &mut self.consumer;
        let index = *self.reading.entry(tp.clone()).or_insert_with(|| {
            let topic = consumer.topic(&tp.topic);
            let index = consumer.assign(topic, tp.partition);
            consumer.resume(index);
            consumer.seek(index, from);
            index
        });
        (self.fetched.remove(&index).unwrap_or_default(), consumer.position(index).unwrap_or(from))
    }

    pub fn stop_reading(&mut self, tp: &TopicPartition) {
        if let Some(index) = self.reading.remove(tp) {
            self.consumer.pause(index);
        }
    }

    fn ask(&mut self, now: Now, question: Question, call: AdminCall) -> Option<&Answer> {
        match self.asked.entry(question).or_insert_with(|| Progress::Sent(self.admin.call(now, call))) {
            Progress::Answered(answer) => Some(answer),
            Progress::Sent(_) | Progress::Pausing(_) => None,
        }
    }

    fn collect_answers(&mut self, now: Now) {
        for (id, response) in self.admin.answers() {
            let mut all = self.asked.values_mut();
            if let Some(progress) = all.find(|it| matches!(it, Progress::Sent(sent) if *sent == id)) {
                let answer = response.ok().and_then(Answer::of);
                *progress = answer.map_or(Progress::Pausing(now.mono + PAUSE), Progress::Answered);
            }
        }
    }
}

impl Answer {
    /// Reads a response, unless it has an error.
    fn of(response: ResponseKind) -> Option<Answer> {
        match response {
            ResponseKind::Metadata(response) => {
                let partitions = response.topics.iter().flat_map(|topic| {
                    topic.partitions.iter().map(|p| TopicPartition {
                        topic: topic.name.clone().unwrap_or_default(),
                        partition: p.partition_index,
                    })
                });
                Some(Answer::Topics(partitions.collect()))
            }
            ResponseKind::ListOffsets(response) => {
                let partition = response.topics.first()?.partitions.first()?;
                (partition.error_code == 0).then_some(Answer::Offset(Offset(partition.offset)))
            }
            ResponseKind::OffsetFetch(response) => {
                let group = response.groups.first().filter(|group| group.error_code == 0)?;
                let offsets = group.topics.iter().flat_map(|topic| {
                    topic.partitions.iter().filter(|p| p.committed_offset >= 0).map(|p| {
                        let tp = TopicPartition { topic: topic.name.clone(), partition: p.partition_index };
                        (tp, Offset(p.committed_offset))
                    })
                });
                Some(Answer::Committed(offsets.collect()))
            }
            ResponseKind::OffsetCommit(response) => {
                let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
                match partitions.find_map(|p| ErrorCode::try_from_code(p.error_code)) {
                    None => Some(Answer::Commit(true)),
                    Some(ErrorCode::UnknownMemberId) => Some(Answer::Commit(false)),
                    Some(_) => None,
                }
            }
            _ => None,
        }
    }
}
