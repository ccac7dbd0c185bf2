//! Rebuilds the state of a server from its files and its messages, so that the simulator's checkers can judge it.
//!
//! ```text
//! journal of its disk -> folders -> log -----.
//! its inputs and effects -> tap -> messages -+-> replica, quorum -> view
//! its metadata log -> images ----------------'
//! ```
//!
//! That needs servers that take turns: between two turns, the files of all of them stand still.
//!
//! Architecture invariant: a partition's high watermark here is never above the broker's own. It is what messages have
//! shown, so it may be late. One that was early would make the checkers demand records that Kafka has not promised.
//!
//! The checks have these limits:
//!
//! - An acknowledgement with `acks=all` counts as a move of the high watermark. A follower that is proposed for the ISR
//!   too early passes if it catches up before the controller decides.
//! - The replicas' files are compared at the end, but batches may be missing there in a topic that is compacted or
//!   whose records may have expired.
//! - A wrong clock switches off `quorum-pre-vote` and `quorum-resignation`, because Kafka's quorum goes by the wall
//!   clock.
//! - `fenced-replica` is off before Kafka 4.0, where a broker that restarts with the controller keeps its roles
//!   (KAFKA-18106). Any loss or damage from that is still found.

mod bugs;
mod folders;
mod images;
mod log;
mod messages;
mod quorum;
mod replica;
mod tap;
#[cfg(test)]
mod tests;
mod view;

use std::path::Path;

use trial_coordinator::CONSUMER_OFFSETS;
use trial_metadata::{LeaderRecoveryState, MetadataImage, StaticConfig};
use trial_node::view::BrokerView;
use trial_node::{Effect, Input, NodeId, Offset, TopicIdPartition, TopicPartition, TraceEvent};
use trial_process::{FileChange, FileEvent};
use trial_sorted::SortedMap;
use trial_world::servers::{Network, Sighting};

use crate::agenda::Signs;
use crate::error::{BrokersError, Result};
use bugs::BugWatch;
pub use bugs::{BugDamage, RealBug};
use folders::{Folders, METADATA};
pub(crate) use images::Images;
use quorum::Quorum;
use replica::Replica;
use tap::{Heard, Tap};

/// One server, as seen from outside. It outlasts its processes, as their files do.
pub(crate) struct Shadow {
    node: NodeId,
    config: StaticConfig,
    folders: Folders,
    tap: Tap,
    quorum: Quorum,
    replicas: SortedMap<TopicIdPartition, Replica>,
    /// The metadata that its process knows to be committed, and the offset after it.
    pub image: MetadataImage,
    applied: Offset,
    stage: Stage,
    /// The inputs of its next turn.
    inputs: Vec<Heard<Input>>,
    /// The replicas whose changes the judges have yet to see.
    changed: Vec<TopicIdPartition>,
    has_quorum_changed: bool,
    pub bugs: BugWatch,
}

/// The progress of a start. A log that has not been recovered may still end in torn batches.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Starting,
    HasMetadataLog,
    /// Kafka takes up its old roles and fetches even before it has registered, but it serves nobody.
    HasAllLogs,
    Registered,
}

impl Shadow {
    /// Follows the logs below `disk`, and keeps its own files in `home`.
    pub fn new(
        node: NodeId,
        voters: Vec<NodeId>,
        config: StaticConfig,
        home: &Path,
        disk: &Path,
    ) -> Result<Shadow> {
        Ok(Shadow {
            node,
            config,
            folders: Folders::new(home, disk)?,
            tap: Tap::new(node),
            quorum: Quorum::new(node, voters),
            replicas: SortedMap::new(),
            image: MetadataImage::default(),
            applied: Offset::ZERO,
            stage: Stage::Starting,
            inputs: Vec::new(),
            changed: Vec::new(),
            has_quorum_changed: false,
            bugs: BugWatch::default(),
        })
    }

    /// Forgets what was only in the memory of the last process.
    pub fn restart(&mut self) -> Result<()> {
        self.stage = Stage::Starting;
        self.image = MetadataImage::default();
        self.applied = Offset::ZERO;
        self.replicas.values_mut().for_each(Replica::restart);
        self.folders.forget_lost();
        self.scan()?;
        self.quorum.restart(self.folders.election().unwrap_or_default());
        self.reconnect();
        Ok(())
    }

