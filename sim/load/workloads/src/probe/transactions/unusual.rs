//! Draws requests to a coordinator that no producer sends in the course of its transactions.

use trial_wire::messages::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use trial_wire::messages::{AddPartitionsToTxnRequest, TransactionalId};

use super::transactional::{NOBODY, Transactional, coordinator, init, topics};
use super::{Producer, ask, version};
use crate::probe::walk::{Address, Ask, Turn};

/// The default `transaction.max.timeout.ms`.
const TIMEOUT_MAX_MS: i32 = 900_000;

/// Draws an AddPartitionsToTxn as brokers send it, for several transactions.
pub(super) fn batched(producers: &[Transactional], turn: &mut Turn<'_>) -> Ask {
    let mut transactions = Vec::new();
    for producer in producers {
        let Some(own) = producer.producer.filter(|_| turn.rng.chance(2, 3)) else { continue };
        let claim = producer.claim(own, turn.rng);
        let transaction = AddPartitionsToTxnTransaction::default()
            .with_transactional_id(producer.name(turn.rng))
            .with_producer_id(claim.id.into())
            .with_producer_epoch(claim.epoch)
            .with_verify_only(turn.rng.chance(1, 2) || !producer.is_awake(turn.now.mono))
            .with_topics(topics(false, turn));
        transactions.push(transaction);
    }
    let to =
        transactions.first().map_or(Address::Any, |first| coordinator(&first.transactional_id, turn.rng));
    ask(to, version(turn.rng, 4, 5), AddPartitionsToTxnRequest::default().with_transactions(transactions))
}

/// Draws an InitProducerId at the limits. Its id never begins a transaction, so any timeout is safe.
pub(super) fn init_at_limits(turn: &mut Turn<'_>) -> Ask {
    let id = match turn.rng.below(200) {
        0 | 1 => "x".repeat(i16::MAX as usize),
        2..4 => "x".repeat(i16::MAX as usize + 1),
        4..24 => String::new(),
        _ => format!("{}-idle-{}", turn.topic.name.as_str(), turn.rng.below(6)),
    };
    let id = TransactionalId(id.into());
    let halves = [
        Producer { id: -1, epoch: 0 },
        Producer { id: NOBODY, epoch: -1 },
        Producer { id: NOBODY, epoch: 3 },
    ];
    let claim = turn.rng.chance(1, 4).then(|| *turn.rng.pick(&halves));
    let timeout_ms = *turn.rng.pick(&[-1, 0, 1, TIMEOUT_MAX_MS, TIMEOUT_MAX_MS + 1]);
    ask(coordinator(&id, turn.rng), version(turn.rng, 3, 5), init(id, claim, timeout_ms))
}
