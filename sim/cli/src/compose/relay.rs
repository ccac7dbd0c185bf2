//! `trial relay`: passes the connections of one container on to the container that runs the cluster.

use std::io;
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::thread::{self, Builder};
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;
use trial_commands::out::{complain, say};

/// The wait after a failed accept, which would fail again at once while descriptors are short.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// `trial relay`.
#[derive(Debug, Args)]
pub struct RelayArgs {
    /// An address to listen at, and the one that it leads to.
    #[arg(required = true, value_name = "ADDRESS:PORT=HOST:PORT", value_parser = route)]
    routes: Vec<Route>,
}

#[derive(Clone, Debug)]
struct Route {
    from: SocketAddr,
    /// Resolved for each connection, since a container's address changes when it restarts.
    to: String,
}

/// Relays until the process is ended.
pub fn relay(args: &RelayArgs) -> Result<bool> {
    crate::open_files::raise_limit("connections");
    let mut listeners = Vec::new();
    for Route { from, to } in &args.routes {
        let listener = TcpListener::bind(from).with_context(|| format!("cannot listen at {from}"))?;
        say!("{} leads to {to}", listener.local_addr()?);
        listeners.push((listener, to));
    }

    thread::scope(|scope| {
        for (listener, to) in &listeners {
            scope.spawn(|| accept(listener, to));
        }
    });
    Ok(true)
}

fn accept(listener: &TcpListener, to: &str) {
    for client in listener.incoming() {
        let to = to.to_owned();
        let serve = move |client| pass_on(&client, &to).unwrap_or_else(|error| complain!("{to}: {error}"));
        if let Err(error) = client.and_then(|client| Builder::new().spawn(move || serve(client))) {
            complain!("cannot take a connection: {error}");
            thread::park_timeout(ACCEPT_PAUSE);
        }
    }
}

fn pass_on(client: &TcpStream, to: &str) -> io::Result<()> {
    // Clients speak first. A health check says nothing, and the cluster need not see it.
    if client.peek(&mut [0])? == 0 {
        return Ok(());
    }

    let server = TcpStream::connect(to)?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    thread::scope(|scope| {
        Builder::new().spawn_scoped(scope, || copy(client, &server, Shutdown::Write))?;
        copy(&server, client, Shutdown::Both);
        Ok(())
    })
}

/// Copies until either side is gone. Faults reset connections all the time, so that is no error.
fn copy(mut from: &TcpStream, mut to: &TcpStream, at_end: Shutdown) {
    let how = io::copy(&mut from, &mut to).map_or(Shutdown::Both, |_| at_end);
    to.shutdown(how).ok();
}

fn route(text: &str) -> Result<Route, &'static str> {
    let route = text
        .split_once('=')
        .and_then(|(from, to)| Some(Route { from: from.parse().ok()?, to: to.to_owned() }));
    route.ok_or("expected a route such as 0.0.0.0:9092=kafka:23001")
}
