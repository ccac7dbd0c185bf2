//! Elects the leader through a classic group. The eligible member with the smallest URL leads.
//!
//! A member gives up its leader only when it joins again. One that cannot reach the coordinator therefore goes on
//! as before, although the others have elected a new leader.

use serde::{Deserialize, Serialize};
use trial_client::network::NetworkClient;
use trial_node::{Endpoint, Io, Now, OpenError, Span};
use trial_service_api::{GroupMember, MemberConfig, MemberProtocol};
use trial_wire::StrBytes;
use trial_wire::messages::JoinGroupResponse;

use super::InstanceConfig;
use crate::record::json;
use crate::{GROUP, PORT};

/// `kafkagroup.heartbeat.interval.ms`, unless the session is too short for it.
const HEARTBEAT: Span = Span::from_secs(3);
/// `kafkagroup.rebalance.timeout.ms`.
const REBALANCE_TIMEOUT: Span = Span::from_secs(300);

/// The leader, as one instance believes.
#[derive(Clone, Debug)]
pub(crate) enum Leader {
    Unknown,
    This,
    Other(Endpoint),
}

/// One instance's part in the election.
#[derive(Clone, Debug)]
pub(crate) struct Election {
    pub leader: Leader,
    /// True once it has had an assignment.
    pub(super) has_elected: bool,
    pub member: GroupMember,
    identity: Identity,
}

/// The registry's protocol during one poll.
struct Ballot<'a> {
    identity: &'a Identity,
    elected: Option<Leader>,
}

/// A member's metadata.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Identity {
    host: String,
    port: u16,
    master_eligibility: bool,
    scheme: String,
    version: u8,
}

/// The assignment, which is the same for all members.
#[derive(Serialize, Deserialize)]
struct Assignment {
    error: u8,
    #[serde(skip_serializing_if = "Option::is_none")]
    master: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    master_identity: Option<Identity>,
    version: u8,
}

impl Election {
    pub(super) fn new(config: &InstanceConfig) -> Result<Election, OpenError> {
        let identity = Identity {
            host: config.host.clone(),
            port: PORT,
            master_eligibility: config.is_eligible,
            scheme: "http".to_owned(),
            version: 1,
        };
        let membership = MemberConfig {
            group: StrBytes::from_static_str(GROUP),
            protocol_type: StrBytes::from_static_str("sr"),
            protocol: StrBytes::from_static_str("v0"),
            session_timeout: config.session_timeout,
            rebalance_timeout: REBALANCE_TIMEOUT,
            heartbeat_interval: HEARTBEAT.min(Span(config.session_timeout.0 / 3)),
            heartbeat_timeout: config.session_timeout,
        };
        let network =
            NetworkClient::new(config.network()?, config.client_id("elector"), config.bootstrap.clone());

        let member = GroupMember::new(membership, network);
        Ok(Election { leader: Leader::Unknown, has_elected: false, member, identity })
    }

    pub(super) fn leave(&mut self) {
        self.leader = Leader::Unknown;
        self.member.leave();
    }

    pub(super) fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        let mut ballot = Ballot { identity: &self.identity, elected: None };
        self.member.poll(now, io, &mut ballot);

        if let Some(leader) = ballot.elected {
            self.leader = leader;
            self.has_elected = true;
        }
        if !self.member.is_assigned() {
            self.leader = Leader::Unknown;
        }
    }
}

impl MemberProtocol for Ballot<'_> {
    fn metadata(&self) -> Vec<u8> {
        json(self.identity).into()
    }

    fn assign(&mut self, _: Now, joined: &JoinGroupResponse) -> Vec<Vec<u8>> {
        let eligible = joined.members.iter().filter_map(|member| {
            let identity: Identity = serde_json::from_slice(&member.metadata).ok()?;
            identity.master_eligibility.then(|| (member.member_id.to_string(), identity))
        });
        let elected = eligible.min_by_key(|(_, it)| format!("{}://{}:{}", it.scheme, it.host, it.port));
        let (master, master_identity) = elected.unzip();

        let assignment = json(&Assignment { error: 0, master, master_identity, version: 1 });
        vec![assignment.into(); joined.members.len()]
    }

    fn adopt(&mut self, _: Now, _: i32, _: &str, assignment: &[u8]) {
        let elected = serde_json::from_slice(assignment).ok().and_then(|it: Assignment| it.master_identity);
        self.elected = Some(match elected {
            Some(elected) if elected.host == self.identity.host => Leader::This,
            Some(elected) => Leader::Other(Endpoint::new(elected.host, elected.port)),
            None => Leader::Unknown,
        });
    }
}
