//! The rules for a log's files.
//!
//! Each replica's batches are followed from step to step, and every append, cleaning, retention check and restart is
//! judged as it happens. A run has few crashes, and they seldom hit the file that matters, so [`drill`] also crashes
//! and damages copies of the brokers' disks. A disk with a fault is not judged.

/// Fails the rule with a sentence unless the condition holds.
macro_rules! require {
    ($condition:expr, $($sentence:tt)+) => {
        let holds: bool = $condition;
        if !holds {
            return Err(format!($($sentence)+));
        }
    };
}

mod append;
mod audit;
mod checkpoints;
mod cleaner;
mod drill;
mod producers;
mod replica;
mod retention;
mod stored;
#[cfg(test)]
mod tests;

use trial_broker::Broker;
use trial_log::UnifiedLog;
use trial_node::view::BrokerView;
use trial_node::{
    Disk, Effect, HaltReason, Input, NodeId, Now, Rng, Span, Time, TopicIdPartition, TraceEvent,
};
use trial_sorted::SortedMap;
use trial_world::StepInput;

use self::checkpoints::{Checkpointed, Checkpoints};
use self::drill::Drill;
use self::replica::{Look, Replica, Stop, Tasks};
use crate::{Breaches, Contract, Moment, Step};

/// The time between two looks at a broker's checkpoints, each of which ends with a drill.
const INSPECTION_INTERVAL: Span = Span::from_millis(1_500);
/// After this many looks the load is over, and a run that does not recover may idle for a long time.
const FREQUENT_INSPECTIONS: u32 = 40;
const LATE_INSPECTION_INTERVAL: Span = Span::from_secs(45);

/// A rule's outcome: the error says what was found and what was due.
type Verdict<T = ()> = Result<T, String>;

#[derive(Clone, Default)]
pub(crate) struct LogRules {
    brokers: SortedMap<NodeId, Logs>,
    /// The highest log start offset that any replica of a partition has had. A crash can take a start back, but not
    /// restore what the log had forgotten.
    deleted_to: DeletedTo,
}

type DeletedTo = SortedMap<TopicIdPartition, i64>;

/// One broker's logs.
#[derive(Clone, Default)]
struct Logs {
    open: SortedMap<TopicIdPartition, Replica>,
    /// The logs of an earlier process that this one has not opened yet.
    closed: SortedMap<TopicIdPartition, (Replica, Stop)>,
    /// The periodic tasks that are due in the step under way.
    due: Tasks,
    /// The number of producers before a step in which the cleaner is due.
    producers: usize,
    next_inspection: Time,
    inspections: u32,
}

/// A log's offsets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Head {
    first_base: i64,
    start: i64,
    cleaned_to: i64,
    last_stable: i64,
    high_watermark: i64,
    recovery_point: i64,
    end: i64,
    segments: usize,
    truncations: u64,
}

/// The facts that excuse a log for not knowing a producer.
#[derive(Clone, Copy, Debug, Default)]
struct Circumstances {
    deleted_to: i64,
    now_ms: i64,
}

impl Head {
    fn of(log: &UnifiedLog) -> Head {
        Head {
            first_base: log.segment_views().next().map_or(0, |first| first.base_offset().0),
            start: log.log_start_offset().0,
            cleaned_to: log.cleaned_to().0,
            last_stable: log.last_stable_offset().0,
            high_watermark: log.high_watermark().0,
            recovery_point: log.recovery_point().0,
            end: log.log_end_offset().0,
            segments: log.segment_count(),
            truncations: log.truncations(),
        }
    }
}

impl Contract for LogRules {
    fn before(&mut self, moment: Moment, broker: &Broker, input: &Input) {
        if matches!(input, Input::Timeout) {
            let logs = self.brokers.entry(broker.node_id()).or_default();
            logs.due = Tasks::due(broker, moment.now);
            if logs.due.cleaner {
                logs.producers = broker.producer_id_count();
            }
        }
    }

