//! Carries out a planned move: the writes stop, then the mirror and the groups catch up.

use std::sync::Arc;

use trial_client::timeout;
use trial_node::{Input, Io, Now, Offset, OpenError, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::conn_of;

use super::{Query, StartOffset};
use crate::inspector::{Access, EARLIEST, Inspector, LATEST, PartitionOffsets, Question, Record};
use crate::plan::Plan;

/// The time after which it doubts all that it has learned. A source that loses records has other ends than it had.
const PATIENCE: Span = Span::from_secs(60);

/// A planned move under way. None of it is durable: a restarted directory begins it again.
///
/// Offsets differ between clusters, so it knows that a mirror has caught up by finding each partition's last record in
/// the copy.
#[derive(Clone, Debug)]
pub(super) struct Handover {
    plan: Arc<Plan>,
    step: usize,
    /// The hosts of the producers that may still write, by route and client.
    writers: SortedMap<(usize, u32), String>,
    source: Inspector,
    target: Inspector,
    tails: SortedMap<TopicPartition, Tail>,
    /// The source's and the target's inspector before their first question.
    unused: Box<[Inspector; 2]>,
    /// The time at which it starts over with those, once the writes have stopped.
    starts_over_at: Option<Time>,
    /// The thing that holds it up, as the object of "waits for".
    pub obstacle: String,
}

/// The search for the last record of a partition, which ends at `end`.
#[derive(Clone, Debug)]
struct Tail {
    end: Offset,
    search: Search,
}

#[derive(Clone, Debug)]
enum Search {
    InSource,
    InCopy(Record),
    Found(StartOffset),
    /// The partition has no records.
    Needless,
}

impl Handover {
    pub fn new(plan: Arc<Plan>, step: usize, clusters: &[Access]) -> Result<Handover, OpenError> {
        let mut writers = SortedMap::new();
        for (index, route) in plan.routes.iter().enumerate().filter(|(_, route)| route.group().is_none()) {
            let hosts = route.stay_before(step).into_iter().flat_map(|stay| &route.hosts[&stay.cluster]);
            writers.extend(hosts.zip(0..).map(|(host, client)| ((index, client), host.clone())));
        }

        let source = Inspector::new(&clusters[plan.steps[step].from])?;
        let target = Inspector::new(&clusters[plan.steps[step].to])?;
        Ok(Handover {
            unused: Box::new([source.clone(), target.clone()]),
            starts_over_at: None,
            source,
            target,
            plan,
            step,
            writers,
            tails: SortedMap::new(),
            obstacle: String::new(),
        })
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.source.poll_timeout(), self.target.poll_timeout(), self.starts_over_at])
    }

    /// Notes a producer that has stopped.
    pub fn hear(&mut self, query: &Query) {
        if query.stopped_for == Some(self.step) && query.cluster == self.plan.steps[self.step].from {
            self.writers.remove(&(query.route, query.client));
        }
    }

    /// Returns the groups' offsets once the move may take effect. It is then closed.
    pub fn step(&mut self, now: Now, mut input: Option<Input>, io: &mut Io<'_>) -> Option<Vec<StartOffset>> {
        let for_source = input.take_if(|it| conn_of(it).is_some_and(|conn| self.source.owns(conn)));
        self.source.handle(now, for_source, io);
        self.target.handle(now, input, io);
        if self.starts_over_at.take_if(|at| *at <= now.mono).is_some() {
            self.start_over(io);
        }

        let offsets = self.advance(now);
        for inspector in [&mut self.source, &mut self.target] {
            if offsets.is_some() { inspector.close(io) } else { inspector.poll(now, io) }
        }
        offsets
    }

    fn start_over(&mut self, io: &mut Io<'_>) {
        self.source.close(io);
        self.target.close(io);
        [self.source, self.target] = (*self.unused).clone();
        self.tails.clear();
    }

    fn advance(&mut self, now: Now) -> Option<Vec<StartOffset>> {
        let plan = Arc::clone(&self.plan);
        let step = &plan.steps[self.step];
        if let Some(host) = self.writers.values().next() {
            self.obstacle = format!("{host} to stop writing");
            return None;
        }
        if !step.entry.catch_up {
            return Some(Vec::new());
        }

        self.starts_over_at.get_or_insert(now.mono + PATIENCE);
        self.obstacle = format!("an answer from {}", plan.topology.name(step.from));
        let ends = self.ends(now)?;
        let mut uncopied = SortedSet::new();
        for (tp, end) in &ends {
            if self.search(now, tp, *end).is_none() {
                uncopied.insert(tp);
            }
        }
        if let Some(tp) = uncopied.first() {
            self.obstacle = format!("the mirror to copy the last record of {tp}");
            return None;
        }
        self.wait_for_groups(now, &ends)?;

        let found = self.tails.values().filter_map(|tail| match &tail.search {
            Search::Found(start) => Some(start.clone()),
            _ => None,
        });
        Some(found.collect())
    }

    /// Looks up the ends of the moved partitions that have records.
    fn ends(&mut self, now: Now) -> Option<PartitionOffsets> {
        let topics = Vec::from_iter(self.plan.steps[self.step].producers.keys().cloned());
        let partitions = self.source.partitions(now, &topics)?;
        // A broker that has just started may not know them yet.
        if !topics.iter().all(|topic| partitions.iter().any(|tp| tp.topic.as_str() == topic)) {
            self.source.forget(now, Question::Topics);
            return None;
        }

        let look_up = |tp| ([EARLIEST, LATEST].map(|which| self.source.offset(now, &tp, which)), tp);
        let mut ends = PartitionOffsets::new();
        for ([start, end], tp) in Vec::from_iter(partitions.into_iter().map(look_up)) {
            if start? < end? {
                ends.insert(tp, end?);
            }
        }
        Some(ends)
    }

    /// Returns `Some` once the copy has a partition's last record.
    fn search(&mut self, now: Now, tp: &TopicPartition, end: Offset) -> Option<()> {
        let step = &self.plan.steps[self.step];
        let topic = self.plan.topology.copy(step.from, tp.topic.as_str(), step.to)?.to_owned();
        let copy = TopicPartition::new(topic.clone(), tp.partition);

        let tail = self.tails.entry(tp.clone()).or_insert(Tail { end, search: Search::InSource });
        if tail.end != end {
            *tail = Tail { end, search: Search::InSource };
        }

        if let Search::InSource = tail.search {
            let (records, position) = self.source.read(tp, end + -1);
            tail.search = match records.into_iter().next_back() {
                Some(last) => Search::InCopy(last),
                None => (position >= end).then_some(Search::Needless)?,
            };
            self.source.stop_reading(tp);
        }

        if let Search::InCopy(last) = &tail.search {
            let from = self.target.offset_since(now, &copy, last.timestamp)?;
            let is_last = |it: &Record| it.id == last.id && (it.id.is_some() || it.value == last.value);
            let found = self.target.read(&copy, from).0.into_iter().find(is_last)?;
            tail.search =
                Search::Found(StartOffset { topic, partition: tp.partition, offset: found.offset.0 + 1 });
            self.target.stop_reading(&copy);
        }
        Some(())
    }

    /// Returns `Some` once the groups have committed everything that they read of the moved topics.
    fn wait_for_groups(&mut self, now: Now, ends: &PartitionOffsets) -> Option<()> {
        for (name, group) in &self.plan.steps[self.step].groups {
            self.obstacle = format!("the group {name} to read and commit the last records");
            let committed = self.source.committed(now, name)?;
            let mut own =
                ends.iter().filter(|(tp, _)| group.topics_before.iter().any(|it| it == tp.topic.as_str()));
            let Some((tp, end)) = own.find(|(tp, end)| committed.get(*tp) != Some(*end)) else { continue };

            // An offset past the end shows that the end came from a leader that had been replaced.
            if committed.get(tp) > Some(end) {
                self.source.forget(now, Question::Offset(tp.clone(), LATEST));
            }
            self.source.forget(now, Question::Committed(name.clone()));
            return None;
        }
        Some(())
    }
}
