//! Has the engines' event loops compiled in this crate, which is optimized.
//!
//! Generic code is compiled where it is first used. Crates above reuse this copy because it is `#[inline(never)]`.

use trial_node::Time;
use trial_world::{Engine, Observer, RunEnd, World, WorldError};

use crate::Member;

type EventLoop<E> = fn(&mut E, Time, &mut dyn Observer<Member>) -> Result<RunEnd, WorldError>;

#[used]
static WORLD: EventLoop<World<Member>> = Engine::run_until;

#[cfg(not(target_family = "wasm"))]
mod sockets {
    use trial_remote_cluster::Remote;
    use trial_sockets::engine::{Driver, Tcp, Turmoil};

    use super::{Engine, EventLoop, Member};

    #[used]
    static TURMOIL: EventLoop<Driver<Member, Turmoil>> = Engine::run_until;
    #[used]
    static TCP: EventLoop<Driver<Member, Tcp>> = Engine::run_until;
    #[used]
    static REMOTE: EventLoop<Driver<Member, Remote>> = Engine::run_until;
}
