//! Generates load with librdkafka and prints one measurement.
//!
//! Arguments: bootstrap servers, topic, and one of
//! `produce SIZE RECORDS` (MB/s once connected, acks=all), `consume SIZE RECORDS` (MB/s), `sync SIZE RECORDS` (median round trip in µs,
//! sending one record at a time with acks=all), `paced SIZE RATE` (median µs from the intended send time to the
//! acknowledgement, at RATE records per second on an existing topic), `delete` (removes the topic).

use std::collections::BTreeSet;
use std::error::Error;
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::Message;
use rdkafka::producer::{
    BaseRecord, DeliveryResult, FutureProducer, FutureRecord, Producer, ProducerContext, ThreadedProducer,
};
use rdkafka::{ClientContext, Offset, TopicPartitionList};

const PARTITIONS: i32 = 6;

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    if let [servers, topic, what] = args.as_slice()
        && what == "delete"
    {
        return delete(servers, topic);
    }
    let [servers, topic, what, size, records] = args.as_slice() else {
        return Err(
            "arguments: SERVERS TOPIC produce|consume|sync|paced SIZE RECORDS, or SERVERS TOPIC delete"
                .into(),
        );
    };
    let (size, records): (usize, usize) = (size.parse()?, records.parse()?);
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("acks", "all");
    let began;
    match what.as_str() {
        "produce" => {
            create(&config, topic)?;
            config.set("linger.ms", "10").set("batch.size", "1000000").set("batch.num.messages", "10000");
            config.set("queue.buffering.max.kbytes", "262144").set("enable.idempotence", "true");
            let producer: ThreadedProducer<FirstFailure> =
                config.create_with_context(FirstFailure::default())?;
            warm_up(&producer, topic)?;
            began = Instant::now();
            send(&producer, topic, size, records)?;
            drain(&producer)?;
        }
        "consume" => {
            config.set("group.id", "load").set("fetch.message.max.bytes", "4194304");
            // The answer to a commit would end a poll without a record.
            config.set("enable.auto.commit", "false");
            // By default, librdkafka stops fetching a partition once it has buffered 100,000 records or 64 MiB. It resumes only
            // after an empty Fetch for the other partitions has waited half a second.
            config.set("queued.min.messages", "10000000").set("queued.max.messages.kbytes", "1048576");
            let consumer: BaseConsumer = config.create()?;
            let mut partitions = TopicPartitionList::new();
            for index in 0..PARTITIONS {
                partitions.add_partition_offset(topic, index, Offset::Offset(0))?;
            }
            consumer.assign(&partitions)?;
            let next = || -> Result<_, Box<dyn Error>> {
                Ok(consumer.poll(Duration::from_secs(30)).ok_or("nothing more comes")??)
            };
            // Rewind once every partition has delivered, because the client can take a second to connect.
            let mut come = BTreeSet::new();
            while come.len() < PARTITIONS as usize {
                come.insert(next()?.partition());
            }
            consumer.seek_partitions(partitions, Duration::from_secs(30))?;
            began = Instant::now();
            let mut bytes = 0;
            while bytes < size * records {
                bytes += next()?.payload_len();
            }
        }
        "sync" => {
            create(&config, topic)?;
            config.set("linger.ms", "0");
            let producer: FutureProducer = config.create()?;
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            let payload = vec![b'x'; size];
            let mut times = Vec::new();
            for _ in 0..records {
                let sent = Instant::now();
                let record = FutureRecord::<(), [u8]>::to(topic).payload(&payload);
                runtime.block_on(producer.send(record, Duration::ZERO)).map_err(|(error, _)| error)?;
                times.push(sent.elapsed().as_micros());
            }
            times.sort_unstable();
            println!("{}", times[times.len() / 2]);
            return Ok(());
        }
        "paced" => {
            config.set("linger.ms", "5").set("batch.size", "1000000").set("enable.idempotence", "true");
            let producer: ThreadedProducer<Latencies> =
                config.set("socket.nagle.disable", "true").create_with_context(Latencies::default())?;
            let (payload, start) = (vec![b'x'; size], Instant::now());
            for n in 0..records * 10 {
                let intended = start + Duration::from_secs_f64(n as f64 / records as f64);
                std::thread::sleep(intended.saturating_duration_since(Instant::now()));
                let record = BaseRecord::<(), [u8], _>::with_opaque_to(topic, Box::new(intended));
                producer.send(record.payload(&payload)).map_err(|(error, _)| error)?;
            }
            producer.flush(Duration::from_secs(30))?;
            // The first three seconds are the warm-up.
            let mut times = producer.context().0.lock().unwrap().split_off(records * 3);
            times.sort_unstable();
            println!("{}", times[times.len() / 2].as_micros());
            return Ok(());
        }
        other => return Err(format!("unknown mode {other:?}; use produce, consume, sync or paced").into()),
    }
    println!("{:.1}", (size * records) as f64 / 1e6 / began.elapsed().as_secs_f64());
    Ok(())
}

