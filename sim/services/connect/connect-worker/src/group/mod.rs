//! A worker's part in its group: it joins, assigns if it leads, and keeps its assignment.

mod assignor;
mod protocol;
#[cfg(test)]
mod tests;

use trial_client::network::NetworkClient;
use trial_node::{Now, OpenError, Time};
use trial_service_api::{GroupMember, MemberConfig, MemberProtocol};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_wire::messages::JoinGroupResponse;

use self::assignor::{Assignor, Loads};
use self::protocol::Assignment;
use self::protocol::Metadata;
use crate::WorkerConfig;
use crate::store::{ConfigState, Job};

/// The outcome of the rebalances so far.
#[derive(Clone, Debug)]
pub(crate) struct Membership {
    /// The last assignment, with all the jobs that the worker has. `None` if it has given them up.
    pub assignment: Option<Assignment>,
    pub assigned_at: Time,
    /// The generation of the last assignment.
    pub generation: i32,
    /// True if the last assignment was its own work.
    pub is_leader: bool,
    /// True from an assignment until the herder has noticed it.
    pub is_new: bool,
    /// The URL of the worker that has each job. Only the leader knows them.
    pub owners: SortedMap<Job, String>,
    url: String,
    assignor: Assignor,
    /// The generation for which the assignor last planned.
    planned: Option<i32>,
}

/// Connect's protocol during one poll of the member.
pub(crate) struct Rebalance<'a> {
    pub membership: &'a mut Membership,
    pub configs: &'a ConfigState,
}

/// Makes the worker's client for its group.
pub(crate) fn member(worker: &WorkerConfig) -> Result<GroupMember, OpenError> {
    let settings = &worker.settings;
    let config = MemberConfig {
        group: StrBytes::from_string(settings.group.clone()),
        protocol_type: StrBytes::from_static_str("connect"),
        protocol: StrBytes::from_static_str("sessioned"),
        session_timeout: settings.session_timeout,
        rebalance_timeout: settings.rebalance_timeout,
        heartbeat_interval: settings.heartbeat_interval,
        // Kafka gives the coordinator up one session after the last answer.
        heartbeat_timeout: settings.session_timeout - settings.heartbeat_interval,
    };
    let bootstrap = worker.tasks.environment.cluster.bootstrap.clone();
    Ok(GroupMember::new(config, NetworkClient::new(worker.network()?, worker.client_id("member"), bootstrap)))
}

impl Membership {
    pub fn new(worker: &WorkerConfig) -> Membership {
        Membership {
            assignment: None,
            assigned_at: Time::ZERO,
            generation: -1,
            is_leader: false,
            is_new: false,
            owners: SortedMap::new(),
            url: worker.url(),
            assignor: Assignor::new(worker.settings.rebalance_delay),
            planned: None,
        }
    }

    pub fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.assignment.iter().flat_map(|assignment| &assignment.jobs)
    }

    pub fn has(&self, job: &Job) -> bool {
        self.assignment.as_ref().is_some_and(|assignment| assignment.jobs.contains(job))
    }
}

impl MemberProtocol for Rebalance<'_> {
    fn metadata(&self) -> Vec<u8> {
        let Membership { url, assignment, .. } = &*self.membership;
        Metadata { url: url.clone(), config_offset: self.configs.offset, assignment: assignment.clone() }
            .encode()
    }

    fn assign(&mut self, now: Now, joined: &JoinGroupResponse) -> Vec<Vec<u8>> {
        let Rebalance { membership, configs } = self;
        let members = joined.members.iter();
        let members =
            members.map(|it| (it.member_id.to_string(), Metadata::decode(&it.metadata).unwrap_or_default()));
        let members: Vec<(String, Metadata)> = members.collect();

        let newest =
            members.iter().map(|(_, metadata)| metadata.config_offset).fold(configs.offset, i64::max);
        let common = Assignment {
            is_mismatch: configs.offset < newest,
            leader: joined.leader.to_string(),
            leader_url: membership.url.clone(),
            config_offset: newest,
            ..Assignment::default()
        };
        if common.is_mismatch {
            return vec![common.encode(); members.len()];
        }

        if membership.planned.replace(joined.generation_id) != Some(membership.generation) {
            membership.assignor.forget();
        }
        let jobs_of =
            |metadata: &Metadata| metadata.assignment.as_ref().map(|it| it.jobs.clone()).unwrap_or_default();
        let current: Loads = members.iter().map(|(id, metadata)| (id.clone(), jobs_of(metadata))).collect();
        let plan = membership.assignor.assign(now.mono, &configs.jobs().collect(), &current);

        membership.owners.clear();
        let assignments = members.iter().map(|(id, metadata)| {
            let (before, after) = (&current[id], &plan.loads[id]);
            membership.owners.extend(after.iter().map(|job| (job.clone(), metadata.url.clone())));
            Assignment {
                jobs: after - before,
                revoked: plan.revoked[id].clone(),
                delay: plan.delay,
                ..common.clone()
            }
            .encode()
        });
        assignments.collect()
    }

    fn adopt(&mut self, now: Now, generation: i32, member_id: &str, bytes: &[u8]) {
        let membership = &mut *self.membership;
        let mut assignment =
            Assignment::decode(bytes).unwrap_or(Assignment { is_mismatch: true, ..Assignment::default() });
        let kept = membership.assignment.take().map(|earlier| &earlier.jobs - &assignment.revoked);
        assignment.jobs.extend(kept.unwrap_or_default());

        membership.is_leader = assignment.leader == member_id;
        membership.assignment = Some(assignment);
        membership.assigned_at = now.mono;
        membership.generation = generation;
        membership.is_new = true;
    }
}
