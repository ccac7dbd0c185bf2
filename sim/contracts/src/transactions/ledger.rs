//! Follows the log of one transaction coordinator. Every record needs a reason, and every timeout its record.

use trial_broker::Broker;
use trial_broker::replica::TransactionsView;
use trial_coordinator::transaction::record::{decode_key, decode_value};
use trial_coordinator::transaction::{TransactionCoordinator, marker_transaction_version};
use trial_node::view::{BrokerView, TransactionState};
use trial_node::{Disk, KafkaFault, LeaderEpoch, Now, Offset, Span, Time, TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_wire::messages::WriteTxnMarkersResponse;
use trial_wire::messages::write_txn_markers_request::WritableTxnMarker;

use super::format::encode;
use super::lookup::partition_id;
use super::machine::{self, Asked, Due, Facts, IdState, LAST_EPOCH, NEW_ID};
use crate::Breaches;

/// The longest pause before a failed append is tried again.
const RETRY_WITHIN: Span = Span::from_millis(100);

/// The ledgers of a broker's loaded coordinators. A coordinator whose log is unreadable has none.
pub(super) type Ledgers = SortedMap<TopicIdPartition, Ledger>;

#[derive(Clone)]
pub(super) struct Ledger {
    tp: TopicIdPartition,
    pub leader_epoch: LeaderEpoch,
    pub read_to: Offset,
    /// The end of the loaded log, if that had an open transaction.
    loaded_open_to: Option<Offset>,
    pub ids: SortedMap<String, Tracked>,
    /// The ids that the scans of the present step must abort or remove.
    overdue: Vec<String>,
    /// True if one of the coordinator's timers is due in the present step.
    pub is_waking: bool,
}

#[derive(Clone, Default)]
pub(super) struct Tracked {
    pub logged: Option<IdState>,
    /// The state before the last change.
    previous: Option<IdState>,
    /// The offset of the last change, unless that was loaded.
    pub written_at: Option<Offset>,
    /// The partitions that have yet to confirm a marker.
    unmarked: SortedMap<TopicPartition, TopicIdPartition>,
}

/// A record's id, offset and value.
struct Record {
    id: String,
    offset: Offset,
    value: Option<Vec<u8>>,
}

impl Ledger {
    /// Reads the log of a coordinator that has just been loaded.
    pub fn load(
        broker: &Broker,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        out: &mut Breaches,
    ) -> Option<Ledger> {
        let mut ledger = Ledger {
            tp,
            leader_epoch: broker.coordinator(tp)?.leader_epoch,
            read_to: Offset::ZERO,
            loaded_open_to: None,
            ids: SortedMap::new(),
            overdue: Vec::new(),
            is_waking: false,
        };
        let last_records: SortedMap<_, _> =
            ledger.read(broker, disk)?.into_iter().map(|record| (record.id, record.value)).collect();

        for (id, value) in last_records {
            let Some(bytes) = value else { continue };
            let log = decode_value(&bytes).ok().flatten()?;
            if encode(&log, bytes[1] == 1) != bytes {
                out.push(format!("the record of {id} was loaded as {log:?}, which is not what it says"));
            }
            ledger.ids.entry(id).or_default().change(broker, Some(IdState { log, retry_epoch: None }));
        }

        let has_open = ledger.ids.values().flat_map(|tracked| &tracked.logged).any(IdState::is_open);
        ledger.loaded_open_to = has_open.then_some(ledger.read_to);
        Some(ledger)
    }

    /// Judges the new records. `asked` lists the requests that the step may have served. Returns `None` if the log is
    /// unreadable.
    pub fn follow(
        &mut self,
        (broker, now): (&Broker, Now),
        disk: &mut dyn Disk,
        asked: &[(&StrBytes, &Asked)],
        out: &mut Breaches,
    ) -> Option<()> {
        let high_watermark = broker.replica(self.tp)?.high_watermark;
        for Record { id, offset, value } in self.read(broker, disk)? {
            let tracked = self.ids.entry(id.clone()).or_default();
            let facts = facts(broker, now, tracked.logged.as_ref(), false);
            let requested =
                asked.iter().filter(|(of, _)| of.as_str() == id).filter_map(|(_, asked)| match machine::due(
                    &id, asked, &facts,
                ) {
                    Due::Write(next) | Due::Fence(next) => Some(Some(next)),
                    Due::Refuse(_) | Due::Agree => None,
                });
            let allowed: Vec<_> = requested.chain(tracked.own_change(broker, &facts)).collect();

            let is_flexible = facts.transaction_version >= 1;
            let as_written = |state: &Option<IdState>| as_written(state, value.as_deref(), is_flexible);
            if let Some(next) = allowed.iter().find_map(as_written) {
                if let Some(earlier) = tracked.written_at.filter(|earlier| *earlier >= high_watermark) {
                    out.push(format!(
                        "{id} changed at offset {offset}, before its change at {earlier} was committed"
                    ));
                }
                tracked.change(broker, next);
                tracked.written_at = Some(offset);
            } else if as_written(&tracked.logged).is_none() {
                let log = value.and_then(|bytes| decode_value(&bytes).ok().flatten());
                out.push(format!(
                    "the coordinator wrote {log:?} for {id} at {} ms; it had {:?}, and requests and timers allowed {allowed:?}",
                    now.wall_ms, tracked.logged
                ));
                return None;
            }
        }
        Some(())
    }

    pub fn facts<'a>(&'a self, (broker, now): (&Broker, Now), id: &str) -> Facts<'a> {
        let is_changing = self.coordinator(broker).is_changing(id);
        let tracked = self.ids.get(id);
        let committed =
            tracked.and_then(|it| if is_changing { it.previous.as_ref() } else { it.logged.as_ref() });
        facts(broker, now, committed, is_changing)
    }

    pub fn coordinator<'a>(&self, broker: &'a Broker) -> &'a TransactionCoordinator {
        TransactionsView(broker).coordinator(self.tp).expect("a ledger ends with its coordinator")
    }

    /// Notes the work of the timers that are about to fire.
    pub fn before_timeout(&mut self, (broker, now): (&Broker, Now)) {
        let coordinator = self.coordinator(broker);
        let is_due = |at: Option<Time>| at.is_some_and(|at| at <= now.mono);
        let aborts = is_due(coordinator.next_timeout_scan());
        let removes = is_due(coordinator.next_expiry_scan());
        self.is_waking = aborts || removes || is_due(coordinator.next_retry());
        if !self.is_waking || !coordinator.is_serving() || !TransactionsView(broker).is_writable(self.tp) {
            return;
        }

        // A producer without epochs can end a scan, or need an id that the broker lacks.
        let states = || self.ids.iter().filter_map(|(id, tracked)| Some((id, tracked.logged.as_ref()?)));
        let aborts = aborts && states().all(|(_, state)| state.producer().epoch < LAST_EPOCH);
        let expiration_ms = broker.effective_config().transactional_id_expiration_ms;
        let overdue = states().filter(|(id, state)| {
            let is_late = (aborts && state.has_timed_out(now.wall_ms))
                || (removes && state.has_expired(now.wall_ms, expiration_ms));
            is_late && !coordinator.is_changing(id)
        });
        self.overdue = overdue.map(|(id, _)| id.clone()).collect();
    }

    /// Checks that the coordinator waits for the right things. `read_before` is the log's end before the step.
    pub fn check_waits(&mut self, (broker, now): (&Broker, Now), read_before: Offset, out: &mut Breaches) {
        let coordinator = self.coordinator(broker);
        let Some(replica) = broker.replica(self.tp) else { return };
        let name = format!("the coordinator of partition {}", self.tp.partition);

        for id in std::mem::take(&mut self.overdue) {
            if let Some(tracked) =
                self.ids.get(&id).filter(|it| it.written_at.is_none_or(|at| at < read_before))
            {
                out.push(format!(
                    "a scan at {} ms had to end {id}, but left it at {:?}",
                    now.wall_ms, tracked.logged
                ));
            }
        }

        let mut has_work = !coordinator.is_serving();
        let mut has_ongoing = false;
        let mut has_idle = false;
        self.ids.retain(|id, tracked| {
            let is_changing = coordinator.is_changing(id);
            if !is_changing && tracked.written_at.is_some_and(|at| at >= replica.high_watermark) {
                out.push(format!(
                    "{name} takes a change of {id} for committed, but it is above the high watermark"
                ));
            }
            let at_rest = tracked.logged.as_ref().filter(|_| !is_changing);
            has_work |= is_changing;
            has_ongoing |= at_rest.is_some_and(|state| state.log.state == TransactionState::Ongoing);
            has_idle |= at_rest.is_some();
            is_changing || tracked.logged.is_some()
        });
        if coordinator.id_count() != self.ids.len() {
            out.push(format!(
                "{name} holds {} ids, but its log has {}",
                coordinator.id_count(),
                self.ids.len()
            ));
        }

        match self.loaded_open_to {
            None if !coordinator.is_serving() => {
                out.push(format!("{name} has nothing to confirm, but does not serve"))
            }
            Some(end) if coordinator.is_serving() && replica.high_watermark < end => {
                out.push(format!(
                    "{name} serves open transactions that it loaded, before they are committed"
                ));
            }
            _ => {}
        }

        let config = broker.effective_config();
        let timers = [
            (
                "retry",
                has_work && replica.high_watermark == replica.log_end_offset,
                coordinator.next_retry(),
                RETRY_WITHIN,
            ),
            (
                "scan for timeouts",
                has_ongoing && coordinator.is_serving(),
                coordinator.next_timeout_plan(),
                config.transaction_abort_timed_out_interval,
            ),
            (
                "scan for idle ids",
                has_idle,
                coordinator.next_expiry_scan(),
                config.transaction_remove_expired_interval,
            ),
        ];
        for (task, is_needed, at, within) in timers {
            let is_missed = self.is_waking && at.is_some_and(|at| at <= now.mono);
            if is_missed || (is_needed && at.is_none_or(|at| at > now.mono + within)) {
                out.push(format!(
                    "{name} needs a {task} within {within} of {}, but has it at {at:?}",
                    now.mono
                ));
            }
        }
        self.is_waking = false;
    }

    pub fn markers_answered(&mut self, response: &WriteTxnMarkersResponse) {
        for result in &response.markers {
            let is_own = |tracked: &&mut Tracked| {
                tracked.logged.as_ref().is_some_and(|state| state.producer().id == result.producer_id.0)
            };
            let Some(tracked) = self.ids.values_mut().find(is_own) else { continue };
            for topic in &result.topics {
                for written in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                    let tp = TopicPartition { topic: topic.name.clone(), partition: written.partition_index };
                    tracked.unmarked.remove(&tp);
                }
            }
        }
    }

    /// Checks a marker that the broker sends, if it is of this coordinator.
    pub fn marker_sent(&self, scene: (&Broker, Now), marker: &WritableTxnMarker, out: &mut Breaches) {
        let of_producer = |state: &IdState| state.producer().id == marker.producer_id.0;
        let owner = self.ids.iter().find(|(_, tracked)| tracked.logged.as_ref().is_some_and(of_producer));
        let Some((id, _)) = owner.filter(|_| marker.coordinator_epoch == self.leader_epoch.0) else { return };

        let committed = self.facts(scene, id).committed.filter(|_| self.coordinator(scene.0).is_serving());
        if !committed.is_some_and(|state| calls_for(state, marker)) {
            out.push(format!("the coordinator of {id} sent {marker:?}, but has committed {committed:?}"));
        }
    }

    fn read(&mut self, broker: &Broker, disk: &mut dyn Disk) -> Option<Vec<Record>> {
        let end = broker.replica(self.tp)?.log_end_offset;
        let from = std::mem::replace(&mut self.read_to, end);
        let mut records = Vec::new();
        let read = broker.records(disk, self.tp, from, &mut |record| {
            if let Some(Ok(Some(id))) = record.key.map(decode_key) {
                let value = record.value.map(<[u8]>::to_vec);
                records.push(Record { id: id.to_owned(), offset: record.offset, value });
            }
        });
        read.is_ok().then_some(records)
    }
}

