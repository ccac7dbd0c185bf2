//! Runs the model of one coordinator through a step of its broker, and compares the two.

use trial_broker::{Broker, CoordinatorEvent as Event, GroupShard};
use trial_coordinator::Coordinator;
use trial_coordinator::group::inspect::{
    ConsumerMemberFacts, CoordinatorFacts, GroupFacts, Progress, TimerFacts,
};
use trial_node::view::CoordinatorEntry;
use trial_node::{Node, Now, Time};
use trial_sorted::Sort;
use trial_wire::RequestKind;

use super::News;
use super::difference::first_difference;
use super::model::{Memory, Model, Surroundings, Waiting};
use super::requests::{self, Requests};
use crate::Breaches;

/// No write of a probe or a workload is larger.
const WRITE_BYTES_MAX: usize = 500_000;

/// A loaded coordinator.
#[derive(Clone, Default)]
pub(super) struct Shard {
    facts: CoordinatorFacts,
    waiting: Waiting,
    flush_at: Option<Time>,
}

/// The part of a broker's step that concerns one coordinator.
pub(super) struct Occasion<'a> {
    pub broker: &'a Broker,
    pub now: Now,
    pub partition: i32,
    pub events: &'a [Event],
    pub news: &'a News,
}

impl Shard {
    pub fn deadline(&self) -> Option<Time> {
        self.facts.timers.first().map(|(at, _)| *at).into_iter().chain(self.flush_at).min()
    }
}

/// Returns the coordinator after the step, if it is still loaded.
pub(super) fn follow(
    before: Option<Shard>,
    occasion: &Occasion<'_>,
    requests: &mut Requests,
    memory: &mut Memory,
    out: &mut Breaches,
) -> Option<Shard> {
    let Occasion { broker, partition, events, news, .. } = *occasion;
    if news.deleted.is_empty() && events.iter().all(|event| *event == Event::MetadataChanged) {
        // Any news is an occasion to append the records that have lingered for long enough.
        let has_flushed = broker.group_shard(partition).is_some_and(|loaded| loaded.flush_at.is_none());
        let is_done = |at: &Time| has_flushed && *at <= occasion.now.mono;
        return before.map(|shard| Shard { flush_at: shard.flush_at.filter(|at| !is_done(at)), ..shard });
    }
    for event in events {
        if let Event::Request { call, token, .. } = event {
            requests.reached((token.conn, token.correlation_id), partition, *call);
        }
    }

    let loaded = broker.group_shard(partition);
    let observed = loaded.map(|loaded| loaded.coordinator.facts());
    let was_loaded = before.is_some();
    let mut shard = before.unwrap_or_default();

    let mut breaches = Breaches::new();
    if !was_loaded && !events.contains(&Event::Activated) && events.iter().any(|it| *it != Event::Resigned) {
        breaches.push("it acted before it had loaded its log".to_owned());
    } else if let Some(found) = shard.run_model(occasion, observed.as_ref(), requests, memory) {
        breaches.extend(found);
    } else {
        requests.lose_track(partition);
        shard.waiting.forget(events);
        memory.forget(&shard.facts);
    }

    let after = loaded.zip(observed).map(|(loaded, facts)| {
        breaches.extend(check_log(occasion, &loaded, shard.flush_at, requests));
        breaches.extend(check_shown_states(&loaded, &facts));
        Shard { facts, waiting: shard.waiting, flush_at: loaded.flush_at }
    });
    if let Some(at) = after.as_ref().and_then(Shard::deadline)
        && broker.poll_timeout().is_none_or(|wake| wake > at)
    {
        breaches.push(format!("it has a timer at {at}, but its broker will not wake up by then"));
    }

    let context = |breach| {
        format!("the group coordinator of partition {partition} got {}: {breach}", causes(events, requests))
    };
    out.extend(breaches.into_iter().map(context));
    after
}

impl Shard {
    /// Returns the broken rules, or `None` if the model could not follow.
    fn run_model(
        &mut self,
        occasion: &Occasion<'_>,
        observed: Option<&CoordinatorFacts>,
        requests: &mut Requests,
        memory: &mut Memory,
    ) -> Option<Breaches> {
        let Occasion { broker, now, partition, events, news } = *occasion;
        let surroundings = Surroundings {
            now,
            wall_clock_lead_ms: broker.wall_clock_lead_ms(now),
            config: broker.effective_config(),
            metadata: broker.coordinator_metadata(),
            deleted_topics: &news.deleted,
            place: (partition, broker.group_partition_count()?),
            observed,
        };
        let mut model = Model::new(&mut self.facts, &mut self.waiting, memory, surroundings);
        model.follow(events, |token| {
            requests.get((token.conn, token.correlation_id)).filter(|_| !broker.may_restrict(token))
        })?;

        // Only the metadata at the end of the step is known.
        let outcome = model.finish().filter(|outcome| !(news.has_advanced && outcome.has_decided))?;
        outcome.replies.into_iter().for_each(|reply| requests.expect(reply));

        let mut breaches = outcome.breaches;
        if let Some(observed) = observed.filter(|_| !events.contains(&Event::Resigned)) {
            let was_refused = events.iter().any(|event| matches!(event, Event::Wrote(_, None)));
            breaches.extend(compare(observed, &self.facts, was_refused));
        }
        Some(breaches)
    }
}

