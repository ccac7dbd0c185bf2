//! Finds the faults that kept a host or a link from working.
//!
//! Each reason points to hosts or links, such as the replicas that are missing from the ISR. An outage names only the
//! faults that kept those from working. A slow link is not named while the leader is dead. The first fault named began
//! no later than the outage. A report says that an outage came `around` a fault if that fault takes no time.

use trial_faults::{Fault, FaultPlan, Hosts, Leadership, Links, ResolvedFault};
use trial_node::{Span, Time, TopicPartition};
use trial_run_record::{AddressProblem, Timeline};
use trial_sorted::SortedMap;
use trial_world::HostId;

use super::period::Period;

/// A shorter delay cannot cause an outage, even on all four trips of a replicated write.
const DELAY_MIN: Span = Span::from_millis(50);

/// The way in which a fault can do harm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Harm {
    Stops,
    Cuts,
    SlowsLinks,
    SlowsDisk,
    BreaksDisk,
    MovesQuorum,
    MovesLeader(TopicPartition),
    /// It hits single connections, which [`Faults::address_problems`] lists.
    Misleads,
    /// A user's command, which may do anything.
    Unknown,
}

/// An injected fault that can cause an outage.
#[derive(Clone, Debug)]
pub(super) struct Suspect {
    /// The index in the timeline's faults.
    pub index: usize,
    pub period: Period,
    pub harm: Harm,
    /// The hosts that the fault names, each with the number of its side.
    sides: SortedMap<HostId, usize>,
    /// The side of all other hosts, if their links are affected.
    others: Option<usize>,
}

/// The faults of a run, in the order of injection.
pub(super) struct Faults {
    suspects: Vec<Suspect>,
    /// For each suspect, the latest end of any up to it.
    ended_by: Vec<Time>,
    ids: SortedMap<String, HostId>,
    /// The brokers and controllers.
    servers: Vec<HostId>,
    pub address_problems: Vec<AddressProblem>,
}

impl Suspect {
    pub fn names(&self, host: HostId) -> bool {
        self.sides.contains_key(&host)
    }

    /// Returns true if the fault names a host and cuts links.
    pub fn cuts_off(&self, host: HostId) -> bool {
        self.harm == Harm::Cuts && self.names(host)
    }

    /// Returns true if the fault affects the link between two hosts, in either direction.
    pub fn separates(&self, one: HostId, other: HostId) -> bool {
        let side = |host| self.sides.get(&host).copied().or(self.others);
        side(one).zip(side(other)).is_some_and(|(one, other)| one != other)
    }
}

impl Faults {
    pub fn new(timeline: &Timeline, injected: &FaultPlan<Hosts>) -> Faults {
        let hosts = || (0..).map(HostId).zip(&timeline.lanes);
        let ids: SortedMap<String, HostId> = hosts().map(|(id, lane)| (lane.host.clone(), id)).collect();
        let servers = hosts().filter(|(_, lane)| lane.broker).map(|(id, _)| id).collect();
        let struck = timeline.faults.iter().enumerate().filter(|(_, span)| !span.had_no_effect);
        let mut faults =
            Faults { suspects: Vec::new(), ended_by: Vec::new(), ids, servers, address_problems: Vec::new() };
        for ((index, span), entry) in struck.zip(&injected.entries) {
            let Some(harm) = harm(&entry.fault) else { continue };
            let (groups, others) = sides(&entry.fault);
            let named = groups
                .iter()
                .enumerate()
                .flat_map(|(side, hosts)| hosts.names().iter().map(move |name| (name, side)));
            let sides = named.filter_map(|(name, side)| Some((faults.host(name)?, side))).collect();
            // An instant needs some length to overlap anything.
            let period = Period::new(Time(span.from_ns), Time(span.to_ns.max(span.from_ns + 1)));
            faults.ended_by.push(faults.ended_by.last().map_or(period.to, |latest| period.to.max(*latest)));
            faults.suspects.push(Suspect { index, period, harm, sides, others });
        }
        faults
    }

    pub fn host(&self, name: &str) -> Option<HostId> {
        self.ids.get(name).copied()
    }

    pub fn is_server(&self, host: HostId) -> bool {
        self.servers.contains(&host)
    }

    /// Returns the start of the fault with an index in the timeline.
    pub fn began(&self, index: usize) -> Time {
        let place = self.suspects.binary_search_by_key(&index, |fault| fault.index);
        place.map_or(Time::ZERO, |place| self.suspects[place].period.from)
    }

    /// Returns the faults that were active at some time in `window`.
    pub fn during(&self, window: Period) -> impl Iterator<Item = &Suspect> {
        let first = self.ended_by.partition_point(|end| *end <= window.from);
        let begun = self.suspects[first..].iter().take_while(move |fault| fault.period.from < window.to);
        begun.filter(move |fault| fault.period.to > window.from)
    }