    /// Moves to a new network, whose judges know nothing yet.
    pub fn reconnect(&mut self) {
        self.tap = Tap::new(self.node);
        self.inputs.clear();
        self.quorum.forget_high_watermark();
        self.changed.extend(self.replicas.keys());
        self.has_quorum_changed = true;
    }

    pub fn has_replicas(&self) -> bool {
        !self.replicas.is_empty()
    }

    /// Returns the state on which its answers to a survey depend.
    pub fn signs(&self) -> Signs {
        let mut signs = Signs::default();
        let mut starts = 0;
        for (id, replica) in self.replicas.iter().filter(|(_, it)| it.term.is_some()) {
            let Some(topic) = self.image.topic(id.topic_id) else { continue };
            if topic.name.as_str() == CONSUMER_OFFSETS {
                signs.commits += replica.log.end().0 + replica.high_watermark.0;
            }
            starts += replica.log_start.0;
            signs.ends.insert(
                TopicPartition { topic: topic.name.clone(), partition: id.partition },
                replica.log.end(),
            );
        }
        Signs { layout: (self.image.digest(), starts), ..signs }
    }

    /// Takes note that a fault has removed files. A process goes on using those that it has open.
    pub fn files_lost(&mut self) {
        self.folders.keep_lost();
    }

    /// Sees an input before the process does.
    pub fn input(&mut self, input: &Input) -> Result<()> {
        let heard =
            self.tap.input(input, |request| messages::log_ends(&self.image, &self.replicas, request))?;
        self.inputs.extend(heard);
        Ok(())
    }

    /// Reads what a turn has done to the files, and shows the judges the result and the turn's inputs.
    pub fn turn_ended(
        &mut self,
        events: &[FileEvent],
        images: &mut Images,
        judges: &mut dyn Network,
    ) -> Result<()> {
        self.read_files(events)?;
        let inputs = std::mem::take(&mut self.inputs);
        for heard in &inputs {
            self.learn_from_input(heard);
        }
        if !events.is_empty() || !inputs.is_empty() {
            self.follow_metadata(images, judges)?;
        }

        self.show_step(judges)?;
        inputs.iter().try_for_each(|heard| self.show(judges, Sighting::Input(&heard.what)))
    }

    /// Shows the judges an effect, after what it tells of the server's state.
    pub fn effect(&mut self, effect: &Effect, images: &mut Images, judges: &mut dyn Network) -> Result<()> {
        let Some(heard) = self.tap.effect(effect)? else { return Ok(()) };
        self.learn_from_effect(&heard);
        self.follow_metadata(images, judges)?;
        self.show_step(judges)?;
        self.show(judges, Sighting::Effect(&heard.what))
    }

    fn read_files(&mut self, events: &[FileEvent]) -> Result<()> {
        // A file is only read as the turn has left it, so cuts come first and syncs last.
        let of_kinds = |kinds: &'static [FileChange]| events.iter().filter(|it| kinds.contains(&it.change));
        of_kinds(&[FileChange::Shortened]).try_for_each(|event| self.apply(event))?;
        if of_kinds(&[FileChange::Moved]).next().is_some() {
            self.scan()?;
        }
        of_kinds(&[FileChange::Written, FileChange::Synced, FileChange::SyncLost])
            .try_for_each(|event| self.apply(event))
    }

    fn apply(&mut self, event: &FileEvent) -> Result<()> {
        let Some(id) = self.folders.owner_of(event.inode) else { return Ok(()) };
        let (log, stage) = if id == METADATA {
            (&mut self.quorum.log, Stage::HasMetadataLog)
        } else {
            self.changed.push(id);
            (&mut self.replicas.entry(id).or_default().log, Stage::HasAllLogs)
        };
        let end = log.end();
        log.apply(event)?;

        let is_emptied = event.change == FileChange::Shortened && event.size == 0;
        self.bugs.has_emptied_metadata |=
            is_emptied && id == METADATA && self.stage == Stage::Starting && self.bugs.is_disk_full;
        if event.change == FileChange::Written && self.stage < Stage::Registered {
            self.note_early_writes(id, end);
            self.stage = self.stage.max(stage);
        }
        Ok(())
    }

