//! The topics and dynamic configs at one moment of the history.

use trial_scenarios::server_properties::Configs;
use trial_sorted::{SortedMap, SortedSet};

use super::facts::{Event, Fact, Owner, PartitionFact};
use super::order::are_close;

/// The records that create a topic follow each other within this time.
const CREATION_MS: i64 = 300;

#[derive(Clone, Default)]
pub(super) struct Partition {
    pub leader: Option<i32>,
    pub isr: Option<Vec<i32>>,
    /// Without those that a reassignment is adding.
    pub replicas: Option<Vec<i32>>,
    /// The replicas once a reassignment is over.
    pub target: Option<Vec<i32>>,
    /// The last leader, also while there is none.
    pub last_leader: Option<i32>,
    /// The brokers that were seen with a replica.
    pub holders: Vec<i32>,
}

#[derive(Default)]
pub(super) struct State {
    pub topics: SortedMap<String, SortedMap<u32, Partition>>,
    pub configs: SortedMap<Owner, Configs>,
    created: SortedMap<String, i64>,
}

impl Partition {
    fn apply(&mut self, fact: &PartitionFact) {
        self.leader = fact.leader.or(self.leader);
        self.last_leader = self.leader.filter(|id| *id >= 0).or(self.last_leader);
        self.isr = fact.isr.clone().or(self.isr.take());
        if let Some(replicas) = &fact.replicas {
            let without =
                |some: &[i32]| Some(replicas.iter().copied().filter(|id| !some.contains(id)).collect());
            self.replicas = without(&fact.adding);
            self.target = without(&fact.removing);
        }
        self.add_holders(fact);
    }

    fn add_holders(&mut self, fact: &PartitionFact) {
        for id in fact.leader.iter().chain(fact.shrunk_from.iter().chain(&fact.isr).flatten()) {
            if *id >= 0 && !self.holders.contains(id) {
                self.holders.push(*id);
            }
        }
    }
}

impl State {
    /// Returns the state at `from`. Later facts fill its gaps, and topics that are created by `until` count too.
    pub fn at(facts: &[Fact], from: i64, until: i64) -> State {
        let (earlier, later) = facts.split_at(facts.partition_point(|fact| fact.at < from));
        let mut state = State::default();
        for fact in earlier {
            state.apply(fact);
        }

        let mut changed = SortedSet::new();
        let mut closed = SortedSet::new();
        let mut added = SortedSet::new();
        for fact in later {
            state.follow_creation(fact);
            match &fact.event {
                Event::Created(topic) if !fact.is_standing && fact.at > until => _ = closed.insert(topic),
                Event::Deleted(topic) if !fact.is_standing => _ = closed.insert(topic),
                Event::Created(_) => state.apply(fact),
                Event::Config { owner: Owner::Topic(topic), .. } if closed.contains(topic) => {}
                Event::Config { owner, name, value } => {
                    let is_first = changed.insert((owner, name));
                    if let Some(value) = value.as_ref().filter(|_| is_first && state.is_setup(fact)) {
                        state
                            .configs
                            .entry(owner.clone())
                            .or_default()
                            .entry(name.clone())
                            .or_insert(value.clone());
                    }
                }
                Event::Partition(it) if it.is_new && !state.is_setup(fact) => {
                    _ = added.insert((&it.topic, it.index))
                }
                Event::Partition(it)
                    if !closed.contains(&it.topic) && !added.contains(&(&it.topic, it.index)) =>
                {
                    let partition = state.partition(it);
                    let mut then = Partition::default();
                    then.apply(it);
                    partition.replicas = partition.replicas.take().or(then.replicas);
                    partition.add_holders(it);
                }
                _ => {}
            }
        }
        state
    }

    /// Returns true if a fact describes a topic or creates it, as opposed to changing it.
    pub fn is_setup(&self, fact: &Fact) -> bool {
        let topic = match &fact.event {
            Event::Config { owner: Owner::Topic(topic), .. } => topic,
            Event::Partition(it) => &it.topic,
            _ => return fact.is_standing,
        };
        let is_of_creation = |at: &i64| match fact.is_replayed() {
            true => are_close(fact.at, *at, CREATION_MS),
            false => fact.at - at < CREATION_MS,
        };
        fact.is_standing || self.created.get(topic).is_some_and(is_of_creation)
    }

    /// A controller can take seconds to log the partitions of a large topic.
    fn follow_creation(&mut self, fact: &Fact) {
        if let Event::Partition(it) = &fact.event
            && it.is_new
            && let Some(last) =
                self.created.get_mut(&it.topic).filter(|last| are_close(fact.at, **last, CREATION_MS))
        {
            *last = fact.at;
        }
    }

    pub fn partition(&mut self, fact: &PartitionFact) -> &mut Partition {
        self.topics.entry(fact.topic.clone()).or_default().entry(fact.index).or_default()
    }

    pub fn config(&self, owner: &Owner, name: &str) -> Option<&String> {
        self.configs.get(owner)?.get(name)
    }

    pub fn apply(&mut self, fact: &Fact) {
        self.follow_creation(fact);

        // A server also logs old states, which must not replace newer ones.
        let may_be_stale = fact.is_standing && !fact.is_metadata();
        match &fact.event {
            Event::Partition(it) if may_be_stale && self.partition(it).replicas.is_some() => {}
            Event::Partition(it) => self.partition(it).apply(it),
            Event::Created(topic) => _ = self.created.insert(topic.clone(), fact.at),
            Event::Deleted(topic) => {
                self.topics.remove(topic);
                self.configs.remove(&Owner::Topic(topic.clone()));
            }
            Event::Config { owner, name, value } => {
                let configs = self.configs.entry(owner.clone()).or_default();
                configs.remove(name);
                configs.extend(value.clone().map(|value| (name.clone(), value)));
            }
            _ => {}
        }
    }
}
