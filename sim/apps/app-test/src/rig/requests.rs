//! Sends the input as requests, one after the other, and notes which ones the application accepts.
//!
//! A request that fails is not repeated, since a second one might rightly have a second effect.
//!
//! After a failure the requests pause, and while no instance is up they wait. The next one goes out after 30 s without
//! an answer, but a late answer still counts. A request's id comes from the JSON of the response or of standard output,
//! or else from the record. An accepted request must lead to the same ids as without faults, in each topic and in the
//! database. A failed one must lead to all of them or to none, or else it is `partial`.

use std::collections::VecDeque;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use trial_process::{Exit, run_to_end};
use trial_promises::{Entry, Offer, shown};
use trial_reports::app::RequestRecord;

use super::launch::COMMAND_TIME_MAX;
use super::{Exchange, Mark, Patience, Rig};
use crate::http::{Answer, HttpCall};
use crate::input::Prepared;
use crate::obstacle::Halt;
use crate::{Input, InputRecord, Route};

/// The time after which the next request goes out, although the last has no answer. A late answer still counts.
const ANSWER: Patience = Patience::of(30, 10, 300);
/// The real time after a request in which the clock is hardly skipped, since it may still be on its way.
const ON_THE_WAY: Duration = Duration::from_millis(100);
/// The time for which no instance may be ready for a request.
const ABSENCE: Patience = Patience::of(620, 90, 5_000);
/// The number of failures in a row after which the application is stuck. The pauses between them add up to 7 minutes.
const FAILURES_MAX: u32 = 12;
/// The most words of a refusal in a message. A cut within a word could hide a secret from its mask.
const WORDS_MAX: usize = 60;

/// The requests of one try.
#[derive(Default)]
pub(crate) struct Requests {
    /// Those that were sent.
    pub offers: Vec<Offer>,
    /// The last answer that was no success, in words.
    pub last_refusal: Option<String>,
    /// True if the application stopped accepting requests for good.
    pub is_given_up: bool,
    unsent: VecDeque<InputRecord>,
    open: Vec<Open>,
    /// The wait for the last answer, or the pause after a failure.
    rest: Option<(Patience, Mark)>,
    /// The number of requests since the last one that was accepted.
    failures: u32,
    has_ids_in_answers: bool,
}

/// A request without an answer.
struct Open {
    number: usize,
    instance: u32,
    /// Its index in the traffic.
    line: Option<usize>,
    sent: Instant,
    way: Way,
}

enum Way {
    Http(HttpCall),
    /// The command has a thread, since the application needs the cluster to answer it.
    Command(Option<JoinHandle<Result<Answer, String>>>),
    Failed(String),
}

impl Way {
    /// Returns the outcome once there is one.
    fn step(&mut self, on_change: impl FnMut()) -> Option<Result<Answer, String>> {
        match self {
            Way::Http(call) => call.step(on_change).map_err(|error| error.to_string()).transpose(),
            Way::Command(thread) => {
                Some(thread.take_if(|thread| thread.is_finished())?.join().expect("a panic ends the process"))
            }
            Way::Failed(why) => Some(Err(std::mem::take(why))),
        }
    }
}

impl Requests {
    pub fn queue(&mut self, wave: &[Prepared]) {
        self.unsent.extend(wave.iter().map(|it| it.record.clone()));
    }

    pub fn is_idle(&self) -> bool {
        self.unsent.is_empty() && self.rest.is_none()
    }

    pub(super) fn is_pausing(&self) -> bool {
        self.rest.is_some() && self.open.is_empty()
    }

    /// Excuses the failures so far, which a fault may have caused.
    pub fn forget_failures(&mut self) {
        self.failures = 0;
    }
}

