//! Interface between the server and the simulated cluster behind it.

use bytes::Bytes;
use trial_node::{ConnId, Endpoint, Input, Request, Time};
use trial_reports::live::Live;
use trial_runner::OutsideHost;
use trial_scenarios::Scenario;
use trial_wire::http::{HttpError, HttpRequest};
use trial_wire::message::MessageError;

use crate::command::ControlCommand;
use crate::duplicates::{Reply, TestCall};
use crate::listener::ListenerState;
use crate::metrics::Scrape;
use crate::session::RecordedCheckpoint;

/// A cluster that runs in virtual time and accepts external clients.
pub trait ServedCluster {
    /// A fatal simulation error.
    type Error;

    /// The scenario, if the cluster was made from one. A recording needs it to know the services.
    fn scenario(&self) -> Option<&Scenario> {
        None
    }

    /// The current virtual time.
    fn now(&self) -> Time;

    /// Time of the next scheduled event.
    fn next_event(&self) -> Option<Time>;

    /// Runs up to and including `until`.
    ///
    /// # Errors
    /// The simulation cannot continue.
    fn run_until(&mut self, until: Time) -> Result<(), Self::Error>;

    /// The state of a broker's or a service's port, as the clients on `from` would find it now.
    fn listener(&self, from: OutsideHost, broker: &Endpoint) -> ListenerState;

    /// Opens a connection for an external client. Returns `None` if the clients' host is down.
    fn connect(&mut self, from: OutsideHost, to: &Endpoint) -> Option<ConnId>;

    /// Sends a client's request. The connection may still be connecting; if it is closed, the request is
    /// dropped. `frame` holds the original bytes, for recording.
    ///
    /// # Errors
    /// The request cannot be encoded in its version.
    fn request(&mut self, conn: ConnId, request: Request, frame: Bytes) -> Result<(), MessageError>;

    /// Like [`ServedCluster::request`], on a connection to a service.
    ///
    /// # Errors
    /// The request cannot be encoded.
    fn http_request(&mut self, conn: ConnId, request: HttpRequest) -> Result<(), HttpError>;

    /// Closes a client's connection.
    fn close(&mut self, conn: ConnId);

    /// Takes the hint for a client that the server cut off for an unsupported request. This must not change the
    /// run, because it is not recorded.
    fn note_unsupported(&mut self, hint: String);

    /// Bytes sent on a connection that the broker has not read yet.
    fn unread(&self, conn: ConnId) -> u64;

    /// Drains the inputs for external clients in arrival order: [`Input::Connected`], [`Input::Response`],
    /// [`Input::HttpResponse`] and [`Input::Closed`].
    fn arrivals(&mut self) -> Vec<Input>;

    /// Executes an operator command and returns the result as JSON.
    ///
    /// # Errors
    /// The reason the command was rejected. The cluster is unchanged.
    fn execute(&mut self, order: &ControlCommand) -> Result<String, String>;

    /// Cancels the manual faults, which would otherwise keep the run going until they heal.
    ///
    /// # Errors
    /// As for [`ServedCluster::execute`].
    fn cancel_manual_faults(&mut self) -> Result<(), String> {
        self.execute(&ControlCommand::CancelManualFaults).map(drop)
    }

    /// Cancels the manual faults, and ends the scenario's load as early as possible.
    ///
    /// # Errors
    /// As for [`ServedCluster::execute`].
    fn end_session(&mut self) -> Result<(), String> {
        self.cancel_manual_faults()?;
        self.execute(&ControlCommand::EndSession).map(drop)
    }

    /// Takes a call of a test's adapter. The answer to the end of a test comes once its input has been delivered again.
    fn test_call(&mut self, _call: TestCall, reply: Reply) {
        drop(reply.send(Err(crate::duplicates::SWITCHED_OFF.to_owned())));
    }

    /// The cluster state as JSON, for the control API.
    fn state(&self) -> String;

    /// Describes the cluster for the live page. This must not change the run, because it is not recorded.
    fn live(&mut self) -> Live;

    /// Scrapes one of the targets that [`crate::Server::metrics`] was given.
    fn scrape(&self, target: usize) -> Scrape;

    /// The trace hash checkpoint at a zero-based index, if the run has reached it.
    fn checkpoint(&self, index: usize) -> Option<RecordedCheckpoint>;
}
