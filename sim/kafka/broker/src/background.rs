//! Lets the parts of a broker that records do not pass through sleep.
//!
//! Nearly all inputs are produce and fetch traffic, which needs only connections, channels and replicas. The rest is the
//! background: the quorum, the controller, the lifecycle, coordinators, share partitions and the object store. It is
//! polled only in a step that reaches its deadline or does anything but such traffic. Debug builds check after every
//! other step that it has no work, and still has that deadline.

use trial_node::{Input, Time};
use trial_wire::RequestKind;

use crate::channel::{ChannelCompletion, ChannelPurpose};
use crate::connections::{CONTROLLER_PORT, InboundRequest};
use crate::replica::ReplicaOutput;

/// The state of the background. A step polls it only while it is awake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Background {
    Awake,
    Asleep { until: Time },
}

impl Background {
    /// Call this before a part of the background is changed.
    #[inline]
    pub fn wake(&mut self) {
        *self = Background::Awake;
    }

    /// Requests and responses are queued first, and judged when they are taken from their queues.
    #[inline]
    pub fn wake_for_input(&mut self, input: &Input, now: Time) {
        let is_due = matches!(*self, Background::Asleep { until } if until <= now);
        if is_due || !matches!(input, Input::Timeout | Input::Request { .. } | Input::Response { .. }) {
            self.wake();
        }
    }

    /// A Fetch on the controller's port is the quorum's.
    #[inline]
    pub fn wake_for_request(&mut self, call: &InboundRequest) {
        if call.port == CONTROLLER_PORT
            || !matches!(*call.body, RequestKind::Produce(_) | RequestKind::Fetch(_))
        {
            self.wake();
        }
    }

    #[inline]
    pub fn wake_for_replica_output(&mut self, output: &ReplicaOutput) {
        use ReplicaOutput::{NoResponse, Respond, ToBroker};
        if !matches!(output, Respond { .. } | NoResponse { .. } | ToBroker { .. }) {
            self.wake();
        }
    }

    #[inline]
    pub fn wake_for_completion(&mut self, completion: &ChannelCompletion) {
        if completion.channel.purpose != ChannelPurpose::Fetcher {
            self.wake();
        }
    }

    #[inline]
    pub fn is_awake(self) -> bool {
        self == Background::Awake
    }
}
