//! Tells a run's faults and the cluster's reactions in plain sentences.

use std::collections::VecDeque;

use trial_node::{NodeId, Span, Time, TraceEvent};
use trial_run_record::FaultSpan;
use trial_run_record::live::{StoryKind, StoryLine};
use trial_sorted::{Sort, SortedSet};
use trial_text::format::{counted, listed};

/// The number of sentences that are kept.
const LINES_MAX: usize = 300;
/// Like events within this time share a sentence.
const TOGETHER: Span = Span::from_secs(2);
/// The number of partitions that a sentence names.
const NAMED_MAX: usize = 3;

/// The cluster's reactions so far, oldest first.
#[derive(Clone, Debug, Default)]
pub struct Story(VecDeque<Sentence>);

#[derive(Clone, Debug)]
struct Sentence {
    at: Time,
    /// The words before the list of partitions.
    words: String,
    partitions: SortedSet<String>,
}

impl Story {
    /// Notes an event on `host`, if a newcomer would care.
    pub fn trace(&mut self, at: Time, host: &str, event: &TraceEvent) {
        let Some(words) = words(host, event) else { return };
        let partition = event.of_partition().map(ToString::to_string);
        let mut recent = self.0.iter_mut().rev().take_while(|sentence| at.since(sentence.at) < TOGETHER);
        match recent.find(|sentence| sentence.words == words) {
            Some(sentence) => sentence.partitions.extend(partition),
            None => self.0.push_back(Sentence { at, words, partitions: partition.into_iter().collect() }),
        }
        // The controller traces a broker's fencing after the elections that it causes.
        let simultaneous = self.0.partition_point(|sentence| sentence.at < at);
        self.0.make_contiguous()[simultaneous..]
            .stable_sort_by_key(|sentence| !sentence.partitions.is_empty());
        if self.0.len() > LINES_MAX {
            self.0.pop_front();
        }
    }

    /// Returns the faults and the reactions, newest first.
    pub fn tell(&self, now: Time, faults: &[FaultSpan]) -> Vec<StoryLine> {
        let mut lines = Vec::new();
        for (number, fault) in (1..).zip(faults) {
            lines.push(StoryLine {
                at_ns: fault.from_ns,
                kind: StoryKind::Fault,
                text: format!("Fault F{number}: {}.", fault.what),
            });
            if fault.from_ns < fault.to_ns && fault.to_ns <= now.0 {
                lines.push(StoryLine {
                    at_ns: fault.to_ns,
                    kind: StoryKind::Heal,
                    text: format!("F{number} is healed ({}).", fault.what),
                });
            }
        }
        lines.extend(self.0.iter().map(|Sentence { at, words, partitions }| {
            let partitions: Vec<_> = partitions.iter().cloned().collect();
            StoryLine {
                at_ns: at.0,
                kind: StoryKind::Reaction,
                text: format!("{words}{}.", listed(&partitions, NAMED_MAX)),
            }
        }));
        lines.stable_sort_by_key(|line| line.at_ns);
        lines.into_iter().rev().take(LINES_MAX).collect()
    }
}

fn words(host: &str, event: &TraceEvent) -> Option<String> {
    use TraceEvent as E;
    let replicas = |isr: &[NodeId]| counted(isr.len() as u64, "replica");

    Some(match event {
        E::BrokerStarted => format!("{host} starts and recovers its logs"),
        E::ShutdownStarted => format!("{host} hands over its partitions to shut down"),
        E::ControllerActivated { .. } => format!("{host} is elected as the active controller"),
        E::QuorumLeaderResigned { .. } => format!("{host} steps down as the active controller"),
        E::ControllerFencedBroker { broker } => {
            format!("The controller fences broker-{broker}: it no longer counts as alive")
        }
        E::ControllerUnfencedBroker { broker } => format!("The controller lets broker-{broker} back in"),
        E::LeaderElected { leader: NodeId::NONE, .. } => "No in-sync replica is left to lead ".to_owned(),
        E::LeaderElected { leader, unclean: true, .. } => {
            format!("broker-{leader} may lack records, but becomes the leader of ")
        }
        E::LeaderElected { leader, .. } => format!("broker-{leader} becomes the leader of "),
        E::IsrShrunk { isr, .. } => format!("The ISR shrinks to {} in ", replicas(isr)),
        E::IsrExpanded { isr, .. } => {
            format!("A follower has caught up, so the ISR grows to {} in ", replicas(isr))
        }
        E::LogTruncated { .. } => format!("{host} drops records that the new leader does not have, in "),
        E::LogDirOffline { directory, .. } => format!("{host} loses its log directory {directory}"),
        E::GroupRebalanced { group, members, .. } => {
            format!("Group {} rebalances to {}", group.as_str(), counted(*members as u64, "member"))
        }
        E::TopicCreated { topic } => format!("Topic {} is created", topic.as_str()),
        E::TopicDeleted { topic } => format!("Topic {} is deleted", topic.as_str()),
        _ => return None,
    })
}
