//! A sorted set.

use std::borrow::Borrow;
use std::ops::{BitAnd, BitOr, Bound, RangeBounds, Sub};
use std::{fmt, iter, mem, vec};

use crate::chunks::{Chunks, Found, Place, gap};
use crate::iter::{Cursor, Members};

/// A sorted set. Its methods do what those of `BTreeSet` do, except that a range which ends before its start is empty
/// and does not panic. Of equal items, `collect` keeps the first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SortedSet<T> {
    items: Chunks<T>,
}

impl<T> SortedSet<T> {
    /// An empty set, which allocates nothing.
    pub const fn new() -> SortedSet<T> {
        SortedSet { items: Chunks::new() }
    }

    /// The number of items.
    pub const fn len(&self) -> usize {
        self.items.len()
    }

    /// Returns true if there is no item.
    pub const fn is_empty(&self) -> bool {
        self.items.len() == 0
    }

    /// Removes all items.
    pub fn clear(&mut self) {
        self.items = Chunks::new();
    }

    /// Every item, in order.
    pub fn iter(&self) -> Members<'_, T> {
        Members { cursor: self.items.all(), left: self.len() }
    }

    /// The lowest item.
    pub fn first(&self) -> Option<&T> {
        self.items.all().next()
    }

    /// The highest item.
    pub fn last(&self) -> Option<&T> {
        self.items.all().next_back()
    }

    /// Removes and returns the lowest item.
    pub fn pop_first(&mut self) -> Option<T> {
        Some(self.items.remove(self.items.first()?))
    }

    /// Removes and returns the highest item.
    pub fn pop_last(&mut self) -> Option<T> {
        Some(self.items.remove(self.items.last()?))
    }

    /// Removes the items that `keep` rejects. It sees them in order.
    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        let mut sieve = self.items.sieve((Place::START, self.items.end()));
        while let Some(item) = sieve.visit() {
            if !keep(item) {
                sieve.take();
            }
        }
    }
}

impl<T: Ord> SortedSet<T> {
    /// Returns true if the item is in the set.
    pub fn contains<Q: Ord + ?Sized>(&self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.find(item).is_ok()
    }

    /// Looks up the item that equals `item`.
    pub fn get<Q: Ord + ?Sized>(&self, item: &Q) -> Option<&T>
    where
        T: Borrow<Q>,
    {
        Some(self.items.get(self.find(item).ok()?))
    }

    /// Adds an item, and returns true if it is new.
    #[inline(never)]
    pub fn insert(&mut self, item: T) -> bool {
        let found = match self.items.last() {
            Some(last) if *self.items.get(last) < item => Err(last.after()),
            _ => self.find(&item),
        };
        if let Err(gap) = found {
            self.items.insert(gap, item);
        }
        found.is_err()
    }

    /// Removes an item, and returns true if it was there.
    pub fn remove<Q: Ord + ?Sized>(&mut self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.take(item).is_some()
    }

    /// Removes and returns the item that equals `item`.
    pub fn take<Q: Ord + ?Sized>(&mut self, item: &Q) -> Option<T>
    where
        T: Borrow<Q>,
    {
        Some(self.items.remove(self.find(item).ok()?))
    }

    /// Moves all items of `other` into this set.
    pub fn append(&mut self, other: &mut SortedSet<T>) {
        self.extend(mem::take(other));
    }

    /// Moves the items from `item` on into a new set.
    pub fn split_off<Q: Ord + ?Sized>(&mut self, item: &Q) -> SortedSet<T>
    where
        T: Borrow<Q>,
    {
        SortedSet { items: self.items.split_off(gap(self.find(item), false)) }
    }

