//! Selects how closely nodes follow Apache Kafka.

use crate::kafka_fault::{KafkaFault, Legacy};
use crate::known_bug::KnownBug;

/// The number of words that hold one bit per fault. It grows with the list of faults.
const FAULT_WORDS: usize = words_for(KafkaFault::ALL[KafkaFault::ALL.len() - 1] as usize);

/// The behavior of a cluster and its clients. The default is that of Kafka 4.1, known faults included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Behavior {
    /// The numbers of the mended faults.
    mended: NumberSet<FAULT_WORDS>,
    legacy: bool,
    bug: Option<KnownBug>,
}

impl Behavior {
    /// The behavior of Trial's first release. A recorded session only replays against the behavior that it
    /// was recorded with, because its requests depend on the responses and their timing.
    pub fn legacy() -> Behavior {
        let mended = KafkaFault::ALL.iter().copied().filter(|fault| fault.legacy() == Legacy::Mended);
        Behavior { legacy: true, ..Behavior::default() }.mending(mended)
    }

    /// Returns this behavior without the given faults.
    #[must_use]
    pub fn mending(mut self, faults: impl IntoIterator<Item = KafkaFault>) -> Behavior {
        for fault in faults {
            self.mended.insert(fault as usize);
        }
        self
    }

    /// Returns true unless the fault is mended.
    #[inline]
    pub fn has(self, fault: KafkaFault) -> bool {
        !self.mended.contains(fault as usize)
    }

    /// Returns this behavior with a bug put back.
    #[must_use]
    pub fn with_bug(self, bug: Option<KnownBug>) -> Behavior {
        Behavior { bug, ..self }
    }

    /// Returns true if the bug is put back. In an ordinary build this is the constant `false`.
    #[inline]
    pub fn has_bug(self, bug: KnownBug) -> bool {
        KnownBug::ARE_BUILT_IN && self.bug == Some(bug)
    }

    /// Returns true for [`Behavior::legacy`].
    #[inline]
    pub fn is_legacy(self) -> bool {
        self.legacy
    }
}

/// A set of small numbers, one bit each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct NumberSet<const WORDS: usize>([u64; WORDS]);

const fn words_for(highest: usize) -> usize {
    highest / 64 + 1
}

impl<const WORDS: usize> Default for NumberSet<WORDS> {
    fn default() -> Self {
        NumberSet([0; WORDS])
    }
}

impl<const WORDS: usize> NumberSet<WORDS> {
    fn insert(&mut self, number: usize) {
        self.0[number / 64] |= 1 << (number % 64);
    }

    #[inline]
    fn contains(self, number: usize) -> bool {
        self.0[number / 64] & (1 << (number % 64)) != 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_set_of_mended_faults_grows_beyond_one_word() {
        let mut mended = NumberSet::<{ words_for(128) }>::default();
        for number in [63, 64, 128] {
            mended.insert(number);
        }

        assert_eq!(Vec::from_iter((0..=128).filter(|number| mended.contains(*number))), [63, 64, 128]);
    }

    #[test]
    fn mending_a_fault_leaves_the_others() {
        assert!(KafkaFault::ALL.is_sorted(), "the last fault sizes the set");

        for fault in KafkaFault::ALL {
            let behavior = Behavior::default().mending([*fault]);
            assert_eq!(Vec::from_iter(KafkaFault::ALL.iter().filter(|it| !behavior.has(**it))), [fault]);
        }
    }
}
