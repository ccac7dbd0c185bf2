//! Foreign-key joins (KIP-213).
//!
//! A left row subscribes at the task that owns its foreign key, which answers with the right row. Answers from
//! different tasks can overtake each other, so each carries a hash of the left row that it is meant for.

use xxhash_rust::xxh3::xxh3_64;

use super::step::Step;
use crate::plan::operator::{ForeignKeyStage, Function, Join, NodeId, Side};
use crate::serdes::{Blob, concat};
use crate::{JoinKind, Record, Value};

// Subscriptions and responses are rows that start with the same two fields.
const HASH: usize = 0;
const PARTITION: usize = 1;
const SUBSCRIPTION_KEY: usize = 2;
const SUBSCRIPTION_REQUEST: usize = 3;
const RESPONSE_VALUE: usize = 2;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Request {
    Unsubscribe,
    UnsubscribeAndAnswer,
    AnswerAlways,
    AnswerIfPresent,
}

impl Request {
    fn decode(code: &Value) -> Option<Self> {
        let all = [Self::Unsubscribe, Self::UnsubscribeAndAnswer, Self::AnswerAlways, Self::AnswerIfPresent];
        all.into_iter().find(|&request| code.as_i64() == Some(request as i64))
    }
}

/// Returns the partition that a response must go to.
pub(super) fn subscriber_partition(response: &Value) -> i32 {
    response.field(PARTITION).as_i64().and_then(|partition| partition.try_into().ok()).unwrap_or(0)
}

impl Step<'_> {
    pub fn join_by_foreign_key(
        &mut self,
        node: NodeId,
        stage: &ForeignKeyStage,
        record: &Record,
        old: &Value,
    ) {
        match stage {
            ForeignKeyStage::Subscribe { kind, foreign_key } => {
                self.subscribe(node, *kind, foreign_key, record, old)
            }
            ForeignKeyStage::Register { right } => self.register(node, *right, record),
            ForeignKeyStage::Notify { register } => self.notify(node, *register, record),
            ForeignKeyStage::Resolve(join) => self.resolve(node, join, record),
        }
    }

    fn subscribe(
        &mut self,
        node: NodeId,
        kind: JoinKind,
        foreign_key: &Function<Value>,
        row: &Record,
        old: &Value,
    ) {
        let key_of = |row: &Record| if row.value.is_null() { Value::Null } else { foreign_key(row) };
        let new_key = key_of(row);
        let old_key = key_of(&row.with_value(old.clone()));
        let is_inner = kind == JoinKind::Inner;
        if (row.value.is_null() && old.is_null())
            || self.skips(is_inner && new_key.is_null() && old_key.is_null())
        {
            return;
        }

        let hash = self.hash(&row.value);
        let mut send = |key, request: Request| {
            let fields =
                [hash.clone(), self.state.partition.into(), row.key.clone(), (request as i32).into()];
            self.forward(node, &row.rekeyed(key, Value::row(fields)));
        };

        if is_inner && new_key.is_null() {
            send(old_key, Request::UnsubscribeAndAnswer);
        } else if !old_key.is_null() && old_key != new_key {
            send(old_key, Request::Unsubscribe);
            send(new_key, Request::AnswerAlways);
        } else {
            send(new_key, if is_inner { Request::AnswerIfPresent } else { Request::AnswerAlways });
        }
    }

    fn register(&mut self, node: NodeId, right: NodeId, record: &Record) {
        let subscription = &record.value;
        let Some(request) = Request::decode(subscription.field(SUBSCRIPTION_REQUEST)) else { return };
        let ends = matches!(request, Request::Unsubscribe | Request::UnsubscribeAndAnswer);
        let (partner, timestamp) = self.look_up(right, record);
        let answer = response(subscription, if ends { &Value::Null } else { &partner }, record)
            .at(record.timestamp.max(timestamp));
        if let Some(prefix) = self.subscription_prefix(right, record)
            && let Some(primary_key) = self.key_bytes(node, &answer)
        {
            let stored = if ends { &Value::Null } else { subscription };
            self.write(node, &concat(&[&prefix, &primary_key]), stored, record.timestamp);
        }
        match request {
            Request::Unsubscribe => {}
            Request::AnswerIfPresent if partner.is_null() => {}
            _ => self.forward(node, &answer),
        }
    }

    fn notify(&mut self, node: NodeId, register: NodeId, row: &Record) {
        let Some(prefix) = self.subscription_prefix(node, row) else { return };
        let subscriptions: Vec<Value> =
            self.store(register).scan(&prefix, &[]).map(|(_, entry)| entry.value()).collect();
        for subscription in subscriptions {
            self.forward(node, &response(&subscription, &row.value, row));
        }
    }

    fn resolve(&mut self, node: NodeId, join: &Join, response: &Record) {
        let (current, _) = self.look_up(join.left, response);
        if self.hash(&current) == *response.value.field(HASH) {
            let joined =
                join.apply(Side::Left, &response.with_value(current), response.value.field(RESPONSE_VALUE));
            self.forward(node, &response.with_value(joined));
        }
    }

    fn subscription_prefix(&mut self, right: NodeId, record: &Record) -> Option<Blob> {
        let key = self.key_bytes(right, record)?;
        Some(concat(&[&(key.len() as u32).to_be_bytes(), &key]))
    }

    fn hash(&mut self, value: &Value) -> Value {
        xxh3_64(self.state.native_bytes(value)).cast_signed().into()
    }
}

fn response(subscription: &Value, right: &Value, cause: &Record) -> Record {
    let value =
        Value::row([subscription.field(HASH), subscription.field(PARTITION), right].map(Value::clone));
    cause.rekeyed(subscription.field(SUBSCRIPTION_KEY).clone(), value)
}
