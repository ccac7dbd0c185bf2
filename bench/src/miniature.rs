//! Simulates a load without moving its bytes.
//!
//! Clients send short, uncompressed values, and the world charges for each record as if it were the real one.
//! Configs that count bytes shrink to match, so batches and fetches hold as many records as they would.
//!
//! A search for the highest rate does this by itself for plain values of one size, unless the user sets topic configs,
//! broker configs or `--no-reuse`.

use bytes::Bytes;
use trial_client::producer::ProducerConfig;
use trial_meter::OmittedBytes;
use trial_node::Span;
use trial_text::quantity::{format_bandwidth, parse_bandwidth};
use trial_wire::batch::{BatchBuilder, HEADER_LEN, RECORD_OVERHEAD_MAX};
use trial_wire::codec::Compression;
use trial_workloads::{Corpus, Keys, Pace};
use trial_world::{RealRecord, StandIn};

use crate::load::{Load, Properties, RealTopics};

/// As long as the value of every record.
pub(crate) const VALUE: [u8; 16] = [0; 16];
/// The plain bytes from which the compressed size is measured.
const SAMPLE_BYTES: usize = 2 << 20;
/// The default `bandwidth` of `[object_store]`.
pub const STORE_BYTES_PER_S: u64 = 80_000_000;
/// Configs that count the bytes of batches, with their defaults.
const CONSUMER_LIMITS: [(&str, u64); 3] =
    [("fetch.min.bytes", 1), ("fetch.max.bytes", 50 << 20), ("max.partition.fetch.bytes", 1 << 20)];
const BROKER_LIMITS: [(&str, u64); 5] = [
    ("replica.fetch.min.bytes", 1),
    ("replica.fetch.max.bytes", 1 << 20),
    ("replica.fetch.response.max.bytes", 10 << 20),
    ("leader.replication.throttled.rate", i64::MAX as u64),
    ("follower.replication.throttled.rate", i64::MAX as u64),
];

/// The sizes of a load's real records, and of those that stand in for them.
#[derive(Clone, Copy, Debug)]
pub struct Miniature {
    record: RealRecord,
    key: Option<&'static [u8]>,
    value_bytes: usize,
    /// The mean size of a real record in its batch, after compression.
    pub stored_bytes: usize,
    /// The size of a typical batch of stand-ins.
    short_batch_bytes: usize,
    /// The size of the real batch that it stands for.
    real_batch_bytes: usize,
    /// The records in either.
    batch_records: usize,
}

impl Miniature {
    /// Measures the records of `load`. Returns `None` if they are too short to gain anything, or too long for a
    /// request.
    pub fn of(load: &Load) -> Option<Miniature> {
        let config = ProducerConfig::from_properties(&load.producer).ok()?;
        let key = (load.keys != Keys::None).then_some(&VALUE[..8]);
        let value_bytes = load.mean_value_bytes() as usize;
        let lingering = lingering(load, config.linger).min(SAMPLE_BYTES / (value_bytes + 1)).max(1);
        let per_batch = |stored| records_per_batch(&config, value_bytes, stored).min(lingering);
        // Batches are filled by compressed size, and larger batches compress better.
        let records = per_batch(stored_bytes(load, &config, key, per_batch(value_bytes + 1)));
        let stored_bytes = stored_bytes(load, &config, key, records);
        let short = short_batch_bytes(key, records);
        let real = load.stands_for;
        let omitted = match real {
            Some(_) => stored_bytes.saturating_sub((short + records / 2) / records),
            None => stored_bytes.checked_sub((short - HEADER_LEN + records / 2) / records)?,
        };
        let parts = |per_record: f64| (per_record * f64::from(u16::MAX)) as u16;
        let record = RealRecord {
            omitted_bytes: omitted as u32,
            plain_bytes: value_bytes as u32,
            codec: config.compression.codec,
            batches: real.map_or(0, |real| parts(real.batches)),
            requests: real.map_or(0, |real| parts(real.requests)),
            bundled: real.map_or(0, |real| (real.bundle - 1) as u8),
        };

        let fits = HEADER_LEN + RECORD_OVERHEAD_MAX + value_bytes
            <= config.max_request_size.min(config.buffer_memory);
        (fits && (real.is_some() || value_bytes > VALUE.len())).then_some(Miniature {
            record,
            key,
            value_bytes,
            stored_bytes,
            short_batch_bytes: short,
            real_batch_bytes: short + records * omitted,
            batch_records: records,
        })
    }

