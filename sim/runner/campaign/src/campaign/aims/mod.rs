//! The aimed faults with which a campaign begins if its scenario has a promise.
//!
//! Random faults rarely hit the instant before a commit, and never last long. So these are derived from the design, which
//! is a set of [`copies`] and [`timers`], with [`clients`] that commit and retry, and with [`features`] that act too
//! rarely for a short run. Each aim strikes all clients or all clusters at once, so their number does not grow with the
//! scenario.
//!
//! A simple design has about 30 such runs. Those that its settings call for come first, and `--real` leaves out the
//! later ones.
//!
//! A scenario with an unplanned failover keeps its own faults instead. In half of its runs, the mirrors pause for 2 s
//! before the cluster is lost.

mod clients;
mod copies;
mod deletions;
pub(super) mod features;
pub(super) mod lifetimes;
mod load;
mod offset_store;
pub(super) mod races;
mod servers;
#[cfg(test)]
mod tests;
pub(super) mod timers;

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_faults::{FaultEntry, FaultPlan};
use trial_node::Span;
use trial_scenarios::Scenario;
use trial_scenarios::write::render;
use trial_sorted::Sort;

use self::clients::Clients;
use self::deletions::Deletions;
use self::features::Haste;
use self::lifetimes::Extended;
use self::load::Lull;
use self::offset_store::Slowdown;

/// The time until a supervisor has restarted a process.
const RESTART: Span = Span::from_secs(1);
/// The time until a machine has booted. It is longer than a broker's default session.
const REBOOT: Span = Span::from_secs(12);
/// The load after a fault.
const AFTERMATH: Span = Span::from_secs(5);
/// The most hosts of one actor, and the most sets of servers of one kind, that are struck.
const VICTIMS_MAX: usize = 3;

/// The faults of one aimed run. The journal keeps them whole, since a later build may aim otherwise.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Aim {
    /// A phrase for people, which no other aim of the scenario has.
    pub name: String,
    pub at: AimedAt,
    /// True if no setting of the design calls for it in particular. It comes last, and a short campaign may leave it out.
    pub is_routine: bool,
    /// The `[[fault]]` tables.
    faults: String,
    /// The earliest end of the load.
    until: Span,
    /// The pauses of the load that keep a long run cheap, the earliest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    lulls: Vec<Lull>,
    /// The rare work of brokers that is brought about.
    #[serde(skip_serializing_if = "Option::is_none")]
    haste: Option<Haste>,
    /// The keys that are deleted while the readers are away.
    #[serde(skip_serializing_if = "Option::is_none")]
    deletions: Option<Deletions>,
    /// The readers that are kept at work until they commit.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    slowdowns: Vec<Slowdown>,
}

/// The kinds of [`Aim`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum AimedAt {
    #[default]
    Nothing,
    Processes,
    Retries,
    /// One of the sets of servers that may fail.
    Servers,
    /// The same, for so long that their followers drop out.
    LoneServers,
    /// The leader of one topic, in the same way.
    LoneLeader,
    /// A timer of clients.
    ClientTimers,
    /// A timer of brokers.
    ServerTimers,
    /// The readers, for so long that records pile up.
    Backlog,
}

impl AimedAt {
    /// Returns true if the aims of this kind together strike every server.
    pub fn covers_servers(self) -> bool {
        matches!(self, AimedAt::Servers | AimedAt::LoneServers)
    }

    /// Returns true if the aims of this kind strike servers.
    pub fn takes_servers(self) -> bool {
        self.covers_servers() || matches!(self, AimedAt::LoneLeader | AimedAt::ServerTimers)
    }
}

impl Aim {
    /// Returns `None` if there is no fault. The load goes on for `wait` after the last one has begun.
    fn new(name: String, at: AimedAt, entries: Vec<FaultEntry>, wait: Span) -> Option<Aim> {
        let until = entries.iter().map(|entry| entry.at).max()? + wait + AFTERMATH;
        Some(Aim { name, at, faults: FaultPlan { entries }.to_toml(), until, ..Aim::default() })
    }

    /// Returns true if its faults are so long on purpose that sends may fail.
    pub fn fails_sends(&self) -> bool {
        matches!(self.at, AimedAt::ClientTimers | AimedAt::LoneServers | AimedAt::LoneLeader)
    }

    /// Writes the scenario's `file` with these faults in place of its own.
    pub fn text(&self, scenario: &Scenario, mut file: Table) -> String {
        let extended = if self.at == AimedAt::Nothing { None } else { Extended::of(scenario) };
        extended.iter().for_each(|extended| extended.apply(&mut file));
        let scenario = extended.as_ref().map_or(scenario, |it| &it.scenario);

        scenario.clear_faults(&mut file);
        scenario.prolong(&mut file, self.until);
        self.haste.iter().for_each(|haste| haste.apply(&mut file));
        self.deletions.iter().for_each(|deletions| deletions.apply(scenario, &mut file));
        self.slowdowns.iter().for_each(|slowdown| slowdown.apply(&mut file));
        load::fit(scenario, &mut file, self.until, &self.lulls);

        // A roll would take one more server.
        if let (true, Some(Value::Array(steps))) = (self.at.takes_servers(), file.get_mut("admin")) {
            steps.retain(|step| step.get("roll").is_none());
        }

        // These bounds would only measure the length that was chosen for the fault.
        if let (true, Some(Value::Table(expect))) = (self.fails_sends(), file.get_mut("expect")) {
            expect.remove("failed_max");
        }
        if self.at == AimedAt::Backlog || !self.slowdowns.is_empty() {
            load::drop_recovery_bounds(&mut file);
        }
        format!("{}\n{}", render(&file, &FaultPlan::default()), self.faults)
    }
}

/// Lists the aims for a scenario. It has none without a promise, or if a campaign keeps its written faults.
pub(super) fn of(scenario: &Scenario) -> Vec<Aim> {
    let (Some(survive), Some(_)) = (scenario.must_survive(), &scenario.nemesis) else {
        return Vec::new();
    };
    let extended = Extended::of(scenario);
    let scenario = extended.as_ref().map_or(scenario, |it| &it.scenario);

    let calm = Aim { name: "no fault".to_owned(), ..Aim::default() };
    let clients = Clients { actors: scenario.actors(), from: scenario.faults_from(), scenario };
    let copies = copies::Copies::of(scenario, survive);
    let at_work = clients.starting_at(clients.from + AFTERMATH);

    let all = [
        vec![Some(calm)],
        clients.at_commits(),
        vec![offset_store::aim(&clients)],
        clients.at_retries(),
        copies.at_once(),
        copies.alone(),
        clients.at_any_time(),
        timers::aims(&at_work, &copies),
        features::aims(&at_work, &copies),
        copies.with_new_members(&clients),
        copies.without_disks(None),
    ];
    let mut aims = Vec::from_iter(all.into_iter().flatten().flatten());
    aims.stable_sort_by_key(|aim| aim.is_routine);
    aims
}
