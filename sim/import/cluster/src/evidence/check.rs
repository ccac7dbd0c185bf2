//! Refuses a history that no cluster can have had. Gaps and late lines are normal, and never count.
//!
//! These are contradictions: a broker has two topics of one name, an id has two names, a partition has two leaders in
//! one epoch, or a leader or a member of the ISR is no replica. A partition that has a leader more than 2 s before the
//! controller adds it shows that the clocks differ. The import then exits with 2.

use trial_sorted::{SortedMap, SortedSet};

use super::clock::{date_time, length};
use super::facts::{Event, Evidence, Fact, UNDATED};
use super::skew::Skew;
use super::state::State;
use super::window::{CALM_MS, Window};

const ONE_CLUSTER: &str = "import the unchanged logs of one cluster";
const CLOCKS: &str =
    "so the logs' clocks differ; add the metadata log, or import the controllers' logs alone";

/// Returns the first contradiction, with its fix. Those of a moment count only near the window.
pub(super) fn contradiction(evidence: &Evidence, window: Option<Window>) -> Option<String> {
    let is_near = |at: i64| window.is_none_or(|it| (it.from - CALM_MS..=it.observed_until).contains(&at));
    let matters = |fact: &Fact| fact.at == UNDATED || is_near(fact.at);
    let near = Vec::from_iter(evidence.facts.iter().filter(|fact| matters(fact)));
    mixed_topics(&evidence.facts)
        .or_else(|| near.iter().copied().find_map(stranger))
        .or_else(|| two_leaders(&near))
        .or_else(|| use_before_creation(&evidence.facts, &matters))
        .or_else(|| evidence.skews.iter().find(|it| is_near(it.started) || is_near(it.decided)).map(skewed))
}

fn skewed(skew: &Skew) -> String {
    let Skew { broker, controller, started, decided } = *skew;
    format!(
        "at {}, controller {controller} admits broker {broker} {}, by {}, {CLOCKS}",
        date_time(decided),
        if decided > started { "later than it serves" } else { "earlier than it starts" },
        length(decided - started)
    )
}

/// A topic keeps its name, and a broker never returns to a topic that another of that name has replaced.
fn mixed_topics(facts: &[Fact]) -> Option<String> {
    let mut names = SortedMap::new();
    let mut current = SortedMap::new();
    let mut replaced = SortedSet::new();
    facts.iter().find_map(|fact| {
        let change = fact.partition()?;
        let topic = &change.topic;
        let id = change.topic_id?;
        if let Some(other) = names.insert(id, topic).filter(|other| *other != topic) {
            return Some(format!("the topics {other} and {topic} have the same id; {ONE_CLUSTER}"));
        }

        let broker = fact.writer().filter(|_| !fact.is_replayed() && !fact.is_standing)?;
        replaced
            .extend(current.insert((broker, topic), id).filter(|old| *old != id).map(|old| (broker, old)));
        replaced.contains(&(broker, id)).then(|| {
            format!("at {}, broker {broker} has two topics named {topic}; {ONE_CLUSTER}", date_time(fact.at))
        })
    })
}

/// Finds a leader or a member of an ISR that is no replica.
fn stranger(fact: &Fact) -> Option<String> {
    let change = fact.partition()?;
    let replicas = change.replicas.as_ref().filter(|all| !all.is_empty())?;
    let mut members = change.leader.iter().chain(change.isr.iter().flatten());
    let id = members.find(|id| **id >= 0 && !replicas.contains(id))?;
    Some(format!(
        "a line has broker {id} as the leader or in the ISR of {}-{}, whose replicas are {replicas:?}; \
         add that line whole, or remove it",
        change.topic, change.index
    ))
}

fn two_leaders(facts: &[&Fact]) -> Option<String> {
    let mut leaders = SortedMap::new();
    facts.iter().find_map(|fact| {
        let change = fact.partition()?;
        let leader = change.leader?;
        let epoch = change.epoch?;
        let other =
            leaders.insert((change.topic_id?, change.index, epoch), leader).filter(|it| *it != leader)?;
        Some(format!(
            "brokers {other} and {leader} both lead {}-{} in partition epoch {epoch}; {ONE_CLUSTER}",
            change.topic, change.index
        ))
    })
}

/// Only the active controller counts, since a standby can replay a record at any later time.
fn use_before_creation(facts: &[Fact], matters: &dyn Fn(&Fact) -> bool) -> Option<String> {
    let mut state = State::default();
    let mut active = None;
    for fact in facts {
        match &fact.event {
            Event::Elected { node, .. } => active = Some(*node),
            Event::Partition(it)
                if it.is_new && active.is_some() && fact.writer() == active && !state.is_setup(fact) =>
            {
                let before = state.partition(it);
                if before.leader.is_some() && before.replicas.is_none() && matters(fact) {
                    return Some(format!(
                        "{}-{} has a leader before the controller adds it at {}, {CLOCKS}",
                        it.topic,
                        it.index,
                        date_time(fact.at)
                    ));
                }
            }
            _ => {}
        }
        state.apply(fact);
    }
    None
}
