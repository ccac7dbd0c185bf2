//! Draws faults from a seed while a run is under way.
//!
//! Call [`Nemesis::handle_timeout`] at [`Nemesis::poll_timeout`], and [`Nemesis::handle_cue`] when a host
//! receives a message of one of the APIs in [`Nemesis::cues`]. Both return ordinary plan entries to inject.
//! Aimed attacks also need [`Nemesis::note_request`]. Whoever injects one ends it by [`aim_ends`].
//!
//! - Two of three faults wait for a delicate state: a quorum election, a snapshot being fetched, a commit, a rebalance,
//!   an ISR change or a registration. They fire within 10 ms of it, usually on the host involved.
//! - Every fault heals by `duration`. Until it heals, it counts against `at_once_max`; messages that it held up can
//!   arrive later. Trial restarts a broker after a disk fault. It also restarts one that has been unable to join the
//!   cluster for 30 s, because Kafka gives up after a minute. Clocks are off by up to a minute.
//! - With several clusters, each fault hits one of them. Half of the partitions, delays and bandwidth limits hit the
//!   link between two regions instead. No random fault takes a whole region down.
//! - Both ends of a link can turn out to be the same host. Such a fault has no effect, and the timeline says so.

mod aimed;
mod attack;
#[cfg(test)]
mod tests;

use trial_node::{Rng, Span, Time, TopicPartition};
use trial_wire::ApiKey;

pub use attack::Attack;

use crate::aim::DRAWN_APIS;
use crate::fault::{Fault, Links};
use crate::plan::{FaultEntry, FaultPlan};
use crate::target::Target;

/// The messages that mark rare states: a quorum election and a snapshot being fetched. Every aimed fault waits
/// for these.
const RARE_CUES: [ApiKey; 3] = [ApiKey::Vote, ApiKey::BeginQuorumEpoch, ApiKey::FetchSnapshot];
/// The messages that mark other delicate states. An aimed fault waits for just one of these groups, since
/// commits would otherwise crowd out everything else.
const CUES: [&[ApiKey]; 6] = [
    &[ApiKey::EndTxn],
    &[ApiKey::WriteTxnMarkers],
    &[ApiKey::TxnOffsetCommit, ApiKey::OffsetCommit],
    &[ApiKey::JoinGroup, ApiKey::SyncGroup, ApiKey::OffsetFetch],
    &[ApiKey::AlterPartition],
    &[ApiKey::BrokerRegistration, ApiKey::InitProducerId],
];
/// The responses after which a transactional client writes. A late write waits for these.
const WRITE_CUES: [ApiKey; 2] = [ApiKey::AddPartitionsToTxn, ApiKey::EndTxn];
/// The shortest attack.
pub const LASTS_MIN: Span = Span::from_millis(100);

/// The time for which an attack on a single request waits for it.
const AIM_WAIT: Span = Span::from_secs(2);

/// Returns the time at which a drawn entry with a trigger must be disarmed or healed, however late it has fired.
pub fn aim_ends(entry: &FaultEntry) -> Time {
    Time::ZERO + entry.at + entry.lasts.unwrap_or(AIM_WAIT)
}

/// The cluster to attack, and the limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NemesisConfig {
    /// The attacks from which each seed picks some.
    pub attacks: Vec<Attack>,
    /// The host names of brokers and controllers; at least one.
    pub brokers: Vec<String>,
    /// The host names of the clients that may be hit.
    pub clients: Vec<String>,
    /// Roles that deserve extra attention, such as coordinators.
    pub roles: Vec<Target>,
    /// Partitions with several replicas, whose files may be damaged.
    pub replicated: Vec<TopicPartition>,
    /// The log directories that a broker survives the loss of.
    pub data_dirs: Vec<String>,
    /// The earliest time for a fault.
    pub start: Time,
    /// The time by which all faults have healed.
    pub end: Time,
    /// The mean time between attacks; at least [`LASTS_MIN`].
    pub every: Span,
    /// The longest attack; at least [`LASTS_MIN`].
    pub lasts_max: Span,
    /// The most attacks under way at once; at least 1.
    pub at_once_max: u32,
    /// The cluster's name, unless it is the first.
    pub cluster: Option<String>,
    /// The other clusters. Only their hosts, roles, partitions and directories count.
    pub others: Vec<NemesisConfig>,
    /// The pairs of regions or clusters between which the network can fail as a whole.
    pub links: Vec<[Target; 2]>,
}

/// A source of random faults. The same seed, config and cues give the same faults.
#[derive(Clone, Debug)]
pub struct Nemesis {
    config: NemesisConfig,
    rng: Rng,
    /// The attacks that this seed did not pick.
    left_out: Vec<Attack>,
    /// The time of the next decision.
    due: Time,
    /// The messages that the next attack waits for until `due`; empty between attacks.
    cues: Vec<ApiKey>,
    /// The attack that waits for those messages.
    aimed: Option<Attack>,
    /// The end times of the attacks under way.
    ends: Vec<Time>,
    /// The only broker of each cluster whose stored data is damaged, so that intact replicas remain.
    damaged: Vec<Target>,
    /// The kinds of request that each client has sent since the last aimed attack.
    requests: Vec<(String, ApiKey)>,
}

