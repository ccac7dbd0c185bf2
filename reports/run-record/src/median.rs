//! The median of a few figures.

use std::cmp::Ordering;

use trial_sorted::Sort;

/// Returns the middle value in `order`, or the later of the two middle ones. Returns `None` without values.
pub fn median<T: Copy>(mut values: Vec<T>, order: impl Fn(&T, &T) -> Ordering) -> Option<T> {
    values.stable_sort_by(order);
    values.get(values.len() / 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_always_one_of_the_values() {
        let medians =
            [vec![], vec![7], vec![9, 1, 4], vec![8, 1, 2, 6]].map(|values| median(values, u64::cmp));
        assert_eq!(medians, [None, Some(7), Some(4), Some(6)]);
    }
}
