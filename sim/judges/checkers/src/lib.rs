//! Safety and liveness checkers, one file per property.
//!
//! Checkers do not trust the broker. Client-side properties check the history of what clients did and saw.
//! Broker-side properties read each replica's log files through [`trial_node::view::BrokerView`] after every
//! event and use them to verify the role, epoch, ISR and high watermark that the broker reports. They rely on
//! no other broker state.
//!
//! To drive [`Checkers`], call:
//!
//! - [`Checkers::client_event`] for every `Effect::History`
//! - [`Checkers::broker_stepped`] after every broker step, including startup
//! - [`Checkers::request_arrived`] before a broker handles a request, and [`Checkers::broker_acted`] after each step
//! - [`Checkers::share_request`], [`Checkers::connection_closed`] and [`Checkers::connections_closed`] for share groups
//! - [`Links::requested`] for every request of a client
//! - [`Checkers::broker_down`] when a broker stops
//! - [`Checkers::healed`] when the last fault ends
//!
//! Once the run has drained, call [`Checkers::audit`], [`Checkers::audited`],
//! [`Checkers::committed_offsets`], [`Checkers::at_rest`] for each log, and finally [`Checkers::finish`].
//! [`Checkers::violations`] is available at any time.
//!
//! Lists that grow with the logs are `PagedList`s. They leave memory if the disks have swap space, so a long session
//! is judged as fully as a short one.
//!
//! Architecture invariant: no judge sees a record id that an external client wrote, since clients may copy
//! the header `trial-id`. `outside` matches appends with their Produce requests.
//!
//! To add a checker, put its name and the meaning of a violation in `sim/base/node/src/property.rs`. Then write a file
//! in this crate, register it here, and add a test in which it fires.

mod allowed;
mod cause;
mod chunked;
mod cleaning;
mod client;
mod cluster;
mod contracts;
mod coordinator_replay;
mod data_loss;
mod deletion;
#[cfg(test)]
mod deletion_tests;
mod delivered;
mod exchange;
#[cfg(test)]
mod exchange_tests;
mod forgotten;
mod kept_keys;
mod lagging;
mod late_end_txn;
mod links;
mod liveness;
mod load;
mod log_files;
mod lookups;
mod lost;
mod markers;
mod misplaced;
mod model;
mod offset_set;
mod outside;
mod outside_acks;
mod overdue;
mod quorum;
mod real;
mod rebuilt_state;
mod served;
mod settings;
mod share;
mod slot_cache;
mod stale_epoch;
mod step;
mod streams_groups;
#[cfg(test)]
mod testing;
mod transaction;
mod violation;

