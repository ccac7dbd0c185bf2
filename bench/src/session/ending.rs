//! Completes a run with what happened outside its measurement: records that failed, and records that were read late or never.

use trial_node::Span;
use trial_reports::{BenchRun, LoadResult, RunState};

use super::worse;

/// Consumers may be short of one part in this many of the records that were acknowledged.
const MISSING_PART: u64 = 100;
/// The time for records to arrive if no lag shows them, which is several times the default of `fetch.max.wait.ms`.
const BLIND_PATIENCE: Span = Span::from_secs(3);

/// The consumers that read a run's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    /// The run has not waited for any.
    NotAwaited,
    /// Its own consumers read every partition.
    Own,
    /// They share the partitions with other parts, so only their lag says what they have missed.
    Shared,
}

/// Returns the least time to wait for the consumers of a run. With `acks=0`, they can be behind without any lag.
pub fn blind_patience(run: &BenchRun) -> Span {
    let lacks_records = |load: &LoadResult| {
        let expected = load.acked_records - load.acked_records / MISSING_PART;
        load.groups.iter().any(|group| group.read_records + group.lag < expected)
    };
    if run.loads.iter().any(lacks_records) { BLIND_PATIENCE } else { Span::ZERO }
}

/// Adds the `ending` of each load to a run: the reads after its measurement, the lag that was left, and all its failures.
pub fn complete(run: &mut BenchRun, ending: &[LoadResult], readers: Readers) {
    let has_fallen_behind = run.state == RunState::Overloaded;
    for (load, ending) in run.loads.iter_mut().zip(ending) {
        for (error, records) in &ending.failed {
            let failed = load.failed.entry(error.clone()).or_default();
            *failed = (*failed).max(*records);
        }
        if readers == Readers::NotAwaited {
            continue;
        }

        let tolerated = load.acked_records / MISSING_PART;
        for (group, later) in load.groups.iter_mut().zip(&ending.groups) {
            // Records that retention took or that never arrived with acks=0 leave no lag.
            let missing = load.acked_records.saturating_sub(group.read_records + later.read_records);
            let unread = if readers == Readers::Own && missing > tolerated {
                missing.max(later.lag)
            } else {
                later.lag
            };
            load.unread = load.unread.max(unread);

            // Consumers that keep up leave as many records for later as they took over from the warm-up. For any
            // others, the records that were left are the slowest.
            if unread > 0 || (has_fallen_behind && group.lag > tolerated) {
                group.end_to_end.merge(&later.end_to_end);
            }
        }
    }

    if run.loads.iter().any(|load| load.unread > 0 || !load.failed.is_empty()) {
        run.state = worse(run.state, RunState::Overloaded);
    }
    if run.loads.iter().any(LoadResult::has_refused_records) {
        run.state = worse(run.state, RunState::Failed);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use trial_reports::{GroupResult, Histogram};

    use super::*;

    /// A load whose only group has read `read` records, each after `ms`.
    fn load(read: u64, lag: u64, ms: u64) -> LoadResult {
        let mut end_to_end = Histogram::default();
        end_to_end.record_n(ms * 1_000_000, read);
        let group = GroupResult { name: String::new(), read_records: read, batch_bytes: 0, lag, end_to_end };
        LoadResult { acked_records: 1_000, groups: vec![group], ..LoadResult::default() }
    }

    fn completed(state: &str, measured: LoadResult, ending: LoadResult) -> BenchRun {
        let run =
            json!({ "name": "", "state": state, "warmup_ns": 0, "measured_ns": 1, "loads": [measured] });
        let mut run = serde_json::from_value(run).unwrap();
        complete(&mut run, &[ending], Readers::Own);
        run
    }

    #[test]
    fn a_run_is_sustained_only_if_its_records_are_read_in_the_end() {
        let outcome = |measured, ending| {
            let run = completed("sustained", measured, ending);
            (run.state, run.loads[0].unread)
        };
        assert_eq!(outcome(load(995, 5, 1), load(5, 0, 1)), (RunState::Sustained, 0));
        assert_eq!(outcome(load(995, 5, 1), load(2, 3, 1)), (RunState::Overloaded, 3));
        assert_eq!(outcome(load(500, 0, 1), load(0, 0, 1)), (RunState::Overloaded, 500));
    }

    #[test]
    fn the_latency_of_consumers_that_fell_behind_has_their_late_reads() {
        let run = completed("overloaded", load(400, 600, 1), load(600, 0, 900));
        assert!(run.loads[0].groups[0].end_to_end.at_quantile(0.5) > 800_000_000);
    }

    #[test]
    fn a_failure_outside_the_measurement_counts() {
        let state = |error: &str| {
            let ending = LoadResult { failed: [(error.to_owned(), 1)].into(), ..load(0, 0, 1) };
            completed("sustained", load(1_000, 0, 1), ending).state
        };
        assert_eq!(
            ["REQUEST_TIMED_OUT", "MESSAGE_TOO_LARGE"].map(state),
            [RunState::Overloaded, RunState::Failed]
        );
    }
}
