//! Lets the parts of a broker that records do not pass through sleep.
//!
//! Nearly all inputs are produce and fetch traffic, which needs only connections, channels and replicas. The rest is the
//! background: the quorum, the controller, the lifecycle, coordinators, share partitions and the object store. It is
//! polled only in a step that reaches its deadline or does anything but such traffic. Debug builds check after every
//! other step that it has no work, and still has that deadline.

use trial_node::Time;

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

    #[inline]
    pub fn wake_if_due(&mut self, now: Time) {
        if matches!(*self, Background::Asleep { until } if until <= now) {
            self.wake();
        }
    }

    #[inline]
    pub fn is_awake(self) -> bool {
        self == Background::Awake
    }
}
