//! Works out the most that a broker's logs hold, from the rules by which they roll and delete segments.
//!
//! - Records: Each has its share of a batch's 61-byte header, in batches as full as the average rate makes
//!   them.
//! - Whole segments: Retention deletes a segment only once its newest record has expired. Every replica can
//!   hold one more, up to `segment.bytes` or `segment.ms`.
//! - Deleting: A check every five minutes finds an expired segment, and the next removes its files.
//! - Peaks: A day has the `--average`, but all of that may come at the peak rate. This matters for a
//!   retention of hours.
//! - Indexes: 20 bytes for every 4 KiB or every batch.
//! - Internal topics: 1.2 GB for the metadata log, and 200 MiB of `__consumer_offsets` for each group.
//! - A failure: If the replicas of the brokers that `--survive` names are moved to the others, those are at
//!   most 95 % full. One broker's replicas stay in its zone, so with two brokers per zone the other needs
//!   room for both.
//!
//! A search sets `segment.ms` to a 24th of the retention if that saves paid space. With tiered storage, disks
//! hold the local retention, and the store holds one copy of the whole. The store is only priced; in the
//! runs, one more reader stands in for the uploads.

use trial_node::Span;

use super::candidate::Candidate;
use super::price::StoreUse;
use super::question::{ConfigsByOwner, SizeQuestion, seconds};

const MIB: f64 = (1 << 20) as f64;
const DAY_S: f64 = 86_400.0;
/// An entry in the offset index and one in the time index.
const INDEX_ENTRY_BYTES: f64 = 8.0 + 12.0;
/// The last blocks of a segment's log, two indexes and producer snapshot.
const SEGMENT_FILES_BYTES: f64 = 4.0 * 4_096.0;
/// `metadata.max.retention.bytes`, which the metadata log keeps beside its active segment.
const METADATA_RETENTION_BYTES: f64 = 100.0 * MIB;
/// After a failure, logs may grow into the reserve above `--disk-fill`, up to this share of a disk.
const FILL_AFTER_FAILURE: f64 = 0.95;
/// A segment is uploaded in parts of this size, and its indexes in one more request.
const UPLOAD_PART_BYTES: f64 = 8.0 * MIB;
/// A search rolls segments this many times per retention, but no more often than [`ROLL_MIN`].
const ROLLS: u32 = 24;
const ROLL_MIN: Span = Span::from_secs(600);
/// Each segment takes two of the 65,530 memory maps that Linux allows a process by default.
const SEGMENTS_MAX: u32 = 20_000;
/// The configs that decide when a segment rolls.
const ROLL_CONFIGS: [&str; 5] =
    ["segment.ms", "segment.bytes", "log.roll.ms", "log.roll.hours", "log.segment.bytes"];

/// The most that the logs hold at any time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Space {
    /// On the fullest broker.
    pub steady_bytes: f64,
    /// The same once the replicas of the brokers that the goal lets fail have been moved to the others.
    pub after_failure_bytes: f64,
    /// In the object store, if the cluster has tiered storage.
    pub store: Option<StoreUse>,
}

/// The configs that decide how long a record stays on a disk beyond its retention.
#[derive(Clone, Copy, Debug)]
pub(super) struct LogRules {
    pub segment_bytes: f64,
    pub segment_s: f64,
    pub check_s: f64,
    pub delete_delay_s: f64,
    index_interval_bytes: f64,
}

impl LogRules {
    pub fn of(candidate: &Candidate) -> LogRules {
        let configs = &candidate.tuning.configs;
        let given = |topic, broker| configs.number(topic).or_else(|| configs.number(broker));
        let roll_ms = given("segment.ms", "log.roll.ms")
            .unwrap_or_else(|| configs.number("log.roll.hours").unwrap_or(168.0) * 3.6e6);
        LogRules {
            segment_bytes: given("segment.bytes", "log.segment.bytes").unwrap_or(1_024.0 * MIB),
            segment_s: candidate.roll.map_or(roll_ms / 1e3, seconds),
            check_s: configs.number("log.retention.check.interval.ms").unwrap_or(300e3) / 1e3,
            delete_delay_s: given("file.delete.delay.ms", "log.segment.delete.delay.ms").unwrap_or(60e3)
                / 1e3,
            index_interval_bytes: given("index.interval.bytes", "log.index.interval.bytes")
                .unwrap_or(4_096.0),
        }
    }

    /// The time from a segment's expiry until its files are gone. One check finds it, and a later one removes it.
    fn lag_s(&self) -> f64 {
        self.check_s * (1.0 + (self.delete_delay_s / self.check_s).ceil())
    }
}

