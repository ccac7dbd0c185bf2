//! Has the event loops of the socket engines compiled in this crate, which is optimized.
//!
//! Generic code is compiled where it is first used. Crates above reuse this copy because it is `#[inline(never)]`.
//! The compiler only looks into crates that are named, so write `use trial_event_loops as _;` in each crate that runs
//! one of these engines.

use trial_observer::{EventLoop, Member};
use trial_remote_cluster::Remote;
use trial_sockets::engine::{Driver, Tcp, Turmoil};
use trial_world::Engine;

#[used]
static TURMOIL: EventLoop<Driver<Member, Turmoil>> = Engine::run_until;
#[used]
static TCP: EventLoop<Driver<Member, Tcp>> = Engine::run_until;
#[used]
static REMOTE: EventLoop<Driver<Member, Remote>> = Engine::run_until;
