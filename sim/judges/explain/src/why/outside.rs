//! Tells what external clients did with one record, and which faults hit them meanwhile.
//!
//! Only their requests are known. A fetch does not show that the application saw the record, and nothing links an
//! output to its input, so this tells events and blames nobody.

use trial_node::{Offset, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;

use super::facts::{Facts, Found, pick};
use super::finding::Finding;
use super::inquiry::Inquiry;
use super::transaction::Lifespan;
use crate::describe::{list, when};
use crate::{
    Append, BatchKind, Event, Fact, HostIndex, Injection, Intent, OutsideCall, PartitionIndex, ProcessState,
    RequestOutcome,
};

/// The most writes, fetches, commits, faults or restarts that are listed.
const LISTED_MAX: usize = 8;

/// A record in a leader's log.
pub(super) struct RecordPlace<'a> {
    pub(super) partition: PartitionIndex,
    pub(super) appended: Found<'a, Append>,
    pub(super) offset: Offset,
}

/// The offset commits that concern a record.
#[derive(Default)]
struct Commits<'a> {
    /// The requests to commit past it that came while their group had not.
    calls: Vec<Found<'a, OutsideCall>>,
    /// The stored offsets with which a group passed it, or went back before it.
    moves: Vec<&'a Event>,
    /// The groups that are past it, each with the time since when.
    passed: SortedMap<&'a str, Time>,
}

impl<'a> Facts<'a> {
    /// Tells the story of the record that is called `name`. Returns `None` if no external client wrote or fetched it.
    pub(super) fn outside_story(&'a self, name: &str, place: &RecordPlace<'a>) -> Option<Finding> {
        let writes = self.writes_of(place);
        let fetches = self.fetches_of(place);
        let shared = self.share_steps(place);
        if writes.is_empty()
            && fetches.is_empty()
            && !shared.iter().any(|(it, _)| self.roster.is_outside(it.host))
        {
            return None;
        }

        let mut inquiry = Inquiry::new(self);
        let mut told = vec![place.appended.0];
        told.extend(inquiry.tell_calls(&writes, "attempt"));
        inquiry.journey(place.partition, place.appended, place.offset);

        let transaction = self.transaction_of(place);
        told.extend(transaction.iter().flat_map(|it| inquiry.transaction_end(it)));
        told.extend(inquiry.tell_calls(&fetches, "response"));
        told.extend(inquiry.tell_share_steps(&shared));

        let commits = self.commits_of(place);
        told.extend(inquiry.commits(&commits));
        inquiry.faults_around(&told);

        let origin = self.origin(place, &writes, transaction);
        let mut sentences =
            [vec![format!("{name} was written {origin}")], self.share_summary(&shared)].concat();
        let reads = self.readers(&fetches, transaction);
        // A share group neither fetches like a consumer nor commits, so the lack of both says nothing about it.
        sentences.extend(match (shared.is_empty(), fetches.is_empty(), commits.passed.is_empty()) {
            (true, ..) | (false, false, false) => Some(format!("{reads}, and {}", passed(&commits))),
            (false, false, true) => Some(reads),
            (false, true, false) => Some(format!("Besides, {}", passed(&commits))),
            (false, true, true) => None,
        });
        Some(inquiry.report(&sentences.join(". ")))
    }

