//! A list whose older pages can leave memory.

mod views;

use std::ops::Range;
use std::sync::Arc;

use bytes::BytesMut;
use trial_node::{Swap, Swapped};

/// Entries per page.
const PAGE_LEN: usize = 512;
/// Number of trailing entries to scan before falling back to binary search.
const TAIL_SCAN_LEN: usize = 8;

/// An entry with a fixed number of bytes.
pub trait FixedSize: Copy {
    /// The number of bytes.
    const SIZE: usize;
    /// Appends the bytes.
    fn encode(&self, out: &mut BytesMut);
    /// Returns `None` for an unknown format version.
    fn decode(bytes: &[u8]) -> Option<Self>;
}

/// A list that grows with a log. With swap space, only its last two pages stay in memory.
#[derive(Clone, Debug)]
pub struct PagedList<T> {
    full: Vec<Page<T>>,
    /// The last page. It is empty only if the list is.
    tail: Vec<T>,
    swap: Option<Swap>,
}

#[derive(Clone, Debug)]
enum Page<T> {
    Resident(Vec<T>),
    Swapped(Arc<dyn Swapped>),
}

/// Iterates over a part of a [`PagedList`].
#[derive(Clone, Debug)]
pub struct PagedIter<'a, T> {
    list: &'a PagedList<T>,
    places: Range<usize>,
    loaded: Option<Box<Loaded>>,
}

/// The bytes of some entries that were read from swap space.
#[derive(Clone, Debug, Default)]
struct Loaded {
    places: Range<usize>,
    bytes: Vec<u8>,
}

impl<T> Default for PagedList<T> {
    fn default() -> Self {
        PagedList { full: Vec::new(), tail: Vec::new(), swap: None }
    }
}

impl<T: FixedSize> PagedList<T> {
    /// Creates an empty list.
    pub fn new(swap: Option<&Swap>) -> Self {
        PagedList { swap: swap.cloned(), ..PagedList::default() }
    }

    /// The list's swap space.
    pub fn swap(&self) -> Option<&Swap> {
        self.swap.as_ref()
    }

    /// Gives the list swap space for its later pages, if it has none.
    #[inline]
    pub fn swap_to(&mut self, swap: Option<&Swap>) {
        if self.swap.is_none() {
            self.swap = swap.cloned();
        }
    }

    /// Counts the entries.
    pub fn len(&self) -> usize {
        self.tail_start() + self.tail.len()
    }

    /// Returns true if there is no entry.
    pub fn is_empty(&self) -> bool {
        self.tail.is_empty()
    }

    /// Returns the entry at `place`.
    #[inline]
    pub fn get(&self, place: usize) -> Option<T> {
        (place < self.len()).then(|| self.range(place..place + 1).read(place))
    }

    /// Returns the last entry.
    pub fn last(&self) -> Option<&T> {
        self.tail.last()
    }

    /// Appends an entry.
    #[inline]
    pub fn push(&mut self, entry: T) {
        if self.tail.len() == PAGE_LEN {
            self.turn_page();
        }
        self.tail.push(entry);
    }

    /// Keeps the first `len` entries.
    pub fn truncate(&mut self, len: usize) {
        if len < self.len() {
            let full = len.saturating_sub(1) / PAGE_LEN;
            self.tail = self.range(full * PAGE_LEN..len).collect();
            self.full.truncate(full);
        }
    }