use dyn_clone::{DynClone, clone_trait_object};
use trial_log::UnifiedLog;
use trial_node::trace::ShareChange;
use trial_node::{
    ClientEvent, ConnId, Disk, KafkaFault, NodeId, Now, Offset, ProducerEpoch, ProducerId, Request, Span,
    Time, TopicIdPartition, TopicPartition, TraceEvent,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{ResponseKind, TopicName, Uuid};

pub use allowed::{Allowed, MissedRecords};
pub use cause::Cause;
pub use contracts::needs_probe;
pub use delivered::{Received, Written};
pub use exchange::Occasion;
pub use kept_keys::{KeptKeys, TableReader};
pub use links::{Links, Part};
pub use liveness::{ClusterState, GroupSize, Stall, pending};
pub use load::{DeclaredLoad, DeclaredPipeline, DeclaredReader, PipelineCounts};
pub use lost::LostRange;
pub use misplaced::Misplaced;
pub use outside_acks::OutsideLoss;
pub use real::{Insight, Retention, StoredReplica};
pub use share::{ShareAcceptance, ShareCounts, ShareStall, is_about_share_groups};
pub use trial_node::{CauseKind, Pending, Property, PropertyInfo};
pub use violation::Violation;

use cause::Scope;
use client::{Event, EventKinds, History, ObservedEvent, for_each_record};
use coordinator_replay::CoordinatorReplay;
use model::{ClusterModel, QuorumModel, ReplicaChanges};
use transaction::TransactionChecks;
use violation::Findings;

clone_trait_object!(ClientProperty);
clone_trait_object!(ClusterProperty);
clone_trait_object!(QuorumProperty);

/// A property of the clients' history.
trait ClientProperty: DynClone {
    /// The event kinds to receive. Filtering pays off because most properties need only a few.
    fn concerns(&self) -> EventKinds {
        EventKinds::ALL
    }
    /// Checks one event. `history` does not include the event yet.
    fn event(&mut self, _seen: &ObservedEvent<'_>, _history: &History, _out: &mut Findings) {}
    /// Runs the final checks once the run has drained.
    fn finish(&mut self, _at: Time, _history: &History, _out: &mut Findings) {}
}

/// A property of partition replicas.
trait ClusterProperty: DynClone {
    /// The kinds of change to receive. Most changes are just appends or high watermark updates.
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::ALL
    }
    /// Checks a change to one replica. `model` already includes the change.
    fn changed(&mut self, at: Time, model: &ClusterModel, change: &model::Change<'_>, out: &mut Findings);
}

/// A property of the metadata quorum.
trait QuorumProperty: DynClone {
    /// Checks a change to one node's quorum state.
    fn changed(
        &mut self,
        at: Time,
        model: &QuorumModel,
        change: &model::QuorumChange<'_>,
        out: &mut Findings,
    );
}

macro_rules! properties {
    ($($list:ident, $object:ident: [$($kind:ty => $info:expr),* $(,)?])*) => {
        /// The properties that the checkers test.
        pub const PROPERTIES: &[PropertyInfo] = &[
            $($($info,)*)*
            quorum::resignation::INFO,
            quorum::pre_vote::INFO,
            cluster::isr_admission::INFO,
            lagging::INFO,
            stale_epoch::INFO,
            cluster::fenced_replica::INFO,
            client::above_high_watermark::INFO,
            transaction::stable_offset::INFO,
            transaction::registered::INFO,
            transaction::one_marker::INFO,
            coordinator_replay::INFO,
            deletion::INFO,
            cleaning::INFO,
            rebuilt_state::INFO,
            log_files::INFO,
            overdue::INFO,
            lookups::INFO,
            liveness::INFO,
            served::INFO,
            quorum::metadata_agreement::INFO,
            share::ONE_HOLDER,
            share::REDELIVERY,
            share::SKIP,
            share::OUTCOME,
            share::DEAD_LETTER,
            contracts::PARTITIONS,
            contracts::TRANSACTIONS,
            contracts::GROUPS,
            contracts::CONTROLLER,
            contracts::LOG,
        ];

        $(fn $list(wanted: &dyn Fn(Property) -> bool) -> Vec<(Property, Box<dyn $object>)> {
            let mut list: Vec<(Property, Box<dyn $object>)> = Vec::new();
            $(if wanted($info.property) {
                list.push(($info.property, Box::new(<$kind>::default())));
            })*
            list
        })*
    };
}

properties! {
    client_properties, ClientProperty: [
        client::lost_write::LostWrite => client::lost_write::INFO,
        client::unseen::Unseen => client::unseen::INFO,
        client::duplicate::Duplicate => client::duplicate::INFO,
        client::two_values::TwoValues => client::two_values::INFO,
        client::producer_order::ProducerOrder => client::producer_order::INFO,
        client::consumer_skip::ConsumerSkip => client::consumer_skip::INFO,
        client::consumer_backwards::ConsumerBackwards => client::consumer_backwards::INFO,
        client::acked_offset::AckedOffset => client::acked_offset::INFO,
        client::refused_read::RefusedRead => client::refused_read::INFO,
        client::aborted_read::AbortedRead => client::aborted_read::INFO,
        client::read_before_commit::ReadBeforeCommit => client::read_before_commit::INFO,
        client::torn_transaction::TornTransaction => client::torn_transaction::INFO,
        client::write_read_cycle::WriteReadCycle => client::write_read_cycle::INFO,
        client::exactly_once::ExactlyOnce => client::exactly_once::INFO,
        client::conservation::Conservation => client::conservation::INFO,
        client::one_owner::OneOwner => client::one_owner::INFO,
        client::stale_commit::StaleCommit => client::stale_commit::INFO,
        client::group_position::GroupPosition => client::group_position::INFO,
    ]
    cluster_properties, ClusterProperty: [
        cluster::leader_completeness::LeaderCompleteness => cluster::leader_completeness::INFO,
        cluster::log_matching::LogMatching => cluster::log_matching::INFO,
        cluster::isr_completeness::IsrCompleteness => cluster::isr_completeness::INFO,
        cluster::elr_completeness::ElrCompleteness => cluster::elr_completeness::INFO,
        cluster::committed_regression::CommittedRegression => cluster::committed_regression::INFO,
        cluster::committed_kept::CommittedKept => cluster::committed_kept::INFO,
        cluster::batch_identity::BatchIdentity => cluster::batch_identity::INFO,
        cluster::producer_sequence::ProducerSequence => cluster::producer_sequence::INFO,
        cluster::one_leader::OneLeader => cluster::one_leader::INFO,
    ]
    quorum_properties, QuorumProperty: [
        quorum::one_leader::OneQuorumLeader => quorum::one_leader::INFO,
        quorum::monotonic::QuorumMonotonic => quorum::monotonic::INFO,
        quorum::committed::QuorumCommitted => quorum::committed::INFO,
        quorum::own_epoch::OwnEpoch => quorum::own_epoch::INFO,
        quorum::durable::QuorumDurable => quorum::durable::INFO,
    ]
}

/// Returns true if the property needs only the client history and the final audit, with no access to broker
/// internals.
pub fn is_client_side(property: Property) -> bool {
    property == Property::Liveness || !client_properties(&|other| other == property).is_empty()
}

/// Returns the indexes of the properties that subscribe to an event.
fn places(concerned: impl Iterator<Item = bool>) -> Vec<u8> {
    (0..).zip(concerned).filter(|(_, concerned)| *concerned).map(|(place, _)| place).collect()
}

/// The checkers of one run.
#[derive(Clone)]
pub struct Checkers {
    history: History,
    client: Vec<(Property, EventKinds, Box<dyn ClientProperty>)>,
    /// Dispatch table from each set of event kinds to indexes into `client`.
    client_of: [Vec<u8>; EventKinds::SETS],
    model: ClusterModel,
    cluster: Vec<(Property, ReplicaChanges, Box<dyn ClusterProperty>)>,
    /// Dispatch table from each set of replica changes to indexes into `cluster`.
    cluster_of: [Vec<u8>; ReplicaChanges::SETS],
    quorum_model: QuorumModel,
    quorum: Vec<(Property, Box<dyn QuorumProperty>)>,
    metadata: Option<quorum::metadata_agreement::MetadataAgreement>,
    resignation: quorum::resignation::Resignation,
    /// The partitions that were compacted in the current step.
    cleaned: Vec<TopicPartition>,
    transactions: TransactionChecks,
    coordinators: Option<CoordinatorReplay>,
    stale_epochs: Option<stale_epoch::StaleEpochs>,
    streams_groups: streams_groups::StreamsGroups,
    lagging: Option<lagging::Lagging>,
    lookups: Option<lookups::Lookups>,
    overdue: overdue::Overdue,
    pre_vote: quorum::pre_vote::PreVote,
    above_high_watermark: bool,
    rebuilt_state: bool,
    /// True if the views are those of real brokers.
    follows_real_steps: bool,
    /// True once a fault has set a wall clock wrong.
    skewed: bool,
    /// The brokers whose wall clocks a fault has set ahead, and by how much.
    clock_leads: SortedMap<NodeId, Span>,
    /// True once a fault has destroyed flushed data.
    damaged: bool,
    deletion: bool,
    liveness: bool,
    /// Set once fetch responses are being checked.
    served: Option<served::Served>,
    /// The brokers whose files a fault has damaged.
    damaged_brokers: SortedSet<NodeId>,
    /// The brokers on whose disks a fault may have changed bytes.
    corrupted_brokers: SortedSet<NodeId>,
    last_heal: Option<Time>,
    /// Properties whose final check is skipped.
    excused: Vec<Property>,
    /// The topics that have been compacted at any time.
    compacted: SortedSet<TopicName>,
    /// Partitions with records from before compaction was switched on, and the end of those records.
    unread_keys: Vec<(TopicIdPartition, Offset)>,
    data_loss: data_loss::DataLoss,
    late_end_txn: late_end_txn::LateEndTxn,
    /// The brokers that a fault of Kafka keeps out of service until they restart.
    stranded: SortedMap<NodeId, KafkaFault>,
    /// Set if external clients may write too.
    outside: Option<Box<outside::OutsideWrites>>,
    /// Set once an external client has connected.
    outside_acks: Option<Box<outside_acks::OutsideAcks>>,
    /// Empty unless a live page asks.
    markers: SortedMap<model::Slot, markers::Markers>,
    /// Set if the cluster can have share groups.
    share: Option<Box<share::ShareGroups>>,
    /// Set if the scenario has a promise.
    reads: Option<delivered::Reads>,
    /// The reads of compacted topics that are still part of a reader's state.
    table_reads: delivered::Reads,
    findings: Findings,
}

impl Checkers {
    /// Enables these properties. Those of services are only reported, with [`Checkers::service_violated`].
    pub fn new(properties: &[Property]) -> Checkers {
        let wanted = |property| properties.contains(&property);
        let client: Vec<_> = client_properties(&wanted)
            .into_iter()
            .map(|(property, checker)| (property, checker.concerns(), checker))
            .collect();
        let cluster: Vec<_> = cluster_properties(&wanted)
            .into_iter()
            .map(|(property, checker)| (property, checker.concerns(), checker))
            .collect();

        let client_of =
            |set| places(client.iter().map(|(_, concerns, _)| concerns.intersects(EventKinds::nth(set))));
        let cluster_of = |set| {
            places(cluster.iter().map(|(_, concerns, _)| concerns.intersects(ReplicaChanges::nth(set))))
        };

        Checkers {
            history: History::default(),
            client_of: std::array::from_fn(client_of),
            client,
            model: ClusterModel::default(),
            cluster_of: std::array::from_fn(cluster_of),
            cluster,
            quorum_model: QuorumModel::default(),
            quorum: quorum_properties(&wanted),
            metadata: wanted(quorum::metadata_agreement::INFO.property).then(Default::default),
            resignation: Default::default(),
            cleaned: Vec::new(),
            transactions: TransactionChecks::new(&wanted),
            coordinators: wanted(coordinator_replay::INFO.property).then(Default::default),
            stale_epochs: wanted(stale_epoch::INFO.property).then(Default::default),
            lagging: wanted(lagging::INFO.property).then(Default::default),
            lookups: wanted(lookups::INFO.property).then(Default::default),
            overdue: Default::default(),
            streams_groups: Default::default(),
            pre_vote: Default::default(),
            above_high_watermark: wanted(client::above_high_watermark::INFO.property),
            rebuilt_state: wanted(rebuilt_state::INFO.property),
            follows_real_steps: false,
            skewed: false,
            clock_leads: SortedMap::new(),
            damaged: false,
            deletion: wanted(deletion::INFO.property),
            liveness: wanted(liveness::INFO.property),
            served: None,
            damaged_brokers: SortedSet::new(),
            corrupted_brokers: SortedSet::new(),
            last_heal: None,
            excused: Vec::new(),
            compacted: SortedSet::new(),
            unread_keys: Vec::new(),
            stranded: SortedMap::new(),
            data_loss: data_loss::DataLoss::default(),
            late_end_txn: Default::default(),
            outside: None,
            outside_acks: None,
            markers: SortedMap::new(),
            share: None,
            reads: None,
            table_reads: delivered::Reads::default(),
            findings: Findings::new(properties),
        }
    }

    /// Checks a client event and adds it to the history.
    pub fn client_event(&mut self, at: Time, event: &ClientEvent) {
        self.history.now = at;
        let slot = self.history.slot_of(event);
        let current = !self.history.is_earlier_poll(slot, event);
        if self.above_high_watermark && current {
            self.findings.of(client::above_high_watermark::INFO.property);
            client::above_high_watermark::check(at, event, &self.model, &mut self.findings);
        }
        if current {
            self.history.follow_readers(at, event, slot);
            if let Some(reads) = &mut self.reads {
                reads.note(event, slot);
            }
            self.follow_table_reads(event, slot);
        }

        let kind = EventKinds::of(event);
        for_each_record(event, |event| {
            if let Event::Acked { id, .. } | Event::Polled { id: Some(id), .. } = event
                && let Some(earlier) = self.history.earlier_slot(slot, id)
            {
                // The offset may belong to either topic, so it cannot be checked.
                return self.history.apply(&event, earlier);
            }

            let sent = event.id().and_then(|id| self.history.sent(id));
            let seen = ObservedEvent { at, event, slot, sent };
            for place in &self.client_of[self.history.kinds(kind, &seen).number()] {
                let (property, _, checker) = &mut self.client[usize::from(*place)];
                self.findings.of(*property);
                checker.event(&seen, &self.history, &mut self.findings);
            }
            self.history.apply(&event, slot);
        });
    }

    /// Takes note of a trace event that calls for a check or may explain later violations. It never hides one.
    pub fn traced(&mut self, at: Time, node: NodeId, event: &TraceEvent) {
        if let Some(share) = &mut self.share {
            share.traced(&self.model, event);
        }
        match event {
            TraceEvent::KafkaFault { fault, tp, what } => {
                if matches!(fault, KafkaFault::LateRegistration | KafkaFault::UnregisteredAlive) {
                    self.stranded.insert(node, *fault);
                }
                self.findings.causes.add(at, CauseKind::Kafka(*fault), tp.as_ref(), what.clone());
            }
            // Until an upgrade succeeds, a consumer that keeps restarting can keep its group from forming.
            // With a probe, the groups that no workload reads in are its own.
            TraceEvent::GroupUpgraded { group }
                if !self.findings.wants(Property::GroupRules)
                    || self.history.readers.member_of(group).is_some() =>
            {
                self.findings.causes.cure(CauseKind::Kafka(KafkaFault::EarlyUpgradeKillsConsumer));
            }
            TraceEvent::Share(event) if matches!(event.change, ShareChange::Loaded { .. }) => {
                self.findings.causes.share_state_loaded(&event.tp);
            }
            TraceEvent::LogCompacted { tp, .. } if self.findings.wants(Property::SafeCompaction) => {
                self.cleaned.push(tp.clone());
            }
            // One log that cannot be opened or truncated takes the others with it.
            TraceEvent::LogDirOffline { what, .. } if self.damaged_brokers.contains(&node) => {
                let what =
                    format!("broker {node}, which has damaged files, took a log directory offline: {what}");
                self.findings.causes.suspect_damage(at, None, what);
            }
            TraceEvent::LeaderElected { tp, leader, leader_epoch, unclean: true } => {
                self.data_loss.unclean_election(at, tp, *leader, *leader_epoch);
            }
            _ => {}
        }
    }

    /// Counts the losses and duplicates that settings allow.
    pub fn allowed(&self) -> Allowed {
        Allowed::count(&self.history, &self.findings.forgotten, &self.outside_losses())
    }

    /// Lists the records that readers missed after they had begun.
    pub fn missed_records(&self) -> Vec<MissedRecords<'_>> {
        self.history.readers.missed(&self.history)
    }

    /// Returns true if records expired, or were deleted on request, before a group was done with them.
    pub fn missed_expired(&self, group: &str) -> bool {
        self.history.readers.missed_expired(group)
    }

    /// Returns the known causes that occurred, whether or not they led to a violation.
    pub fn causes(&self) -> impl Iterator<Item = (CauseKind, &Cause)> {
        self.findings.causes.iter()
    }

    /// Returns the links between clients and partitions, which decide what a cause can explain.
    pub fn links(&self) -> &Links {
        &self.findings.causes.links
    }

    /// Mutable version of [`Checkers::links`].
    #[inline]
    pub fn links_mut(&mut self) -> &mut Links {
        &mut self.findings.causes.links
    }

    /// Returns the cause that would be blamed if the run ended with this stall.
    pub fn cause_of(&self, stall: &Stall) -> Option<CauseKind> {
        self.findings.causes.likeliest(Property::Liveness, stall.scope(), stall.since).map(|(kind, _)| *kind)
    }

    /// Returns true if a known cause can explain that `parts` have done no work, given that they were stuck by `since`.
    pub fn explains_idleness(&self, parts: &[Part], since: Time) -> bool {
        let explains =
            |property| self.findings.causes.likeliest(property, Scope::Work(parts), since).is_some();
        explains(Property::Liveness) || explains(Property::UnseenAfterHeal)
    }

    /// Lists the partitions that lost committed records although only one of their brokers lost power.
    pub fn lost_to_one_power_cut(&self) -> &SortedSet<TopicPartition> {
        &self.data_loss.lost_to_one_cut
    }

    /// Describes the checks that could not be made.
    pub fn unjudged(&self) -> &[String] {
        &self.findings.unjudged
    }

    /// Records the time at which a broker lost power.
    pub fn power_cut(&mut self, at: Time, node: NodeId) {
        self.data_loss.power_cuts.insert(node, at);
    }

    /// Records that a broker stopped. If `lost_power` is set, unsynced data may be lost.
    pub fn broker_down(&mut self, node: NodeId, lost_power: bool) {
        if let Some(fault) = self.stranded.remove(&node)
            && self.stranded.values().all(|other| *other != fault)
        {
            self.findings.causes.cure(CauseKind::Kafka(fault));
        }
        self.model.down(node, lost_power);
        self.quorum_model.down(node);
        if let Some(coordinators) = &mut self.coordinators {
            coordinators.down(node);
        }
        self.streams_groups.down(node);
        if let Some(stale_epochs) = &mut self.stale_epochs {
            stale_epochs.down(node);
        }
        if let Some(lagging) = &mut self.lagging {
            lagging.down(node);
        }
        if let Some(lookups) = &mut self.lookups {
            lookups.down(node);
        }
        self.overdue.down(node);
        self.pre_vote.released(node);
    }

    /// Records that a client other than a coordinator, such as an admin tool, asked a partition leader to end
    /// a transaction.
    pub fn marker_requested(
        &mut self,
        producer: (ProducerId, ProducerEpoch),
        commit: bool,
        tp: TopicPartition,
    ) {
        self.transactions.marker_requested(producer, commit, tp);
    }

    /// Records an external request to delete records before `offset`. `None` means up to the high watermark
    /// at the time the leader handles it.
    pub fn deletion_requested(&mut self, tp: &TopicPartition, offset: Option<Offset>) {
        self.history.deletion_requested(tp, offset);
    }

    /// Records that a client sent a request to delete a topic, given by name or by id. This excuses the loss of
    /// the topic that exists now, but not of a later one.
    pub fn topic_deletion_requested(&mut self, name: Option<&TopicName>, id: Uuid) {
        self.history.topic_deletion_requested(name, id);
        self.findings.causes.deleted.extend(name.cloned());
    }

    /// Records that a client outside the group sent a commit for it. The group may resume at exactly that offset.
    pub fn offset_reset_requested(&mut self, group: &str, tp: &TopicPartition, to: Offset) {
        self.history.offset_reset_requested(group, tp, to);
    }

    /// Returns true if the topic was deleted and not created again.
    pub fn is_deleted(&self, topic: &TopicName) -> bool {
        self.history.is_deleted(topic)
    }

    /// Returns true if a topic of this name was deleted, even if it was created again.
    pub fn was_deleted(&self, topic: &TopicName) -> bool {
        self.history.was_deleted(topic)
    }

    /// Declares that brokers start with existing data. A broker may then have a log for a replica it has not
    /// loaded yet, and the history of existing transactions is not checked.
    pub fn begins_with_data(&mut self) {
        self.model.began_with_data = true;
    }

    /// Starts checking fetch responses, because disks may return corrupt data from now on.
    pub fn enable_checksum_checks(&mut self) {
        self.served.get_or_insert_default();
    }

    /// Records that a fault destroys flushed data, which no single broker can be blamed for losing.
    pub fn data_damaged(&mut self) {
        if !std::mem::replace(&mut self.damaged, true) {
            self.findings.mute(&[
                Property::CommittedKept,
                Property::QuorumDurable,
                Property::SafeCompaction,
                Property::LaggingFollower,
                Property::LogFiles,
                Property::TimelyCleanup,
                Property::OffsetLookup,
            ]);
        }
    }

    /// Returns true once a fault has destroyed flushed data.
    pub fn is_damaged(&self) -> bool {
        self.damaged
    }

    /// Records that a fault corrupts data on a broker's disk.
    pub fn disk_corrupted(&mut self, node: NodeId) {
        self.model.corrupt(node);
        self.corrupted_brokers.insert(node);
    }

    /// Records that a fault has damaged a broker's files of a partition, or any of its files if there is none.
    pub fn files_damaged(&mut self, at: Time, node: NodeId, tp: Option<&TopicPartition>) {
        let files = tp.map_or("files".to_owned(), |tp| format!("files of {tp}"));
        let what = format!("{files} were damaged on broker {node}. Kafka trusts whatever it has flushed");
        self.findings.causes.suspect_damage(at, tp, what);
        self.damaged_brokers.insert(node);
    }

    /// Records that a fault has destroyed a log file of a broker's replica.
    pub fn log_destroyed(&mut self, node: NodeId, tp: &TopicPartition) {
        self.model.destroy(node, tp);
    }

    /// Records that a fault has destroyed a node's metadata log or its `quorum-state`. After its next start, the
    /// node is no longer held to its earlier epoch, votes and log.
    pub fn metadata_destroyed(&mut self, node: NodeId) {
        self.quorum_model.destroy(node);
    }

    /// Returns true if a fault has destroyed a partition's files, and no replica has a record left.
    pub fn is_destroyed(&self, tp: &TopicPartition) -> bool {
        self.model.is_destroyed(tp)
    }

    /// Returns true if a broker's replica holds a batch in place of a committed one that has been deleted. A
    /// partition that has lost committed records does not count, since that loss is the cause.
    pub fn has_diverged(&self, node: NodeId, tp: &TopicPartition) -> bool {
        let losses = [CauseKind::PowerLoss, CauseKind::UncleanElection, CauseKind::DisksDestroyed];
        let has_lost = losses.into_iter().any(|kind| self.findings.causes.is_active(kind, tp));
        !has_lost && self.model.has_diverged(node, tp)
    }

    /// Sets how far each broker's wall clock is ahead.
    pub fn broker_clocks_lead(&mut self, by: SortedMap<NodeId, Span>) {
        self.clock_leads = by;
    }

    /// Records that a wall clock was set wrong, which can expire any producer.
    pub fn clock_skewed(&mut self) {
        self.skewed = true;
        // Kafka's quorum keeps its timeouts by the wall clock.
        if self.follows_real_steps {
            self.findings.mute(&[Property::QuorumPreVote, Property::QuorumResignation]);
        }
    }

    /// Sets how far the slowest broker's wall clock is behind. Offsets that it commits seem older by that much.
    pub fn broker_clock_lags(&mut self, by: Span) {
        self.history.readers.clock_behind = by;
    }

    /// Takes note of a request that reaches a broker.
    #[inline]
    pub fn received(&mut self, at: Time, broker: NodeId, conn: ConnId, request: &Request) {
        self.resignation.received(broker, &request.body);
        if let Some(acks) = &mut self.outside_acks {
            acks.received(&self.model, broker, &request.body);
        }
        if let Some(id) = self.late_end_txn.received(broker, conn, request) {
            let what = format!(
                "an EndTxn of {id} arrived after its next transaction began; transaction.version=2 prevents that"
            );
            self.findings.causes.ended_late.insert(id);
            self.findings.causes.add(at, CauseKind::LateEndTxn, None, what);
        }
    }

    /// Checks a response sent by a broker.
    pub fn responded(&mut self, at: Time, broker: NodeId, response: &ResponseKind) {
        if let (Some(served), ResponseKind::Fetch(response)) = (&mut self.served, response) {
            served.check(at, broker, response, &self.model, &mut self.findings);
        }
    }

    /// Records that the last fault has ended, so the cluster must now recover. Without faults, `at` is zero.
    pub fn healed(&mut self, at: Time) {
        self.last_heal = (at > Time::ZERO).then_some(at);
    }

    /// Checks a running broker's log at the end of the run by reopening it on a copy of the broker's disk.
    pub fn at_rest(&mut self, now: Now, node: NodeId, log: &UnifiedLog, copy: &mut dyn Disk) {
        if self.findings.wants(log_files::INFO.property) {
            log_files::check(now.mono, node, copy, (log.folder(), log.log_end_offset()), &mut self.findings);
        }
        if self.rebuilt_state {
            self.findings.of(rebuilt_state::INFO.property);
            let expiration_ms = log.config().producer_id_expiration_ms;
            let early_expiry = self.skewed || self.findings.forgotten.expired_sooner_than(expiration_ms);
            rebuilt_state::check(now, early_expiry, node, log, copy, &mut self.findings);
        }
        if self.deletion
            && let Some((name, removable)) = self.history.removable(log.folder())
        {
            self.findings.of(deletion::INFO.property);
            deletion::at_rest(now, node, (log, copy), (name, removable), &mut self.findings);
        }
    }

    /// Starts the final audit, in which consumers numbered `first` and up read every topic from the
    /// beginning. A record is lost if they do not find it in a partition that they [read to the
    /// end](Self::audited).
    pub fn audit(&mut self, first: u32) {
        self.history.audited_by(first);
    }

    /// Records that the audit read a partition to its end.
    pub fn audited(&mut self, tp: TopicPartition) {
        self.history.audited_to_the_end(tp);
    }

    /// Sets the workload description. Call this before the first client event.
    pub fn describe(&mut self, load: DeclaredLoad) {
        self.quorum_model.observers.clone_from(&load.quorum_observers);
        self.findings.causes.shuffled.clone_from(&load.shuffled);
        self.history.describe(load);
    }

    /// Sets the groups' final committed offsets, as reported by their coordinators.
    pub fn committed_offsets(&mut self, offsets: SortedMap<(String, TopicPartition), Offset>) {
        self.history.commit_offsets(offsets);
    }

    /// Returns each pipeline's record counts, in the order of [`DeclaredLoad::pipelines`].
    pub fn pipelines(&self) -> Vec<PipelineCounts> {
        let pipelines = self.history.load().pipelines.iter();
        pipelines.map(|pipeline| client::exactly_once::count(pipeline, &self.history)).collect()
    }

    /// Records a violation that a service found of one of its own properties. Only a cause that touched one of the
    /// `parts` can explain it.
    pub fn service_violated(&mut self, at: Time, property: Property, parts: &[Part], evidence: Vec<String>) {
        // A failure or a duplicate happens at `at`. For a missing record, that may be the time of its write.
        let is_dated = matches!(property, Property::Service(it) if matches!(it.caused_like, Property::Liveness | Property::ExactlyOnce));
        if let [Part::Partition(tp), ..] = parts {
            self.findings.about(tp, None);
        }

        let scope = if parts.is_empty() { Scope::Processes } else { Scope::Work(parts) };
        self.findings.of(property);
        self.findings.done_by(if is_dated { at } else { Time::MAX }).report_in(scope, at, evidence);
    }

    /// Returns true if retention, compaction or a request may have removed the record.
    pub fn may_be_removed(&self, tp: &TopicPartition, offset: Offset) -> bool {
        self.history.partitions().any(|(_, name, known)| name == tp && known.removable.has(offset))
    }

    /// Records that these consumers are gone for good, so that they need not read to the end.
    pub fn consumers_lost(&mut self, consumers: &[u32]) {
        self.history.forget_consumers(consumers);
    }

    /// Records that the run was interrupted, and skips the checks that need it to drain and recover.
    pub fn interrupted(&mut self) {
        self.excused = vec![client::unseen::INFO.property, liveness::INFO.property];
    }

    /// Runs the end-of-run checks. `state` lists everything that has not recovered, as returned by
    /// [`pending`].
    pub fn finish(&mut self, at: Time, state: &[Stall]) {
        for (property, _, checker) in self.client.iter_mut().filter(|(it, ..)| !self.excused.contains(it)) {
            self.findings.of(*property);
            checker.finish(at, &self.history, &mut self.findings);
        }
        self.check_share_groups(at);
        self.check_liveness(at, state);
    }

    /// Reports each entry of `state` as a violation of `liveness`. It is part of [`Checkers::finish`].
    pub fn check_liveness(&mut self, at: Time, state: &[Stall]) {
        if self.liveness && !self.excused.contains(&liveness::INFO.property) {
            self.findings.of(liveness::INFO.property);
            for stall in state {
                liveness::report(at, stall, self.last_heal, &mut self.findings);
            }
        }
    }

    /// Returns true if every acknowledged record has been read, ignoring records that no consumer started
    /// early enough to see.
    pub fn all_acked_are_read(&self) -> bool {
        !self.history.awaits_reading()
    }

    /// Returns the offset after the last committed record that must stay, for each partition that clients wrote to.
    pub fn record_ends(&self) -> SortedMap<TopicPartition, Offset> {
        self.history.record_ends()
    }

    /// Returns the furthest position that a consumer's group, or else the consumer, has reached by reading.
    pub fn read_to(&self, consumer: u32, tp: &TopicPartition) -> Option<Offset> {
        let mut positions = self.history.readers.furthest_of(consumer);
        positions.find(|(slot, _)| self.history.partition(*slot).0 == tp).map(|(_, offset)| offset)
    }

    /// Counts the acknowledged records missing from fully audited partitions, regardless of `acks`.
    pub fn lost_records(&self) -> u64 {
        self.history.lost().count() as u64 + self.outside_losses().iter().map(|loss| loss.count).sum::<u64>()
    }

    /// Lists the records of Trial's own clients among them. [`Checkers::outside_losses`] has the others.
    pub fn lost(&self) -> Vec<LostRange> {
        lost::lost(&self.history)
    }

    /// Returns the violations in the order found, at most [`Violation::MAX_PER_PROPERTY`] per property and place.
    pub fn violations(&self) -> &[Violation] {
        self.findings.violations()
    }

    /// Returns the total number of violations by property name, including unlisted ones.
    pub fn counts(&self) -> &SortedMap<&'static str, u64> {
        self.findings.counts()
    }

    /// Like [`Checkers::counts`], by property name and known cause.
    pub fn counts_by_cause(&self) -> &SortedMap<(&'static str, Option<CauseKind>), u64> {
        self.findings.counts_by_cause()
    }
}
