//! The directory's process.

use std::sync::Arc;
use std::task::Poll;

use trial_node::{Disk, DiskError, HaltReason, Input, Io, Node, Now, OpenError, Signal, Time};

use super::handover::Handover;
use super::protocol::to_json;
use super::{Listing, Query, StartOffset};
use crate::inspector::Access;
use crate::plan::Plan;

/// Has a line for each step that is done, with the offsets at which its groups go on.
const FILE: &str = "moves";

#[derive(Clone, Debug)]
pub(super) struct DirectoryConfig {
    pub plan: Arc<Plan>,
    /// The way to each cluster.
    pub clusters: Vec<Access>,
}

/// Carries out the steps one after another, and tells clients where they belong. A step is on disk before any client
/// hears of it.
#[derive(Clone)]
pub(super) struct DirectoryNode {
    config: DirectoryConfig,
    done: Vec<Vec<StartOffset>>,
    handover: Option<Handover>,
}

impl Node for DirectoryNode {
    type Config = DirectoryConfig;

    fn open(config: DirectoryConfig, io: &mut Io<'_>, _: Now) -> Result<DirectoryNode, OpenError> {
        let file = io.disk.open(FILE, true)?;
        // What a killed process wrote may be only in the page cache.
        io.disk.sync(file)?;
        io.disk.sync_folder("")?;
        let lines = io.disk.read(file, 0, io.disk.len(file))?;
        io.disk.close(file);

        // A torn line was never announced.
        let done = lines.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok());
        Ok(DirectoryNode { config, done: done.collect(), handover: None })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let (asking, input) = match input {
            Input::Signal(Signal::Terminate) => return io.halt(HaltReason::Shutdown),
            Input::HttpRequest { conn, request } => (Some((conn, Query::from_request(&request))), None),
            other => (None, Some(other)),
        };
        if let (Some((_, Some(query))), Some(handover)) = (&asking, &mut self.handover) {
            handover.hear(query);
        }

        if let Err(error) = self.advance(now, input, io) {
            return io.halt(HaltReason::Fatal(error.to_string()));
        }
        if let Some((conn, query)) = asking {
            let listing = query.and_then(|query| self.listing(query.route));
            io.http_respond(conn, Listing::to_response(listing.as_ref()));
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        match &self.handover {
            Some(handover) => handover.poll_timeout(),
            None => Some(self.config.plan.steps.get(self.done.len())?.entry.acts_at()),
        }
    }
}

impl DirectoryNode {
    /// Returns the number of the step under way, and the thing that it waits for.
    pub fn obstacle(&self) -> Option<(usize, String)> {
        Some((self.done.len() + 1, self.handover.as_ref()?.obstacle()))
    }

    fn advance(&mut self, now: Now, mut input: Option<Input>, io: &mut Io<'_>) -> Result<(), OpenError> {
        let DirectoryConfig { plan, clusters } = &self.config;
        while let Some(step) = plan.steps.get(self.done.len()).filter(|it| it.entry.acts_at() <= now.mono) {
            if step.entry.planned && self.handover.is_none() {
                self.handover = Some(Handover::new(Arc::clone(plan), self.done.len(), clusters)?);
            }
            let offsets = match &mut self.handover {
                Some(handover) => handover.step(now, input.take(), io),
                None => Poll::Ready(Vec::new()),
            };
            let Poll::Ready(offsets) = offsets else { break };

            append(io.disk, &offsets)?;
            self.done.push(offsets);
            self.handover = None;
        }
        Ok(())
    }

    fn listing(&self, route: usize) -> Option<Listing> {
        let route = self.config.plan.routes.get(route)?;
        let next = self.done.len();
        let stay = route.stay_after(next);

        Some(match route.group() {
            Some(_) => {
                let offsets = route.stays[stay].step.map(|step| self.done[step].clone());
                Listing { stay, frozen_by: None, offsets: offsets.unwrap_or_default() }
            }
            None => {
                let is_frozen = self.handover.is_some() && route.stay_before(next).is_some();
                Listing { stay, frozen_by: is_frozen.then_some(next), offsets: Vec::new() }
            }
        })
    }
}

fn append(disk: &mut dyn Disk, offsets: &[StartOffset]) -> Result<(), DiskError> {
    let file = disk.open(FILE, true)?;
    // The line begins with its break, which ends a torn one before it.
    disk.append(file, &[[&b"\n"[..], &to_json(&offsets)].concat().into()])?;
    disk.sync(file)?;
    disk.close(file);
    Ok(())
}