    /// Iterates over all entries.
    pub fn iter(&self) -> PagedIter<'_, T> {
        self.range(0..self.len())
    }

    /// Iterates over a range of places, which must be in bounds.
    pub fn range(&self, places: Range<usize>) -> PagedIter<'_, T> {
        PagedIter { list: self, places, loaded: None }
    }

    /// Iterates over the entries from [`PagedList::partition_point`] on.
    #[inline]
    pub fn after(&self, is_before: impl Fn(&T) -> bool) -> PagedIter<'_, T> {
        self.range(self.partition_point(is_before)..self.len())
    }

    /// Counts the entries for which `is_before` is true, which must all precede the others. It is fastest if few follow.
    #[inline]
    pub fn partition_point(&self, is_before: impl Fn(&T) -> bool) -> usize {
        match self.tail.iter().rev().take(TAIL_SCAN_LEN).position(&is_before) {
            Some(behind) => self.len() - behind,
            None => self.search(&is_before),
        }
    }

    #[inline(never)]
    fn search(&self, is_before: &dyn Fn(&T) -> bool) -> usize {
        let is_before = |place| self.get(place).is_some_and(|entry| is_before(&entry));
        let resident = self.tail_start().saturating_sub(PAGE_LEN);
        let (mut low, mut high) =
            if is_before(resident) { (resident + 1, self.len()) } else { (0, resident) };

        while low < high {
            let middle = low.midpoint(high);
            if is_before(middle) { low = middle + 1 } else { high = middle }
        }
        low
    }

    fn tail_start(&self) -> usize {
        self.full.len() * PAGE_LEN
    }

    #[cold]
    fn turn_page(&mut self) {
        if let (Some(swap), Some(page)) = (&self.swap, self.full.last_mut())
            && let Page::Resident(entries) = page
        {
            let mut bytes = BytesMut::with_capacity(PAGE_LEN * T::SIZE);
            for entry in entries {
                entry.encode(&mut bytes);
            }
            assert_eq!(bytes.len(), PAGE_LEN * T::SIZE, "an entry has a fixed size");
            if let Some(block) = swap.clone().store(bytes.freeze()) {
                *page = Page::Swapped(block);
            }
        }
        self.full.push(Page::Resident(std::mem::replace(&mut self.tail, Vec::with_capacity(PAGE_LEN))));
    }
}

impl<T: FixedSize> Extend<T> for PagedList<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, entries: I) {
        for entry in entries {
            self.push(entry);
        }
    }
}

impl<T: FixedSize> PagedIter<'_, T> {
    #[inline]
    fn read(&mut self, place: usize) -> T {
        match self.list.full.get(place / PAGE_LEN) {
            None => self.list.tail[place % PAGE_LEN],
            Some(Page::Resident(entries)) => entries[place % PAGE_LEN],
            Some(Page::Swapped(page)) => self.read_swapped(&**page, place),
        }
    }

    #[cold]
    #[inline(never)]
    fn read_swapped(&mut self, page: &dyn Swapped, place: usize) -> T {
        let Loaded { places, bytes } = &mut **self.loaded.get_or_insert_default();
        if !places.contains(&place) {
            // Many readers want only one entry.
            let first = place - place % PAGE_LEN;
            *places = if bytes.is_empty() { place..place + 1 } else { first..first + PAGE_LEN };
            bytes.resize(places.len() * T::SIZE, 0);
            page.read_into(((places.start - first) * T::SIZE) as u64, bytes);
        }
        T::decode(&bytes[(place - places.start) * T::SIZE..][..T::SIZE]).expect("this process encoded it")
    }
}

impl<T: FixedSize> Iterator for PagedIter<'_, T> {
    type Item = T;

    #[inline]
    fn next(&mut self) -> Option<T> {
        self.places.next().map(|place| self.read(place))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.places.size_hint()
    }
}

impl<T: FixedSize> DoubleEndedIterator for PagedIter<'_, T> {
    #[inline]
    fn next_back(&mut self) -> Option<T> {
        self.places.next_back().map(|place| self.read(place))
    }
}

impl<T: FixedSize> ExactSizeIterator for PagedIter<'_, T> {}

#[cfg(test)]
mod tests {
    use trial_disk::SwapFile;
    use trial_node::view::AbortedTransactionView;
    use trial_node::{Offset, ProducerId};

    use super::*;

    #[test]
    fn a_swapped_list_equals_a_vector_and_keeps_two_pages() {
        let swap: Swap = SwapFile::new(tempfile::tempfile().unwrap());
        let mut list = PagedList::new(Some(&swap));
        let mut plain = Vec::new();

        for (round, kept) in (0..).zip([0, 3 * PAGE_LEN + 1, 2 * PAGE_LEN, 7, 0]) {
            list.truncate(kept);
            plain.truncate(kept);
            assert_eq!(list.last(), plain.last());

            let more = (kept as i64..3_000).map(|it| AbortedTransactionView {
                producer_id: ProducerId(round),
                first_offset: Offset(it),
                last_offset: Offset(it + 1),
            });
            list.extend(more.clone());
            plain.extend(more);

            assert!(
                list.iter().eq(plain.iter().copied()) && list.iter().rev().eq(plain.iter().rev().copied())
            );
            for place in 0..=plain.len() {
                assert_eq!(list.partition_point(|it| it.first_offset.0 < place as i64), place);
                assert_eq!(list.get(place).as_ref(), plain.get(place));
            }
            assert_eq!(list.full.iter().filter(|page| matches!(page, Page::Resident(_))).count(), 1);
        }
    }
}
