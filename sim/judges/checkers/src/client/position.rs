//! Tracks each consumer's position from its own events.

use std::ops::Range;

use trial_node::Offset;

/// A value for each consumer and each partition slot that it has read.
///
/// A group gives a partition to one member, so a table of all consumers and slots would be nearly empty.
#[derive(Clone, Debug)]
pub(crate) struct PerReader<T>(Vec<Vec<(u32, T)>>);

/// The next offset that each consumer will read.
pub(crate) type Positions = PerReader<Offset>;

impl<T> Default for PerReader<T> {
    fn default() -> Self {
        PerReader(Vec::new())
    }
}

impl<T: Default> PerReader<T> {
    /// Returns the consumer's value, which begins as the default.
    #[inline]
    pub(crate) fn entry(&mut self, consumer: u32, slot: u32) -> &mut T {
        if self.0.len() <= slot as usize {
            self.0.resize_with(slot as usize + 1, Vec::new);
        }
        let readers = &mut self.0[slot as usize];
        let place = readers.binary_search_by_key(&consumer, |(id, _)| *id).unwrap_or_else(|place| {
            readers.reserve_exact(1);
            readers.insert(place, (consumer, T::default()));
            place
        });
        &mut readers[place].1
    }

    /// Clears the values of consumers whose process restarted.
    pub(crate) fn restarted(&mut self, consumers: Range<u32>) {
        self.0.iter_mut().for_each(|readers| readers.retain(|(id, _)| !consumers.contains(id)));
    }

    /// Clears the consumer's value for one partition.
    pub(crate) fn forget(&mut self, consumer: u32, slot: u32) {
        if let Some(readers) = self.0.get_mut(slot as usize) {
            readers.retain(|(id, _)| *id != consumer);
        }
    }

    /// Lists the consumers of a slot by their numbers.
    fn readers(&self, slot: u32) -> &[(u32, T)] {
        self.0.get(slot as usize).map_or(&[], Vec::as_slice)
    }
}

impl Positions {
    pub(crate) fn get(&self, consumer: u32, slot: u32) -> Option<Offset> {
        let readers = self.readers(slot);
        Some(readers[readers.binary_search_by_key(&consumer, |(id, _)| *id).ok()?].1)
    }

    pub(crate) fn set(&mut self, consumer: u32, slot: u32, offset: Offset) {
        *self.entry(consumer, slot) = offset;
    }

    /// Returns true if at least one consumer that `counts` has a position in the partition, and all
    /// such positions are past `offset`.
    pub(crate) fn all_beyond(&self, counts: impl Fn(u32) -> bool, slot: u32, offset: Offset) -> bool {
        let mut readers = self.readers(slot).iter().filter(|(consumer, _)| counts(*consumer)).peekable();
        readers.peek().is_some() && readers.all(|(_, position)| *position > offset)
    }

    /// Expects the consumers of slot `old` to read slot `new` from its beginning.
    pub(crate) fn start_over(&mut self, old: u32, new: u32) {
        for (consumer, _) in self.readers(old).to_vec() {
            self.set(consumer, new, Offset::ZERO);
        }
    }
}
