//! Feeds the input in waves, so that a fault finds the application in the middle of its work.

use std::collections::VecDeque;

use trial_client::errors;
use trial_client::producer::ProducerTransactionState as State;
use trial_node::Span;
use trial_sorted::{Sort, SortedSet};

use crate::TestPlan;
use crate::input::{self, KEYS, Prepared};
use crate::obstacle::Halt;
use crate::plan::Drive;
use crate::rig::{Patience, Rig};

/// The number of waves of each input.
pub(crate) const WAVES: usize = 10;
/// The most waves of a trickle.
const TRICKLES_MAX: usize = 500;
/// The time for which an application may leave a wave unread before the next one comes.
const WAVE_READ: Patience = Patience::of(3, 2, 0);
/// The time that it gets for a wave after reading it.
const WAVE_GAP: Span = Span::from_millis(400);
/// The time for which the cluster may keep Trial's own clients waiting.
pub(crate) const CLUSTER_PATIENCE: Patience = Patience::of(600, 600, 0);

/// The input of one try that has not been sent yet.
pub(crate) struct Feed {
    waves: VecDeque<Vec<Prepared>>,
    /// The wave that was sent last.
    pub last: Vec<Prepared>,
}

impl Feed {
    /// Each wave has records of one input, and the inputs take turns. A varied feed has other waves, favors other
    /// partitions and begins with the last input. The order within a partition stays.
    pub fn new(plan: &TestPlan, records: &[Prepared], is_varied: bool) -> Feed {
        let mut waves = Vec::new();
        let inputs =
            records.chunk_by(|a, b| a.input == b.input).filter(|it| !plan.inputs[it[0].input].is_table());
        for (turn, input) in (0..).zip(inputs) {
            let mut input = input.to_vec();
            let mut size = input.len().div_ceil(WAVES);
            if is_varied {
                for block in input.chunks_mut(size * 3) {
                    block.stable_sort_by_key(|record| -record.partition);
                }
                size += size / 2 + 1;
            }
            let turn = if is_varied { -turn } else { turn };
            waves.extend(input.chunks(size).enumerate().map(|(round, wave)| ((round, turn), wave.to_vec())));
        }

        waves.stable_sort_by_key(|(place, _)| *place);
        Feed { waves: waves.into_iter().map(|(_, wave)| wave).collect(), last: Vec::new() }
    }

    /// Counts the waves before the second one of an input, or before its only one.
    pub fn waves_before_second(&self, input: usize) -> Option<usize> {
        (0..self.waves.len()).filter(|index| self.waves[*index][0].input == input).take(2).last()
    }

    /// Splits what is left into many small waves.
    pub fn trickle(&mut self) {
        let left = Vec::from_iter(self.waves.drain(..).flatten());
        self.waves = left.chunks(left.len().div_ceil(TRICKLES_MAX).max(1)).map(<[_]>::to_vec).collect();
    }

    /// Ends the next wave after this many records, at the latest.
    pub fn cut_wave(&mut self, size: usize) -> &mut Feed {
        if let Some(wave) = self.waves.front_mut().filter(|wave| wave.len() > size) {
            let rest = wave.split_off(size);
            self.waves.insert(1, rest);
        }
        self
    }

    /// Makes the first wave of a single input as small as later ones of a chain, as long as it reaches the same partitions.
    pub fn shorten_first_wave(&mut self) {
        let mut partitions = SortedSet::new();
        let needed =
            (1..).zip(self.peek()).filter(|(_, it)| partitions.insert(it.partition)).map(|it| it.0).last();
        if self.waves.iter().all(|wave| wave[0].input == self.waves[0][0].input) {
            self.cut_wave(needed.unwrap_or(0).max(KEYS));
        }
    }

    /// Takes the next wave out, for the caller to send.
    pub fn take(&mut self) -> Vec<Prepared> {
        let wave = self.waves.pop_front();
        wave.inspect(|wave| self.last.clone_from(wave)).unwrap_or_default()
    }

    pub fn records_left(&self) -> usize {
        self.waves.iter().map(Vec::len).sum()
    }

    pub fn waves_left(&self) -> usize {
        self.waves.len()
    }

    /// The wave that comes next.
    pub fn peek(&self) -> &[Prepared] {
        self.waves.front().unwrap_or(&self.last)
    }