impl ConfigsByOwner {
    /// A topic's or broker's config, if it is given as a number above zero.
    pub(super) fn number(&self, name: &str) -> Option<f64> {
        let value = self.topic.get(name).or_else(|| self.broker.get(name))?;
        value.trim().parse().ok().filter(|number: &f64| number.is_finite() && *number > 0.0)
    }
}

impl Space {
    /// The logs of `candidate` if the peak is `rate`, and the average grows with it.
    pub fn at(question: &SizeQuestion, candidate: &Candidate, rate: f64) -> Space {
        let rules = LogRules::of(candidate);
        let partitions = f64::from(candidate.partitions);
        let copy = copy_bytes(question, candidate, &rules, rate, candidate.local_retention_s(question));
        let held = |share: f64| copy * share + internal_bytes(question, candidate);

        let store = candidate.is_tiered().then(|| {
            let demand = &question.demand;
            let bytes_per_s = rate * demand.average_share * candidate.tuning.stored_bytes;
            let segments_per_s = (bytes_per_s / rules.segment_bytes).max(partitions / rules.segment_s);
            StoreUse {
                bytes: copy_bytes(question, candidate, &rules, rate, demand.retention_s()),
                puts_per_s: bytes_per_s / UPLOAD_PART_BYTES + 2.0 * segments_per_s,
                gets_per_s: 0.0,
            }
        });
        Space {
            steady_bytes: held(candidate.fullest_share(question)),
            after_failure_bytes: held(share_after_failure(question, candidate)),
            store,
        }
    }

    /// The smallest disk that has room for these logs.
    pub fn disk_bytes(&self, question: &SizeQuestion) -> f64 {
        let fill = question.goal.disk_fill;
        (self.steady_bytes / fill).max(self.after_failure_bytes / fill.max(FILL_AFTER_FAILURE))
    }
}

/// The most that one replica of every partition holds. Retention deletes whole segments, and only once their
/// newest record has expired. Partitions that began together roll together, so all may be at their largest at once.
fn copy_bytes(
    question: &SizeQuestion,
    candidate: &Candidate,
    rules: &LogRules,
    rate: f64,
    kept_s: f64,
) -> f64 {
    let tuning = &candidate.tuning;
    let lasting = question.lasting();
    let partitions = f64::from(candidate.partitions);
    let peak = rate * (1.0 - lasting.share) * tuning.stored_bytes;
    // A day has the average, but all of that may come at the peak rate.
    let daily = peak * question.demand.average_share * DAY_S;
    let written = |length_s: f64| (length_s / DAY_S).floor() * daily + (length_s % DAY_S * peak).min(daily);

    let due_s = kept_s + rules.lag_s();
    let logs = (written(due_s) + partitions * rules.segment_bytes).min(written(due_s + rules.segment_s));
    let segments = (logs / rules.segment_bytes).max(partitions * due_s / rules.segment_s) + 2.0 * partitions;
    let indexed_every = rules.index_interval_bytes.max(tuning.stored_bytes * tuning.batch_records);
    let unlimited = lasting.bytes as f64 * rate / question.demand.rate;
    logs * (1.0 + INDEX_ENTRY_BYTES / indexed_every) + segments * SEGMENT_FILES_BYTES + unlimited
}

/// The metadata log, and for each group an active and an uncleaned segment of `__consumer_offsets`.
pub(super) fn internal_bytes(question: &SizeQuestion, candidate: &Candidate) -> f64 {
    let configs = &candidate.tuning.configs;
    let metadata = configs.number("metadata.log.segment.bytes").unwrap_or(1_024.0 * MIB);
    let segment = configs.number("offsets.topic.segment.bytes").unwrap_or(100.0 * MIB);
    let partitions = configs.number("offsets.topic.num.partitions").unwrap_or(50.0);
    let hosted = (partitions * 3.0 / f64::from(candidate.brokers)).ceil().min(partitions);
    metadata + METADATA_RETENTION_BYTES + 2.0 * segment * hosted.min(question.demand.groups.into())
}

/// The share of all records that the fullest broker holds once the others have taken over from the failed ones.
fn share_after_failure(question: &SizeQuestion, candidate: &Candidate) -> f64 {
    let Candidate { brokers, partitions, .. } = *candidate;
    let zones = question.demand.zones;
    let all = partitions * question.demand.replication_factor;
    let lost = question.lost(question.goal.survive, brokers);
    let mut replicas = all.div_ceil((brokers - lost).max(1));
    // If every zone has a replica of each partition, those of one lost broker must stay in its zone.
    if lost > 0 && question.demand.replication_factor >= zones && brokers / zones > 1 {
        replicas = replicas.max(all.div_ceil(zones).div_ceil(brokers / zones - 1));
    }
    (f64::from(replicas.min(partitions)) / f64::from(partitions)).max(candidate.fullest_share(question))
}