    /// The miniature by which brokers scale their limits, if each of the `loads` has its own.
    pub(crate) fn of_all(each: &[Miniature], loads: &[Load]) -> Option<Miniature> {
        // The records of internal topics count as this one's.
        let mut all = *each.iter().min_by_key(|one| one.stored_bytes)?;
        all.record.bundled = 0;
        if each.len() > 1 {
            (all.record.batches, all.record.requests) = (0, 0);
            (all.short_batch_bytes, all.real_batch_bytes) = (0, 0);
            for (one, load) in each.iter().zip(loads) {
                let rate = if let Pace::Steady(rate) = load.pace { rate.records_per_s() } else { 1.0 };
                let per_s = |bytes: usize| (bytes as f64 * rate / one.batch_records as f64).ceil() as usize;
                all.short_batch_bytes += per_s(one.short_batch_bytes);
                all.real_batch_bytes += per_s(one.real_batch_bytes);
            }
        }
        Some(all)
    }

    /// Tells the world what the records and partitions of `loads` stand for.
    pub(crate) fn stand_in(&self, loads: &[Load]) -> StandIn {
        let replicas = |load: &Load| -> f64 {
            load.topics
                .iter()
                .map(|topic| f64::from(topic.partitions) * f64::from(topic.replication_factor))
                .sum()
        };
        let run: f64 = loads.iter().map(replicas).sum();
        let real: f64 =
            loads.iter().map(|load| load.stands_for.map_or(replicas(load), |real| real.replicas)).sum();

        let read = |per_record: fn(&RealTopics) -> f64| -> f64 {
            let each = loads.iter().filter_map(|load| match (&load.stands_for, &load.pace) {
                (Some(real), Pace::Steady(rate)) => Some(
                    per_record(real)
                        * f64::from(real.bundle)
                        * rate.records_per_s()
                        * load.groups.len() as f64,
                ),
                _ => None,
            });
            each.sum()
        };
        let fetches_percent = (100.0 * read(|real| real.fetches) / read(|real| real.requests)).round() as u32;
        StandIn {
            record: self.record,
            replicas_percent: (real * 100.0 / run).round() as u32,
            fetches_percent,
        }
    }

    /// The size of a stand-in with its share of a typical batch's header. Limits in bytes are scaled for it.
    pub fn short_record_bytes(&self) -> f64 {
        self.short_batch_bytes as f64 / self.batch_records as f64
    }

    /// The values for a stage with these producer configs. With batches of its own, those of the real clients
    /// say nothing about it.
    pub(crate) fn values(&self, stage: &Properties) -> Corpus {
        let mut record = self.record;
        if stage.contains_key("batch.size") {
            (record.batches, record.requests) = (0, 0);
        }
        Corpus::new(vec![Bytes::from(record.to_value())])
    }

    pub(crate) fn omitted_bytes(&self) -> OmittedBytes {
        OmittedBytes {
            value: self.value_bytes.saturating_sub(VALUE.len()) as u64,
            sent: self.record.omitted_bytes.into(),
        }
    }

