//! One HTTP request of a worker, on a connection of its own.

use trial_node::{CloseReason, ConnId, Endpoint, Input, Io, Time};
use trial_wire::http::{HttpRequest, HttpResponse};

/// The reason why no response came.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ExchangeError {
    #[error("Connection refused")]
    Refused,
    #[error("Connection closed")]
    Closed,
    #[error("Request timed out")]
    TimedOut,
}

#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    pub conn: ConnId,
    pub deadline: Time,
    /// `None` once it is sent.
    request: Option<HttpRequest>,
}

impl Exchange {
    pub fn start(to: Endpoint, request: HttpRequest, deadline: Time, io: &mut Io<'_>) -> Exchange {
        Exchange { conn: io.connect(to), deadline, request: Some(request) }
    }

    /// Takes an input of its connection, or [`Input::Timeout`]. Once it returns an outcome, the connection is closed.
    pub fn handle(
        &mut self,
        now: Time,
        input: Input,
        io: &mut Io<'_>,
    ) -> Option<Result<HttpResponse, ExchangeError>> {
        let outcome = match input {
            Input::Connected { .. } => {
                io.http_request(self.conn, self.request.take()?);
                return None;
            }
            Input::Closed { reason: CloseReason::Refused, .. } => return Some(Err(ExchangeError::Refused)),
            Input::Closed { .. } => return Some(Err(ExchangeError::Closed)),
            Input::HttpResponse { response, .. } => Ok(*response),
            _ if self.deadline <= now => Err(ExchangeError::TimedOut),
            _ => return None,
        };
        io.close(self.conn);
        Some(outcome)
    }
}