/// The largest figure up to `most` that `fits`, or 0.
fn largest(most: f64, fits: impl Fn(f64) -> bool) -> f64 {
    let (mut low, mut high) = (0.0, most);
    for _ in 0..64 {
        let middle = f64::midpoint(low, high);
        if fits(middle) { low = middle } else { high = middle }
    }
    low
}

impl Candidate {
    /// The logs at the question's load.
    pub fn space(&self, question: &SizeQuestion) -> Space {
        Space::at(question, self, question.demand.rate)
    }

    /// The disk that the load needs, with its headroom.
    pub fn needed_disk_bytes(&self, question: &SizeQuestion) -> f64 {
        Space::at(question, self, question.grown_rate()).disk_bytes(question)
    }

    /// The time for which brokers keep records.
    pub fn local_retention_s(&self, question: &SizeQuestion) -> f64 {
        let total = question.demand.retention_s();
        if self.is_tiered() { seconds(question.local_retention()).min(total) } else { total }
    }

    /// A `segment.ms` that keeps the unexpired part of a segment small, unless rolling is pinned.
    pub fn early_roll(&self, question: &SizeQuestion) -> Option<Span> {
        let configs = &self.tuning.configs;
        let rolls = (SEGMENTS_MAX / self.replicas(question).max(1)).saturating_sub(2).clamp(1, ROLLS);
        let minutes = (self.local_retention_s(question) / 60.0 / f64::from(rolls)).ceil() as u64;
        let is_free = ROLL_CONFIGS.iter().all(|name| configs.number(name).is_none());
        is_free.then(|| Span::from_secs(minutes * 60).max(ROLL_MIN))
    }

    /// The peak rate at which the logs fill the disks. `None` if nobody said how long a given cluster keeps its
    /// records.
    pub fn space_capacity(&self, question: &SizeQuestion) -> Option<f64> {
        let SizeQuestion { demand, pins, .. } = question;
        let is_known = demand.retention.is_some() || question.lasting().bytes > 0 || !pins.is_one_cluster();
        let fits = |rate| Space::at(question, self, rate).disk_bytes(question) <= self.disk_bytes as f64;
        is_known.then(|| largest(demand.rate * 1e9, fits))
    }

    /// The longest time for which the disks can keep the records.
    pub fn retention_capacity_s(&self, question: &SizeQuestion) -> f64 {
        largest(3_650.0 * DAY_S, |kept_s| {
            let mut question = question.clone();
            let kept = Some(Span((kept_s * 1e9) as u64));
            (question.demand.retention, question.pins.local_retention) = (kept, kept);
            self.space(&question).disk_bytes(&question) <= self.disk_bytes as f64
        })
    }

    /// The time for which the disks last at the peak if nothing can be uploaded. Segments that were uploaded before
    /// still expire meanwhile.
    pub fn store_outage_max_s(&self, question: &SizeQuestion) -> f64 {
        let mut at_peak = question.clone();
        at_peak.demand.average_share = 1.0;
        let rules = LogRules::of(self);
        let room = self.disk_bytes as f64 - internal_bytes(question, self);
        let held = |away_s| copy_bytes(&at_peak, self, &rules, question.demand.rate, away_s);
        largest(3_650.0 * DAY_S, |away_s| held(away_s) * self.fullest_share(question) <= room)
    }

    /// The space that the fullest broker's logs need.
    pub fn fullest_bytes(&self, question: &SizeQuestion) -> f64 {
        self.space(question).steady_bytes
    }

    /// The size of the fullest broker's logs, as far as they fit.
    pub fn log_bytes(&self, question: &SizeQuestion) -> f64 {
        self.fullest_bytes(question).min(self.disk_bytes as f64 * question.goal.disk_fill)
    }

    /// The seconds until topics without a retention limit have filled disks that are not full yet.
    pub fn full_in_s(&self, question: &SizeQuestion) -> Option<f64> {
        let SizeQuestion { demand, goal, .. } = question;
        let records = demand.rate * demand.average_share * question.lasting().growing_share;
        let growth = records * self.tuning.stored_bytes * self.fullest_share(question);
        let free = self.disk_bytes as f64 * goal.disk_fill - self.fullest_bytes(question);
        (growth > 0.0 && free > 0.0 && !self.buys_space(question)).then(|| free / growth)
    }
}
