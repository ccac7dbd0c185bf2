//! Kafka's `RequestMetrics`: counts, errors and times for each kind of request.

use trial_client::errors;
use trial_node::{Span, Time};
use trial_wire::{ApiKey, ErrorCode, ResponseKind};

use super::quantiles::{DECAY_STEP, QUANTILES, Quantiles};
use super::store::Label::{Number, Text};
use super::{Metric, Samples};

/// The value of the `request` label. `Fetch` is the sum of its two kinds, which a scrape adds up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestName {
    Api(ApiKey),
    FetchConsumer,
    FetchFollower,
}

/// The stages of one request.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Stages {
    pub queue: Span,
    pub local: Span,
    pub remote: Span,
    /// Not part of the total, because the response leaves before the throttling starts (KIP-219).
    pub throttle: Span,
}

/// The number of kinds of fetches, which come first in [`RequestMetrics`].
const FETCH_KINDS: usize = 2;
const TIMES: [Metric; 5] =
    [Metric::TotalTime, Metric::QueueTime, Metric::LocalTime, Metric::RemoteTime, Metric::ThrottleTime];

/// The metrics of one node, indexed by kind of request.
#[derive(Clone, Debug, Default)]
pub(super) struct RequestMetrics(Vec<Option<Box<OfKind>>>);

/// The metrics of one kind of request.
#[derive(Clone, Debug, Default)]
pub(super) struct OfKind {
    name: String,
    /// True for a kind of fetch. Kafka reports its errors only under `Fetch`.
    is_part: bool,
    by_version: Vec<(i16, u64)>,
    by_error: Vec<(i16, u64)>,
    /// In the order of [`TIMES`].
    times: [Quantiles; TIMES.len()],
    /// The requests that had only remote time, which `times` lacks. Most do, and this saves four updates.
    only_remote: Quantiles,
    next_decay: Time,
}

impl RequestMetrics {
    #[inline]
    pub fn of(&mut self, name: RequestName) -> &mut OfKind {
        let index = match name {
            RequestName::FetchConsumer => 0,
            RequestName::FetchFollower => 1,
            RequestName::Api(api) => api as usize + FETCH_KINDS,
        };
        if self.0.len() <= index {
            self.0.resize(index + 1, None);
        }
        self.0[index].get_or_insert_with(|| OfKind::new(name))
    }

    pub fn scrape(&self, out: &mut Samples) {
        for kind in self.0.iter().flatten() {
            kind.scrape(out);
        }
        let mut fetch = OfKind::new(RequestName::Api(ApiKey::Fetch));
        for kind in self.0.iter().take(FETCH_KINDS).flatten() {
            fetch.add(OfKind::clone(kind));
        }
        fetch.scrape(out);
    }
}

impl OfKind {
    #[cold]
    fn new(name: RequestName) -> Box<OfKind> {
        let is_part = !matches!(name, RequestName::Api(_));
        let name = match name {
            RequestName::Api(api) => format!("{api:?}"),
            fetch => format!("{fetch:?}"),
        };
        Box::new(OfKind { name, is_part, ..OfKind::default() })
    }

    #[inline]
    fn decay_until(&mut self, at: Time) {
        while self.next_decay < at {
            for times in self.times.iter_mut().chain([&mut self.only_remote]) {
                times.decay();
            }
            self.next_decay += DECAY_STEP;
        }
    }

    fn add(&mut self, mut other: OfKind) {
        if self.by_version.is_empty() {
            *self = OfKind { name: std::mem::take(&mut self.name), is_part: false, ..other };
            return;
        }
        if other.by_version.is_empty() {
            return;
        }
        self.decay_until(other.next_decay);
        other.decay_until(self.next_decay);
        for &(version, more) in &other.by_version {
            count(&mut self.by_version, version, more);
        }
        for &(code, more) in &other.by_error {
            count(&mut self.by_error, code, more);
        }
        for (times, more) in self.times.iter_mut().zip(&other.times) {
            times.add(more);
        }
        self.only_remote.add(&other.only_remote);
    }

