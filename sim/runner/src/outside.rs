//! Connects external clients to a run. They share one simulated host, and the caller drives their requests.

use trial_broker::BrokerConfig;
use trial_checkers::Checkers;
use trial_metadata::MetadataImage;
use trial_metadata::config::StaticConfig;
use trial_node::{
    ConnId, Endpoint, Input, NodeId, Offset, ProducerEpoch, ProducerId, Request, Time, TopicPartition,
};
use trial_scenarios::plan::{self, topic_name};
use trial_scenarios::properties;
use trial_wire::message::MessageError;
use trial_wire::{RequestKind, TopicName};
use trial_world::{Engine, HostId, World};

use crate::member::Member;
use crate::run::{Run, RunError};
use crate::traffic::RequestStats;

/// The interface for external clients. Requires [`RunOptions::outside`](crate::RunOptions::outside).
impl Run {
    /// Returns the brokers' advertised endpoints in node id order.
    pub fn bootstrap(&self) -> Vec<Endpoint> {
        plan::bootstrap(&self.scenario)
    }

    /// Returns true if clients use a separate listener with authentication or authorization.
    pub fn is_secured(&self) -> bool {
        BrokerConfig::is_secured(&properties(&self.scenario.cluster.config))
    }

    /// Returns the initial broker config.
    ///
    /// # Panics
    /// Never for a validated scenario.
    pub fn broker_config(&self) -> trial_metadata::config::BrokerConfig {
        let properties = properties(&self.scenario.cluster.config);
        let given = properties.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let given = StaticConfig::parse(given).expect("the scenario was checked");
        trial_metadata::config::BrokerConfig::resolve(&given, &MetadataImage::default(), NodeId(0))
    }

    /// The end of the warm-up, by which the cluster has formed and its topics exist.
    pub fn warm(&self) -> Time {
        Time::ZERO + self.scenario.warmup
    }

    /// The current simulated time.
    pub fn now(&self) -> Time {
        self.world.now()
    }

    /// The time of the next event or fault, assuming no external input.
    pub fn next_event(&self) -> Option<Time> {
        let fault = self.moments.front().map(|moment| moment.at);
        self.world.next_event().into_iter().chain(fault).min()
    }

    /// Runs events and faults up to and including `until`. The first call starts the hosts.
    ///
    /// # Errors
    /// [`RunError`] if the run cannot continue.
    pub fn run_until(&mut self, until: Time) -> Result<(), RunError> {
        self.begin();
        while let Some(moment) = self.moments.front().copied().filter(|moment| moment.at <= until) {
            self.moments.pop_front();
            self.pass(moment, &mut |_| ())?;
        }
        self.advance(until, &mut |_| ())
    }

    /// Opens an external client connection. Returns `None` while a fault keeps the external clients' host
    /// down.
    pub fn connect(&mut self, to: &Endpoint) -> Option<ConnId> {
        let (world, host) = self.outside();
        let conn = world.outside_connect(host, to)?;
        self.traffic.connected();
        Some(conn)
    }

    /// Sends an external client's request, or drops it if the connection is closed.
    ///
    /// # Errors
    /// [`MessageError`] if the request cannot be encoded in its API version.
    pub fn request(&mut self, conn: ConnId, request: Request) -> Result<(), MessageError> {
        let requested = RequestStats::new(self.world.now(), &request);
        let asked = AdminChanges::of(&request.body);
        let (world, host) = self.outside();
        world.outside_request(host, conn, request)?;
        // Count the request only after the world has accepted it.
        self.traffic.request(conn, requested);
        asked.tell(&mut self.watch.checkers);
        Ok(())
    }

    /// Closes an external client connection.
    pub fn close(&mut self, conn: ConnId) {
        let (world, host) = self.outside();
        world.outside_close(host, conn);
        self.traffic.closed(conn);
    }

    /// The number of bytes sent on `conn` that the broker has not read yet.
    pub fn unread(&self, conn: ConnId) -> u64 {
        self.outside.map_or(0, |host| self.world.outside_unread(host, conn))
    }

    /// Drains the inputs delivered to external clients, in arrival order.
    pub fn arrivals(&mut self) -> Vec<Input> {
        let arrivals = self.world.arrivals();
        arrivals.iter().for_each(|arrival| self.traffic.arrived(arrival.at, &arrival.input));
        arrivals.into_iter().map(|arrival| arrival.input).collect()
    }

    /// Returns the event count, time and trace hash at a checkpoint, if the run has reached it.
    pub fn checkpoint(&self, index: usize) -> Option<(u64, Time, u128)> {
        self.world.checkpoints().get(index).map(|c| (c.event, c.at, c.hash))
    }

    fn outside(&mut self) -> (&mut World<Member>, HostId) {
        (&mut self.world, self.outside.expect("external clients are enabled"))
    }
}

/// Changes requested by an external client that the checkers would otherwise report as violations.
#[derive(Default)]
struct AdminChanges {
    /// Transaction markers written by an administrator.
    markers: Vec<((ProducerId, ProducerEpoch), bool, TopicPartition)>,
    /// Partitions and the offset to delete up to. `None` deletes all records.
    deletions: Vec<(TopicPartition, Option<Offset>)>,
    /// Topics whose retention may change. `None` means any topic.
    retention: Vec<Option<TopicName>>,
}

