//! A list that grows in fixed-size chunks.

use std::ops::Range;

/// Entries per chunk.
const CHUNK_LEN: usize = 512;
/// Number of trailing entries to scan before falling back to binary search.
const TAIL_SCAN_LEN: usize = 8;

/// A chunked list for per-run data, which makes up most of the checkers' memory. Unlike a `Vec`, it grows
/// without copying or over-allocating. That matters because first touching a page costs more than the work
/// done on it.
#[derive(Clone, Debug)]
pub(crate) struct Chunked<T> {
    /// Every chunk but the last is full.
    chunks: Vec<Vec<T>>,
    /// Total number of entries.
    len: usize,
}

impl<T> Default for Chunked<T> {
    fn default() -> Self {
        Chunked { chunks: Vec::new(), len: 0 }
    }
}

impl<T> Chunked<T> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn get(&self, index: usize) -> Option<&T> {
        self.chunks.get(index / CHUNK_LEN)?.get(index % CHUNK_LEN)
    }

    pub(crate) fn get_mut(&mut self, index: usize) -> Option<&mut T> {
        self.chunks.get_mut(index / CHUNK_LEN)?.get_mut(index % CHUNK_LEN)
    }

    pub(crate) fn last(&self) -> Option<&T> {
        self.chunks.last()?.last()
    }

    #[inline]
    pub(crate) fn push(&mut self, entry: T) {
        if self.len.is_multiple_of(CHUNK_LEN) {
            // Most lists are short, so the first chunk starts small.
            self.chunks.push(Vec::with_capacity(if self.len > 0 { CHUNK_LEN } else { 4 }));
        }
        self.chunks[self.len / CHUNK_LEN].push(entry);
        self.len += 1;
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> + Clone {
        self.chunks.iter().flatten()
    }

    /// Like [`Chunked::partition_point`] over the whole list, but faster when the result is near the end.
    pub(crate) fn last_partition_point(&self, is_before: impl Fn(&T) -> bool) -> usize {
        let last =
            self.chunks.last().map_or(&[][..], |last| &last[last.len().saturating_sub(TAIL_SCAN_LEN)..]);
        match last.iter().rev().position(&is_before) {
            Some(behind) => self.len - behind,
            None => self.partition_point(0..self.len - last.len(), is_before),
        }
    }

    /// Returns the first index in the range for which `is_before` is false. The range must be partitioned by
    /// `is_before`.
    pub(crate) fn partition_point(&self, places: Range<usize>, is_before: impl Fn(&T) -> bool) -> usize {
        let Range { start: mut low, end: mut high } = places;
        while low < high {
            let middle = low.midpoint(high);
            match self.get(middle) {
                Some(entry) if is_before(entry) => low = middle + 1,
                _ => high = middle,
            }
        }
        low
    }
}

impl<T: Clone> Chunked<T> {
    /// Returns the entry at `index`, padding the list with `filling` if it is too short.
    pub(crate) fn get_or_grow(&mut self, index: usize, filling: &T) -> &mut T {
        while self.len <= index {
            self.push(filling.clone());
        }
        self.get_mut(index).expect("the list was just padded")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indexes_across_chunks() {
        let end = 3 * CHUNK_LEN + 7;
        let mut list = Chunked::default();
        (0..end).for_each(|i| list.push(i * 2));
        assert_eq!((list.len(), list.last(), list.get(end)), (end, Some(&(2 * end - 2)), None));
        assert!(list.iter().copied().eq((0..end).map(|i| i * 2)));
        for i in [0, CHUNK_LEN - 1, CHUNK_LEN, end - 9, end - 7, end - 1, end] {
            assert_eq!(list.partition_point(0..end, |entry| *entry < 2 * i), i);
            assert_eq!(list.last_partition_point(|entry| *entry < 2 * i), i);
        }
        *list.get_or_grow(end + 1, &7) += 1;
        assert_eq!((list.len(), list.get(end), list.last()), (end + 2, Some(&7), Some(&8)));
    }
}
