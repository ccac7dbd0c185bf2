//! Finds and explains the outages of one consumer group.

use trial_coordinator::CONSUMER_OFFSETS;
use trial_node::{Span, Time, TopicPartition};
use trial_run_record::{Outage, OutageKind, ReasonKind};
use trial_sorted::{Sort, SortedSet};
use trial_world::HostId;

use super::analysis::Analysis;
use super::blame::{Harm, Suspect};
use super::connections::Awaited;
use super::explanation::Explanation;
use super::group::{Group, GroupMember, STALL_MIN, Stall};
use super::period::{Period, Periods};

/// A group that has waited this long when the run ends is stuck, even if no reason is known.
const STUCK_MIN: Span = Span::from_secs(60);
/// The time in which members learn that a session has ended: the default `heartbeat.interval.ms`.
const HEARTBEAT: Span = Span::from_secs(3);

/// A group, and the facts that all of its stalls share.
struct GroupAnalysis<'a> {
    analysis: &'a Analysis<'a>,
    group: &'a Group,
    /// Its partition of `__consumer_offsets`.
    coordinator: Option<TopicPartition>,
    rebalances: Periods,
}

impl Analysis<'_> {
    /// Lists the periods in which a group had no coordinator or was kept from reading a working partition.
    pub(super) fn group_outages(&self, group: &Group) -> Vec<Outage> {
        let id = group.record.group.as_ref();
        let coordinator = id.and_then(|id| self.notes.partitions.coordinating(CONSUMER_OFFSETS, id));
        let of_group = GroupAnalysis { analysis: self, group, coordinator, rebalances: group.rebalances() };
        let locked_out = of_group.locked_out();
        let whole = of_group.without_coordinator().into_iter().chain(of_group.first_join());
        let whole = whole.chain(locked_out.iter().cloned()).map(|part| (part, None));
        let stalls = group.stalls.iter().filter_map(|stall| Some((of_group.stall(stall)?, Some(&stall.tp))));
        let mut parts: Vec<(Explanation, SortedSet<&TopicPartition>)> =
            whole.chain(stalls).map(|(part, tp)| (part, tp.into_iter().collect())).collect();
        parts.stable_sort_by_key(|(part, _)| part.period);
        parts.dedup_by(|(next, more), (kept, partitions)| {
            let joins = next.period.from <= kept.period.to;
            if joins {
                kept.absorb(next);
                partitions.append(more);
            }
            joins
        });
        let entries = parts.into_iter().map(|(mut outage, partitions)| {
            outage.order_causes(&self.faults);
            let kept_from_records =
                locked_out.iter().filter(|_| group.record.lag_max > 0).map(|it| &it.period);
            let mut needs = group.reading.iter().chain(&group.first_join).chain(kept_from_records);
            let unnoticed = partitions.is_empty() && needs.all(|need| need.overlap(outage.period).is_none());

            let partitions = partitions.iter().map(ToString::to_string).collect();
            Outage {
                unnoticed,
                ..outage.to_outage(OutageKind::Group, &group.record.name, partitions, self.run.to)
            }
        });
        entries.collect()
    }
}

