//! Test helpers that call a state machine and capture its effects.

use trial_disk::SimDisk;
use trial_node::{Effect, Io, Now, Rng, Time};

/// The disk and random stream behind a test's `Io`.
pub(crate) struct TestIo {
    disk: SimDisk,
    rng: Rng,
    last_conn: u64,
}

impl TestIo {
    pub fn new() -> TestIo {
        TestIo { disk: SimDisk::new(), rng: Rng::named(1, "test"), last_conn: 0 }
    }

    /// Runs `call` and returns its result and effects.
    pub fn call<T>(&mut self, call: impl FnOnce(&mut Io<'_>) -> T) -> (T, Vec<Effect>) {
        let mut effects = Vec::new();
        let mut io = Io {
            disk: &mut self.disk,
            rng: &mut self.rng,
            effects: &mut effects,
            last_conn: &mut self.last_conn,
        };
        let result = call(&mut io);
        (result, effects)
    }
}

/// The instant `ms` milliseconds after the start.
pub(crate) fn at(ms: u64) -> Now {
    Now { mono: Time(ms * 1_000_000), wall_ms: 0 }
}
