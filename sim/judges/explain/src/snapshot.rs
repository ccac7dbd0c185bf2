//! Shows a [`State`] as tables, in text or JSON.

use std::borrow::Cow;
use std::fmt;

use serde_json::{Map, Value, json};
use trial_node::{Span, Time};
use trial_run_record::Frame;
use trial_sorted::SortedSet;
use trial_text::format::exact_moment;

use crate::columns::{self, Columns};
use crate::describe::{api, list, printable};
use crate::state::until;
use crate::{Fact, HostIndex, LookupError, PartitionIndex, ProcessState, Protocol, Recording, Roster, State};

/// The most rows per table, unless the reader asks for all.
const ROWS_MAX: usize = 24;
/// The most frames at regular times, and also the most at notable ones.
const FRAMES_MAX: usize = 60;

/// The cluster at one instant, ready to be printed.
#[derive(Debug)]
pub struct Snapshot {
    at: Time,
    tables: Vec<Table>,
}

/// The partitions and the number of rows to show.
#[derive(Clone, Debug)]
pub struct Selection {
    partitions: Vec<PartitionIndex>,
    rows_max: usize,
}

#[derive(Debug)]
struct Table {
    name: &'static str,
    /// The JSON keys. Those that end in `_ns` hold times.
    columns: &'static [&'static str],
    rows: Vec<Vec<Value>>,
    is_cut: bool,
    /// What the rows leave out.
    caveat: Option<String>,
}

struct View<'a> {
    roster: &'a Roster,
    state: &'a State,
    selection: &'a Selection,
}

macro_rules! row {
    ($($cell:expr),* $(,)?) => { vec![$(Value::from($cell)),*] };
}

impl Selection {
    /// Selects the first rows of each table, without internal topics.
    pub fn brief(roster: &Roster) -> Selection {
        let mut partitions = roster.all_partitions();
        partitions.retain(|partition| !roster.entry(*partition).internal);
        Selection { partitions, rows_max: ROWS_MAX }
    }

    /// Selects everything.
    pub fn all(roster: &Roster) -> Selection {
        Selection { partitions: roster.all_partitions(), rows_max: usize::MAX }
    }

    /// Selects one topic or partition.
    ///
    /// # Errors
    /// [`LookupError::Unknown`].
    pub fn of(roster: &Roster, name: &str) -> Result<Selection, LookupError> {
        let mut selection = Selection::all(roster);
        selection.partitions.retain(|partition| roster.entry(*partition).topic == name);
        if selection.partitions.is_empty() {
            selection.partitions.push(roster.find_partition(name)?);
        }
        Ok(selection)
    }
}

impl Snapshot {
    /// Lays out `state`, which is the state at the time `at`.
    pub fn new(roster: &Roster, state: &State, at: Time, selection: &Selection) -> Snapshot {
        let view = View { roster, state, selection };
        let mut tables = vec![view.faults(), view.hosts(), view.partitions(), view.logs()];
        tables.extend([view.groups(), view.offsets(), view.transactions()]);
        if !roster.sampled {
            tables.extend([view.requests(), view.events()]);
        }
        Snapshot { at, tables }
    }

    /// Returns one object with a list of rows for each table.
    pub fn to_json(&self) -> Value {
        let mut object = json!({ "schema": "trial.inspect/1", "at_ns": self.at.0 });
        for Table { name, columns, rows, .. } in &self.tables {
            let keys = || columns.iter().map(|column| (*column).to_owned());
            object[name] = rows.iter().map(|row| Map::from_iter(keys().zip(row.iter().cloned()))).collect();
        }
        object
    }
}

