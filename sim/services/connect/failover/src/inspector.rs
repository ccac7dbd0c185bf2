//! An operator's tools for one cluster: questions about offsets, and a look at records.

use std::task::{Poll, ready};

use trial_client::admin::{Admin, AdminConfig};
use trial_client::consumer::{Consumer, ConsumerConfig, ResetPolicy};
use trial_client::timeout;
use trial_kit::wait::{Answer, Ask, Calls, GroupOffsets, Kafka, KafkaError, Topic};
use trial_node::{
    Behavior, ConnId, Endpoint, Input, Io, Now, Offset, OpenError, RecordId, Span, Time, TopicPartition,
};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_wire::list_offsets::LATEST;
use trial_workloads::conn_of;

/// The pause before a question is asked again.
const PAUSE: Span = Span::from_millis(250);
/// A refusal that has not come again for this long no longer explains a wait.
const REFUSAL_KEPT: Span = Span::from_secs(5);

/// The way to a cluster.
#[derive(Clone, Debug)]
pub(crate) struct Access {
    pub bootstrap: Vec<Endpoint>,
    pub login: SortedMap<String, String>,
    pub behavior: Behavior,
    pub client_id: StrBytes,
}

/// The clients of one procedure of [`trial_kit::wait`]. It never gives up: a call that fails is made again.
///
/// Call [`Inspector::handle`] before the procedure and [`Inspector::poll`] after it.
#[derive(Clone, Debug)]
pub(crate) struct Inspector {
    kafka: Kafka,
    consumer: Consumer,
    calls: Calls,
    /// The error of a call that a broker has just refused.
    pub refusal: Option<KafkaError>,
    refused_at: Time,
    /// The consumer's index of each partition that is being read.
    reading: SortedMap<TopicPartition, usize>,
    /// The records that nobody has taken yet, by that index.
    fetched: SortedMap<usize, Vec<Record>>,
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
        admin.network.behavior = access.behavior;
        let network = admin.network.clone();
        let consumer = ConsumerConfig { network, reset_policy: ResetPolicy::Earliest, ..Default::default() };

        Ok(Inspector {
            kafka: Kafka::new(Admin::new(admin, access.client_id.clone(), access.bootstrap.clone())?),
            consumer: Consumer::new(consumer, access.client_id.clone(), access.bootstrap.clone())?,
            calls: Calls::default(),
            refusal: None,
            refused_at: Time::ZERO,
            reading: SortedMap::new(),
            fetched: SortedMap::new(),
        })
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.kafka.owns(conn) || self.consumer.owns(conn)
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.kafka.poll_timeout(), self.consumer.poll_timeout(), self.calls.poll_timeout()])
    }

    /// Takes an input on one of its connections, or else only the time.
    pub fn handle(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        let input = input.and_then(|input| self.kafka.offer(now, input, io));
        if let Some(input) = input.filter(|it| conn_of(it).is_some_and(|conn| self.consumer.owns(conn))) {
            self.consumer.handle(now, input, io);
        }
        self.consumer.wake(now, io);
        self.calls.rewind(now);
        self.refusal.take_if(|_| now.mono > self.refused_at + REFUSAL_KEPT);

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

    /// Sends the new calls. Returns true if one has timed out, so that the procedure must run again.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        let has_news = self.kafka.poll(now, io);
        self.consumer.poll(now, io);
        has_news
    }

    pub fn close(&mut self, io: &mut Io<'_>) {
        self.kafka.close(io);
        self.consumer.disconnect(io);
    }

    /// Lists the partitions of those `topics` that exist.
    pub fn partitions(&mut self, now: Now, topics: &[String]) -> Poll<Vec<TopicPartition>> {
        let all = ready!(self.insist(now, |ask| ask.topics())).all;
        let wanted = all.iter().filter(|topic| topics.iter().any(|name| name == topic.name.as_str()));
        Poll::Ready(wanted.flat_map(Topic::topic_partitions).collect())
    }

    pub fn offset(&mut self, now: Now, tp: &TopicPartition, timestamp: i64) -> Poll<Offset> {
        self.insist(now, |ask| ask.offset(tp, timestamp))
    }

    /// Looks up the first record since a time, or else the end of the log.
    pub fn offset_since(&mut self, now: Now, tp: &TopicPartition, timestamp: i64) -> Poll<Offset> {
        // The end comes first, or a record could slip in between the two.
        let end = ready!(self.offset(now, tp, LATEST));
        self.offset(now, tp, timestamp.max(0)).map(|found| if found < Offset::ZERO { end } else { found })
    }

    pub fn committed(&mut self, now: Now, group: &str) -> Poll<GroupOffsets> {
        self.insist(now, |ask| ask.committed(group))
    }

    /// Repeats a single call until it succeeds.
    pub fn insist<T>(&mut self, now: Now, call: impl FnOnce(&mut Ask<'_>) -> Answer<T>) -> Poll<T> {
        match ready!(call(&mut self.kafka.resume(now, &mut self.calls))) {
            Ok(found) => return Poll::Ready(found),
            Err(KafkaError::Call(_)) => {}
            Err(refusal) => {
                self.refusal = Some(refusal);
                self.refused_at = now.mono;
            }
        }
        self.retry(now);
        Poll::Pending
    }

    /// Drops the last answer, so that its call is made again after a pause.
    pub fn retry(&mut self, now: Now) {
        self.kafka.resume(now, &mut self.calls).retry(PAUSE);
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
}

#[cfg(test)]
impl Access {
    pub fn to(rig: &trial_unit_test_rig::Rig) -> Access {
        Access {
            bootstrap: rig.bootstrap(),
            login: SortedMap::new(),
            behavior: Behavior::default(),
            client_id: "failover".into(),
        }
    }
}
