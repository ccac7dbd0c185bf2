//! Follows the metadata through the history, and sorts its changes into operators' steps and the cluster's responses.
//!
//! Config changes, reassignments, added partitions, deleted topics and unclean elections by hand become `[[admin]]`
//! steps. Quotas and changes to a single broker's configs get only a note. Fencings, leaders and ISRs become
//! `[[observed]]` entries, with which the run compares itself.

use trial_sorted::{SortedMap, SortedSet};

use super::lag::{End, Shrink};
use super::{HEARTBEAT_MS, Outcome, SETTLED_MS, Step, Story, TICK_MS};
use crate::evidence::facts::{Event, Evidence, Fact, Owner, PartitionFact, Sign, Stage, UNDATED};
use crate::evidence::order::are_close;
use crate::evidence::state::{Partition, State};

const UNCLEAN: &str = "unclean.leader.election.enable";

/// The elections that a broker causes by coming or going are written together with that change.
const TURN_MS: i64 = 300;
/// Preferred elections that are this close belong to one round, and share a note.
const ROUND_MS: i64 = 5_000;

/// The changes that the search for faults needs.
#[derive(Default)]
pub(super) struct Changes {
    pub shrinks: Vec<Shrink>,
    /// The brokers that were unregistered with no replica and no vote, each with the time.
    pub retired: SortedSet<(i32, i64)>,
    /// The starts without partitions of brokers that had been in an ISR, by broker and time.
    pub emptied: SortedSet<(i32, i64)>,
    /// The fencings that moved no leader, by broker and time.
    pub idle_fences: SortedSet<(i32, i64)>,
}

struct Follower<'a> {
    evidence: &'a Evidence,
    story: &'a mut Story,
    state: State,
    changes: Changes,
    /// The shrinks whose follower is still out, by partition and follower.
    lagging: SortedMap<(&'a str, u32, i32), usize>,
    /// The times at which a broker came or went.
    turns: Vec<i64>,
    /// The times at which a broker lost the lead of a partition.
    deposed: SortedSet<(i32, i64)>,
    elected: Option<i64>,
    /// For each broker, the time since which it has been in some ISR with its present disks.
    in_sync: SortedMap<i32, i64>,
    /// The start of each node's last process.
    launched: SortedMap<i32, i64>,
    /// The topics whose configs the evidence has.
    known_topics: SortedSet<&'a String>,
    unclean_later: SortedSet<&'a String>,
}

pub(super) fn follow(evidence: &Evidence, story: &mut Story) -> Changes {
    let is_turn = |fact: &&Fact| {
        matches!(
            fact.event,
            Event::Node(
                _,
                Sign::Fenced | Sign::Unfenced | Sign::Stopping | Sign::Started(_) | Sign::DirFailed(_)
            )
        )
    };
    let mut follower = Follower {
        evidence,
        story,
        state: State::default(),
        changes: Changes::default(),
        lagging: SortedMap::new(),
        turns: evidence.facts.iter().filter(is_turn).map(|fact| fact.at).collect(),
        deposed: SortedSet::new(),
        elected: None,
        in_sync: SortedMap::new(),
        launched: SortedMap::new(),
        known_topics: evidence.described.keys().chain(evidence.topic_names.values()).collect(),
        unclean_later: described_as_unclean(evidence),
    };

    let mut fenced = SortedMap::new();
    let mut deleted = SortedSet::new();
    for fact in evidence.facts.iter().take_while(|fact| fact.at != UNDATED) {
        let at = fact.at;
        let Follower { story, state, .. } = &mut follower;
        match &fact.event {
            // The evidence may lack the unfencing between two fencings.
            Event::Node(id, Sign::Fenced)
                if fenced
                    .insert(*id, at)
                    .is_none_or(|last| at - last > SETTLED_MS && !evidence.is_recorded(last, at)) =>
            {
                story.outcomes.push((at, Outcome::Fenced(*id)));
                follower.changes.idle_fences.extend(fact.is_metadata().then_some((*id, at)));
            }
            _ if state.is_setup(fact) => {}
            Event::Node(id, Sign::Unfenced) if fenced.remove(id).is_some() => {
                story.outcomes.push((at, Outcome::Unfenced(*id)))
            }
            Event::Node(id, Sign::Unregistered) => follower.unregister(at, *id),
            Event::Node(id, Sign::Started(Stage::Process | Stage::Broker | Stage::BrokerRegistration(_))) => {
                follower.close_shrinks(at, &|_, shrink| shrink.involves(*id))
            }
            Event::Elected { node: id, .. } => {
                story.outcomes.extend((at > evidence.formed).then_some((at, Outcome::Controller(*id))));
                follower.elected = Some(at);
            }
            Event::Deleted(topic) if deleted.insert(topic) => {
                story.steps.push((at, Step::Delete(topic.clone())));
                follower.close_shrinks(at, &|name, _| name == topic);
            }
            Event::Created(topic) if deleted.remove(topic) => {
                story.steps.push((at, Step::Recreate(topic.clone())))
            }
            Event::Config { owner, name, value } if state.config(owner, name) != value.as_ref() => {
                story.steps.push((
                    at,
                    Step::Config { owner: owner.clone(), name: name.clone(), value: value.clone() },
                ));
            }
            Event::Partition(change) => follower.partition(fact, change),
            _ => {}
        }
        follower.follow_disks(fact);
        follower.state.apply(fact);
    }

    let Follower { mut changes, deposed, .. } = follower;
    changes
        .idle_fences
        .retain(|(id, at)| deposed.range((*id, at - TICK_MS)..(*id, at + TICK_MS)).next().is_none());
    changes
}