impl View<'_> {
    fn table<C: Columns>(&self, rows: &mut dyn Iterator<Item = Vec<Value>>) -> Table {
        Table {
            name: C::TABLE,
            columns: C::KEYS,
            rows: rows.take(self.selection.rows_max).collect(),
            is_cut: rows.next().is_some(),
            caveat: None,
        }
    }

    fn names(&self, hosts: &[HostIndex]) -> Value {
        hosts.iter().map(|host| self.roster.host(*host)).collect()
    }

    fn faults(&self) -> Table {
        let faults = self.state.faults.iter().map(|index| &self.roster.faults[*index]);
        let mut rows = faults.map(|it| row![it.number, it.from.0, it.to.map(|to| to.0), &*it.what]);
        self.table::<columns::ActiveFaults>(&mut rows)
    }

    fn hosts(&self) -> Table {
        let mut rows = self.state.processes.iter().map(|(host, (since, process))| {
            let state = match process {
                ProcessState::Started | ProcessState::Resumed => "running",
                ProcessState::Paused => "paused",
                ProcessState::PoweredOff => "off",
                ProcessState::Killed | ProcessState::ShutDown | ProcessState::Failed(_) => "down",
            };
            let notes = [
                self.state.controllers.get(host).map(|epoch| format!("controller in epoch {epoch}")),
                self.state.fenced.contains(host).then(|| "fenced".to_owned()),
                self.state.tasks.get(host).map(|tasks| printable(tasks).to_string()),
                process.is_down().then(|| process.to_string()),
            ];
            row![self.roster.host(*host), state, since.0, Vec::from_iter(notes.into_iter().flatten())]
        });
        self.table::<columns::Hosts>(&mut rows)
    }

    fn partitions(&self) -> Table {
        let mut rows = self.selection.partitions.iter().filter_map(|partition| {
            let it = self.state.assignments.get(partition)?;
            let leader = it.leader.map(|leader| self.roster.host(leader));
            let [isr, elr, replicas] = [&it.isr, &it.elr, &it.replicas].map(|hosts| self.names(hosts));
            Some(row![self.roster.partition(*partition), leader, it.epoch.0, isr, elr, replicas])
        });
        self.table::<columns::Partitions>(&mut rows)
    }

    fn logs(&self) -> Table {
        let replicas = self.selection.partitions.iter().flat_map(|partition| {
            let hosts = self.state.assignments.get(partition).into_iter().flat_map(|it| &it.replicas);
            hosts.map(|host| (*partition, *host))
        });
        let mut rows = replicas.filter_map(|(partition, host)| {
            let log = self.state.logs.get(&(partition, host))?;
            let partition = self.roster.partition(partition);
            let host = self.roster.host(host);
            Some(row![
                partition,
                host,
                log.start.0,
                log.end.0,
                log.high_watermark.0,
                log.last_stable.0,
                log.flushed.0
            ])
        });
        self.table::<columns::Logs>(&mut rows)
    }

    fn groups(&self) -> Table {
        let mut rows = self.state.groups.values().map(|(host, group)| {
            let protocol = match group.protocol {
                Protocol::Classic => "classic",
                Protocol::Consumer => "consumer",
                Protocol::Share => "share",
                Protocol::Streams => "streams",
            };
            let coordinator = self.roster.host(*host);
            let hosts = self.names(&self.outside_members(&group.name, None));
            row![&*group.name, group.state(), protocol, group.epoch, group.members, coordinator, hosts]
        });
        self.with_outside_column(self.table::<columns::Groups>(&mut rows))
    }

    /// Lists the hosts of a group's external members, or of those that own a partition.
    fn outside_members(&self, group: &str, partition: Option<PartitionIndex>) -> Vec<HostIndex> {
        let members = self.state.members.get(group).into_iter().flat_map(|members| members.values());
        let owners =
            members.filter(|(_, owned)| partition.is_none_or(|partition| owned.contains(&partition)));
        Vec::from_iter(SortedSet::from_iter(owners.map(|(host, _)| *host)))
    }

    /// Keeps a table's last column only in a run with external clients.
    fn with_outside_column(&self, mut table: Table) -> Table {
        if !self.roster.follows_outside_clients() {
            table.columns = &table.columns[..table.columns.len() - 1];
            table.rows.iter_mut().for_each(|row| row.truncate(table.columns.len()));
        }
        table
    }

    fn offsets(&self) -> Table {
        let View { roster, state, selection } = self;
        let pairs =
            state.groups.keys().flat_map(|group| selection.partitions.iter().map(move |p| (group, *p)));
        let mut rows = pairs.filter_map(|(group, partition)| {
            let owners = state.owned.range((partition, HostIndex(0))..(partition, HostIndex::NONE));
            let mut owners: Vec<_> =
                owners.map(|it| it.1).filter(|it| roster.group_of(*it) == Some(group)).collect();
            owners.extend(self.outside_members(group, Some(partition)));

            let committed = state.committed.get(&(group.clone(), partition)).map(|offset| offset.0);
            let log =
                state.assignments.get(&partition).and_then(|it| state.logs.get(&(partition, it.leader?)));
            let lag =
                log.zip(committed).map(|(log, committed)| log.high_watermark.0.saturating_sub(committed));
            (committed.is_some() || !owners.is_empty())
                .then(|| row![&**group, roster.partition(partition), committed, lag, self.names(&owners)])
        });
        let table = self.table::<columns::GroupOffsets>(&mut rows);
        Table { caveat: self.unknown_owners(), ..table }
    }

    /// Names the groups whose members do not tell what they own: those of services, share groups and streams groups.
    fn unknown_owners(&self) -> Option<String> {
        let View { roster, state, .. } = self;
        let is_known = |name: &String| {
            state.members.contains_key(name)
                || roster.hosts.iter().any(|host| host.group.as_ref() == Some(name))
        };
        // An external consumer tells of its partitions as soon as it has any.
        let is_silent =
            |protocol| matches!(protocol, Protocol::Share | Protocol::Streams) || !state.tasks.is_empty();

        let groups = state.groups.values().map(|(_, group)| group);
        let unknown = groups.filter(|it| it.members > 0 && is_silent(it.protocol) && !is_known(&it.name));
        let names = list(unknown.map(|it| printable(&it.name).into_owned()));
        (!roster.sampled && !names.is_empty())
            .then(|| format!("the owners of partitions in {names} are not recorded"))
    }

    fn transactions(&self) -> Table {
        let mut rows = self.state.transactions.values().map(|(since, host, it)| {
            let partitions: Value = it.partitions.iter().map(|p| self.roster.partition(*p)).collect();
            let (since, (id, epoch)) = ((!self.roster.sampled).then_some(since.0), it.producer);
            let client = self.state.transactors.get(&it.id).map(|client| self.roster.host(*client));
            row![&*it.id, &*it.state, since, id.0, epoch.0, self.roster.host(*host), partitions, client]
        });
        self.with_outside_column(self.table::<columns::OpenTransactions>(&mut rows))
    }

    fn requests(&self) -> Table {
        let mut rows = self.state.calls.values().map(|(from, call)| {
            row![call.sent.0, self.roster.host(*from), self.roster.host(call.to), api(call.api)]
        });
        self.table::<columns::RequestsInFlight>(&mut rows)
    }

    fn events(&self) -> Table {
        let mut rows = self.state.recent.iter().map(|event| row![event.at.0, self.roster.describe(event)]);
        self.table::<columns::LatestEvents>(&mut rows)
    }
}