    pub fn completed(&mut self, at: Time, version: i16, stages: Stages) {
        // Only new requests displace old ones, so an idle broker keeps reporting its last times, as in Kafka.
        self.decay_until(at);
        count(&mut self.by_version, version, 1);
        if stages.queue.0 + stages.local.0 + stages.throttle.0 == 0 {
            return self.only_remote.record(stages.remote);
        }
        let [total, queue, local, remote, throttle] = &mut self.times;
        total.record(Span(stages.queue.0 + stages.local.0 + stages.remote.0));
        queue.record(stages.queue);
        local.record(stages.local);
        remote.record(stages.remote);
        throttle.record(stages.throttle);
    }

    /// Counts the error codes of the responses that producers and consumers depend on.
    pub fn count_errors(&mut self, response: &ResponseKind) {
        use ResponseKind as R;
        let mut add = |code| count(&mut self.by_error, code, 1);
        match response {
            R::Produce(r) => {
                for partition in r.responses.iter().flat_map(|t| &t.partition_responses) {
                    add(partition.error_code);
                }
            }
            R::Fetch(r) => {
                add(r.error_code);
                for partition in r.responses.iter().flat_map(|t| &t.partitions) {
                    add(partition.error_code);
                }
            }
            R::ListOffsets(r) => {
                for partition in r.topics.iter().flat_map(|t| &t.partitions) {
                    add(partition.error_code);
                }
            }
            R::OffsetCommit(r) => {
                for partition in r.topics.iter().flat_map(|t| &t.partitions) {
                    add(partition.error_code);
                }
            }
            R::TxnOffsetCommit(r) => {
                for partition in r.topics.iter().flat_map(|t| &t.partitions) {
                    add(partition.error_code);
                }
            }
            R::Metadata(r) => {
                for topic in &r.topics {
                    add(topic.error_code);
                }
            }
            R::JoinGroup(r) => add(r.error_code),
            R::SyncGroup(r) => add(r.error_code),
            R::Heartbeat(r) => add(r.error_code),
            R::ConsumerGroupHeartbeat(r) => add(r.error_code),
            R::StreamsGroupHeartbeat(r) => add(r.error_code),
            R::InitProducerId(r) => add(r.error_code),
            R::EndTxn(r) => add(r.error_code),
            R::SaslAuthenticate(r) => add(r.error_code),
            _ => {}
        }
    }

    fn scrape(&self, out: &mut Samples) {
        let request = ("request", Text(&self.name));
        for &(version, count) in &self.by_version {
            out.put(&[request, ("version", Number(version.into()))], &[(Metric::Requests, count as f64)]);
        }
        for &(code, count) in self.by_error.iter().filter(|_| !self.is_part) {
            let error = ErrorCode::try_from_code(code).map_or("NONE", errors::name);
            out.put(&[request, ("error", Text(error))], &[(Metric::Errors, count as f64)]);
        }
        let total: u64 = self.by_version.iter().map(|(_, count)| count).sum();
        out.put(
            &[request],
            &[(Metric::TimedRequests, total as f64), (Metric::TimedRequestsTotal, total as f64)],
        );
        let mut times = self.times.clone();
        let [total, queue, local, remote, throttle] = &mut times;
        for times in [total, remote] {
            times.add(&self.only_remote);
        }
        for times in [queue, local, throttle] {
            times.add_zeros(&self.only_remote);
        }
        let times = times.each_ref().map(Quantiles::values);
        for (place, (quantile, _)) in QUANTILES.iter().enumerate() {
            let values: [_; TIMES.len()] = std::array::from_fn(|stage| (TIMES[stage], times[stage][place]));
            out.put(&[request, ("quantile", Text(quantile))], &values);
        }
    }
}

#[inline]
fn count(counts: &mut Vec<(i16, u64)>, key: i16, more: u64) {
    match counts.iter_mut().find(|(known, _)| *known == key) {
        Some((_, count)) => *count += more,
        None => counts.push((key, more)),
    }
}
