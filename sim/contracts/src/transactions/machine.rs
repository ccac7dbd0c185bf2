//! The state machine of one transactional id, as functions of plain facts (KIP-98, KIP-360, KIP-890).

use trial_coordinator::transaction::record::TransactionLogValue;
use trial_node::view::TransactionState::{self, *};
use trial_node::{ProducerEpoch, ProducerId, TopicPartition};
use trial_sorted::SortedSet;
use trial_wire::ErrorCode;

/// Stands for a producer id that the coordinator has yet to allocate.
pub(super) const NEW_ID: ProducerId = ProducerId(-2);
/// The highest epoch that a producer is given.
pub(super) const LAST_EPOCH: i16 = i16::MAX - 1;

/// A producer id and epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Producer {
    pub id: i64,
    pub epoch: i16,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct IdState {
    pub log: TransactionLogValue,
    /// The epoch with which InitProducerId counts as a retry. It is not in the log.
    pub retry_epoch: Option<i16>,
}

/// A request about one transactional id. `may_bump` says that its version knows transaction version 2.
#[derive(Clone, Debug)]
pub(super) enum Asked {
    Init { producer: Option<Producer>, timeout_ms: i32 },
    Add { producer: Producer, partitions: Vec<TopicPartition>, may_bump: bool },
    Verify { producer: Producer, partitions: Vec<TopicPartition> },
    End { producer: Producer, commit: bool, may_bump: bool },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Facts<'a> {
    pub committed: Option<&'a IdState>,
    /// True while a later state waits for its commit.
    pub is_changing: bool,
    pub now_ms: i64,
    pub transaction_version: i16,
    pub timeout_max_ms: i32,
    /// False if a fence in the last epoch brings a new producer id (KAFKA-20090).
    pub has_last_epoch_fault: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Due {
    Refuse(ErrorCode),
    /// Success without a change.
    Agree,
    /// Success once this state is committed.
    Write(IdState),
    /// CONCURRENT_TRANSACTIONS once this abort is committed.
    Fence(IdState),
}

impl IdState {
    pub fn producer(&self) -> Producer {
        Producer { id: self.log.producer_id.0, epoch: self.log.producer_epoch.0 }
    }

    /// The producer of the next transaction.
    pub fn successor(&self) -> Producer {
        match self.log.next_producer_id {
            ProducerId::NONE => self.producer(),
            next => Producer { id: next.0, epoch: 0 },
        }
    }

    pub fn is_prepared(&self) -> bool {
        matches!(self.log.state, PrepareCommit | PrepareAbort)
    }

    pub fn is_open(&self) -> bool {
        self.log.state == Ongoing || self.is_prepared()
    }

    pub fn has_timed_out(&self, now_ms: i64) -> bool {
        self.log.state == Ongoing && now_ms - self.log.start_ms > i64::from(self.log.timeout_ms)
    }

    pub fn has_expired(&self, now_ms: i64, expiration_ms: i32) -> bool {
        !self.is_open() && now_ms - self.log.last_update_ms >= i64::from(expiration_ms)
    }

    /// The state after all markers are written.
    pub fn completed(&self, now_ms: i64) -> IdState {
        let state = if self.log.state == PrepareCommit { CompleteCommit } else { CompleteAbort };
        let mut next = self.moved(state, now_ms);
        next.hand_over(self.successor());
        next
    }

    /// The state after the coordinator itself has aborted the transaction. `None` if no epoch is left for that.
    pub fn fenced(&self, facts: &Facts<'_>) -> Option<IdState> {
        let epoch = self.producer().epoch;
        let bumps = facts.transaction_version >= 2;
        if epoch > LAST_EPOCH && facts.has_last_epoch_fault {
            return None;
        }

        let mut next = self.moved(PrepareAbort, facts.now_ms);
        next.log.producer_epoch = ProducerEpoch(epoch.saturating_add(1));
        next.log.client_transaction_version = facts.transaction_version;
        next.retry_epoch = bumps.then_some(epoch);
        if bumps && epoch >= LAST_EPOCH && !facts.has_last_epoch_fault {
            next.log.next_producer_id = NEW_ID;
        }
        Some(next)
    }

