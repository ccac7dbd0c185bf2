//! Explains changes of a partition's ISR and leader.

use trial_node::{LeaderEpoch, Span, Time};

use super::facts::{before, pick};
use super::inquiry::Inquiry;
use crate::describe::when;
use crate::{Assignment, Event, Fact, FaultEffect, HostIndex, PartitionIndex};

impl Inquiry<'_> {
    /// Explains why the replicas that an ISR lacks at `at` are missing.
    pub(super) fn missing_from_isr(&mut self, partition: PartitionIndex, assignment: &Assignment, at: Time) {
        for replica in assignment.replicas.iter().filter(|replica| !assignment.isr.contains(replica)) {
            self.left_isr(partition, *replica, at);
        }
    }

    /// Explains the last time up to `until` that a broker left the ISR.
    pub(super) fn left_isr(&mut self, partition: PartitionIndex, broker: HostIndex, until: Time) {
        let name = self.roster.host(broker);
        let tp = self.roster.partition(partition);
        let history = self.facts.assignments(partition, until);
        let change = history
            .array_windows()
            .rfind(|[(_, old), (_, new)]| old.isr.contains(&broker) && !new.isr.contains(&broker));
        let Some([(_, old), (event, new)]) = change else {
            let leader = history.last().and_then(|(_, it)| it.leader).unwrap_or(broker);
            let cause = self.obstacle(broker, leader, until, until);
            return self.because(
                until,
                &format!("{name} had not joined the ISR of {tp} by {}", when(until)),
                cause,
            );
        };

        let role = if old.leader == Some(broker) { "stopped leading" } else { "left the ISR of" };
        self.departure(
            partition,
            broker,
            (old, new),
            event.at,
            &format!("{name} {role} {tp} at {}", when(event.at)),
        );
    }

    /// Explains a leader's wait at `at` for a follower outside the ISR, in `partition` or in one that shares its
    /// producers' connections.
    pub(super) fn catching_up(&mut self, partition: PartitionIndex, leader: HostIndex, at: Time) {
        const LAG_MAX: &str = "replica.lag.time.max.ms";
        let facts = self.facts;
        let roster = self.roster;
        let topic = &roster.entry(partition).topic;
        let siblings = roster.all_partitions().into_iter().filter(|it| roster.entry(*it).topic == *topic);
        let mut candidates = [partition].into_iter().chain(siblings);
        let Some((held, (follower, back))) =
            candidates.find_map(|it| Some((it, self.awaited_follower(it, leader, at)?)))
        else {
            return;
        };

        let name = roster.host(follower);
        let tp = roster.partition(held);
        let limit = facts.number(held, LAG_MAX, at);
        self.left_isr(held, follower, at);
        self.say(
            back,
            format!(
                "{name} was back at {}. It had been caught up within {LAG_MAX}={limit}, so the high watermark of {tp} \
                 waited for it, although it was not in the ISR",
                when(back)
            ),
        );
        if held != partition {
            let own = roster.partition(partition);
            self.say(
                back,
                format!(
                    "writes to {own} may have queued behind those to {tp} on a connection to {}",
                    roster.host(leader)
                ),
            );
        }

        self.reason(format!(
            "{} waited for {name} to catch up in {tp} when it came back at {}",
            roster.host(leader),
            when(back)
        ));
        if let Some(bandwidth) = roster.settings.get("network.bandwidth") {
            self.blame(format!("network.bandwidth={bandwidth}"), "limited how fast it could");
        }
    }

    /// Finds a follower outside the ISR that alone can have held the high watermark, and the time of its return.
    fn awaited_follower(
        &self,
        partition: PartitionIndex,
        leader: HostIndex,
        at: Time,
    ) -> Option<(HostIndex, Time)> {
        let facts = self.facts;
        let (_, assignment) =
            facts.assignments(partition, at).pop().filter(|(_, it)| it.leader == Some(leader))?;
        let minimum = facts.number(partition, "min.insync.replicas", at);
        let watermark = facts.log_at(partition, leader, at)?.1.high_watermark;
        let is_past =
            |host, at| facts.log_at(partition, host, at).is_some_and(|(_, log)| log.end > watermark);
        if (assignment.isr.len() as u64) < minimum
            || !assignment.isr.iter().all(|it| is_past(*it, before(at, super::MOMENT)))
        {
            return None;
        }

        let outside = assignment.replicas.iter().copied().filter(|it| !assignment.isr.contains(it));
        let mut behind = outside.filter(|it| facts.fencing(*it, at).is_none() && !is_past(*it, at));
        let follower = behind.next()?;
        Some((follower, facts.rare(at).rfind(|event| event.fact == Fact::Unfenced(follower))?.at))
    }

    /// Explains the last time up to `until` that a partition lost its leader.
    pub(super) fn leader_left(&mut self, partition: PartitionIndex, until: Time) {
        let history = self.facts.assignments(partition, until);
        let change = history
            .array_windows()
            .rfind(|[(_, old), (_, new)]| old.leader.is_some() && old.leader != new.leader);
        let Some([(_, old @ Assignment { leader: Some(broker), .. }), (event, new)]) = change else { return };

        let name = self.roster.host(*broker);
        let tp = self.roster.partition(partition);
        let at = event.at;
        let effect = format!("{name} stopped leading {tp} at {}", when(at));
        if new.leader.is_some() && new.isr.contains(broker) {
            return self
                .say(at, format!("{effect}, when the controller moved the leadership within the ISR"));
        }
        self.departure(partition, *broker, (old, new), at, &effect);
    }

    /// Finds the fault within the timeout that ended with a broker's removal at `at`.
    fn departure(
        &mut self,
        partition: PartitionIndex,
        broker: HostIndex,
        (old, new): (&Assignment, &Assignment),
        at: Time,
        effect: &str,
    ) {
        let facts = self.facts;
        let timeout = |name| Span::from_millis(1).times(facts.number(partition, name, at));
        if !new.replicas.contains(&broker) {
            self.say(at, format!("{effect}, because a reassignment removed its replica"));
        } else if let Some(fenced) = facts.fencing(broker, at) {
            self.silence(broker, fenced, timeout("broker.session.timeout.ms"), (at, effect));
        } else {
            // A leader looks for laggards every half of this timeout.
            let behind_since = before(at, Span(timeout("replica.lag.time.max.ms").0 / 2).times(3));
            let cause = self.obstacle_between(broker, old.leader.unwrap_or(broker), behind_since, at);
            self.because(at, effect, cause);
        }
    }

    /// Explains the effect of a fencing by what kept the broker's heartbeats from counting.
    fn silence(&mut self, broker: HostIndex, fenced: &Event, session: Span, (at, effect): (Time, &str)) {
        let facts = self.facts;
        let last_heartbeat = before(fenced.at, session);
        // A new process cannot keep its predecessor's session alive, however soon it starts.
        let in_session = facts.rare(fenced.at).rev().take_while(|event| event.fact != Fact::Unfenced(broker));
        let own = in_session.filter(|event| event.host == broker);
        let stopped = pick!(own, Fact::Process(it) if it.is_down() => ()).last().map(|(event, ())| event.at);

        let earlier = stopped.filter(|stopped| *stopped < last_heartbeat);
        let cause = earlier
            .and_then(|stopped| self.obstacle(broker, broker, stopped, stopped))
            .or_else(|| self.obstacle_between(broker, fenced.host, last_heartbeat, fenced.at))
            .or_else(|| self.lost_controller(broker, fenced, session));

        let whom = if stopped.is_some() && !facts.is_down(broker, fenced.at) {
            "its previous process"
        } else {
            "it"
        };
        self.because(at, &format!("{effect}, when the controller fenced {whom}"), cause);
    }

    /// Finds the fault that ended the previous controller's term, if a broker never reached the new one.
    fn lost_controller(&mut self, broker: HostIndex, fenced: &Event, session: Span) -> Option<String> {
        let facts = self.facts;
        let mut terms = pick!(facts.rare(fenced.at).rev(), Fact::Controls(Some(_)) => ());
        let (current, ()) = terms.next()?;
        let (previous, ()) = terms.next()?;

        // A new controller grants every broker a whole session, and looks for expired ones only now and then.
        if fenced.at.since(current.at) > session.times(2) {
            return None;
        }
        self.obstacle_between(broker, previous.host, before(current.at, session), current.at)
    }

    /// Describes how the host of `leads` came to lead in `epoch`. Returns true if the election was unclean.
    pub(super) fn election(&mut self, partition: PartitionIndex, leads: &Event, epoch: LeaderEpoch) -> bool {
        const UNCLEAN: &str = "unclean.leader.election.enable";
        let facts = self.facts;
        let at = leads.at;
        let name = self.roster.host(leads.host);
        self.leader_left(partition, at);

        let began = format!("at {}, {}", when(at), self.roster.describe(leads));
        if !facts.rare(at).any(|event| event.fact == Fact::UncleanElection(partition, epoch)) {
            self.say(at, began);
            return false;
        }

        let mut earlier = facts.assignments(partition, at);
        earlier.retain(|(_, it)| it.epoch < epoch);
        let previous = earlier.iter().rev().find_map(|(_, it)| it.leader);
        let is_allowed =
            facts.config(partition, UNCLEAN, at).is_some_and(|it| it.eq_ignore_ascii_case("true"));
        let was_requested = self.was_requested(trial_wire::ApiKey::ElectLeaders, at);
        // Brokers that are fenced together hand the leadership on within one commit, which the recording cannot see.
        let had_no_candidate = earlier.last().is_some_and(|(_, it)| it.isr.is_empty() && it.elr.is_empty());

        if previous == Some(leads.host) || (had_no_candidate && !is_allowed && !was_requested) {
            self.say(at, format!("{began}, as its last known leader; no replica was known to be complete"));
        } else if is_allowed {
            self.say(at, format!("{began}. It was not in the ISR, which {UNCLEAN}=true allows"));
            self.blame(format!("{UNCLEAN}=true"), &format!("let the out-of-sync {name} lead"));
        } else {
            self.say(at, format!("{began}. It was not in the ISR, although {UNCLEAN} is false"));
            if was_requested {
                self.reason(format!(
                    "a client asked for an election (ElectLeaders) and the out-of-sync {name} won it"
                ));
            } else {
                self.dead_end(at, "no client had asked for an unclean election");
            }
        }
        true
    }

    fn was_requested(&self, api: trial_wire::ApiKey, until: Time) -> bool {
        self.facts
            .during(Time::ZERO, until)
            .any(|event| matches!(event.fact, Fact::Sent(call) if call.api == api as i16))
    }

    /// Explains why the quorum has no leader at `at`. Returns false if it has one.
    pub(super) fn no_quorum(&mut self, at: Time) -> bool {
        let roster = self.roster;
        let latest =
            |host| self.facts.rare(at).rfind(|it| it.host == host && matches!(it.fact, Fact::Controls(_)));
        let roles: Vec<&Event> = roster.servers().filter_map(latest).collect();
        if roles.iter().any(|event| event.fact != Fact::Controls(None)) {
            return false;
        }

        let since = roles.iter().map(|event| event.at).max().unwrap_or_default();
        let cause = self.cite(&|it| {
            let voters = || roster.servers().filter(|host| roster.hosts[host.0 as usize].is_voter);
            let hits_voters = || voters().any(|a| voters().any(|b| it.hits(a, b)));
            it.effect <= FaultEffect::Slows && it.overlaps(since, at) && hits_voters()
        });
        let mut voters = roster.servers().filter(|host| roster.hosts[host.0 as usize].is_voter);
        let cause = cause.or_else(|| voters.find_map(|host| self.breakdown(host, at)));
        self.because(at, &format!("from {}, there was no controller to elect leaders", when(since)), cause);
        true
    }
}
