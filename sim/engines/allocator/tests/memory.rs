//! Compares `memmove`, `memcpy` and `memcmp` with loops over bytes. `scripts/package` runs this for its target, where
//! they may be those of `src/memory.c`.

use std::cmp::Ordering;
use std::hint::black_box;

use trial_allocator as _;

/// Lengths on both sides of each change of method.
fn lengths() -> impl Iterator<Item = usize> {
    (0..=200).chain([255, 256, 257, 2_047, 2_048, 2_049, 2_055, 4_099])
}

fn pattern(len: usize) -> Vec<u8> {
    (0..len as u32).map(|at| (at.wrapping_mul(2_654_435_761) >> 24) as u8).collect()
}

#[test]
fn a_move_changes_exactly_its_destination() {
    for len in lengths() {
        let before = pattern(2 * len + 200);
        let places = [0, 1, 7, 16, 33, 63, 64, 65, 130, len, len + 1, len + 63, len + 130];
        for (from, to) in places.into_iter().flat_map(|from| places.map(|to| (from, to))) {
            let mut after = before.clone();
            after.copy_within(from..from + black_box(len), to);

            for (at, byte) in after.iter().enumerate() {
                let origin = if (to..to + len).contains(&at) { at - to + from } else { at };
                assert!(*byte == before[origin], "byte {at}, after {len} moved from {from} to {to}");
            }
        }
    }
}

#[test]
fn the_first_unequal_byte_decides_a_comparison() {
    for len in lengths() {
        // The bytes beyond the ends differ.
        let (mut left, mut right) = (pattern(len + 1), pattern(len + 1));
        right[len] ^= 1;
        assert_eq!(black_box(&left[..len]).cmp(&right[..len]), Ordering::Equal, "{len} bytes");
        assert!(black_box(&left[..len]) == &right[..len], "{len} bytes");

        // All later bytes suggest the opposite order, and so would a signed comparison.
        for at in (0..len).rev() {
            (left[at], right[at]) = (0x7f, 0x80);
            assert_eq!(black_box(&left[..len]).cmp(&right[..len]), Ordering::Less, "byte {at} of {len}");
            assert_eq!(black_box(&right[..len]).cmp(&left[..len]), Ordering::Greater, "byte {at} of {len}");
            assert!(black_box(&left[..len]) != &right[..len], "byte {at} of {len}");
            (left[at], right[at]) = (0x80, 0x7f);
        }
    }
}
