//! Explains why a group read nothing although records were waiting.

use trial_node::{Span, Time};
use trial_run_record::{GroupFigures, Outage, OutageKind, ShareGroupRecord, Trouble};
use trial_sorted::Sort;

use super::facts::{Facts, pick};
use super::finding::Finding;
use super::inquiry::Inquiry;
use crate::describe::{between, when};
use crate::proof::SCHEDULE;
use crate::{Fact, LookupError};

/// The most busy members that a chain names. The busiest are chosen.
const BUSY_MAX: usize = 2;

impl<'a> Facts<'a> {
    /// Explains the longest wait of any group, or of the one with this id or name.
    pub(super) fn stalls(&'a self, name: Option<&str>) -> Result<Vec<Finding>, LookupError> {
        let all = &self.record.groups;
        let mut others = self.other_groups();
        let ids = all.iter().map(|it| it.group.as_deref().unwrap_or(&it.name)).chain(others.iter().copied());
        let known = Vec::from_iter(ids.map(str::to_owned));

        others.retain(|id| name.is_none_or(|name| name == *id || name == ShareGroupRecord::name_of(id)));
        if let Some(name) = name.filter(|name| others.is_empty() && !all.iter().any(|it| is_meant(it, name)))
        {
            return Err(LookupError::unknown("group", name, &known));
        }

        let stall = self.longest_stall(name);
        let stall_ns = stall.as_ref().map_or(0, |(length_ns, _)| *length_ns);
        let standstill = self.longest_standstill(&others).filter(|it| {
            let explained: u64 =
                self.share_outages(Some(it.group)).map(|outage| overlap(outage, it.from, it.to).0).sum();
            it.length().0 > stall_ns && explained * 2 <= it.length().0
        });

        // The stall comes first, because only its causes can be proved.
        let mut chains = Vec::from_iter(stall.map(|(_, chain)| chain));
        chains.extend(standstill.map(|it| self.standstill_chain(it)));
        if chains.is_empty() {
            let scope = if others.is_empty() { "" } else { " after a partition's first delivery or commit" };
            chains
                .push(Inquiry::new(self).report(&format!("there was no stall of more than a second{scope}")));
        }
        Ok(chains)
    }

    /// Explains the longest stall of consumers or outage of a share group. Also returns its length in ns.
    pub(super) fn longest_stall(&'a self, name: Option<&str>) -> Option<(u64, Finding)> {
        let groups = self.record.groups.iter().filter(|it| name.is_none_or(|name| is_meant(it, name)));
        let stalls = groups.flat_map(|group| group.stalls.iter().map(move |it| (group, *it)));
        let stall = stalls.max_by_key(|(_, (from, to))| to - from);
        let stall_ns = stall.map_or(0, |(_, (from, to))| to - from);

        let outages = self.share_outages(name).map(|it| (it.length_ns(self.record.simulated_ns), it));
        if let Some((length_ns, outage)) = outages.filter(|(ns, _)| *ns > stall_ns).max_by_key(|(ns, _)| *ns)
        {
            return Some((length_ns, self.chain(|it| Some(it.outage(outage, None)))?));
        }
        let (group, (from, to)) = stall?;
        Some((stall_ns, self.chain(|it| Some(it.group_stall(group, Time(from), Time(to))))?))
    }

    /// Lists the outages of all share groups, or of the one with this id or name.
    fn share_outages(&self, name: Option<&str>) -> impl Iterator<Item = &'a Outage> {
        let groups =
            self.record.share_groups.iter().map(|it| (&it.group, ShareGroupRecord::name_of(&it.group)));
        let meant = groups.filter(|(id, full)| name.is_none_or(|name| name == *id || name == full));
        let names = Vec::from_iter(meant.map(|(_, full)| full));
        self.record.outages.iter().filter(move |it| names.contains(&it.name))
    }
}

fn is_meant(group: &GroupFigures, name: &str) -> bool {
    group.name == name || group.group.as_deref() == Some(name)
}

/// Returns the time that an outage has in common with a period.
pub(super) fn overlap(outage: &Outage, from: Time, to: Time) -> Span {
    outage.to_ns.map_or(to, Time).min(to).since(Time(outage.from_ns).max(from))
}

