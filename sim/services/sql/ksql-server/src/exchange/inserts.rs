//! `/inserts-stream`: an object that names the target, then one object per row. The body may come in pieces.

use std::collections::VecDeque;
use std::task::{Poll, ready};

use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value as Json, json};
use trial_kit::http;
use trial_kit::wait::Calls;
use trial_node::ConnId;
use trial_service_api::stream;
use trial_sql_compiler::SqlError;
use trial_sql_executor::{Caller, Ticket};
use trial_wire::http::{HttpRequest, StatusCode};

use super::Answer;
use super::session::{Session, check_writable};
use crate::api::{self, ApiError, Arguments, DELIMITED, JSON};
use crate::node::{Engine, Event};

/// The most rows of one request that wait for Kafka.
const IN_FLIGHT_MAX: usize = 10_000;

#[derive(Clone, Debug)]
pub(crate) struct Inserts {
    is_array: bool,
    piece: Piece,
    target: Option<Target>,
    calls: Calls,
    in_flight: VecDeque<Ticket>,
    /// The error of the first row that was not sent. It follows the acknowledgements of the rows before it.
    refusal: Option<Json>,
    /// The number of acknowledgements so far.
    acknowledged: u64,
    unsent: String,
    has_answered: bool,
    /// True once an error has ended the response.
    is_over: bool,
}

#[derive(Clone, Debug)]
struct Piece {
    body: Vec<u8>,
    /// The start of the next value.
    at: usize,
    is_last: bool,
}

#[derive(Clone, Debug)]
struct Target {
    session: Session,
    name: String,
    topic: String,
}

impl Inserts {
    pub fn new(request: &HttpRequest) -> Result<Inserts, ApiError> {
        Ok(Inserts {
            is_array: api::negotiate(request, &[DELIMITED, JSON])? == JSON,
            piece: Piece::of(request),
            target: None,
            calls: Calls::default(),
            in_flight: VecDeque::new(),
            refusal: None,
            acknowledged: 0,
            unsent: String::new(),
            has_answered: false,
            is_over: false,
        })
    }

    pub fn take_piece(&mut self, request: &HttpRequest) {
        self.piece = Piece::of(request);
    }

    /// Answers the current piece once all its rows are written, or one has failed.
    pub fn poll(&mut self, engine: &mut Engine, conn: ConnId) -> Option<Answer> {
        let error = match self.advance(engine, conn) {
            Poll::Pending => return None,
            Poll::Ready(Err(error)) if !self.has_answered => return Some(Answer::last(error.response())),
            Poll::Ready(result) => result.unwrap_or_else(|error| Some(error.to_json())),
        };

        let ends = !self.is_over && (error.is_some() || self.piece.is_last);
        if let Some(mut error) = error {
            error["status"] = "error".into();
            error["seq"] = self.acknowledged.into();
            self.write(&error);
        }
        if self.is_array && !self.has_answered {
            self.unsent.insert(0, '[');
        }
        if self.is_array && ends {
            self.unsent.push(']');
        }
        self.is_over |= ends;

        // The client sees only the first status. A later one tells the edge to stop reading the request.
        let cuts_off = self.is_over && self.has_answered && !self.piece.is_last;
        let status = if cuts_off { StatusCode::BAD_REQUEST } else { StatusCode::OK };
        self.has_answered = true;
        let response = http::response(
            status,
            if self.is_array { JSON } else { DELIMITED },
            std::mem::take(&mut self.unsent),
        );
        Some(Answer { response, goes_on: !self.piece.is_last && !cuts_off })
    }

    /// Fails if the target is wrong. Otherwise it returns the error of a row, if one has failed.
    fn advance(&mut self, engine: &mut Engine, conn: ConnId) -> Poll<Result<Option<Json>, ApiError>> {
        if self.target.is_none() && !self.is_over {
            ready!(self.find_target(engine))?;
        }
        let Some(mut target) = self.target.take_if(|_| !self.is_over) else { return Poll::Ready(Ok(None)) };
        let result = self.write_rows(engine, conn, &mut target);
        self.target = Some(target);
        result.map(Ok)
    }

