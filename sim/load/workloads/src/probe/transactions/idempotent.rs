//! A producer without a transactional id. No coordinator cares for it, so it may also get markers by hand.

use trial_wire::ResponseKind;
use trial_wire::messages::InitProducerIdRequest;

use super::partitions::{Sent, Sequences, any_partition, marker, produce};
use super::{Producer, Purpose, ask, version};
use crate::probe::walk::{Address, Ask, Turn};

#[derive(Clone, Debug, Default)]
pub(super) struct Idempotent {
    producer: Option<Producer>,
    sequences: Sequences,
}

impl Idempotent {
    pub fn draw(&mut self, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        let Some(own) = self.producer.filter(|_| !turn.rng.chance(1, 25)) else {
            let request = InitProducerIdRequest::default().with_transactional_id(None);
            return (ask(Address::Any, version(turn.rng, 0, 5), request), Purpose::Call(None));
        };
        if let Some(asked) = self.sequences.catch_up(turn) {
            return asked;
        }

        // Most batches go to one partition, so that its cache of them overflows.
        let partition = if turn.rng.chance(3, 4) { 0 } else { any_partition(turn) };
        let mut sent = self.sequences.draw(partition, own, false, turn.rng);
        let other = Producer { epoch: (own.epoch + *turn.rng.pick(&[-1, 1])).max(0), ..own };
        match turn.rng.below(20) {
            0..3 => {
                let producer = *turn.rng.pick(&[own, other]);
                return marker(producer, turn.rng.below(3) as i32, partition, turn);
            }
            3 => sent.producer = other,
            4 => {
                let bumped = Producer { epoch: own.epoch + 1, ..own };
                self.producer = Some(bumped);
                sent = Sent { producer: bumped, first_sequence: 0, ..sent };
            }
            _ => {}
        }
        produce(vec![sent], None, version(turn.rng, 3, 13), turn)
    }

    pub fn answered(&mut self, purpose: &Purpose, answer: &ResponseKind) {
        if let (Purpose::Call(_), ResponseKind::InitProducerId(answer)) = (purpose, answer)
            && answer.error_code == 0
        {
            let producer = Some(Producer { id: answer.producer_id.0, epoch: answer.producer_epoch });
            *self = Idempotent { producer, sequences: Sequences::default() };
        } else if let Some(own) = &mut self.producer
            && let Some(epoch) = self.sequences.answered(*own, purpose, answer)
        {
            own.epoch = own.epoch.max(epoch);
        }
    }
}
