//! A model of the replication throttle (KIP-73).

use std::collections::VecDeque;

use trial_broker::replica::inspect::ThrottleStatus;
use trial_node::{NodeId, Span, Time};

const SAMPLE: Span = Span::from_secs(1);
const WINDOW: Span = Span::from_secs(11);

/// The bytes counted so far. It starts each step from the broker's own samples.
#[derive(Clone, Debug, Default)]
pub(super) struct Meter {
    /// Bytes per second.
    limit: Option<u64>,
    samples: Vec<(Time, u64)>,
}

impl Meter {
    pub fn adopt(&mut self, (limit, samples): ThrottleStatus<'_>) {
        self.limit = (limit != u64::MAX).then_some(limit);
        self.samples.clear();
        self.samples.extend(samples);
    }

    pub fn is_on(&self) -> bool {
        self.limit.is_some()
    }

    pub fn record(&mut self, now: Time, bytes: usize) {
        match self.samples.last_mut() {
            _ if self.limit.is_none() || bytes == 0 => {}
            Some((start, sum)) if now.since(*start) < SAMPLE => *sum += bytes as u64,
            _ => self.samples.push((now, bytes as u64)),
        }
    }

    pub fn is_exceeded(&self, now: Time) -> bool {
        let (Some(limit), Some((oldest, _))) = (self.limit, recent(&self.samples, now).next()) else {
            return false;
        };
        let bytes: u64 = recent(&self.samples, now).map(|(_, bytes)| bytes).sum();
        u128::from(bytes) * u128::from(SAMPLE.0)
            > u128::from(limit) * u128::from(now.since(oldest).max(SAMPLE).0)
    }

    /// Describes how the broker's samples differ from these.
    pub fn difference(&self, samples: &VecDeque<(Time, u64)>, now: Time) -> Option<String> {
        recent(samples, now)
            .ne(recent(&self.samples, now))
            .then(|| format!("has counted the throttled bytes {samples:?}; due: {:?}", self.samples))
    }
}

fn recent<'a>(
    samples: impl IntoIterator<Item = &'a (Time, u64)>,
    now: Time,
) -> impl Iterator<Item = (Time, u64)> {
    samples.into_iter().copied().filter(move |(start, _)| now.since(*start) < WINDOW)
}

/// Returns true if a topic's list of throttled replicas has this one.
pub(super) fn lists(list: &str, partition: i32, broker: NodeId) -> bool {
    let mut items = list.split(',').map(str::trim).filter(|item| !item.is_empty());
    items.any(|item| item == "*" || item == format!("{partition}:{broker}"))
}
