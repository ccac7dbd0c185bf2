//! Ends a stage whose requests pile up.

use std::ops::ControlFlow;

use trial_node::{Effect, Input, Message, Time};
use trial_observer::Member;
use trial_wire::RequestKind;
use trial_world::{Delivery, HostId, Lifecycle, Observer, Step};

use crate::Meter;

/// The range of the bound on unread requests, which is otherwise a quarter of the memory budget. Its lower end is a
/// producer's `buffer.memory`, at which Kafka's producer would block.
const EXCESS_BYTES: (u64, u64) = (32 << 20, 512 << 20);

/// The batches that were sent with `acks=0` and that no broker has read yet. Nothing holds such producers back, so
/// whatever the cluster cannot take stays in memory.
#[derive(Clone, Copy, Debug)]
pub struct Excess {
    /// Their size.
    pub bytes: u64,
    bound: u64,
    /// True if the brokers are simulated. A real one's reads cannot be seen, so only the budget bounds the excess.
    is_visible: bool,
}

impl Excess {
    /// Takes the bound from the memory budget.
    pub fn new(is_visible: bool) -> Excess {
        let part = trial_memory_budget::budget().map_or(u64::MAX, |budget| budget.bytes / 4);
        Excess { bytes: 0, bound: part.clamp(EXCESS_BYTES.0, EXCESS_BYTES.1), is_visible }
    }

    /// Returns true if a warm-up must end, which leaves the other half of the bound for a measurement.
    pub fn ends_warm_up(&self) -> bool {
        self.bytes > self.bound / 2
    }

    /// Returns true if the stage is overloaded and must end.
    pub fn ends_stage(&self) -> bool {
        self.bytes > self.bound
    }

    /// Starts a stage. Requests on connections that have been closed since will never be read.
    pub fn reset(&mut self) {
        self.bytes = 0;
    }
}

fn unacknowledged_bytes(request: &RequestKind) -> u64 {
    let RequestKind::Produce(produce) = request else { return 0 };
    if produce.acks != 0 {
        return 0;
    }

    let partitions = produce.topic_data.iter().flat_map(|topic| &topic.partition_data);
    partitions.filter_map(|partition| partition.records.as_ref()).map(|records| records.len() as u64).sum()
}

/// A meter that stops the engine when memory runs short.
pub struct Guarded<'a> {
    /// The meter.
    pub meter: &'a mut Meter,
    /// The requests that have piled up.
    pub excess: &'a mut Excess,
    /// True if only half of the bound may be used.
    pub is_warming_up: bool,
}

impl Observer<Member> for Guarded<'_> {
    fn step(&mut self, step: Step<'_, Member>) -> ControlFlow<()> {
        for effect in step.effects.iter().filter(|_| self.excess.is_visible) {
            if let Effect::Send { message: Message::Request(request), .. } = effect {
                self.excess.bytes += unacknowledged_bytes(&request.body);
            }
        }
        self.meter.step(step)?;

        let is_over = if self.is_warming_up { self.excess.ends_warm_up() } else { self.excess.ends_stage() };
        if is_over || trial_memory_budget::is_spent() {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    }

    fn deliver(&mut self, delivery: Delivery<'_, Member>) {
        if let Input::Request { request, .. } = delivery.input {
            self.excess.bytes = self.excess.bytes.saturating_sub(unacknowledged_bytes(&request.body));
        }
        self.meter.deliver(delivery);
    }

    fn lifecycle(&mut self, at: Time, host: HostId, event: &Lifecycle) {
        self.meter.lifecycle(at, host, event);
    }
}
