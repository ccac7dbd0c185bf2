//! Runs the properties that judge a broker's messages.

use trial_node::view::BrokerView;
use trial_node::{ConnId, Effect, Message, Request, Response, Time};

use crate::Checkers;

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
    }

    /// Checks what a broker did in a step. Call it after [`Checkers::broker_stepped`].
    #[inline]
    pub fn broker_acted(&mut self, at: Time, broker: &dyn BrokerView, effects: &[Effect]) {
        for effect in effects {
            match effect {
                Effect::Send { conn, message: Message::Response(response) } => {
                    self.response_sent(at, broker, *conn, response)
                }
                Effect::Close { conn } => self.connection_closed(at, broker.node_id(), *conn),
                _ => {}
            }
        }
    }

    #[inline]
    fn response_sent(&mut self, at: Time, broker: &dyn BrokerView, conn: ConnId, response: &Response) {
        if let Some(stale_epochs) = &mut self.stale_epochs {
            stale_epochs.responded(at, broker.node_id(), conn, response, &mut self.findings);
        }
        if let Some(lookups) = &mut self.lookups {
            lookups.responded(at, (broker, &self.model), (conn, response), &mut self.findings);
        }
        self.share_response(at, broker, conn, response);
        self.streams_groups.responded(at, broker, (conn, response), &mut self.findings);
    }
}
