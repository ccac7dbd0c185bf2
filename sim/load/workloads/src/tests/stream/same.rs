//! Checks that a stream's bulk path sends the same requests as submitting each record individually and on
//! time.

use proptest::prelude::*;
use trial_client::network::TopicSlot;
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_client::testing::Machine;
use trial_client::timeout;
use trial_node::{Io, Now, TopicPartition};
use trial_wire::{Batches, ErrorCode, RequestKind};

use super::*;

/// The reference application, which wakes up for every record.
#[derive(Debug)]
struct OneByOne {
    producer: Producer,
    topic: TopicSlot,
    rate: Rate,
    /// The records' values, by their number.
    values: Vec<Bytes>,
    next: u64,
    stop_at: Time,
    stopped: bool,
    blocked: bool,
}

impl OneByOne {
    fn new(plan: &StreamWorkload, rate: Rate, values: Vec<Bytes>, cluster: &Cluster) -> OneByOne {
        let config = ProducerConfig::from_properties(&plan.config).unwrap();
        let client_id = StrBytes::from_static_str("client-producer-0");
        let mut producer = Producer::new(config, client_id, cluster.bootstrap()).unwrap();
        let topic = producer.topic(&plan.topic);
        let stop_at = plan.stop_at.unwrap();
        OneByOne { producer, topic, rate, values, next: 0, stop_at, stopped: false, blocked: false }
    }

    fn intended(&self) -> Time {
        seconds(1) + Span(self.next * self.rate.per.0 / self.rate.records)
    }
}

impl Machine for OneByOne {
    fn input(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.producer.handle(now, input, io);
        self.act(now, io);
    }

    fn act(&mut self, now: Now, io: &mut Io<'_>) {
        if !self.stopped && self.stop_at <= now.mono {
            self.stopped = true;
            self.producer.flush();
        }
        while !self.stopped && self.intended() <= now.mono {
            let record = ProducerRecord {
                timestamp: now.wall_ms,
                key: None,
                value: Some(&self.values[self.next as usize]),
                partition: None,
                headers: &[],
                token: self.next,
            };
            let refusal = self.producer.send(now, io, self.topic, &record).err();
            self.blocked = matches!(refusal, Some(SendError::NoMetadata | SendError::BufferFull));
            if self.blocked {
                break;
            }
            self.next += 1;
            self.producer.poll(now, io);
        }
        self.producer.poll(now, io);
        // A delivery may have freed memory for the blocked record.
        self.blocked &= self.producer.deliveries().len() == 0;
    }

    fn timeout(&self) -> Option<Time> {
        let next = if self.blocked || self.stopped { None } else { Some(self.intended()) };
        let stop = if self.stopped { None } else { Some(self.stop_at) };
        timeout::first([self.producer.poll_timeout(), next, stop])
    }
}

/// A sent batch: partition, size, producer state, timestamps and record values.
type Sent = (TopicPartition, usize, (i64, i16, i32), (i64, i64), Vec<Bytes>);

/// Lists each request's time and broker, plus its batches if it is a Produce request.
fn sent<M>(bench: &Bench<M>) -> Vec<(Time, trial_node::NodeId, i32, Vec<Sent>)> {
    let requests = bench.world.sent.iter().map(|(at, node, request)| {
        let mut batches = Vec::new();
        if let RequestKind::Produce(produce) = &*request.body {
            for topic in &produce.topic_data {
                for data in &topic.partition_data {
                    for batch in Batches::new(data.records.clone().unwrap()) {
                        let batch = batch.unwrap();
                        let header = batch.header();
                        let producer = (header.producer_id, header.producer_epoch, header.base_sequence);
                        let times = (header.base_timestamp, header.max_timestamp);
                        let records = batch.open(1 << 20).unwrap().to_vec().unwrap();
                        let values = records.into_iter().map(|record| record.value.unwrap());
                        let tp = TopicPartition { topic: topic_name("orders"), partition: data.index };
                        batches.push((tp, header.size, producer, times, values.collect()));
                    }
                }
            }
        }
        (*at, *node, request.correlation_id, batches)
    });
    requests.collect()
}

