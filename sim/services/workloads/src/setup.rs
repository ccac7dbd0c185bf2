//! The setup workload: creates the topics that the other workloads use.

use std::collections::BTreeMap;

use trial_client::admin::{Admin, AdminCall, AdminConfig, NewTopic};
use trial_client::errors;
use trial_client::network::TopicSlot;
use trial_node::{ConnId, HaltReason, Input, Io, Now, OpenError, Time};
use trial_wire::{ErrorCode, ResponseKind, StrBytes};

use super::app::App;
use super::config::{ClientConfig, WorkloadConfig};
use super::view::ClientView;

/// The most metadata records that a controller writes for one request.
const RECORDS_MAX: usize = 10_000;

/// Waits for the brokers, creates topics, then waits until every partition has a leader. Existing topics are
/// left unchanged, unless they need two requests to create. See [`crate::ClientNode::is_done`].
#[derive(Clone, Debug)]
pub struct SetupWorkload {
    /// The number of brokers to wait for, at least 1.
    pub brokers: u32,
    /// The topics to create.
    pub topics: Vec<NewTopic>,
    /// Kafka admin client configs.
    pub config: BTreeMap<String, String>,
}

impl WorkloadConfig for SetupWorkload {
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
        Ok(Box::new(Setup::new(process, self.clone())?))
    }
}

impl SetupWorkload {
    pub(super) fn admin_config(&self) -> Result<AdminConfig, OpenError> {
        AdminConfig::from_properties(&self.config)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    AwaitBrokers,
    Creating,
    AwaitLeaders,
    Done,
}

#[derive(Clone, Debug)]
pub(super) struct Setup {
    plan: SetupWorkload,
    admin: Admin,
    stage: Stage,
    /// The number of topics that exist so far.
    created: usize,
}

impl Setup {
    pub fn new(process: &ClientConfig, plan: SetupWorkload) -> Result<Setup, OpenError> {
        let client_id = StrBytes::from_string(format!("{}-admin", process.client_id.as_str()));
        let mut config = plan.admin_config()?;
        config.network.set_behavior(process.behavior);
        let admin = Admin::new(config, client_id, process.bootstrap.clone())?;
        Ok(Setup { plan, admin, stage: Stage::AwaitBrokers, created: 0 })
    }
}

impl App for Setup {
    fn owns(&self, conn: ConnId) -> bool {
        self.admin.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.admin.poll_timeout().filter(|_| !self.has_ended())
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        if self.has_ended() {
            return;
        }
        match input {
            Some(input) => self.admin.handle(now, input, io),
            None => self.admin.poll(now, io),
        }
        let before = self.stage;
        self.advance(now, io);
        if self.has_ended() {
            self.admin.close(io);
        } else if self.stage != before {
            self.admin.poll(now, io);
        }
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        self.has_ended()
    }

    fn stop(&mut self, _now: Now) {}

    fn is_stopped(&self) -> bool {
        true
    }

    fn show(&self, _view: &mut ClientView) {}
}

impl Setup {
    fn has_ended(&self) -> bool {
        self.stage == Stage::Done
    }

