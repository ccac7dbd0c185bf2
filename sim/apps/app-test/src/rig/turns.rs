//! Lets an application on the JVM take turns with real brokers. Nothing then depends on real time, so a try repeats.

use bytes::Bytes;
use trial_node::{ConnId, Endpoint, Message, Span, Time};
use trial_runner::OutsideHost;
use trial_scenarios::app_host;
use trial_serve::ServedCluster;
use trial_workloads::conn_of;
use trial_world::Engine;
use trial_world::servers::{ServerError, Uplink};

use super::Rig;
use super::tap::Tap;
use crate::obstacle::Halt;

/// The time that one tick covers.
const TICK: Span = Span::from_millis(10);
/// The cluster does not stop for a response, so this is the longest that one waits for the application's turn.
const STEP: Span = Span::from_millis(2);

struct InstanceLink<'a> {
    instance: u32,
    tap: &'a mut Tap,
}

impl Rig<'_> {
    pub(super) fn tick_in_turns(&mut self) -> Result<(), Halt> {
        let began = self.now();
        let instances = 0..self.instances.len() as u32;
        while self.now() < began + TICK {
            self.advance(instances.clone().map(|it| self.next_turn(it)).fold(self.now() + STEP, Time::min))?;
            instances.clone().try_for_each(|instance| self.give_turn(instance))?;
        }

        if instances.into_iter().any(|instance| self.is_awake(instance)) {
            self.pace.wait(self.now().since(began));
        }
        Ok(())
    }

    pub(super) fn deliver_to_guests(&mut self) -> Result<(), Halt> {
        for input in self.cluster.arrivals() {
            if let Some(OutsideHost::App(instance)) = conn_of(&input).map(OutsideHost::of)
                && let Some(guest) = &mut self.instances[instance as usize].guest
            {
                guest.deliver(input).map_err(Halt::because)?;
            }
        }
        Ok(())
    }

    fn next_turn(&self, instance: u32) -> Time {
        let slot = &self.instances[instance as usize];
        let is_awake = slot.running.as_ref().is_some_and(|running| !running.is_paused);
        slot.guest.as_ref().filter(|_| is_awake).map_or(Time::MAX, |guest| guest.next_turn())
    }

    fn give_turn(&mut self, instance: u32) -> Result<(), Halt> {
        // The request of another instance may have set off a fault.
        self.follow_orders()?;
        let now = self.now();
        if self.next_turn(instance) > now {
            return Ok(());
        }

        let world = &self.run().world;
        let wall_ms =
            world.clocks(world.find(&app_host(instance)).expect("each instance has a host")).wall_ms;
        let slot = &mut self.instances[instance as usize];
        let Some((guest, running)) = slot.guest.as_mut().zip(slot.running.as_mut()) else { return Ok(()) };
        let mut link = InstanceLink { instance, tap: &mut self.cluster };
        guest.take_turn(&mut running.process, now, wall_ms, &mut link).map_err(Halt::because)?;

        if self.cluster.senders.drain(..).len() > 0 {
            self.note_up(instance);
        }
        Ok(())
    }
}

impl Uplink for InstanceLink<'_> {
    fn connect(&mut self, to: &Endpoint) -> Option<ConnId> {
        self.tap.connect(OutsideHost::App(self.instance), to)
    }

    fn send(
        &mut self,
        conn: ConnId,
        _: Option<&Endpoint>,
        message: Message,
        frame: Bytes,
    ) -> Result<(), ServerError> {
        match message {
            Message::Request(request) => Ok(self.tap.request(conn, request, frame)?),
            Message::HttpRequest(request) => Ok(self.tap.http_request(conn, *request)?),
            Message::Response(_) | Message::HttpResponse(_) => Err("no request awaits it".into()),
        }
    }

    fn close(&mut self, conn: ConnId) {
        self.tap.close(conn);
    }
}
