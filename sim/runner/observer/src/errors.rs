//! Counts the errors that clients get, by error, request, reason and place.
//!
//! There is one entry for each error, request, reason, group and topic, with the facts of the first time. A broker's
//! refusal and a simulated client's own error are shown with their reason. So is an event that Kafka has no code for,
//! which is named after its reason: `MEMBER_EXPIRED`, `POLL_TIMEOUT`, `TRANSACTION_TIMED_OUT` or `LOGIN_MISSING`. A
//! routine error, such as `NOT_LEADER_OR_FOLLOWER` after a leader has moved, is only counted.
//!
//! - A broker's error counts when it is sent, even if the network then loses the response.
//! - Errors between brokers, and those of Trial's own operator and auditor, are left out. A coordinator's refused write
//!   to its internal topic is listed.
//! - Clients start before the brokers and the topics, so missing topics, leaders and connections count only after
//!   `warmup`.
//! - After 500 entries, further groups and topics are counted together. Ids are cut at 250 characters.
//! - Real brokers give no reasons, so a run with `--real` lists only the clients' own errors and those that faults
//!   injected.

use std::collections::VecDeque;

use trial_broker::Broker;
use trial_node::{ErrorNote, Name, Reason, Time};
use trial_run_record::GivenError;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::StrBytes;
use trial_world::{HostRow, HostTable, Role};

/// The entries that have a place, of routine errors and of the others. Further ones are counted without theirs.
const PLACES_MAX: usize = 500;
/// The longest id that is compared as it is.
const ID_BYTES_MAX: usize = 250;
/// The latest removals of members and aborts of transactions that are kept, to explain the errors that follow.
const CAUSES_MAX: usize = 256;

/// The reasons that every run has during its warm-up, because clients start before the brokers and the topics.
const OF_WARM_UP: [&str; 9] = [
    "connection-failed",
    "disconnected",
    "request-timeout",
    "topic-not-created",
    "unknown-partition",
    "unknown-topic-id",
    "no-leader",
    "coordinator-has-no-leader",
    "too-few-brokers",
];

/// The errors of one cluster's clients. Its size is bounded, however many there are.
#[derive(Clone, Debug, Default)]
pub struct ErrorLog {
    /// The end of the warm-up.
    warm: Time,
    entries: Vec<GivenError>,
    index: SortedMap<Key, usize>,
    /// The numbers of entries that are not routine, and that are.
    sizes: [usize; 2],
    causes: VecDeque<Reason>,
    /// The errors of real clients that nobody has been told of, if anybody wants to know.
    pub untold: Option<Vec<GivenError>>,
    /// The entries that have been in `untold`.
    told: SortedSet<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    error: Option<i16>,
    request: Option<i16>,
    reason: &'static str,
    group: Option<StrBytes>,
    topic: Option<StrBytes>,
}

impl ErrorLog {
    /// Creates the log of a run whose warm-up ends at `warm`.
    pub(crate) fn new(warm: Time) -> ErrorLog {
        ErrorLog { warm, ..ErrorLog::default() }
    }

    /// The errors so far, in the order in which each first came.
    pub fn entries(&self) -> &[GivenError] {
        &self.entries
    }

    /// Sees a note of the node on `row`, which is `broker` if it is one.
    #[cold]
    pub(crate) fn see(
        &mut self,
        at: Time,
        (table, row): (&HostTable, &HostRow),
        note: &ErrorNote,
        broker: Option<&Broker>,
    ) {
        debug_assert!(note.reason.id() != Reason::MISSING, "an error lacks its reason: {note:?}");
        if at < self.warm && OF_WARM_UP.contains(&note.reason.id()) {
            return;
        }

        let is_trials = |row: &HostRow| matches!(row.role, Role::Operator | Role::Auditor);
        let client = note.client.as_deref().unwrap_or_default();
        let is_host_of_client = |row: &HostRow| client.strip_prefix(&row.name).is_some_and(is_own_suffix);
        if is_trials(row) || table.all().any(|(_, row)| is_trials(row) && is_host_of_client(row)) {
            return;
        }

        let by_id = || broker?.topic_name(note.topic_id).map(|name| &name.0);
        let index = self.add(at, note, note.topic.as_ref().or_else(by_id));

        let is_workload = |row: &HostRow| matches!(row.role, Role::Workload(_)) && is_host_of_client(row);
        if let Some(untold) = &mut self.untold
            && broker.is_some()
            && !note.is_routine()
            && !self.told.contains(&index)
            && !table.all().any(|(_, row)| is_workload(row))
        {
            self.told.insert(index);
            let client = note.client.as_ref().map(|id| Name::new(id).to_string());
            untold.push(GivenError { client, ..self.entries[index].clone() });
        }
    }

