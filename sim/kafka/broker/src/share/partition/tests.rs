use trial_node::{KafkaFault, Rng};
use trial_wire::{KafkaVersion, StrBytes};

use super::*;

const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
const LOCK: Span = Span::from_secs(30);

/// A first offset, a last offset and a delivery count.
type Delivered = (i64, i64, i16);

/// A share partition on a log of batches of ten records, with a share coordinator that answers when told to.
struct Queue {
    partition: SharePartition,
    log: Vec<LogBatch>,
    now: Time,
    is_strict: bool,
}

fn rules() -> Rules {
    Rules {
        behavior: Behavior::default().with_kafka(KafkaVersion::V4_4),
        lock_duration: LOCK,
        delivery_limit: 5,
        locks_max: 40,
        may_renew: true,
        has_dead_letters: false,
    }
}

fn range(first: i64, last: i64, state: RecordState, delivery_count: i16) -> StateRange {
    StateRange { first, last, state, delivery_count }
}

impl Queue {
    fn new(rules: Rules) -> Queue {
        Queue::loaded(rules, 0, &[])
    }

    fn loaded(rules: Rules, start_offset: i64, stored: &[StateRange]) -> Queue {
        let log = (0..10).map(|n| LogBatch { first: n * 10, last: n * 10 + 9, is_aborted: false }).collect();
        let partition = SharePartition::load(rules, start_offset, stored).unwrap();
        Queue { partition, log, now: Time::ZERO, is_strict: false }
    }

    fn fetch(&mut self, member: &'static str, max_records: i64) -> Vec<Delivered> {
        let Some(from) = self.partition.fetch_offset() else { return Vec::new() };
        let read = Vec::from_iter(self.log.iter().copied().filter(|batch| batch.last >= from));
        let demand = Demand { member: member.into(), max_records, batch_size: 20, is_strict: self.is_strict };
        let acquired = self.partition.acquire(self.now, &demand, from, &read);
        acquired.iter().map(|it| (it.first, it.last, it.delivery_count)).collect()
    }

    fn begin(
        &mut self,
        member: &'static str,
        first: i64,
        last: i64,
        types: &[i8],
    ) -> Result<Option<StateWrite>, ErrorCode> {
        let all = [Acknowledgement { first, last, types: types.to_vec() }];
        assert!(Acknowledgement::are_valid(&all, RENEW));
        self.partition.acknowledge(self.now, &member.into(), &all).map_err(|error| error.code)
    }

    #[track_caller]
    fn acknowledge(&mut self, member: &'static str, first: i64, last: i64, types: &[i8]) {
        if let Some(write) = self.begin(member, first, last, types).unwrap() {
            self.partition.written(self.now, &write, true);
        }
    }

    fn wait(&mut self, span: Span) {
        self.now += span;
        if self.partition.next_expiry() <= self.now {
            self.partition.expire_locks(self.now);
        }
    }

    /// Confirms the writes that the partition has asked for by itself, and returns its other outputs.
    fn store(&mut self) -> Vec<Output> {
        let mut others = Vec::new();
        while !self.partition.outputs.is_empty() {
            match self.partition.outputs.remove(0) {
                Output::Write(write) => self.partition.written(self.now, &write, true),
                other => others.push(other),
            }
        }
        others
    }
}

#[test]
fn whole_batches_are_acquired_up_to_the_limit_on_locks() {
    let mut queue = Queue::new(rules());
    assert_eq!(queue.fetch("a", 25), [(0, 19, 1), (20, 29, 1)]);
    assert_eq!(queue.fetch("b", 25), [(30, 39, 1)]);

    queue.acknowledge("b", 30, 39, &[ACCEPT]);
    assert_eq!(queue.fetch("b", 25), [], "finished records count until the start offset passes them");
    assert_eq!(queue.partition.delivery_complete_count(), 10);

    queue.acknowledge("a", 0, 4, &[ACCEPT]);
    assert_eq!((queue.partition.start_offset(), queue.fetch("b", 25)), (5, vec![(40, 49, 1)]));
}

#[test]
fn a_record_limit_leaves_the_rest_of_a_batch_to_others() {
    let mut queue = Queue { is_strict: true, ..Queue::new(rules()) };
    assert_eq!(queue.fetch("a", 3), [(0, 2, 1)]);
    assert_eq!(queue.fetch("b", 9), [(3, 9, 1), (10, 11, 1)]);
}

#[test]
fn deliveries_shrink_near_the_limit_and_then_end() {
    let mut queue = Queue::new(rules());
    queue.log.truncate(1);
    let mut deliveries = Vec::new();
    while let [(first, last, count)] = queue.fetch("a", 100)[..] {
        deliveries.push((first, last, count));
        queue.acknowledge("a", first, last, &[RELEASE]);
    }

    assert_eq!(deliveries[..6], [(0, 9, 1), (0, 9, 2), (0, 9, 3), (0, 4, 4), (0, 0, 5), (1, 1, 5)]);
    assert_eq!(queue.partition.start_offset(), 10);
    let exhausted = ShareChange::Exhausted { first: Offset(0), last: Offset(0), delivery_count: 5 };
    assert!(queue.store().contains(&Output::Trace(exhausted)));
}