impl NemesisConfig {
    fn clusters(&self) -> impl Iterator<Item = &NemesisConfig> {
        [self].into_iter().chain(&self.others)
    }

    /// Returns the cluster at an index of [`NemesisConfig::clusters`].
    fn cluster_at(&self, index: usize) -> &NemesisConfig {
        index.checked_sub(1).map_or(self, |index| &self.others[index])
    }

    fn is_client(&self, host: &str) -> bool {
        self.clusters().flat_map(|cluster| &cluster.clients).any(|client| client == host)
    }

    /// Returns true if the cluster has the clients or the replicas that the attack needs.
    fn suits(&self, attack: Attack) -> bool {
        if attack.is_aimed() {
            return !self.clients.is_empty();
        }
        !self.replicated.is_empty() || !(attack == Attack::SlowFollower || attack.damages_data())
    }

    /// Leaves out the attacks that the engine does not support, or that would destroy a sole replica.
    fn retain(&mut self, supports: impl Fn(&Fault) -> bool) {
        let config = self.clone();
        let mut rng = Rng::named(0, "sample");
        self.attacks.retain(|attack| {
            let Some(cluster) = config.clusters().find(|cluster| cluster.suits(*attack)) else {
                return false;
            };
            let mut sample =
                || attack.entries(Target::Controller, (Span::ZERO, LASTS_MIN), cluster, &mut rng);
            attack.is_aimed() || sample().iter().all(|entry| supports(&entry.fault))
        });
    }
}

impl Nemesis {
    /// Picks this seed's attacks. Leaving some out lets the others go deeper (swarm testing).
    pub fn new(mut config: NemesisConfig, seed: u64, supports: impl Fn(&Fault) -> bool) -> Nemesis {
        let mut rng = Rng::named(seed, "nemesis");
        config.retain(supports);
        let mut left_out = config.attacks.clone();
        if !config.attacks.is_empty() {
            let certain = *rng.pick(&config.attacks);
            config.attacks.retain(|attack| *attack == certain || rng.chance(2, 5));
        }
        left_out.retain(|attack| !config.attacks.contains(attack));
        config.at_once_max = rng.between(1, config.at_once_max.into()) as u32;
        let damaged = config.clusters().map(|it| Target::Host(rng.pick(&it.brokers).clone())).collect();
        let due = config.start + Span::from_millis(rng.below(config.every.as_millis()));
        Nemesis {
            config,
            rng,
            left_out,
            due,
            cues: Vec::new(),
            aimed: None,
            ends: Vec::new(),
            damaged,
            requests: Vec::new(),
        }
    }

    /// Draws the remaining faults from `seed`, starting at once and with one more kind of attack. The attacks
    /// under way continue and count towards the limit.
    pub fn branch(&mut self, now: Time, seed: u64) {
        self.rng = Rng::named(seed, "nemesis branch");
        if !self.left_out.is_empty() {
            let index = self.rng.below(self.left_out.len() as u64) as usize;
            self.config.attacks.push(self.left_out.remove(index));
        }
        self.cues.clear();
        self.aimed = None;
        self.due = now.max(self.config.start);
    }

    /// Notes that a host has sent a request, which makes more of its kind likely.
    pub fn note_request(&mut self, host: &str, api: ApiKey) {
        let is_known = self.requests.iter().any(|(known, of)| (known.as_str(), *of) == (host, api));
        if !is_known && DRAWN_APIS.contains(&api) && self.config.is_client(host) {
            self.requests.push((host.to_owned(), api));
        }
    }

    /// Returns the time of the next decision, or `None` if no more faults fit.
    pub fn poll_timeout(&self) -> Option<Time> {
        (!self.config.attacks.is_empty() && self.due + LASTS_MIN.times(2) <= self.config.end)
            .then_some(self.due)
    }

    /// The APIs whose next request or response sets off an attack.
    pub fn cues(&self) -> &[ApiKey] {
        if self.poll_timeout().is_some() { &self.cues } else { &[] }
    }

    /// Attacks, starts to wait for a cue, or waits for an earlier attack to end.
    pub fn handle_timeout(&mut self, now: Time) -> Vec<FaultEntry> {
        self.ends.retain(|end| *end > now);
        if self.ends.len() >= self.config.at_once_max as usize {
            self.due = self.ends.iter().copied().min().unwrap_or(Time::MAX);
        } else if self.cues.is_empty() && self.rng.chance(2, 3) {
            self.aimed = Some(*self.rng.pick(&self.config.attacks));
            self.cues = match self.aimed {
                Some(Attack::LateWrite) => WRITE_CUES.into(),
                _ => [&RARE_CUES, *self.rng.pick(&CUES)].concat(),
            };
            self.due = now + self.config.every;
        } else {
            return self.attack(now + Span::from_millis(1), None);
        }
        Vec::new()
    }