    fn find_target(&mut self, engine: &mut Engine) -> Poll<Result<(), ApiError>> {
        let Some(first) = self.piece.peek()? else {
            return Poll::Ready(if self.piece.is_last {
                Err(ApiError::MissingField("target"))
            } else {
                Ok(())
            });
        };
        let arguments = Arguments::read(first)?;
        let length = first.len();
        let written = arguments.target.as_deref().ok_or(ApiError::MissingField("target"))?;
        ready!(engine.executor.cluster.list_topics(engine.executor.now, &mut self.calls))?;

        let mut session = Session::new(engine, &arguments)?;
        session.prepare(engine);
        let source = session.catalog.insert_target(written)?;
        check_writable(&source.topic)?;
        self.target = Some(Target { session, name: written.to_owned(), topic: source.topic });
        self.piece.at += length;
        Poll::Ready(Ok(()))
    }

    fn write_rows(&mut self, engine: &mut Engine, conn: ConnId, target: &mut Target) -> Poll<Option<Json>> {
        while let Some(ticket) = self.in_flight.front()
            && let Poll::Ready(outcome) = engine.executor.writer.outcome(*ticket, &target.topic)
        {
            if let Err(error) = outcome {
                return Poll::Ready(Some(ApiError::from(error).to_json()));
            }
            self.in_flight.pop_front();
            self.write(&json!({ "status": "ok", "seq": self.acknowledged }));
            self.acknowledged += 1;
            engine.events.push(Event::InsertedRow);
        }

        if self.refusal.is_none() {
            self.refusal = ready!(self.send_rows(engine, conn, target)).err().map(|error| error.to_json());
        }
        if self.in_flight.is_empty() { Poll::Ready(self.refusal.take()) } else { Poll::Pending }
    }

    fn send_rows(
        &mut self,
        engine: &mut Engine,
        conn: ConnId,
        target: &mut Target,
    ) -> Poll<Result<(), ApiError>> {
        let Target { session, name, .. } = target;
        if session.sequence != engine.commands.next_sequence() {
            session.prepare(engine);
        }

        while let Some(row) = self.piece.peek()? {
            if self.in_flight.len() >= IN_FLIGHT_MAX {
                return Poll::Pending;
            }
            let text =
                str::from_utf8(row).map_err(|_| ApiError::Row("the row is not UTF-8 text".to_owned()))?;
            let insert =
                match ready!(session.with_registry(engine, |catalog| catalog.insert_json(name, text))) {
                    Err(ApiError::Sql(SqlError { message, .. })) => Err(ApiError::Row(message)),
                    other => other,
                }?;
            // The name can come to mean another stream while the request is open.
            check_writable(&insert.topic)?;

            self.piece.at += row.len();
            self.in_flight.push_back(engine.executor.writer.send(
                engine.executor.now,
                Caller::Request(conn),
                insert,
            ));
        }
        Poll::Ready(Ok(()))
    }

    fn write(&mut self, item: &Json) {
        let before = if self.is_array && self.acknowledged > 0 { "," } else { "" };
        self.unsent.extend([before, &item.to_string(), if self.is_array { "" } else { "\n" }]);
    }
}

impl Piece {
    fn of(request: &HttpRequest) -> Piece {
        Piece {
            body: http::without_byte_order_mark(&request.body).to_vec(),
            at: 0,
            is_last: !stream::goes_on(request),
        }
    }

    /// Returns the next JSON value, with the white space before it.
    fn peek(&self) -> Result<Option<&[u8]>, ApiError> {
        let rest = &self.body[self.at..];
        let mut values = Deserializer::from_slice(rest).into_iter::<IgnoredAny>();
        Ok(values.next().transpose()?.map(|_| &rest[..values.byte_offset()]))
    }
}
