//! Steps through a recording, forwards and backwards.

use trial_node::Time;
use trial_run_record::RunRecord;
use trial_sorted::SortedSet;

use crate::recording::duration;
use crate::state::until;
use crate::{
    Event, Fact, HostIndex, Intent, LookupError, PartitionIndex, Recording, Selection, Snapshot, State,
    WhyQuestion,
};

const HELP: &str = "\
next [N] [NAME...]    go to the next milestone: a fault, an election, a rebalance (n)
back [N] [NAME...]    go to the previous one (b)
step [N] [NAME...]    go to the next event, including requests and appends (s)
rstep [N] [NAME...]   go to the previous one (r)
goto TIME             go to a time: 45s, +100ms, -2s, end (g)
show [NAME | all]     show the cluster, or one topic or partition (p)
list [N] [NAME...]    list the milestones before and after this point (l)
why [PARTITION]       explain the run, or the partition's outage at this time
kinds                 list the kinds of events in this run
quit                  leave (q)
A NAME is a partition, topic, host, group, transactional id or kind of event. Events must match all names,
as in `next orders-0 offline` or `rstep produce-0 ack`.";

/// A position in a recording, which commands move.
pub struct Debugger<'a> {
    recording: &'a Recording,
    record: &'a RunRecord,
    /// The states after certain numbers of events, from which any other is quickly computed.
    keyframes: Vec<(usize, State)>,
    /// The number of events that have happened.
    position: usize,
    /// True if the last move ended at an event, rather than at a time.
    is_at_event: bool,
    now: Time,
}

/// A condition on events.
enum Term<'a> {
    Partitions(Vec<PartitionIndex>),
    Host(HostIndex),
    /// A group or transactional id.
    Id(&'a str),
    Kind(&'a str),
}

/// The arguments of a move.
struct Search<'a> {
    count: Option<usize>,
    terms: Vec<Term<'a>>,
    with_traffic: bool,
}