    fn calls_on(&self, partition: PartitionIndex) -> impl Iterator<Item = Found<'a, OutsideCall>> {
        pick!(self.of(partition, Time::MAX), Fact::Outside(call) => &**call)
    }

    /// Lists an external client's attempts to write the record's batch.
    fn writes_of(&self, place: &RecordPlace<'a>) -> Vec<Found<'a, OutsideCall>> {
        let (appended, append) = place.appended;
        let batch_if = |condition: &dyn Fn(&OutsideCall, Offset) -> bool| {
            self.calls_on(place.partition).find_map(|(ended, call)| {
                let Intent::Write { batch, records, offset, .. } = call.intent else { return None };
                let is_possible = call.request.to == appended.host
                    && call.request.sent <= appended.at
                    && u64::from(records) == append.offsets.count()
                    && (offset == Offset::UNKNOWN
                        || offset == append.offsets.first && ended.at >= appended.at);
                (is_possible && condition(call, offset)).then_some(batch)
            })
        };

        // A broker that recompresses or stamps a batch changes its checksum, but acknowledges its offset.
        let by_checksum =
            batch_if(&|call, _| matches!(call.intent, Intent::Write { batch, .. } if batch == append.batch));
        let batch = by_checksum.or_else(|| batch_if(&|_, offset| offset == append.offsets.first));

        let is_attempt =
            |call: &OutsideCall| matches!(call.intent, Intent::Write { batch: it, .. } if Some(it) == batch);
        self.calls_on(place.partition).filter(|(_, call)| is_attempt(call)).collect()
    }

    fn fetches_of(&self, place: &RecordPlace<'a>) -> Vec<Found<'a, OutsideCall>> {
        let (appended, _) = place.appended;
        let has_it = |call: &OutsideCall| matches!(call.intent, Intent::Fetch { offsets, .. } if offsets.contains(place.offset));
        self.calls_on(place.partition)
            .filter(|(event, call)| event.at >= appended.at && has_it(call))
            .collect()
    }

    fn commits_of(&self, place: &RecordPlace<'a>) -> Commits<'a> {
        let mut commits = Commits::default();
        for event in self.of(place.partition, Time::MAX) {
            match &event.fact {
                Fact::Committed(_, group, to)
                    if (*to > place.offset) != commits.passed.contains_key(&**group) =>
                {
                    if commits.passed.remove(&**group).is_none() {
                        commits.passed.insert(group, event.at);
                    }
                    commits.moves.push(event);
                }
                Fact::OffsetGone(_, group) => {
                    commits.moves.extend(commits.passed.remove(&**group).map(|_| event))
                }
                Fact::Outside(call) => {
                    if let Intent::Commit { group, offset, .. } = &call.intent
                        && *offset > place.offset
                        && commits.passed.get(&**group).is_none_or(|since| *since > call.request.sent)
                    {
                        commits.calls.push((event, call));
                    }
                }
                _ => {}
            }
        }
        commits
    }

    /// Says who wrote a record, and in which transaction.
    fn origin(
        &self,
        place: &RecordPlace<'a>,
        writes: &[Found<'a, OutsideCall>],
        transaction: Option<Lifespan<'a>>,
    ) -> String {
        let (appended, append) = place.appended;
        let own = || self.attempts(place.partition).find(|(_, it)| it.batch == append.batch);
        let outside = writes.first().map(|(event, call)| self.roster.client(event.host, call));
        let writer = outside.or_else(|| own().map(|(event, _)| self.roster.host(event.host).to_owned()));

        let within = match transaction {
            Some(it) => format!("in a transaction of {} that {}", it.id(), it.outcome()),
            None if append.kind == BatchKind::Plain => "outside any transaction".to_owned(),
            None => "in a transaction that its coordinator does not show".to_owned(),
        };
        let by = writer.map_or(String::new(), |writer| format!("by {writer} "));
        format!("{by}at {}, {within}", when(appended.at))
    }

    /// Says which external hosts fetched a record.
    fn readers(&self, fetches: &[Found<'a, OutsideCall>], transaction: Option<Lifespan<'a>>) -> String {
        if fetches.is_empty() {
            return "No external client fetched it".to_owned();
        }

        let hosts = Vec::from_iter(SortedSet::from_iter(fetches.iter().map(|(event, _)| event.host)));
        let times = if fetches.len() == 1 { "once".to_owned() } else { format!("{} times", fetches.len()) };
        let is_aborted = transaction.is_some_and(|it| matches!(it.decided, Some((_, false))));
        let is_dirty =
            fetches.iter().any(|(_, it)| matches!(it.intent, Intent::Fetch { committed_only: false, .. }));

        let hidden = match (is_aborted, is_dirty) {
            (true, true) => " (read_uncommitted does not hide it)",
            (true, false) => " (read_committed hides it from the application)",
            (false, _) => "",
        };
        format!("It was fetched {times}, by {}{hidden}", self.roster.names(&hosts))
    }
}

fn passed(commits: &Commits<'_>) -> String {
    let groups = list(commits.passed.keys().map(|group| (*group).to_owned()));
    match commits.passed.len() {
        0 => "no group has a committed offset past it".to_owned(),
        1 => format!("group {groups} committed past it"),
        _ => format!("groups {groups} committed past it"),
    }
}

/// Returns the time at which an event began. A request is recorded when it ends.
fn start(event: &Event) -> Time {
    match &event.fact {
        Fact::Outside(call) if !matches!(call.intent, Intent::Fetch { .. }) => call.request.sent,
        _ => event.at,
    }
}

impl<'a> Inquiry<'a> {
    /// Adds a sentence on a request of an external client.
    pub(super) fn tell_call(&mut self, (event, call): Found<'a, OutsideCall>) {
        let at = start(event);
        let is_prompt = when(at) == when(event.at)
            || matches!(call.outcome, RequestOutcome::Answered | RequestOutcome::OneWay);
        let end = if is_prompt { String::new() } else { format!(" at {}", when(event.at)) };
        self.say(at, format!("at {}, {}{end}", when(at), self.roster.describe(event)));
    }

    /// Tells the first few of `calls`, and counts the others. Returns the events that were told.
    fn tell_calls(&mut self, calls: &[Found<'a, OutsideCall>], noun: &str) -> Vec<&'a Event> {
        let (told, others) = calls.split_at(calls.len().min(LISTED_MAX));
        for &call in told {
            self.tell_call(call);
        }

        if let Some((last, _)) = others.last() {
            let more = counted(others.len() as u64, &format!("more such {noun}"));
            self.say(last.at, format!("{more} followed, the last at {}", when(last.at)));
        }
        told.iter().map(|(event, _)| *event).collect()
    }

    /// Tells the commits past a record, and the ends of their transactions. Returns the events that were told.
    fn commits(&mut self, commits: &Commits<'a>) -> Vec<&'a Event> {
        let mut told = self.tell_calls(&commits.calls, "commit");

        for (event, call) in commits.calls.iter().take(LISTED_MAX) {
            let id = call
                .intent
                .transactional_id()
                .filter(|_| !matches!(call.outcome, RequestOutcome::Refused(_)));
            if let Some(transaction) =
                id.and_then(|id| self.facts.transaction_during(id, call.request.sent, event.at))
            {
                told.extend(self.transaction_end(&transaction));
            }
        }

        for event in commits.moves.iter().take(LISTED_MAX) {
            self.tell(event);
            told.push(event);
        }
        told
    }

    /// Tells the faults that hit the hosts of some events between the first and the last of them. For external
    /// hosts it adds their restarts, and the nearest fault on either side, which often explains a repeat or a loss.
    fn faults_around(&mut self, events: &[&'a Event]) {
        let roster = self.roster;
        let from = events.iter().map(|event| start(event)).min().unwrap_or_default();
        let to = events.iter().map(|event| event.at).max().unwrap_or_default();

        let mut hosts = SortedSet::from_iter(events.iter().map(|event| event.host));
        hosts.extend(pick!(events.iter(), Fact::Outside(call) => call.request.to).map(|(_, broker)| broker));
        let hits = |fault: &Injection, host: HostIndex| hosts.iter().any(|peer| fault.hits(host, *peer));
        let hits_any = |fault: &&Injection| hosts.iter().any(|host| hits(fault, *host));
        let hits_client =
            |fault: &&Injection| hosts.iter().any(|host| roster.is_outside(*host) && hits(fault, *host));

        let during = Vec::from_iter(roster.faults.iter().filter(hits_any).filter(|it| it.overlaps(from, to)));
        for fault in during.iter().take(LISTED_MAX) {
            self.tell_fault("", fault);
        }

        let names = roster.names(&Vec::from_iter(hosts.iter().copied()));
        let scope = format!("any of {names} from {} to {}", when(from), when(to));
        match during.len().saturating_sub(LISTED_MAX) {
            _ if during.is_empty() => self.say(to, format!("no fault hit {scope}")),
            0 => {}
            more => self.say(to, format!("{} hit {scope}", counted(more as u64, "more fault"))),
        }

        let around = || roster.faults.iter().filter(hits_client).filter(|it| !it.overlaps(from, to));
        if let Some(earlier) = around().rfind(|it| it.from < from) {
            self.tell_fault("earlier, ", earlier);
        }
        if let Some(later) = around().find(|it| it.from > to) {
            self.tell_fault("later, ", later);
        }

        let changes =
            pick!(self.facts.rare(to), Fact::Process(ProcessState::Started | ProcessState::ShutDown) => ());
        let of_clients =
            changes.filter(|(it, ())| it.at > from && roster.is_outside(it.host) && hosts.contains(&it.host));
        for (event, ()) in of_clients.take(LISTED_MAX) {
            self.tell(event);
        }
    }

    fn tell_fault(&mut self, prefix: &str, fault: &Injection) {
        self.cite(&|it| it.span == fault.span);
        self.say(fault.from, format!("{prefix}{}", fault.told()));
    }
}