/// A refused write hides the assignment that it held, and so the timers that follow from it.
pub(super) fn compare(found: &CoordinatorFacts, due: &CoordinatorFacts, was_refused: bool) -> Option<String> {
    if found == due {
        return None;
    }

    let comparable = |facts: &CoordinatorFacts| {
        let mut facts = facts.clone();
        facts.timers.retain(|(_, timer)| !(was_refused && matches!(timer, TimerFacts::Consumer(..))));
        facts.timers.stable_sort_by(|(_, a), (_, b)| a.cmp(b));
        facts
    };
    let (found, due) = (comparable(found), comparable(due));
    if found.groups == due.groups && found.timers != due.timers {
        let only_in = |a: &CoordinatorFacts, b: &CoordinatorFacts| {
            super::difference::shortened(&Vec::from_iter(a.timers.iter().filter(|it| !b.timers.contains(it))))
        };
        return Some(format!(
            "it has the timers {}, but {} were due",
            only_in(&found, &due),
            only_in(&due, &found)
        ));
    }
    (found != due).then(|| first_difference(&found, &due))
}

/// Checks that monitoring and the other checkers see a KIP-848 group as rebalancing until all its members have settled.
fn check_shown_states(shard: &GroupShard<'_>, facts: &CoordinatorFacts) -> Option<String> {
    let mut breach = None;
    shard.coordinator.entries(&mut |entry| {
        if let CoordinatorEntry::Group { group: id, rebalancing, .. } = entry
            && let Some(GroupFacts::Consumer(group)) = facts.groups.get(id.as_bytes())
        {
            let has_settled = |member: &ConsumerMemberFacts| {
                member.standing.progress == Progress::Stable && member.standing.epoch == group.target_epoch
            };
            // A log that has lost its end can leave the target ahead of the group.
            let has_target = group.epoch <= group.target_epoch || group.members.is_empty();
            if rebalancing == (has_target && group.members.values().all(has_settled)) {
                let shown = if rebalancing { "rebalancing" } else { "stable" };
                breach = Some(format!("it shows {id} as {shown}, which its members are not"));
            }
        }
    });
    breach
}

/// Checks that records reach the log after `group.coordinator.append.linger.ms`, and no sooner without a reason.
fn check_log(
    occasion: &Occasion<'_>,
    shard: &GroupShard<'_>,
    flush_at: Option<Time>,
    requests: &Requests,
) -> Option<String> {
    let Occasion { broker, now, events, .. } = *occasion;
    if shard.diverged {
        return Some("it goes on although its log has lost records".to_owned());
    }
    if let Some(end) = shard.log_end_offset.filter(|end| shard.flush_at.is_none() && *end != shard.applied) {
        return Some(format!("it has applied its log up to {}, but the log ends at {end}", shard.applied));
    }

    let linger = broker.effective_config().group_coordinator_append_linger;
    let has_written = events.iter().any(|event| matches!(event, Event::Wrote(_, Some(_))));
    let due = flush_at.or(has_written.then_some(now.mono + linger));
    let is_late = shard.flush_at.is_some_and(|at| at <= now.mono || at > now.mono + linger);

    // A transaction's records and markers do not linger, and take the waiting ones along.
    let is_plain = events.iter().all(|event| match event {
        Event::Request { token, .. } => {
            let request = requests.get((token.conn, token.correlation_id));
            request.is_some_and(|request| !matches!(*request.body, RequestKind::TxnOffsetCommit(_)))
        }
        Event::Marker(_) | Event::MarkerRefused | Event::Wrote(_, None) => false,
        _ => true,
    });
    let has_room = shard.batch_bytes_max.is_some_and(|max| max >= WRITE_BYTES_MAX);
    let is_early = is_plain && has_room && shard.flush_at.is_none() && due.is_some_and(|at| at > now.mono);

    let runs_timers = events.contains(&Event::Timeout);
    (is_early || (is_late && runs_timers)).then(|| {
        format!(
            "its records linger until {:?}, but with a linger of {linger} until {due:?} was due",
            shard.flush_at
        )
    })
}

/// Names a step's events for a violation.
fn causes(events: &[Event], requests: &Requests) -> String {
    let name = |event: &Event| match event {
        Event::Request { token, .. } => requests
            .get((token.conn, token.correlation_id))
            .map_or("a request".to_owned(), requests::in_words),
        event => format!("{event:?}"),
    };
    Vec::from_iter(events.iter().map(name)).join(", ")
}
