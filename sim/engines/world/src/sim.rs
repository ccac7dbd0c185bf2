//! All simulator state except the nodes: time, events, machines, network and trace.

use trial_node::{Span, Time};
use trial_sorted::SortedMap;

use crate::aim::Triggers;
use crate::config::WorldConfig;
use crate::machine::{Machine, Pending};
use crate::net::{Addresses, Network, Regions};
use crate::queue::{Event, EventQueue};
use crate::trace::TraceHash;
use crate::world::Counters;

/// Age at which dirty pages are written back (Linux `dirty_expire_centisecs`).
const WRITE_BACK_AFTER: Span = Span::from_secs(30);

#[derive(Clone, Debug)]
pub(crate) struct Sim {
    pub(crate) now: Time,
    pub(crate) queue: EventQueue,
    pub(crate) machines: Vec<Machine>,
    pub(crate) names: SortedMap<String, u32>,
    pub(crate) net: Network,
    pub(crate) addresses: Addresses,
    pub(crate) regions: Regions,
    pub(crate) trace: TraceHash,
    pub(crate) counters: Counters,
    pub(crate) loopback: Span,
    pub(crate) window_bytes: u32,
    /// Number of messages sent, used to assign serial numbers.
    pub(crate) sent: u64,
    pub(crate) triggers: Triggers,
}

impl Sim {
    pub(crate) fn new(config: &WorldConfig) -> Sim {
        Sim {
            now: Time::ZERO,
            queue: EventQueue::default(),
            machines: Vec::new(),
            names: SortedMap::new(),
            net: Network::new(config.link),
            addresses: Addresses::default(),
            regions: Regions::new(&config.regions),
            trace: TraceHash::new(config.seed, config.checkpoint_every),
            counters: Counters::default(),
            loopback: config.loopback,
            window_bytes: config.window_bytes,
            sent: 0,
            triggers: Triggers::default(),
        }
    }

    pub(crate) fn find(&self, name: &str) -> Option<u32> {
        self.names.get(name).copied()
    }

    /// Schedules a write-back if there are dirty pages and none is pending.
    pub(crate) fn plan_write_back(&mut self, host: u32) {
        let machine = &mut self.machines[host as usize];
        if !machine.writes_back && machine.core.disk.dirty_bytes() > 0 {
            machine.writes_back = true;
            let epoch = machine.disk_epoch;
            self.queue.schedule(self.now + WRITE_BACK_AFTER, Event::WriteBack { host, epoch });
        }
    }

    pub(crate) fn on_write_back(&mut self, host: u32, epoch: u32) {
        let machine = &mut self.machines[host as usize];
        if machine.disk_epoch == epoch {
            machine.write_back(self.now);
            machine.writes_back = false;
            self.plan_write_back(host);
        }
    }

    /// Silences the connections and drops the pending disk work of a machine that lost power.
    pub(crate) fn switch_off(&mut self, host: u32) {
        let machine = &mut self.machines[host as usize];
        machine.clear_device_backlog();
        machine.drop_cache(self.now);
        machine.writes_back = false;
        machine.disk_epoch += 1;
        for (pipe, epoch) in machine.nic.switch_off() {
            if self.net.pipe(pipe).0.epoch == epoch {
                self.net.pipe_mut(pipe).in_round = false;
                self.silence_end(pipe);
            }
        }
        for pipe in self.machines[host as usize].conns.drain() {
            self.silence_end(pipe);
        }
    }

    /// Drops the inputs queued for a dead node.
    pub(crate) fn empty_inbox(&mut self, host: u32) {
        self.forget_threads(host);
        for pending in self.machines[host as usize].inbox.drain(..) {
            if let Pending::Message { place, .. } = pending {
                self.net.messages.remove(place);
            }
        }
    }
}
