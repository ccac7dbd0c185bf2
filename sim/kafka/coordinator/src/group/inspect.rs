//! Copies the whole state of a group coordinator into plain facts, for observers.

use trial_node::{ProducerId, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::StrBytes;

pub use super::classic::inspect::{ClassicFacts, ClassicMemberFacts, ClassicPhase, InitialWait};
pub use super::consumer::inspect::{ConsumerFacts, ConsumerMemberFacts, Progress, Standing};
use super::coordinator::Group;
pub use super::offsets::inspect::{OffsetFacts, OffsetKey};
use super::timers::Timer;
use super::{GroupCoordinator, classic, consumer};

/// The groups, offsets and timers of one partition of `__consumer_offsets`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CoordinatorFacts {
    /// The groups by id.
    pub groups: SortedMap<StrBytes, GroupFacts>,
    /// The committed offsets, and those of open transactions.
    pub offsets: SortedMap<OffsetKey, OffsetFacts>,
    /// The groups for which an open transaction has committed offsets, even if those were deleted since.
    pub open_transactions: SortedSet<(StrBytes, ProducerId)>,
    /// The groups and topics for which an empty table of offsets is kept.
    pub empty_tables: usize,
    /// The timers, in the order in which they fire.
    pub timers: Vec<(Time, TimerFacts)>,
}

/// A group of either protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupFacts {
    /// A classic group, or one that only stores offsets.
    Classic(ClassicFacts),
    /// A KIP-848 group.
    Consumer(ConsumerFacts),
}

/// The purpose of a timer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimerFacts {
    /// A timer of the classic group with this id.
    Classic(StrBytes, ClassicTimer),
    /// A timer of a KIP-848 group and one of its members.
    Consumer(StrBytes, StrBytes, MemberTimer),
    /// The search for expired offsets.
    OffsetExpiry,
}

/// A timer of a classic group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClassicTimer {
    /// Ends the wait for JoinGroup requests.
    Join,
    /// Ends the wait for SyncGroup requests.
    Sync,
    /// Ends the session of a member, or of an id that was given out.
    Session(StrBytes),
    /// Starts the rebalance after a downgrade.
    Downgraded,
}

/// A timer of a member of a KIP-848 group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MemberTimer {
    /// Ends its session.
    Session,
    /// Ends the wait for it to give up partitions.
    Revocation,
    /// Ends the wait for a classic member's JoinGroup.
    Join,
    /// Ends the wait for a classic member's SyncGroup.
    Sync,
}

impl GroupCoordinator {
    /// Copies the coordinator's state, except for share and streams groups.
    pub fn facts(&self) -> CoordinatorFacts {
        let mut facts = CoordinatorFacts::default();
        for (id, group) in &self.groups {
            let group = match group {
                Group::Classic(group) => GroupFacts::Classic(group.facts()),
                Group::Consumer(group) => GroupFacts::Consumer(group.facts()),
                Group::Share(_) | Group::Streams(_) => continue,
            };
            facts.groups.insert(id.clone(), group);
        }

        self.offsets.add_facts(&mut facts);
        facts.timers = self
            .out
            .timers
            .iter()
            .filter_map(|(at, timer)| Some((at, timer_facts(timer.clone())?)))
            .collect();
        facts
    }
}

fn timer_facts(timer: Timer) -> Option<TimerFacts> {
    Some(match timer {
        Timer::Classic(group, timer) => {
            let timer = match timer {
                classic::Timer::Join => ClassicTimer::Join,
                classic::Timer::Sync => ClassicTimer::Sync,
                classic::Timer::Heartbeat(member) => ClassicTimer::Session(member),
                classic::Timer::Downgraded => ClassicTimer::Downgraded,
            };
            TimerFacts::Classic(group, timer)
        }
        Timer::Consumer(group, timer) => match timer {
            consumer::Timer::Session(member) => TimerFacts::Consumer(group, member, MemberTimer::Session),
            consumer::Timer::Rebalance(member) => {
                TimerFacts::Consumer(group, member, MemberTimer::Revocation)
            }
            consumer::Timer::Join(member) => TimerFacts::Consumer(group, member, MemberTimer::Join),
            consumer::Timer::Sync(member) => TimerFacts::Consumer(group, member, MemberTimer::Sync),
        },
        Timer::Share(..) | Timer::Streams(..) => return None,
        Timer::OffsetExpiry => TimerFacts::OffsetExpiry,
    })
}
