//! Simulates what lies between a name and a process: DNS and its caches, advertised listeners, and load balancers
//! that forget idle connections.
//!
//! These faults hit single connections, and some outlast their injection. So each hit is kept as an
//! [`Obstruction`], and judges need not guess it from the fault's time.
//!
//! During a `dns_failure`, new connections fail at once, as if every cache had run out.
//!
//! The `leads_to` of a `wrong_listener` takes only brokers. Connections to bootstrap addresses and to controllers still
//! work. Other connections are reset when the fault starts, as a restart of the broker would do. Connections that went
//! to the wrong broker are reset when it heals.
//!
//! A consumer that never reaches a broker violates `liveness`, even if others read its topic. Its wait is an outage
//! unless a member of its group got through.
//!
//! Against `idle_timeout`, a low `metadata.max.age.ms` helps less than a low `connections.max.idle.ms`, because each
//! refresh uses only one connection.

use trial_faults::{AddressFault, Hosts};
use trial_node::{Span, Time};
use trial_sorted::{SortedMap, SortedSet};

use super::{EndState, SegmentKind};
use crate::sim::Sim;
use crate::world::HostId;

/// Attempts that follow each other within this time are one obstruction. Clients back off for up to 1 s.
const RETRY_GAP: Span = Span::from_secs(3);

/// A host's way of finding others.
#[derive(Clone, Debug, Default)]
pub struct Resolver {
    /// The time for which its process keeps an address. `None` is [`Resolver::TTL_DEFAULT`].
    pub ttl: Option<Span>,
    /// True if no fault of an address hits the connections that it opens.
    pub is_spared: bool,
    /// The lookups of the current process, by host.
    pub(crate) cache: SortedMap<u32, Lookup>,
}

impl Resolver {
    /// The JVM's default for `networkaddress.cache.ttl`.
    pub const TTL_DEFAULT: Span = Span::from_secs(30);
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Lookup {
    at: Time,
    /// The injection that gave the host this address; `None` for its first.
    address: Option<usize>,
}

/// A period in which a fault of an address kept one host from another.
#[derive(Clone, Debug)]
pub struct Obstruction {
    /// The fault.
    pub fault: AddressFault<Hosts>,
    /// The host that connects.
    pub host: HostId,
    /// The host that it wanted.
    pub peer: HostId,
    /// True if the fault hit a connection that was open already.
    pub was_open: bool,
    /// The first hit.
    pub from: Time,
    /// The time at which the host left the last such connection.
    pub to: Time,
}

/// The faults of addresses so far, and what they have hit.
#[derive(Clone, Debug, Default)]
pub(crate) struct Addresses {
    injections: Vec<Injection>,
    /// The injection that last moved each host.
    moves: SortedMap<u32, usize>,
    episodes: Vec<Episode>,
    /// The latest episode of each kind of hit.
    latest: SortedMap<Hit, usize>,
}

#[derive(Clone, Debug)]
struct Injection {
    fault: AddressFault<Hosts>,
    at: Time,
    is_active: bool,
    /// The connections that it applies to, as (opener, wanted host).
    pairs: SortedSet<(u32, u32)>,
    /// The hosts behind a wrong listener, the next one first.
    backends: Vec<u32>,
    hits: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Hit {
    injection: usize,
    host: u32,
    peer: u32,
    was_open: bool,
}

#[derive(Clone, Debug)]
struct Episode {
    hit: Hit,
    from: Time,
    to: Time,
    /// The number of its connections that the host still has.
    open: u32,
}

/// The way that a connection takes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Route {
    /// The host that the opener asked for.
    wanted: u32,
    is_advertised: bool,
    pub(super) fate: Fate,
    /// The injection that decided the fate.
    injection: Option<usize>,
    episode: Option<usize>,
    /// The time of the last packet. It is kept up only after the first injection.
    last_used: Time,
}

/// The outcome for a connection's packets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Fate {
    #[default]
    Delivered,
    Unresolved,
    Refused,
    Dropped,
    Reset,
}

impl Sim {
    /// Injects a fault if `active`, and heals it otherwise.
    pub(crate) fn set_address_fault(&mut self, fault: &AddressFault<Hosts>, active: bool) {
        if active {
            let injection = self.injection(fault);
            self.addresses.injections.push(injection);
        }
        let is_it = |it: &Injection| it.is_active && it.fault == *fault;
        let Some(index) = self.addresses.injections.iter().rposition(is_it) else { return };

        if let AddressFault::NewAddress(of) = fault {
            for host in self.ids(of) {
                self.addresses.moves.insert(host, index);
            }
        }
        for slot in 0..self.net.conns.len() as u32 {
            if self.net.conns[slot as usize].epoch != 0 {
                self.reroute(slot, index, active);
            }
        }
        self.addresses.injections[index].is_active = active;
    }

