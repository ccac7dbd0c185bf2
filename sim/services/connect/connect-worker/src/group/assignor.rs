//! The incremental cooperative assignor (KIP-415).
//!
//! A job moves in two rebalances: the first revokes it, and the second assigns it. The jobs of a lost worker wait
//! for it to come back. Only the leader remembers them, so a new leader assigns them at once, as in Kafka.

use trial_node::{Span, Time};
use trial_sorted::{SortedMap, SortedSet};

use super::protocol::Jobs;
use crate::store::Job;

/// Each further rebalance in a row that would revoke waits this many times longer, starting from 1 ms.
const BACKOFF_FACTOR: u64 = 40;

/// The jobs of each member, by its id.
pub(super) type Loads = SortedMap<String, Jobs>;

/// The leader's memory of earlier rebalances.
#[derive(Clone, Debug, Default)]
pub(super) struct Assignor {
    delay_max: Span,
    /// The jobs that the last rebalance left with members or waiting.
    placed: Jobs,
    revoked: Jobs,
    members: SortedSet<String>,
    /// The end of the wait for lost workers, or of a backoff.
    scheduled: Option<Time>,
    /// Members that had no jobs during the wait. They are taken for the lost workers, and get their jobs.
    candidates: SortedSet<String>,
    /// True if the last rebalance revoked jobs for the sake of balance.
    has_balanced: bool,
    backoffs: u32,
}

/// The result of a rebalance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Plan {
    /// All jobs that each member has afterwards.
    pub loads: Loads,
    /// The jobs that each member loses, for which it joins again. It may have got one only in this same plan.
    pub revoked: Loads,
    pub delay: Span,
}

impl Assignor {
    pub fn new(delay_max: Span) -> Assignor {
        Assignor { delay_max, ..Assignor::default() }
    }

    /// Forgets where jobs were, because its last plan did not take effect, or another leader has made one since.
    pub fn forget(&mut self) {
        self.placed.clear();
    }

    /// Plans a rebalance of members that have the jobs in `current`.
    pub fn assign(&mut self, now: Time, configured: &Jobs, current: &Loads) -> Plan {
        let mut active = Jobs::new();
        let duplicated: Jobs =
            current.values().flatten().filter(|job| !active.insert((*job).clone())).cloned().collect();
        if !self.revoked.is_disjoint(&active) {
            self.placed.clone_from(&active);
        }

        let mut loads = current.clone();
        for jobs in loads.values_mut() {
            jobs.retain(|job| configured.contains(job) && !duplicated.contains(job));
        }

        let (lost, mut free): (Jobs, Jobs) =
            configured.difference(&active).cloned().partition(|job| self.placed.contains(job));
        let mut delay = self.handle_lost(now, &lost, &mut loads, &mut free);
        let held = loads.clone();
        if delay == Span::ZERO {
            delay = self.balance(now, configured, &mut loads);
        } else {
            self.has_balanced = false;
        }
        for is_task in [false, true] {
            spread(free.iter().filter(|job| is_task_job(job) == is_task), &mut loads, is_task);
        }

        let revoked_from = |member: &String| &(&current[member] | &held[member]) - &loads[member];
        let revoked: Loads = current.keys().map(|member| (member.clone(), revoked_from(member))).collect();

        self.placed = loads.values().flatten().chain(&lost).cloned().collect();
        self.revoked = revoked.values().flatten().cloned().collect();
        self.members = current.keys().cloned().collect();
        Plan { loads, revoked, delay }
    }

    /// Gives lost jobs to members or to `free`, or returns the time that they still wait.
    fn handle_lost(&mut self, now: Time, lost: &Jobs, loads: &mut Loads, free: &mut Jobs) -> Span {
        if lost.is_empty() && !self.has_balanced {
            self.end_wait();
            return Span::ZERO;
        }

        // If nobody has left, a member has missed its assignment or given it up.
        let is_complete = self.members.iter().all(|member| loads.contains_key(member));
        if (self.scheduled.is_none() && is_complete) || self.delay_max == Span::ZERO {
            free.extend(lost.iter().cloned());
            return Span::ZERO;
        }

        let scheduled = *self.scheduled.get_or_insert(now + self.delay_max);
        if now < scheduled {
            self.candidates
                .extend(loads.iter().filter(|(_, jobs)| jobs.is_empty()).map(|(member, _)| member.clone()));
            return scheduled.since(now);
        }

        let mut returned: Vec<&mut Jobs> = loads
            .iter_mut()
            .filter(|(member, _)| self.candidates.contains(*member))
            .map(|(_, jobs)| jobs)
            .collect();
        match returned.len() {
            0 => free.extend(lost.iter().cloned()),
            count => {
                for (turn, job) in lost.iter().enumerate() {
                    returned[turn % count].insert(job.clone());
                }
            }
        }
        self.end_wait();
        self.has_balanced = false;
        Span::ZERO
    }

    fn end_wait(&mut self) {
        self.scheduled = None;
        self.candidates.clear();
    }

    /// Takes jobs from members that have too many, or returns the backoff before it may.
    fn balance(&mut self, now: Time, configured: &Jobs, loads: &mut Loads) -> Span {
        let surplus: Jobs =
            [false, true].into_iter().flat_map(|is_task| surplus(configured, loads, is_task)).collect();
        if surplus.is_empty() {
            if std::mem::take(&mut self.has_balanced) {
                self.backoffs = 0;
            }
            return Span::ZERO;
        }

        if self.has_balanced && self.delay_max > Span::ZERO {
            self.backoffs += 1;
            let delay =
                Span::from_millis(1).times(BACKOFF_FACTOR.saturating_pow(self.backoffs)).min(self.delay_max);
            self.scheduled = Some(now + delay);
            return delay;
        }

        for jobs in loads.values_mut() {
            jobs.retain(|job| !surplus.contains(job));
        }
        self.has_balanced = true;
        Span::ZERO
    }
}

/// Connectors and tasks are balanced apart from each other.
fn is_task_job(job: &Job) -> bool {
    matches!(job, Job::Task(_))
}

fn of_kind(jobs: &Jobs, is_task: bool) -> impl Iterator<Item = &Job> {
    jobs.iter().filter(move |job| is_task_job(job) == is_task)
}

/// Lists the jobs that members have beyond an even share.
fn surplus(configured: &Jobs, loads: &Loads, is_task: bool) -> Vec<Job> {
    let total = of_kind(configured, is_task).count();
    let share = total / loads.len();
    let mut larger_shares = total % loads.len();

    let mut surplus = Vec::new();
    for jobs in loads.values() {
        let count = of_kind(jobs, is_task).count();
        if count > share {
            let kept = share + usize::from(larger_shares > 0);
            larger_shares = larger_shares.saturating_sub(1);
            surplus.extend(of_kind(jobs, is_task).take(count - kept).cloned());
        }
    }
    surplus
}

/// Gives each job to the member that has the fewest of its kind.
fn spread<'a>(jobs: impl Iterator<Item = &'a Job>, loads: &mut Loads, is_task: bool) {
    let mut members: Vec<_> = loads.values_mut().map(|jobs| (of_kind(jobs, is_task).count(), jobs)).collect();
    for job in jobs {
        if let Some((count, jobs)) = members.iter_mut().min_by_key(|(count, _)| *count) {
            jobs.insert(job.clone());
            *count += 1;
        }
    }
}