    fn after(&mut self, step: &mut Step<'_>, out: &mut Breaches) {
        // A starting broker's clock is unknown, so any producer may have expired.
        let now = step.moment.map_or(Now { mono: step.at, wall_ms: i64::MAX }, |moment| moment.now);
        let node = step.broker.node_id();
        let logs = self.brokers.entry(node).or_default();
        let tasks = logs.tasks_that_ran(step, now);
        let is_inspection = step.input == StepInput::Timeout && logs.next_inspection <= now.mono;

        let ids: Vec<TopicIdPartition> = match tasks.cleaner || tasks.retention || is_inspection {
            true => step.broker.replica_gauges().map(|replica| replica.id).collect(),
            false => Vec::new(),
        };
        let changed = step.broker.changed_replicas().iter().filter(|id| !ids.contains(id));
        let is_judged = step.disk.is_sound();
        if !is_judged {
            (logs.open, logs.closed) = Default::default();
        }
        if let Some(Effect::Halt(reason)) = step.effects.iter().rfind(|it| matches!(it, Effect::Halt(_))) {
            let is_clean = *reason == HaltReason::Shutdown && step.broker.offline_log_dirs().is_empty();
            return logs.stop(if is_clean { Stop::Shutdown } else { Stop::Kill });
        }

        for id in ids.iter().chain(changed) {
            let start = step.broker.stored_log(*id).map_or(0, |log| log.log_start_offset().0);
            let deleted_to = self.deleted_to.entry(*id).or_default();
            *deleted_to = start.max(*deleted_to);

            let circumstances = Circumstances { deleted_to: *deleted_to, now_ms: now.wall_ms };
            let look = Look { now, broker: step.broker.effective_config(), circumstances, tasks };
            if is_judged && let Err(what) = logs.look_at(*id, step, &look) {
                out.push(format!(
                    "on broker {node}, {}: {what}",
                    step.broker.log_folder(*id).unwrap_or("a log")
                ));
            }
        }

        if is_inspection {
            logs.inspections += 1;
            let is_late = logs.inspections > FREQUENT_INSPECTIONS;
            logs.next_inspection =
                now.mono + if is_late { LATE_INSPECTION_INTERVAL } else { INSPECTION_INTERVAL };

            let verdict = logs.inspect(step, now, &self.deleted_to);
            out.extend(verdict.err().map(|what| format!("on broker {node}, {what}")));
        }
    }

    fn down(&mut self, node: NodeId, lost_power: bool) {
        if let Some(logs) = self.brokers.get_mut(&node) {
            logs.stop(if lost_power { Stop::PowerLoss } else { Stop::Kill });
        }
    }
}

impl Tasks {
    fn due(broker: &Broker, now: Now) -> Tasks {
        let is_due = |at: Option<Time>| at.is_some_and(|at| at <= now.mono);
        let (cleaner, retention) = (is_due(broker.next_cleaning()), is_due(broker.next_retention_check()));
        Tasks { cleaner, retention, producers_changed: false }
    }
}

impl Logs {
    fn tasks_that_ran(&mut self, step: &Step<'_>, now: Now) -> Tasks {
        let due = std::mem::take(&mut self.due);
        if !due.cleaner && !due.retention {
            return due;
        }

        for effect in step.effects {
            if let Effect::Trace(TraceEvent::LogUncleanable { tp, .. }) = effect {
                let name = tp.to_string();
                for replica in self.open.values_mut().filter(|it| checkpoints::split(&it.folder).1 == name) {
                    replica.is_uncleanable = true;
                }
            }
        }
        let still_due = Tasks::due(step.broker, now);
        Tasks {
            cleaner: due.cleaner && !still_due.cleaner,
            retention: due.retention && !still_due.retention,
            producers_changed: self.producers != step.broker.producer_id_count(),
        }
    }

