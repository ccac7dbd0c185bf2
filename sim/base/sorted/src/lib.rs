//! A sorted map, a sorted set and a sort that compile to little code.
//!
//! Rust compiles generic code again for each type that it is used with. For the standard library's B-trees that is
//! about 20 KB per kind of map, and for its sorts 7 KB per call; Trial has hundreds of each. [`SortedMap`] and
//! [`SortedSet`] have the methods of `BTreeMap` and `BTreeSet` that Trial uses, and print, compare, hash and serialize
//! as those do. [`Sort`] has one algorithm for all types.
//!
//! The larger generic functions are `#[inline(never)]`. That also lets a crate reuse the copy that one of its
//! dependencies has compiled.

mod chunks;
mod entry;
mod iter;
mod map;
mod serde_impls;
mod set;
mod sort;
#[cfg(test)]
mod tests;

pub use entry::{Entry, OccupiedEntry, VacantEntry};
pub use map::SortedMap;
pub use set::SortedSet;
pub use sort::Sort;
