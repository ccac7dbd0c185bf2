//! Property test in which consumers crash, leave and switch protocols while appends fail and coordinators
//! fail over.
//!
//! No partition may have two readers, and every partition must end up with one.

use proptest::prelude::*;
use trial_node::{Behavior, KafkaFault, Span};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_wire::messages::JoinGroupResponse;
use trial_wire::messages::join_group_request::JoinGroupRequestProtocol;
use trial_wire::messages::join_group_response::JoinGroupResponseMember;
use trial_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use trial_wire::{ErrorCode, StrBytes};

use super::super::driver::{Driver, join, sync, text};
use super::super::offsets::commit;
use super::{ILLEGAL, REBALANCE, UNKNOWN, beat, given, group, holding, leave, read_assignment};
use crate::CoordinatorCallId;
use crate::group::GroupConfig;
use crate::group::consumer_protocol::Subscription;

const PARTITIONS: i32 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Protocol {
    Eager,
    Cooperative,
    Consumer,
}

#[derive(Clone, Debug)]
enum State {
    /// Needs to join or rejoin.
    Joins,
    WaitsForJoin(CoordinatorCallId),
    Syncs(Vec<JoinGroupResponseMember>),
    WaitsForSync(CoordinatorCallId),
    Stable,
}

/// A consumer's process.
#[derive(Clone, Debug)]
struct Process {
    index: usize,
    lives: usize,
    protocol: Protocol,
    instance: Option<&'static str>,
    id: StrBytes,
    /// The generation or member epoch; 0 or -1 outside a group.
    epoch: i32,
    state: State,
    reads: SortedSet<i32>,
    /// The last assignment received as a KIP-848 member.
    told: SortedSet<i32>,
}

impl Process {
    fn new(index: usize, protocol: Protocol) -> Process {
        let instance = (index == 2).then_some("host");
        let mut process = Process {
            index,
            lives: 0,
            protocol,
            instance,
            id: StrBytes::new(),
            epoch: 0,
            state: State::Joins,
            reads: SortedSet::new(),
            told: SortedSet::new(),
        };
        process.restart(protocol);
        process
    }

    /// Restarts the process, discarding its state.
    fn restart(&mut self, protocol: Protocol) {
        self.lives += 1;
        self.protocol = protocol;
        self.lose();
        self.id = match protocol {
            Protocol::Consumer => text(&format!("m{}-{}", self.index, self.lives)),
            Protocol::Eager | Protocol::Cooperative => StrBytes::new(),
        };
    }

    /// Resets the state after removal from the group.
    fn lose(&mut self) {
        self.epoch = if self.protocol == Protocol::Consumer { 0 } else { -1 };
        self.reads.clear();
        self.told.clear();
        self.state = State::Joins;
    }

    fn leave(&mut self, driver: &mut Driver) {
        match self.protocol {
            Protocol::Consumer if self.epoch > 0 => {
                let epoch = if self.instance.is_some() { -2 } else { -1 };
                beat(driver, (&self.id, self.instance), epoch, None);
            }
            Protocol::Eager | Protocol::Cooperative if self.instance.is_none() && !self.id.is_empty() => {
                leave(driver, &self.id);
            }
            _ => {}
        }
    }

    fn act(&mut self, driver: &mut Driver) {
        match self.protocol {
            Protocol::Consumer => self.act_consumer(driver),
            Protocol::Eager | Protocol::Cooperative => self.act_classic(driver),
        }
    }