/// Lists the topics that `kafka-topics --describe` shows with unclean elections.
fn described_as_unclean(evidence: &Evidence) -> SortedSet<&String> {
    let described = evidence.facts.iter().rev().take_while(|fact| fact.at == UNDATED);
    SortedSet::from_iter(described.filter_map(|fact| match &fact.event {
        Event::Config { owner: Owner::Topic(topic), name, value: Some(value) } => {
            (name == UNCLEAN && value == "true").then_some(topic)
        }
        _ => None,
    }))
}

impl<'a> Follower<'a> {
    fn follow_disks(&mut self, fact: &Fact) {
        match fact.event {
            Event::Partition(ref change) => {
                for id in change.isr.iter().flatten() {
                    self.in_sync.entry(*id).or_insert(fact.at);
                }
            }
            Event::Node(id, Sign::Started(Stage::Process)) => _ = self.launched.insert(id, fact.at),
            Event::Node(id, Sign::Empty) => {
                let start = self.launched.remove(&id).unwrap_or(fact.at);
                if self.in_sync.remove(&id).is_some_and(|since| since < start) && self.has_replicas(id) {
                    self.changes.emptied.insert((id, fact.at));
                }
            }
            _ => {}
        }
    }

    fn has_replicas(&self, id: i32) -> bool {
        let mut partitions = self.state.topics.values().flat_map(SortedMap::values);
        partitions.any(|it| it.replicas.as_ref().is_some_and(|all| all.contains(&id)))
    }

    fn unregister(&mut self, at: i64, id: i32) {
        self.story.steps.push((at, Step::Unregister(id)));
        self.close_shrinks(at, &|_, shrink| shrink.involves(id));

        let is_needed =
            self.has_replicas(id) || self.evidence.nodes.get(&id).is_some_and(|node| node.is_voter);
        self.changes.retired.extend((!is_needed).then_some((id, at)));
    }

    /// Ends the open shrinks that `is_moot` picks, given their topic.
    fn close_shrinks(&mut self, at: i64, is_moot: &dyn Fn(&str, &Shrink) -> bool) {
        self.lagging.retain(|(topic, ..), index| {
            let shrink = &mut self.changes.shrinks[*index];
            shrink.end = is_moot(topic, shrink).then_some(End::Moot(at));
            shrink.end.is_none()
        });
    }

    fn partition(&mut self, fact: &Fact, change: &'a PartitionFact) {
        let at = fact.at;
        let topic = change.topic.clone();
        let index = change.index;
        let before = self.state.partition(change).clone();
        if change.is_new {
            return self
                .story
                .steps
                .extend(before.replicas.is_none().then_some((at, Step::Grow { topic, total: index + 1 })));
        }

        if let Some(all) = &change.replicas {
            let replicas = Vec::from_iter(all.iter().copied().filter(|id| !change.removing.contains(id)));
            if before.target.as_ref().map_or(!change.adding.is_empty(), |target| *target != replicas) {
                self.story.steps.push((at, Step::Reassign { topic: topic.clone(), index, replicas }));
            }
        }
        self.follow_isr(fact, change, &before);
        if change.is_unclean_move {
            let what = format!(
                "the controller logged an UNCLEAN election in {topic}-{index}; it is left out, since the replicas changed too, as at the end of a reassignment"
            );
            self.story.remark(at, &what);
        }

        // A line of a log repeats what has not changed.
        let leader = change
            .leader
            .filter(|new| before.leader.map_or(fact.is_metadata() || change.is_unclean, |old| old != *new));
        let old_isr = change.shrunk_from.as_ref().or(before.isr.as_ref());
        let differs =
            |old: &Vec<i32>, new: &Vec<i32>| old.len() != new.len() || new.iter().any(|id| !old.contains(id));
        let isr = change.isr.clone().filter(|new| {
            old_isr.map_or(fact.is_metadata(), |old| differs(old, new)) && before.isr.as_ref() != Some(new)
        });
        self.deposed.extend(leader.and(before.leader).map(|old| (old, at)));

        let is_unclean = change.is_unclean && leader.is_some() && leader != before.last_leader;
        // Only the ELR empties an ISR. The history may begin after its last leader was gone.
        let may_be_last = before.last_leader.is_none() && before.isr.as_ref().is_some_and(Vec::is_empty);
        if is_unclean && !change.was_eligible && !may_be_last {
            self.unclean_election(at, change);
        }
        let preferred = before.replicas.as_ref().and_then(|replicas| replicas.first().copied());
        let is_rebalance = leader.is_some()
            && leader == preferred
            && isr.is_none()
            && before.leader != Some(-1)
            && fact.is_metadata();
        if is_rebalance && !self.is_turn(at) && !self.preferred_election(at, change) {
            return;
        }
        if leader.is_some() || isr.is_some() {
            self.story.outcomes.push((at, Outcome::Partition { topic, index, leader, isr, is_unclean }));
        }
    }

