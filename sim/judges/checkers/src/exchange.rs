//! Runs the properties that judge a broker's messages and timers.

use trial_node::view::BrokerView;
use trial_node::{ConnId, Disk, Effect, Message, Request, Response, Time, TopicIdPartition};
use trial_wire::messages::AlterPartitionRequest;
use trial_wire::{RequestKind, ResponseKind};

use crate::cluster::isr_admission;
use crate::{Checkers, overdue};

/// The input of a broker's step, as far as checkers tell inputs apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion {
    /// The broker ran its timers.
    Timers,
    /// A Fetch request arrived.
    Fetch,
    /// Any other input.
    Other,
}

impl Checkers {
    /// Sees a request just before the broker does.
    #[inline]
    pub fn request_arrived(&mut self, broker: &dyn BrokerView, conn: ConnId, request: &Request) {
        if let Some(stale_epochs) = &mut self.stale_epochs {
            stale_epochs.received(broker, (&self.model, &self.quorum_model), conn, request);
        }
        self.streams_groups.received(broker.node_id(), &self.model, conn, request);
        if let Some(lookups) = &mut self.lookups {
            lookups.received(broker, &self.model, conn, request);
        }
        if matches!(*request.body, RequestKind::EndQuorumEpoch(_)) {
            self.pre_vote.released(broker.node_id());
        }
    }

    /// Checks what a broker did in a step. Call it after [`Checkers::broker_stepped`].
    #[inline]
    pub fn broker_acted(
        &mut self,
        at: Time,
        (broker, disk): (&dyn BrokerView, &mut dyn Disk),
        occasion: Occasion,
        effects: &[Effect],
    ) {
        for effect in effects {
            match effect {
                Effect::Send { conn, message: Message::Response(response) } => {
                    self.response_sent(at, broker, *conn, response)
                }
                Effect::Send { message: Message::Request(request), .. } => {
                    if let RequestKind::AlterPartition(proposal) = &*request.body {
                        self.proposal_sent(at, broker, occasion, proposal);
                    }
                }
                Effect::Close { conn } => self.connection_closed(at, broker.node_id(), *conn),
                _ => {}
            }
        }
        if occasion != Occasion::Timers {
            return;
        }

        if let Some(lagging) = &mut self.lagging {
            lagging.timers_ran(at, broker, &self.model, &mut self.findings);
        }
        if !self.skewed
            && self.overdue.is_due(at, broker.node_id())
            && self.findings.wants(overdue::INFO.property)
        {
            let wall_ms =
                self.history.load().wall_start_ms.saturating_add_unsigned(at.since(Time::ZERO).as_millis());
            self.overdue.look((at, wall_ms), (broker, disk), &self.model, &mut self.findings);
        }
    }

    #[inline]
    pub(crate) fn response_sent(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        conn: ConnId,
        response: &Response,
    ) {
        if let Some(stale_epochs) = &mut self.stale_epochs {
            stale_epochs.responded(at, broker.node_id(), conn, response, &mut self.findings);
        }
        if let Some(lookups) = &mut self.lookups {
            lookups.responded(at, (broker, &self.model), (conn, response), &mut self.findings);
        }
        self.share_response(at, broker, conn, response);
        self.streams_groups.responded(at, broker, (conn, response), &mut self.findings);
        if let ResponseKind::Vote(vote) = &*response.body {
            self.pre_vote.answered(at, broker, vote, &mut self.findings);
        }
    }

    fn proposal_sent(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        occasion: Occasion,
        request: &AlterPartitionRequest,
    ) {
        for topic in &request.topics {
            for p in &topic.partitions {
                let id = TopicIdPartition { topic_id: topic.topic_id, partition: p.partition_index };
                if let Some(lagging) = &mut self.lagging {
                    lagging.proposed(broker.node_id(), id);
                }
                // A proposal that leaves on another occasion has waited, and its follower may have changed since.
                if occasion == Occasion::Fetch && !self.damaged {
                    self.findings.of(isr_admission::INFO.property);
                    isr_admission::check_joining(at, &self.model, broker, id, &mut self.findings);
                }
            }
        }
    }
}
