//! Joins between streams.
//!
//! Each side stores its recent records for the other to find. With a grace period, a left or outer join also stores
//! records that have no partner yet, and emits them alone once their window has closed (KAFKA-10847).

use smallvec::SmallVec;

use super::step::Step;
use crate::plan::operator::{NodeId, Side, StreamJoin};
use crate::serdes::{Blob, concat};
use crate::store::Entry;
use crate::{Record, Value};

impl StreamJoin {
    /// Returns how much newer the partner of a record on `side` may be.
    fn reach_ms(&self, side: Side) -> i64 {
        side.pick(self.windows.after_ms, self.windows.before_ms)
    }

    fn is_open(&self, side: Side, timestamp: i64, now: i64) -> bool {
        timestamp.saturating_add(self.reach_ms(side) + self.windows.grace_ms.unwrap_or(0)) >= now
    }
}

impl Step<'_> {
    pub fn join_streams(&mut self, join: &StreamJoin, side: Side, record: &Record) {
        let now = self.state.progress.observe(join.merge, record.timestamp);
        if record.key.is_null() && !self.skips(record.value.is_null() || !join.join.keeps(side)) {
            self.emit_joined(join, side, record, &Value::Null);
        }
        let Some(key) = self.key_bytes(join.merge, record) else { return };
        if !self.skips(record.value.is_null()) {
            if self.holds_unmatched(join) && record.timestamp == now {
                self.emit_unmatched(join, side, now);
            }
            if !self.emit_matches(join, side, &key, record) && join.join.keeps(side) {
                if self.holds_unmatched(join) && (record.timestamp + join.reach_ms(side)).max(0) >= now {
                    self.hold_unmatched(join, side, &key, record);
                } else {
                    self.emit_joined(join, side, record, &Value::Null);
                }
            }
        }
        // A null value is not kept, but it does expire older records.
        self.remember(join.join.node(side), &key, record);
    }

    fn holds_unmatched(&self, join: &StreamJoin) -> bool {
        self.plan.node(join.merge).store.is_some()
    }

    /// Joins a record with each of its partners. Returns whether it has any.
    fn emit_matches(&mut self, join: &StreamJoin, side: Side, key: &[u8], record: &Record) -> bool {
        let from = (record.timestamp - join.reach_ms(side.other())).max(0);
        let to = (record.timestamp + join.reach_ms(side)).max(0);
        let partners: SmallVec<(Value, i64), 4> = self
            .store(join.join.node(side.other()))
            .scan(key, &from.to_be_bytes())
            .take_while(|(_, entry)| entry.timestamp <= to)
            .map(|(_, entry)| (entry.value(), entry.timestamp))
            .collect();
        for (partner, timestamp) in &partners {
            if self.holds_unmatched(join) {
                let waiting = unmatched_key(*timestamp, side.other(), key);
                if self.store(join.merge).get(&waiting).is_some() {
                    self.write(join.merge, &waiting, &Value::Null, record.timestamp);
                }
            }
            self.emit_joined(join, side, &record.clone().at(record.timestamp.max(*timestamp)), partner);
        }
        !partners.is_empty()
    }

    fn emit_joined(&mut self, join: &StreamJoin, side: Side, record: &Record, partner: &Value) {
        self.forward(join.merge, &record.with_value(join.join.apply(side, record, partner)));
    }

    fn remember(&mut self, side: NodeId, key: &[u8], record: &Record) {
        let time = record.timestamp.to_be_bytes();
        // Numbering duplicates by what the store holds needs no counter that a restart could lose.
        let last = self.store(side).last_up_to(&concat(&[key, &time, &u32::MAX.to_be_bytes()]));
        let duplicate = last.and_then(|last| last.strip_prefix(key)?.strip_prefix(&time)?.try_into().ok());
        let sequence = duplicate.map_or(0, |sequence| u32::from_be_bytes(sequence).wrapping_add(1));
        self.state.counts.late += u64::from(self.store(side).has_expired(record.timestamp));
        self.write(side, &concat(&[key, &time, &sequence.to_be_bytes()]), &record.value, record.timestamp);
    }

    fn hold_unmatched(&mut self, join: &StreamJoin, side: Side, key: &[u8], record: &Record) {
        let next = self.state.progress.next_unmatched.entry(join.merge).or_insert(record.timestamp);
        *next = record.timestamp.min(*next);
        let key = unmatched_key(record.timestamp, side, key);
        let earlier = self.store(join.merge).get(&key).map(Entry::value).unwrap_or_default();
        let values = Value::array(earlier.items().iter().chain([&record.value]).cloned());
        self.write(join.merge, &key, &values, record.timestamp);
    }

    fn emit_unmatched(&mut self, join: &StreamJoin, trigger: Side, now: i64) {
        if self
            .state
            .progress
            .next_unmatched
            .get(&join.merge)
            .is_some_and(|&next| join.is_open(trigger, next, now))
        {
            return;
        }

        let (closed, last_seen) = self.closed_unmatched(join, now);
        self.state.progress.next_unmatched.remove(&join.merge);
        self.state.progress.next_unmatched.extend(last_seen.map(|time| (join.merge, time)));

        for (stored_key, entry) in closed {
            let (side, key) = split_unmatched_key(&stored_key);
            if let Ok((key, window)) = self.plan.node(join.merge).key.decode(key) {
                let record = Record {
                    key,
                    window,
                    value: entry.value(),
                    timestamp: entry.timestamp,
                    context: self.context(),
                };
                for value in record.value.items() {
                    self.emit_joined(join, side, &record.with_value(value.clone()), &Value::Null);
                }
            }
            self.write(join.merge, &stored_key, &Value::Null, now);
        }
    }

    /// Returns the unmatched records whose windows have closed, and the timestamp at which the search stopped.
    ///
    /// Kafka stops one record after it has seen an open window on each side, and searches again only when that
    /// record's window closes. Results can therefore come later than their own windows would allow.
    fn closed_unmatched(&self, join: &StreamJoin, now: i64) -> (Vec<(Blob, Entry)>, Option<i64>) {
        let mut closed = Vec::new();
        let mut last_seen = None;
        let mut left_open = false;
        let mut right_open = false;
        for (key, entry) in self.store(join.merge).scan(&[], &[]) {
            last_seen = Some(entry.timestamp);
            if left_open && right_open {
                break;
            }
            let (side, _) = split_unmatched_key(key);
            if !join.is_open(side, entry.timestamp, now) {
                closed.push((Blob::from(key), entry.clone()));
                continue;
            }
            *side.pick(&mut left_open, &mut right_open) = true;
            if left_open && right_open && entry.value().items().len() > 1 {
                break;
            }
        }
        (closed, last_seen)
    }
}

fn unmatched_key(timestamp: i64, side: Side, key: &[u8]) -> Blob {
    concat(&[&timestamp.to_be_bytes(), &[side.pick(1, 0)], key])
}

fn split_unmatched_key(stored: &[u8]) -> (Side, &[u8]) {
    (if stored.get(8) == Some(&1) { Side::Left } else { Side::Right }, stored.get(9..).unwrap_or_default())
}