impl Rig<'_> {
    /// Waits until all requests are sent and answered, or the application has stopped accepting them.
    pub fn finish_requests(&mut self) -> Result<(), Halt> {
        while !self.requests.is_idle() {
            let sent = self.requests.offers.len();
            let goes_on =
                self.wait(ABSENCE, |rig| rig.requests.is_idle() || rig.requests.offers.len() > sent)?;
            if (!goes_on && !self.is_starting()) || self.requests.failures > FAILURES_MAX {
                self.requests.is_given_up = true;
                self.requests.unsent.clear();
            }
        }
        Ok(())
    }

    /// Takes the answers that have come, and sends the next request if it is due.
    pub(super) fn step_requests(&mut self) {
        let Some(input) = self.plan.inputs.last() else { return };
        self.take_answers(input);
        if self.requests.open.last().is_some_and(|open| open.sent.elapsed() < ON_THE_WAY) {
            self.pace.worked();
        }

        if self.requests.rest.is_some_and(|(patience, since)| self.is_over(patience, since)) {
            self.requests.rest = None;
        }
        if self.requests.rest.is_none() && !self.requests.unsent.is_empty() {
            // Like a load balancer, it takes turns among the instances that are ready.
            let ready = self.ready_for_requests();
            if let Some(turn) = self.requests.offers.len().checked_rem(ready.len())
                && let Some(record) = self.requests.unsent.pop_front()
            {
                self.send_request(input, ready[turn], record);
                self.take_answers(input);
            }
        }
    }

    #[allow(clippy::disallowed_methods, reason = "the request goes to a real process")]
    fn send_request(&mut self, input: &Input, instance: u32, InputRecord { key, value, .. }: InputRecord) {
        let id = input.id.find(key.as_deref(), value.as_deref(), &[]);
        let entry = Entry { id, key, value, ..Entry::default() };
        let body = entry.value.clone().unwrap_or_default();
        let content = shown(&body);

        let (what, way) = match input.route.clone() {
            Route::Http(target) => {
                let slot = &mut self.instances[instance as usize];
                let id = entry.id.as_deref().unwrap_or_default();
                let call = slot.connect().and_then(|socket| target.send(socket, slot.port, id, body));
                let way = call.map_or_else(|error| Way::Failed(error.to_string()), Way::Http);
                (format!("{} {}", target.method, target.path), way)
            }
            Route::Command(command) => {
                let (keeper, launch) =
                    (self.plan.keeper.clone(), self.surroundings(instance).sender(&command, &entry));
                let run = move || {
                    let ran =
                        run_to_end(&keeper, &launch, COMMAND_TIME_MAX).map_err(|error| error.to_string())?;
                    let is_success = ran.exit == Exit::Code(0);
                    let body = if is_success || ran.stderr.is_empty() {
                        ran.stdout
                    } else {
                        ran.stderr.into_bytes()
                    };
                    Ok(Answer { is_success, status: ran.exit.to_string(), body })
                };
                ("send".to_owned(), Way::Command(Some(thread::spawn(run))))
            }
            Route::Stream(_) | Route::Table(_) => unreachable!("only requests are queued"),
        };

        let (number, mark) = (self.requests.offers.len(), self.mark());
        let what = format!("{what} {content}");
        let line = RequestRecord { at_ns: mark.at.0, host: "Trial".to_owned(), what, response: None };
        let line = self.cluster.traffic.add(Exchange { line, ..Exchange::default() });
        self.requests.open.push(Open { number, instance, line, sent: Instant::now(), way });
        self.requests.offers.push(Offer { number: Some(number), entry, is_accepted: false });
        self.requests.failures += 1;
        self.requests.rest = Some((ANSWER, mark));
    }

    fn take_answers(&mut self, input: &Input) {
        for mut open in std::mem::take(&mut self.requests.open) {
            let mut has_changed = false;
            let answer = open.way.step(|| has_changed = true);
            if has_changed {
                self.stir(open.instance);
            }

            match answer {
                Some(answer) => self.take_answer(input, open, answer),
                None => self.requests.open.push(open),
            }
        }
    }

    fn take_answer(
        &mut self,
        input: &Input,
        Open { number, line, .. }: Open,
        answer: Result<Answer, String>,
    ) {
        let in_words = answer.as_ref().map(|it| format!("{} {}", it.status, shown(&it.body).trim()));
        self.seen.transcript.add_answer(
            self.now(),
            number,
            in_words.as_deref().unwrap_or_default().as_bytes(),
        );
        if let Some(line) = line {
            self.cluster.traffic.requests[line].line.response = in_words.clone().ok();
        }

        let mark = self.mark();
        let requests = &mut self.requests;
        let is_latest = number + 1 == requests.offers.len();
        let offer = &mut requests.offers[number];
        if let Ok(Answer { is_success: true, body, .. }) = &answer {
            let id =
                [&input.id, &self.plan.id].into_iter().find_map(|source| source.find(None, Some(body), &[]));
            // A kill may cut the body off, and then nobody knows what was promised.
            offer.is_accepted = !(body.is_empty() && requests.has_ids_in_answers);
            requests.has_ids_in_answers |= id.is_some();
            offer.entry.id = id.or(offer.entry.id.take());
        }

        if offer.is_accepted {
            requests.failures = 0;
        } else {
            let refusal = in_words.unwrap_or_else(Clone::clone);
            requests.last_refusal =
                Some(Vec::from_iter(refusal.split_whitespace().take(WORDS_MAX)).join(" "));
        }
        if is_latest {
            // Without pauses, a short outage would use up the whole input.
            let seconds = 1 << requests.failures.saturating_sub(1).min(6);
            requests.rest = (!offer.is_accepted).then_some((Patience::of(seconds, seconds.min(8), 20), mark));
        }
    }
}
