//! Tracks each consumer's position from its own events.

use std::ops::Range;

use trial_node::Offset;

/// The next offset to read, indexed by consumer and then by partition slot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Positions(Vec<Vec<Option<Offset>>>);

impl Positions {
    pub(crate) fn get(&self, consumer: u32, slot: u32) -> Option<Offset> {
        self.0.get(consumer as usize)?.get(slot as usize).copied().flatten()
    }

    /// Returns true if at least one consumer that `counts` has a position in the partition, and all
    /// such positions are past `offset`.
    pub(crate) fn all_beyond(&self, counts: impl Fn(u32) -> bool, slot: u32, offset: Offset) -> bool {
        let consumers = (0..).zip(&self.0).filter(|(consumer, _)| counts(*consumer));
        let mut positions =
            consumers.filter_map(|(_, slots)| slots.get(slot as usize).copied().flatten()).peekable();
        positions.peek().is_some() && positions.all(|position| position > offset)
    }

    /// Clears the positions of consumers whose process restarted.
    pub(crate) fn restarted(&mut self, consumers: Range<u32>) {
        self.0.iter_mut().take(consumers.end as usize).skip(consumers.start as usize).for_each(Vec::clear);
    }

    /// Clears the position for a partition the consumer no longer owns.
    pub(crate) fn forget(&mut self, consumer: u32, slot: u32) {
        if let Some(position) =
            self.0.get_mut(consumer as usize).and_then(|slots| slots.get_mut(slot as usize))
        {
            *position = None;
        }
    }

    /// Expects the consumers of slot `old` to read slot `new` from its beginning.
    pub(crate) fn start_over(&mut self, old: u32, new: u32) {
        for consumer in 0..self.0.len() as u32 {
            if self.get(consumer, old).is_some() {
                self.set(consumer, new, Offset::ZERO);
            }
        }
    }

    pub(crate) fn set(&mut self, consumer: u32, slot: u32, offset: Offset) {
        let consumer = consumer as usize;
        let slot = slot as usize;
        if let Some(position) = self.0.get_mut(consumer).and_then(|slots| slots.get_mut(slot)) {
            *position = Some(offset);
            return;
        }
        if self.0.len() <= consumer {
            self.0.resize_with(consumer + 1, Vec::new);
        }
        let positions = &mut self.0[consumer];
        if positions.len() <= slot {
            positions.resize(slot + 1, None);
        }
        positions[slot] = Some(offset);
    }
}
