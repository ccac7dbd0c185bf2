//! Stands between the server and the cluster: watches the application's traffic, and keeps Trial's own apart.

use bytes::Bytes;
use trial_node::{ConnId, Endpoint, Input, Request, Time};
use trial_reports::live::Live;
use trial_runner::{OutsideHost, Run, RunError};
use trial_serve::session::{Recorded, RecordedCheckpoint, RecordingError};
use trial_serve::{ControlCommand, ListenerState, Scrape, ServedCluster, ServedRun};
use trial_wire::http::{HttpError, HttpRequest};
use trial_wire::message::{MessageError, request_api};
use trial_wire::{ApiKey, ResponseKind};
use trial_workloads::conn_of;
use trial_world::pushback::for_each_error;

use super::Reaction;
use super::traffic::Traffic;
use super::waits::Waits;
use crate::client_bugs::Library;
use crate::conduct::Conduct;
use crate::{TestPlan, words};

/// The requests that an idle client sends.
const IDLE_APIS: [ApiKey; 8] = [
    ApiKey::Fetch,
    ApiKey::ListOffsets,
    ApiKey::Heartbeat,
    ApiKey::ConsumerGroupHeartbeat,
    ApiKey::StreamsGroupHeartbeat,
    ApiKey::Metadata,
    ApiKey::ShareFetch,
    ApiKey::ShareGroupHeartbeat,
];

/// The number of responses without progress after which the application is taken to repeat a request in a loop.
const FUTILE_MAX: u32 = 200;

/// A recorded cluster whose traffic is watched.
pub(super) struct Tap {
    pub cluster: Recorded<ServedRun>,
    /// By application.
    pub conducts: Vec<Conduct>,
    /// The application of each instance.
    pub apps: Vec<usize>,
    pub traffic: Traffic,
    pub waits: Waits,
    /// One for each round of a chain so far.
    pub reactions: Vec<Reaction>,
    /// The inputs for Trial's own clients.
    pub own_arrivals: Vec<Input>,
    /// The instances that have sent a request since this was last emptied.
    pub senders: Vec<u32>,
    /// True if the application has got input, or sent more than an idle client does, since this was last reset.
    has_worked: bool,
    /// The number of errors and of deliveries since a write succeeded or a position moved.
    futile: u32,
    /// The sum of all positions at the last delivery.
    position: i64,
}

impl Tap {
    /// The spare instance belongs to `target`.
    pub fn new(cluster: Recorded<ServedRun>, plan: &TestPlan, target: usize) -> Tap {
        let apps = (0..plan.apps.len()).flat_map(|app| plan.instances_of(app).map(move |_| app));
        let apps = Vec::from_iter(apps.chain([target]));
        let hosts = (0..).zip(&apps).map(|(instance, app)| words::who(plan, *app, instance)).collect();
        Tap {
            cluster,
            conducts: vec![Conduct::new(plan); plan.apps.len()],
            apps,
            traffic: Traffic::new(hosts),
            waits: Waits::default(),
            reactions: Vec::new(),
            own_arrivals: Vec::new(),
            senders: Vec::new(),
            has_worked: false,
            futile: 0,
            position: 0,
        }
    }

    /// Returns true if the application has worked since the last call. A loop is no work, or it would keep the clock from skipping.
    pub fn take_work(&mut self) -> bool {
        std::mem::take(&mut self.has_worked) && self.futile < FUTILE_MAX
    }

    fn note_progress(&mut self, response: &ResponseKind, has_input: bool) {
        let mut has_failed = false;
        for_each_error(response, &mut |code| has_failed |= code != 0);

        let has_moved = has_input && {
            let position = self
                .conducts
                .iter()
                .flat_map(|it| it.positions.values())
                .fold(0, |sum: i64, it| sum.wrapping_add(*it));
            std::mem::replace(&mut self.position, position) != position
        };
        if has_moved || (matches!(response, ResponseKind::Produce(_)) && !has_failed) {
            self.futile = 0;
        } else if has_failed || has_input {
            self.futile = self.futile.saturating_add(1);
        }
    }

    pub fn run(&self) -> &Run {
        &self.cluster.cluster().run
    }
}

impl ServedCluster for Tap {
    type Error = RecordingError<RunError>;

    fn request(&mut self, conn: ConnId, request: Request, frame: Bytes) -> Result<(), MessageError> {
        if let OutsideHost::App(instance) = OutsideHost::of(conn) {
            self.senders.push(instance);
            self.has_worked |= !IDLE_APIS.contains(&request_api(&request.body));
            let conduct = &mut self.conducts[self.apps[instance as usize]];
            conduct.request(&request.body, request.api_version);
            conduct.library = conduct.library.or_else(|| Library::of(&request));
            if let Some(reaction) = self.reactions.last_mut() {
                reaction.request(request_api(&request.body));
            }
            self.traffic.request(self.cluster.now(), instance, conn, &request, conduct);
            self.waits.request(self.cluster.now(), instance, conn, &request);
        }
        self.cluster.request(conn, request, frame)
    }

    fn http_request(&mut self, conn: ConnId, request: HttpRequest) -> Result<(), HttpError> {
        if let OutsideHost::App(instance) = OutsideHost::of(conn) {
            self.senders.push(instance);
            self.has_worked = true;
        }
        self.cluster.http_request(conn, request)
    }

    fn arrivals(&mut self) -> Vec<Input> {
        let mut arrivals = self.cluster.arrivals();
        let is_own = |input: &mut Input| {
            conn_of(input).is_some_and(|conn| OutsideHost::of(conn) == OutsideHost::Shared)
        };
        self.own_arrivals.extend(arrivals.extract_if(.., is_own));

        for input in &arrivals {
            self.has_worked |= match input {
                Input::Response { conn, response, .. }
                    if let OutsideHost::App(instance) = OutsideHost::of(*conn) =>
                {
                    let conduct = &mut self.conducts[self.apps[instance as usize]];
                    self.traffic.response(self.cluster.now(), instance, *conn, response, conduct);
                    self.waits.response(self.cluster.now(), *conn, response);
                    if let Some(reaction) = self.reactions.last_mut() {
                        reaction.response(&response.body);
                    }
                    let has_input = conduct.response(&response.body);
                    self.note_progress(&response.body, has_input);
                    has_input
                }
                Input::Closed { conn, .. } => {
                    self.waits.closed(*conn);
                    false
                }
                other => matches!(other, Input::HttpResponse { .. }),
            };
        }
        arrivals
    }

    fn now(&self) -> Time {
        self.cluster.now()
    }

    fn next_event(&self) -> Option<Time> {
        self.cluster.next_event()
    }

    fn run_until(&mut self, until: Time) -> Result<(), Self::Error> {
        self.cluster.run_until(until)
    }

    fn listener(&self, from: OutsideHost, broker: &Endpoint) -> ListenerState {
        self.cluster.listener(from, broker)
    }

    fn connect(&mut self, from: OutsideHost, to: &Endpoint) -> Option<ConnId> {
        self.cluster.connect(from, to)
    }

    fn close(&mut self, conn: ConnId) {
        self.waits.closed(conn);
        self.cluster.close(conn);
    }

    fn note_unsupported(&mut self, hint: String) {
        self.cluster.note_unsupported(hint);
    }

    fn unread(&self, conn: ConnId) -> u64 {
        self.cluster.unread(conn)
    }

    fn execute(&mut self, order: &ControlCommand) -> Result<String, String> {
        self.cluster.execute(order)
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