    pub(crate) fn shrink_producer(&self, properties: &mut Properties) {
        // The producer itself reports an invalid config.
        let Ok(real) = ProducerConfig::from_properties(properties) else { return };
        let records = records_per_batch(&real, self.value_bytes, self.stored_bytes);
        let bound = BatchBuilder::record_size_bound(self.key, Some(&VALUE), &[])
            .max(RECORD_OVERHEAD_MAX + VALUE.len());
        let full = short_batch_bytes(self.key, records - 1) + bound;
        let overflows = HEADER_LEN + self.stored_bytes >= real.batch_size;
        let buffers =
            real.buffer_memory / real.batch_size.max(HEADER_LEN + RECORD_OVERHEAD_MAX + self.value_bytes);
        for (name, bytes) in [
            ("batch.size", if overflows { HEADER_LEN } else { full }),
            ("buffer.memory", buffers.max(1) * full),
            (
                "max.request.size",
                (self.shrunk(real.max_request_size as u64) as usize).max(HEADER_LEN + bound),
            ),
        ] {
            properties.insert(name.to_owned(), bytes.to_string());
        }
        // The levels stay, because the world charges for them.
        properties.remove("compression.type");
    }

    pub(crate) fn shrink_consumer(&self, properties: &mut Properties) {
        self.shrink(properties, &CONSUMER_LIMITS);
    }

    pub(crate) fn shrink_broker(&self, properties: &mut Properties) {
        self.shrink(properties, &BROKER_LIMITS);
    }

    /// Slows the object store down, so that a request takes as long as with the real records.
    pub(crate) fn shrink_store(&self, store: &mut Properties) {
        let given = store.get("bandwidth").map_or(Ok(STORE_BYTES_PER_S), |text| parse_bandwidth(text));
        if let Ok(bytes_per_s) = given {
            store.insert("bandwidth".to_owned(), format_bandwidth(self.shrunk(bytes_per_s)));
        }
    }

    fn shrink(&self, properties: &mut Properties, limits: &[(&str, u64)]) {
        for (name, default) in limits {
            if let Ok(bytes) = properties.get(*name).map_or(Ok(*default), |given| given.trim().parse()) {
                properties.insert((*name).to_owned(), self.shrunk(bytes).to_string());
            }
        }
    }

    fn shrunk(&self, bytes: u64) -> u64 {
        (u128::from(bytes) * self.short_batch_bytes as u128).div_ceil(self.real_batch_bytes as u128) as u64
    }
}

/// The number of records that reach one batch while it lingers.
fn lingering(load: &Load, linger: Span) -> usize {
    let Pace::Steady(rate) = &load.pace else { return usize::MAX };
    let open = load
        .topics
        .iter()
        .map(|topic| if load.keys == Keys::None { 1 } else { u128::from(topic.partitions) });
    let batches = open.sum::<u128>() * u128::from(load.producers);
    let waited = u128::from(linger.max(Span::from_millis(1)).0);
    1 + (u128::from(rate.records) * waited / (u128::from(rate.per.0) * batches).max(1)) as usize
}

/// The number of real records in a full batch. The last one must fit before compression.
fn records_per_batch(config: &ProducerConfig, value_bytes: usize, stored_bytes: usize) -> usize {
    1 + config.batch_size.saturating_sub(HEADER_LEN + RECORD_OVERHEAD_MAX + value_bytes) / stored_bytes
}

/// The mean size of a real record in batches of `records`.
fn stored_bytes(load: &Load, config: &ProducerConfig, key: Option<&[u8]>, records: usize) -> usize {
    if let Some(real) = load.stands_for {
        return (real.stored_bytes as usize).max(1);
    }

    let mut count = 0;
    let mut plain = 0;
    let mut stored = 0;
    while plain < SAMPLE_BYTES {
        let mut batch = BatchBuilder::new(config.compression);
        for number in count..count + records {
            batch.push(0, key, Some(load.values.value(number as u64)), &[]);
        }
        count += records;
        plain += batch.uncompressed_size();
        stored += batch.take().bytes().len() - HEADER_LEN;
    }
    ((stored + count / 2) / count).max(1)
}

fn short_batch_bytes(key: Option<&[u8]>, records: usize) -> usize {
    let mut batch = BatchBuilder::new(Compression::None);
    for _ in 0..records {
        batch.push(0, key, Some(&VALUE), &[]);
    }
    batch.uncompressed_size().max(HEADER_LEN)
}
