//! Selects how closely nodes follow Apache Kafka.

use crate::kafka_fault::{KafkaFault, Legacy};
use crate::known_bug::KnownBug;

/// The behavior of a cluster and its clients. The default is that of Kafka 4.1, known faults included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Behavior {
    /// One bit per mended fault, by number.
    mended: u64,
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
    pub fn mending(self, faults: impl IntoIterator<Item = KafkaFault>) -> Behavior {
        let mended = faults.into_iter().fold(self.mended, |bits, fault| bits | 1 << fault as u8);
        Behavior { mended, ..self }
    }

    /// Returns true unless the fault is mended.
    #[inline]
    pub fn has(self, fault: KafkaFault) -> bool {
        self.mended & 1 << fault as u8 == 0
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
