//! Randomized test that mixes requests, failed appends and failovers.
//!
//! The coordinator must act only on committed state, and every transaction must eventually complete.

use trial_node::view::TransactionState;
use trial_node::{Rng, Span};
use trial_sorted::SortedSet;
use trial_wire::{ErrorCode, StrBytes};

use super::{Harness, NEW, Producer, record};
use crate::Coordinator;

const SEEDS: u64 = 100;
const STEPS: u64 = 200;
const IDS: [&str; 3] = ["t", "u", "v"];

struct Chaos {
    harness: Harness,
    rng: Rng,
    /// The number of committed records.
    committed: usize,
    /// Markers that have been checked.
    checked: SortedSet<crate::SendId>,
}

impl Chaos {
    fn step(&mut self) {
        self.harness.id = IDS[usize::try_from(self.rng.below(3)).unwrap()];
        let version = if self.rng.chance(1, 2) { 5 } else { 4 };
        match self.rng.below(20) {
            0 => {
                let producer = if self.rng.chance(1, 2) { NEW } else { self.producer() };
                self.harness.init(version, producer);
            }
            1..4 => {
                let producer = self.producer();
                let all: [&[(&str, &[i32])]; 3] = [&[("a", &[0, 1])], &[("b", &[0])], &[("a", &[1])]];
                let partitions = all[usize::try_from(self.rng.below(3)).unwrap()];
                self.harness.add(version - 1, producer, partitions);
            }
            4 => {
                let producer = self.producer();
                self.harness.add_offsets(3, producer);
            }
            5..7 => {
                let (producer, commit) = (self.producer(), self.rng.chance(1, 2));
                self.harness.end(version, producer, commit);
            }
            7..10 => self.commit(),
            10 if !self.harness.uncommitted.is_empty() => drop(self.harness.time_out()),
            11 | 12 => self.acknowledge(),
            13 => {
                let limit = if self.rng.chance(1, 10) { 80_000 } else { 200 };
                self.harness.wait(Span::from_millis(self.rng.below(limit)));
            }
            14 => {
                let leader = [None, Some(1), Some(2)][usize::try_from(self.rng.below(3)).unwrap()];
                self.harness.set_leader("a", 0, leader);
            }
            15 if self.rng.chance(1, 2) => {
                let refusals = [None, None, None, Some(ErrorCode::NotEnoughReplicas)];
                self.harness.refusal = refusals[usize::try_from(self.rng.below(4)).unwrap()];
            }
            15 if self.rng.chance(1, 4) => self.fail_over(),
            16..18 => self.commit(),
            18 | 19 => self.acknowledge(),
            _ => {}
        }
        self.check();
    }

    /// Returns the current producer, or sometimes one with a stale epoch.
    fn producer(&mut self) -> Producer {
        let entry = self.harness.coordinator.ids.get(&StrBytes::from_static_str(self.harness.id));
        let Some(known) = entry.and_then(|entry| entry.logged.as_ref()) else { return (1000, 0) };
        let late = i16::from(self.rng.chance(1, 5));
        (known.log.producer_id.0, known.log.producer_epoch.0 - late)
    }

    fn commit(&mut self) {
        let Some((_, end)) = self.harness.uncommitted.front() else { return };
        self.committed = self.committed.max(*end);
        self.harness.commit();
    }

    fn acknowledge(&mut self) {
        if self.harness.sent.is_empty() {
            return;
        }
        match self.rng.below(4) {
            0 => self.harness.lose_response(),
            1 => self.harness.acknowledge(ErrorCode::NotLeaderOrFollower.code()),
            _ => self.harness.acknowledge(0),
        };
    }

    /// Fails over to a leader that may lack some uncommitted records.
    fn fail_over(&mut self) {
        self.harness.with(|c, _| c.resign());
        assert!(self.harness.waiting.is_empty(), "a coordinator that resigns answers everyone");
        let uncommitted = u64::try_from(self.harness.log.len() - self.committed).unwrap();
        let kept = self.committed + usize::try_from(self.rng.between(0, uncommitted)).unwrap();
        (self.harness, _) = self.harness.fail_over(kept);
        self.checked.clear();
    }

    fn check(&mut self) {
        let (replayed, _) = self.harness.fail_over(self.harness.log.len());
        assert_eq!(self.harness.entries(), replayed.entries(), "what it knows is what the log says");

        for (id, request) in &self.harness.sent {
            if !self.checked.insert(*id) {
                continue;
            }
            for marker in &request.markers {
                let decided = match marker.transaction_result {
                    true => TransactionState::PrepareCommit,
                    false => TransactionState::PrepareAbort,
                };
                let decision = self.harness.log[..self.committed].iter().rev().find_map(|record| {
                    let value = record::decode_value(record.value.as_ref()?).unwrap()?;
                    let is_it = value.producer_id.0 == marker.producer_id.0
                        && value.producer_epoch.0 == marker.producer_epoch;
                    is_it.then_some(value.state)
                });
                assert_eq!(decision, Some(decided), "no marker without a committed decision");
            }
        }
    }

    fn heal(&mut self) {
        self.harness.refusal = None;
        self.harness.set_leader("a", 0, Some(1));
        for _ in 0..20 {
            self.harness.settle();
            self.harness.wait(Span::from_secs(10));
        }
        assert!(self.harness.waiting.is_empty(), "everyone is answered");
        for entry in self.harness.entries() {
            assert!(!entry.contains("Ongoing") && !entry.contains("Prepare"), "{entry}");
        }
    }
}

#[test]
fn acts_only_on_committed_state_and_always_completes() {
    let mut transactions = 0;
    for seed in 0..SEEDS {
        let mut harness = Harness::new(i16::try_from(seed % 3).unwrap());
        for id in IDS {
            harness.id = id;
            harness.init(5, NEW);
            harness.settle();
        }
        let rng = Rng::named(seed, "chaos");
        let committed = harness.log.len();
        let mut chaos = Chaos { harness, rng, committed, checked: SortedSet::new() };
        for _ in 0..STEPS {
            chaos.step();
        }
        chaos.heal();
        let values = chaos.harness.log.iter().filter_map(|record| record.value.as_ref());
        transactions += values
            .filter_map(|value| record::decode_value(value).unwrap())
            .filter(|value| value.state == TransactionState::CompleteCommit)
            .count();
    }
    assert!(transactions > 100, "only {transactions} transactions were committed");
}