impl GroupAnalysis<'_> {
    fn without_coordinator(&self) -> Vec<Explanation> {
        let Some(tp) = &self.coordinator else { return Vec::new() };
        let Some(join) = self.group.first_join else { return Vec::new() };

        let outages = self.analysis.outages_of(tp, Period::new(join.from, Time::MAX));
        let explained = outages.into_iter().map(|behind| {
            let mut outage = Explanation::new(behind.period);
            self.analysis.explain_coordinator(&mut outage, tp);
            outage
        });
        explained.filter(|outage| !outage.findings.is_empty()).collect()
    }

    /// Returns the times in which names and addresses kept members from starting, and no other read in their place.
    fn locked_out(&self) -> Vec<Explanation> {
        let run = self.analysis.run;
        let each = self.group.members.iter().filter_map(|(host, member)| {
            let ends = [member.arrived, member.settings.stop, self.group.first_join.map(|join| join.from)];
            let end = ends.into_iter().flatten().fold(run.to, Time::min);
            let mut outage = Explanation::new(Period::new(run.from, end));
            self.analysis.explain_addresses(&mut outage, (*host, Period::new(run.from, end)), &|_, _| true);
            explained_part(outage)
        });
        each.collect()
    }

    /// Returns the part of the first join that something held up. The join itself is not an outage.
    fn first_join(&self) -> Option<Explanation> {
        let mut outage = Explanation::new(self.group.first_join?.overlap(self.analysis.run)?);
        self.explain_coordinator(&mut outage);
        if !self.is_stuck(outage.period) {
            return explained_part(outage);
        }
        let sees_topics = self.analysis.notes.partitions.iter().next().is_some();
        for part in outage.unexplained() {
            let (kind, what) = if self.coordinator.is_none() && sees_topics {
                (
                    ReasonKind::NoCoordinator,
                    "no coordinator: __consumer_offsets was never created; see offsets.topic.replication.factor",
                )
            } else {
                (ReasonKind::Unknown, "no member got any partitions")
            };
            outage.add(kind, part, what.to_owned(), Vec::new());
        }
        Some(outage)
    }

    /// Explains a stall. Without a reason it is only lag, as with a slow application.
    fn stall(&self, Stall { tp, period, reader }: &Stall) -> Option<Explanation> {
        let analysis = self.analysis;
        // The partition's own outages are listed under its topic.
        let listed = analysis.outages_of(tp, *period).into_iter().map(|outage| outage.period);
        // While its own reader is busy, nothing else keeps a partition waiting.
        let busy = self.group.members.get(reader).into_iter().flat_map(GroupMember::busy);
        let listed: Periods = listed.chain(busy).collect();
        let rest = listed.gaps(*period).into_iter().filter(|gap| gap.length() > STALL_MIN);
        let mut outage = Explanation::new(rest.reduce(Period::hull)?);

        self.explain_absence(&mut outage, *reader);
        analysis.explain_dead_connections(&mut outage, *reader, &|wait, broker| {
            analysis.led(broker, tp, wait.period.with_lead(STALL_MIN))
        });
        self.explain_coordinator(&mut outage);
        analysis.explain_transaction_coordinator(&mut outage, *reader);
        self.explain_rebalances(&mut outage, *reader);
        if self.group.reads_committed {
            self.explain_open_transactions(&mut outage, tp);
        }
        self.explain_writes(&mut outage, *reader);
        let has_left = self.group.members.get(reader).is_some_and(|member| member.left.is_some());
        // An outage does not end with its last known reason if reading never resumes.
        let goes_on = |rest: &Period| {
            rest.to == analysis.run.to && rest.length() > STALL_MIN && !outage.findings.is_empty()
        };
        let rest = outage.unexplained().pop().filter(|rest| self.is_stuck(*rest) || goes_on(rest));
        if let Some(rest) = rest.filter(|_| !has_left) {
            outage.add(ReasonKind::Unknown, rest, "records waited and none was read".to_owned(), Vec::new());
        }
        explained_part(outage)
    }

    fn is_stuck(&self, period: Period) -> bool {
        period.to == self.analysis.run.to && period.length() >= STUCK_MIN
    }

    /// Adds the times when the partition's consumer was stopped, or out of the group for polling too late.
    fn explain_absence(&self, outage: &mut Explanation, reader: HostId) {
        let host = self.analysis.host(reader);
        let window = outage.period;
        for stop in host.stopped.within(window) {
            let what = format!("{} was not running, and no other consumer had its partitions", host.name);
            outage.add(ReasonKind::ConsumerGone, stop, what, self.analysis.faults.that_stopped(reader, stop));
        }
        let overdue = self.group.members.get(&reader).into_iter().flat_map(|member| &member.overdue);
        for period in overdue.filter_map(|period| period.overlap(window)) {
            let what = "a consumer exceeded max.poll.interval.ms and left the group".to_owned();
            outage.add(ReasonKind::PollTimeout, period, what, Vec::new());
        }
    }

    fn explain_coordinator(&self, outage: &mut Explanation) {
        let Some(tp) = &self.coordinator else { return };
        self.analysis.explain_coordinator(outage, tp);
        for member in self.group.members.keys() {
            self.analysis.explain_dead_connections(outage, *member, &|wait, broker| {
                matches!(wait.awaited, Awaited::JoinGroup | Awaited::Other)
                    && self.analysis.led(broker, tp, wait.period)
            });
        }
    }

    /// Adds the rebalances, and the members for which they waited.
    fn explain_rebalances(&self, outage: &mut Explanation, reader: HostId) {
        for part in outage.unexplained() {
            self.explain_busy_members(outage, part, reader);
        }

        let mut expired = SortedSet::new();
        for part in outage.unexplained() {
            self.explain_old_session(outage, part, reader, &mut expired);
        }

        for period in outage.unexplained().into_iter().flat_map(|part| self.rebalances.within(part)) {
            let faults = self.behind_rebalance(outage, period);
            outage.add(ReasonKind::Rebalance, period, "rebalance".to_owned(), faults);
        }
    }

    /// A member of a classic group joins again only when it polls, and the others wait for it.
    fn explain_busy_members(&self, outage: &mut Explanation, part: Period, reader: HostId) {
        for (host, member) in self.group.members.iter().filter(|(host, _)| **host != reader) {
            let busy = member.busy().filter_map(|busy| busy.overlap(part));
            let waits = busy.flat_map(|busy| self.rebalances.within(busy));

            for period in waits.filter(|period| period.length() > STALL_MIN) {
                let what = format!(
                    "rebalance: the group waited for {}, which was still processing records; it waits for up to \
                     max.poll.interval.ms",
                    self.analysis.host(*host).name
                );
                let faults = self.behind_rebalance(outage, period);
                outage.add(ReasonKind::BusyMember, period, what, faults);
            }
        }
    }

    /// Adds the wait for a member that vanished. Each of them is `expired` only once.
    fn explain_old_session(
        &self,
        outage: &mut Explanation,
        part: Period,
        reader: HostId,
        expired: &mut SortedSet<HostId>,
    ) {
        let since = self.since_last_rebalance(outage, part.to);
        let vanished = self.group.members.iter().find_map(|(host, member)| {
            let at = member.vanished.iter().rfind(|at| (since.from..=part.from).contains(at))?;
            Some((*host, *at, member))
        });
        let Some((host, at, member)) = vanished else { return };

        // The other members only wait for it while they rebalance.
        let rebalanced = self.rebalances.within(part).last().map(|rebalance| rebalance.to);
        let Some(to) = (host == reader).then_some(part.to).or(rebalanced) else { return };
        let expiry = member.settings.session_timeout.map(|timeout| at + timeout + HEARTBEAT);
        let comeback = member.joining.iter().find(|joining| joining.from > at).map(|joining| joining.to);
        let to = expiry.into_iter().chain(comeback.filter(|_| member.settings.is_static)).fold(to, Time::min);

        if to > part.from && expired.insert(host) {
            let name = &self.analysis.host(host).name;
            let what = format!(
                "rebalance: the group waited for the old session of {name} to end (session.timeout.ms)"
            );
            let faults = self.analysis.faults.that_stopped(host, since);
            outage.add(ReasonKind::Rebalance, Period::new(part.from, to), what, faults);
        }
    }

    /// Returns the time from the end of the last rebalance before an outage up to `to`.
    fn since_last_rebalance(&self, outage: &Explanation, to: Time) -> Period {
        let earlier = self.rebalances.iter().take_while(|earlier| earlier.to <= outage.period.from);
        Period::new(earlier.last().map_or(Time::ZERO, |earlier| earlier.to), to)
    }

    /// Returns the faults that hit members during a rebalance, or else the last one since the rebalance before.
    fn behind_rebalance(&self, outage: &Explanation, period: Period) -> Vec<usize> {
        let faults = &self.analysis.faults;
        let hits = |fault: &Suspect| {
            matches!(fault.harm, Harm::Stops | Harm::Cuts)
                && self.group.members.keys().any(|host| fault.names(*host))
        };
        let mut found = faults.matching(period.with_lead(STALL_MIN), &hits);
        if found.is_empty() {
            found.extend(faults.matching(self.since_last_rebalance(outage, period.to), &hits).pop());
        }
        found
    }

    fn explain_open_transactions(&self, outage: &mut Explanation, tp: &TopicPartition) {
        for part in outage.unexplained() {
            for open in &self.analysis.notes.groups.long_transactions {
                let Some(period) = open.period.overlap(part).filter(|_| open.written.contains_key(tp)) else {
                    continue;
                };
                let mut behind = Explanation::new(Period::new(open.period.from, period.to));
                self.explain_absence(&mut behind, open.host);
                self.analysis.explain_transaction_coordinator(&mut behind, open.host);
                self.explain_writes(&mut behind, open.host);
                let name = &self.analysis.host(open.host).name;
                let what = format!("an open transaction of {name} held back read_committed consumers");
                outage.add(ReasonKind::OpenTransaction, period, what, behind.faults());
            }
        }
    }

    /// Adds the dead connections of a client that cannot go on until its writes and commits are answered.
    fn explain_writes(&self, outage: &mut Explanation, client: HostId) {
        self.analysis.explain_dead_connections(outage, client, &|wait, _| wait.awaited != Awaited::Fetch);
    }
}

/// Cuts an outage down to the time that has reasons, unless little is left.
fn explained_part(outage: Explanation) -> Option<Explanation> {
    let period = outage.explained().filter(|period| period.length() > STALL_MIN)?;
    Some(Explanation { period, ..outage })
}