    fn act_consumer(&mut self, driver: &mut Driver) {
        self.reads.retain(|partition| self.told.contains(partition));
        let reads: Vec<i32> = self.reads.iter().copied().collect();
        let answer = beat(driver, (&self.id, self.instance), self.epoch, Some(&reads));
        match ErrorCode::try_from_code(answer.error_code) {
            None => {}
            Some(ErrorCode::CoordinatorNotAvailable) => return,
            Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId) => return self.lose(),
            // The group was downgraded.
            Some(ErrorCode::GroupIdNotFound) if self.epoch > 0 => return self.lose(),
            // The session of the killed predecessor must expire first.
            Some(ErrorCode::UnreleasedInstanceId) if self.epoch == 0 => return,
            other => panic!("{other:?}: {:?}", answer.error_message),
        }
        self.epoch = answer.member_epoch;
        if let Some(assignment) = &answer.assignment {
            self.told = assignment.topic_partitions.iter().flat_map(|t| t.partitions.clone()).collect();
            self.reads.extend(self.told.iter().copied());
        }
    }

    fn act_classic(&mut self, driver: &mut Driver) {
        match self.state.clone() {
            State::Joins => {
                if self.protocol == Protocol::Eager {
                    self.reads.clear();
                }
                let reads: Vec<i32> = self.reads.iter().copied().collect();
                let protocol = JoinGroupRequestProtocol::default()
                    .with_name(text("range"))
                    .with_metadata(holding(&reads));
                let request = join(&self.id, self.instance).with_protocols(vec![protocol]);
                self.state = State::WaitsForJoin(driver.join(9, request));
                self.hear(driver);
            }
            State::Syncs(members) => {
                let request = sync(self.epoch, &self.id, &[]).with_group_instance_id(self.instance.map(text));
                let request = request.with_assignments(self.assign(&members));
                self.state = State::WaitsForSync(driver.send(5, request));
                self.hear(driver);
            }
            State::WaitsForJoin(_) | State::WaitsForSync(_) => self.hear(driver),
            State::Stable => {
                let error = driver.beat(self.epoch, &self.id, self.instance);
                self.take(error);
            }
        }
    }

    /// Handles the awaited response, if it has arrived.
    fn hear(&mut self, driver: &mut Driver) {
        match self.state {
            State::WaitsForJoin(call) => {
                let Some(answer) = driver.joined(call) else { return };
                let JoinGroupResponse { error_code, member_id, generation_id, members, .. } = answer;
                if error_code == ErrorCode::MemberIdRequired.code() {
                    self.id = member_id;
                    self.state = State::Joins;
                } else if error_code != 0 {
                    self.state = State::Joins;
                    self.take(error_code);
                } else {
                    self.id = member_id;
                    self.epoch = generation_id;
                    self.state = State::Syncs(members);
                }
            }
            State::WaitsForSync(call) => match read_assignment(driver, call) {
                None => {}
                Some(Err(error)) => {
                    self.state = State::Joins;
                    self.take(error);
                }
                Some(Ok(assigned)) => {
                    let assigned: SortedSet<i32> = assigned.into_iter().collect();
                    // A member acknowledges a revocation by rejoining (KIP-429).
                    let gives_up = !self.reads.is_subset(&assigned);
                    self.reads = assigned;
                    self.state = if gives_up { State::Joins } else { State::Stable };
                }
            },
            _ => {}
        }
    }

    fn take(&mut self, error: i16) {
        match error {
            0 => {}
            REBALANCE => self.state = State::Joins,
            UNKNOWN => {
                self.lose();
                self.id = StrBytes::new();
            }
            ILLEGAL => self.lose(),
            // An earlier process owns the instance id, so this one gives up its membership.
            error if error == ErrorCode::FencedInstanceId.code() => {
                self.lose();
                self.id = StrBytes::new();
            }
            error => match ErrorCode::try_from_code(error) {
                Some(ErrorCode::CoordinatorNotAvailable | ErrorCode::NotCoordinator) => {}
                other => panic!("{other:?}"),
            },
        }
    }

    /// Spreads the partitions over the members, withholding any that another member still owns.
    fn assign(&self, members: &[JoinGroupResponseMember]) -> Vec<SyncGroupRequestAssignment> {
        let owners: SortedMap<i32, usize> = members
            .iter()
            .enumerate()
            .flat_map(|(index, member)| {
                let said = Subscription::decode(&member.metadata).expect("it is ConsumerProtocol");
                let owned: Vec<i32> = said.owned.iter().flat_map(|topic| topic.partitions.clone()).collect();
                owned.into_iter().map(move |partition| (partition, index))
            })
            .collect();
        let assignments = members.iter().enumerate().map(|(index, member)| {
            let shall_have = (0..PARTITIONS).filter(|p| *p as usize % members.len() == index);
            let may_have: Vec<i32> =
                shall_have.filter(|p| owners.get(p).is_none_or(|owner| *owner == index)).collect();
            SyncGroupRequestAssignment::default()
                .with_member_id(member.member_id.clone())
                .with_assignment(given(&may_have))
        });
        assignments.collect()
    }

    /// Returns true if the member's commits are accepted, or would be outside a rebalance.
    fn is_known(&self, driver: &Driver) -> bool {
        let error = commit(&mut driver.clone(), 0, self.epoch, &self.id);
        !self.id.is_empty() && self.epoch >= 0 && (error == 0 || error == REBALANCE)
    }
}

