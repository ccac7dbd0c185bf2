//! Decides when a run has warmed up and whether it kept up with its load.
//!
//! A run on Kafka that falls behind only near its end is measured a little longer, to tell a pause from an overload.
//! Runs with `--burst`, `--ramp` or `--backlog` are never extended.
//!
//! A mere pause is no overload, but it counts in the latencies. Consumers get 20 s after the producers have stopped to
//! read what is left. End-to-end latency includes those records, and one that is never read counts until the end of the
//! 20 s. With a long `linger.ms`, a run lasts ten times as long as a batch can stay open, because fewer batches could
//! show any rate.

use trial_node::Span;
use trial_reports::{BenchInterval, GroupResult, RunState};
use trial_workloads::Pace;

/// Number of consecutive intervals examined; the first half is compared with the second.
pub const COMPARED: usize = 6;
/// The two halves' rates may differ by one part in this many.
const RATE_PART: u64 = 20;
/// The two halves' latencies may differ by one part in this many.
const LATENCY_PART: u64 = 5;
/// Latency differences up to this size are always tolerated.
const LATENCY_NS: u64 = 200_000;
/// A run keeps up if it falls short of its load by at most one part in this many.
const MISSING_PART: u64 = 100;
/// Lingering excuses at most one part in this many of a load. A run that is shorter beside its `linger.ms` could hide any overload.
pub const LINGERING_PART: u64 = 10;
/// The longest that a measurement goes on because it [ends in a pause](ends_in_pause).
pub const OVERTIME_MAX: Span = Span::from_secs(2);

/// Returns true once throughput and latency have stopped changing. Set `read` if the load has consumers,
/// since group members start seconds after producers.
pub fn is_steady(intervals: &[BenchInterval], read: bool) -> bool {
    let Some(latest) = intervals.len().checked_sub(COMPARED).map(|from| &intervals[from..]) else {
        return false;
    };
    let (earlier, later) = latest.split_at(COMPARED / 2);
    let alike = |of: fn(&BenchInterval) -> u64, part: u64, least: u64| {
        let sum = |half: &[BenchInterval]| half.iter().map(of).sum::<u64>() / half.len() as u64;
        let before = sum(earlier);
        let after = sum(later);
        before.abs_diff(after) <= (before.max(after) / part).max(least)
    };
    latest.iter().all(|interval| interval.acked_records > 0 && (interval.read_records > 0 || !read))
        && alike(|interval| interval.acked_records, RATE_PART, 1)
        && alike(|interval| interval.read_records, RATE_PART, 1)
        && alike(|interval| interval.produce_p50_ns.unwrap_or(0), LATENCY_PART, LATENCY_NS)
}

/// Returns true if a load has too few records to look steady, unlike another of `all`.
pub fn is_trickle(load: &[BenchInterval], all: &[Vec<BenchInterval>]) -> bool {
    let has_few = |of: &[BenchInterval]| of.iter().all(|at| at.acked_records + at.backlog < RATE_PART);
    has_few(load) && !all.iter().all(|other| has_few(other))
}

/// Classifies a measurement. `offered` is the number of records scheduled, if the rate was constant. `paced`
/// is false for unthrottled producers, whose buffers are always full. `groups` have their lags at the end.
pub fn judge(
    measured: &[BenchInterval],
    groups: &[GroupResult],
    offered: Option<u64>,
    paced: bool,
    steady: bool,
) -> RunState {
    let worst_lag = groups.iter().map(|group| group.lag).max();
    let acked: u64 = measured.iter().map(|interval| interval.acked_records).sum();
    // A backlog from the warm-up can drain at a steady pace, which is not the load's.
    let is_catching_up = offered.is_some_and(|offered| acked > offered + (offered / 10).max(RATE_PART));

    if measured.is_empty() {
        RunState::Interrupted
    } else if is_behind(measured, worst_lag, offered, paced, MISSING_PART) {
        RunState::Overloaded
    } else if steady && !is_catching_up {
        RunState::Sustained
    } else {
        RunState::Unsteady
    }
}

/// Returns true if a load is behind now, but clearly kept up for half of its measurement or more. Only more time
/// tells such a pause from an overload that began late.
pub fn ends_in_pause(series: &[BenchInterval], pace: &Pace) -> bool {
    let measured = &series[series.partition_point(|interval| !interval.measured)..];
    let is_behind_after = |intervals: usize, part| {
        let so_far = &measured[..intervals];
        let length = Span(so_far.iter().map(|interval| interval.length_ns).sum());
        let offered = if let Pace::Steady(rate) = pace { Some(rate.records_in(length)) } else { None };
        is_behind(so_far, None, offered, *pace != Pace::Unlimited, part)
    };

    // The stricter bar keeps a slight overload from getting a second chance.
    let all = measured.len();
    is_behind_after(all, MISSING_PART)
        && (all.div_ceil(2)..all).rev().any(|intervals| !is_behind_after(intervals, 2 * MISSING_PART))
}

/// Returns true if no more records wait at the end than `linger` holds back, and they wait no longer than before.
///
/// Batches are acknowledged whole, so that number swings. With a long `linger.ms`, the swing can exceed a short run's tolerance.
/// The measured latency cannot stand in for `linger`, since it includes the queue of an overload.
pub fn has_usual_backlog(measured: &[BenchInterval], offered: u64, linger: Span) -> bool {
    let latencies_ns = Vec::from_iter(measured.iter().filter_map(|interval| interval.produce_p99_ns));
    let (Some(last), [earlier_ns @ .., latest_ns]) = (measured.last(), &latencies_ns[..]) else {
        return false;
    };
    let Some(usual_ns) = earlier_ns.iter().min() else { return false };

    let length_ns: u64 = measured.iter().map(|interval| interval.length_ns).sum();
    let held_ns = linger.0.min(*usual_ns).min(length_ns / LINGERING_PART);
    let on_their_way = u128::from(offered) * u128::from(held_ns) / u128::from(length_ns.max(1));
    u128::from(last.backlog) <= on_their_way && *latest_ns <= usual_ns + length_ns / MISSING_PART
}

