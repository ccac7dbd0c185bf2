//! The operator workload: makes admin calls at scheduled times.
//!
//! The operations of one `[[admin]]` entry run one at a time, in this order: `delete_topics`, `create_topics`,
//! `add_partitions`, `reassign`, `cancel_reassignment`, `broker_config`, `topic_config`, `client_quota`, `add_acls`,
//! `remove_acls`, `delete_records`, `elect_unclean`, `unregister_broker`, `reset_offsets`, `roll`. One that is refused
//! or times out appears in the summary and the timeline. The run does not wait for one that is still under way, but a
//! note names it. Clients notice new partitions after `metadata.max.age.ms`, as in Kafka.
//!
//! Steps and roles such as `leader_of` can name `__consumer_offsets`, `__transaction_state` and the internal topics of
//! queries. Brokers create the first two when a group or a transaction first needs them. As in Kafka, `delete_records`
//! is refused for those two.
//!
//! The records of a topic that you delete do not count as lost, and neither do records sent before it is created again.
//! The group checkers (`group-position`, `one-owner`, `stale-commit`) skip such a topic, and `exactly-once` skips a
//! pipeline that reads it.

use std::collections::VecDeque;

use trial_client::admin::{Admin, AdminCall, AdminConfig, ElectionType, OffsetReset, Resetter};
use trial_client::errors;
use trial_node::{ConnId, Endpoint, Input, Io, NodeId, Now, OpenError, Span, Time, TraceEvent};
use trial_sorted::{Sort, SortedMap};
use trial_wire::{ErrorCode, ResponseKind, StrBytes};

use super::app::App;
use super::config::{ClientConfig, WorkloadConfig};
use super::view::ClientView;

/// Requests elections, reassignments and config changes, like an operator using Kafka's command-line tools.
#[derive(Clone, Debug)]
pub struct OperateWorkload {
    /// The calls and their times. Calls run one at a time, so a slow call delays the next.
    pub calls: Vec<ScheduledCall>,
    /// Kafka admin client configs.
    pub config: SortedMap<String, String>,
}

/// The job of a command-line tool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// A single call.
    Call(AdminCall),
    /// A reset of a group's offsets, which takes several.
    ResetOffsets(OffsetReset),
}

/// One run of a command-line tool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduledCall {
    /// The earliest start.
    pub at: Time,
    /// The operation.
    pub call: Operation,
    /// See [`AdminConfig::via`].
    pub via: Option<NodeId>,
    /// The time after which the operator gives up. Defaults to `default.api.timeout.ms`.
    pub timeout: Option<Span>,
}

impl WorkloadConfig for OperateWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.admin_config().map(drop)
    }

    fn open(
        &self,
        process: &ClientConfig,
        _client: (u32, u32),
        _from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        Ok(Box::new(Operator::new(process, self)?))
    }
}

impl OperateWorkload {
    pub(super) fn admin_config(&self) -> Result<AdminConfig, OpenError> {
        AdminConfig::from_properties(&self.config)
    }
}

/// Connects separately for each call, as the command-line tools do.
#[derive(Clone)]
pub(super) struct Operator {
    config: AdminConfig,
    client_id: StrBytes,
    bootstrap: Vec<Endpoint>,
    /// The remaining calls, in time order.
    calls: VecDeque<ScheduledCall>,
    asking: Option<Admin>,
    /// The scheduled time of the call under way.
    asking_due: Option<Time>,
    resetter: Option<Resetter>,
    /// True if the call under way is an unclean election.
    elects_unclean: bool,
}

impl Operator {
    pub fn new(process: &ClientConfig, plan: &OperateWorkload) -> Result<Operator, OpenError> {
        let mut calls = plan.calls.clone();
        calls.stable_sort_by_key(|call| call.at);
        let client_id = StrBytes::from_string(format!("{}-admin", process.client_id.as_str()));
        let mut config = plan.admin_config()?;
        config.network.behavior = process.behavior;
        Ok(Operator {
            config,
            client_id,
            bootstrap: process.bootstrap.clone(),
            calls: calls.into(),
            asking: None,
            asking_due: None,
            resetter: None,
            elects_unclean: false,
        })
    }
}

impl App for Operator {
    fn postpone(&mut self, by: Span) {
        for call in &mut self.calls {
            call.at += by;
        }
    }

    fn owns(&self, conn: ConnId) -> bool {
        self.asking.as_ref().is_some_and(|admin| admin.owns(conn))
    }