#[test]
fn a_lock_expires_unless_it_is_renewed() {
    let mut queue = Queue::new(rules());
    queue.fetch("a", 10);
    queue.wait(Span::from_secs(20));
    assert_eq!(queue.begin("a", 0, 3, &[RENEW]), Ok(None));

    queue.wait(Span::from_secs(10));
    assert_eq!(queue.begin("a", 4, 4, &[ACCEPT]), Err(ErrorCode::InvalidRecordState));
    assert_eq!(queue.fetch("b", 6), [(4, 9, 2)]);
    queue.acknowledge("a", 0, 3, &[ACCEPT]);
    assert_eq!(queue.partition.start_offset(), 4);
}

#[test]
fn acknowledgements_hold_together_or_not_at_all() {
    let mut queue = Queue::new(rules());
    queue.fetch("a", 10);
    queue.fetch("b", 10);

    assert_eq!(queue.begin("a", 5, 12, &[ACCEPT]), Err(ErrorCode::InvalidRecordState));
    assert_eq!(queue.begin("b", 10, i64::MAX, &[ACCEPT]), Err(ErrorCode::InvalidRequest));
    assert_eq!(queue.begin("b", i64::MAX - 1, i64::MAX, &[ACCEPT, REJECT]), Err(ErrorCode::InvalidRequest));
    assert_eq!(queue.partition.locked_records(), 20);
}

#[test]
fn malformed_acknowledgements_are_invalid() {
    let is_valid = |all: &[(i64, i64, &[i8])]| {
        let all =
            all.iter().map(|&(first, last, types)| Acknowledgement { first, last, types: types.to_vec() });
        Acknowledgement::are_valid(&Vec::from_iter(all), REJECT)
    };
    assert!(is_valid(&[(0, 1, &[1, 2]), (2, i64::MAX, &[0])]));

    assert!(!is_valid(&[(1, 0, &[1])]) && !is_valid(&[(i64::MIN, i64::MAX, &[1, 1])]));
    assert!(!is_valid(&[(5, 9, &[1]), (0, 1, &[1])]));
    assert!(!is_valid(&[(0, 0, &[])]) && !is_valid(&[(0, 2, &[1, 1])]) && !is_valid(&[(0, 0, &[RENEW])]));
}

#[test]
fn a_failed_write_returns_records_to_their_member_while_the_lock_lasts() {
    let mut queue = Queue::new(rules());
    queue.log.truncate(1);
    queue.fetch("a", 10);
    let write = queue.begin("a", 0, 9, &[RELEASE]).unwrap().unwrap();
    assert_eq!(queue.fetch("b", 10), []);
    queue.partition.written(queue.now, &write, false);
    assert_eq!(queue.fetch("b", 10), []);

    // KAFKA-19476
    let write = queue.begin("a", 0, 9, &[ACCEPT]).unwrap().unwrap();
    queue.wait(LOCK);
    queue.partition.written(queue.now, &write, false);
    assert_eq!(queue.fetch("b", 10), [(0, 9, 2)]);
}

#[test]
fn a_new_leader_delivers_the_holes_in_the_stored_state() {
    use RecordState::*;
    let stored = [range(15, 19, Acknowledged, 1), range(20, 24, Available, 2), range(30, 39, Archived, 1)];
    let mut queue = Queue::loaded(rules(), 5, &stored);

    assert_eq!(queue.fetch("a", 5), [(5, 9, 1)]);
    queue.acknowledge("a", 5, 9, &[ACCEPT]);
    assert_eq!(queue.partition.start_offset(), 10);
    assert_eq!(queue.fetch("a", 100)[..2], [(10, 14, 1), (20, 24, 3)]);

    assert!(SharePartition::load(rules(), 16, &stored).is_err());
    assert!(SharePartition::load(rules(), 0, &[range(0, i64::MAX, Available, 1)]).is_err());
}

#[test]
fn finished_records_behind_a_filled_hole_use_up_the_locks_unless_that_is_fixed() {
    let fixed = rules().behavior.fixing([KafkaFault::FilledHoleStall]);
    for (behavior, expected) in [(rules().behavior, vec![]), (fixed, vec![(60, 69, 1)])] {
        let stored = [range(10, 59, RecordState::Acknowledged, 1)];
        let mut queue = Queue::loaded(Rules { behavior, ..rules() }, 0, &stored);
        assert_eq!(queue.fetch("a", 10), [(0, 9, 1)]);
        assert!(!queue.partition.is_stalled_by_window(), "a member still holds the hole");

        queue.acknowledge("a", 0, 9, &[ACCEPT]);
        assert_eq!(queue.fetch("a", 10), expected);
        assert_eq!(queue.partition.is_stalled_by_window(), expected.is_empty());
    }
}