    fn follow_isr(&mut self, fact: &Fact, change: &'a PartitionFact, before: &Partition) {
        let is_removed = |id: &&i32| change.replicas.as_ref().is_some_and(|all| !all.contains(id));
        for follower in before.holders.iter().filter(is_removed) {
            if let Some(shrink) = self.lagging.remove(&(change.topic.as_str(), change.index, *follower)) {
                self.changes.shrinks[shrink].end = Some(End::Moot(fact.at));
            }
        }

        let Some(isr) = &change.isr else { return };
        for follower in isr {
            if let Some(shrink) = self.lagging.remove(&(change.topic.as_str(), change.index, *follower)) {
                self.changes.shrinks[shrink].end = Some(End::Rejoined(fact.at));
            }
        }

        let is_by_leader = fact.is_metadata()
            && change.replicas.is_none()
            && change.leader.is_none_or(|id| Some(id) == before.leader);
        let old = change.shrunk_from.as_ref().or(before.isr.as_ref().filter(|_| is_by_leader));
        let Some(leader) = change.leader.or(before.leader).filter(|id| isr.contains(id)) else { return };
        for &follower in old.into_iter().flatten().filter(|id| !isr.contains(id)) {
            self.lagging.entry((&change.topic, change.index, follower)).or_insert_with(|| {
                self.changes.shrinks.push(Shrink { at: fact.at, leader, follower, end: None });
                self.changes.shrinks.len() - 1
            });
        }
    }

    fn is_turn(&self, at: i64) -> bool {
        let (earlier, later) = self.turns.split_at(self.turns.partition_point(|turn| *turn < at));
        earlier.last().into_iter().chain(later.first()).any(|turn| are_close(*turn, at, TURN_MS))
    }

    fn unclean_election(&mut self, at: i64, change: &PartitionFact) {
        let topic = change.topic.clone();
        let dynamic = self
            .state
            .config(&Owner::Topic(topic.clone()), UNCLEAN)
            .or(self.state.config(&Owner::Cluster, UNCLEAN));
        let setting = dynamic.or(self.evidence.setting(UNCLEAN));
        if setting.is_some_and(|value| value == "true") {
            return;
        }

        // A topic whose configs the evidence lacks can override the brokers' value.
        let is_known = dynamic.is_some() || self.known_topics.contains(&&topic);
        let is_on_later = self.unclean_later.contains(&&topic);
        if !self.is_turn(at) {
            self.story.steps.push((at, Step::ElectUnclean { topic, index: change.index }));
        } else if setting.is_some() && is_known && !is_on_later {
            let what = format!(
                "{topic}-{} had an unclean election although {UNCLEAN} is false; the run has none",
                change.index
            );
            self.story.remark(at, &what);
        } else {
            self.story.unclean_topics.insert(topic);
        }
    }

    /// Returns true if the controller's own timer cannot have caused the election.
    fn preferred_election(&mut self, at: i64, change: &PartitionFact) -> bool {
        let period = 1_000 * self.evidence.number("leader.imbalance.check.interval.seconds", 300);
        let is_by_hand = match self.evidence.setting("auto.leader.rebalance.enable").map(String::as_str) {
            Some("false") => true,
            Some(_) => self.elected.is_some_and(|elected| at - elected < period - HEARTBEAT_MS),
            None => false,
        };

        if is_by_hand {
            self.story
                .steps
                .push((at, Step::ElectPreferred { topic: change.topic.clone(), index: change.index }));
        } else if self.story.remarks.last().is_none_or(|(last, _)| at - last > ROUND_MS) {
            self.story.remark(at, "preferred leaders were elected, by a timer or by hand; transfer_leadership would repeat that");
        }
        is_by_hand
    }
}