impl Tracked {
    fn change(&mut self, broker: &Broker, next: Option<IdState>) {
        let prepared =
            next.iter().filter(|state| state.is_prepared()).flat_map(|state| &state.log.partitions);
        let existing =
            |tp: &TopicPartition| Some((tp.clone(), partition_id(broker, &tp.topic, tp.partition)?));
        self.unmarked = prepared.filter_map(existing).collect();
        self.previous = std::mem::replace(&mut self.logged, next);
    }

    /// Returns the change that the coordinator may make unasked. `Some(None)` is a tombstone.
    fn own_change(&self, broker: &Broker, facts: &Facts<'_>) -> Option<Option<IdState>> {
        let state = self.logged.as_ref()?;
        let is_deleted = |(tp, id): (&TopicPartition, &TopicIdPartition)| {
            partition_id(broker, &tp.topic, tp.partition) != Some(*id)
        };
        if state.is_prepared() && self.unmarked.iter().all(is_deleted) {
            Some(Some(state.completed(facts.now_ms)))
        } else if state.has_timed_out(facts.now_ms) {
            state.fenced(facts).map(Some)
        } else {
            let expiration_ms = broker.effective_config().transactional_id_expiration_ms;
            state.has_expired(facts.now_ms, expiration_ms).then_some(None)
        }
    }
}

