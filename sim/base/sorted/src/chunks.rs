//! The storage of maps and sets: a sorted vector, cut into chunks so that an insertion moves few items.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Bound;

use crate::iter::{Cursor, CursorMut};

/// Items in an order that the caller keeps. No chunk is empty, unless it is the only one.
pub(crate) struct Chunks<T> {
    chunks: Vec<Vec<T>>,
    len: u32,
    /// The place of the last change, as [`Place::packed`] gives it. It is only a hint, and may be outdated.
    recent: u32,
}

/// With more chunks than this, a search first looks at the place of the last change.
const SHORT_CHUNKS_MAX: usize = 8;

/// The position of an item, or of the gap before it. `index` may be the length of its chunk.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    chunk: usize,
    index: usize,
}

impl Place {
    pub const START: Place = Place { chunk: 0, index: 0 };

    /// The gap behind the item at this place.
    #[inline]
    pub fn after(self) -> Place {
        Place { index: self.index + 1, ..self }
    }

    #[inline]
    fn packed(self) -> u32 {
        (self.chunk << 10 | self.index) as u32
    }

    #[inline]
    fn unpacked(packed: u32) -> Place {
        Place { chunk: packed as usize >> 10, index: packed as usize & 1023 }
    }
}

/// The outcome of a search: the place of the item, or the gap where it belongs.
pub(crate) type Found = Result<Place, Place>;

impl<T> Chunks<T> {
    pub const fn new() -> Chunks<T> {
        Chunks { chunks: Vec::new(), len: 0, recent: 0 }
    }

    pub const fn len(&self) -> usize {
        self.len as usize
    }

    pub fn get(&self, place: Place) -> &T {
        &self.chunks.as_slice()[place.chunk].as_slice()[place.index]
    }

    pub fn get_mut(&mut self, place: Place) -> &mut T {
        self.recent = place.packed();
        &mut self.chunks.as_mut_slice()[place.chunk].as_mut_slice()[place.index]
    }

    pub fn first(&self) -> Option<Place> {
        if self.len == 0 { None } else { Some(Place::START) }
    }

    pub fn last(&self) -> Option<Place> {
        let end = self.end();
        if self.len == 0 { None } else { Some(Place { index: end.index - 1, ..end }) }
    }

    /// The gap behind the last item.
    pub fn end(&self) -> Place {
        match self.chunks.as_slice() {
            [] => Place::START,
            [before @ .., last] => Place { chunk: before.len(), index: last.len() },
        }
    }

    /// Searches by halving. `compare` says where an item stands in relation to the wanted one.
    pub fn search(&self, compare: impl Fn(&T) -> Ordering) -> Found {
        let chunks = self.chunks.as_slice();
        let (mut chunk, mut beyond) = (0, chunks.len());
        if beyond == 0 {
            return Err(Place::START);
        }
        if beyond > SHORT_CHUNKS_MAX
            && let Some(found) = self.search_recent(&compare)
        {
            return found;
        }

        while beyond - chunk > 1 {
            let middle = (chunk + beyond) / 2;
            match compare(&chunks[middle].as_slice()[0]) {
                Ordering::Greater => beyond = middle,
                _ => chunk = middle,
            }
        }

        let mut items = chunks[chunk].as_slice();
        let mut index = 0;
        while !items.is_empty() {
            let middle = items.len() / 2;
            match compare(&items[middle]) {
                Ordering::Equal => return Ok(Place { chunk, index: index + middle }),
                Ordering::Greater => items = items.split_at(middle).0,
                Ordering::Less => {
                    items = items.split_at(middle + 1).1;
                    index += middle + 1;
                }
            }
        }
        Err(Place { chunk, index })
    }

    /// Looks at the last change and just behind it. Large collections are mostly visited in order, and a key is often
    /// read and then written.
    #[inline(never)]
    fn search_recent(&self, compare: &dyn Fn(&T) -> Ordering) -> Option<Found> {
        let place = Place::unpacked(self.recent);
        let items = self.chunks.as_slice().get(place.chunk)?.as_slice();
        match compare(items.get(place.index)?) {
            Ordering::Equal => return Some(Ok(place)),
            Ordering::Greater => return None,
            Ordering::Less => {}
        }

        let Some(next) = items.get(place.index + 1) else {
            return (place.chunk + 1 == self.chunks.len()).then_some(Err(place.after()));
        };
        match compare(next) {
            Ordering::Equal => Some(Ok(place.after())),
            Ordering::Greater => Some(Err(place.after())),
            Ordering::Less => None,
        }
    }

