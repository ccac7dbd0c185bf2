//! One stable sort for all types. It reaches the items through a trait object, as Go's `sort.Interface` does.

use std::cmp::Ordering;

/// Up to this length a sort allocates nothing. Hot paths sort replicas and voters, which are fewer.
const IN_PLACE_MAX: usize = 16;

/// Sorts slices as `slice::sort` and its relatives do, with a few instructions of code per call.
pub trait Sort<T> {
    /// Sorts, and keeps equal items in their order.
    fn stable_sort(&mut self)
    where
        T: Ord,
    {
        self.stable_sort_by(T::cmp);
    }

    /// Like [`Sort::stable_sort`], with a comparison.
    fn stable_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like [`Sort::stable_sort`], by a key that is computed for each comparison.
    fn stable_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.stable_sort_by(|a, b| key(a).cmp(&key(b)));
    }

    /// Like [`Sort::stable_sort`], by a key that is computed once for each item.
    fn stable_sort_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> Sort<T> for [T] {
    fn stable_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering) {
        sort(self.len(), &mut Compared { items: self, compare });
    }

    fn stable_sort_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        let keys = self.iter().map(key).collect();
        sort(self.len(), &mut Keyed { items: self, keys });
    }
}

trait Sortable {
    fn compare(&mut self, a: usize, b: usize) -> Ordering;
    fn swap(&mut self, a: usize, b: usize);
}

struct Compared<'a, T, F> {
    items: &'a mut [T],
    compare: F,
}

impl<T, F: FnMut(&T, &T) -> Ordering> Sortable for Compared<'_, T, F> {
    fn compare(&mut self, a: usize, b: usize) -> Ordering {
        (self.compare)(&self.items[a], &self.items[b])
    }

    fn swap(&mut self, a: usize, b: usize) {
        self.items.swap(a, b);
    }
}

struct Keyed<'a, T, K> {
    items: &'a mut [T],
    keys: Vec<K>,
}

impl<T, K: Ord> Sortable for Keyed<'_, T, K> {
    fn compare(&mut self, a: usize, b: usize) -> Ordering {
        self.keys[a].cmp(&self.keys[b])
    }

    fn swap(&mut self, a: usize, b: usize) {
        self.items.swap(a, b);
        self.keys.swap(a, b);
    }
}

fn sort(len: usize, items: &mut dyn Sortable) {
    if len <= IN_PLACE_MAX {
        for unsorted in 1..len {
            let mut place = unsorted;
            while place > 0 && items.compare(place, place - 1).is_lt() {
                items.swap(place, place - 1);
                place -= 1;
            }
        }
        return;
    }

    // `sources[place]` is the present place of the item that belongs at `place`.
    let mut sources = Vec::from_iter(0..len);
    #[expect(clippy::disallowed_methods, reason = "this is the one copy")]
    sources.sort_by(|a, b| items.compare(*a, *b));

    // Each cycle of the permutation carries its first item along, until that has arrived too.
    for start in 0..len {
        let mut place = start;
        while sources[place] != start {
            let source = std::mem::replace(&mut sources[place], place);
            items.swap(place, source);
            place = source;
        }
        sources[place] = place;
    }
}
