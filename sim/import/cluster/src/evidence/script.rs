//! Writes what happened in the window: as tables for the run, and as a timeline for people.

use toml::{Table, Value};
use trial_node::Span;
use trial_scenarios::server_properties::LeftOut;
use trial_scenarios::write::{DraftSection, Entry};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::format::{counted, listed};

use super::clock::{date_time, length, time_of_day};
use super::infer::{Finding, Kind, Outcome, Source, Story};
use super::window::Window;
use crate::description::Topic;
use crate::layout::Layout;
use crate::write::Outline;

/// The most partitions whose changes the run is compared with.
const OBSERVED_MAX: usize = 24;

pub(super) struct Script<'a> {
    pub window: Window,
    pub layout: &'a Layout,
    pub topics: &'a [Topic],
    pub outline: &'a mut Outline,
    pub lines: Vec<(i64, String)>,
}

/// A kind of response, in the order in which a line of the timeline lists them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Label {
    Controller,
    Fenced,
    Unfenced,
    Unclean,
    Offline,
    Leader,
    Isr,
}

impl Label {
    fn words(self) -> &'static str {
        match self {
            Label::Controller => "new controller",
            Label::Fenced => "fenced",
            Label::Unfenced => "unfenced",
            Label::Unclean => "UNCLEAN election in",
            Label::Offline => "no leader for",
            Label::Leader => "new leader for",
            Label::Isr => "new ISR for",
        }
    }
}

fn host(layout: &Layout, id: i32) -> Option<String> {
    let controller = || layout.controllers.iter().position(|node| node.id == Some(id));
    layout.host(id).or_else(|| Some(format!("controller-{}", controller()? + 1)))
}

/// Says which hosts stand for the nodes, unless their ids are in their names. One renamed broker lists them all.
pub(super) fn names_note(layout: &Layout, known_ids: &[i32]) -> Option<String> {
    let mut names = Vec::new();
    for nodes in [&layout.brokers, &layout.controllers] {
        let ids = nodes.iter().filter_map(|node| node.id).filter(|id| known_ids.contains(id));
        let hosts = Vec::from_iter(ids.filter_map(|id| Some((id, host(layout, id)?))));
        if hosts.iter().any(|(id, host)| !host.ends_with(&format!("-{id}"))) {
            names.extend(hosts.iter().map(|(id, host)| format!("node {id} is {host}")));
        }
    }
    (!names.is_empty()).then(|| format!("your {}", names.join(", ")))
}

pub(super) fn single(key: &str, value: impl Into<Value>) -> Table {
    Table::from_iter([(key.to_owned(), value.into())])
}

pub(super) fn seconds(span: Span) -> String {
    format!("{}s", span.as_millis() as f64 / 1_000.0)
}

