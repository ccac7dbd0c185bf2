//! The setup workload: creates the topics that the other workloads use.

use trial_client::admin::{Admin, AdminCall, AdminConfig, AlterConfig, ConfigTarget, NewTopic, RawCall};
use trial_client::errors;
use trial_client::network::TopicSlot;
use trial_node::{ConnId, HaltReason, Input, Io, Now, OpenError, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, ResponseKind, StrBytes};

use super::app::App;
use super::config::{ClientConfig, WorkloadConfig};
use super::view::ClientView;

/// The most metadata records that a controller writes for one request.
const RECORDS_MAX: usize = 10_000;

/// Waits for the brokers, creates topics, then waits until every partition has a leader. Existing topics are
/// left unchanged, unless they need several requests to create. See [`crate::ClientNode::is_done`].
#[derive(Clone, Debug)]
pub struct SetupWorkload {
    /// The number of brokers to wait for, at least 1.
    pub brokers: u32,
    /// The topics to create.
    pub topics: Vec<NewTopic>,
    /// Group configs, by group. They are set first, so that no member finds a topic before they hold.
    pub group_configs: SortedMap<String, SortedMap<String, String>>,
    /// Calls that are made only for their effects, once the topics have leaders. Their answers are ignored.
    pub first_calls: Vec<RawCall>,
    /// Kafka admin client configs.
    pub config: SortedMap<String, String>,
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
enum SetupProgress {
    AwaitBrokers,
    Configuring,
    Creating,
    AwaitLeaders,
    /// This many of the first calls have no answer yet.
    Calling(usize),
    Done,
}

#[derive(Clone)]
pub(super) struct Setup {
    plan: SetupWorkload,
    admin: Admin,
    stage: SetupProgress,
    /// The number of topics that exist so far.
    created: usize,
    /// The number of partitions that the last request for the next topic asked for.
    asked: i32,
}

impl Setup {
    pub fn new(process: &ClientConfig, plan: SetupWorkload) -> Result<Setup, OpenError> {
        let client_id = StrBytes::from_string(format!("{}-admin", process.client_id.as_str()));
        let mut config = plan.admin_config()?;
        config.network.behavior = process.behavior;
        let admin = Admin::new(config, client_id, process.bootstrap.clone())?;
        Ok(Setup { plan, admin, stage: SetupProgress::AwaitBrokers, created: 0, asked: 0 })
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
        self.stage == SetupProgress::Done
    }

    fn advance(&mut self, now: Now, io: &mut Io<'_>) {
        match self.stage {
            SetupProgress::AwaitBrokers => {
                if self.admin.metadata().broker_count() >= self.plan.brokers as usize {
                    self.configure_groups(now);
                } else {
                    self.refresh_metadata(now, io);
                }
            }
            SetupProgress::Configuring => self.take_configuration(now, io),
            SetupProgress::Creating => self.take_answer(now, io),
            SetupProgress::AwaitLeaders if self.all_led() => self.make_first_calls(now),
            SetupProgress::AwaitLeaders => self.refresh_metadata(now, io),
            SetupProgress::Calling(open) => {
                let answered = self.admin.answers().count();
                self.await_calls(open - answered);
            }
            SetupProgress::Done => {}
        }
    }

    fn make_first_calls(&mut self, now: Now) {
        for call in &self.plan.first_calls {
            self.admin.call(now, AdminCall::Raw(Box::new(call.clone())));
        }
        self.await_calls(self.plan.first_calls.len());
    }

    fn await_calls(&mut self, open: usize) {
        self.stage = if open == 0 { SetupProgress::Done } else { SetupProgress::Calling(open) };
    }

    fn configure_groups(&mut self, now: Now) {
        if self.plan.group_configs.is_empty() {
            return self.create(now);
        }

        let text = |text: &String| StrBytes::from_string(text.clone());
        let groups = self.plan.group_configs.iter().map(|(group, configs)| {
            let changes = configs
                .iter()
                .map(|(name, value)| AlterConfig { name: text(name), value: Some(text(value)) });
            (ConfigTarget::Group(text(group)), changes.collect())
        });
        self.stage = SetupProgress::Configuring;
        self.admin.call(now, AdminCall::AlterConfigs(groups.collect()));
    }

    fn take_configuration(&mut self, now: Now, io: &mut Io<'_>) {
        let Some((_, answer)) = self.admin.answers().next() else { return };
        let Ok(ResponseKind::IncrementalAlterConfigs(response)) = answer else {
            // The cluster may still be starting.
            self.configure_groups(now);
            return self.admin.poll(now, io);
        };

        let failed =
            response.responses.iter().find_map(|it| Some((it, ErrorCode::try_from_code(it.error_code)?)));
        let Some((group, error)) = failed else { return self.create(now) };
        let why = group.error_message.as_ref().map_or("", |message| message.as_str());
        let name = group.resource_name.as_str();
        io.halt(HaltReason::Fatal(format!("cannot configure group {name}: {} {why}", errors::name(error))));
    }

    /// Handles the answer to the call that creates topics or adds partitions, if it has come.
    fn take_answer(&mut self, now: Now, io: &mut Io<'_>) {
        let Some((_, answer)) = self.admin.answers().next() else { return };
        match answer {
            Ok(ResponseKind::CreateTopics(response)) => {
                let failed = response.topics.iter().find_map(|topic| {
                    let error = ErrorCode::try_from_code(topic.error_code)?;
                    (error != ErrorCode::TopicAlreadyExists).then_some((topic, error))
                });
                match failed {
                    Some((topic, error)) => {
                        let why = topic.error_message.as_ref().map_or("", |message| message.as_str());
                        let name = topic.name.as_str();
                        let what = format!("cannot create topic {name}: {} {why}", errors::name(error));
                        io.halt(HaltReason::Fatal(what));
                    }
                    None => {
                        self.asked = first_partitions(&self.batch()[0]);
                        self.grow(now, io);
                    }
                }
            }
            Ok(ResponseKind::CreatePartitions(response)) => {
                match response.results.iter().find_map(|topic| ErrorCode::try_from_code(topic.error_code)) {
                    // An earlier attempt may have added the partitions.
                    None | Some(ErrorCode::InvalidPartitions) => self.grow(now, io),
                    Some(error) => {
                        io.halt(HaltReason::Fatal(format!("cannot add partitions: {}", errors::name(error))))
                    }
                }
            }
            // The cluster may still be starting.
            _ => self.create(now),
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
            self.make_first_calls(now);
        } else {
            self.stage = SetupProgress::Creating;
            let fitting =
                |topic: &NewTopic| NewTopic { partitions: first_partitions(topic), ..topic.clone() };
            self.admin.call(now, AdminCall::CreateTopics(self.batch().iter().map(fitting).collect()));
        }
    }

    /// The next topics whose metadata records fit in one request.
    fn batch(&self) -> &[NewTopic] {
        let rest = &self.plan.topics[self.created..];
        let mut records = 0;
        let fitting = rest.iter().take_while(|topic| {
            records += 1 + topic.partitions.unsigned_abs() as usize + topic.configs.len();
            records <= RECORDS_MAX
        });
        &rest[..fitting.count().max(1)]
    }

    /// Adds as many of the partitions that did not fit in earlier requests as fit in one.
    fn grow(&mut self, now: Now, io: &mut Io<'_>) {
        match self.batch() {
            [topic] if self.asked < topic.partitions => {
                let total = (topic.name.clone(), topic.partitions.min(self.asked + RECORDS_MAX as i32));
                self.asked = total.1;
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
        self.stage = SetupProgress::AwaitLeaders;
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