    /// Turns the bounds of a range into two gaps. A range that ends before its start is empty.
    pub fn gaps<Q: ?Sized>(
        &self,
        start: Bound<&Q>,
        end: Bound<&Q>,
        find: impl Fn(&Q) -> Found,
    ) -> (Place, Place) {
        let from = match start {
            Bound::Included(key) => gap(find(key), false),
            Bound::Excluded(key) => gap(find(key), true),
            Bound::Unbounded => Place::START,
        };
        let to = match end {
            Bound::Included(key) => gap(find(key), true),
            Bound::Excluded(key) => gap(find(key), false),
            Bound::Unbounded => self.end(),
        };
        (from, to.max(from))
    }

    pub fn all(&self) -> Cursor<'_, T> {
        match self.chunks.as_slice() {
            [] => Cursor { front: &[], middle: &[], back: &[] },
            [front, middle @ ..] => Cursor { front: front.as_slice(), middle, back: &[] },
        }
    }

    pub fn all_mut(&mut self) -> CursorMut<'_, T> {
        CursorMut { front: &mut [], middle: self.chunks.as_mut_slice(), back: &mut [] }
    }

    pub fn between(&self, (from, to): (Place, Place)) -> Cursor<'_, T> {
        match &self.chunks[from.chunk..self.chunks.len().min(to.chunk + 1)] {
            [] => Cursor { front: &[], middle: &[], back: &[] },
            [only] => Cursor { front: &only[from.index..to.index], middle: &[], back: &[] },
            [front, middle @ .., back] => {
                Cursor { front: &front[from.index..], middle, back: &back[..to.index] }
            }
        }
    }

    pub fn between_mut(&mut self, (from, to): (Place, Place)) -> CursorMut<'_, T> {
        let beyond = self.chunks.len().min(to.chunk + 1);
        match &mut self.chunks[from.chunk..beyond] {
            [] => CursorMut { front: &mut [], middle: &mut [], back: &mut [] },
            [only] => CursorMut { front: &mut only[from.index..to.index], middle: &mut [], back: &mut [] },
            [front, middle @ .., back] => {
                CursorMut { front: &mut front[from.index..], middle, back: &mut back[..to.index] }
            }
        }
    }

    /// Puts an item into a gap, and returns its place.
    #[inline(never)]
    pub fn insert(&mut self, mut gap: Place, item: T) -> Place {
        let count = self.chunks.len();
        if count == 0 {
            self.chunks = Vec::with_capacity(1);
            // A large cluster has millions of maps with one entry, for which a vector would reserve four.
            self.chunks.insert(0, Vec::with_capacity(if size_of::<T>() < 32 { 4 } else { 1 }));
        }

        let chunk = &mut self.chunks.as_mut_slice()[gap.chunk];
        if chunk.len() >= chunk_len_max(size_of::<T>(), count) {
            // Keys that only rise leave full chunks behind them.
            let appends = gap.chunk + 1 == count && gap.index == chunk.len();
            let kept = if appends { gap.index } else { chunk.len() / 2 };
            let moved = chunk.split_off(kept);
            self.chunks.insert(gap.chunk + 1, moved);
            if gap.index >= kept {
                gap = Place { chunk: gap.chunk + 1, index: gap.index - kept };
            }
        }

        self.chunks.as_mut_slice()[gap.chunk].insert(gap.index, item);
        self.len = self.len.checked_add(1).expect("a collection has fewer than 2^32 items");
        self.recent = gap.packed();
        gap
    }

    pub fn remove(&mut self, mut place: Place) -> T {
        self.take(&mut place)
    }

    /// Removes an item, and moves `place` to the gap that it leaves.
    #[inline(never)]
    fn take(&mut self, place: &mut Place) -> T {
        let item = self.chunks.as_mut_slice()[place.chunk].remove(place.index);
        self.len -= 1;
        if self.chunks.len() > 1 {
            self.merge_if_sparse(place);
            self.recent = place.packed();
        }
        item
    }

    /// Merges the chunk of `gap` with its smaller neighbor if it is empty or both are small, so that a few old items
    /// do not keep the memory of many.
    fn merge_if_sparse(&mut self, gap: &mut Place) {
        let chunks = self.chunks.as_slice();
        let mut left = gap.chunk.saturating_sub(1);
        if gap.chunk + 1 < chunks.len() && chunks[gap.chunk + 1].len() < chunks[left].len() {
            left = gap.chunk;
        }
        let left_len = chunks[left].len();
        let small = left_len + chunks[left + 1].len() <= chunk_len_max(size_of::<T>(), chunks.len()) / 2;
        if !small && !chunks[gap.chunk].is_empty() {
            return;
        }

        let mut right = self.chunks.remove(left + 1);
        self.chunks.as_mut_slice()[left].append(&mut right);
        if gap.chunk > left {
            *gap = Place { chunk: left, index: left_len + gap.index };
        }
    }

    /// Starts a walk over the items between two gaps, which may remove them.
    pub fn sieve(&mut self, (from, to): (Place, Place)) -> Sieve<'_, T> {
        let mut left = to.index;
        let mut chunk = from.chunk;
        while chunk < to.chunk {
            left += self.chunks.as_slice()[chunk].len();
            chunk += 1;
        }
        Sieve { chunks: self, gap: from, left: left - from.index }
    }

    /// Moves the items behind a gap into a new collection.
    #[inline(never)]
    pub fn split_off(&mut self, gap: Place) -> Chunks<T> {
        if gap == Place::START {
            return std::mem::replace(self, Chunks::new());
        }

        let mut chunks = self.chunks.split_off(gap.chunk + usize::from(gap.index > 0));
        let cut = &mut self.chunks.as_mut_slice()[gap.chunk - usize::from(gap.index == 0)];
        if gap.index > 0 && gap.index < cut.len() {
            chunks.insert(0, cut.split_off(gap.index));
        }

        let len = chunks.iter().map(Vec::len).sum::<usize>() as u32;
        self.len -= len;
        Chunks { chunks, len, recent: 0 }
    }

    #[inline(never)]
    pub fn into_vec(mut self) -> Vec<T> {
        if self.chunks.len() == 1 {
            return self.chunks.remove(0);
        }

        let mut all = Vec::with_capacity(self.len());
        for chunk in self.chunks.as_mut_slice() {
            all.append(chunk);
            *chunk = Vec::new();
        }
        all
    }

    /// The number of items for which memory is reserved.
    #[cfg(test)]
    pub fn capacity(&self) -> usize {
        self.chunks.iter().map(Vec::capacity).sum()
    }
}

