//! A broker's or controller's host at one moment, whatever the engine.

use trial_broker::Broker;
use trial_faults::{Fault, Links, ResolvedFault};
use trial_node::Node;
use trial_world::{Engine, HostId, HostState, ServerRole};

use super::lag::Survey;
use super::node::Busy;

/// The reason a target does not answer a scrape.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unanswered {
    /// The machine is up, but the process is not.
    Refused,
    /// The process is paused, or its machine has no power or no network.
    Silent,
}

/// One server, as monitoring finds it.
pub struct Probe<'a> {
    /// Its place in the cluster.
    pub server: ServerRole,
    /// Its node, while the process exists.
    pub node: Option<&'a Broker>,
    /// The state of its host.
    pub state: HostState,
    /// The active faults that name the host.
    pub(super) faults: Vec<&'a ResolvedFault>,
    pub(super) busy: Busy,
}

impl<'a> Probe<'a> {
    /// Looks at the `host` of `server`. `faults` are all that are active.
    pub fn new<N: Node>(
        engine: &dyn Engine<N>,
        (host, server): (HostId, ServerRole),
        node: Option<&'a Broker>,
        state: HostState,
        faults: impl Iterator<Item = &'a ResolvedFault>,
    ) -> Probe<'a> {
        let busy =
            engine.work(host).map(|(work, profile)| Busy::new(work, profile.model.zip(engine.usage(host))));
        Probe {
            server,
            node,
            state,
            faults: faults_on(engine.name(host), faults),
            busy: busy.unwrap_or_default(),
        }
    }

    /// Returns the node if a monitoring host, which no fault names, gets answers from it.
    ///
    /// # Errors
    /// [`Unanswered`] otherwise.
    pub fn answer(&self) -> Result<&'a Broker, Unanswered> {
        if is_silent(self.state, &self.faults) {
            return Err(Unanswered::Silent);
        }
        self.node.ok_or(Unanswered::Refused)
    }

    /// Asks the brokers among `probes` about the cluster.
    pub(super) fn survey(probes: &[Probe<'a>]) -> Option<Survey<'a>> {
        Survey::new(
            probes.iter().filter(|probe| probe.server.is_broker).filter_map(|probe| probe.answer().ok()),
        )
    }
}

/// Returns the faults that name a host.
pub(super) fn faults_on<'a>(
    host: &str,
    faults: impl Iterator<Item = &'a ResolvedFault>,
) -> Vec<&'a ResolvedFault> {
    faults.filter(|fault| fault.hosts().names().iter().any(|name| name == host)).collect()
}

/// Returns true if a host with these faults lets a scrape time out.
pub(super) fn is_silent(state: HostState, faults: &[&ResolvedFault]) -> bool {
    let isolates = |fault: &&ResolvedFault| {
        matches!(fault, Fault::Partition(Links::Around(_) | Links::Into(_) | Links::OutOf(_)))
    };
    matches!(state, HostState::Paused | HostState::Off) || faults.iter().any(isolates)
}
