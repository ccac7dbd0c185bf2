//! Lets the work that clients have in hand come to its outcome, once the time for recovery is over.
//!
//! A client learns of many errors only when its poll, its send or its transaction ends. Usually unfinished work violates
//! `liveness`, so nothing hides behind it. Without that checker, a worse setting would only push the error past the end of the
//! run, and look like a fix.

use trial_faults::Fault;
use trial_node::{Property, Span, Time, TransactionId};
use trial_observer::Member;
use trial_run_record::ReservationKind;
use trial_sorted::SortedSet;
use trial_text::format::listed;
use trial_workloads::BusyReader;
use trial_world::HostId;

use super::{AnyRun, RunError};

/// The longest wait for work whose end is known. It covers a hundred times the default `max.poll.interval.ms`.
const KNOWN_WAIT_MAX: Span = Span::from_secs(12 * 3_600);
/// The longest wait for a send or a transaction, which only a timeout may end.
const OPEN_WAIT_MAX: Span = Span::from_secs(3_600);
/// The time between two looks at the clients. It is also their time to react to the last outcome.
const STEP: Span = Span::from_secs(5);

/// Something that a client has begun.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Work {
    Poll(BusyReader),
    /// `failed` counts the failures of its cluster, since a producer that is blocked replaces each record that it gives up.
    Sends {
        producer: u32,
        outstanding: u64,
        failed: u64,
    },
    Transaction(TransactionId),
}

impl Work {
    /// Returns true if nothing has come of it by the time of a `later` look.
    fn goes_on_as(self, later: Work) -> bool {
        match (self, later) {
            (Work::Poll(poll), Work::Poll(later)) => (poll.number, poll.since) == (later.number, later.since),
            _ => self == later,
        }
    }
}

impl AnyRun {
    /// Runs until each piece of work that is in hand now has had an outcome. One that has none in time leaves the run unjudged.
    pub(super) fn await_outcomes(&mut self, progress: &mut dyn FnMut(Time)) -> Result<(), RunError> {
        let is_judged = self.watch.first().scenario.selected_properties().contains(&Property::Liveness);
        let is_simulated = self.real.is_none() && self.guest.is_none() && self.outside.is_empty();
        let mut open = self.work_in_hand();
        if is_judged || !is_simulated || open.is_empty() {
            return Ok(());
        }

        let start = self.world.now();
        let is_worth_waiting = |work: &Work, now: Time| match work {
            Work::Poll(reader) => reader.until.max(now) < start + KNOWN_WAIT_MAX,
            Work::Sends { .. } | Work::Transaction(_) => now < start + OPEN_WAIT_MAX,
        };
        while open.iter().any(|(_, work)| is_worth_waiting(work, self.world.now())) {
            self.advance(self.world.now() + STEP, progress)?;
            let in_hand = self.work_in_hand();
            open.retain(|(host, work)| {
                in_hand.iter().any(|(other, later)| other == host && work.goes_on_as(*later))
            });
        }
        self.advance(self.world.now() + STEP, progress)?;

        let hosts = SortedSet::from_iter(open.iter().map(|(host, _)| self.world.name(*host).to_owned()));
        if !hosts.is_empty() {
            let what = format!(
                "the run ended inside a poll, a send or a transaction of {}, whose errors were still to come; raise `settle`",
                listed(&Vec::from_iter(hosts), 3)
            );
            self.left_out.push(ReservationKind::NotJudged.because(what));
        }
        Ok(())
    }

    fn work_in_hand(&self) -> Vec<(HostId, Work)> {
        let mut all = Vec::new();
        // A paused process gets nowhere.
        for (host, row) in self.watch.hosts.all().filter(|(host, _)| !self.is_paused(*host)) {
            let Some(client) = self.world.node(host).and_then(Member::client) else { continue };
            let view = client.view();
            let failed = self.watch.of(row.cluster).load.failed.values().sum();

            all.extend(view.busy.iter().map(|reader| (host, Work::Poll(*reader))));
            for producer in &view.producers {
                if producer.outstanding > 0 {
                    all.push((
                        host,
                        Work::Sends { producer: producer.number, outstanding: producer.outstanding, failed },
                    ));
                }
                all.extend(producer.transaction.map(|it| (host, Work::Transaction(it.id))));
            }
        }
        all
    }

    fn is_paused(&self, host: HostId) -> bool {
        let name = self.world.name(host);
        let mut faults = self.active.iter().map(|active| &active.fault);
        faults.any(|fault| matches!(fault, Fault::Pause(on) if on.names().iter().any(|it| it == name)))
    }
}