    /// Changes the state. A transaction starts with its first record.
    fn moved(&self, state: TransactionState, now_ms: i64) -> IdState {
        let mut next = self.clone();
        next.log.state = state;
        next.log.last_update_ms = now_ms;
        if !self.is_open() {
            next.log.start_ms = if state == Empty { -1 } else { now_ms };
        }
        next
    }

    fn hand_over(&mut self, to: Producer) {
        self.log.previous_producer_id = self.log.producer_id;
        self.log.next_producer_id = ProducerId::NONE;
        self.log.producer_id = ProducerId(to.id);
        self.log.producer_epoch = ProducerEpoch(to.epoch);
        self.log.partitions.clear();
    }
}

pub(super) fn due(id: &str, asked: &Asked, facts: &Facts<'_>) -> Due {
    let bumps = |may_bump: bool| may_bump && facts.transaction_version >= 2;
    let outcome = match asked {
        _ if id.is_empty() => Err(ErrorCode::InvalidRequest),
        Asked::Init { .. } if id.len() > i16::MAX as usize => Err(ErrorCode::InvalidRequest),
        Asked::Init { producer, timeout_ms } => init(*producer, *timeout_ms, facts),
        Asked::Add { producer, partitions, may_bump } => add(*producer, partitions, bumps(*may_bump), facts),
        Asked::Verify { producer, .. } => verify(*producer, facts),
        Asked::End { producer, commit, may_bump } if bumps(*may_bump) => end_v2(*producer, *commit, facts),
        Asked::End { producer, commit, .. } => end_v1(*producer, *commit, facts),
    };
    outcome.unwrap_or_else(Due::Refuse)
}

fn init(claim: Option<Producer>, timeout_ms: i32, facts: &Facts<'_>) -> Result<Due, ErrorCode> {
    require((1..=facts.timeout_max_ms).contains(&timeout_ms), ErrorCode::InvalidTransactionTimeout)?;
    require(!facts.is_changing, ErrorCode::ConcurrentTransactions)?;
    let Some(known) = facts.committed else { return Ok(Due::Write(first_state(timeout_ms, facts.now_ms))) };

    let own = known.producer();
    let is_heir = |claim: Producer| claim.id == known.log.previous_producer_id.0 && claim.epoch >= LAST_EPOCH;
    require(claim.is_none_or(|claim| claim.id == own.id || is_heir(claim)), ErrorCode::ProducerFenced)?;
    require(!known.is_prepared(), ErrorCode::ConcurrentTransactions)?;
    if known.log.state == Ongoing {
        return known.fenced(facts).map(Due::Fence).ok_or(ErrorCode::UnknownServerError);
    }

    let claimed = claim.map(|claim| claim.epoch);
    let given = if claimed.is_some_and(|epoch| epoch != own.epoch) {
        require(claimed == known.retry_epoch, ErrorCode::ProducerFenced)?;
        own
    } else if own.epoch >= LAST_EPOCH {
        Producer { id: NEW_ID.0, epoch: 0 }
    } else {
        Producer { epoch: own.epoch + 1, ..own }
    };

    let mut next = known.moved(Empty, facts.now_ms);
    next.hand_over(given);
    next.log.timeout_ms = timeout_ms;
    next.retry_epoch = claimed;
    Ok(Due::Write(next))
}

pub(super) fn first_state(timeout_ms: i32, now_ms: i64) -> IdState {
    let log = TransactionLogValue {
        producer_id: NEW_ID,
        previous_producer_id: ProducerId::NONE,
        next_producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch(0),
        timeout_ms,
        state: Empty,
        partitions: SortedSet::new(),
        last_update_ms: now_ms,
        start_ms: -1,
        client_transaction_version: 0,
    };
    IdState { log, retry_epoch: None }
}

fn add(claim: Producer, added: &[TopicPartition], bumps: bool, facts: &Facts<'_>) -> Result<Due, ErrorCode> {
    let known = at_rest(facts)?;
    check_owner(known, claim)?;
    if known.log.state == Ongoing && added.iter().all(|tp| known.log.partitions.contains(tp)) {
        return Ok(Due::Agree);
    }

    let mut next = known.moved(Ongoing, facts.now_ms);
    next.log.partitions.extend(added.iter().cloned());
    next.log.client_transaction_version = if bumps { 2 } else { 0 };
    Ok(Due::Write(next))
}

/// Judges the producer only. Each partition then passes if the transaction has it.
fn verify(claim: Producer, facts: &Facts<'_>) -> Result<Due, ErrorCode> {
    let known = facts.committed.ok_or(ErrorCode::InvalidProducerIdMapping)?;
    check_owner(known, claim)?;
    require(!known.is_prepared(), ErrorCode::ConcurrentTransactions)?;
    Ok(Due::Agree)
}

fn end_v1(claim: Producer, commit: bool, facts: &Facts<'_>) -> Result<Due, ErrorCode> {
    check_owner(facts.committed.ok_or(ErrorCode::InvalidProducerIdMapping)?, claim)?;
    let known = at_rest(facts)?;
    if known.log.state != Ongoing {
        return repeated_end(known, commit);
    }

    let mut next = known.moved(if commit { PrepareCommit } else { PrepareAbort }, facts.now_ms);
    next.log.client_transaction_version = 0;
    Ok(Due::Write(next))
}

fn end_v2(claim: Producer, commit: bool, facts: &Facts<'_>) -> Result<Due, ErrorCode> {
    let known = at_rest(facts)?;
    let own = known.producer();
    let before_bump = Producer { epoch: own.epoch - 1, ..own };
    let before_new_id = Producer { id: known.log.previous_producer_id.0, epoch: LAST_EPOCH };
    let was_bumped = matches!(known.log.state, CompleteCommit | CompleteAbort)
        && known.log.client_transaction_version >= 2;
    if was_bumped && (claim == before_bump || (own.epoch == 0 && claim == before_new_id)) {
        return repeated_end(known, commit);
    }

    check_owner(known, claim)?;
    // An abort needs no open transaction, because a delayed write could still begin one in this epoch.
    require(known.log.state == Ongoing || !commit, ErrorCode::InvalidTxnState)?;
    require(own.epoch <= LAST_EPOCH || !facts.has_last_epoch_fault, ErrorCode::UnknownServerError)?;

    let mut next = known.moved(if commit { PrepareCommit } else { PrepareAbort }, facts.now_ms);
    next.log.producer_epoch = ProducerEpoch(own.epoch.saturating_add(1));
    next.log.client_transaction_version = 2;
    next.retry_epoch = Some(own.epoch);
    if own.epoch >= LAST_EPOCH {
        next.log.next_producer_id = NEW_ID;
    }
    Ok(Due::Write(next))
}

fn repeated_end(known: &IdState, commit: bool) -> Result<Due, ErrorCode> {
    let same = if commit { CompleteCommit } else { CompleteAbort };
    require(known.log.state == same, ErrorCode::InvalidTxnState).map(|()| Due::Agree)
}

/// Returns the state of a known id for which neither a record nor markers are under way.
fn at_rest<'a>(facts: &Facts<'a>) -> Result<&'a IdState, ErrorCode> {
    let is_busy = facts.is_changing || facts.committed.is_some_and(IdState::is_prepared);
    require(!is_busy, ErrorCode::ConcurrentTransactions)?;
    facts.committed.ok_or(ErrorCode::InvalidProducerIdMapping)
}

fn check_owner(known: &IdState, claim: Producer) -> Result<(), ErrorCode> {
    require(claim.id == known.producer().id, ErrorCode::InvalidProducerIdMapping)?;
    require(claim.epoch == known.producer().epoch, ErrorCode::ProducerFenced)
}

pub(super) fn require(holds: bool, otherwise: ErrorCode) -> Result<(), ErrorCode> {
    if holds { Ok(()) } else { Err(otherwise) }
}
