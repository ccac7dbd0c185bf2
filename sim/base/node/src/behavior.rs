//! Selects how closely nodes follow Apache Kafka.

use trial_wire::KafkaVersion;

use crate::kafka_fault::{KafkaFault, Presence};
use crate::known_bug::KnownBug;

/// The number of words that hold one bit per fault. It grows with the list of faults.
const FAULT_WORDS: usize = words_for(KafkaFault::ALL[KafkaFault::ALL.len() - 1] as usize);

/// The behavior of a cluster and its clients. The default is that of Kafka 4.1, known faults included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Behavior {
    kafka: KafkaVersion,
    /// The numbers of the fixed faults.
    fixed: NumberSet<FAULT_WORDS>,
    bug: Option<KnownBug>,
}

impl Behavior {
    /// Returns this behavior for another version of Kafka.
    #[must_use]
    pub fn with_kafka(self, kafka: KafkaVersion) -> Behavior {
        Behavior { kafka, ..self }
    }

    /// The version of Kafka that brokers and clients follow.
    #[inline]
    pub fn kafka(self) -> KafkaVersion {
        self.kafka
    }

    /// Returns this behavior without the given faults.
    #[must_use]
    pub fn fixing(mut self, faults: impl IntoIterator<Item = KafkaFault>) -> Behavior {
        for fault in faults {
            self.fixed.insert(fault as usize);
        }
        self
    }

    /// Returns true unless the fault is fixed, by the user or in this version of Kafka.
    #[inline]
    pub fn has(self, fault: KafkaFault) -> bool {
        !self.fixed.contains(fault as usize) && fault.presence(self.kafka) != Presence::Gone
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
    fn the_set_of_fixed_faults_grows_beyond_one_word() {
        let mut fixed = NumberSet::<{ words_for(128) }>::default();
        for number in [63, 64, 128] {
            fixed.insert(number);
        }

        assert_eq!(Vec::from_iter((0..=128).filter(|number| fixed.contains(*number))), [63, 64, 128]);
    }

    #[test]
    fn a_version_lacks_the_faults_that_kafka_has_fixed() {
        let has = |fault| KafkaVersion::ALL.map(|kafka| Behavior::default().with_kafka(kafka).has(fault));
        assert_eq!(has(KafkaFault::LateMarker), [true, true, true, false, false, false]);
        assert_eq!(has(KafkaFault::ClockBehind), [true; 6], "one config brings it to 3.9");
    }

    #[test]
    fn fixing_a_fault_leaves_the_others() {
        assert!(KafkaFault::ALL.is_sorted(), "the last fault sizes the set");

        for fault in KafkaFault::ALL {
            let behavior = Behavior::default().fixing([*fault]);
            let fixed = KafkaFault::ALL.iter().filter(|it| behavior.fixed.contains(**it as usize));
            assert_eq!((Vec::from_iter(fixed), behavior.has(*fault)), (vec![fault], false));
        }
    }
}