    fn advance(&mut self, now: Now, io: &mut Io<'_>) {
        match self.stage {
            Stage::AwaitBrokers => {
                if self.admin.metadata().broker_count() >= self.plan.brokers as usize {
                    self.create(now);
                } else {
                    self.refresh_metadata(now, io);
                }
            }
            Stage::Creating => {
                let answer = self.admin.answers().next();
                match answer {
                    None => {}
                    Some((_, Ok(ResponseKind::CreateTopics(response)))) => {
                        let failed = response.topics.iter().find_map(|topic| {
                            let error = ErrorCode::try_from_code(topic.error_code)?;
                            (error != ErrorCode::TopicAlreadyExists).then_some((topic, error))
                        });
                        match failed {
                            Some((topic, error)) => {
                                let why = topic.error_message.as_ref().map_or("", |message| message.as_str());
                                let name = topic.name.as_str();
                                let what =
                                    format!("cannot create topic {name}: {} {why}", errors::name(error));
                                io.halt(HaltReason::Fatal(what));
                            }
                            None => self.grow(now, io),
                        }
                    }
                    Some((_, Ok(ResponseKind::CreatePartitions(response)))) => {
                        match response
                            .results
                            .iter()
                            .find_map(|topic| ErrorCode::try_from_code(topic.error_code))
                        {
                            // An earlier attempt may have added the partitions.
                            None | Some(ErrorCode::InvalidPartitions) => self.batch_created(now, io),
                            Some(error) => io.halt(HaltReason::Fatal(format!(
                                "cannot add partitions: {}",
                                errors::name(error)
                            ))),
                        }
                    }
                    // The cluster may still be starting.
                    Some((_, _)) => self.create(now),
                }
            }
            Stage::AwaitLeaders if self.all_led() => self.stage = Stage::Done,
            Stage::AwaitLeaders => self.refresh_metadata(now, io),
            Stage::Done => {}
        }
    }

    /// Requests a metadata refresh unless one is pending.
    fn refresh_metadata(&mut self, now: Now, io: &mut Io<'_>) {
        if !self.admin.metadata().update_requested() {
            self.admin.metadata_mut().request_update();
            self.admin.poll(now, io);
        }
    }

    fn create(&mut self, now: Now) {
        if self.plan.topics.is_empty() {
            self.stage = Stage::Done;
        } else {
            self.stage = Stage::Creating;
            let fitting =
                |topic: &NewTopic| NewTopic { partitions: first_partitions(topic), ..topic.clone() };
            self.admin.call(now, AdminCall::CreateTopics(self.batch().iter().map(fitting).collect()));
        }
    }

    /// The next topics whose metadata records fit in one request.
    fn batch(&self) -> &[NewTopic] {
        let (rest, mut records) = (&self.plan.topics[self.created..], 0);
        let fitting = rest.iter().take_while(|topic| {
            records += 1 + topic.partitions.unsigned_abs() as usize + topic.configs.len();
            records <= RECORDS_MAX
        });
        &rest[..fitting.count().max(1)]
    }

    /// Adds the partitions that did not fit in the request that created their topic.
    fn grow(&mut self, now: Now, io: &mut Io<'_>) {
        match self.batch() {
            [topic] if first_partitions(topic) < topic.partitions => {
                let total = (topic.name.clone(), topic.partitions);
                self.admin.call(now, AdminCall::CreatePartitions(vec![total]));
                self.admin.poll(now, io);
            }
            _ => self.batch_created(now, io),
        }
    }

    fn batch_created(&mut self, now: Now, io: &mut Io<'_>) {
        self.created += self.batch().len();
        if self.created == self.plan.topics.len() {
            return self.await_leaders();
        }
        self.create(now);
        self.admin.poll(now, io);
    }

    fn await_leaders(&mut self) {
        self.stage = Stage::AwaitLeaders;
        for topic in &self.plan.topics {
            self.admin.metadata_mut().add_topic(&topic.name);
        }
    }

    fn all_led(&self) -> bool {
        let metadata = self.admin.metadata();
        (0..self.plan.topics.len()).map(TopicSlot).all(|slot| {
            let led = |partitions| (0..partitions as i32).all(|p| metadata.leader(slot, p).is_some());
            let topic = &self.plan.topics[slot.0];
            let is_growing = |count| (first_partitions(topic)..topic.partitions).contains(&(count as i32));
            metadata.partition_count(slot).is_some_and(|count| !is_growing(count) && led(count))
        })
    }
}

/// The number of partitions that a topic can be created with.
fn first_partitions(topic: &NewTopic) -> i32 {
    topic.partitions.min(RECORDS_MAX.saturating_sub(1 + topic.configs.len()) as i32)
}
