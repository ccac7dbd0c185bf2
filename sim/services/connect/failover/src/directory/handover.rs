//! Carries out a planned move: the writes stop, then the mirror and the groups catch up.

use std::sync::Arc;
use std::task::{Poll, ready};

use trial_client::timeout;
use trial_kit::wait::{Offsets, all};
use trial_node::{Input, Io, Now, Offset, OpenError, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::list_offsets::{EARLIEST, LATEST};
use trial_workloads::conn_of;

use super::{Query, StartOffset};
use crate::inspector::{Access, Inspector, Record};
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
    obstacle: Obstacle,
}

/// The thing that holds up a move.
#[derive(Clone, Debug)]
enum Obstacle {
    Writer { host: String },
    Source,
    Mirror(TopicPartition),
    Group(String),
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
            obstacle: Obstacle::Source,
        })
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.source.poll_timeout(), self.target.poll_timeout(), self.starts_over_at])
    }

    /// Names the thing that holds it up, as the object of "waits for".
    pub fn obstacle(&self) -> String {
        let source = self.plan.topology.name(self.plan.steps[self.step].from);
        let obstacle = match &self.obstacle {
            Obstacle::Writer { host } => format!("{host} to stop writing"),
            Obstacle::Source => format!("an answer from {source}"),
            Obstacle::Mirror(partition) => format!("the mirror to copy the last record of {partition}"),
            Obstacle::Group(name) => format!("the group {name} to read and commit the last records"),
        };

        match self.source.refusal.as_ref().or(self.target.refusal.as_ref()) {
            Some(refusal) => format!("{obstacle} (a broker answered {refusal})"),
            None => obstacle,
        }
    }

    /// Notes a producer that has stopped.
    pub fn hear(&mut self, query: &Query) {
        if query.stopped_for == Some(self.step) && query.cluster == self.plan.steps[self.step].from {
            self.writers.remove(&(query.route, query.client));
        }
    }

    /// Returns the groups' offsets once the move may take effect. It is then closed.
    pub fn step(&mut self, now: Now, mut input: Option<Input>, io: &mut Io<'_>) -> Poll<Vec<StartOffset>> {
        let for_source = input.take_if(|it| conn_of(it).is_some_and(|conn| self.source.owns(conn)));
        self.source.handle(now, for_source, io);
        self.target.handle(now, input, io);
        if self.starts_over_at.take_if(|at| *at <= now.mono).is_some() {
            self.start_over(io);
        }

        loop {
            if let Poll::Ready(offsets) = self.advance(now) {
                self.source.close(io);
                self.target.close(io);
                return Poll::Ready(offsets);
            }
            if ![self.source.poll(now, io), self.target.poll(now, io)].contains(&true) {
                return Poll::Pending;
            }
        }
    }

    fn start_over(&mut self, io: &mut Io<'_>) {
        self.source.close(io);
        self.target.close(io);
        [self.source, self.target] = (*self.unused).clone();
        self.tails.clear();
    }

    fn advance(&mut self, now: Now) -> Poll<Vec<StartOffset>> {
        if let Some(host) = self.writers.values().next() {
            self.obstacle = Obstacle::Writer { host: host.clone() };
            return Poll::Pending;
        }
        if !self.plan.steps[self.step].entry.catch_up {
            return Poll::Ready(Vec::new());
        }

        self.starts_over_at.get_or_insert(now.mono + PATIENCE);
        self.obstacle = Obstacle::Source;
        let ends = ready!(self.ends(now));
        let mut uncopied = SortedSet::new();
        for (tp, end) in &ends {
            if self.search(now, tp, *end).is_pending() {
                uncopied.insert(tp);
            }
        }
        if let Some(tp) = uncopied.first() {
            self.obstacle = Obstacle::Mirror((*tp).clone());
            return Poll::Pending;
        }
        ready!(self.wait_for_groups(now, &ends));

        let found = self.tails.values().filter_map(|tail| match &tail.search {
            Search::Found(start) => Some(start.clone()),
            _ => None,
        });
        Poll::Ready(found.collect())
    }

    /// Looks up the ends of the moved partitions that have records.
    fn ends(&mut self, now: Now) -> Poll<Offsets> {
        let topics = Vec::from_iter(self.plan.steps[self.step].producers.keys().cloned());
        let partitions = ready!(self.source.partitions(now, &topics));
        // A broker that has just started may not know them yet.
        if !topics.iter().all(|topic| partitions.iter().any(|tp| tp.topic.as_str() == topic)) {
            self.source.retry(now);
            return Poll::Pending;
        }

        let lookups = partitions.into_iter().map(|tp| {
            let [start, end] = [EARLIEST, LATEST].map(|which| self.source.offset(now, &tp, which));
            let end = ready!(end);
            start.map(|start| (start < end).then_some((tp, end)))
        });
        all(lookups).map(|ends| ends.into_iter().flatten().collect())
    }

    /// Is ready once the copy has a partition's last record.
    fn search(&mut self, now: Now, tp: &TopicPartition, end: Offset) -> Poll<()> {
        let step = &self.plan.steps[self.step];
        let topic = self.plan.topology.copy(step.from, tp.topic.as_str(), step.to);
        let topic = topic.expect("the plan refuses a topic without a copy").to_owned();
        let copy = TopicPartition::new(topic.clone(), tp.partition);

        let tail = self.tails.entry(tp.clone()).or_insert(Tail { end, search: Search::InSource });
        if tail.end != end {
            *tail = Tail { end, search: Search::InSource };
        }

        if let Search::InSource = tail.search {
            let (records, position) = self.source.read(tp, end + -1);
            tail.search = match records.into_iter().next_back() {
                Some(last) => Search::InCopy(last),
                None if position >= end => Search::Needless,
                None => return Poll::Pending,
            };
            self.source.stop_reading(tp);
        }

        if let Search::InCopy(last) = &tail.search {
            let from = ready!(self.target.offset_since(now, &copy, last.timestamp));
            let is_last = |it: &Record| it.id == last.id && (it.id.is_some() || it.value == last.value);
            let Some(found) = self.target.read(&copy, from).0.into_iter().find(is_last) else {
                return Poll::Pending;
            };
            tail.search =
                Search::Found(StartOffset { topic, partition: tp.partition, offset: found.offset.0 + 1 });
            self.target.stop_reading(&copy);
        }
        Poll::Ready(())
    }

    /// Is ready once the groups have committed everything that they read of the moved topics.
    fn wait_for_groups(&mut self, now: Now, ends: &Offsets) -> Poll<()> {
        for (name, group) in &self.plan.steps[self.step].groups {
            self.obstacle = Obstacle::Group(name.clone());
            let committed = ready!(self.source.committed(now, name));
            let position = |tp: &TopicPartition| committed.get(tp).map(|it| it.offset);
            let mut own =
                ends.iter().filter(|(tp, _)| group.topics_before.iter().any(|it| it == tp.topic.as_str()));
            let Some((tp, end)) = own.find(|(tp, end)| position(tp) != Some(**end)) else { continue };
            self.source.retry(now);

            // An offset past the end shows that the end came from a leader that had been replaced.
            if position(tp) > Some(*end) {
                // `retry` acts on the last call.
                ready!(self.source.offset(now, tp, LATEST));
                self.source.retry(now);
            }
            return Poll::Pending;
        }
        Poll::Ready(())
    }
}