impl fmt::Display for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "The cluster at {}", exact_moment(self.at.0))?;
        self.tables.iter().try_for_each(|table| {
            write!(f, "\n\n{table}")?;
            table.caveat.iter().try_for_each(|caveat| write!(f, "\n  ({caveat})"))
        })
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let title = |key: &str| key.strip_suffix("_ns").unwrap_or(key).replace('_', " ");
        if self.rows.is_empty() {
            return write!(f, "{}: none", title(self.name));
        }
        let mut lines: Vec<Vec<Cow<'_, str>>> = Vec::with_capacity(self.rows.len() + 1);
        lines.push(self.columns.iter().map(|key| title(key).to_ascii_uppercase().into()).collect());
        for row in &self.rows {
            lines.push(self.columns.iter().zip(row).map(|(key, value)| cell(key, value)).collect());
        }
        write!(f, "{}:\n{}", title(self.name), trial_run_record::layout::aligned(&lines))?;
        if self.is_cut { f.write_str("\n  (`trial inspect --all` shows the other rows)") } else { Ok(()) }
    }
}

fn cell<'a>(key: &str, value: &'a Value) -> Cow<'a, str> {
    match value {
        Value::Number(ns) if key.ends_with("_ns") => exact_moment(ns.as_u64().unwrap_or_default()).into(),
        Value::Number(number) => number.to_string().into(),
        Value::String(text) => printable(text),
        Value::Array(items) if !items.is_empty() => {
            Vec::from_iter(items.iter().map(|it| cell(key, it))).join(", ").into()
        }
        _ => "-".into(),
    }
}

/// Renders the frames of the report's slider, at the given times. A full recording also gets frames at
/// regular times, and at its faults, elections and violations.
pub fn frames(recording: &Recording, times: impl IntoIterator<Item = Time>) -> Vec<Frame> {
    let roster = &recording.roster;
    let mut times: SortedSet<Time> = times.into_iter().collect();
    if !roster.sampled {
        let notable = recording.events.iter().filter(|event| {
            matches!(
                event.fact,
                Fact::Injected(_) | Fact::Healed(_) | Fact::Assigned(..) | Fact::Violated(..)
            )
        });
        let notable: SortedSet<Time> = notable.map(|event| event.at).collect();
        times.extend(notable.iter().step_by(notable.len() / FRAMES_MAX + 1));
        let step = (roster.end.0 / FRAMES_MAX as u64 + 1).next_multiple_of(Span::from_secs(1).0);
        times.extend((1..).map(|n| Time(n * step)).take_while(|at| *at < roster.end).chain([roster.end]));
    }
    let mut state = State::default();
    let mut rest = &recording.events[..];
    let selection = Selection::brief(roster);
    let frame = |at: Time| {
        let events = until(rest, at);
        rest = &rest[events.len()..];
        state.apply_all(roster, events);
        Frame { at_ns: at.0, text: Snapshot::new(roster, &state, at, &selection).to_string() }
    };
    times.into_iter().map(frame).collect()
}