fn facts<'a>(broker: &Broker, now: Now, committed: Option<&'a IdState>, is_changing: bool) -> Facts<'a> {
    let features = TransactionsView(broker).image().features();
    let config = broker.effective_config();
    Facts {
        committed,
        is_changing,
        now_ms: now.wall_ms,
        transaction_version: features.get("transaction.version".as_bytes()).copied().unwrap_or(0),
        timeout_max_ms: config.transaction_max_timeout_ms,
        has_last_epoch_fault: config.behavior.has(KafkaFault::LastEpoch),
    }
}

/// Returns `state`, with its new producer id filled in, if the record's value says just that.
pub(super) fn as_written(
    state: &Option<IdState>,
    value: Option<&[u8]>,
    is_flexible: bool,
) -> Option<Option<IdState>> {
    let (mut state, bytes) = match (state, value) {
        (Some(state), Some(bytes)) => (state.clone(), bytes),
        (None, None) => return Some(None),
        _ => return None,
    };

    let written = decode_value(bytes).ok().flatten()?;
    let is_new = |id| id >= trial_node::ProducerId(0) && id != state.log.previous_producer_id;
    if state.log.producer_id == NEW_ID && is_new(written.producer_id) {
        state.log.producer_id = written.producer_id;
    } else if state.log.next_producer_id == NEW_ID && is_new(written.next_producer_id) {
        state.log.next_producer_id = written.next_producer_id;
    }
    (encode(&state.log, is_flexible) == bytes).then_some(Some(state))
}

pub(super) fn calls_for(state: &IdState, marker: &WritableTxnMarker) -> bool {
    let decision = if marker.transaction_result {
        TransactionState::PrepareCommit
    } else {
        TransactionState::PrepareAbort
    };
    let mut partitions = marker.topics.iter().flat_map(|topic| {
        topic
            .partition_indexes
            .iter()
            .map(|index| TopicPartition { topic: topic.name.clone(), partition: *index })
    });
    state.log.state == decision
        && state.producer().epoch == marker.producer_epoch
        && (state.log.client_transaction_version >= 2) == (marker_transaction_version(marker) >= 2)
        && partitions.all(|tp| state.log.partitions.contains(&tp))
}
