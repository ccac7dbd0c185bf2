//! The rules for the requests to a partition, and for its replication.
//!
//! A step can change a replica several times, and only its ends are seen. So a request is judged by the state at its
//! arrival if it is served at once, and an answer may reflect the state at either end of its step.

mod admission;
mod deletion;
mod fetch;
mod fetcher;
mod following;
mod hosting;
mod isr;
mod lookups;
mod produce;
mod progress;
mod reads;
mod replicas;
mod scene;
mod sessions;
#[cfg(test)]
mod tests;
mod throttle;

use trial_broker::Broker;
use trial_node::view::BrokerView;
use trial_node::{ConnId, Effect, Input, Message, NodeId, Offset, Request, Response, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{RequestKind, ResponseKind};
use trial_world::StepInput;

use crate::{Breaches, Contract, Moment, Step};
use replicas::Replicas;
use scene::Scene;

/// The time between two looks at what no input has touched.
const SWEEP_EVERY: Span = Span::from_millis(400);

/// A request's connection and correlation id.
type Call = (ConnId, i32);

#[derive(Clone, Default)]
pub(crate) struct PartitionRules {
    /// The brokers that have loaded their replicas.
    running: SortedMap<NodeId, Box<Watch>>,
    /// The folders of the others.
    starting: SortedMap<NodeId, hosting::Folders>,
}

/// The knowledge about one broker.
#[derive(Clone, Default)]
struct Watch {
    replicas: Replicas,
    metadata_offset: Offset,
    online_directories: usize,
    next_sweep: Time,
    requests: Requests,
    progress: progress::Progress,
    isr: isr::Proposals,
    fetchers: fetcher::Fetchers,
    hosting: hosting::Hosting,
}

/// The requests that a broker has not answered.
#[derive(Clone, Default)]
struct Requests {
    produces: produce::Produces,
    fetches: fetch::Fetches,
    deletions: deletion::Deletions,
    lookup: Option<(Call, Request)>,
}

impl Contract for PartitionRules {
    fn before(&mut self, moment: Moment, broker: &Broker, input: &Input) {
        let Some(watch) = self.running.get_mut(&broker.node_id()) else { return };
        match input {
            Input::Request { conn, request } => {
                let scene = Scene::new(broker, &watch.replicas, moment);
                watch.requests.asked(&scene, (*conn, request.correlation_id), request);
            }
            Input::Response { conn, response } => {
                let scene = Scene::new(broker, &watch.replicas, moment);
                watch.fetchers.hears(&scene, *conn, &response.body);
                watch.isr.hears(&response.body);
                watch.hosting.hears(&response.body);
            }
            Input::Closed { conn, .. } => watch.requests.closed(*conn, moment.now.mono),
            _ => {}
        }
    }

    fn after(&mut self, step: &mut Step<'_>, out: &mut Breaches) {
        let node = step.broker.node_id();
        let broker = step.broker.inspect_replicas();
        let Some(moment) = step.moment.filter(|_| broker.is_running()) else {
            self.running.remove(&node);
            self.starting.entry(node).or_insert_with(|| hosting::Folders::of(broker));
            return;
        };

        let folders = self.starting.remove(&node);
        self.running.entry(node).or_default().stepped(step, moment, folders.as_ref(), out);
        for breach in out {
            breach.insert_str(0, &format!("broker {node} "));
        }
    }

    fn down(&mut self, node: NodeId, _lost_power: bool) {
        self.running.remove(&node);
        self.starting.remove(&node);
    }
}

impl Watch {
    /// Judges a step. `folders` is set for the one that loaded the replicas.
    fn stepped(
        &mut self,
        step: &mut Step<'_>,
        moment: Moment,
        folders: Option<&hosting::Folders>,
        out: &mut Breaches,
    ) {
        let broker = step.broker.inspect_replicas();
        let online = broker.directories().filter(|directory| directory.online).count();
        let metadata_offset = broker.metadata_offset();
        let metadata_changed =
            std::mem::replace(&mut self.metadata_offset, metadata_offset) != metadata_offset;
        self.replicas.look(broker, metadata_changed);

        let scene = Scene {
            timers_ran: step.input == StepInput::Timeout,
            metadata_changed,
            directory_failed: std::mem::replace(&mut self.online_directories, online) != online,
            ..Scene::new(step.broker, &self.replicas, moment)
        };
        let fetch = self.requests.fetches.take_follower_fetch();
        let is_blurred = self.requests.fetches.has_held();

        self.requests.stepped(&scene, step, out);
        self.progress.stepped(&scene, (fetch.as_ref(), is_blurred), &self.requests.fetches, out);
        self.isr.stepped(&scene, (fetch.as_ref(), is_blurred), step.effects, out);
        self.fetchers.stepped(&scene, step, out);
        self.hosting.stepped(&scene, folders, step.effects, out);

        let is_sweep_due = self.next_sweep <= scene.now.mono;
        if metadata_changed || scene.directory_failed || is_sweep_due {
            self.hosting.check_roles(&scene, out);
            fetcher::check_members(&scene, out);
        }
        if is_sweep_due {
            self.next_sweep = scene.now.mono + SWEEP_EVERY;
            for tally in broker.tallies().iter().filter(|tally| tally.kept != tally.needed) {
                out.push(format!("has {} {}, but needs {}", tally.kept, tally.what, tally.needed));
            }
        }
        self.replicas.end_step();
    }
}

impl Requests {
    fn asked(&mut self, scene: &Scene<'_>, call: Call, request: &Request) {
        let at_once = scene.broker.serves_at_once(call.0);
        let version = request.api_version;
        if !scene::is_served(scene.config.behavior.kafka(), request) {
            return;
        }

        // The versions that Kafka 4 has dropped follow other rules. Like held requests, they are not judged.
        let at_once = at_once && !trial_wire::api::was_dropped(request.body.api(), version);
        match &*request.body {
            RequestKind::Fetch(fetch) => self.fetches.asked(scene, (call, at_once), version, fetch),
            _ if !at_once => {}
            RequestKind::Produce(produce) => self.produces.asked(scene, call, version, produce),
            RequestKind::DeleteRecords(delete) => self.deletions.asked(scene, call, delete),
            RequestKind::ListOffsets(_) | RequestKind::OffsetForLeaderEpoch(_) => {
                self.lookup = Some((call, request.clone()));
            }
            _ => {}
        }
    }

    fn stepped(&mut self, scene: &Scene<'_>, step: &mut Step<'_>, out: &mut Breaches) {
        self.produces.advance(scene, step, out);
        self.deletions.advance(scene, out);
        self.fetches.advance(scene, out);

        for effect in step.effects {
            match effect {
                Effect::Send { conn, message: Message::Response(response) } => {
                    self.answered(scene, step, (*conn, response), out);
                }
                Effect::Close { conn } => self.closed(*conn, scene.now.mono),
                _ => {}
            }
        }

        self.produces.check_waiting(scene, out);
        self.deletions.check_waiting(scene, out);
        self.fetches.check_waiting(scene, step.disk, out);
        if let Some((_, request)) = self.lookup.take() {
            out.push(format!("did not answer {:?} at once", request.body));
        }
    }

    fn answered(
        &mut self,
        scene: &Scene<'_>,
        step: &mut Step<'_>,
        (conn, response): (ConnId, &Response),
        out: &mut Breaches,
    ) {
        let call = (conn, response.correlation_id);
        match &*response.body {
            ResponseKind::Produce(answer) => self.produces.answered(scene, call, answer, out),
            ResponseKind::Fetch(answer) => self.fetches.answered(scene, step.disk, (call, answer), out),
            ResponseKind::DeleteRecords(answer) => self.deletions.answered(scene, call, answer, out),
            answer => {
                if let Some((_, request)) = self.lookup.take_if(|(asked, _)| *asked == call) {
                    lookups::check(scene, step.disk, (&request, answer), out);
                }
            }
        }
    }

    fn closed(&mut self, conn: ConnId, now: Time) {
        self.produces.closed(conn);
        self.deletions.closed(conn);
        self.fetches.closed(conn, now);
    }
}