    fn injection(&self, fault: &AddressFault<Hosts>) -> Injection {
        let count = self.machines.len() as u32;
        let towards = |of: &Hosts, from: Option<&Hosts>| {
            let openers = from.map_or_else(|| (0..count).collect(), |from| self.ids(from));
            let wanted = self.ids(of);
            Vec::from_iter(openers.iter().flat_map(|host| wanted.iter().map(|peer| (*host, *peer))))
        };

        let mut backends = Vec::new();
        let mut pairs = match fault {
            AddressFault::DnsFailure(it) => towards(&it.of, it.from.as_ref()),
            AddressFault::NewAddress(of) => {
                towards(of, None).into_iter().flat_map(|(a, b)| [(a, b), (b, a)]).collect()
            }
            AddressFault::WrongListener(it) => {
                backends.extend(it.leads_to.iter().flat_map(|hosts| self.ids(hosts)));
                towards(&it.of, it.from.as_ref())
            }
            AddressFault::IdleTimeout(it) => it.on.directed(count, |name| self.find(name)),
        };
        pairs.retain(|(host, peer)| host != peer && !self.machines[*host as usize].core.resolver.is_spared);

        let pairs = pairs.into_iter().collect();
        Injection { fault: fault.clone(), at: self.now, is_active: true, pairs, backends, hits: 0 }
    }

    fn ids(&self, hosts: &Hosts) -> Vec<u32> {
        hosts.names().iter().filter_map(|name| self.find(name)).collect()
    }

    /// Applies the start or end of an injection to a connection that exists already.
    fn reroute(&mut self, slot: u32, index: usize, active: bool) {
        let injection = &mut self.addresses.injections[index];
        let conn = &mut self.net.conns[slot as usize];
        if !injection.pairs.contains(&(conn.ends[0].host, conn.route.wanted))
            || conn.route.fate != Fate::Delivered
        {
            return;
        }

        match injection.fault {
            AddressFault::NewAddress(_) => {
                conn.route.fate = Fate::Dropped;
                conn.route.injection = Some(index);
            }
            // A broker changes its listeners only in a restart, which no connection survives.
            AddressFault::WrongListener(_)
                if conn.route.is_advertised && (active || conn.route.injection == Some(index)) =>
            {
                injection.hits += 1;
                if conn.established {
                    self.send_reset(slot, 0);
                    self.send_reset(slot, 1);
                } else {
                    conn.route.fate = Fate::Reset;
                }
            }
            AddressFault::IdleTimeout(_) => self.expire_if_idle(slot),
            AddressFault::DnsFailure(_) | AddressFault::WrongListener(_) => {}
        }
    }

    /// Decides where a new connection leads, and what becomes of its packets.
    pub(super) fn route(&mut self, slot: u32, is_advertised: bool) {
        let [host, wanted] = self.net.conns[slot as usize].ends.map(|end| end.host);
        let mut route = Route { wanted, is_advertised, last_used: self.now, ..Route::default() };
        let mut acceptor = wanted;

        let all = self.addresses.injections.iter_mut().enumerate();
        for (index, injection) in all.filter(|(_, it)| it.is_active && it.pairs.contains(&(host, wanted))) {
            match &injection.fault {
                AddressFault::DnsFailure(_) => route.fate = Fate::Unresolved,
                AddressFault::WrongListener(wrong) if is_advertised => match injection.backends.first() {
                    Some(next) => {
                        acceptor = *next;
                        injection.backends.rotate_left(1);
                    }
                    None => route.fate = if wrong.silent { Fate::Dropped } else { Fate::Refused },
                },
                _ => {}
            }
            if route.fate != Fate::Delivered || acceptor != wanted {
                route.injection = Some(index);
                break;
            }
        }

        if route.injection.is_none()
            && let Some(missed) = self.look_up(host, wanted)
        {
            route.fate = Fate::Dropped;
            route.injection = Some(missed);
        }

        let conn = &mut self.net.conns[slot as usize];
        conn.route = route;
        conn.ends[1].host = acceptor;
        self.note_obstruction(slot, false);
    }

