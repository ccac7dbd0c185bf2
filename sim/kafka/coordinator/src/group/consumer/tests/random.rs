//! Property test with lost responses, member churn, failed appends and coordinator failovers.
//!
//! No two unfenced members may own the same partition, and every member must end up with a share.

use proptest::prelude::*;
use trial_node::{Behavior, KafkaVersion, Span};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_wire::messages::ConsumerGroupHeartbeatResponse;
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::driver::{Driver, alive, join, owning, text};
use crate::group::GroupConfig;

/// A well-behaved KIP-848 consumer.
#[derive(Clone, Debug, Default)]
struct Client {
    index: usize,
    lives: usize,
    id: String,
    instance_id: Option<StrBytes>,
    epoch: i32,
    /// The partitions being consumed.
    reads: SortedSet<i32>,
    /// The last assignment received.
    assigned: SortedSet<i32>,
    /// True if the last response was lost, so the next heartbeat must include all fields.
    uncertain: bool,
    revokes_slowly: bool,
    subscribes_to: Vec<TopicName>,
}

impl Client {
    fn new(index: usize) -> Client {
        let mut client =
            Client { index, subscribes_to: vec![TopicName(text("orders"))], ..Client::default() };
        if index == 2 {
            client.instance_id = Some(text("host-2"));
        }
        if index == 3 {
            client.subscribes_to.push(TopicName(text("absent")));
        }
        client.restart();
        client
    }

    /// Restarts the process, discarding its state.
    fn restart(&mut self) {
        self.lives += 1;
        self.id = format!("m{}-{}", self.index, self.lives);
        self.forget();
    }

    fn forget(&mut self) {
        (self.epoch, self.reads, self.assigned) = (0, SortedSet::new(), SortedSet::new());
    }

    fn beat(&mut self, driver: &mut Driver, lost: bool) {
        if self.revokes_slowly {
            self.revokes_slowly = false;
        } else {
            self.reads.retain(|partition| self.assigned.contains(partition));
        }
        let reads: Vec<i32> = self.reads.iter().copied().collect();
        let request = if self.epoch == 0 {
            join(&self.id).with_subscribed_topic_names(Some(self.subscribes_to.clone()))
        } else if self.uncertain {
            owning(&self.id, self.epoch, &reads)
                .with_rebalance_timeout_ms(60_000)
                .with_subscribed_topic_names(Some(self.subscribes_to.clone()))
        } else {
            owning(&self.id, self.epoch, &reads)
        };
        let response = driver.beat(request.with_instance_id(self.instance_id.clone()));
        if lost {
            self.uncertain = true;
        } else {
            self.take(&response);
        }
    }

    fn take(&mut self, response: &ConsumerGroupHeartbeatResponse) {
        self.uncertain = false;
        match ErrorCode::try_from_code(response.error_code) {
            None => {}
            Some(ErrorCode::CoordinatorNotAvailable) => {
                self.uncertain = true;
                return;
            }
            Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId) => return self.forget(),
            // The session of the killed predecessor must expire first.
            Some(ErrorCode::UnreleasedInstanceId) if self.epoch == 0 => return,
            other => panic!("{other:?}: {:?}", response.error_message),
        }
        self.epoch = response.member_epoch;
        if let Some(assignment) = &response.assignment {
            self.assigned = assignment.topic_partitions.iter().flat_map(|t| t.partitions.clone()).collect();
            self.reads.extend(self.assigned.iter().copied());
        }
    }

    fn leave(&mut self, driver: &mut Driver) {
        if self.epoch > 0 {
            let epoch = if self.instance_id.is_some() { -2 } else { -1 };
            driver.beat(alive(&self.id, epoch).with_instance_id(self.instance_id.clone()));
        }
        self.restart();
    }
}

/// Asserts that no partition has two owners and that unfenced members read only their own.
fn assert_exclusive(driver: &Driver, clients: &[Client]) {
    let owners = driver.owners();
    let known: SortedMap<i32, &str> =
        owners.iter().map(|(id, _, partition)| (*partition, id.as_str())).collect();
    assert_eq!(known.len(), owners.len(), "{owners:?}");
    for client in clients.iter().filter(|client| driver.members().contains(&client.id)) {
        for partition in &client.reads {
            assert_eq!(known.get(partition), Some(&client.id.as_str()), "who may read {partition}?");
        }
    }
}

#[derive(Clone, Debug)]
enum Step {
    Beat(usize),
    Lose(usize),
    Linger(usize),
    Refuse(usize),
    Leave(usize),
    Kill(usize),
    Pass(u64),
    Partitions(i32),
    FailOver,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        12 => (0..4usize).prop_map(Step::Beat),
        2 => (0..4usize).prop_map(Step::Lose),
        2 => (0..4usize).prop_map(Step::Linger),
        1 => (0..4usize).prop_map(Step::Refuse),
        1 => (0..4usize).prop_map(Step::Leave),
        1 => (0..4usize).prop_map(Step::Kill),
        2 => (1..50u64).prop_map(Step::Pass),
        1 => (1..9i32).prop_map(Step::Partitions),
        1 => Just(Step::FailOver),
    ]
}

proptest! {
    #[test]
    fn partitions_are_exclusive_and_eventually_assigned(
        steps in prop::collection::vec(step(), 1..80),
        kafka in prop::sample::select(&[KafkaVersion::V4_1, KafkaVersion::V4_2, KafkaVersion::V4_4][..]),
    ) {
        let mut partitions = 5;
        let config = GroupConfig { behavior: Behavior::default().with_kafka(kafka), ..GroupConfig::default() };
        let mut driver = Driver::new(config, &[("orders", partitions)]);
        let mut clients: Vec<Client> = (0..4).map(Client::new).collect();
        for step in steps {
            driver.wall_ms += 300;
            match step {
                Step::Beat(i) => clients[i].beat(&mut driver, false),
                Step::Lose(i) => clients[i].beat(&mut driver, true),
                Step::Linger(i) => {
                    clients[i].revokes_slowly = true;
                    clients[i].beat(&mut driver, false);
                }
                Step::Refuse(i) => {
                    driver.refuses_appends = true;
                    clients[i].beat(&mut driver, false);
                    driver.refuses_appends = false;
                }
                Step::Kill(i) => clients[i].restart(),
                Step::Leave(i) => clients[i].leave(&mut driver),
                Step::Pass(secs) => driver.pass(Span::from_secs(secs)),
                Step::Partitions(n) if n > partitions => {
                    partitions = n;
                    driver.set_topic("orders", Some(n));
                }
                Step::Partitions(_) => {}
                Step::FailOver => driver.fail_over(),
            }
            assert_exclusive(&driver, &clients);
        }
        // A fenced member that is still in the group can rejoin once its session expires.
        for _ in 0..30 {
            for client in &mut clients {
                client.beat(&mut driver, false);
            }
            driver.pass(Span::from_secs(5));
            driver.wall_ms += 5_000;
            assert_exclusive(&driver, &clients);
        }
        let mut read: Vec<i32> = clients.iter().flat_map(|client| client.reads.iter().copied()).collect();
        read.stable_sort();
        prop_assert_eq!(read, (0..partitions).collect::<Vec<_>>());
        let loads = || clients.iter().map(|client| client.reads.len());
        prop_assert!(loads().max().unwrap() - loads().min().unwrap() <= 1);
        prop_assert_eq!(driver.group().map(|group| group.1), Some(false));
        driver.fail_over();
    }
}
