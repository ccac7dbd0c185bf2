//! Keeps the queues of a topic, so that a partition to which the producer never writes costs one pointer.

use std::ops::{Index, IndexMut};

use super::Queue;

/// A queue for each partition. It is made when it is first changed.
#[derive(Clone, Debug, Default)]
pub(super) struct Queues {
    made: Vec<Option<Box<Queue>>>,
    /// Stands in for those that were never changed.
    untouched: Queue,
}

impl Queues {
    /// Makes room for this many partitions.
    pub fn cover(&mut self, partitions: usize) {
        if self.made.len() < partitions {
            self.made.resize(partitions, None);
        }
    }
}

impl Index<usize> for Queues {
    type Output = Queue;

    fn index(&self, partition: usize) -> &Queue {
        self.made[partition].as_deref().unwrap_or(&self.untouched)
    }
}

impl IndexMut<usize> for Queues {
    fn index_mut(&mut self, partition: usize) -> &mut Queue {
        self.made[partition].get_or_insert_default()
    }
}