#[derive(Clone, Debug)]
struct Case {
    config: Vec<(&'static str, String)>,
    corpus: Vec<Vec<u8>>,
    rate: Rate,
    partitions: i32,
    latency_us: u64,
    errors: Vec<Option<ErrorCode>>,
}

fn config() -> impl Strategy<Value = Vec<(&'static str, String)>> {
    let batch_size = prop_oneof![Just(0u32), 100u32..6_000];
    let codec = prop::sample::select(vec!["none", "none", "none", "lz4", "zstd"]);
    let linger = prop_oneof![Just(0u32), 1u32..10, 50u32..150];
    (batch_size, codec, linger, 1u32..6, 10_000u32..60_000, 0u8..4).prop_map(
        |(batch_size, codec, linger, in_flight, memory, acks)| {
            vec![
                ("batch.size", batch_size.to_string()),
                ("compression.type", codec.to_owned()),
                ("linger.ms", linger.to_string()),
                ("max.in.flight.requests.per.connection", in_flight.to_string()),
                ("buffer.memory", memory.to_string()),
                ("max.request.size", "9000".to_owned()),
                ("acks", ["0", "1", "all", "all"][usize::from(acks)].to_owned()),
                ("enable.idempotence", (acks == 3).to_string()),
            ]
        },
    )
}

fn case() -> impl Strategy<Value = Case> {
    let value = (any::<u8>(), prop_oneof![8 => 0usize..300, 1 => 300usize..10_000]);
    let value = value.prop_map(|(byte, len)| (0..len).map(|n| byte.wrapping_mul((n >> 3) as u8)).collect());
    let errors = prop::sample::select(vec![
        None,
        None,
        None,
        Some(ErrorCode::MessageTooLarge),
        Some(ErrorCode::NotEnoughReplicas),
        Some(ErrorCode::CorruptMessage),
    ]);
    (
        config(),
        prop::collection::vec(value, 1..8),
        1_000u64..50_000_000,
        1i32..7,
        prop_oneof![Just(150u64), 1u64..30_000],
        prop::collection::vec(errors, 0..40),
    )
        .prop_map(|(config, corpus, per, partitions, latency_us, errors)| {
            let rate = Rate { records: 1, per: Span(per.max(20_000)) };
            Case { config, corpus, rate, partitions, latency_us, errors }
        })
}

/// Returns the values a stream sent, by record number. Every record must have been acknowledged or rejected
/// up front.
fn values(bench: &Bench<ClientNode>, rate: Rate) -> Vec<Bytes> {
    let mut values = SortedMap::new();
    let number = |at: Time| (at.since(seconds(1)).0 * rate.records).div_ceil(rate.per.0);
    for measure in &bench.world.measures {
        match measure {
            Measure::Acked { tp, base_offset, intended, .. } => {
                let log = &bench.world.cluster.topics[&tp.topic].1[tp.partition as usize].log;
                let batches = log.iter().map(|batch| trial_wire::Batch::parse(batch.clone()).unwrap());
                let batch =
                    batches.into_iter().find(|batch| batch.header().base_offset == base_offset.0).unwrap();
                let records = batch.open(1 << 20).unwrap().to_vec().unwrap();
                let times = intended.iter().flat_map(|told| (0..told.records).map(|n| told.nth(n)));
                values.extend(times.map(number).zip(records.into_iter().map(|record| record.value.unwrap())));
            }
            Measure::Failed { intended, error: "MESSAGE_TOO_LARGE", .. } => {
                let times = intended.iter().flat_map(|told| (0..told.records).map(|n| told.nth(n)));
                values.extend(times.map(|at| (number(at), Bytes::from(vec![0; 10_000]))));
            }
            _ => panic!("{measure:?}"),
        }
    }
    assert_eq!(values.last_key_value().map_or(0, |(last, _)| last + 1), values.len() as u64);
    values.into_values().collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn bulk_path_matches_sending_records_one_at_a_time(case in case(), reuse: bool) {
        let mut cluster = Cluster { serve: true, ..Cluster::new(3, "orders", case.partitions) };
        cluster.produce_latency = Span::from_micros(case.latency_us);
        cluster.produce_errors = case.errors;
        let mut corpus: Vec<Bytes> = case.corpus.into_iter().map(Bytes::from).collect();
        // The stream chooses which values to reuse. If we cannot recover them from the log, use a single
        // value.
        let told = cluster.produce_errors.is_empty() && !case.config.contains(&("acks", "0".to_owned()));
        let split = cluster.produce_errors.contains(&Some(ErrorCode::MessageTooLarge));
        if reuse && !told {
            corpus.truncate(1);
        }
        let mut config: SortedMap<String, String> =
            case.config.iter().map(|(name, value)| (name.to_string(), value.clone())).collect();
        if reuse {
            // Different timestamps would compress to different sizes.
            config.remove("compression.type");
        }
        let plan = StreamWorkload {
            config,
            corpus: Corpus::new(corpus),
            stop_at: Some(seconds(1) + Span::from_millis(200)),
            reuse: if reuse { Reuse::LikeKafka } else { Reuse::Never },
            ..stream(Pace::Steady(case.rate), &[])
        };
        let mut quick = bench(cluster.clone(), vec![Arc::new(plan.clone())]);
        quick.run_until(seconds(4));
        let values = if reuse && told {
            values(&quick, case.rate)
        } else {
            (0..10_001).map(|n| plan.corpus.value(n).clone()).collect()
        };
        let plain = OneByOne::new(&plan, case.rate, values, &cluster);
        let mut plain = Bench::new(cluster, |_, _| plain);
        plain.run_until(seconds(4));
        let mut plain = sent(&plain);
        let mut quick = sent(&quick);
        if reuse {
            // Template records share the batch's first timestamp, even after a split.
            for (_, _, _, batches) in plain.iter_mut().chain(&mut quick) {
                batches.iter_mut().for_each(|(_, _, _, times, _)| *times = (if split { 0 } else { times.0 }, 0));
            }
        }
        for (nth, (plain, quick)) in plain.iter().zip(&quick).enumerate() {
            prop_assert_eq!(plain, quick, "request {}", nth);
        }
        prop_assert_eq!(plain.len(), quick.len());
    }
}