    /// Counts an error about `topic`, and returns the index of its entry.
    fn add(&mut self, at: Time, note: &ErrorNote, topic: Option<&StrBytes>) -> usize {
        let mut key = Key {
            error: note.error.map(|error| error.code()),
            request: note.request.map(|api| api as i16),
            reason: note.reason.id(),
            group: note.group.as_ref().map(bounded),
            topic: topic.map(bounded),
        };
        if !self.index.contains_key(&key) && self.sizes[usize::from(note.is_routine())] >= PLACES_MAX {
            (key.group, key.topic) = (None, None);
        }

        let index = self.index.get(&key).copied().unwrap_or_else(|| self.insert(at, note, key));
        let entry = &mut self.entries[index];
        entry.count += 1;
        entry.last_ns = at.0;

        if note.error.is_none() {
            if self.causes.len() == CAUSES_MAX {
                self.causes.pop_front();
            }
            self.causes.push_back(note.reason.clone());
        }
        index
    }

    fn insert(&mut self, at: Time, note: &ErrorNote, key: Key) -> usize {
        let text = match self.causes.iter().rfind(|cause| cause.leads_to(&note.reason)) {
            Some(cause) => format!("{}: {cause}", note.reason),
            None => note.reason.to_string(),
        };
        let shown = |id: &Option<StrBytes>| id.as_ref().map(|id| Name::new(id).to_string());
        self.entries.push(GivenError {
            error: note.error_name(),
            request: note.request.map(|api| api.name().to_owned()),
            reason: key.reason.to_owned(),
            text,
            is_routine: note.is_routine(),
            client: shown(&note.client),
            group: shown(&key.group),
            topic: shown(&key.topic),
            count: 0,
            first_ns: at.0,
            last_ns: at.0,
        });

        // An id may share the buffer of a large request.
        let copied = |id: Option<StrBytes>| id.map(|id| StrBytes::from_string(id.to_string()));
        self.index.insert(
            Key { group: copied(key.group), topic: copied(key.topic), ..key },
            self.entries.len() - 1,
        );
        self.sizes[usize::from(note.is_routine())] += 1;
        self.entries.len() - 1
    }
}

/// Returns true for what simulated clients append to the name of their host.
fn is_own_suffix(suffix: &str) -> bool {
    suffix == "-admin" || ["-consumer-", "-producer-", "-worker-"].iter().any(|it| suffix.starts_with(it))
}

fn bounded(id: &StrBytes) -> StrBytes {
    if id.len() <= ID_BYTES_MAX { id.clone() } else { StrBytes::from_string(Name::new(id).to_string()) }
}

#[cfg(test)]
mod tests {
    use trial_node::Span;
    use trial_wire::{ApiKey, ErrorCode};

    use super::*;

    #[test]
    fn any_number_of_places_is_counted_in_bounded_memory() {
        let mut log = ErrorLog::default();
        let note = ErrorNote::new(ErrorCode::UnknownTopicOrPartition.into()).to(ApiKey::Produce);
        for number in 0..3 * PLACES_MAX {
            let topic = StrBytes::from_string(format!("{number}\n{}", "x".repeat(10_000)));
            log.add(Time(number as u64), &note, Some(&topic));
        }

        assert_eq!(log.entries().len(), PLACES_MAX + 1);
        assert_eq!(log.entries().iter().map(|it| it.count).sum::<u64>(), 3 * PLACES_MAX as u64);
        let topic = log.entries()[0].topic.as_ref().expect("the first has its place");
        assert!(topic.len() < 300 && !topic.contains('\n'), "{topic}");
    }

    #[test]
    fn an_unknown_member_is_told_why_it_was_removed() {
        let mut log = ErrorLog::default();
        let member = Name::new("m");
        let timeout = Span::from_secs(45);
        let expired =
            Reason::MemberExpired { member: member.clone(), setting: "session.timeout.ms", timeout };
        log.add(Time(1), &ErrorNote::new(expired), None);
        log.add(Time(2), &ErrorNote::new(Reason::UnknownMember { member }), None);

        let [removal, refusal] = log.entries() else { panic!("{log:?}") };
        assert_eq!((&*removal.error, &*refusal.error), ("MEMBER_EXPIRED", "UNKNOWN_MEMBER_ID"));
        assert!(refusal.text.ends_with(&removal.text), "{}", refusal.text);
    }
}
