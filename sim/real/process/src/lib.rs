//! Runs a user's command: signals its whole process tree, collects its output and skips its clock ahead.
//!
//! A [`Process`] runs under a [`Keeper`], a small process in a session of its own. The keeper adopts orphans, and
//! kills the tree when its connection to Trial closes. So the tree ends with Trial, even if Trial gets SIGKILL.
//! A [`SharedClock`] lets processes skip the time in which they only wait; its page lists what it cannot speed up.
//! A [`WriteWatch`] holds a process at a write to a database, a file or an HTTP service.
//! [`PortRoutes`] lead its connections to other ports.
//! Under the seeded [`Scheduler`], the command's [`Service`] does the same in each run. So does a real broker, which also gets
//! [`HostControls`] for its disk. It is a fork of a [`Template`], which has done the slow part of the start.
//!
//! # Limits
//!
//! - Work that the command hands to a daemon, as `docker run` does, is outside the tree.
//! - Processes of another user, such as those under `sudo`, cannot be signaled.
//! - If SIGKILL hits Trial and the keeper at once, the tree survives.
//! - Only Linux has the clock and adopts orphans. Elsewhere a process escapes if it loses its parent and also
//!   leaves the process group, and [`Process::is_busy`] is only as fresh as a recent run of `ps`.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "real processes run in real time")]

mod activity;
mod capture;
mod clock;
mod exit;
mod keeper;
mod kept;
mod launch;
mod output;
mod ports;
mod process;
mod protocol;
mod server;
mod sockets;
mod tree;
mod turns;
mod writes;

pub use capture::{Captured, RunError, run_to_end};
pub use clock::SharedClock;
pub use exit::Exit;
pub use keeper::{Keeper, keep};
pub use launch::{Launch, StartError};
pub use output::Line;
pub use ports::PortRoutes;
pub use process::Process;
pub use server::{CAN_PRELOAD, DiskEffect, FileChange, FileEvent, HostControls};
pub use turns::{
    Child, Fork, Patience, Scheduler, Service, SharedCore, Template, TurnError, TurnFolder, Turns,
};
pub use writes::{WriteAim, WriteKind, WriteWatch};
