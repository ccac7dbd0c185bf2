//! Feeds the input in waves, so that a fault finds the application in the middle of its work.

use std::collections::VecDeque;

use trial_client::errors;
use trial_client::producer::ProducerTransactionState as State;
use trial_node::{Span, TopicPartition};
use trial_sorted::{Sort, SortedMap};

use crate::input::Prepared;
use crate::obstacle::Halt;
use crate::rig::{self, Patience, Rig};

/// The number of waves in a try.
const WAVES: usize = 10;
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
    /// A varied feed has other waves and favors other partitions. The order within a partition stays.
    pub fn new(input: &[Prepared], is_varied: bool) -> Feed {
        let mut input = input.to_vec();
        let mut size = input.len().div_ceil(WAVES).max(1);
        if is_varied {
            for block in input.chunks_mut(size * 3) {
                block.stable_sort_by_key(|record| -record.partition);
            }
            size += size / 2 + 1;
        }
        Feed { waves: input.chunks(size).map(<[_]>::to_vec).collect(), last: Vec::new() }
    }

    /// Splits what is left into many small waves.
    pub fn trickle(&mut self) {
        let left = Vec::from_iter(self.waves.drain(..).flatten());
        self.waves = left.chunks(left.len().div_ceil(TRICKLES_MAX).max(1)).map(<[_]>::to_vec).collect();
    }

    pub fn waves_left(&self) -> usize {
        self.waves.len()
    }

    /// The wave that comes next.
    pub fn peek(&self) -> &[Prepared] {
        self.waves.front().unwrap_or(&self.last)
    }

    /// Hands the next wave, if any, to Trial's producer.
    pub fn send(&mut self, rig: &mut Rig<'_>) {
        if let Some(wave) = self.waves.pop_front() {
            rig.clients.feeder.send(wave.clone());
            self.last = wave;
        }
    }

    /// Sends the next wave, and gives the application time for it unless `is_enough` first.
    pub fn wave_until(
        &mut self,
        rig: &mut Rig<'_>,
        is_enough: impl Fn(&Rig<'_>) -> bool,
    ) -> Result<(), Halt> {
        self.send(rig);
        rig.wait(WAVE_READ, |rig| is_enough(rig) || has_fetched_all(rig))?;
        rig.wait(Patience::exactly(WAVE_GAP), |rig| is_enough(rig)).map(drop)
    }

    pub fn wave(&mut self, rig: &mut Rig<'_>) -> Result<(), Halt> {
        self.wave_until(rig, |_| false)
    }

    /// Sends the next wave in a transaction, whose markers shift all later offsets.
    pub fn wave_in_transaction(&mut self, rig: &mut Rig<'_>) -> Result<(), Halt> {
        let Some(wave) = self.waves.pop_front() else { return Ok(()) };
        transact(rig, wave, true)
    }

    /// Sends all that is left, and waits until the cluster has it.
    pub fn finish(&mut self, rig: &mut Rig<'_>) -> Result<(), Halt> {
        while !self.waves.is_empty() {
            self.wave(rig)?;
        }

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

/// Writes records to the input in Trial's only transaction of the try.
pub(crate) fn transact(rig: &mut Rig<'_>, records: Vec<Prepared>, commits: bool) -> Result<(), Halt> {
    let reach = |rig: &mut Rig<'_>, state| {
        let is_there = |rig: &mut Rig<'_>| {
            let transactor = &rig.clients.transactor;
            transactor.is_idle() && transactor.producer.transaction_state() == Some(state)
        };
        let failed = || {
            Halt::because(
                "the cluster did not take a transaction; check transaction.state.log.* in the scenario",
            )
        };
        rig.wait(Patience::of(60, 10, 0), is_there)?.then_some(()).ok_or_else(failed)
    };

    rig.clients.transactor.producer.init_transactions();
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

/// Returns true if the application has asked for what comes after the last input.
pub(crate) fn has_fetched_all(rig: &Rig<'_>) -> bool {
    let positions = &rig.conduct().positions;
    let mut ends = rig.clients.feeder.last_offsets.iter();
    rig.clients.feeder.is_idle() && ends.all(|(partition, last)| positions.get(partition) > Some(last))
}

/// Returns true if it has committed all input. Outside a share group, the last record of each partition may be left.
pub(crate) fn has_committed_all(rig: &Rig<'_>) -> bool {
    let committed = committed(rig);
    let beyond = i64::from(rig.conduct().is_in_share_group());
    let mut ends = rig.clients.feeder.last_offsets.iter();
    rig.clients.feeder.is_idle()
        && ends.all(|(partition, last)| committed.get(partition) >= Some(&(last + beyond)))
}

/// Returns the offsets that the application has committed in the input, by partition. A share group has one from
/// the moment at which it starts in a partition.
pub(crate) fn committed(rig: &Rig<'_>) -> SortedMap<i32, i64> {
    if rig.conduct().is_in_share_group()
        && let Some((group, topic)) = rig.conduct().group.as_ref().zip(rig.plan.input_topic.as_ref())
    {
        let position = |partition| {
            let tp = TopicPartition::new(topic.clone(), partition);
            Some((partition, rig.run().share_group_position(group, &tp)?.0))
        };
        return (0..rig::partitions(rig.plan, topic) as i32).filter_map(position).collect();
    }

    let all = rig.run().committed_offsets().into_iter();
    let own = all.filter(|((group, _), _)| Some(group) == rig.conduct().group.as_ref());
    let of_input = own.filter(|((_, tp), _)| Some(tp.topic.as_str()) == rig.plan.input_topic.as_deref());
    of_input.map(|((_, tp), offset)| (tp.partition, offset.0)).collect()
}
