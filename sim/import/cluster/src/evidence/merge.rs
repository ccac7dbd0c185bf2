//! Makes one history of all sources. Where they tell the same story, the committed metadata log wins.
//!
//! So a broker's restart that the metadata log should show, but does not, is left out with a note.

use std::mem::discriminant;

use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::format::{counted, listed};

use super::clock;
use super::facts::{Event, Evidence, Fact, Origin, Sign, Stage};
use crate::ImportError;

/// A higher index is taken for damage.
pub(super) const PARTITIONS_MAX: u32 = 100_000;

/// The longest time for which a controller is taken to replay its log after a start.
const REPLAY_MS: i64 = 60_000;
/// The longest time by which a standby is taken to lag behind the active controller.
const LAG_MS: i64 = 3_600_000;
/// The nodes that log one change do so within this time.
const ECHO_MS: i64 = 2_000;

impl Evidence {
    /// Returns the distance of the history's clock from UTC, if it is known.
    pub(super) fn merge(&mut self, origin: &str) -> Result<Option<i64>, ImportError> {
        self.drop_uncommitted(origin)?;
        self.name_topics();
        self.place_unowned();
        self.sort();
        self.mark_replays();
        let zone = clock::align(self);
        self.order();

        self.find_holes(zone.unwrap_or(0));
        self.keep_one_cluster();
        self.find_brokers();
        self.drop_hearsay();
        self.drop_echoes();
        self.find_first_start();
        Ok(zone)
    }

    fn find_holes(&mut self, zone: i64) {
        self.parts.stable_sort();
        let Some(&[_, mut end]) = self.parts.first() else { return };
        for &[first, last] in &self.parts {
            self.holes.extend(end.is_far_from(first).then(|| end.at + zone..first.at + zone));
            end = end.max(last);
        }

        let spans = self
            .holes
            .iter()
            .map(|it| format!("from {} to {}", clock::date_time(it.start), clock::date_time(it.end)));
        let spans = listed(&Vec::from_iter(spans), 3);
        self.notes.extend(
            (!self.holes.is_empty())
                .then(|| format!("the metadata log has a gap {spans}; add the missing segments")),
        );
    }

    /// A failed disk of an unknown node becomes a fault only if no known node could get the blame by mistake.
    fn place_unowned(&mut self) {
        let Some(&failed) = self.unowned.get(&Sign::DirFailed(None)) else { return };
        if self.nodes.is_empty() && self.facts.is_empty() {
            let origin = Origin::Log { writer: Some(1), has_zone: false, is_replayed: false };
            for (&sign, &at) in &self.unowned {
                self.facts.push(Fact { at, origin, is_standing: false, event: Event::Node(1, sign) });
            }
            self.notes
                .insert("assumed that the failed disk is on node 1, since no line has an id".to_owned());
        } else if !self.facts.iter().any(|fact| matches!(fact.event, Event::Node(_, Sign::DirFailed(_)))) {
            self.notes.insert(format!(
                "left out a disk that failed at {}, since its log names no node; add more of that log",
                clock::date_time(failed)
            ));
        }
    }

    /// The configs that are set before any broker serves were given when the cluster was formatted.
    fn find_first_start(&mut self) {
        let is_turn = |fact: &&Fact| {
            matches!(fact.event, Event::Node(_, Sign::Unfenced | Sign::Fenced | Sign::Stopping))
        };
        let Some(&Fact { at, event: Event::Node(_, Sign::Unfenced), .. }) = self.facts.iter().find(is_turn)
        else {
            return;
        };
        let mut earlier = self
            .facts
            .iter()
            .take_while(|fact| fact.at < at)
            .filter(|fact| fact.is_metadata() || !fact.is_standing);
        if earlier.any(|fact| matches!(fact.event, Event::Partition(_)) && fact.at < at - 60_000) {
            return;
        }

        self.formed = at;
        for fact in self.facts.iter_mut().take_while(|fact| fact.at <= at) {
            fact.is_standing |= matches!(fact.event, Event::Config { .. });
        }
    }

    /// Drops the records that only a deposed leader's copy of the log has.
    fn drop_uncommitted(&mut self, origin: &str) -> Result<(), ImportError> {
        let mut times = SortedMap::new();
        let mut is_mixed = false;
        self.facts.retain(|fact| match fact.origin {
            Origin::Metadata { offset, epoch: epoch @ 1.. } if !fact.is_standing => {
                is_mixed |= (*times.entry((offset, epoch)).or_insert(fact.at) - fact.at).abs() > 1_000;
                self.epochs.range(epoch + 1..).next().is_none_or(|(_, start)| offset < *start)
            }
            _ => true,
        });
        match is_mixed {
            true => Err(ImportError::new(
                origin,
                "holds the metadata logs of several clusters; import the files of one",
            )),
            false => Ok(()),
        }
    }

    /// A controller that starts logs old records as if they were new.
    fn mark_replays(&mut self) {
        let mut replays_until = SortedMap::new();
        for fact in &mut self.facts {
            match (&fact.event, fact.origin) {
                (Event::Node(id, Sign::Started(Stage::Controller)), _) => {
                    _ = replays_until.insert(*id, fact.at + REPLAY_MS)
                }
                (Event::Node(id, Sign::Active), _) => _ = replays_until.insert(*id, fact.at),
                (_, Origin::Log { writer: Some(id), is_replayed: true, .. }) => {
                    fact.is_standing = replays_until.get(&id).is_some_and(|until| fact.at <= *until);
                }
                _ => {}
            }
        }
    }

