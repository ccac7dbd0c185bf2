//! Updates the model after a broker's step and runs the properties that the step concerns.

use trial_coordinator::is_internal;
use trial_node::view::{BrokerView, CoordinatorKind};
use trial_node::{CauseKind, Disk, DiskError, LeaderEpoch, NodeId, Time, TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::TopicName;
use trial_wire::messages::AlterPartitionRequest;

use crate::cluster::{fenced_replica, isr_admission};
use crate::data_loss::{Election, new_quorum_leader};
use crate::model::{Change, Learned, ReplicaChanges};
use crate::settings;
use crate::{Checkers, coordinator_replay, deletion, log_files, quorum};

impl Checkers {
    /// Checks a broker after it starts or handles an input. Cheap if nothing relevant changed.
    ///
    /// # Errors
    /// Fails if a log cannot be read.
    pub fn broker_stepped(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        if broker.quorum_changed() {
            self.learn_metadata(at, broker);
            self.overdue.follow_configs(broker);
        }
        if !self.unread_keys.is_empty() {
            self.read_earlier_keys(broker, disk)?;
        }

        for &tp in broker.changed_replicas() {
            if self.model.update(broker, disk, tp)? {
                self.replica_changed(at, broker, disk, tp)?;
            }
        }
        while let Some(tp) = self.cleaned.pop() {
            self.check_cleaning(at, broker, disk, &tp)?;
        }

        for &tp in broker.changed_coordinators() {
            if let Some(stale_epochs) = &mut self.stale_epochs {
                stale_epochs.coordinator_changed(broker, tp);
            }
            if broker.coordinator(tp).is_some_and(|view| view.kind == CoordinatorKind::Group) {
                broker.coordinator_members(tp, &mut |entry| self.history.group_epochs.observe(at, entry));
            }
        }
        if let Some(coordinators) = &mut self.coordinators {
            for &tp in broker.changed_coordinators() {
                self.findings.of(coordinator_replay::INFO.property);
                coordinators.changed(at, broker, disk, tp, &mut self.findings)?;
            }
        }

        if broker.quorum_changed() {
            let found = self.quorum_model.update(broker, disk)?;
            let change = found.borrow(&self.quorum_model);
            if change.began_to_lead() {
                new_quorum_leader(at, &self.quorum_model, &change, &mut self.findings.causes);
            }
            for (property, checker) in &mut self.quorum {
                self.findings.of(*property);
                checker.changed(at, &self.quorum_model, &change, &mut self.findings);
            }

            self.findings.of(quorum::resignation::INFO.property);
            self.resignation.changed(at, broker, &self.quorum_model, &change, &mut self.findings);
            self.pre_vote.changed(at, &change);
            self.quorum_model.commit(&found);
            if let Some(metadata) = &mut self.metadata {
                self.findings.of(quorum::metadata_agreement::INFO.property);
                metadata.seen(at, broker.node_id(), broker.metadata(), disk.swap(), &mut self.findings);
            }
        }
        Ok(())
    }

    /// Checks the ISRs that a leader asks the controller for.
    pub fn isr_proposed(&mut self, at: Time, request: &AlterPartitionRequest) {
        if self.damaged {
            return;
        }
        self.findings.of(isr_admission::INFO.property);
        for topic in &request.topics {
            for p in &topic.partitions {
                let id = TopicIdPartition { topic_id: topic.topic_id, partition: p.partition_index };
                let members = p.new_isr_with_epochs.iter().map(|member| NodeId(*member.broker_id));
                isr_admission::check_proposal(
                    at,
                    &self.model,
                    (id, LeaderEpoch(p.leader_epoch)),
                    members,
                    &mut self.findings,
                );
            }
        }
    }

    fn learn_metadata(&mut self, at: Time, broker: &dyn BrokerView) {
        let Some(Learned { admissions, only }) = self.model.learn(broker) else { return };
        self.findings.of(isr_admission::INFO.property);
        for admission in admissions {
            isr_admission::check(at, &self.model, admission, &mut self.findings);
        }
        self.findings.of(fenced_replica::INFO.property);
        fenced_replica::check(at, broker, only, &mut self.findings);
        self.findings.forgotten.expire_after(settings::producer_expiration(broker));
        self.history.readers.offsets_retention = settings::offsets_retention(broker);
        self.share.iter_mut().for_each(|share| share.learn(broker));
        if only.is_none() {
            self.learn_topics(broker);
        }
    }

    fn learn_topics(&mut self, broker: &dyn BrokerView) {
        let mut topics = SortedMap::new();
        broker.partitions(&mut |p| match topics.get_mut(p.topic) {
            Some((_, count)) => *count += 1,
            None => _ = topics.insert(p.topic.clone(), (p.id.topic_id, 1)),
        });
        self.history.learn_topics(&topics);
        for topic in topics.into_keys() {
            self.learn_policy(broker, topic);
        }
    }

    fn learn_policy(&mut self, broker: &dyn BrokerView, topic: TopicName) {
        if !is_internal(topic.as_str())
            && !self.compacted.contains(&topic)
            && settings::is_compacted(broker, &topic)
        {
            self.unread_keys.extend(self.model.start_compacting(&topic));
            self.compacted.insert(topic);
        }
    }

    /// Reads the keys written before compaction was switched on, while this broker still has them all.
    fn read_earlier_keys(&mut self, broker: &dyn BrokerView, disk: &mut dyn Disk) -> Result<(), DiskError> {
        for (id, end) in std::mem::take(&mut self.unread_keys) {
            let replica = broker.replica(id);
            if let Some(replica) = replica {
                let tp = TopicPartition { topic: replica.topic.clone(), partition: id.partition };
                let Some(removable) = self.history.removable_for(&tp, id.topic_id) else { continue };
                deletion::committed((broker, disk), id, removable, replica.high_watermark)?;
            }
            if replica.is_none_or(|replica| replica.high_watermark < end) {
                self.unread_keys.push((id, end));
            }
        }
        Ok(())
    }

    /// Returns true if a follower's high watermark may be that of a deleted topic. As in Kafka, the checkpoint names
    /// a partition without its topic id, and is rewritten only now and then.
    fn may_have_inherited_mark(&self, change: &Change<'_>) -> bool {
        let has_moved = change.before.up && change.now.head.high_watermark > change.before.high_watermark;
        !change.now.head.leader && !has_moved && self.history.was_deleted(&change.name.topic)
    }

    fn replica_changed(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
    ) -> Result<(), DiskError> {
        let change = self.model.change();
        if !change.before.up && !is_internal(change.name.topic.as_str()) {
            // A topic that was created again must not inherit what was removable from its predecessor.
            self.history.removable_for(change.name, tp.topic_id);
            self.learn_policy(broker, change.name.topic.clone());
        }

        let change = self.model.change();
        if change.now.head.leader && !change.appended.is_empty() {
            self.history.appended_to(change.name, tp.topic_id);
        }
        if let Some(share) = &mut self.share {
            share.replica_changed(at, tp, &change);
        }
        if let Some(outside) = &mut self.outside {
            outside.appended((broker, disk), tp, &change);
        }
        if let Some(acks) = &mut self.outside_acks {
            acks.replica_changed(&change);
        }

        if (change.truncated_to.is_some() || !change.before.up)
            && self.findings.wants(log_files::INFO.property)
            && let Some(folder) = broker.log_folder(tp)
            && let Some(replica) = broker.replica(tp)
        {
            log_files::check(at, change.broker, disk, (folder, replica.log_end_offset), &mut self.findings);
        }

        if change.now.head.earliest_offset < change.now.head.log_start_offset {
            self.findings.causes.tiered(change.name, change.now.head.log_start_offset);
        }

        if let Some(gap) = change.now.gap.as_ref().filter(|_| !change.before.up) {
            let what = format!(
                "broker {} came back without offsets {} to {} of {}. Kafka does not look for gaps in a log, so the \
                 replica goes on from its end and can rejoin the ISR",
                change.broker,
                gap.start,
                gap.end + -1,
                change.name
            );
            self.findings.causes.add(at, CauseKind::DamagedFile, Some(change.name), what);
        }

        let kinds = change.change_kinds();
        let mut election = Election::default();
        if kinds.intersects(ReplicaChanges::BECAME_LEADER) {
            self.findings.causes.links.led(change.name);
            let replicas = self.model.replicas(change.slot);
            election = self.data_loss.new_leader(at, broker, (&change, replicas), &mut self.findings.causes);
        }
        let commits_late = self.data_loss.commits_late(at, broker, &change, &mut self.findings.causes);
        if change.diverged {
            self.data_loss.follow(&change);
        }
        let wall_start_ms = (!self.skewed).then_some(self.history.load().wall_start_ms);
        self.findings.forgotten.appended(at, wall_start_ms, &change);

        for place in &self.cluster_of[kinds.number()] {
            let (property, _, checker) = &mut self.cluster[usize::from(*place)];
            self.findings.of(*property);
            checker.changed(at, &self.model, &change, &mut self.findings);
        }
        if self.transactions.concerns(&change) {
            self.transactions.changed(at, broker, disk, tp, &change, &mut self.findings)?;
        }

        if !change.lost
            && change.now.head.earliest_offset > change.before.earliest_offset
            && !is_internal(change.name.topic.as_str())
            && let Some((load, removable)) = self.history.removable_for(change.name, tp.topic_id)
        {
            self.findings.of(deletion::INFO.property);
            deletion::log_start_moved(
                (at, self.skewed, self.clock_leads.get(&change.broker).copied()),
                (load, broker, self.model.began_with_data),
                removable,
                &change,
                &mut self.findings,
            );
        }

        let lost = change.lost;
        if let Some(to) = change.newly_committed().filter(|_| !self.may_have_inherited_mark(&change)) {
            if self.compacted.contains(&change.name.topic)
                && let Some(removable) = self.history.removable_for(change.name, tp.topic_id)
            {
                deletion::committed((broker, disk), tp, removable, to)?;
            }
            self.transactions.committed(at, broker, disk, tp, (&change, to), &mut self.findings)?;
            self.model.commit(to);
        }

        if election.lacks_records || commits_late {
            self.model.diverge();
        }
        if election.loses_records {
            self.model.write_off_destroyed();
        }
        if lost {
            self.model.lost();
        }
        Ok(())
    }
}
