//! The functions of random plans. `scripts/real/streams/Functions.java` has the same ones.
//!
//! They hash their arguments, so that a wrong argument or a wrong order of calls changes the output.

use trial_streams_operators::{Aggregation, Record, Value};

/// One key is the prefix of another, to catch range scans that go too far.
pub const KEYS: [&str; 4] = ["a", "b", "ab", "c"];

/// A family of functions, chosen by a salt. With a negative one, no value is null.
#[derive(Clone, Copy)]
pub struct Functions(pub i64);

impl Functions {
    pub fn test(self, record: &Record) -> bool {
        self.hash(record) % 4 != 0
    }

    pub fn key(self, record: &Record) -> Value {
        let hash = self.hash(record);
        (hash % 11 != 0).then_some(KEYS[hash as usize % KEYS.len()]).into()
    }

    pub fn value(self, record: &Record) -> Value {
        self.sometimes_null(self.hash(record))
    }

    pub fn pair(self, record: &Record) -> (Value, Value) {
        (self.key(record), self.value(record))
    }

    pub fn several<T>(self, record: &Record, make: fn(Self, &Record) -> T) -> Vec<T> {
        (1..=self.hash(record) % 4).map(|index| make(Self(self.0 + index), record)).collect()
    }

    pub fn combine(self, left: &Value, right: &Value) -> Value {
        self.sometimes_null(self.mix(number(left), number(right)))
    }

    pub fn aggregation(self) -> Aggregation {
        Aggregation::new(self.0.into(), move |record, total| *total = self.combine(total, &record.value))
            .subtractor(move |record, total| *total = self.combine(&record.value, total))
            .merger(move |total, other| *total = self.combine(total, &other))
    }

    fn hash(self, record: &Record) -> i64 {
        let key = record.key.as_str().map_or(-1, |key| key.bytes().map(i64::from).sum());
        self.mix(key + record.window.map_or(0, |window| 3 * window.start + window.end), number(&record.value))
    }

    fn sometimes_null(self, hash: i64) -> Value {
        (self.0 < 0 || hash % 19 != 0).then_some(hash).into()
    }

    fn mix(self, left: i64, right: i64) -> i64 {
        (left * 7919 + right * 104_729 + self.0 * 613).rem_euclid(10_007)
    }
}

fn number(value: &Value) -> i64 {
    value.as_i64().unwrap_or(-1)
}