#[derive(Default)]
struct Latencies(Mutex<Vec<Duration>>);

impl ClientContext for Latencies {}

impl ProducerContext for Latencies {
    type DeliveryOpaque = Box<Instant>;

    fn delivery(&self, result: &DeliveryResult<'_>, intended: Box<Instant>) {
        assert!(result.is_ok(), "a record failed");
        self.0.lock().unwrap().push(intended.elapsed());
    }
}

/// Keeps the first error of a delivery.
#[derive(Default)]
struct FirstFailure(OnceLock<KafkaError>);

impl ClientContext for FirstFailure {}

impl ProducerContext for FirstFailure {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        if let Err((error, _)) = result {
            self.0.get_or_init(|| error.clone());
        }
    }
}

/// Writes an empty record to each partition, because the client idles for a second before its first one.
fn warm_up(producer: &ThreadedProducer<FirstFailure>, topic: &str) -> Result<(), KafkaError> {
    for partition in 0..PARTITIONS {
        producer.send(BaseRecord::<(), ()>::to(topic).partition(partition)).map_err(|(error, _)| error)?;
    }
    drain(producer)
}

/// Waits until each record is acknowledged or has timed out. `flush` would wait in steps of 100 ms.
fn drain(producer: &ThreadedProducer<FirstFailure>) -> Result<(), KafkaError> {
    while producer.in_flight_count() > 0 {
        std::thread::sleep(Duration::from_millis(1));
    }
    producer.context().0.get().cloned().map_or(Ok(()), Err)
}

fn send(
    producer: &ThreadedProducer<FirstFailure>,
    topic: &str,
    size: usize,
    records: usize,
) -> Result<(), KafkaError> {
    let payload: Vec<u8> =
        (0..size).map(|i| b"the quick brown fox jumps over the lazy dog "[i % 44]).collect();
    for _ in 0..records {
        while let Err((error, _)) = producer.send(BaseRecord::<(), [u8]>::to(topic).payload(&payload)) {
            if error.rdkafka_error_code() != Some(RDKafkaErrorCode::QueueFull) {
                return Err(error);
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }
    Ok(())
}

/// Creates the topic with the cluster's default replication factor and waits for its leaders.
fn create(config: &ClientConfig, topic: &str) -> Result<(), Box<dyn Error>> {
    let admin: AdminClient<DefaultClientContext> = config.create()?;
    let new = NewTopic::new(topic, PARTITIONS, TopicReplication::Fixed(-1));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    for made in runtime.block_on(admin.create_topics([&new], &AdminOptions::new()))? {
        made.map_err(|(_, code)| KafkaError::AdminOp(code))?;
    }
    std::thread::sleep(Duration::from_secs(1));
    Ok(())
}

fn delete(servers: &str, topic: &str) -> Result<(), Box<dyn Error>> {
    let admin: AdminClient<DefaultClientContext> =
        ClientConfig::new().set("bootstrap.servers", servers).create()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    for deleted in runtime.block_on(admin.delete_topics(&[topic], &AdminOptions::new()))? {
        deleted.map_err(|(_, code)| KafkaError::AdminOp(code))?;
    }
    Ok(())
}
