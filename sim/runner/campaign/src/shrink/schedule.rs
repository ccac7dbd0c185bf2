//! Passes that reduce what happens and when: faults, recorded inputs and time.

use trial_faults::{Fault, FaultEntry, Links, Target, Trigger};
use trial_node::Span;
use trial_sorted::SortedSet;

use super::case::{Case, end_of, map_targets};
use super::search::{Edit, chunks, edit};

const SECOND: Span = Span::from_secs(1);
/// The most faults for which it pays to try each one in several ways.
const FEW_FAULTS: usize = 6;

/// Ends the load sooner.
pub(super) fn end_sooner(case: &Case) -> Vec<Edit> {
    let load = case.duration - case.warmup;
    let ends = [1, 2, 4, 6].map(|eighths| rounded(case.warmup + Span(load.0 / 8 * eighths), SECOND));
    ends.into_iter()
        .filter(|end| *end < case.duration)
        .map(|end| edit(move |case| case.end_at(end)))
        .collect()
}

pub(super) fn drop_faults(case: &Case) -> Vec<Edit> {
    chunks(case.faults.len()).map(|range| edit(move |case| drop(case.faults.drain(range.clone())))).collect()
}

pub(super) fn drop_connections(case: &Case) -> Vec<Edit> {
    let connections: SortedSet<_> = case.inputs().iter().map(|input| input.connection).collect();
    let connections: Vec<_> = connections.into_iter().collect();
    let ids = chunks(connections.len()).map(|range| connections[range.start]..=connections[range.end - 1]);
    ids.map(|ids| edit(move |case| case.retain_inputs(|input| !ids.contains(&input.connection)))).collect()
}

pub(super) fn drop_inputs(case: &Case) -> Vec<Edit> {
    let inputs = case.inputs();
    let places = chunks(inputs.len()).map(|range| inputs[range.start].index..=inputs[range.end - 1].index);
    places
        .map(|places| edit(move |case| case.retain_inputs(|input| !places.contains(&input.index))))
        .collect()
}

/// Gives each fault fewer repetitions or targets, or an earlier request.
pub(super) fn narrow_faults(case: &Case) -> Vec<Edit> {
    each_fault(case, &|entry| {
        let mut narrower = Vec::new();
        if let Some(repeats) = entry.repeats {
            narrower.push(FaultEntry { repeats: None, ..entry.clone() });
            for times in [repeats.times / 2, repeats.times - 1] {
                narrower.push(FaultEntry {
                    repeats: Some(trial_faults::Repeats { times, ..repeats }),
                    ..entry.clone()
                });
            }
        }
        if let Some(when) = entry.when.as_ref().filter(|when| when.nth > 1) {
            let earlier = [1, when.nth / 2].map(|nth| Trigger { nth, ..when.clone() });
            narrower.extend(earlier.map(|when| FaultEntry { when: Some(when), ..entry.clone() }));
        }
        if entry.fault.kind().needs_trigger() && entry.lasts.is_some() {
            narrower.push(FaultEntry { lasts: None, ..entry.clone() });
        }
        entry.fault.for_each_target(&mut |spared| {
            let mut entry = entry.clone();
            map_targets(&mut entry, &|target| match target {
                Target::Many(targets) => union(targets.iter().filter(|target| *target != spared)),
                target => target.clone(),
            });
            narrower.push(entry);
        });
        narrower
    })
}

/// Replaces two faults with one that hits the hosts of both for the time of both.
pub(super) fn join_faults(case: &Case) -> Vec<Edit> {
    let mut edits = Vec::new();
    let faults = || case.faults.iter().enumerate().filter(|_| case.faults.len() <= FEW_FAULTS);
    for ((kept, first), (gone, second)) in faults().flat_map(|a| faults().skip(a.0 + 1).map(move |b| (a, b)))
    {
        for joined in joined(first, second) {
            edits.push(edit(move |case| {
                case.faults[kept] = joined.clone();
                case.faults.remove(gone);
            }));
        }
    }
    edits
}

