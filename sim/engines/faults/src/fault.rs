//! The faults that can be injected.
//!
//! To add a fault, add a variant to [`Fault`], and run `cargo check --workspace`. The compiler asks for these:
//!
//! - its arms in `map` and `Display`, in this file
//! - its TOML key, an example and the text for the manual, in `sim/engines/faults/src/syntax.rs`
//! - its words on a timeline and in a chain of causes, in `sim/engines/faults/src/words.rs`
//! - how to draw it at random, in `sim/engines/faults/src/nemesis/attack.rs`
//! - its effect and its healing, for every engine, in `sim/engines/world/src/faults.rs`
//! - the kind of outage that it can be blamed for: `harm` in `sim/judges/impact/src/outages/blame.rs`
//! - whether it slows, stops or damages a host, for `trial why`: `harm` in `sim/judges/explain/src/recorder/roster.rs`
//! - whether it works with `--real`: `server_refusal` in `sim/runner/src/real/fit.rs`
//! - whether the socket engines support it: the `refuses` functions of `sim/real/sockets` and `sim/real/remote-cluster`
//!
//! The compiler does not ask for the following, so check each yourself:
//!
//! - If the fault has no duration, add it to `is_instant` in `sim/engines/faults/src/fault.rs`.
//! - If the fault hits a disk, add it to `harms_disks` in `sim/engines/faults/src/syntax.rs`, and `without_disk` in
//!   `scenarios/src/check/names.rs`.
//! - If the fault destroys stored data, add it to `damages_data` in `sim/engines/faults/src/nemesis/attack.rs`.
//! - If the fault can have no effect, add it to `why_futile` in `sim/runner/src/run/effects.rs`.
//! - If the fault acts on the disk of a real broker, add it to `inject` in `sim/real/real-brokers/src/disk.rs`.
//! - If the fault only slows things down, so that an application must cope with it, add it to `hinders` in
//!   `sim/runner/src/app.rs`.
//! - If the fault can hit Trial's clients beside someone else's cluster, add it to `skip_reason` in
//!   `sim/real/remote-run/src/plan.rs`; otherwise such a run skips it.
//!
//! Test its effect in `sim/engines/world/tests/world/faults.rs`. Then renew the JSON Schemas, and run
//! `scripts/generate/docs docs/reference/faults.md`. If random faults draw it, their seeds give other runs, so renew
//! the trace hashes too.

use std::convert::Infallible;
use std::fmt;

use serde::{Deserialize, Serialize};
use trial_disk::{DiskFault, DiskPart};
use trial_node::{Span, TopicPartition};
use trial_text::quantity::{format_bandwidth, format_signed_span};

use crate::address::AddressFault;
use crate::aim::RequestFault;
use crate::disk;
use crate::target::{Hosts, ResolveError, Roles, Target};

/// A fault on the hosts that `T` names.
///
/// Its `Display` text is part of the trace hash, so it never changes. People read [`Fault::in_words`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault<T = Target> {
    /// SIGKILL: the process dies, its page cache stays. Healing starts it again.
    Kill(T),
    /// The machine loses power: what was not synced may be lost. Healing starts it again.
    PowerOff(T),
    /// SIGTERM: the process stops in an orderly way. Healing starts it again, once it has stopped.
    Restart(T),
    /// SIGSTOP: the process freezes, but its kernel still accepts data. Healing is SIGCONT.
    Pause(T),
    /// Nothing gets through.
    Partition(Links<T>),
    /// Messages take longer.
    LinkDelay {
        /// The affected links.
        on: Links<T>,
        /// The extra delay in each direction.
        add: Span,
        /// The maximum further delay, drawn per message.
        jitter: Span,
    },
    /// Links have limited bandwidth in each direction.
    LinkBandwidth {
        /// The affected links.
        on: Links<T>,
        /// Bytes per second, at least 1.
        limit: u64,
    },
    /// A name or an address does not lead to its host.
    Address(AddressFault<T>),
    /// Every disk operation takes longer.
    SlowDisk {
        /// The affected hosts.
        on: T,
        /// The multiplier, at least 1. It has no effect on a disk without modelled costs.
        factor: u32,
    },
    /// No fsync returns before the fault heals.
    FsyncStall(T),
    /// The wall clock is wrong; the monotonic clock is not. Healing corrects it at once, possibly backwards.
    ClockSkew {
        /// The affected hosts.
        on: T,
        /// The initial jump, in nanoseconds.
        offset: i64,
        /// The drift, in parts per million.
        ppm: i32,
    },
    /// An operator moves leadership elsewhere.
    TransferLeadership(Leadership<T>),
    /// A disk fails or corrupts data.
    Disk {
        /// The affected hosts.
        on: T,
        /// The affected files.
        part: DiskPart,
        /// The kind of damage.
        what: DiskFault,
    },
    /// A request or its response goes wrong. It needs a [`Trigger`](crate::Trigger).
    Request {
        /// The client's host. In a plan it is always the sender.
        on: T,
        /// The mishap.
        what: RequestFault,
    },
    /// A user's shell commands for a real cluster. The runner executes them, not an engine.
    Exec(Commands),
}