impl AdminChanges {
    fn of(request: &RequestKind) -> AdminChanges {
        let mut asked = AdminChanges::default();
        let tp = |topic: &TopicName, partition| TopicPartition { topic: topic.clone(), partition };
        match request {
            RequestKind::WriteTxnMarkers(request) => {
                for marker in &request.markers {
                    let producer = (ProducerId(*marker.producer_id), ProducerEpoch(marker.producer_epoch));
                    for topic in &marker.topics {
                        let named = topic.partition_indexes.iter().map(|index| tp(&topic.name, *index));
                        asked.markers.extend(named.map(|tp| (producer, marker.transaction_result, tp)));
                    }
                }
            }
            RequestKind::DeleteRecords(request) => {
                for topic in &request.topics {
                    let before = |offset| (offset >= 0).then_some(Offset(offset));
                    let named = topic.partitions.iter();
                    asked
                        .deletions
                        .extend(named.map(|p| (tp(&topic.name, p.partition_index), before(p.offset))));
                }
            }
            RequestKind::AlterConfigs(request) => {
                asked.retention =
                    request.resources.iter().map(|r| topic(r.resource_type, &r.resource_name)).collect();
            }
            RequestKind::IncrementalAlterConfigs(request) => {
                asked.retention =
                    request.resources.iter().map(|r| topic(r.resource_type, &r.resource_name)).collect();
            }
            // A deleted topic may be recreated with the broker's defaults. A deletion by id could affect any
            // topic.
            RequestKind::DeleteTopics(request) => {
                let named = request.topic_names.iter().cloned().map(Some);
                asked.retention =
                    request.topics.iter().map(|topic| topic.name.clone()).chain(named).collect();
            }
            // This may recreate a deleted topic with different configs.
            RequestKind::CreateTopics(request) => {
                asked.retention = request.topics.iter().map(|topic| Some(topic.name.clone())).collect();
            }
            _ => {}
        }
        asked
    }

    fn tell(self, checkers: &mut Checkers) {
        for (producer, commit, tp) in self.markers {
            checkers.marker_requested(producer, commit, tp);
        }
        for (tp, before) in self.deletions {
            checkers.deletion_requested(&tp, before);
        }
        for topic in self.retention {
            checkers.retention_may_change(topic.as_ref());
        }
    }
}

/// Returns a config resource's topic, or `None` for other resources such as brokers.
fn topic(resource_type: i8, name: &str) -> Option<TopicName> {
    const TOPIC: i8 = 2;
    (resource_type == TOPIC).then(|| topic_name(name))
}

#[cfg(test)]
mod tests {
    use trial_wire::StrBytes;
    use trial_wire::messages::alter_configs_request::AlterConfigsResource;
    use trial_wire::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
    use trial_wire::messages::delete_topics_request::DeleteTopicState;
    use trial_wire::messages::{
        AlterConfigsRequest, DeleteRecordsRequest, DeleteTopicsRequest, MetadataRequest,
    };

    use super::*;
    use crate::RunOptions;
    use trial_scenarios::{BARE, Scenario};

    #[test]
    fn deleting_a_topic_may_change_its_retention() {
        let orders = || topic_name("orders");
        let by_name = DeleteTopicState::default().with_name(Some(orders()));
        let asked = |request| AdminChanges::of(&RequestKind::DeleteTopics(request)).retention;
        let named = DeleteTopicsRequest::default().with_topics(vec![by_name, DeleteTopicState::default()]);
        assert_eq!(asked(named), [Some(orders()), None]);
        assert_eq!(asked(DeleteTopicsRequest::default().with_topic_names(vec![orders()])), [Some(orders())]);
    }

    #[test]
    fn checkers_are_told_what_a_client_may_delete() {
        let before = |partition, offset| {
            DeleteRecordsPartition::default().with_partition_index(partition).with_offset(offset)
        };
        let named = DeleteRecordsTopic::default().with_name(topic_name("orders"));
        let named = named.with_partitions(vec![before(0, 7), before(1, -1)]);
        let request = DeleteRecordsRequest::default().with_topics(vec![named]);
        let asked = AdminChanges::of(&RequestKind::DeleteRecords(request));
        let tp = |partition| TopicPartition::new("orders", partition);
        assert_eq!(asked.deletions, [(tp(0), Some(Offset(7))), (tp(1), None)]);
        let resource = |kind, name: &'static str| {
            AlterConfigsResource::default()
                .with_resource_type(kind)
                .with_resource_name(StrBytes::from_static_str(name))
        };
        let request =
            AlterConfigsRequest::default().with_resources(vec![resource(2, "orders"), resource(4, "1")]);
        let asked = AdminChanges::of(&RequestKind::AlterConfigs(request));
        assert_eq!(asked.retention, [Some(topic_name("orders")), None]);
    }

    #[test]
    fn a_request_that_its_version_cannot_express_is_not_counted() {
        let scenario = Scenario::to_serve("serve.toml", BARE).expect("valid input");
        let options = RunOptions { outside: Some(0), ..RunOptions::default() };
        let mut run = Run::new(scenario, options).expect("there is no corpus to fail");
        run.run_until(run.warm()).expect("the cluster forms");
        let conn = run.connect(&run.bootstrap()[0]).expect("nothing keeps the host down");
        // This flag requires version 4 or later.
        let body = MetadataRequest::default().with_topics(None).with_allow_auto_topic_creation(false);
        let request = |api_version| Request {
            correlation_id: 1,
            api_version,
            client_id: Default::default(),
            body: Box::new(RequestKind::Metadata(body.clone())),
        };
        run.request(conn, request(3)).expect_err("the operation fails");
        run.request(conn, request(4)).expect("the operation succeeds");
        assert_eq!(run.traffic.record().requests, 1);
    }
}
