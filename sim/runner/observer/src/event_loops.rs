//! Has the world's event loop compiled in this crate, which is optimized.
//!
//! Generic code is compiled where it is first used. Crates above reuse this copy because it is `#[inline(never)]`.

use trial_node::Time;
use trial_world::{Engine, Observer, RunEnd, World, WorldError};

use crate::Member;

/// The function that runs an engine.
pub type EventLoop<E> = fn(&mut E, Time, &mut dyn Observer<Member>) -> Result<RunEnd, WorldError>;

#[used]
static WORLD: EventLoop<World<Member>> = Engine::run_until;