    /// Returns the indexes of the faults during `window` that pass a test.
    pub fn matching(&self, window: Period, test: &dyn Fn(&Suspect) -> bool) -> Vec<usize> {
        self.during(window).filter(|fault| test(fault)).map(|fault| fault.index).collect()
    }

    /// Returns the faults for which a process was down, paused or starting during `window`.
    pub fn that_stopped(&self, host: HostId, window: Period) -> Vec<usize> {
        let stops = |fault: &Suspect| fault.harm == Harm::Stops && fault.names(host);
        // A broken disk may have halted the process before a kill came.
        let start = Period::new(window.from, window.from + Span(1));
        let mut faults =
            self.likeliest(start, &stops, &|fault| fault.harm == Harm::BreaksDisk && fault.names(host));
        faults.extend(self.matching(window, &stops));
        faults
    }

    /// Returns the faults for which a broker or controller was out of touch with the cluster during `window`.
    pub fn that_sidelined(&self, host: HostId, window: Period) -> Vec<usize> {
        let hits = |fault: &Suspect| match fault.harm {
            Harm::Cuts | Harm::SlowsLinks => {
                self.isolates(fault, host) || (fault.names(host) && self.peers_cut(fault, host) > 0)
            }
            Harm::Stops | Harm::SlowsDisk | Harm::BreaksDisk => fault.names(host),
            Harm::MovesQuorum | Harm::MovesLeader(_) | Harm::Misleads | Harm::Unknown => false,
        };
        let mut faults = self.likeliest(
            window,
            &|fault| matches!(fault.harm, Harm::Stops | Harm::Cuts) && hits(fault),
            &hits,
        );
        let problems = self.problems_of(host, window, &|peer, _| self.is_server(peer));
        faults.extend(problems.iter().flat_map(|(problem, _)| &problem.faults));
        faults
    }

    /// Returns true if a fault separates `host` from most of the cluster.
    pub fn isolates(&self, fault: &Suspect, host: HostId) -> bool {
        2 * self.peers_cut(fault, host) > self.servers.len()
    }

    fn peers_cut(&self, fault: &Suspect, host: HostId) -> usize {
        self.servers.iter().filter(|peer| fault.separates(host, **peer)).count()
    }

    /// Returns the `certain` faults during `window`. If there are none, the host is recovering from the fault
    /// that ended last, or suffers from a `possible` one.
    fn likeliest(
        &self,
        window: Period,
        certain: &dyn Fn(&Suspect) -> bool,
        possible: &dyn Fn(&Suspect) -> bool,
    ) -> Vec<usize> {
        let found = self.matching(window, certain);
        if !found.is_empty() {
            return found;
        }
        let begun = &self.suspects[..self.suspects.partition_point(|fault| fault.period.from <= window.from)];
        let last_certain = begun.iter().rfind(|fault| certain(fault));
        let since = last_certain.map_or(Time::ZERO, |fault| fault.period.to);
        let mut later = begun.iter().rev().take_while(|fault| fault.period.from >= since);
        later.find(|fault| possible(fault)).or(last_certain).map(|fault| fault.index).into_iter().collect()
    }
}

fn harm(fault: &ResolvedFault) -> Option<Harm> {
    Some(match fault {
        Fault::Kill(_) | Fault::PowerOff(_) | Fault::Restart(_) | Fault::Pause(_) => Harm::Stops,
        Fault::Partition(_) => Harm::Cuts,
        Fault::Address(_) => Harm::Misleads,
        Fault::LinkDelay { add, jitter, .. } if *add + *jitter < DELAY_MIN => return None,
        Fault::LinkDelay { .. } | Fault::LinkBandwidth { .. } => Harm::SlowsLinks,
        Fault::SlowDisk { .. } | Fault::FsyncStall(_) => Harm::SlowsDisk,
        Fault::Disk { .. } => Harm::BreaksDisk,
        Fault::TransferLeadership(Leadership::Quorum(_)) => Harm::MovesQuorum,
        Fault::TransferLeadership(Leadership::Partition(tp)) => Harm::MovesLeader(tp.clone()),
        Fault::Exec(_) | Fault::Request { .. } => Harm::Unknown,
        Fault::ClockSkew { .. } => return None,
    })
}

/// Returns the groups of hosts that a fault names, and the side of all other hosts if it has one.
fn sides(fault: &ResolvedFault) -> (Vec<Hosts>, Option<usize>) {
    match fault {
        Fault::Partition(on) | Fault::LinkDelay { on, .. } | Fault::LinkBandwidth { on, .. } => match on {
            Links::Between(groups) => (groups.clone(), None),
            Links::Around(hosts) | Links::OutOf(hosts) | Links::Into(hosts) => (vec![hosts.clone()], Some(1)),
        },
        Fault::Address(_) => (Vec::new(), None),
        _ => (vec![fault.hosts()], None),
    }
}