    fn stop(&mut self, stop: Stop) {
        for (_, earlier) in self.closed.values_mut().filter(|(_, earlier)| *earlier != Stop::Shutdown) {
            *earlier = stop.max(*earlier);
        }
        self.closed.extend(std::mem::take(&mut self.open).into_iter().map(|(id, it)| (id, (it, stop))));
        self.next_inspection = Time::ZERO;
    }

    /// A log that breaks a rule is forgotten, and taken as it is at the next look.
    fn look_at(&mut self, id: TopicIdPartition, step: &mut Step<'_>, look: &Look<'_>) -> Verdict {
        let Some(log) = step.broker.stored_log(id) else {
            return self.open.remove(&id).map_or(Ok(()), |replica| check_deleted(&replica.folder, step));
        };

        let may_have_gone_back = match self.open.get_mut(&id) {
            Some(replica) => {
                replica.follow(log, step.disk, look).inspect_err(|_| drop(self.open.remove(&id)))?
            }
            None => {
                let replica = Replica::first_seen(log, step.disk, look.circumstances)?;
                let replica = self.open.entry(id).or_insert(replica);
                let Some((before, stop)) = self.closed.remove(&id) else { return Ok(()) };
                replica.check_reopened(&before, stop)?;
                replica.head.end < before.head.end
            }
        };

        if may_have_gone_back {
            let checkpoints = Checkpoints::read(step.disk, checkpoints::split(log.folder()).0);
            checkpoints.of(log.folder()).check_not_ahead(&Head::of(log))?;
        }
        Ok(())
    }

    /// Judges the checkpoints of all logs, and drills one of them.
    fn inspect(&mut self, step: &mut Step<'_>, now: Now, deleted_to: &DeletedTo) -> Verdict {
        let mut directories = SortedMap::new();
        let mut candidates = Vec::new();
        // A node that shuts down closes its logs before its controller has finished.
        for (id, replica) in self.open.iter_mut().filter(|(id, _)| step.broker.stored_log(**id).is_some()) {
            let directory = checkpoints::split(&replica.folder).0.to_owned();
            let files =
                directories.entry(directory).or_insert_with_key(|it| Checkpoints::read(step.disk, it));
            let found = files.of(&replica.folder);
            let verdict =
                found.check_not_ahead(&replica.head).and(replica.check_checkpointed_in_time(found, now));
            verdict.map_err(|what| format!("{}: {what}", replica.folder))?;
            candidates.extend((replica.head.end > 0).then_some((*id, found)));
        }
        if candidates.is_empty() {
            return Ok(());
        }

        // More can go wrong with more segments.
        let mut rng = Rng::named(step.at.0, "drill");
        let drawn = [(); 3].map(|()| *rng.pick(&candidates));
        let (id, checkpointed) =
            drawn.into_iter().max_by_key(|(id, _)| self.open[id].head.segments).unwrap_or(drawn[0]);
        let Some(log) = step.broker.stored_log(id) else { return Ok(()) };

        let circumstances = Circumstances { deleted_to: deleted_to[&id], now_ms: now.wall_ms };
        let drill = Drill { log, segments: &self.open[&id].segments, checkpointed, circumstances };
        drill.run(step.disk.clone(), &mut rng).map_err(|what| format!("a copy of {}: {what}", log.folder()))
    }
}

/// Judges the disk after a broker has given up a replica.
fn check_deleted(folder: &str, step: &mut Step<'_>) -> Verdict {
    let is_reused = step.broker.logs().any(|log| log.folder() == folder);
    if is_reused || !step.broker.offline_log_dirs().is_empty() {
        return Ok(());
    }

    let (directory, name) = checkpoints::split(folder);
    let names = step.disk.list(directory).map_err(stored::failed)?;
    let left = names.iter().find(|it| *it == name || it.starts_with(&format!("{name}.")));
    require!(left.is_none(), "{folder} was deleted, but {left:?} is still there");

    // A topic that is created again must not inherit them.
    let found = Checkpoints::read(step.disk, directory).of(folder);
    require!(found == Checkpointed::default(), "{folder} was deleted, but still has {found:?}");
    Ok(())
}
