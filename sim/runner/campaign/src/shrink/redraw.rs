//! Looks for the same failure with new random faults.
//!
//! A nemesis strikes within milliseconds of a commit or an election. Once its faults are written down, removing
//! any of them moves that moment, so all seem to be needed. A nemesis finds the moment again, and has an easier
//! task than the first one: a short run, a reduced cluster, and only the kinds of faults that are left.

use toml::Table;
use trial_faults::{Attack, FaultKind};
use trial_node::Span;
use trial_sorted::SortedSet;

use super::case::Case;
use super::cluster;
use super::search::{Edit, edit};

/// The lengths of the load, which the seeds take in turn.
const LOADS: [Span; 3] = [Span::from_secs(3), Span::from_secs(6), Span::from_secs(12)];
/// The number of seeds to try.
const SEEDS: usize = 300;

/// Proposes short runs under `nemesis`, which drew the faults that `case` has left.
pub(super) fn redraw(case: &Case, nemesis: &Table, allowed: &[Attack]) -> Vec<Edit> {
    let left: SortedSet<&str> = case.faults.iter().map(|entry| entry.fault.kind().name()).collect();
    let has = |kind: FaultKind| left.contains(kind.name());
    let kinds = allowed.iter().filter(|attack| match attack {
        Attack::Fault(kind) | Attack::Aimed(kind) => has(*kind),
        Attack::LateRequest | Attack::StalledLink | Attack::LateWrite | Attack::SlowFollower => {
            has(FaultKind::LinkDelay)
        }
        Attack::RepeatedRequest => has(FaultKind::Partition) && has(FaultKind::Kill),
    });

    let mut nemesis = nemesis.clone();
    nemesis.remove("branches");
    nemesis.insert("kinds".to_owned(), Vec::from_iter(kinds.map(|attack| attack.name())).into());
    nemesis.insert("vary".to_owned(), Vec::<&str>::new().into());

    let mut base = case.clone();
    base.faults.clear();
    base.file.insert("nemesis".to_owned(), nemesis.into());
    let base = std::rc::Rc::new(base);

    let attempt = |number: usize| {
        let base = base.clone();
        edit(move |case| {
            case.clone_from(&base);
            case.seed = number as u64 + 1;
            case.end_at(base.warmup + LOADS[number % LOADS.len()]);
            // More partitions give a fault more chances, and fewer give a smaller result.
            if number.is_multiple_of(2) {
                cluster::one_partition_each(case);
            }
        })
    };
    (0..SEEDS).map(attempt).collect()
}
