//! RabbitMQ producers and consumers.

use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use futures_util::future::{Either, select};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicPublishOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{BasicProperties, Channel};
use trial_client::producer::partition_for_key;
use trial_node::{Rng, Time};
use trial_workloads::{Corpus, Keys};

use super::schedule::{Clock, Schedule};
use super::tally::{Confirmed, Tally};

/// The header that holds a message's key.
pub(super) const KEY: &str = "key";

/// State shared by the clients of a load.
#[derive(Debug)]
pub(super) struct Shared {
    pub clock: Clock,
    pub keys: Keys,
    pub values: Corpus,
    tally: Mutex<Tally>,
}

impl Shared {
    pub fn new(clock: Clock, keys: Keys, values: Corpus, groups: usize) -> Shared {
        Shared { clock, keys, values, tally: Mutex::new(Tally::new(groups)) }
    }

    /// Locks the load's counters. Never block or await while holding the guard.
    pub fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A producer whose channel has publisher confirms enabled.
#[derive(Clone, Debug)]
pub(super) struct Producer {
    pub channel: Channel,
    pub exchange: ShortString,
    /// The routing keys of the topic's partitions.
    pub partitions: Arc<[ShortString]>,
    /// Index among the load's producers.
    pub index: u64,
    /// Maximum number of messages awaiting a confirm.
    pub unconfirmed_max: usize,
}

impl Producer {
    /// Sends this producer's messages until the schedule stops and all confirms have arrived.
    pub async fn run(self, load: Arc<Shared>, schedule: Arc<Schedule>) -> lapin::Result<()> {
        let mut next = self.index;
        let mut turn = self.index as usize;
        let mut rng = Rng::named(self.index, "keys");
        let mut unconfirmed = FuturesUnordered::new();
        let mut answers: Vec<Option<Confirmed>> = Vec::new();

        loop {
            while unconfirmed.len() < self.unconfirmed_max
                && let Some(intended) = schedule.take(next)
            {
                let key = load.keys.key(next, &mut rng);
                let partition = match key {
                    Some(key) => partition_for_key(&key, self.partitions.len()),
                    None => turn % self.partitions.len(),
                };
                let value = load.values.value(next).clone();
                unconfirmed.push(self.publish(load.clock, partition, key, value, intended));
                next += schedule.producers();
                turn += 1;
            }

            let mut wake = pin!(schedule.wait(self.index));
            if unconfirmed.is_empty() {
                if schedule.is_stopped() {
                    return Ok(());
                }
                wake.await;
                continue;
            }
            if let Either::Left((Some(answer), _)) = select(unconfirmed.next(), &mut wake).await {
                answers.push(answer?);
            }

            while let Some(Some(answer)) = unconfirmed.next().now_or_never() {
                answers.push(answer?);
            }

            let mut tally = load.tally();
            for answer in answers.drain(..) {
                match answer {
                    Some(message) => tally.confirmed(&message),
                    None => tally.refused(),
                }
            }
        }
    }

    /// Sends a message and waits for its confirm; `None` if RabbitMQ could not store it.
    async fn publish(
        &self,
        clock: Clock,
        partition: usize,
        key: Option<[u8; 8]>,
        value: Bytes,
        intended: Time,
    ) -> lapin::Result<Option<Confirmed>> {
        // Consumers share this process's clock, so the timestamp can carry the intended send time.
        let mut properties = BasicProperties::default().with_timestamp(intended.0);
        if let Some(key) = key {
            let mut headers = FieldTable::default();
            headers.insert(KEY.into(), AMQPValue::LongString(key.to_vec().into()));
            properties = properties.with_headers(headers);
        }
        let exchange = self.exchange.clone();
        let routing_key = self.partitions[partition].clone();
        let options = BasicPublishOptions::default();
        let sending = self.channel.basic_publish(exchange, routing_key, options, &value, properties);
        let confirm = sending.await?;
        let sent = clock.now();
        let is_stored = confirm.await?.is_ack();
        let bytes = (value.len() + key.map_or(0, |key| key.len())) as u64;
        Ok(is_stored.then(|| Confirmed { intended, sent, at: clock.now(), bytes }))
    }
}

/// Consumes one queue. Has its own channel because it acknowledges several messages at once.
#[derive(Debug)]
pub(super) struct Consumer {
    pub channel: Channel,
    pub queue: ShortString,
    /// Index of the group within the load.
    pub group: usize,
    /// Maximum number of messages per acknowledgement.
    pub acknowledge_after: usize,
}

impl Consumer {
    /// Consumes until the queue is deleted.
    pub async fn run(self, load: Arc<Shared>) -> lapin::Result<()> {
        let Consumer { channel, queue, group, acknowledge_after } = self;
        let options = BasicConsumeOptions::default();
        let mut deliveries = channel.basic_consume(queue, "".into(), options, FieldTable::default()).await?;
        let mut acknowledged = FuturesUnordered::new();
        let mut arrived: Vec<(Time, Time)> = Vec::new();
        while let Some(first) = deliveries.next().await {
            let mut last = first?;
            note(&mut arrived, &last, load.clock);
            while arrived.len() < acknowledge_after
                && let Some(Some(delivery)) = deliveries.next().now_or_never()
            {
                last = delivery?;
                note(&mut arrived, &last, load.clock);
            }
            {
                let mut tally = load.tally();
                for (intended, at) in arrived.drain(..) {
                    tally.read(group, intended, at);
                }
            }
            // The channel sends acks in the order they are first polled. `Acker` does not, and RabbitMQ drops
            // a consumer that sends cumulative acks out of order.
            acknowledged.push(channel.basic_ack(last.delivery_tag, BasicAckOptions { multiple: true }));
            while let Some(Some(sent)) = acknowledged.next().now_or_never() {
                sent?;
            }
        }
        Ok(())
    }
}

/// Records a message's intended send time and arrival time. Skips messages without a timestamp, which are not
/// ours.
fn note(arrived: &mut Vec<(Time, Time)>, delivery: &Delivery, clock: Clock) {
    let intended = delivery.properties.timestamp();
    arrived.extend(intended.map(|intended| (Time(intended), clock.now())));
}
