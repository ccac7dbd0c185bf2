//! Code shared by `trial serve` and `trial replay`: the header of a recording, and the adapter that lets the
//! server drive a run.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use trial_node::{ConnId, Endpoint, Input, Request, Time};
use trial_reports::live::Live;
use trial_runner::footprint::Footprint;
use trial_runner::prometheus::{Monitoring, Unanswered};
use trial_runner::{Run, RunError, RunOptions};
use trial_scenarios::{GroupProtocol, Scenario, Variant};
use trial_server::session::{Checkpoint, Password};
use trial_server::{Cluster, ControlCommand, FaultId, Limits, ListenerState, Scrape};
use trial_wire::message::MessageError;

use crate::out::complain;

/// Numbers the behaviors that sessions have been recorded with; see [`trial_node::Behavior::legacy`].
pub const REVISION: u32 = 2;

/// The header of a recording. Together with the external input, it fully determines the session.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SessionHeader {
    /// The Trial version that recorded the session.
    pub version: String,
    /// The commit that version was built from.
    pub commit: String,
    /// The scenario's file name, for error messages.
    pub file: String,
    /// The scenario's text.
    pub scenario: String,
    /// The selected `group.protocol`, if any.
    pub group_protocol: Option<String>,
    /// The selected `transaction.version`, if any.
    pub transaction_version: Option<i16>,
    /// The [`REVISION`] that recorded the session. The first release wrote none.
    pub revision: Option<u32>,
    /// The seed.
    pub seed: u64,
    /// Wall-clock start time in ms since the Unix epoch.
    pub wall_start_ms: i64,
}

impl SessionHeader {
    /// Parses the scenario and selects its variant.
    pub fn scenario(&self) -> Result<Scenario> {
        anyhow::ensure!(
            self.revision <= Some(REVISION),
            "recorded by a newer trial ({}); upgrade to replay it",
            self.version
        );
        let scenario = Scenario::recorded(&self.file, &self.scenario, self.revision.is_none())?;
        let protocol = self.group_protocol.as_ref().map(|name| {
            let known = GroupProtocol::ALL.into_iter().find(|protocol| protocol.name() == name);
            known.with_context(|| format!("there is no group.protocol {name:?}"))
        });
        let wanted =
            Variant { group_protocol: protocol.transpose()?, transaction_version: self.transaction_version };
        Ok(scenario.choose(wanted)?)
    }

    /// Creates the run without starting it.
    pub fn open(&self, history: bool, monitoring: Option<Monitoring>) -> Result<Served> {
        let options = RunOptions {
            seed: self.seed,
            outside: Some(self.wall_start_ms),
            history,
            detail: trial_runner::Detail::Samples,
            monitoring,
            ..RunOptions::default()
        };
        let scenario = self.scenario()?;
        Footprint::of(&scenario, None).admit()?;
        Ok(Served(Run::new(scenario, options)?))
    }
}

/// Pairs the passwords that clients know with those of the recorded scenario.
pub fn passwords(
    real: &BTreeMap<String, String>,
    recorded: &BTreeMap<String, String>,
) -> BTreeMap<String, Password> {
    let pair = |(user, real): (&String, &String)| {
        Some((user.clone(), Password { real: real.clone(), stand_in: recorded.get(user)?.clone() }))
    };
    real.iter().filter_map(pair).collect()
}

/// Adapts a [`Run`] to the server's [`Cluster`] trait.
pub struct Served(pub Run);

impl Cluster for Served {
    type Error = RunError;

    fn now(&self) -> Time {
        self.0.now()
    }

    fn next_event(&self) -> Option<Time> {
        self.0.next_event()
    }

    fn run_until(&mut self, until: Time) -> Result<(), RunError> {
        let ran = self.0.run_until(until);
        for (host, why) in self.0.take_failures() {
            complain!("error: {host} is down: {why}");
        }
        ran
    }

    fn listener(&self, broker: &Endpoint) -> ListenerState {
        if !self.0.is_reachable(broker) {
            return ListenerState::Silent;
        }
        self.0.effective_config(broker).map_or(ListenerState::Refusing, |config| {
            ListenerState::Accepting(Limits {
                connections: config.max_connections,
                connections_per_ip: config.max_connections_per_ip,
                overrides: config.max_connections_per_ip_overrides.clone(),
            })
        })
    }

    fn connect(&mut self, to: &Endpoint) -> Option<ConnId> {
        self.0.connect(to)
    }

    fn request(&mut self, conn: ConnId, request: Request, _frame: Bytes) -> Result<(), MessageError> {
        self.0.request(conn, request)
    }

    fn close(&mut self, conn: ConnId) {
        self.0.close(conn);
    }

    fn unread(&self, conn: ConnId) -> u64 {
        self.0.unread(conn)
    }

    fn arrivals(&mut self) -> Vec<Input> {
        self.0.arrivals()
    }

    fn execute(&mut self, order: &ControlCommand) -> Result<String, String> {
        let done = match order {
            ControlCommand::Fault(fault) => self.0.inject_by_hand(fault),
            ControlCommand::Heal(FaultId(id)) => self.0.heal_by_hand(*id),
            ControlCommand::HealAll => self.0.heal_all_by_hand(),
            ControlCommand::CancelManualFaults => self.0.call_off_by_hand(),
        };
        done.map(|done| done.to_string())
    }

    fn state(&self) -> String {
        self.0.state().to_string()
    }

    fn live(&mut self) -> Live {
        self.0.live()
    }

    fn scrape(&self, target: usize) -> Scrape {
        match self.0.scrape(target) {
            Ok(text) => Scrape::Metrics(text),
            Err(Unanswered::Refused) => Scrape::Refused,
            Err(Unanswered::Silent) => Scrape::Silent,
        }
    }

    fn checkpoint(&self, index: usize) -> Option<Checkpoint> {
        let (event, at, hash) = self.0.checkpoint(index)?;
        Some(Checkpoint { event, at, hash })
    }
}