    /// Attacks just after `host` received a cue. The victim is usually that host. A late write goes on waiting
    /// unless the host is a client.
    pub fn handle_cue(&mut self, now: Time, host: &str) -> Vec<FaultEntry> {
        if self.aimed == Some(Attack::LateWrite) {
            let is_client = self.config.is_client(host);
            return if is_client { self.attack(now + Span::from_micros(1), Some(host)) } else { Vec::new() };
        }
        let delay = Span::from_micros(1 << self.rng.below(14));
        let host = self.rng.chance(3, 4).then_some(host);
        self.attack(now + delay, host)
    }

    fn attack(&mut self, at: Time, cued: Option<&str>) -> Vec<FaultEntry> {
        let attack = self.aimed.take().unwrap_or_else(|| *self.rng.pick(&self.config.attacks));
        let index = self.choose_cluster(attack, cued);
        let victim = self.victim(attack, index, cued);
        // Halving at random makes blips as likely as outages that outlast a session. A follower needs time to fall behind.
        let halvings = if attack == Attack::SlowFollower { 0 } else { self.rng.below(5) };
        let longest = self.config.lasts_max.min(self.config.end.since(at)).as_millis() >> halvings;
        let lasts = Span::from_millis(self.rng.between(longest / 2, longest)).max(LASTS_MIN);
        self.cues.clear();
        self.due = at + Span::from_millis(self.rng.between(1, self.config.every.as_millis()));

        let cluster = self.config.cluster_at(index);
        if let Attack::Aimed(kind) = attack {
            let request = match std::mem::take(&mut self.requests) {
                none if none.is_empty() => (self.rng.pick(&cluster.clients).clone(), ApiKey::Metadata),
                requests => self.rng.pick(&requests).clone(),
            };
            self.ends.push(at + lasts);
            return vec![aimed::entry(kind, request, (Span(at.0), lasts), &mut self.rng)];
        }

        let mut plan =
            FaultPlan { entries: attack.entries(victim, (Span(at.0), lasts), cluster, &mut self.rng) };
        for entry in &mut plan.entries {
            entry.cluster.clone_from(&cluster.cluster);
        }
        self.widen_to_link(attack, &mut plan);
        self.ends.push(plan.last_heal().max(at));
        plan.entries
    }

    /// Returns the index of the cued host's cluster, or else of any that suits the attack. Where there is no
    /// choice it draws nothing, so that a seed's faults in a single cluster stay the same.
    fn choose_cluster(&mut self, attack: Attack, cued: Option<&str>) -> usize {
        let suited = Vec::from_iter(self.config.clusters().enumerate().filter(|(_, it)| it.suits(attack)));
        let has_cued =
            |it: &NemesisConfig| it.brokers.iter().chain(&it.clients).any(|host| Some(host.as_str()) == cued);
        let (index, _) = match suited.iter().find(|(_, cluster)| has_cued(cluster) || suited.len() == 1) {
            Some(found) => found,
            None => self.rng.pick(&suited),
        };
        *index
    }

    /// Turns half of the plain network faults on a host into faults on a whole link.
    fn widen_to_link(&mut self, attack: Attack, plan: &mut FaultPlan) {
        let (Attack::Fault(_), [entry]) = (attack, &mut plan.entries[..]) else { return };
        if let Fault::Partition(on) | Fault::LinkDelay { on, .. } | Fault::LinkBandwidth { on, .. } =
            &mut entry.fault
            && !self.config.links.is_empty()
            && self.rng.chance(1, 2)
        {
            *on = Links::Between(self.rng.pick(&self.config.links).to_vec());
            entry.cluster = None;
        }
    }

    fn victim(&mut self, attack: Attack, cluster: usize, cued: Option<&str>) -> Target {
        let NemesisConfig { brokers, clients, roles, .. } = self.config.cluster_at(cluster);
        let clients = if attack.suits_clients() { &clients[..] } else { &[] };
        if attack.damages_data() {
            return self.damaged[cluster].clone();
        }
        if let Some(host) = brokers.iter().chain(clients).find(|host| Some(host.as_str()) == cued) {
            return Target::Host(host.clone());
        }
        match self.rng.below(6) {
            // A role would be resolved too late to tell the victim from its peers.
            _ if attack == Attack::SlowFollower => Target::Host(self.rng.pick(brokers).clone()),
            0 => Target::Controller,
            1 if !roles.is_empty() => self.rng.pick(roles).clone(),
            2 | 3 if !clients.is_empty() => Target::Host(self.rng.pick(clients).clone()),
            _ => Target::Host(self.rng.pick(brokers).clone()),
        }
    }
}
