//! Finds ports on which the application can listen.

use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::{App, Obstacle, Route, TestPlan};

/// Below the ports of outgoing connections, one of which might otherwise take a port while its process is down.
const PORTS: Range<u32> = 20_000..32_000;

/// Returns the port of a new instance.
pub(super) fn choose(plan: &TestPlan, app: &App, instance: u32) -> Result<u16, Obstacle> {
    static TAKEN: AtomicU32 = AtomicU32::new(0);

    if let Some(Route::Http(target)) = plan.inputs.last().map(|input| &input.route)
        && let Some(port) = target.port.filter(|_| app.takes_requests)
    {
        let what = format!(
            "--http: another program listens on port {port} already; end it, since Trial starts the application itself"
        );
        return if is_open(port) { Err(Obstacle::new(what)) } else { Ok(port) };
    }

    // Under the scheduler each instance has ports of its own, so they can be the same in each run.
    if plan.takes_turns() {
        return Ok((PORTS.start - 1 - instance) as u16);
    }

    // Two tests on one machine begin far apart.
    let next = |_| {
        let count = TAKEN.fetch_add(1, Ordering::Relaxed).wrapping_add(std::process::id().wrapping_mul(997));
        (PORTS.start + count % PORTS.len() as u32) as u16
    };
    let free = PORTS.map(next).find(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok());
    free.ok_or_else(|| Obstacle::new(format!("no port from {} to {} is free", PORTS.start, PORTS.end)))
}

/// Returns true if a program of this machine listens there.
fn is_open(port: u16) -> bool {
    TcpStream::connect(("localhost", port)).is_ok()
}
