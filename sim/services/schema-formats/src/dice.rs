//! The random choices that the generators of all formats share.

use crate::calendar::SECOND;
use crate::comparison::Effort;
use crate::{Datum, RecordError};

/// Below this many levels, a value has only what its schema requires.
const FULL_DEPTH: usize = 6;
/// After this many values, too.
const FULL_VALUES: usize = 300;

const WORDS: [&str; 16] = [
    "amber", "birch", "cedar", "delta", "ember", "fjord", "grove", "harbor", "iris", "juniper", "kelp",
    "lagoon", "meadow", "north", "orchid", "pine",
];

/// The start of 2024, in seconds since 1970. Timestamps lie in the two years after it.
const FIRST_SECOND: i64 = 1_704_067_200;

pub(crate) struct Dice<'a> {
    next: &'a mut dyn FnMut() -> u64,
    pub effort: Effort,
    depth: usize,
    values: usize,
    /// The types that were entered with only their required parts. The smallest value never enters one twice.
    required_path: Vec<usize>,
}

/// A generator of random values.
pub(crate) trait Generator<'a>: Sized {
    fn dice(&mut self) -> &mut Dice<'a>;

    /// Generates the inside of the container whose type has the number `id`.
    fn nested<T>(
        &mut self,
        id: usize,
        generate: impl FnOnce(&mut Self) -> Result<T, RecordError>,
    ) -> Result<T, RecordError> {
        let dice = self.dice();
        let path_length = dice.required_path.len();
        if dice.is_frugal() {
            if dice.required_path.contains(&id) {
                return Err(RecordError::mismatch("no value fits, since the type always contains itself"));
            }
            dice.required_path.push(id);
        }

        dice.effort.descend()?;
        dice.depth += 1;
        let generated = generate(self);

        let dice = self.dice();
        dice.depth -= 1;
        dice.effort.ascend();
        dice.required_path.truncate(path_length);
        generated
    }
}

impl<'a> Dice<'a> {
    pub fn new(next: &'a mut dyn FnMut() -> u64) -> Dice<'a> {
        Dice { next, effort: Effort::default(), depth: 0, values: 0, required_path: Vec::new() }
    }

    /// Counts one value.
    pub fn count(&mut self) -> Result<(), RecordError> {
        self.values += 1;
        Ok(self.effort.spend(8)?)
    }

    /// Tells whether the value is large enough, so that all that is optional is left out.
    pub fn is_frugal(&self) -> bool {
        self.depth > FULL_DEPTH || self.values > FULL_VALUES
    }

    /// Returns a number below `bound`, or 0.
    pub fn below(&mut self, bound: usize) -> usize {
        ((u128::from((self.next)()) * bound as u128) >> 64) as usize
    }

    pub fn flag(&mut self) -> bool {
        self.below(2) == 1
    }

    /// Decides whether something optional is present.
    pub fn includes(&mut self) -> bool {
        !self.is_frugal() && self.below(5) > 0
    }

    /// Returns the length of a list or a map.
    pub fn length(&mut self) -> usize {
        if self.is_frugal() { 0 } else { self.below(4) }
    }

    pub fn integer(&mut self, bound: usize) -> Datum {
        Datum::Int(self.below(bound) as i64)
    }

    /// Returns a number with two decimal places.
    pub fn fraction(&mut self) -> f64 {
        self.below(100_000) as f64 / 100.0
    }

    pub fn decimal(&mut self, precision: u32, scale: u32) -> Datum {
        let digits = precision.min(scale.saturating_add(4)).min(9);
        Datum::Decimal { unscaled: self.below(10_usize.pow(digits)).into(), scale }
    }

    pub fn word(&mut self) -> String {
        format!("{}-{}", WORDS[self.below(WORDS.len())], self.below(1000))
    }

    /// Returns a word that differs for each `index`.
    pub fn key(&mut self, index: usize) -> String {
        format!("{}{index}", WORDS[self.below(WORDS.len())])
    }

    pub fn bytes(&mut self, length: usize) -> Vec<u8> {
        (0..length).map(|_| self.below(256) as u8).collect()
    }

    pub fn uuid(&mut self) -> String {
        let digit = |c| match c {
            'x' => char::from(b"0123456789abcdef"[self.below(16)]),
            c => c,
        };
        "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".chars().map(digit).collect()
    }

    pub fn date(&mut self) -> Datum {
        Datum::Date((FIRST_SECOND / 86_400) as i32 + self.below(730) as i32)
    }

    pub fn time(&mut self) -> Datum {
        Datum::Time(self.below(86_400_000) as i64 * 1_000_000)
    }

    pub fn timestamp(&mut self) -> Datum {
        let second = FIRST_SECOND + self.below(730 * 86_400) as i64;
        Datum::Timestamp((second * SECOND + self.below(1000) as i64 * 1_000_000).into())
    }
}
