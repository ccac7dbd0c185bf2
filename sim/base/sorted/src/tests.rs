//! Gives the same operations to our collections and to those of the standard library.
#![expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "they are the specification")]

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::ops::Bound;

use proptest::collection::vec;
use proptest::prelude::*;

use crate::{Sort, SortedMap, SortedSet};

/// So large that a chunk has only 32 entries, and a few hundred keys fill many.
type Value = [u64; 16];
type Keys = (Bound<u16>, Bound<u16>);

const KEYS: u16 = 600;

#[derive(Clone, Debug)]
enum Step {
    Insert(Vec<u16>),
    Count(u16),
    Remove(Vec<u16>),
    PopBothEnds(usize),
    KeepMultiples(u16),
    Extract { keys: Keys, unless_multiple_of: u16, at_most: usize },
    Change(Keys),
    Split { at: u16, keep_upper: bool },
    SplitAndAppend(u16),
}

fn keys() -> impl Strategy<Value = Keys> {
    let bound = |kind, key| [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][kind];
    (0..3usize, 0..KEYS, 0..3usize, 1..KEYS)
        .prop_map(move |(from, start, to, len)| (bound(from, start), bound(to, start + len)))
}

fn step() -> impl Strategy<Value = Step> {
    let some = || prop_oneof![vec(0..KEYS, 0..200), (0..KEYS).prop_map(|key| Vec::from_iter(key..key + 100))];
    prop_oneof![
        4 => some().prop_map(Step::Insert),
        1 => (0..KEYS).prop_map(Step::Count),
        2 => some().prop_map(Step::Remove),
        1 => (0..40usize).prop_map(Step::PopBothEnds),
        1 => (1..9u16).prop_map(Step::KeepMultiples),
        1 => (keys(), 2..50u16, 0..300usize)
            .prop_map(|(keys, unless_multiple_of, at_most)| Step::Extract { keys, unless_multiple_of, at_most }),
        1 => keys().prop_map(Step::Change),
        1 => (0..KEYS, any::<bool>()).prop_map(|(at, keep_upper)| Step::Split { at, keep_upper }),
        1 => (0..KEYS).prop_map(Step::SplitAndAppend),
    ]
}

/// Carries out a step on either kind of map, and lists what its methods returned.
macro_rules! apply {
    ($map:ident, $step:expr, $fresh:expr) => {{
        let mut returned: Vec<Option<Value>> = Vec::new();
        match $step.clone() {
            Step::Insert(keys) => returned.extend(keys.iter().map(|key| $map.insert(*key, $fresh))),
            Step::Count(key) => {
                returned.push(Some(*$map.entry(key).and_modify(|value| value[1] += 1).or_default()))
            }
            Step::Remove(keys) => returned.extend(keys.iter().map(|key| $map.remove(key))),
            Step::PopBothEnds(times) => {
                for _ in 0..times {
                    returned.push($map.first_entry().map(|entry| entry.remove()));
                    returned.push($map.pop_first().map(|(_, value)| value));
                    returned.push($map.pop_last().map(|(_, value)| value));
                }
            }
            Step::KeepMultiples(of) => $map.retain(|key, _| key % of == 0),
            Step::Extract { keys, unless_multiple_of, at_most } => {
                let extracted = $map.extract_if(keys, |key, _| key % unless_multiple_of != 0);
                returned.extend(extracted.take(at_most).map(|(_, value)| Some(value)));
            }
            Step::Change(keys) => {
                $map.range_mut(keys).zip(0..).for_each(|((_, value), place)| value[2] = place);
                $map.range_mut(keys).rev().zip(0..).for_each(|((_, value), place)| value[3] = place);
                $map.values_mut().zip(0..).for_each(|(value, place)| value[4] = place);
            }
            Step::Split { at, keep_upper } => {
                let mut other = $map.split_off(&at);
                if keep_upper {
                    std::mem::swap(&mut $map, &mut other);
                }
                returned.extend(other.into_values().map(Some));
            }
            Step::SplitAndAppend(at) => {
                let mut upper = $map.split_off(&at);
                upper.append(&mut $map);
                $map = upper.clone();
            }
        }
        returned
    }};
}

/// Takes items from the front and the back in turn, until both ends meet.
fn from_both_ends<T>(mut items: impl DoubleEndedIterator<Item = T>) -> Vec<T> {
    (0..).map_while(|turn| if turn % 3 == 0 { items.next_back() } else { items.next() }).collect()
}

