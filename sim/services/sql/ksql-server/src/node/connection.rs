//! Answers the requests of one connection, in order.

use std::collections::VecDeque;

use trial_kit::http::Target;
use trial_node::{ConnId, Io, Time};
use trial_wire::http::{HttpRequest, HttpResponse, StatusCode};

use super::{Engine, Event};
use crate::PATIENCE;
use crate::api::{ApiError, Arguments, ROUTES, Route, about};
use crate::exchange::{Answer, Exchange, HealthCheck, Inserts, Script, Select};

/// The most requests in progress, open streams included.
const EXCHANGES_MAX: usize = 1_000;

#[derive(Clone, Debug)]
pub(super) struct Connection {
    id: ConnId,
    /// The requests that have not begun, each with the time at which it came.
    requests: VecDeque<(Time, HttpRequest)>,
    exchange: Option<Exchange>,
    /// True while the exchange has a request to answer. A stream rests otherwise, so a slow client slows it down.
    owes_answer: bool,
    is_closed: bool,
}

impl Connection {
    pub fn new(id: ConnId) -> Connection {
        Connection { id, requests: VecDeque::new(), exchange: None, owes_answer: false, is_closed: false }
    }

    pub fn push(&mut self, now: Time, request: HttpRequest) {
        self.requests.push_back((now, request));
    }

    pub fn has_exchange(&self) -> bool {
        self.exchange.is_some()
    }

    pub fn is_waiting(&self) -> bool {
        self.owes_answer || !self.requests.is_empty()
    }

    /// Ends a stream. Statements go on to their end, since one that stopped halfway would leave topics behind.
    pub fn close(&mut self, engine: &mut Engine) {
        self.is_closed = true;
        self.requests.clear();
        if !matches!(self.exchange, Some(Exchange::Script(_))) {
            self.end_exchange(engine);
        }
    }

    /// Goes as far as it can. `open` counts the exchanges of all connections. Returns false if nothing is left.
    pub fn advance(&mut self, engine: &mut Engine, open: &mut usize, io: &mut Io<'_>) -> bool {
        *open -= usize::from(self.has_exchange());
        while let Some(response) = self.next_response(engine, *open) {
            engine.events.extend(response.status.is_server_error().then_some(Event::Failed));
            if !self.is_closed {
                io.http_respond(self.id, response);
            }
        }
        *open += usize::from(self.has_exchange());
        self.has_exchange() || self.is_waiting()
    }

    fn next_response(&mut self, engine: &mut Engine, others: usize) -> Option<HttpResponse> {
        if !self.owes_answer {
            let (came, _) = self.requests.front()?;
            if !engine.commands.is_loaded() && engine.now().mono < *came + PATIENCE {
                return None;
            }
            let (_, request) = self.requests.pop_front()?;
            match self.begin(engine, &request, others) {
                Ok(None) => self.owes_answer = true,
                Ok(Some(response)) => return Some(response),
                Err(error) => {
                    self.end_exchange(engine);
                    return Some(error.response());
                }
            }
        }

        let Answer { response, goes_on } = self.exchange.as_mut()?.poll(engine, self.id)?;
        self.owes_answer = false;
        if !goes_on {
            self.end_exchange(engine);
        }
        Some(response)
    }

    /// Returns the response if it takes no waiting. Otherwise the exchange has the request.
    fn begin(
        &mut self,
        engine: &mut Engine,
        request: &HttpRequest,
        others: usize,
    ) -> Result<Option<HttpResponse>, ApiError> {
        let mut target = Target::new(&request.target);
        let route = *target.route(&request.method, ROUTES)?;
        match (route, &mut self.exchange) {
            (Route::More, Some(Exchange::Select(_))) => return Ok(None),
            (Route::InsertsStream, Some(Exchange::Inserts(inserts))) => {
                inserts.take_piece(request);
                return Ok(None);
            }
            _ if engine.is_shutting_down => return Err(ApiError::ShuttingDown),
            _ if !engine.commands.is_loaded() => return Err(ApiError::NotReady),
            _ => self.end_exchange(engine),
        }

        self.exchange = Some(match route {
            Route::About(subject) => return about::answer(engine, subject, &target).map(Some),
            Route::CloseQuery => return close_query(engine, request).map(Some),
            Route::More => return Err(ApiError::NotFound),
            _ if others >= EXCHANGES_MAX => return Err(ApiError::Busy { max: EXCHANGES_MAX }),
            Route::Healthcheck => Exchange::HealthCheck(HealthCheck::new(engine)),
            Route::Ksql => Exchange::Script(Box::new(Script::new(engine, request)?)),
            Route::InsertsStream => Exchange::Inserts(Box::new(Inserts::new(request)?)),
            Route::Query | Route::QueryStream => {
                Exchange::Select(Box::new(Select::new(engine, route, request)?))
            }
        });
        Ok(None)
    }

    fn end_exchange(&mut self, engine: &mut Engine) {
        self.owes_answer = false;
        if self.exchange.take().is_some() {
            engine.release(self.id);
        }
    }
}

fn close_query(engine: &mut Engine, request: &HttpRequest) -> Result<HttpResponse, ApiError> {
    let id = Arguments::read(&request.body)?.query_id.ok_or(ApiError::MissingField("queryId"))?;
    if engine.close_push_queries(|query| query.id == id) {
        Ok(HttpResponse::new(StatusCode::OK, ""))
    } else {
        Err(ApiError::UnknownQuery(id))
    }
}