/// A chunk has about 4 KB, which an insertion moves in a few dozen cycles. In a collection of millions the chunks
/// grow, because a split moves the list of chunks.
#[inline]
fn chunk_len_max(item_bytes: usize, chunks: usize) -> usize {
    (4096 / item_bytes.max(1)).clamp(32, 128).max(chunks / 64)
}

/// The gap before a key, or behind it.
#[inline]
pub(crate) fn gap(found: Found, behind: bool) -> Place {
    match found {
        Ok(place) if behind => place.after(),
        Ok(place) | Err(place) => place,
    }
}

/// Visits items in order, and removes those that its caller picks.
pub(crate) struct Sieve<'a, T> {
    chunks: &'a mut Chunks<T>,
    /// The gap behind the item that was visited last.
    gap: Place,
    left: usize,
}

impl<T> Sieve<'_, T> {
    pub fn visit(&mut self) -> Option<&mut T> {
        if self.left == 0 {
            return None;
        }
        self.left -= 1;

        let mut place = self.gap;
        if place.index == self.chunks.chunks.as_slice()[place.chunk].len() {
            place = Place { chunk: place.chunk + 1, index: 0 };
        }
        self.gap = place.after();
        Some(self.chunks.get_mut(place))
    }

    /// Removes the item that `visit` has just returned.
    pub fn take(&mut self) -> T {
        self.gap.index -= 1;
        self.chunks.take(&mut self.gap)
    }
}

impl<T: Clone> Clone for Chunks<T> {
    #[inline(never)]
    fn clone(&self) -> Chunks<T> {
        let mut chunks = Vec::with_capacity(self.chunks.len());
        while chunks.len() < self.chunks.len() {
            chunks.insert(chunks.len(), self.chunks.as_slice()[chunks.len()].clone());
        }
        Chunks { chunks, ..*self }
    }
}

impl<T: fmt::Debug> fmt::Debug for Chunks<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut set = f.debug_set();
        for item in self.all() {
            set.entry(item);
        }
        set.finish()
    }
}

impl<T: PartialEq> PartialEq for Chunks<T> {
    #[inline(never)]
    fn eq(&self, other: &Chunks<T>) -> bool {
        if self.len != other.len {
            return false;
        }

        let (mut ours, mut theirs) = (self.all(), other.all());
        while let (Some(our), Some(their)) = (ours.next(), theirs.next()) {
            if *our != *their {
                return false;
            }
        }
        true
    }
}

impl<T: Eq> Eq for Chunks<T> {}

impl<T: PartialOrd> PartialOrd for Chunks<T> {
    fn partial_cmp(&self, other: &Chunks<T>) -> Option<Ordering> {
        self.all().partial_cmp(other.all())
    }
}

impl<T: Ord> Ord for Chunks<T> {
    fn cmp(&self, other: &Chunks<T>) -> Ordering {
        self.all().cmp(other.all())
    }
}

impl<T: Hash> Hash for Chunks<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_usize(self.len());
        for item in self.all() {
            item.hash(state);
        }
    }
}