/// Shell commands, passed on unchanged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commands {
    /// Injects the fault.
    pub run: String,
    /// Heals the fault.
    pub heal: Option<String>,
}

impl Commands {
    /// The reason that engines give for refusing commands.
    pub const REFUSED: &str = "a command cannot reach a cluster that Trial runs itself; use kill, restart or another fault, or run \
                               the scenario on a real cluster (trial run --bootstrap)";
}

/// A command on one line.
impl fmt::Display for Commands {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = self.run.lines().map(str::trim).filter(|line| !line.is_empty());
        write!(f, "run `{}`", lines.next().unwrap_or_default())?;
        if lines.next().is_some() { f.write_str(" and more") } else { Ok(()) }
    }
}

/// A fault whose roles have been resolved to host names.
pub type ResolvedFault = Fault<Hosts>;

/// The links that a fault affects. A host's link to itself is never affected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub enum Links<T = Target> {
    /// Both ways between any two hosts of different groups. Hosts in no group are not touched.
    #[serde(rename = "between")]
    Between(Vec<T>),
    /// Both ways between these hosts and all others; not among themselves.
    #[serde(rename = "around")]
    Around(T),
    /// One way: from these hosts to all others.
    #[serde(rename = "out_of")]
    OutOf(T),
    /// One way: from all others to these hosts.
    #[serde(rename = "into")]
    Into(T),
}

/// The leadership to move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Leadership<T = Target> {
    /// The quorum leader resigns, and the other voters elect a new one.
    Quorum(T),
    /// A partition goes to its preferred leader (ElectLeaders, which an admin client must send: the world does not).
    Partition(TopicPartition),
}

impl<T> Links<T> {
    pub(crate) fn map<U, E>(&self, f: &mut impl FnMut(&T) -> Result<U, E>) -> Result<Links<U>, E> {
        Ok(match self {
            Links::Between(groups) => Links::Between(groups.iter().map(f).collect::<Result<_, E>>()?),
            Links::Around(hosts) => Links::Around(f(hosts)?),
            Links::OutOf(hosts) => Links::OutOf(f(hosts)?),
            Links::Into(hosts) => Links::Into(f(hosts)?),
        })
    }
}

impl Links<Hosts> {
    /// Returns the same links with the names of regions in place of hosts, if every side is a whole region.
    pub fn between_regions(&self) -> Option<Links<Hosts>> {
        let region = &mut |hosts: &Hosts| match hosts.place() {
            Some(Target::Region(name)) => Ok(Hosts::new(vec![name.clone()])),
            _ => Err(()),
        };
        self.map(region).ok()
    }

    /// Lists the affected links as (from, to) pairs of host numbers below `hosts`. A link that several groups
    /// select appears once for each.
    pub fn directed(&self, hosts: u32, find: impl Fn(&str) -> Option<u32>) -> Vec<(u32, u32)> {
        let ids = |hosts: &Hosts| hosts.names().iter().filter_map(|name| find(name)).collect::<Vec<_>>();
        let others = |ids: &[u32]| (0..hosts).filter(|id| !ids.contains(id)).collect::<Vec<_>>();
        let sides = match self {
            Links::Between(groups) => {
                let groups: Vec<Vec<u32>> = groups.iter().map(ids).collect();
                let pairs = (0..groups.len()).flat_map(|i| (0..groups.len()).map(move |j| (i, j)));
                let pairs = pairs.filter(|(i, j)| i != j);
                pairs.map(|(i, j)| (groups[i].clone(), groups[j].clone())).collect::<Vec<_>>()
            }
            Links::Around(hosts) => {
                let inside = ids(hosts);
                let outside = others(&ids(hosts));
                vec![(inside.clone(), outside.clone()), (outside, inside)]
            }
            Links::OutOf(hosts) => vec![(ids(hosts), others(&ids(hosts)))],
            Links::Into(hosts) => vec![(others(&ids(hosts)), ids(hosts))],
        };
        let mut links = Vec::new();
        for (senders, receivers) in sides {
            for from in senders {
                links.extend(receivers.iter().filter(|to| **to != from).map(|to| (from, *to)));
            }
        }
        links
    }
}

impl<T> Fault<T> {
    /// The same fault without its targets.
    pub fn untargeted(&self) -> Fault<()> {
        let Ok(fault) = self.map(|_| Ok::<(), Infallible>(()));
        fault
    }