impl<'a> Debugger<'a> {
    /// Starts before the first event.
    pub fn new(recording: &'a Recording, record: &'a RunRecord) -> Debugger<'a> {
        let mut keyframes = Vec::new();
        let mut position = 0;
        for (state, events) in recording.chapters() {
            keyframes.push((position, state));
            position += events.len();
        }
        Debugger { recording, record, keyframes, position: 0, is_at_event: false, now: Time::ZERO }
    }

    /// The time at the current position.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Runs one command and returns its output, or `None` if the command was `quit`.
    ///
    /// # Errors
    /// [`LookupError`]; the position is then unchanged.
    pub fn execute(&mut self, line: &str) -> Result<Option<String>, LookupError> {
        let mut words = line.split_whitespace();
        let command = words.next().unwrap_or_default().to_lowercase();
        let words: Vec<&str> = words.collect();
        let roster = &self.recording.roster;
        Ok(Some(match (command.as_str(), &words[..]) {
            ("next" | "n", _) => self.forwards(&self.search(&words, false)?),
            ("step" | "s", _) => self.forwards(&self.search(&words, true)?),
            ("back" | "b" | "prev", _) => self.backwards(&self.search(&words, false)?),
            ("rstep" | "r", _) => self.backwards(&self.search(&words, true)?),
            ("list" | "l", _) => self.list(&self.search(&words, false)?),
            ("goto" | "g" | "at", [_, ..]) => self.goto(&words.concat())?,
            ("show" | "p" | "inspect", []) => self.show(&Selection::brief(roster)),
            ("show" | "p" | "inspect", ["all"]) => self.show(&Selection::all(roster)),
            ("show" | "p" | "inspect", [name]) => self.show(&Selection::of(roster, name)?),
            ("why", []) => crate::explain(self.recording, self.record).beside(self.record),
            ("why", [name]) => {
                let question =
                    WhyQuestion::Outage { partition: Some((*name).to_owned()), at: Some(self.now) };
                crate::answer(self.recording, self.record, &question)?.to_string()
            }
            ("kinds", []) => self.kinds().join(" "),
            ("help" | "h" | "?", _) => HELP.to_owned(),
            ("quit" | "q" | "exit", []) => return Ok(None),
            _ => return Err(LookupError::Command(line.to_owned())),
        }))
    }

    /// Moves to a time, or by a duration with a sign.
    ///
    /// # Errors
    /// [`LookupError`] if `text` is not a time within the run.
    pub fn goto(&mut self, text: &str) -> Result<String, LookupError> {
        let Recording { roster, events } = self.recording;
        self.now = match text.split_at_checked(1) {
            Some(("+", by)) => (self.now + duration(by)?).min(roster.end),
            Some(("-", by)) => Time(self.now.0.saturating_sub(duration(by)?.0)),
            _ => roster.time(text)?,
        };
        self.position = until(events, self.now).len();
        self.is_at_event = false;
        Ok(format!("at {}", trial_text::format::exact_moment(self.now.0)))
    }

    fn forwards(&mut self, search: &Search<'_>) -> String {
        let later = self.position..self.recording.events.len();
        let found = self.find(later, search, 1);
        self.visit(&found).unwrap_or_else(|| "no later event matches".to_owned())
    }

    fn backwards(&mut self, search: &Search<'_>) -> String {
        let earlier = 0..self.position - usize::from(self.is_at_event);
        let found = self.find(earlier.rev(), search, 1);
        self.visit(&found).unwrap_or_else(|| "no earlier event matches".to_owned())
    }

    fn list(&self, search: &Search<'_>) -> String {
        let mut lines = self.lines(&self.find((0..self.position).rev(), search, 5));
        lines.reverse();
        lines.push(format!("{:>12}  <- now", self.now.to_string()));
        lines.extend(self.lines(&self.find(self.position..self.recording.events.len(), search, 5)));
        lines.join("\n")
    }

    /// Moves just past the last of these events, and describes them all.
    fn visit(&mut self, found: &[usize]) -> Option<String> {
        let last = *found.last()?;
        self.position = last + 1;
        self.is_at_event = true;
        self.now = self.recording.events[last].at;
        Some(self.lines(found).join("\n"))
    }

    fn lines(&self, found: &[usize]) -> Vec<String> {
        found.iter().map(|index| self.recording.roster.line(&self.recording.events[*index])).collect()
    }

    fn show(&self, selection: &Selection) -> String {
        let Recording { roster, events } = self.recording;
        let keyframe = self.keyframes.iter().rfind(|(position, _)| *position <= self.position);
        let (from, mut state) = keyframe.cloned().unwrap_or_default();
        state.apply_all(roster, &events[from..self.position]);
        Snapshot::new(roster, &state, self.now, selection).to_string()
    }

    fn kinds(&self) -> Vec<String> {
        let mut kinds = SortedSet::from(["fault", "offline", "violation"]);
        kinds.extend(self.recording.events.iter().map(|event| event.fact.kind()));
        kinds.into_iter().map(str::to_owned).collect()
    }

    fn find(&self, among: impl Iterator<Item = usize>, search: &Search<'_>, default: usize) -> Vec<usize> {
        let matching = among.filter(|index| self.is_wanted(&self.recording.events[*index], search));
        matching.take(search.count.unwrap_or(default)).collect()
    }

    fn search<'w>(&self, words: &[&'w str], with_traffic: bool) -> Result<Search<'w>, LookupError> {
        let mut search = Search { count: None, terms: Vec::new(), with_traffic };
        for word in words {
            match word.parse() {
                Ok(count) if search.count.is_none() => search.count = Some(count),
                _ => search.terms.push(self.term(word)?),
            }
        }
        // Some hosts and kinds of events have nothing but traffic.
        search.with_traffic |=
            !self.recording.events.iter().any(|it| it.at > Time::ZERO && self.is_wanted(it, &search));
        Ok(search)
    }

    fn term<'w>(&self, word: &'w str) -> Result<Term<'w>, LookupError> {
        let Recording { roster, events } = self.recording;
        let mut partitions = roster.all_partitions();
        partitions.retain(|p| roster.entry(*p).topic == word || roster.partition(*p) == word);
        if !partitions.is_empty() {
            return Ok(Term::Partitions(partitions));
        }
        if let Some(host) = roster.hosts.iter().position(|host| host.name == word) {
            return Ok(Term::Host(HostIndex(host as u32)));
        }
        let mut terms = [Term::Kind(word), Term::Id(word)].into_iter();
        if let Some(term) = terms.find(|term| events.iter().any(|event| self.matches(event, term))) {
            return Ok(term);
        }
        let mut known = self.kinds();
        if known.iter().any(|kind| kind == word) {
            return Ok(Term::Kind(word));
        }
        known.extend(roster.hosts.iter().map(|host| host.name.clone()));
        known.extend(roster.all_partitions().into_iter().map(|p| roster.partition(p)));
        Err(LookupError::unknown("partition, host, group or kind of event", word, &known))
    }

    fn is_wanted(&self, event: &Event, search: &Search<'_>) -> bool {
        let names_partitions = || search.terms.iter().any(|term| matches!(term, Term::Partitions(_)));
        let is_shown = search.with_traffic
            || (!event.fact.is_traffic()
                && (names_partitions() || self.recording.roster.is_milestone(event)));
        is_shown && search.terms.iter().all(|term| self.matches(event, term))
    }

    fn matches(&self, event: &Event, term: &Term<'_>) -> bool {
        let roster = &self.recording.roster;
        match (term, &event.fact) {
            (Term::Partitions(wanted), Fact::Ownership(_, moved)) => moved.iter().any(|p| wanted.contains(p)),
            (Term::Partitions(wanted), Fact::Member(member)) => {
                member.partitions.iter().flatten().any(|p| wanted.contains(p))
            }
            (Term::Partitions(wanted), fact) => fact.partition().is_some_and(|p| wanted.contains(&p)),
            (Term::Host(host), Fact::Fenced(broker) | Fact::Unfenced(broker)) => host == broker,
            (Term::Host(host), Fact::Sent(call) | Fact::Ended(call, _)) => {
                [event.host, call.to].contains(host)
            }
            (Term::Host(host), Fact::Injected(index) | Fact::Healed(index)) => {
                roster.servers().any(|peer| roster.faults[*index].hits(*host, peer))
            }
            (Term::Host(host), _) => *host == event.host,
            (Term::Id(id), Fact::Group(group)) => group.name == *id,
            (Term::Id(id), Fact::Shared(_, records)) => records.group == *id,
            (Term::Id(id), Fact::Committed(_, group, _) | Fact::OffsetGone(_, group)) => group == id,
            (Term::Id(id), Fact::Transaction(transaction)) => transaction.id == *id,
            (Term::Id(id), Fact::Ownership(..)) => roster.group_of(event.host) == Some(id),
            (Term::Id(id), Fact::Member(member)) => member.group == *id,
            (Term::Id(id), Fact::Outside(call)) => {
                call.intent.transactional_id() == Some(id)
                    || matches!(&call.intent, Intent::Commit { group, .. } if group == id)
            }
            (Term::Id(_), _) => false,
            (Term::Kind(kind), fact) => fact.kind().eq_ignore_ascii_case(kind),
        }
    }
}