#[test]
fn the_log_start_passes_available_records_but_not_locks() {
    let mut queue = Queue::new(rules());
    queue.fetch("a", 10);
    queue.fetch("b", 10);
    queue.acknowledge("a", 0, 9, &[RELEASE]);
    queue.log.remove(0);
    queue.partition.log_start_moved(15);

    queue.partition.release(&"b".into());
    queue.store();
    assert_eq!(queue.fetch("a", 5), [(15, 19, 2)]);
}

#[test]
fn compacted_records_are_not_delivered_again() {
    let mut queue = Queue::new(rules());
    queue.fetch("a", 20);
    queue.acknowledge("a", 0, 19, &[RELEASE]);
    queue.log.remove(0);

    assert_eq!(queue.fetch("a", 10), [(10, 19, 2)]);
    queue.acknowledge("a", 10, 19, &[ACCEPT]);
    assert_eq!(queue.partition.start_offset(), 20);
}

#[test]
fn aborted_records_fill_the_window_unless_that_is_fixed() {
    let fixed = rules().behavior.fixing([KafkaFault::AbortedRecordsStall]);
    for (behavior, expected) in [(rules().behavior, vec![]), (fixed, vec![(50, 59, 1)])] {
        let mut queue = Queue::new(Rules { behavior, ..rules() });
        queue.log[..5].iter_mut().for_each(|batch| batch.is_aborted = true);
        assert_eq!(Vec::from_iter((0..3).flat_map(|_| queue.fetch("a", 20))), expected);
    }
}

#[test]
fn the_start_offset_waits_for_dead_letters() {
    let mut queue = Queue::new(Rules { has_dead_letters: true, ..rules() });
    queue.fetch("a", 10);
    queue.acknowledge("a", 0, 2, &[REJECT, ACCEPT, ACCEPT]);
    let letters = DeadLetters { first: 0, last: 0, delivery_count: 1, is_rejection: true };
    assert_eq!((queue.store(), queue.partition.start_offset()), (vec![Output::DeadLetters(letters)], 0));

    queue.partition.dead_letters_done(letters);
    assert_eq!((queue.store(), queue.partition.start_offset()), (vec![Output::Wake], 3));

    let mut resumed = Queue::loaded(rules(), 0, &[range(0, 0, RecordState::Archiving, 1)]);
    assert_eq!(resumed.store(), [Output::DeadLetters(letters)]);
}

/// Members fetch, acknowledge, fail and leave at random. The model knows only who holds each record.
#[test]
fn no_record_has_two_holders_and_all_finish() {
    for seed in 0..200 {
        let mut rng = Rng::named(seed, "queue");
        let mut queue = Queue::new(rules());
        let mut holders: SortedMap<i64, (&'static str, Time)> = SortedMap::new();
        let mut deliveries = [0; 100];
        let mut is_accepted = [false; 100];

        for _ in 0..2_000 {
            let member = *rng.pick(&["a", "b", "c"]);
            queue.is_strict = rng.chance(1, 2);
            for (first, last, count) in queue.fetch(member, rng.between(1, 25) as i64) {
                for offset in first..=last {
                    assert_eq!(holders.insert(offset, (member, queue.now + LOCK)), None, "seed {seed}");
                    deliveries[offset as usize] += 1;
                    assert!(
                        deliveries[offset as usize] == count && !is_accepted[offset as usize],
                        "seed {seed}"
                    );
                }
            }

            let held =
                Vec::from_iter(holders.iter().filter(|(_, it)| it.0 == member).map(|(offset, _)| *offset));
            for offset in held {
                let kind = *rng.pick(&[ACCEPT, RELEASE, RELEASE]);
                let write = queue.begin(member, offset, offset, &[kind]).unwrap().unwrap();
                let is_stored = rng.chance(2, 3);
                queue.partition.written(queue.now, &write, is_stored);
                is_accepted[offset as usize] = is_stored && kind == ACCEPT;
                holders.retain(|other, _| !is_stored || *other != offset);
            }

            if rng.chance(1, 10) {
                queue.partition.release(&StrBytes::from(member));
                holders.retain(|_, (holder, _)| *holder != member);
            }
            queue.wait(Span::from_secs(rng.below(10)));
            holders.retain(|_, (_, until)| *until > queue.now);
            queue.store();
            if queue.partition.start_offset() == 100 {
                break;
            }
        }

        assert_eq!(queue.partition.start_offset(), 100, "seed {seed}");
        assert!((0..100).all(|offset| is_accepted[offset] || deliveries[offset] == 5), "seed {seed}");
    }
}