    /// Resolves a name through the host's cache. Returns the move that the answer has missed, if it is stale.
    fn look_up(&mut self, host: u32, wanted: u32) -> Option<usize> {
        let resolver = &mut self.machines[host as usize].core.resolver;
        let fresh = Lookup { at: self.now, address: self.addresses.moves.get(&wanted).copied() };
        let cached = resolver.cache.entry(wanted).or_insert(fresh);

        let has_expired = self.now.since(cached.at) >= resolver.ttl.unwrap_or(Resolver::TTL_DEFAULT);
        if has_expired || resolver.is_spared || host == wanted {
            *cached = fresh;
        }
        fresh.address.filter(|_| cached.address != fresh.address)
    }

    /// Returns true if a packet that is sent now is lost, because its connection no longer leads anywhere.
    /// `segment` is `None` for a retransmission.
    #[inline]
    pub(super) fn goes_astray(&mut self, pipe: u32, segment: Option<SegmentKind>) -> bool {
        !self.addresses.injections.is_empty() && self.follow_route(pipe, segment)
    }

    fn follow_route(&mut self, pipe: u32, segment: Option<SegmentKind>) -> bool {
        let slot = pipe >> 1;
        self.expire_if_idle(slot);
        let route = &mut self.net.conns[slot as usize].route;
        route.last_used = self.now;
        let fate = route.fate;
        if fate == Fate::Delivered {
            return false;
        }

        // Nobody waits for a FIN.
        if !matches!(segment, Some(SegmentKind::Close(_))) {
            self.note_obstruction(slot, true);
        }
        if fate == Fate::Reset {
            self.send_reset(slot, (pipe & 1) as usize);
        }
        true
    }

    /// A balancer tells nobody when it forgets a connection, so this can wait for the next packet.
    fn expire_if_idle(&mut self, slot: u32) {
        let conn = &mut self.net.conns[slot as usize];
        for (index, injection) in self.addresses.injections.iter().enumerate() {
            if let AddressFault::IdleTimeout(timeout) = &injection.fault
                && injection.is_active
                && conn.route.fate == Fate::Delivered
                && self.now.since(conn.route.last_used.max(injection.at)) >= timeout.after
                && injection.pairs.contains(&(conn.ends[0].host, conn.route.wanted))
            {
                conn.route.fate = if timeout.reset { Fate::Reset } else { Fate::Dropped };
                conn.route.injection = Some(index);
            }
        }
    }

    /// Starts or continues an episode, once for each connection that a fault has hit.
    pub(super) fn note_obstruction(&mut self, slot: u32, was_open: bool) {
        let Addresses { injections, episodes, latest, .. } = &mut self.addresses;
        let conn = &mut self.net.conns[slot as usize];
        let is_new = conn.route.episode.is_none() && conn.ends[0].state == EndState::Open;
        let Some(injection) = conn.route.injection.filter(|_| is_new) else { return };
        injections[injection].hits += 1;

        let hit = Hit { injection, host: conn.ends[0].host, peer: conn.route.wanted, was_open };
        let goes_on =
            |index: &usize| episodes[*index].open > 0 || self.now.since(episodes[*index].to) <= RETRY_GAP;
        let index = latest.get(&hit).copied().filter(goes_on).unwrap_or(episodes.len());
        if index == episodes.len() {
            episodes.push(Episode { hit, from: self.now, to: self.now, open: 0 });
            latest.insert(hit, index);
        }
        episodes[index].open += 1;
        conn.route.episode = Some(index);
    }

    /// Notes that one end of a connection closes.
    pub(crate) fn leave_route(&mut self, slot: u32, end: usize) {
        if let Some(index) = self.net.conns[slot as usize].route.episode.take_if(|_| end == 0) {
            let episode = &mut self.addresses.episodes[index];
            episode.open -= 1;
            episode.to = self.now;
        }
    }

    /// Counts the connections that a fault has hit.
    pub(crate) fn address_hits(&self, fault: &AddressFault<Hosts>) -> u64 {
        self.addresses.injections.iter().filter(|it| it.fault == *fault).map(|it| it.hits).sum()
    }

    /// Implements [`Engine::obstructions`](crate::Engine::obstructions).
    pub(crate) fn obstructions(&self) -> Vec<Obstruction> {
        let all = self.addresses.episodes.iter().map(|Episode { hit, from, to, open }| Obstruction {
            fault: self.addresses.injections[hit.injection].fault.clone(),
            host: HostId(hit.host),
            peer: HostId(hit.peer),
            was_open: hit.was_open,
            from: *from,
            to: if *open > 0 { self.now } else { *to },
        });
        all.collect()
    }
}
