//! Predicts the violations that the bugs of Kafka cause which the simulator lacks.
//!
//! No run can be repeated without such a bug. So it explains only the damage that it does itself, at the step in which the
//! judges get to see that damage, and nothing that follows from it.

use trial_node::view::BatchView;
use trial_node::{Offset, Property, Time, TopicIdPartition};

use super::Shadow;

/// A bug under "Only on real brokers" in `docs/found-in-kafka.md`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RealBug {
    /// A restarted leader writes in its old epoch.
    UnregisteredLeader,
    /// Recovery takes a failed write for corruption.
    RecoveryOnFullDisk,
}

impl RealBug {
    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            RealBug::UnregisteredLeader => "unregistered-leader",
            RealBug::RecoveryOnFullDisk => "recovery-on-full-disk",
        }
    }

    /// A one-sentence description.
    pub fn title(self) -> &'static str {
        match self {
            RealBug::UnregisteredLeader => "A restarted leader wrote before it had registered.",
            RealBug::RecoveryOnFullDisk => "A start on a full disk emptied the metadata log.",
        }
    }
}

/// One violation that a bug accounts for, if the judges report it.
#[derive(Clone, Debug)]
pub struct BugDamage {
    /// The bug.
    pub bug: RealBug,
    /// The moment at which the judges saw the damage.
    pub at: Time,
    /// The property that it breaks.
    pub property: Property,
    /// `None` for the metadata log.
    pub topic: Option<String>,
}

#[derive(Default)]
pub(crate) struct BugWatch {
    pub now: Time,
    pub is_disk_full: bool,
    pub damage: Vec<BugDamage>,
    /// True from the loss of a metadata segment until the judges see it.
    pub(super) has_emptied_metadata: bool,
    /// The batches of an unregistered leader, until they are committed or cut.
    early_batches: Vec<(TopicIdPartition, BatchView)>,
}

impl Shadow {
    /// Takes note of the batches from an offset on, which the server has appended before it registered.
    pub(super) fn note_early_writes(&mut self, id: TopicIdPartition, from: Offset) {
        let Some(led) = self.image.partition(id).filter(|it| it.leader == self.node) else { return };
        let appended = self.replicas.get(&id).into_iter().flat_map(|it| it.log.batches(from));
        for batch in Vec::from_iter(appended.filter(|it| it.leader_epoch == led.leader_epoch)) {
            self.bugs.early_batches.push((id, batch));
            self.add_damage(RealBug::UnregisteredLeader, Property::BatchIdentity, Some(id));
        }
    }

    /// Takes note of earlier damage that the coming step reveals.
    pub(super) fn note_revealed_damage(&mut self) {
        if std::mem::take(&mut self.bugs.has_emptied_metadata) {
            self.add_damage(RealBug::RecoveryOnFullDisk, Property::QuorumCommitted, None);
        }

        for (id, batch) in std::mem::take(&mut self.bugs.early_batches) {
            match self.replicas.get(&id).filter(|it| it.log.batch_at(batch.base_offset) == Some(batch)) {
                Some(replica) if replica.high_watermark > batch.base_offset => {
                    self.add_damage(RealBug::UnregisteredLeader, Property::LogMatching, Some(id))
                }
                Some(_) => self.bugs.early_batches.push((id, batch)),
                None => {}
            }
        }
    }

    fn add_damage(&mut self, bug: RealBug, property: Property, id: Option<TopicIdPartition>) {
        let topic = id.and_then(|id| self.image.topic(id.topic_id)).map(|it| it.name.to_string());
        self.bugs.damage.push(BugDamage { bug, at: self.bugs.now, property, topic });
    }
}