    fn scan(&mut self) -> Result<()> {
        let mut listing = self.folders.scan();
        self.quorum.log.follow(&listing.remove(&METADATA).unwrap_or_default(), &self.folders.links)?;
        if let Some(election) = self.folders.election() {
            self.quorum.follow(election);
        }

        self.changed
            .extend(self.replicas.extract_if(.., |id, _| !listing.contains_key(id)).map(|(id, _)| id));
        for (id, files) in listing {
            if self.replicas.entry(id).or_default().log.follow(&files, &self.folders.links)? {
                self.changed.push(id);
            }
        }
        Ok(())
    }

    /// Applies the metadata that the server knows to be committed.
    fn follow_metadata(&mut self, images: &mut Images, judges: &mut dyn Network) -> Result<()> {
        if self.stage == Stage::Starting || !self.quorum.settle() {
            return Ok(());
        }
        self.has_quorum_changed = true;

        let Some(end) = self.quorum().high_watermark.filter(|end| *end > self.applied) else { return Ok(()) };
        let Some(image) = images.at(&self.quorum.log, end)? else { return Ok(()) };
        let before = std::mem::replace(&mut self.image, image);
        self.applied = end;
        if before.digest() == self.image.digest() {
            return Ok(());
        }

        self.changed.extend(self.replicas.keys());
        for event in self.unclean_elections(&before) {
            self.show(judges, Sighting::Effect(&Effect::Trace(event)))?;
        }
        Ok(())
    }

    /// Lists those that the server has won. It stays in recovery until it tells the controller otherwise (KIP-704).
    fn unclean_elections(&self, before: &MetadataImage) -> Vec<TraceEvent> {
        let mut events = Vec::new();
        self.partitions(&mut |it| {
            let is_recovering = self
                .image
                .partition(it.id)
                .is_some_and(|state| state.leader_recovery_state == LeaderRecoveryState::Recovering);
            let is_new = before.partition(it.id).is_none_or(|state| state.leader_epoch < it.leader_epoch);
            if it.leader == self.node && is_recovering && is_new {
                let tp = TopicPartition { topic: it.topic.clone(), partition: it.id.partition };
                events.push(TraceEvent::LeaderElected {
                    tp,
                    leader: it.leader,
                    leader_epoch: it.leader_epoch,
                    unclean: true,
                });
            }
        });
        events
    }

    fn show_step(&mut self, judges: &mut dyn Network) -> Result<()> {
        self.changed.sort_unstable();
        self.changed.dedup();
        if self.stage == Stage::Starting || (!self.has_quorum_changed && self.changed_replicas().is_empty()) {
            return Ok(());
        }

        for id in &self.changed {
            if let Some((replica, state)) = self.replicas.get_mut(id).zip(self.image.partition(*id)) {
                replica.settle(self.node, state, self.stage == Stage::Registered);
            }
        }
        self.note_compaction();
        self.note_revealed_damage();
        self.show(judges, Sighting::Step)?;

        self.has_quorum_changed = false;
        if self.stage >= Stage::HasAllLogs {
            self.changed.clear();
        }
        Ok(())
    }

    /// The cleaner never touches the active segment.
    fn note_compaction(&mut self) {
        for id in &self.changed {
            let may_be_new =
                self.replicas.get(id).is_some_and(|it| !it.may_be_compacted && it.log.has_rolled());
            let topic = self.image.topic(id.topic_id).filter(|_| may_be_new);
            let policy = topic.and_then(|topic| self.config(Some(&topic.name), "cleanup.policy"));
            if let Some((replica, policy)) = self.replicas.get_mut(id).zip(policy) {
                replica.may_be_compacted = policy.contains("compact");
            }
        }
    }

    fn show(&self, judges: &mut dyn Network, sighting: Sighting<'_>) -> Result<()> {
        judges.observe(self, sighting).map_err(BrokersError::Network)
    }
}