impl Script<'_> {
    /// Adds the tables to the outline, and returns the timeline.
    pub fn write(mut self, story: &Story, zone: Option<i64>, left_out: &mut LeftOut) -> Vec<String> {
        let window = self.window;
        let mut written = 0;
        for fault in story.faults.iter().filter(|fault| window.has(fault)) {
            match self.fault(fault) {
                Some(()) => written += 1,
                None => self
                    .outline
                    .notes
                    .push(format!("left out a fault of node {}, which the scenario lacks", fault.node)),
            }
        }
        self.steps(&story.steps, left_out);
        self.outcomes(&story.outcomes);

        let clock = if zone == Some(0) { "UTC" } else { "as in your logs" };
        let start = format!("{} ({clock})", date_time(window.from));
        self.outline.add_to_summary(&counted(written, "fault"));
        self.outline.about += &format!(" At {} it is {start}.", seconds(window.in_run(window.from)));
        self.outline.duration = self.outline.duration.max(window.duration());

        self.lines.stable_sort_by_key(|(at, _)| *at);
        let line = |(at, text): &(i64, String)| {
            format!(
                "  {} {:>7}  {}",
                time_of_day(*at),
                seconds(window.in_run(*at)),
                text.replace(char::is_control, " ")
            )
        };
        let heading = format!("timeline from {start}, with the times in the run:");
        [heading].into_iter().chain(self.lines.iter().map(line)).collect()
    }

    /// Starts a table at a time of the history.
    pub fn table(&self, list: &str, at: i64, mut entries: Vec<Entry>) -> DraftSection {
        entries.insert(0, Entry::text("at", &seconds(self.window.in_run(at))));
        DraftSection::item(list, entries)
    }

    pub fn brokers(&self, ids: &[i32]) -> Option<Vec<String>> {
        ids.iter().map(|id| self.layout.host(*id)).collect()
    }

    /// Names a partition, if the scenario has it.
    pub fn partition(&self, topic: &str, index: u32) -> Option<String> {
        let exists = self.topics.iter().any(|it| it.name == topic && it.partitions > Some(index));
        exists.then(|| format!("{topic}-{index}"))
    }

    fn fault(&mut self, fault: &Finding) -> Option<()> {
        let name = host(self.layout, fault.node)?;
        let (kind, others) = fault.kinds.split_first()?;
        let mut guesses = fault.guesses.clone();
        let target = self.target(fault, &name, &mut guesses)?;

        let at = fault.at.max(self.window.from);
        let until = fault.until.filter(|until| *until <= self.window.until);
        let lasts_ms = self
            .window
            .in_run(until.unwrap_or(self.window.until))
            .as_millis()
            .saturating_sub(self.window.in_run(at).as_millis());
        // A broker whose disk has healed stays down until it is restarted, so such a fault gets no made-up end.
        let is_lasting = until.is_none() && matches!(kind, Kind::DiskError | Kind::DiskFull);
        let is_instant = lasts_ms == 0 && matches!(kind, Kind::Restart | Kind::FileLost);
        let lasts_ms = (!is_lasting && !is_instant).then_some(lasts_ms.max(100));
        let mut entries = vec![Entry::value(kind.key(), target)];
        entries.extend(lasts_ms.map(|ms| Entry::text("for", &seconds(Span::from_millis(ms)))));

        let mut why = Vec::new();
        if !others.is_empty() {
            why.push(
                Vec::from_iter(others.iter().map(|kind| format!("{} would look the same", kind.key())))
                    .join("; "),
            );
        }
        for (source, label) in
            [(Source::MetadataLog, "the metadata log"), (Source::ServerLogs, "the servers' logs")]
        {
            let signs =
                Vec::from_iter(fault.grounds.iter().filter(|(it, _)| *it == source).map(|(_, sign)| *sign));
            why.extend((!signs.is_empty()).then(|| format!("evidence in {label}: {}", signs.join(", "))));
        }
        why.extend((!guesses.is_empty()).then(|| format!("Trial had to guess {}", guesses.join(" and "))));
        why.extend((fault.at < at).then(|| format!("it began at {}", date_time(fault.at))));
        why.extend(until.is_none().then(|| match fault.until {
            Some(end) if is_lasting => format!("it lasted until {}, after the run", date_time(end)),
            None if is_lasting => "the evidence shows no end".to_owned(),
            Some(end) => format!("it lasted until {}, but the run ends it sooner", date_time(end)),
            None => "the evidence shows no end, so its length is made up".to_owned(),
        }));

        let why = why.join("; ");
        let lasts = lasts_ms.map(|ms| format!(" for {}", length(ms as i64))).unwrap_or_default();
        let peers = Vec::from_iter(fault.peers.iter().filter_map(|id| host(self.layout, *id)));
        let what = match kind {
            Kind::Partition if peers.is_empty() => format!("network partition around {name}"),
            Kind::Partition => format!("network partition cuts {name} off from {}", listed(&peers, 3)),
            _ => format!("{} {name}", kind.key()),
        };
        self.lines.push((at, format!("{what}{lasts} ({why})")));
        self.outline.sections.push(self.table("fault", at, entries).commented(&why));
        Some(())
    }

    fn target(&self, fault: &Finding, name: &str, guesses: &mut Vec<&str>) -> Option<Value> {
        Some(match fault.kinds.first()? {
            Kind::Partition if fault.peers.is_empty() => single("around", name).into(),
            Kind::Partition => {
                let peers: Option<Vec<String>> =
                    fault.peers.iter().map(|id| host(self.layout, *id)).collect();
                single("between", vec![Value::from(name), peers?.into()]).into()
            }
            Kind::FileLost => {
                Table::from_iter(single("on", name).into_iter().chain(single("file", "*"))).into()
            }
            Kind::DiskError | Kind::DiskFull => {
                let mut disk = single("on", name);
                // A broker does not outlive its first directory, which has the metadata log.
                let dirs = self.layout.config.get("log.dirs");
                if let Some(dir) = dirs.and_then(|dirs| dirs.split(',').nth(fault.dir.unwrap_or(1))) {
                    disk.extend(single("dir", dir.trim_start_matches('/')));
                    guesses.push("which replicas the directory holds");
                }
                disk.into()
            }
            _ => name.into(),
        })
    }

    fn outcomes(&mut self, outcomes: &[(i64, Outcome)]) {
        let range = self.window.from..self.window.observed_until;
        let outcomes = Vec::from_iter(outcomes.iter().filter(|(at, _)| range.contains(at)));

        let mut changed = SortedSet::new();
        for (_, outcome) in &outcomes {
            if let Outcome::Partition { topic, index, .. } = outcome {
                let rank = self.topics.iter().position(|it| it.name == *topic);
                changed.extend(self.partition(topic, *index).map(|name| (*index, rank, name)));
            }
        }
        if changed.len() > OBSERVED_MAX {
            self.outline.notes.push(format!(
                "the run is compared with {OBSERVED_MAX} of the {} partitions that changed",
                changed.len()
            ));
        }
        let watched = Vec::from_iter(changed.into_iter().take(OBSERVED_MAX).map(|(.., name)| name));

        for (at, outcome) in &outcomes {
            let table = self.observed(outcome, &watched).map(|entries| self.table("observed", *at, entries));
            self.outline.sections.extend(table);
        }
        for burst in outcomes.chunk_by(|(a, _), (b, _)| b - a < 1_000) {
            self.tell(burst);
        }
    }

    fn observed(&self, outcome: &Outcome, watched: &[String]) -> Option<Vec<Entry>> {
        Some(match outcome {
            Outcome::Fenced(id) => vec![Entry::text("fenced", &self.layout.host(*id)?)],
            Outcome::Unfenced(id) => vec![Entry::text("unfenced", &self.layout.host(*id)?)],
            Outcome::Controller(id) => vec![Entry::text("controller", &host(self.layout, *id)?)],
            Outcome::Partition { topic, index, leader, isr, .. } => {
                let name = self.partition(topic, *index).filter(|name| watched.contains(name))?;
                let mut entries = vec![Entry::text("partition", &name)];
                match leader {
                    Some(-1) => entries.push(Entry::text("leader", "none")),
                    Some(id) => entries.push(Entry::text("leader", &self.layout.host(*id)?)),
                    None => {}
                }
                if let Some(isr) = isr {
                    entries.push(Entry::value("isr", self.brokers(isr)?));
                }
                entries
            }
        })
    }

    /// Sums up in one line what the cluster did at one moment.
    fn tell(&mut self, burst: &[&(i64, Outcome)]) {
        let mut names = SortedMap::<Label, SortedSet<String>>::new();
        for (_, outcome) in burst {
            let (label, name) = match outcome {
                Outcome::Controller(id) => (Label::Controller, host(self.layout, *id)),
                Outcome::Fenced(id) => (Label::Fenced, host(self.layout, *id)),
                Outcome::Unfenced(id) => (Label::Unfenced, host(self.layout, *id)),
                Outcome::Partition { topic, index, is_unclean: true, .. } => {
                    (Label::Unclean, self.partition(topic, *index))
                }
                Outcome::Partition { topic, index, leader: Some(-1), .. } => {
                    (Label::Offline, self.partition(topic, *index))
                }
                Outcome::Partition { topic, index, leader: Some(_), .. } => {
                    (Label::Leader, self.partition(topic, *index))
                }
                Outcome::Partition { topic, index, .. } => (Label::Isr, self.partition(topic, *index)),
            };
            names.entry(label).or_default().extend(name);
        }

        let parts = names.into_iter().filter(|(_, names)| !names.is_empty());
        let parts = Vec::from_iter(
            parts.map(|(label, names)| format!("{} {}", label.words(), listed(&Vec::from_iter(names), 3))),
        );
        self.lines.extend(
            burst
                .first()
                .filter(|_| !parts.is_empty())
                .map(|(at, _)| (*at, format!("  {}", parts.join("; ")))),
        );
    }
}
