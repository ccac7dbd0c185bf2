//! Tests for the faults of Kafka that concern producer state, with and without their mends.

use trial_node::{Behavior, KafkaFault, Now, Span, Time};

use super::*;

const DAY_MS: i64 = 86_400_000;

fn fixed(fault: KafkaFault) -> LogConfig {
    LogConfig { behavior: Behavior::default().fixing([fault]), ..config() }
}

impl Fixture {
    /// Creates a log with sequences 1 to 3 of producer 1, at offsets 0 to 2.
    fn with_producer(config: LogConfig) -> Fixture {
        let mut f = Fixture::new(config);
        for sequence in 1..=3 {
            assert_eq!(f.send(sequence), (Some(i64::from(sequence) - 1), None));
        }
        f
    }

    /// Returns the offset that a batch of producer 1 is acknowledged with, and the fault that it met.
    fn send(&mut self, sequence: i32) -> (Option<i64>, Option<KafkaFault>) {
        let offset = self.append(&from_producer(1, 0, sequence, 1), 0).ok().map(|info| info.first_offset.0);
        (offset, self.log.take_fault_met().map(|(fault, _)| fault))
    }

    /// Runs the expiry check after `days` of uptime, on a clock that is a day ahead.
    fn expire(&mut self, days: i64) {
        let mono = Time::ZERO + Span::from_millis((days * DAY_MS).unsigned_abs());
        self.log.remove_expired_producers(Now { mono, wall_ms: NOW + (days + 1) * DAY_MS });
    }
}

#[test]
fn a_clean_restart_forgets_all_but_the_last_batch() {
    let mut f = Fixture::with_producer(config());
    assert_eq!(f.send(0), (None, None));
    f.close();
    f.reopen(None);
    assert_eq!(f.send(2), (None, Some(KafkaFault::RestartDuplicates)));
    assert_eq!(f.send(3), (Some(2), None));
    assert_eq!(f.send(5), (None, None), "a gap is not a retry");
}

#[test]
fn fixed_a_retry_is_acknowledged_only_if_the_log_has_it() {
    let mut f = Fixture::with_producer(fixed(KafkaFault::RestartDuplicates));
    f.close();
    f.reopen(None);
    assert_eq!([f.send(0), f.send(1), f.send(2)], [(None, None), (Some(0), None), (Some(1), None)]);
    assert_eq!(f.log.log_end_offset(), Offset(3));
}

#[test]
fn an_active_producer_expires_by_its_timestamps() {
    let mut f = Fixture::with_producer(config());
    f.expire(0);
    assert_eq!(f.send(3), (Some(3), Some(KafkaFault::ProducerForgotten)));
    f.expire(0);
    assert_eq!(f.send(4), (Some(4), None), "the next batch does no harm");
    assert_eq!(f.send(3), (None, Some(KafkaFault::ProducerForgotten)));
}

#[test]
fn fixed_only_an_idle_producer_expires() {
    let mut f = Fixture::with_producer(fixed(KafkaFault::ProducerForgotten));
    f.expire(0);
    assert_eq!([f.send(3), f.send(4)], [(Some(2), None), (Some(3), None)]);
    f.expire(1);
    assert_eq!(f.send(9), (None, None));
    f.expire(2);
    assert_eq!(f.send(9), (Some(4), None));
}

#[test]
fn a_late_marker_ends_the_next_transaction_unless_fixed() {
    for (config, strikes) in [(config(), true), (fixed(KafkaFault::LateMarker), false)] {
        let mut f = Fixture::new(config);
        let abort = marker(1, 5, false, 0);
        f.mark(&abort, 2).unwrap();
        f.verify(1, 5, 0);
        f.append(&transactional(1, 5, 0), 0).unwrap();
        assert_eq!(f.mark(&abort, 2).is_ok(), strikes);
        assert_eq!(f.aborted(0, 9).len(), usize::from(strikes));
        assert_eq!(f.log.take_fault_met().is_some(), strikes);
    }
}

#[test]
fn an_uncommitted_marker_counts_after_its_producer_has_expired() {
    let expired = || {
        let mut f = Fixture::new(config());
        f.verify(1, 0, 0);
        f.append(&transactional(1, 0, 0), 0).unwrap();
        f.mark(&marker(1, 0, false, 0), 0).unwrap();
        f.log.update_high_watermark(Offset(1));
        f.expire(0);
        f
    };
    let mut f = expired();
    f.log.truncate_to(&mut f.disk, Offset(1)).unwrap();
    f.mark(&marker(1, 0, false, 0), 0).unwrap();
    assert_eq!(f.aborted(0, 2), [(1, 0, 1)], "truncation reopened the transaction");

    let mut f = expired();
    f.close();
    f.reopen(None);
    assert_eq!(f.log.last_stable_offset(), Offset(0));
}