/// Asserts that no two members allowed to commit read the same partition.
fn assert_exclusive(driver: &Driver, processes: &[Process]) {
    let mut readers = SortedMap::new();
    for process in processes.iter().filter(|process| process.is_known(driver)) {
        for partition in &process.reads {
            let other = readers.insert(*partition, &process.id);
            assert_eq!(other, None, "both {other:?} and {:?} read {partition}", process.id);
        }
    }
}

#[derive(Clone, Debug)]
enum Step {
    Act(usize),
    Refuse(usize),
    Kill(usize),
    Leave(usize),
    Switch(usize),
    Pass(u64),
    FailOver,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        20 => (0..4usize).prop_map(Step::Act),
        1 => (0..4usize).prop_map(Step::Refuse),
        1 => (0..4usize).prop_map(Step::Kill),
        1 => (0..4usize).prop_map(Step::Leave),
        3 => (0..4usize).prop_map(Step::Switch),
        4 => (1..8u64).prop_map(Step::Pass),
        1 => Just(Step::FailOver),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn partitions_are_exclusive_and_eventually_assigned(
        cooperative in any::<bool>(),
        begin in prop::array::uniform4(any::<bool>()),
        steps in prop::collection::vec(step(), 1..150),
    ) {
        let classic = if cooperative { Protocol::Cooperative } else { Protocol::Eager };
        let behavior = Behavior::default().fixing([
            KafkaFault::MigrationPause,
            KafkaFault::DowngradeForgetsPartitions,
            KafkaFault::EarlyUpgradeKillsConsumer,
        ]);
let config = GroupConfig { behavior, consumer_session_timeout: Span::from_secs(10), ..GroupConfig::default() };
        let mut driver = Driver::with_config(config);
        let protocol = |consumer: bool| if consumer { Protocol::Consumer } else { classic };
        let mut processes: Vec<Process> =
            (0..4).map(|index| Process::new(index, protocol(begin[index]))).collect();
        for step in steps {
            match step {
                Step::Act(i) => processes[i].act(&mut driver),
                Step::Refuse(i) => {
                    driver.fail = Some(ErrorCode::NotEnoughReplicas);
                    processes[i].act(&mut driver);
                    driver.fail = None;
                }
                Step::Kill(i) => {
                    let same = processes[i].protocol;
                    processes[i].restart(same);
                }
                Step::Leave(i) | Step::Switch(i) => {
                    processes[i].leave(&mut driver);
                    let is_consumer = processes[i].protocol == Protocol::Consumer;
                    let switches = matches!(step, Step::Switch(_));
                    processes[i].restart(protocol(is_consumer != switches));
                }
                Step::Pass(secs) => driver.pass(Span::from_secs(secs)),
                Step::FailOver => driver.fail_over(),
            }
            assert_exclusive(&driver, &processes);
        }
        for _ in 0..60 {
            for process in &mut processes {
                process.act(&mut driver);
            }
            driver.pass(Span::from_secs(2));
            assert_exclusive(&driver, &processes);
        }
        let mut read: Vec<i32> = processes.iter().flat_map(|process| process.reads.iter().copied()).collect();
        read.stable_sort();
        prop_assert_eq!(read, (0..PARTITIONS).collect::<Vec<_>>(), "{:#?}", processes);
        let any_consumer = processes.iter().any(|process| process.protocol == Protocol::Consumer);
        let is_classic = group(&driver).contains("classic true");
        prop_assert_eq!(any_consumer, !is_classic, "{}", group(&driver));
        prop_assert!(group(&driver).ends_with("members 4"), "{}", group(&driver));
        driver.fail_over();
    }
}