    fn poll_timeout(&self) -> Option<Time> {
        match &self.asking {
            Some(admin) => admin.poll_timeout(),
            None => self.calls.front().map(|call| call.at),
        }
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        if self.asking.is_none()
            && let Some(ScheduledCall { at, call, via, timeout }) =
                self.calls.pop_front_if(|call| call.at <= now.mono)
        {
            let api_timeout = timeout.unwrap_or(self.config.api_timeout);
            let config = AdminConfig { api_timeout, via, ..self.config.clone() };
            let admin = Admin::new(config, self.client_id.clone(), self.bootstrap.clone());
            let mut admin = admin.expect("a process that was opened has bootstrap servers");
            self.elects_unclean =
                matches!(call, Operation::Call(AdminCall::ElectLeaders(ElectionType::Unclean, _)));
            self.resetter = match call {
                Operation::Call(call) => {
                    admin.call(now, call);
                    None
                }
                Operation::ResetOffsets(reset) => Some(Resetter::start(now, reset, &mut admin)),
            };
            self.asking = Some(admin);
            self.asking_due = Some(at);
        }

        let Some(admin) = &mut self.asking else { return };
        match input {
            Some(input) => admin.handle(now, input, io),
            None => admin.poll(now, io),
        }
        let refused = match self.resetter.as_mut().map(|resetter| resetter.advance(now, admin)) {
            Some(Ok(false)) => return admin.poll(now, io),
            Some(outcome) => outcome.err().map(|error| format!("reset_offsets: {error}")),
            None => match admin.answers().next() {
                Some((_, Err(error))) => Some(error.to_string()),
                Some((_, Ok(response))) => refusal(&response, self.elects_unclean),
                None => return,
            },
        };

        if let Some(why) = refused {
            io.trace(TraceEvent::AdminStepFailed { why });
        }
        admin.close(io);
        self.asking = None;
        self.asking_due = None;
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        self.asking.is_none() && self.calls.is_empty()
    }

    fn stop(&mut self, _now: Now) {}

    fn is_stopped(&self) -> bool {
        true
    }

    fn show(&self, view: &mut ClientView) {
        view.unfinished_calls
            .extend(self.asking_due.into_iter().chain(self.calls.iter().map(|call| call.at)));
    }
}

/// Describes the first error in an admin response. An unnecessary election is not a failure. Nor is a
/// preferred one that has to leave a partition with the leader it has.
fn refusal(response: &ResponseKind, elects_unclean: bool) -> Option<String> {
    let (code, message) = match response {
        ResponseKind::AlterPartitionReassignments(response) => {
            let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            let mut all = std::iter::once((response.error_code, &response.error_message))
                .chain(partitions.map(|partition| (partition.error_code, &partition.error_message)));
            all.find(|(code, _)| *code != 0)?
        }
        ResponseKind::IncrementalAlterConfigs(response) => {
            let refused = response.responses.iter().find(|resource| resource.error_code != 0)?;
            (refused.error_code, &refused.error_message)
        }
        ResponseKind::AlterClientQuotas(response) => {
            let refused = response.entries.iter().find(|entry| entry.error_code != 0)?;
            (refused.error_code, &refused.error_message)
        }
        ResponseKind::CreateAcls(response) => {
            let refused = response.results.iter().find(|acl| acl.error_code != 0)?;
            (refused.error_code, &refused.error_message)
        }
        ResponseKind::DeleteAcls(response) => {
            let refused = response.filter_results.iter().find(|filter| filter.error_code != 0)?;
            (refused.error_code, &refused.error_message)
        }
        ResponseKind::CreateTopics(response) => {
            let refused = response.topics.iter().find(|topic| topic.error_code != 0)?;
            (refused.error_code, &refused.error_message)
        }
        ResponseKind::DeleteTopics(response) => {
            let refused = response.responses.iter().find(|topic| topic.error_code != 0)?;
            (refused.error_code, &refused.error_message)
        }
        ResponseKind::CreatePartitions(response) => {
            let refused = response.results.iter().find(|topic| topic.error_code != 0)?;
            (refused.error_code, &refused.error_message)
        }
        ResponseKind::DeleteRecords(response) => {
            let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            (partitions.find(|partition| partition.error_code != 0)?.error_code, &None)
        }
        ResponseKind::ElectLeaders(response) if elects_unclean => {
            let partitions =
                response.replica_election_results.iter().flat_map(|topic| &topic.partition_result);
            let mut all = std::iter::once((response.error_code, &None))
                .chain(partitions.map(|partition| (partition.error_code, &partition.error_message)));
            all.find(|(code, _)| ![0, ErrorCode::ElectionNotNeeded.code()].contains(code))?
        }
        ResponseKind::UnregisterBroker(response) => (response.error_code, &response.error_message),
        _ => return None,
    };

    let error = ErrorCode::try_from_code(code)?;
    let message = message.as_ref().map_or("", |message| message.as_str());
    Some(format!("{} {message}", errors::name(error)))
}
