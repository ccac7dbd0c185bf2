//! Holds back a table's updates until stream time releases them.

use super::step::Step;
use crate::plan::operator::NodeId;
use crate::serdes::leading_time;
use crate::store::Entry;
use crate::{Record, Value};

/// A key's latest update, waiting in the store.
struct Held {
    since: i64,
    /// The value before the first held update, which lookups still see.
    visible: Value,
    old: Value,
    new: Value,
    timestamp: i64,
}

impl Held {
    fn decode(entry: &Entry) -> Option<Self> {
        let since = leading_time(&entry.bytes)?;
        let values = Value::decode(&mut &entry.bytes[8..]).ok()?;
        let [visible, old, new] = [0, 1, 2].map(|index| values.field(index).clone());
        Some(Self { since, visible, old, new, timestamp: entry.timestamp })
    }
}

impl Step<'_> {
    pub fn suppress(&mut self, node: NodeId, wait_ms: i64, row: &Record, old: &Value) {
        let Some(key) = self.key_bytes(node, row) else { return };
        let (since, visible) = match self.held(node, &key) {
            Some(held) => (held.since, held.visible),
            None => (row.window.map_or(row.timestamp, |window| window.end), old.clone()),
        };
        let values = Value::row([visible, old.clone(), row.value.clone()]);
        self.write_with_header(node, &key, &since.to_be_bytes(), &values, row.timestamp);

        let now = self.state.progress.observe(node, row.timestamp);
        while let Some((since, key)) = self.store(node).oldest()
            && *since <= now - wait_ms
        {
            let key = key.clone();
            self.release(node, &key);
            self.write(node, &key, &Value::Null, now);
        }
    }

    /// Returns the value that a key had before its updates were held back, or `None` if none are.
    pub fn value_before_suppression(&mut self, node: NodeId, probe: &Record) -> Option<Value> {
        let key = self.key_bytes(node, probe)?;
        Some(self.held(node, &key)?.visible)
    }

    fn held(&self, node: NodeId, key: &[u8]) -> Option<Held> {
        self.store(node).get(key).and_then(Held::decode)
    }

    fn release(&mut self, node: NodeId, key: &[u8]) {
        if let Some(held) = self.held(node, key)
            && !held.new.is_null()
            && let Ok((key, window)) = self.plan.node(node).key.decode(key)
        {
            self.forward_change(
                node,
                &Record { key, window, value: held.new, timestamp: held.timestamp, context: self.context() },
                &held.old,
            );
        }
    }
}
