//! A cluster wrapper that records all external inputs.

use std::fmt;

use bytes::{Bytes, BytesMut};
use trial_node::{ConnId, Endpoint, Input, Request, Time};
use trial_reports::live::Live;
use trial_runner::OutsideHost;
use trial_sorted::SortedMap;
use trial_wire::frame::encode_request_frame;
use trial_wire::http::{HttpError, HttpRequest};
use trial_wire::message::MessageError;

use super::entry::{RecordedCheckpoint, SessionEntry};
use super::mask::{Masker, Password};
use super::writer::Journal;
use crate::cluster::ServedCluster;
use crate::command::ControlCommand;
use crate::listener::ListenerState;
use crate::metrics::Scrape;

/// A fatal error while recording.
#[derive(Debug)]
pub enum RecordingError<E> {
    /// The wrapped cluster failed.
    Cluster(E),
    /// A journal write failed; [`Journal::close`] returns the cause.
    Journal,
}

impl<E: fmt::Display> fmt::Display for RecordingError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecordingError::Cluster(error) => error.fmt(f),
            RecordingError::Journal => f.write_str("cannot write the session recording"),
        }
    }
}

impl<E: std::error::Error> std::error::Error for RecordingError<E> {}

/// Wraps a cluster and writes its external inputs to a journal.
#[derive(Debug)]
pub struct Recorded<C> {
    cluster: C,
    journal: Journal,
    /// The endpoints of brokers and services, in index order.
    brokers: Vec<Endpoint>,
    /// Entries buffered since the cluster last ran.
    entries: Vec<SessionEntry>,
    /// Number of checkpoints recorded so far.
    checkpoints: usize,
    masker: Masker,
}

impl<C: ServedCluster> Recorded<C> {
    /// Starts recording inputs to `cluster`, which has the stand-ins for the passwords of `users`.
    pub fn new(
        cluster: C,
        journal: Journal,
        brokers: Vec<Endpoint>,
        users: SortedMap<String, Password>,
    ) -> Recorded<C> {
        let masker = Masker::new(users, cluster.scenario());
        Recorded { cluster, journal, brokers, entries: Vec::new(), checkpoints: 0, masker }
    }

    /// The cluster.
    pub fn cluster(&self) -> &C {
        &self.cluster
    }

    /// The cluster, for calls that are no input to it. Nothing that is done through this is recorded.
    pub fn cluster_mut(&mut self) -> &mut C {
        &mut self.cluster
    }

    /// Stops recording inputs. The caller must still write the outcome to the journal.
    pub fn end(mut self) -> (C, Journal) {
        self.note_checkpoints();
        self.entries.push(SessionEntry::End { at: self.cluster.now() });
        // A write error is reported when the journal is closed.
        let _written = self.journal.put(self.entries);
        (self.cluster, self.journal)
    }

    fn note_checkpoints(&mut self) {
        while let Some(checkpoint) = self.cluster.checkpoint(self.checkpoints) {
            self.checkpoints += 1;
            self.entries.push(SessionEntry::Checkpoint(checkpoint));
        }
    }
}

impl<C: ServedCluster> ServedCluster for Recorded<C> {
    type Error = RecordingError<C::Error>;

    fn now(&self) -> Time {
        self.cluster.now()
    }

    fn next_event(&self) -> Option<Time> {
        self.cluster.next_event()
    }

    fn run_until(&mut self, until: Time) -> Result<(), Self::Error> {
        self.note_checkpoints();
        if !self.entries.is_empty() && !self.journal.put(std::mem::take(&mut self.entries)) {
            return Err(RecordingError::Journal);
        }
        self.cluster.run_until(until).map_err(RecordingError::Cluster)
    }

    fn listener(&self, from: OutsideHost, broker: &Endpoint) -> ListenerState {
        self.cluster.listener(from, broker)
    }

    fn connect(&mut self, from: OutsideHost, to: &Endpoint) -> Option<ConnId> {
        let conn = self.cluster.connect(from, to)?;
        self.masker.connect(conn, to);
        let broker = self.brokers.iter().position(|broker| broker.host == to.host);
        let broker = broker.and_then(|index| u32::try_from(index).ok());
        let broker = broker.expect("outside clients connect to brokers and open ports");
        self.entries.push(SessionEntry::Connect { at: self.now(), conn, broker, port: to.port });
        Some(conn)
    }

    fn request(&mut self, conn: ConnId, mut request: Request, mut frame: Bytes) -> Result<(), MessageError> {
        if self.masker.request(conn, &mut request.body) {
            let Request { correlation_id, api_version, client_id, body } = &request;
            let mut masked = BytesMut::new();
            encode_request_frame(*correlation_id, *api_version, client_id, body, &mut masked)?;
            frame = masked.split_off(4).freeze();
        }

        self.cluster.request(conn, request, frame.clone())?;
        self.entries.push(SessionEntry::Request { at: self.now(), conn, frame });
        Ok(())
    }

    fn http_request(&mut self, conn: ConnId, mut request: HttpRequest) -> Result<(), HttpError> {
        self.masker.http_request(conn, &mut request);
        let mut frame = BytesMut::new();
        request.encode(&mut frame)?;

        self.cluster.http_request(conn, request)?;
        self.entries.push(SessionEntry::Request { at: self.now(), conn, frame: frame.freeze() });
        Ok(())
    }

    fn close(&mut self, conn: ConnId) {
        self.masker.close(conn);
        self.cluster.close(conn);
        self.entries.push(SessionEntry::Close { at: self.now(), conn });
    }

    fn note_unsupported(&mut self, hint: String) {
        self.cluster.note_unsupported(hint);
    }

    fn unread(&self, conn: ConnId) -> u64 {
        self.cluster.unread(conn)
    }

    fn arrivals(&mut self) -> Vec<Input> {
        let mut arrivals = self.cluster.arrivals();
        for input in &mut arrivals {
            self.masker.arrival(input);
        }
        arrivals
    }

    fn execute(&mut self, order: &ControlCommand) -> Result<String, String> {
        let done = self.cluster.execute(order)?;
        self.entries.push(SessionEntry::ControlCommand { at: self.now(), order: order.clone() });
        Ok(done)
    }

    fn state(&self) -> String {
        self.cluster.state()
    }

    fn live(&mut self) -> Live {
        self.cluster.live()
    }

    fn scrape(&self, target: usize) -> Scrape {
        self.cluster.scrape(target)
    }

    fn checkpoint(&self, index: usize) -> Option<RecordedCheckpoint> {
        self.cluster.checkpoint(index)
    }
}