    fn name_topics(&mut self) {
        let mut unknown = SortedSet::new();
        self.facts.retain_mut(|fact| {
            let topic = match &mut fact.event {
                Event::Partition(partition) if partition.index >= PARTITIONS_MAX => return false,
                Event::Partition(partition) => &mut partition.topic,
                Event::Deleted(topic) => topic,
                _ => return true,
            };
            if let Some(id) = topic.strip_prefix('#') {
                let name = self.topic_names.get(id).or(self.mentioned_names.get(id));
                unknown.extend(name.is_none().then(|| id.to_owned()));
                *topic = name.cloned().unwrap_or_else(|| format!("topic-{id}"));
            }
            true
        });

        if !unknown.is_empty() {
            self.notes.insert(format!(
                "named {} by id; for the names, add the metadata log's .checkpoint file or `kafka-topics --describe`",
                counted(unknown.len() as u64, "topic")
            ));
        }
    }

    fn find_brokers(&mut self) {
        let mut brokers = SortedSet::<i32>::new();
        for fact in &self.facts {
            match &fact.event {
                Event::Node(
                    id,
                    Sign::Fenced
                    | Sign::Unfenced
                    | Sign::Stopped
                    | Sign::DirFailed(_)
                    | Sign::Started(Stage::Broker | Stage::BrokerRegistration(_)),
                ) => _ = brokers.insert(*id),
                Event::Node(id, Sign::Stopping) => _ = self.nodes.entry(*id).or_default(),
                Event::Partition(it) => {
                    brokers.extend(
                        [&it.replicas, &it.isr, &it.shrunk_from]
                            .into_iter()
                            .flatten()
                            .flatten()
                            .chain(&it.leader),
                    );
                }
                _ => {}
            }
        }
        for id in brokers.into_iter().filter(|id| *id >= 0) {
            self.node(id).is_broker = true;
        }

        self.has_zookeeper &= self.covered.is_none() && self.supported_level.is_none();
        for node in self.nodes.values_mut() {
            let roles = node.configs.last().and_then(|(_, config)| config.get("process.roles"));
            let has = |role| roles.is_some_and(|roles| roles.contains(role));
            node.is_voter = (node.is_voter || has("controller")) && !self.has_zookeeper;
            node.is_broker |= has("broker") || !node.is_voter;
        }
    }

    /// Drops the lines that repeat the metadata log or each other, and those of a controller that was deposed.
    fn drop_hearsay(&mut self) {
        let mut recorded = Vec::new();
        for fact in self.facts.iter().filter(|fact| fact.is_metadata() && !fact.is_standing) {
            recorded.extend(Some(discriminant(&fact.event)).filter(|kind| !recorded.contains(kind)));
        }

        let mut leader = None;
        let mut deposed = SortedSet::new();
        let mut incarnations = SortedSet::new();
        let mut seen = SortedSet::new();
        let mut facts = std::mem::take(&mut self.facts);
        facts.retain(|fact| {
            let is_covered = matches!(fact.origin, Origin::Log { .. })
                && recorded.contains(&discriminant(&fact.event))
                && [-500, 0, 500].iter().any(|ms| self.is_recorded(fact.at + ms, fact.at + ms));
            let is_first_sign = match fact.event {
                Event::Node(id, _) if fact.is_standing => !seen.contains(&id),
                Event::Node(id, _) => seen.insert(id),
                _ => false,
            };
            match fact.event {
                Event::Node(
                    id,
                    Sign::Started(stage @ (Stage::BrokerRegistration(_) | Stage::ControllerRegistration(_))),
                ) => {
                    !is_covered
                        && (fact.is_metadata() || !fact.is_standing)
                        && incarnations.insert((id, stage))
                }
                // A snapshot adds something only if the history of its broker begins there.
                Event::Node(..) if fact.is_standing => fact.is_metadata() && is_first_sign,
                Event::Node(..) if fact.is_replayed() && is_covered => false,
                Event::Node(_, Sign::Fenced) => {
                    !is_covered && fact.writer().is_none_or(|id| !deposed.contains(&id))
                }
                Event::Node(_, sign) => !is_covered || sign != Sign::Unfenced,
                Event::Elected { node, epoch } if !is_covered => {
                    deposed.extend(leader.map(|(node, _)| node));
                    deposed.remove(&node);
                    let is_new = |(old, old_epoch)| old != node || (1..epoch).contains(&old_epoch);
                    leader.replace((node, epoch)).is_none_or(is_new) && !self.has_zookeeper
                }
                _ => !is_covered || fact.is_standing,
            }
        });
        self.facts = facts;
    }

    /// Every controller replays each change of a registration, and one that was cut off does so late.
    fn drop_echoes(&mut self) {
        let mut changes = SortedMap::<_, Vec<i64>>::new();
        let mut replayed = SortedMap::<_, usize>::new();
        self.facts.retain(|fact| {
            let Event::Node(id, sign @ (Sign::Stopping | Sign::Fenced | Sign::Unfenced | Sign::DirFailed(_))) = fact.event
            else {
                return true;
            };
            let times = changes.entry((id, sign)).or_default();
            if !fact.is_replayed() {
                times.extend(times.last().is_none_or(|last| fact.at - last > ECHO_MS).then_some(fact.at));
                return true;
            }

            let count = replayed.entry((fact.writer(), id, sign)).or_default();
            *count = 1 + times.partition_point(|at| *at < fact.at - LAG_MS).max(*count);
            let is_new = *count > times.len();
            times.extend(is_new.then_some(fact.at));
            is_new
        });
    }
}
