//! The host at which tasks leave their orders for the server, and its table.

use std::collections::VecDeque;

use bytes::Bytes;
use serde::Deserialize;
use trial_node::{ConnId, Endpoint, HaltReason, Input, Io, Node, Now, OpenError, Signal, Time};
use trial_service_api::{
    Deployment, Inventory, Manifest, Problem, Process, ScenarioView, Service, ServiceHost, Spanned,
};
use trial_wire::http::{HttpResponse, StatusCode};

use super::order::RESULTS;

const PORT: u16 = 2049;

/// The table that `trial serve --connect-files` adds to a scenario. It does not name the folder, since a recording
/// is passed on.
#[derive(Clone, Copy, Debug)]
pub struct ConnectFiles;

/// The entry of `[connect_files]`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FilesTable {}

impl Service for ConnectFiles {
    type Entry = FilesTable;
    type Expected = ();

    const MANIFEST: Manifest = Manifest::new("connect_files", "connect_files");

    fn deploy(
        &self,
        _: Vec<Spanned<FilesTable>>,
        _: Vec<()>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        Ok(Box::new(RelayDeployment { host: scenario.own_name("connect-files") }))
    }
}

#[derive(Debug)]
struct RelayDeployment {
    host: String,
}

impl Deployment for RelayDeployment {
    fn inventory(&self) -> Inventory {
        Inventory {
            hosts: vec![ServiceHost { name: self.host.clone(), has_disk: false }],
            ..Inventory::default()
        }
    }

    fn processes(&self, _: &dyn ScenarioView) -> Vec<Process> {
        vec![Process::new::<Relay>(self.host.clone(), vec![PORT], ())]
    }

    fn open_ports(&self) -> Vec<Endpoint> {
        vec![Endpoint::new(self.host.clone(), PORT)]
    }

    fn can_keep_data(&self) -> bool {
        true
    }
}

/// Hands the server one order at a time. Each task has at most one here.
#[derive(Clone, Default)]
struct Relay {
    waiting: VecDeque<(ConnId, Bytes)>,
    server: Option<ConnId>,
    /// The task whose order the server has.
    served: Option<ConnId>,
}

impl Node for Relay {
    type Config = ();

    fn open((): (), _: &mut Io<'_>, _: Now) -> Result<Relay, OpenError> {
        Ok(Relay::default())
    }

    fn handle(&mut self, _: Now, input: Input, io: &mut Io<'_>) {
        match input {
            Input::HttpRequest { conn, request } if request.target == RESULTS => {
                if self.server.replace(conn) != Some(conn) {
                    self.lose_order(io);
                }
                if let Some(task) = self.served.take() {
                    io.http_respond(task, HttpResponse::new(StatusCode::OK, request.body));
                }
            }
            Input::HttpRequest { conn, request } => self.waiting.push_back((conn, request.body)),
            Input::Closed { conn, .. } if self.server == Some(conn) => {
                self.server = None;
                self.lose_order(io);
            }
            Input::Closed { conn, .. } => self.waiting.retain(|(task, _)| *task != conn),
            Input::Request { conn, .. } => io.close(conn),
            Input::Signal(Signal::Terminate) => io.halt(HaltReason::Shutdown),
            _ => {}
        }

        if let (Some(server), None) = (self.server, self.served)
            && let Some((task, order)) = self.waiting.pop_front()
        {
            io.http_respond(server, HttpResponse::new(StatusCode::OK, order));
            self.served = Some(task);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        None
    }
}

impl Relay {
    /// Makes the task whose order is out try again.
    fn lose_order(&mut self, io: &mut Io<'_>) {
        if let Some(task) = self.served.take() {
            io.close(task);
        }
    }
}
