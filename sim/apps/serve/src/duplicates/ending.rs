//! Ends a test: waits until the application has settled, and then gives each of its consumers the test's input again, in turn.
//!
//! This happens before the test's tear-down. For a consumer that writes on a timer, Trial waits as long as the output
//! took in the test, and 0.3 to 1.2 s more. For 30 s, it still takes an exact copy out and reports it after the next
//! test, if the copy has its input's key or value.

use trial_node::{Span, Time};

use super::findings::Finding;
use super::redelivery::{Overdue, Redelivery};
use super::story::{RECORDS_MAX, Worker, Write};
use super::watch::Traffic;
use super::{Reply, TestEnd};

/// The silence after which the application is done with a test, and the longest wait for that.
const SETTLED: Span = Span::from_millis(250);
const SETTLE_MAX: Span = Span::from_millis(1_500);
/// The time after the end of a test from which no more consumers get their input again. An adapter waits for 30 s.
const ENDING_MAX: Span = Span::from_secs(15);

/// A test that has ended, and waits for its answer.
pub(super) struct Ending {
    pub reply: Reply,
    pub findings: Vec<Finding>,
    test: TestEnd,
    began: Time,
    /// The consumers that are still to get their input again. `None` until the application has settled.
    waiting: Option<Vec<Worker>>,
}

impl Ending {
    pub fn new(test: TestEnd, reply: Reply, began: Time) -> Ending {
        Ending { reply, findings: Vec::new(), test, began, waiting: None }
    }

    /// Returns false once all consumers have had their turn, or another test has begun.
    pub fn advance(&mut self, now: Time, traffic: &mut Traffic, is_disturbed: bool) -> bool {
        if self.waiting.is_none() {
            let is_busy = now.since(traffic.story.last_event) < SETTLED || traffic.writes.awaits_retry();
            if is_busy && now.since(self.began) < SETTLE_MAX {
                return true;
            }

            let late = traffic.overdue.extract_if(.., |it| it.has_repeats() || it.has_expired(now));
            self.findings.extend(late.filter_map(|it| it.redelivery.finding(&it.test)));
            self.note_retries(traffic);
            self.waiting = Some(self.choose(traffic));
        }

        let is_pending = traffic.rewinds.is_pending();
        if let Some(over) = traffic.redelivery.take_if(|it| is_disturbed || it.is_over(now, is_pending)) {
            traffic.rewinds.cancel();
            match Overdue::keep(over, &self.test.name, &traffic.story) {
                Ok(overdue) => traffic.overdue.push(overdue),
                Err(over) => self.findings.extend(over.finding(&self.test.name)),
            }
        }
        if traffic.redelivery.is_some() {
            return true;
        }

        let waiting = self.waiting.get_or_insert_default();
        if now.since(self.began) >= ENDING_MAX || is_disturbed {
            let why = "was not reached before the next test";
            self.findings.extend(waiting.drain(..).map(|it| Finding::not_checked(&it.consumer, why)));
        }
        let Some(worker) = waiting.pop() else { return false };
        traffic.rewinds.begin(&worker.consumer.client_id, &worker.input);
        traffic.redelivered += 1;
        let fetches_ahead = traffic.clients.fetches_ahead(&worker.consumer);
        traffic.redelivery = Some(Redelivery::new(worker, fetches_ahead, now));
        true
    }

    /// Owns up to a lost response that a test may have noticed, and spares its client from now on.
    fn note_retries(&mut self, traffic: &mut Traffic) {
        for client_id in traffic.writes.without_retry() {
            self.findings.push(Finding::Note(format!(
                "Trial lost a response of client `{client_id}`, which has not retried. If a send of {} failed with \
                 REQUEST_TIMED_OUT, that is why.",
                self.test.name
            )));
            traffic.clients.set_retries(client_id, false);
        }
    }

    /// Returns the consumers that get their input again, and notes what is known without that.
    fn choose(&mut self, Traffic { story, writes, clients, .. }: &Traffic) -> Vec<Worker> {
        if story.is_full() {
            let note = format!("tests with more than {RECORDS_MAX} records are not checked for duplicates.");
            self.findings.push(Finding::Note(note));
            return Vec::new();
        }

        let mut workers = story.workers(&self.test, clients);
        for resent in &writes.resent {
            let write = &story.writes[resent.index];
            let mut known = workers.iter().filter(|it| it.doubt.is_none());
            let is_input =
                known.clone().any(|it| it.input.keys().any(|own| own.topic == write.partition.topic));
            let is_resent = |own: &Write| (&own.partition, own.offset) == (&write.partition, write.offset);
            match known.find(|it| it.outputs.iter().any(is_resent)) {
                None if is_input => {}
                worker => {
                    self.findings.push(Finding::of_retry(&self.test.name, write, &resent.client_id, worker))
                }
            }
        }

        // No failure delivers an input again whose offset was committed together with its outputs.
        workers.retain(|it| !clients.is_transactional(&it.consumer));
        workers.retain(|worker| {
            let hindrance = clients.hindrance(worker);
            self.findings.extend(hindrance.map(|why| Finding::not_checked(&worker.consumer, why)));
            hindrance.is_none()
        });
        workers
    }
}