fn joined(first: &FaultEntry, second: &FaultEntry) -> Vec<FaultEntry> {
    // An aimed fault has no time of its own.
    if first.when.is_some() || second.when.is_some() {
        return Vec::new();
    }

    let mut targets = Vec::new();
    for entry in [first, second] {
        entry.fault.for_each_target(&mut |target| targets.push(target.clone()));
    }
    let hosts = union(targets.iter().filter(|target| !matches!(target, Target::Many(_))));
    let mut faults = vec![first.fault.clone(), second.fault.clone()];
    faults.extend([Fault::Partition(Links::Around(hosts.clone())), Fault::Restart(hosts.clone())]);
    // No host gains a crash or a power failure: that could lose records for a new reason.
    match (&first.fault, &second.fault) {
        (Fault::PowerOff(_), Fault::PowerOff(_)) => faults.push(Fault::PowerOff(hosts)),
        (Fault::Kill(_) | Fault::PowerOff(_), Fault::Kill(_) | Fault::PowerOff(_)) => {
            faults.push(Fault::Kill(hosts))
        }
        _ => {}
    }
    let at = first.at.min(second.at);
    let lasts = end_of(first).max(end_of(second)) - at;
    faults.into_iter().map(|fault| FaultEntry::once(at, fault, Some(lasts))).collect()
}

fn union<'a>(targets: impl Iterator<Item = &'a Target>) -> Target {
    let targets: SortedSet<&Target> = targets.collect();
    let mut targets: Vec<Target> = targets.into_iter().cloned().collect();
    if targets.len() == 1 { targets.remove(0) } else { Target::Many(targets) }
}

/// Drops one of the last few faults. Many are only needed because they move a leader to the next victim.
pub(super) fn drop_one_fault(case: &Case) -> Vec<Edit> {
    let indexes = (0..case.faults.len()).filter(|_| (2..=FEW_FAULTS).contains(&case.faults.len()));
    indexes.map(|index| edit(move |case| drop(case.faults.remove(index)))).collect()
}

/// Shortens the time between one moment and the next, by whole seconds.
pub(super) fn close_gaps(case: &Case) -> Vec<Edit> {
    let mut edits = Vec::new();
    for gap in case.moments().windows(2).rev() {
        let until = gap[1];
        let seconds = (gap[1] - gap[0]).0 / SECOND.0;
        let lengths = [seconds.saturating_sub(1), seconds / 2, seconds / 4];
        edits.extend(lengths.map(|seconds| edit(move |case| case.cut(until, Span::from_secs(seconds)))));
    }
    edits
}

/// Rounds the faults' times as coarsely as the failure permits.
pub(super) fn round_times(case: &Case) -> Vec<Edit> {
    each_fault(case, &|entry| {
        let in_units = |unit: Span| {
            let (at, lasts) =
                (rounded(entry.at, unit), entry.lasts.map(|lasts| rounded(lasts, unit).max(unit)));
            [(at, lasts), (at, entry.lasts), (entry.at, lasts)].map(|(at, lasts)| FaultEntry {
                at,
                lasts,
                ..entry.clone()
            })
        };
        [SECOND, Span::from_millis(100), Span::from_millis(1)].into_iter().flat_map(in_units).collect()
    })
}

fn each_fault(case: &Case, replacements: &dyn Fn(&FaultEntry) -> Vec<FaultEntry>) -> Vec<Edit> {
    let of_fault = |(index, entry): (usize, &FaultEntry)| {
        replacements(entry).into_iter().map(move |entry| {
            edit(move |case| {
                case.faults[index] = entry.clone();
                if entry.at >= case.duration {
                    case.duration = entry.at + SECOND;
                }
            })
        })
    };
    case.faults.iter().enumerate().flat_map(of_fault).collect()
}

fn rounded(span: Span, unit: Span) -> Span {
    unit.times(span.0.saturating_add(unit.0 / 2) / unit.0)
}