impl Inquiry<'_> {
    fn group_stall(&mut self, group: &GroupFigures, from: Time, to: Time) -> String {
        let facts = self.facts;
        self.is_about(Trouble::Stall { group: group.name.clone(), from_ns: from.0, to_ns: to.0 });
        self.began_by(from);

        if let Some(id) = &group.group {
            self.error_of_group(id, (from, to));
        }

        let shared = |it: &Outage| overlap(it, from, to);
        let related = facts.record.noticed_outages().filter(|it| match it.kind {
            OutageKind::Group => it.name == group.name,
            OutageKind::Topic => it.partitions.iter().any(|partition| self.is_read_by(group, partition)),
            OutageKind::Quorum | OutageKind::InternalTopic => false,
        });

        match related.max_by_key(|it| shared(it)).filter(|it| shared(it).times(2) > to.since(from)) {
            Some(outage) => self.behind_outage(outage, None),
            None => self.busy_members(group, from, to),
        }
        if !self.has_root() {
            self.absent_members(group, from, to);
        }
        format!("{} read nothing for {} from {}", group.name, between(from, to), when(from))
    }

    fn is_read_by(&self, group: &GroupFigures, partition: &str) -> bool {
        let roster = self.roster;
        let events = roster.find_partition(partition).into_iter().flat_map(|it| self.facts.of(it, Time::MAX));
        pick!(events, Fact::Read(..) => ())
            .any(|(read, ())| roster.group_of(read.host) == group.group.as_deref())
    }

    /// Blames the members that spent much of a period on the records of one poll.
    pub(super) fn busy_members(&mut self, group: &GroupFigures, from: Time, to: Time) {
        let facts = self.facts;
        let mut busy = Vec::from_iter(
            group.busy.iter().map(|it| (Time(it.to_ns).min(to).since(Time(it.from_ns).max(from)), it)),
        );
        busy.retain(|(shared, it)| shared.times(4) > to.since(from) && self.is_in_time(Time(it.from_ns)));
        busy.stable_sort_by_key(|(shared, _)| std::cmp::Reverse(*shared));

        for (_, period) in busy.into_iter().take(BUSY_MAX) {
            let Some(host) = facts.host_named(&period.host) else { continue };
            let polled = Time(period.from_ns);
            let length = between(polled, Time(period.to_ns));
            self.say(
                polled,
                format!(
                    "{} polled at {}, and was busy with the records for {length}",
                    period.host,
                    when(polled)
                ),
            );
            self.blame_client(
                host,
                format!("{} was busy with the records of one poll for {length}", period.host),
            );

            let is_awaited =
                group.rebalances.iter().any(|(start, end)| *start < period.to_ns && period.to_ns <= *end);
            if let Some(limit) = facts.client_setting(host, "max.poll.interval.ms").filter(|_| is_awaited) {
                self.blame(format!("max.poll.interval.ms={limit}"), "let the rebalance wait for it");
            }
        }
    }

    /// Tells of the last change in a group's size before a rebalance.
    pub(super) fn rebalance_start(&mut self, group: &GroupFigures, at: Time) {
        let id = group.group.as_deref();
        let changes = pick!(self.facts.rare(at), Fact::Group(it) if Some(it.name.as_str()) == id => it);
        let run = changes.rev().take_while(|(_, it)| it.rebalancing);
        if let Some((event, _)) = run.last() {
            self.tell(event);
        }
    }

    /// Looks for a fault that held up a member, and otherwise tells what the coordinator saw.
    fn absent_members(&mut self, group: &GroupFigures, from: Time, to: Time) {
        let facts = self.facts;
        let roster = self.roster;
        let id = group.group.as_deref();
        let hosts = (0..roster.hosts.len() as u32).map(crate::HostIndex);
        let mut members = hosts.filter(|host| id.is_some() && roster.group_of(*host) == id);

        let mut changes =
            pick!(facts.during(from, to), Fact::Group(it) if Some(it.name.as_str()) == id => ());
        if let Some((event, ())) = changes.next() {
            self.tell(event);
        }

        let effect = format!("from {}, records waited and no member read them", when(from));
        if let Some(absence) = id.and_then(|id| facts.scheduled_absence(id, from)) {
            self.say(from, format!("{effect}, because {absence}"));
            return self.suspect(Some(SCHEDULE.to_owned()), &absence);
        }

        let cause =
            members.find_map(|member| roster.servers().find_map(|it| self.obstacle(member, it, from, from)));
        let cause = cause.or_else(|| {
            facts.scheduled_change(id?, from).inspect(|it| self.suspect(Some(SCHEDULE.to_owned()), it))
        });
        self.because(from, &effect, cause);
    }
}
