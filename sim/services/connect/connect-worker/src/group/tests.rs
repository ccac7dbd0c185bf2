use trial_connect_api::TaskId;
use trial_node::{Span, Time};

use super::assignor::{Assignor, Loads};
use super::protocol::{Assignment, Jobs, Metadata};
use crate::store::Job;

const DELAY: Span = Span::from_secs(300);

fn tasks(numbers: impl IntoIterator<Item = u32>) -> Jobs {
    numbers.into_iter().map(|task| Job::Task(TaskId { connector: "c".to_owned(), task })).collect()
}

/// Members that do what the assignor says.
struct Group {
    assignor: Assignor,
    configured: Jobs,
    loads: Loads,
    /// True if the last rebalance revoked anything, so that a member joins again.
    has_revoked: bool,
}

impl Group {
    fn new(members: &[&str], count: u32, delay_max: Span) -> Group {
        let loads = members.iter().map(|member| (member.to_string(), Jobs::new())).collect();
        let assignor = Assignor::new(delay_max);
        let mut group = Group { assignor, configured: tasks(0..count), loads, has_revoked: false };
        group.rebalance(0);
        group
    }

    fn rebalance(&mut self, second: u64) -> Span {
        let plan = self.assignor.assign(Time::ZERO + Span::from_secs(second), &self.configured, &self.loads);
        for (member, jobs) in &plan.loads {
            let mut others = self.loads.iter().filter(|(other, _)| *other != member);
            assert!(
                others.all(|(_, theirs)| theirs.is_disjoint(jobs)),
                "{member} got a job that another has"
            );
        }
        self.has_revoked = plan.revoked.values().any(|jobs| !jobs.is_empty());
        self.loads = plan.loads;
        plan.delay
    }

    fn join(&mut self, member: &str) {
        self.loads.insert(member.to_owned(), Jobs::new());
    }

    fn counts(&self) -> Vec<usize> {
        self.loads.values().map(Jobs::len).collect()
    }
}

#[test]
fn a_new_worker_gets_its_share_in_two_rebalances() {
    let mut group = Group::new(&["a", "b"], 7, DELAY);
    assert_eq!(group.counts(), [4, 3]);

    group.join("c");
    assert_eq!((group.rebalance(1), group.counts()), (Span::ZERO, vec![3, 2, 0]));
    assert_eq!((group.rebalance(2), group.counts()), (Span::ZERO, vec![3, 2, 2]));
}

#[test]
fn a_lost_workers_tasks_wait_out_the_delay_even_if_it_is_back() {
    let mut group = Group::new(&["a", "b"], 4, DELAY);
    let lost = group.loads.remove("b").unwrap();
    assert_eq!((group.rebalance(10), group.counts()), (DELAY, vec![2]));

    group.join("b-again");
    assert_eq!((group.rebalance(40), group.counts()), (Span::from_secs(270), vec![2, 0]));
    assert_eq!(group.rebalance(310), Span::ZERO);
    assert_eq!(group.loads["b-again"], lost);
}

#[test]
fn without_a_delay_or_with_a_new_leader_nothing_waits() {
    let mut hasty = Group::new(&["a", "b"], 4, Span::ZERO);
    let mut forgetful = Group::new(&["a", "b"], 4, DELAY);
    forgetful.assignor = Assignor::new(DELAY);

    for group in [&mut hasty, &mut forgetful] {
        group.loads.remove("b");
        assert_eq!((group.rebalance(10), group.counts()), (Span::ZERO, vec![4]));
    }
}

#[test]
fn tasks_that_a_member_gave_up_are_assigned_at_once() {
    let mut group = Group::new(&["a", "b"], 4, DELAY);
    group.join("b");
    assert_eq!((group.rebalance(10), group.counts()), (Span::ZERO, vec![2, 2]));
}

#[test]
fn a_task_on_two_workers_is_taken_from_both_and_a_deleted_one_for_good() {
    let mut group = Group::new(&["a", "b"], 3, DELAY);
    group.loads.insert("b".to_owned(), tasks([0, 1]));
    group.configured = tasks(0..2);

    group.rebalance(1);
    assert_eq!(Vec::from_iter(group.loads.values().cloned()), [tasks([]), tasks([1])]);
    group.rebalance(2);
    assert_eq!(Vec::from_iter(group.loads.values().cloned()), [tasks([0]), tasks([1])]);
}

#[test]
fn a_second_revocation_in_a_row_backs_off() {
    let mut group = Group::new(&["a"], 6, DELAY);
    group.join("b");
    group.rebalance(1);
    group.join("c");
    assert_eq!((group.rebalance(2), group.counts()), (Span::from_millis(40), vec![3, 2, 1]));

    group.rebalance(3);
    assert_eq!((group.rebalance(4), group.counts()), (Span::ZERO, vec![2, 2, 2]));
}

#[test]
fn the_rebalances_after_any_five_changes_place_every_task() {
    for history in 0..5u32.pow(5) {
        let mut group = Group::new(&["a", "b"], 5, DELAY);
        let (mut second, mut delay) = (0, Span::ZERO);
        for step in 0..5 {
            match history / 5u32.pow(step) % 5 {
                0 if group.loads.len() > 1 => drop(group.loads.pop_first()),
                1 => group.join(&format!("new-{step}")),
                2 => group.loads.values_mut().take(1).for_each(Jobs::clear),
                3 => group.configured.extend(tasks([5 + step])),
                _ => second += 200,
            }
            delay = group.rebalance(second);
        }

        for round in 0.. {
            assert!(round < 8, "history {history} never settles");
            if !group.has_revoked && delay == Span::ZERO {
                break;
            }
            second += delay.as_millis().div_ceil(1000);
            delay = group.rebalance(second);
        }
        assert_eq!(group.counts().iter().sum::<usize>(), group.configured.len(), "history {history}");
    }
}

#[test]
fn messages_have_the_layout_of_kafkas_schemas() {
    let assignment = Assignment {
        is_mismatch: false,
        leader: "m".to_owned(),
        leader_url: "u".to_owned(),
        config_offset: 9,
        jobs: [Job::Connector("c".to_owned())].into_iter().chain(tasks([3])).collect(),
        revoked: Jobs::new(),
        delay: Span::from_millis(258),
    };
    let head = b"\0\x02\0\0\0\x01m\0\x01u\0\0\0\0\0\0\0\x09";
    let jobs = b"\0\0\0\x01\0\x01c\0\0\0\x02\xff\xff\xff\xff\0\0\0\x03";
    let bytes = [&head[..], jobs, b"\0\0\0\0\0\0\x01\x02"].concat();
    assert_eq!(assignment.encode(), bytes);

    let with_null = [&head[..], jobs, b"\xff\xff\xff\xff\0\0\x01\x02"].concat();
    assert_eq!(Assignment::decode(&with_null).as_ref(), Some(&assignment));
    assert!((0..bytes.len()).all(|length| Assignment::decode(&bytes[..length]).is_none()));

    let first = Metadata { url: "u".to_owned(), config_offset: 1, assignment: None };
    assert_eq!(first.encode(), b"\0\x02\0\x01u\0\0\0\0\0\0\0\x01\xff\xff\xff\xff");
    let later = Metadata { assignment: Some(assignment), ..first };
    assert_eq!(Metadata::decode(&later.encode()), Some(later));
}
