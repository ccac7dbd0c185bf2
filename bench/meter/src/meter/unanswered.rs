//! Finds records that were sent with `acks=0` and refused.
//!
//! A broker has no answer in which to refuse such a request, so it closes the connection at once. The latest request on
//! it counts as lost. Earlier ones may be lost too, so the count is a lower bound.

use trial_node::{ConnId, Effect, Input, Measure, Message, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::RequestKind;
use trial_world::HostId;

/// A connection that closes this long after a request was idle. It is the default of `request.timeout.ms`.
const REFUSED_WITHIN: Span = Span::from_secs(30);

/// The batches of one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Unanswered {
    sent: Time,
    pub producer: u32,
    pub records: u64,
}

/// The latest request with `acks=0` on each connection.
#[derive(Clone, Debug, Default)]
pub(super) struct LatestRequests(SortedMap<(HostId, ConnId), Unanswered>);

impl LatestRequests {
    /// Takes the effects of one step. A producer reports a request's batches right after it has sent them.
    pub fn step(&mut self, at: Time, host: HostId, effects: &[Effect]) {
        let mut sent_on = None;
        for effect in effects {
            match effect {
                Effect::Send { conn, message: Message::Request(request) } => {
                    sent_on = None;
                    if matches!(&*request.body, RequestKind::Produce(produce) if produce.acks == 0) {
                        self.0.insert((host, *conn), Unanswered { sent: at, producer: 0, records: 0 });
                        sent_on = Some(*conn);
                    }
                }
                Effect::Measure(measure) => {
                    if let Measure::Acked { producer, intended, .. } = &**measure
                        && let Some(request) = sent_on.and_then(|conn| self.0.get_mut(&(host, conn)))
                    {
                        request.producer = *producer;
                        request.records += intended.iter().map(|run| u64::from(run.records)).sum::<u64>();
                    }
                }
                Effect::Close { conn } => {
                    self.0.remove(&(host, *conn));
                }
                _ => {}
            }
        }
    }

    /// Returns the request that is lost, if the input closes a connection that has just had one.
    pub fn lost_with(&mut self, at: Time, host: HostId, input: &Input) -> Option<Unanswered> {
        let Input::Closed { conn, .. } = input else { return None };
        self.0.remove(&(host, *conn)).filter(|request| at.since(request.sent) < REFUSED_WITHIN)
    }
}
