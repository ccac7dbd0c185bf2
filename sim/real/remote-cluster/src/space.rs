//! The free space on the brokers' disks.

use trial_sorted::{SortedMap, SortedSet};

use crate::admin::LogDir;

/// The volumes of the brokers that report their free space, by broker id. Those before Kafka 3.3 do not.
#[derive(Clone, Debug, Default)]
pub struct FreeSpace {
    brokers: SortedMap<i32, SortedSet<Volume>>,
    /// True if some broker has not reported it.
    is_partial: bool,
}

/// Directories with the same total and free space are assumed to share a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Volume {
    total_bytes: u64,
    usable_bytes: u64,
}

/// A broker and its free space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokerSpace {
    /// The broker's id.
    pub broker: i32,
    /// The free bytes on all its volumes.
    pub usable_bytes: u64,
}

impl FreeSpace {
    pub(crate) fn of(dirs: &[LogDir]) -> FreeSpace {
        let mut brokers: SortedMap<i32, SortedSet<Volume>> = SortedMap::new();
        let mut silent = SortedSet::new();
        for dir in dirs {
            if let (Some(total_bytes), Some(usable_bytes)) = (dir.total, dir.usable) {
                brokers.entry(dir.broker).or_default().insert(Volume { total_bytes, usable_bytes });
            } else {
                silent.insert(dir.broker);
            }
        }

        brokers.retain(|broker, _| !silent.contains(broker));
        FreeSpace { brokers, is_partial: !silent.is_empty() }
    }

    /// Returns the broker with the least free space, among those that report it.
    pub fn fullest(&self) -> Option<BrokerSpace> {
        let all = self
            .brokers
            .iter()
            .map(|(&broker, volumes)| BrokerSpace { broker, usable_bytes: usable(volumes) });
        all.min_by_key(|space| space.usable_bytes)
    }

    /// Returns the bytes that `replicas` replicas can write before a disk fills, if all brokers report their space.
    pub fn room(&self, replicas: u64) -> Option<u64> {
        let fullest = self.fullest().filter(|_| !self.is_partial)?;
        let written_brokers = replicas.min(self.brokers.len() as u64);

        // Brokers on one machine share its volumes.
        let volumes = self.brokers.values().flatten().copied().collect();
        Some(usable(&volumes).min(fullest.usable_bytes.saturating_mul(written_brokers)))
    }
}

fn usable(volumes: &SortedSet<Volume>) -> u64 {
    volumes.iter().map(|volume| volume.usable_bytes).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dir(broker: i32, total: u64, usable: u64) -> LogDir {
        LogDir { broker, path: String::new(), total: Some(total), usable: Some(usable), used: 0 }
    }

    #[test]
    fn the_fullest_broker_fills_first() {
        let three = FreeSpace::of(&[dir(1, 100, 50), dir(2, 200, 90), dir(3, 300, 4), dir(3, 400, 6)]);
        assert_eq!(three.fullest(), Some(BrokerSpace { broker: 3, usable_bytes: 10 }));
        assert_eq!((three.room(1), three.room(12)), (Some(10), Some(30)));

        let one_volume = FreeSpace::of(&[dir(1, 100, 50), dir(2, 100, 50), dir(2, 100, 50)]);
        assert_eq!(one_volume.room(12), Some(50));
    }

    #[test]
    fn a_broker_that_does_not_report_is_not_called_full() {
        let mixed =
            FreeSpace::of(&[dir(1, 100, 50), dir(2, 100, 1), LogDir { usable: None, ..dir(2, 1, 1) }]);
        assert_eq!((mixed.fullest().map(|space| space.broker), mixed.room(1)), (Some(1), None));
        assert_eq!(FreeSpace::of(&[]).fullest(), None);
    }
}