    /// Hands the next wave, if any, to Trial's clients.
    pub fn send(&mut self, rig: &mut Rig<'_>) {
        match rig.plan.drive() {
            Drive::Requests => rig.requests.queue(&self.take()),
            Drive::Streams | Drive::Itself => rig.clients.feeder.send(self.take()),
        }
    }

    /// Sends the next wave, and gives the application time for it unless `is_enough` first.
    pub fn wave_until(
        &mut self,
        rig: &mut Rig<'_>,
        is_enough: impl Fn(&Rig<'_>) -> bool,
    ) -> Result<(), Halt> {
        self.send(rig);
        rig.wait(WAVE_READ, |rig| is_enough(rig) || rig.has_fetched_all())?;
        rig.wait(Patience::exactly(WAVE_GAP), |rig| is_enough(rig)).map(drop)
    }

    pub fn wave(&mut self, rig: &mut Rig<'_>) -> Result<(), Halt> {
        self.wave_until(rig, |_| false)
    }

    /// Sends the next wave in a transaction, whose markers shift all later offsets.
    pub fn wave_in_transaction(&mut self, rig: &mut Rig<'_>) -> Result<(), Halt> {
        if self.waves.is_empty() { Ok(()) } else { transact(rig, self.take(), true) }
    }

    /// Writes records like those of the next wave in a transaction, and aborts it.
    pub fn abort_copies(&self, rig: &mut Rig<'_>) -> Result<(), Halt> {
        let stream = &rig.plan.inputs[self.peek()[0].input];
        let encoders = input::Encoders::of(stream);
        transact(
            rig,
            self.peek().iter().map(|it| input::to_abort(it, &stream.id, &encoders)).collect(),
            false,
        )
    }

    /// Sends all that is left, and waits until the cluster has it.
    pub fn finish(&mut self, rig: &mut Rig<'_>) -> Result<(), Halt> {
        rig.requests.forget_failures();
        while !self.waves.is_empty() {
            self.wave(rig)?;
        }
        rig.finish_requests()?;

        let is_written = rig.wait(CLUSTER_PATIENCE, |rig| rig.clients.feeder.is_idle())?;
        match rig.clients.feeder.error {
            Some(error) => {
                Err(Halt::because(format!("the cluster refused input with {}", errors::name(error))))
            }
            None if !is_written => {
                Err(Halt::because("the cluster did not take the input; check the scenario's faults"))
            }
            None => Ok(()),
        }
    }
}

/// Writes records to the input in a transaction.
pub(crate) fn transact(rig: &mut Rig<'_>, records: Vec<Prepared>, commits: bool) -> Result<(), Halt> {
    let reach = |rig: &mut Rig<'_>, state| {
        let is_there = |rig: &mut Rig<'_>| {
            let transactor = &rig.clients.transactor;
            let reached = transactor.producer.transaction_state();
            let is_refused = state == State::InTransaction && !commits && transactor.error.is_some();
            transactor.is_idle() && (reached == Some(state) || is_refused)
        };
        let failed = || {
            Halt::because(
                "the cluster did not take a transaction; check transaction.state.log.* in the scenario",
            )
        };
        rig.wait(Patience::of(180, 90, 0), is_there)?.then_some(()).ok_or_else(failed)
    };

    // Earlier input must not be overtaken.
    rig.wait(CLUSTER_PATIENCE, |rig| rig.is_fed())?;
    rig.clients.transactor.last_offsets.clear();
    rig.clients.transactor.error = None;
    if rig.clients.transactor.producer.transaction_state() != Some(State::Ready) {
        rig.clients.transactor.producer.init_transactions();
    }
    reach(rig, State::Ready)?;
    rig.clients.transactor.producer.begin_transaction();
    rig.clients.transactor.send(records);
    reach(rig, State::InTransaction)?;

    if commits {
        let offsets = rig.clients.transactor.last_offsets.clone();
        rig.clients.feeder.last_offsets.extend(offsets);
        rig.clients.transactor.producer.commit_transaction();
    } else {
        rig.pass(WAVE_GAP)?;
        rig.clients.transactor.producer.abort_transaction();
    }
    reach(rig, State::Ready)
}
