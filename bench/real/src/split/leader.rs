//! The leader's side: finds the parts, and replaces those that are lost.

use std::io;
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::TryRecvError;
use std::thread;
use std::time::{Duration, Instant};

use trial_bench::load::Load;
use trial_bench::session::{LoadPart, ProgressListener, Timing, Unattended};
use trial_text::format::precise_span;

use super::link::{Connection, Link};
use super::{
    Call, Follower, Hello, Order, PartReport, Parts, RETRY_INTERVAL, Rendezvous, SplitError, named_parts,
    wall_ms,
};
use crate::cluster::BenchCluster;

/// The longest wait for a report. A part may take 20 s to stop its clients.
const REPORT_TIMEOUT: Duration = Duration::from_secs(60);
/// The longest wait for a line of a greeting, which may come from any program.
const GREETING_TIMEOUT: Duration = Duration::from_secs(2);
/// Clocks that a time server keeps are closer than this.
const CLOCK_TOLERANCE_MS: u64 = 100;

/// The links to all parts.
pub struct PartLinks {
    /// `None` for a part that is lost or has yet to join.
    links: Vec<Option<Link<Call, PartReport>>>,
    port: Option<Port>,
    /// Sentences for the report, on clocks that disagree and on parts that were replaced.
    notes: Vec<String>,
}

/// The port at which followers join.
struct Port {
    listener: TcpListener,
    rendezvous: Rendezvous,
    prefix: String,
}

impl PartLinks {
    /// Prepares for `count` parts in this process.
    pub fn local(count: u32) -> PartLinks {
        PartLinks { links: (0..count).map(|_| None).collect(), port: None, notes: Vec::new() }
    }

    /// Waits for all parts but the first, and tells them the `prefix` of the topics and groups.
    pub fn gather(
        rendezvous: Rendezvous,
        prefix: &str,
        progress: &dyn ProgressListener,
    ) -> Result<PartLinks, SplitError> {
        let cannot_listen = |error| SplitError::Listen(rendezvous.address.clone(), error);
        let listener = TcpListener::bind(&rendezvous.address).map_err(cannot_listen)?;
        listener.set_nonblocking(true).map_err(cannot_listen)?;

        let mut links = PartLinks::local(rendezvous.parts);
        let port = Port { listener, rendezvous, prefix: prefix.to_owned() };
        links.await_followers(&port, progress)?;
        Ok(PartLinks { port: Some(port), ..links })
    }

    /// Starts a thread for each part that no follower runs.
    pub fn start_own(
        &mut self,
        cluster: &BenchCluster,
        loads: &[Load],
        timing: Timing,
    ) -> Result<(), SplitError> {
        let count = self.links.len() as u32;
        for (index, slot) in (0..).zip(&mut self.links).filter(|(_, slot)| slot.is_none()) {
            let (link, other_end) = Link::pair();
            let (address, loads) = (cluster.remote.address().clone(), loads.to_vec());
            // The leader gets any error as a report.
            let run = move || {
                Follower::new(other_end, LoadPart::Dealt { index, count }, &Unattended)
                    .run(&address, &loads, timing)
                    .is_ok()
            };

            thread::Builder::new().spawn(run).map_err(SplitError::Thread)?;
            *slot = Some(link);
        }
        Ok(())
    }

    /// Tells the parts that the benchmark is over. Without this, they report the loss of their leader.
    pub fn dismiss(&self) {
        for link in self.links.iter().flatten() {
            link.send(Call::Dismiss);
        }
    }

    /// Closes the links, and returns the notes for the report.
    pub fn into_notes(self) -> Vec<String> {
        self.notes
    }

    fn await_followers(&mut self, port: &Port, progress: &dyn ProgressListener) -> Result<(), SplitError> {
        let began = Instant::now();
        loop {
            // No order is open, so this takes no report away.
            for slot in &mut self.links {
                slot.take_if(|link| matches!(link.receiver.try_recv(), Err(TryRecvError::Disconnected)));
            }

            let missing = self.missing_followers();
            if missing.is_empty() {
                return Ok(());
            }
            if progress.is_interrupted() {
                return Err(SplitError::Interrupted);
            }
            if began.elapsed() >= port.rendezvous.timeout {
                return Err(SplitError::Missing(missing, port.rendezvous.clone()));
            }

            progress.status(&format!("waiting for {}", named_parts(&missing)));
            if port.listener.accept().and_then(|(stream, _)| self.greet(stream, port)).is_err() {
                thread::sleep(RETRY_INTERVAL);
            }
        }
    }

    fn missing_followers(&self) -> Vec<usize> {
        (1..self.links.len()).filter(|part| self.links[*part].is_none()).collect()
    }

    fn greet(&mut self, stream: TcpStream, port: &Port) -> io::Result<()> {
        let mut connection = Connection::new(stream, GREETING_TIMEOUT)?;
        let Hello { index, parts, fingerprint } = connection.read()?;
        if (parts, fingerprint) != (port.rendezvous.parts, port.rendezvous.fingerprint) {
            return connection.write(&None::<String>);
        }
        // A successor can come before its predecessor is missed. It tries again.
        if !self.missing_followers().contains(&(index as usize)) {
            return Ok(());
        }

        // The follower reads its clock between these two readings of ours.
        let before = wall_ms();
        connection.write(&Some(&port.prefix))?;
        let theirs: u64 = connection.read()?;
        let apart = before.saturating_sub(theirs).max(theirs.saturating_sub(wall_ms()));
        if apart > CLOCK_TOLERANCE_MS {
            self.notes.push(format!(
                "The clock of part {} is {} {} that of part 1. That shifts the timestamps of its records, but no figure \
                 here compares two clocks.",
                index + 1,
                precise_span(apart.saturating_mul(1_000_000)),
                if theirs < before { "behind" } else { "ahead of" },
            ));
        }

        self.links[index as usize] = Some(connection.into_link()?);
        Ok(())
    }
}

impl Parts for PartLinks {
    fn count(&self) -> usize {
        self.links.len()
    }

    fn order(&mut self, order: &Order) {
        for link in self.links.iter().flatten() {
            link.send(Call::Order(order.clone()));
        }
    }

    fn report(&mut self, part: usize) -> Option<PartReport> {
        let report = self.links[part].as_ref()?.receiver.recv_timeout(REPORT_TIMEOUT).ok();
        self.links[part].take_if(|_| report.is_none());
        report
    }

    fn replace_lost(&mut self, progress: &dyn ProgressListener) -> bool {
        let Some(port) = self.port.take().filter(|_| self.links[0].is_some()) else { return false };
        let lost = named_parts(&self.missing_followers());

        let is_replaced = self.await_followers(&port, progress).is_ok();
        self.notes.extend(is_replaced.then(|| format!("A run was repeated after the loss of {lost}.")));
        self.port = Some(port);
        is_replaced
    }
}