    /// The items in a range, in order.
    pub fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, range: R) -> Cursor<'_, T>
    where
        T: Borrow<Q>,
    {
        self.items.between(self.gaps(range.start_bound(), range.end_bound()))
    }

    /// Removes and yields the items of a range that `pick` accepts. Those that the iterator has not reached stay.
    pub fn extract_if(
        &mut self,
        range: impl RangeBounds<T>,
        mut pick: impl FnMut(&T) -> bool,
    ) -> impl Iterator<Item = T> {
        let mut sieve = self.items.sieve(self.gaps(range.start_bound(), range.end_bound()));
        iter::from_fn(move || {
            while let Some(item) = sieve.visit() {
                if pick(item) {
                    return Some(sieve.take());
                }
            }
            None
        })
    }

    /// The items that are not in `other`, in order.
    pub fn difference<'a>(&'a self, other: &'a SortedSet<T>) -> impl Iterator<Item = &'a T> + Clone {
        self.items.all().filter(|item| !other.contains(*item))
    }

    /// The items that are in `other` too, in order.
    pub fn intersection<'a>(&'a self, other: &'a SortedSet<T>) -> impl Iterator<Item = &'a T> + Clone {
        self.items.all().filter(|item| other.contains(*item))
    }

    /// The items of both sets, in order.
    pub fn union<'a>(&'a self, other: &'a SortedSet<T>) -> vec::IntoIter<&'a T> {
        SortedSet::from_iter(self.items.all().chain(other.items.all())).into_iter()
    }

    /// The items that are in only one of both sets, in order.
    pub fn symmetric_difference<'a>(&'a self, other: &'a SortedSet<T>) -> vec::IntoIter<&'a T> {
        SortedSet::from_iter(self.difference(other).chain(other.difference(self))).into_iter()
    }

    /// Returns true if `other` has every item.
    pub fn is_subset(&self, other: &SortedSet<T>) -> bool {
        self.len() <= other.len() && self.difference(other).next().is_none()
    }

    /// Returns true if this set has every item of `other`.
    pub fn is_superset(&self, other: &SortedSet<T>) -> bool {
        other.is_subset(self)
    }

    /// Returns true if the sets have no item in common.
    pub fn is_disjoint(&self, other: &SortedSet<T>) -> bool {
        let (smaller, larger) = if self.len() <= other.len() { (self, other) } else { (other, self) };
        smaller.intersection(larger).next().is_none()
    }

    #[inline(never)]
    fn find<Q: Ord + ?Sized>(&self, item: &Q) -> Found
    where
        T: Borrow<Q>,
    {
        self.items.search(|there| there.borrow().cmp(item))
    }

    fn gaps<Q: Ord + ?Sized>(&self, start: Bound<&Q>, end: Bound<&Q>) -> (Place, Place)
    where
        T: Borrow<Q>,
    {
        self.items.gaps(start, end, |item| self.find(item))
    }
}

impl<T> Default for SortedSet<T> {
    fn default() -> SortedSet<T> {
        SortedSet::new()
    }
}

impl<T: fmt::Debug> fmt::Debug for SortedSet<T> {
    #[inline(never)]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.items.fmt(f)
    }
}

impl<T: Ord + Clone> Sub for &SortedSet<T> {
    type Output = SortedSet<T>;

    fn sub(self, other: &SortedSet<T>) -> SortedSet<T> {
        self.difference(other).cloned().collect()
    }
}

impl<T: Ord + Clone> BitAnd for &SortedSet<T> {
    type Output = SortedSet<T>;

    fn bitand(self, other: &SortedSet<T>) -> SortedSet<T> {
        self.intersection(other).cloned().collect()
    }
}

impl<T: Ord + Clone> BitOr for &SortedSet<T> {
    type Output = SortedSet<T>;

    fn bitor(self, other: &SortedSet<T>) -> SortedSet<T> {
        self.iter().chain(other).cloned().collect()
    }
}

impl<T: Ord> Extend<T> for SortedSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.insert(item);
        }
    }
}

impl<'a, T: Ord + Copy> Extend<&'a T> for SortedSet<T> {
    fn extend<I: IntoIterator<Item = &'a T>>(&mut self, items: I) {
        for item in items {
            self.insert(*item);
        }
    }
}

impl<T: Ord> FromIterator<T> for SortedSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> SortedSet<T> {
        let mut set = SortedSet::new();
        set.extend(items);
        set
    }
}

impl<T: Ord, const N: usize> From<[T; N]> for SortedSet<T> {
    fn from(items: [T; N]) -> SortedSet<T> {
        SortedSet::from_iter(items)
    }
}

impl<T> IntoIterator for SortedSet<T> {
    type Item = T;
    type IntoIter = vec::IntoIter<T>;

    fn into_iter(self) -> vec::IntoIter<T> {
        self.items.into_vec().into_iter()
    }
}

impl<'a, T> IntoIterator for &'a SortedSet<T> {
    type Item = &'a T;
    type IntoIter = Members<'a, T>;

    fn into_iter(self) -> Members<'a, T> {
        self.iter()
    }
}