/// Returns true if more than one `part` of the load is missing or has piled up. `worst_lag` is that of one group, if known.
fn is_behind(
    measured: &[BenchInterval],
    worst_lag: Option<u64>,
    offered: Option<u64>,
    paced: bool,
    part: u64,
) -> bool {
    let (Some(first), Some(last)) = (measured.first(), measured.last()) else { return false };
    let acked: u64 = measured.iter().map(|interval| interval.acked_records).sum();
    let allowed = offered.unwrap_or(acked) / part;
    // At a steady rate and latency, the number of waiting records is constant.
    let grew = |of: fn(&BenchInterval) -> u64| of(last).saturating_sub(of(first)) > allowed.max(1);
    let missing = offered.is_some_and(|offered| acked + allowed.max(1) < offered);
    // An interval has the sum of all lags, in which a record in flight counts once for each group.
    let is_unread = grew(|interval| interval.lag) && worst_lag.is_none_or(|lag| lag > allowed.max(1));
    missing || (paced && grew(|interval| interval.backlog)) || is_unread
}

#[cfg(test)]
mod tests {
    use super::*;

    fn interval(acked: u64, p50_ms: u64, backlog: u64, lag: u64) -> BenchInterval {
        BenchInterval {
            acked_records: acked,
            read_records: acked,
            backlog,
            lag,
            produce_p50_ns: Some(p50_ms * 1_000_000),
            ..BenchInterval::default()
        }
    }

    #[test]
    fn warm_up_ends_when_figures_stabilize() {
        let steady: Vec<_> = (0..6).map(|n| interval(1_000 + n % 3, 5, 0, 0)).collect();
        assert!(is_steady(&steady, true));
        assert!(!is_steady(&steady[1..], true), "five are too few");
        let faster: Vec<_> = (0..6).map(|n| interval(1_000 + n * 50, 5, 0, 0)).collect();
        assert!(!is_steady(&faster, true));
        let slower: Vec<_> = (0..6).map(|n| interval(1_000, 5 + n, 0, 0)).collect();
        assert!(!is_steady(&slower, true), "a queue fills up");
        let unread: Vec<_> =
            steady.iter().cloned().map(|interval| BenchInterval { read_records: 0, ..interval }).collect();
        assert!(is_steady(&unread, false) && !is_steady(&unread, true));
        let silent: Vec<_> = (0..6).map(|_| interval(0, 0, 0, 0)).collect();
        assert!(!is_steady(&silent, false));
    }

    #[test]
    fn a_rate_is_sustained_only_if_nothing_piles_up() {
        let even: Vec<_> = (0..10).map(|_| interval(1_000, 5, 50, 10)).collect();
        assert_eq!(judge(&even, &[], Some(10_000), true, true), RunState::Sustained);
        assert_eq!(judge(&even, &[], Some(10_000), true, false), RunState::Unsteady);
        assert_eq!(judge(&even, &[], Some(8_000), true, true), RunState::Unsteady);
        assert_eq!(judge(&even, &[], Some(11_000), true, true), RunState::Overloaded, "a tenth is missing");
        let behind: Vec<_> = (0..10).map(|n| interval(1_000, 5, n * 20, 10)).collect();
        assert_eq!(judge(&behind, &[], Some(10_000), true, true), RunState::Overloaded);
        assert_eq!(judge(&behind, &[], None, false, true), RunState::Sustained, "its buffers may be full");
        let unread: Vec<_> = (0..10).map(|n| interval(1_000, 5, 50, n * 100)).collect();
        assert_eq!(judge(&unread, &[], None, false, true), RunState::Overloaded, "consumers fall behind");
        assert_eq!(judge(&[], &[], None, false, true), RunState::Interrupted);
    }

    #[test]
    fn a_backlog_is_usual_only_while_the_latency_is() {
        let is_usual = |p99s_ms: &[u64], backlog| {
            let of_p99 = |p99_ms: &u64| BenchInterval {
                length_ns: 250_000_000,
                produce_p99_ns: Some(p99_ms * 1_000_000),
                backlog,
                ..BenchInterval::default()
            };
            has_usual_backlog(
                &Vec::from_iter(p99s_ms.iter().map(of_p99)),
                250 * p99s_ms.len() as u64,
                Span::from_millis(100),
            )
        };

        assert!(is_usual(&[100, 101, 100, 102], 90));
        assert!(!is_usual(&[100, 101, 100, 102], 110), "a stall has begun");
        assert!(!is_usual(&[3_000, 3_050, 3_100, 3_150], 300), "one partition falls behind");
        assert!(!is_usual(&[3_032, 3_286, 2_812, 2_053], 2_284), "a queue, with a lucky last interval");
        assert!(!is_usual(&[100], 90), "one interval shows no trend");
    }

    #[test]
    fn many_groups_are_behind_only_if_one_of_them_is() {
        let series = [interval(250, 5, 1, 1_000), interval(250, 5, 1, 1_300)];
        let state = |lags: [u64; 2]| {
            let groups = lags.map(|lag| GroupResult {
                name: String::new(),
                read_records: 0,
                batch_bytes: 0,
                lag,
                end_to_end: Default::default(),
            });
            judge(&series, &groups, Some(500), true, true)
        };
        assert_eq!([state([1, 2]), state([1, 300])], [RunState::Sustained, RunState::Overloaded]);
    }
}