fn hash(value: &impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

proptest! {
    #[test]
    fn a_map_agrees_with_a_tree(steps in vec((step(), keys(), 0..KEYS), 0..60)) {
        let mut map = SortedMap::<u16, Value>::new();
        let mut tree = BTreeMap::<u16, Value>::new();

        for (number, (step, keys, key)) in (0..).zip(steps) {
            prop_assert_eq!(apply!(map, step, [number; 16]), apply!(tree, step, [number; 16]));

            prop_assert_eq!((map.len(), map.iter().len()), (tree.len(), tree.len()));
            prop_assert!(map.iter().eq(&tree));
            prop_assert_eq!(map.get_key_value(&key), tree.get_key_value(&key));
            prop_assert_eq!(map.last_key_value(), tree.last_key_value());
            prop_assert_eq!(from_both_ends(map.keys()), from_both_ends(tree.keys()));
            prop_assert_eq!(from_both_ends(map.range(keys)), from_both_ends(tree.range(keys)));
        }
    }

    #[test]
    fn sets_agree_with_trees(a in vec(0..KEYS, 0..400), b in vec(0..KEYS, 0..6), keys in keys()) {
        let sets = [&a, &b].map(|items| SortedSet::from_iter(items.clone()));
        let trees = [&a, &b].map(|items| BTreeSet::from_iter(items.clone()));

        for (one, other) in [(0, 1), (1, 0), (0, 0)] {
            let (set, tree) = ((&sets[one], &sets[other]), (&trees[one], &trees[other]));
            prop_assert!(set.0.range(keys).eq(tree.0.range(keys)));
            prop_assert!((set.0 - set.1).iter().eq(tree.0.difference(tree.1)));
            prop_assert!((set.0 & set.1).iter().eq(tree.0.intersection(tree.1)));
            prop_assert!(set.0.union(set.1).eq(tree.0.union(tree.1)));
            prop_assert!(set.0.symmetric_difference(set.1).eq(tree.0.symmetric_difference(tree.1)));
            prop_assert_eq!(set.0.is_subset(set.1), tree.0.is_subset(tree.1));
            prop_assert_eq!(set.0.is_disjoint(set.1), tree.0.is_disjoint(tree.1));
            prop_assert_eq!((set.0.cmp(set.1), set.0 == set.1), (tree.0.cmp(tree.1), tree.0 == tree.1));
        }

        let ([mut set, _], [mut tree, _]) = (sets, trees);
        prop_assert!(set.extract_if(keys, |item| item % 3 == 0).eq(tree.extract_if(keys, |item| item % 3 == 0)));
        for item in b {
            prop_assert_eq!((set.remove(&item), set.insert(item / 2)), (tree.remove(&item), tree.insert(item / 2)));
        }
        prop_assert!(set.into_iter().eq(tree));
    }

    /// Trace hashes and stored files depend on these forms.
    #[test]
    fn they_print_hash_and_serialize_as_trees(entries in vec((0..KEYS, any::<bool>()), 0..300)) {
        let ours = (SortedMap::from_iter(entries.clone()), SortedSet::from_iter(entries.clone()));
        let trees = (BTreeMap::from_iter(entries.clone()), BTreeSet::from_iter(entries));

        prop_assert_eq!(format!("{ours:?} {ours:#?}"), format!("{trees:?} {trees:#?}"));
        prop_assert_eq!(hash(&ours), hash(&trees));
        let json = serde_json::to_string(&trees).unwrap();
        prop_assert_eq!(&serde_json::to_string(&ours).unwrap(), &json);
        prop_assert_eq!(ours, serde_json::from_str(&json).unwrap());
    }

    #[test]
    fn sorting_is_stable_at_every_length(items in vec((0..20u8, any::<u8>()), 40)) {
        for len in 0..=items.len() {
            let [mut ours, mut cached, mut expected] = [(); 3].map(|()| items[..len].to_vec());
            ours.stable_sort_by_key(|(key, _)| *key);
            cached.stable_sort_by_cached_key(|(key, _)| *key);
            expected.sort_by_key(|(key, _)| *key);
            prop_assert_eq!((&ours, &cached), (&expected, &expected));
        }
    }
}

#[test]
fn equality_depends_on_every_item_and_not_on_the_chunks() {
    let rising = SortedSet::from_iter((0..1_000).map(|item| item * 2));
    let falling = SortedSet::from_iter(rising.iter().rev().copied());
    assert_eq!(rising, falling);

    for item in [0, 254, 256, 1_998] {
        let mut other = falling.clone();
        other.remove(&item);
        other.insert(item + 1);
        assert_ne!(rising, other, "{item}");
    }
}

#[test]
fn a_range_that_ends_before_its_start_is_empty() {
    let map = SortedMap::from_iter((0..1_000).map(|key| (key, ())));
    assert_eq!(map.range((Bound::Included(900), Bound::Excluded(5))).count(), 0);
    assert_eq!(map.range((Bound::Excluded(7), Bound::Excluded(7))).count(), 0);
}

#[test]
fn a_queue_with_stragglers_keeps_little_memory() {
    let mut queue = SortedMap::new();
    for key in 0..50_000u64 {
        queue.insert(key, key);
        if key >= 500 && key % 100 != 0 {
            queue.remove(&(key - 500));
        }
    }
    assert!(queue.capacity() <= 5 * queue.len(), "{} places for {} keys", queue.capacity(), queue.len());
}