    /// Replaces every target with the result of `f`, in order.
    ///
    /// # Errors
    /// The first error from `f`.
    pub fn map<U, E>(&self, mut f: impl FnMut(&T) -> Result<U, E>) -> Result<Fault<U>, E> {
        Ok(match self {
            Fault::Kill(on) => Fault::Kill(f(on)?),
            Fault::PowerOff(on) => Fault::PowerOff(f(on)?),
            Fault::Restart(on) => Fault::Restart(f(on)?),
            Fault::Pause(on) => Fault::Pause(f(on)?),
            Fault::Partition(on) => Fault::Partition(on.map(&mut f)?),
            Fault::LinkDelay { on, add, jitter } => {
                Fault::LinkDelay { on: on.map(&mut f)?, add: *add, jitter: *jitter }
            }
            Fault::LinkBandwidth { on, limit } => Fault::LinkBandwidth { on: on.map(&mut f)?, limit: *limit },
            Fault::Address(fault) => Fault::Address(fault.map(&mut f)?),
            Fault::SlowDisk { on, factor } => Fault::SlowDisk { on: f(on)?, factor: *factor },
            Fault::FsyncStall(on) => Fault::FsyncStall(f(on)?),
            Fault::ClockSkew { on, offset, ppm } => {
                Fault::ClockSkew { on: f(on)?, offset: *offset, ppm: *ppm }
            }
            Fault::TransferLeadership(Leadership::Quorum(on)) => {
                Fault::TransferLeadership(Leadership::Quorum(f(on)?))
            }
            Fault::TransferLeadership(Leadership::Partition(tp)) => {
                Fault::TransferLeadership(Leadership::Partition(tp.clone()))
            }
            Fault::Disk { on, part, what } => {
                Fault::Disk { on: f(on)?, part: part.clone(), what: what.clone() }
            }
            Fault::Request { on, what } => Fault::Request { on: f(on)?, what: *what },
            Fault::Exec(commands) => Fault::Exec(commands.clone()),
        })
    }

    /// Returns true if the fault has no duration and so nothing to heal.
    pub fn is_instant(&self) -> bool {
        match self {
            Fault::TransferLeadership(_) | Fault::Address(AddressFault::NewAddress(_)) => true,
            Fault::Disk { what, .. } => what.is_instant(),
            _ => false,
        }
    }
}

impl Fault<Target> {
    /// Replaces roles with the hosts that currently hold them.
    ///
    /// # Errors
    /// [`ResolveError`]. An unknown name or index is a mistake in the plan; [`ResolveError::Vacant`] only
    /// means that there is nothing to inject.
    pub fn resolve(&self, roles: &impl Roles) -> Result<ResolvedFault, ResolveError> {
        self.map(|target| target.resolve(roles))
    }

    /// Calls `each` with every single target of the fault, so that a loader can check names and partitions.
    pub fn for_each_target(&self, each: &mut dyn FnMut(&Target)) {
        let walked: Result<Fault<()>, std::convert::Infallible> = self.map(|target| {
            target.for_each(each);
            Ok(())
        });
        match walked {
            Ok(_) => {}
        }
    }
}

impl ResolvedFault {
    /// The sorted, distinct names of all hosts that the fault mentions.
    pub fn hosts(&self) -> Hosts {
        let mut names = Vec::new();
        let walked: Result<Fault<()>, std::convert::Infallible> = self.map(|hosts| {
            names.extend_from_slice(hosts.names());
            Ok(())
        });
        match walked {
            Ok(_) => Hosts::new(names),
        }
    }
}

impl<T: fmt::Display> fmt::Display for Links<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Links::Between(groups) => {
                f.write_str("between ")?;
                for (i, group) in groups.iter().enumerate() {
                    write!(f, "{}[{group}]", if i == 0 { "" } else { " and " })?;
                }
                Ok(())
            }
            Links::Around(hosts) => write!(f, "between [{hosts}] and all others"),
            Links::OutOf(hosts) => write!(f, "from [{hosts}] to all others"),
            Links::Into(hosts) => write!(f, "from all others to [{hosts}]"),
        }
    }
}

impl<T: fmt::Display> fmt::Display for Fault<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Kill(on) => write!(f, "kill the process of {on}"),
            Fault::PowerOff(on) => write!(f, "cut the power of {on}"),
            Fault::Restart(on) => write!(f, "restart {on} in an orderly way"),
            Fault::Pause(on) => write!(f, "pause the process of {on}"),
            Fault::Partition(on) => write!(f, "cut the network {on}"),
            Fault::LinkDelay { on, add, jitter } => {
                write!(f, "delay what travels {on} by {add}")?;
                if *jitter > Span::ZERO { write!(f, " and up to {jitter} more") } else { Ok(()) }
            }
            Fault::LinkBandwidth { on, limit } => {
                write!(f, "limit what travels {on} to {}", format_bandwidth(*limit))
            }
            Fault::Address(fault) => fault.fmt(f),
            Fault::SlowDisk { on, factor } => write!(f, "make the disk of {on} {factor} times as slow"),
            Fault::FsyncStall(on) => write!(f, "stall every fsync of {on}"),
            Fault::ClockSkew { on, offset, ppm } => {
                write!(f, "put the wall clock of {on} {} off, {ppm} ppm fast", format_signed_span(*offset))
            }
            Fault::TransferLeadership(Leadership::Quorum(on)) => {
                write!(f, "make {on} give up the leadership of the quorum")
            }
            Fault::TransferLeadership(Leadership::Partition(tp)) => {
                write!(f, "move the leadership of {tp} to its preferred replica")
            }
            Fault::Disk { on, part, what } => f.write_str(&disk::describe(what, part, on)),
            Fault::Request { on, what } => f.write_str(&what.describe(on)),
            Fault::Exec(commands) => commands.fmt(f),
        }
    }
}
