//! Tests whether two measurements differ by more than noise.
//!
//! Latencies are far from normally distributed, so this uses the rank-based Mann-Whitney test. Adjacent
//! intervals are correlated, so each measurement is split into a few long windows. Statistical significance
//! alone is not enough, because any two runs differ significantly if measured for long enough. The difference
//! must also appear in nearly every pair of windows.
//!
//! Only repetitions reveal run-to-run variation. With at least four per side, their ranks can decide. With
//! fewer, the windows must agree, and the gap between the sides must exceed the spread within each side.
//!
//! Windows miss what happens in only some of them, such as a periodic stall, and ranks ignore how far apart the sides
//! are. So with several runs on each side, a difference is also real if whole runs show it ([`super::whole_runs`]).

use serde::{Deserialize, Serialize};

use super::whole_runs::{WholeRuns, mean};

/// Number of windows per run, if it has enough intervals.
pub(crate) const WINDOWS: usize = 10;
/// Fraction of window pairs, one window from each side, that must show the difference.
const PAIRS: f64 = 0.9;
/// Significance level for comparing windows.
const ALPHA_WINDOWS: f64 = 0.01;
/// Significance level for comparing whole runs, of which there are few.
const ALPHA_RUNS: f64 = 0.05;
/// Smaller relative differences always count as noise.
const CHANGE_MIN: f64 = 0.005;

/// A figure of one run.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Measured {
    pub(crate) value: f64,
    /// The figure's value in each window; empty if unknown.
    pub(crate) windows: Vec<f64>,
}

/// The result of testing a difference for significance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Judgement {
    /// The difference exceeds noise.
    Real,
    /// Repeating the same load could produce a difference this large.
    Noise,
    /// There are too few intervals and repetitions to tell, or the change is large but the runs vary too much.
    Unknown,
    /// The figure is a latency, and one side was overloaded.
    Incomparable,
}

/// Tests the difference between two sides' repetitions. Without repetitions, a relative change below
/// `assumed_noise` counts as run-to-run noise.
pub(crate) fn judge(a: &[Measured], b: &[Measured], assumed_noise: f64) -> Judgement {
    let word = |real| if real { Judgement::Real } else { Judgement::Noise };
    let values = |side: &[Measured]| side.iter().map(|run| run.value).collect::<Vec<_>>();
    let runs_a = values(a);
    let runs_b = values(b);
    let change = (mean(&runs_b) / mean(&runs_a)).ln();
    // NaN if both means are 0.
    if change.is_nan() || change.abs() < CHANGE_MIN {
        return Judgement::Noise;
    }
    if WholeRuns::of(a, b).is_some_and(|runs| runs.differ() && runs.rises() == (change > 0.0)) {
        return Judgement::Real;
    }

    let runs = Ranks::of(&runs_a, &runs_b);
    if runs.can_tell(ALPHA_RUNS) {
        return word(runs.chance() <= ALPHA_RUNS && runs.rises() == (change > 0.0));
    }
    let windows =
        |side: &[Measured]| side.iter().flat_map(|run| run.windows.iter().copied()).collect::<Vec<_>>();
    let all = Ranks::of(&windows(a), &windows(b));
    if !all.can_tell(ALPHA_WINDOWS) {
        return Judgement::Unknown;
    }
    let beyond_runs = if runs_a.len().max(runs_b.len()) > 1 {
        distance(&runs_a, &runs_b) > spread(&runs_a).max(spread(&runs_b))
    } else {
        change.abs() >= assumed_noise.ln_1p()
    };
    let shows = all.share() >= PAIRS && all.chance() <= ALPHA_WINDOWS && all.rises() == (change > 0.0);
    word(beyond_runs && shows)
}

/// The Mann-Whitney U statistic of two samples.
#[derive(Clone, Copy, Debug)]
struct Ranks {
    sizes: (usize, usize),
    /// Number of pairs in which the second sample's value is larger; ties count as half.
    larger: f64,
}

impl Ranks {
    fn of(a: &[f64], b: &[f64]) -> Ranks {
        let pair = |a: &f64, b: &f64| match a.total_cmp(b) {
            std::cmp::Ordering::Less => 1.0,
            std::cmp::Ordering::Equal => 0.5,
            std::cmp::Ordering::Greater => 0.0,
        };
        let larger = a.iter().map(|a| b.iter().map(|b| pair(a, b)).sum::<f64>()).sum();
        Ranks { sizes: (a.len(), b.len()), larger }
    }

    fn pairs(self) -> f64 {
        self.sizes.0 as f64 * self.sizes.1 as f64
    }

    fn rises(self) -> bool {
        self.larger * 2.0 > self.pairs()
    }

    /// Returns the fraction of pairs that agree with the majority.
    fn share(self) -> f64 {
        self.larger.max(self.pairs() - self.larger) / self.pairs()
    }

    /// Returns the two-sided p-value.
    fn chance(self) -> f64 {
        let against = self.larger.min(self.pairs() - self.larger);
        two_sided(self.sizes, against.ceil() as usize)
    }

    /// Returns true if the samples are large enough to reach the given significance level.
    fn can_tell(self, chance: f64) -> bool {
        self.sizes.0 > 0 && self.sizes.1 > 0 && two_sided(self.sizes, 0) <= chance
    }
}

/// Returns the probability that at most `against` pairs disagree with the majority, if all orderings are
/// equally likely.
fn two_sided((a, b): (usize, usize), against: usize) -> f64 {
    // After i rounds, orders[j][u] counts the orderings of i values from `a` and j from `b` with u
    // disagreeing pairs.
    let mut orders = vec![vec![0.0; against + 1]; b + 1];
    for of in &mut orders {
        of[0] = 1.0;
    }
    for _ in 0..a {
        for j in 1..=b {
            // The largest value either comes from `a`, and beats all j values from `b`, or comes from `b`.
            let with_j = (0..=against).map(|u| if u >= j { orders[j][u - j] } else { 0.0 });
            let with_j: Vec<f64> = with_j.collect();
            orders[j] = (0..=against).map(|u| with_j[u] + orders[j - 1][u]).collect();
        }
    }
    let all = (0..a).fold(1.0, |all, i| all * (a + b - i) as f64 / (i + 1) as f64);
    (2.0 * orders[b].iter().sum::<f64>() / all).min(1.0)
}

fn ends(values: &[f64]) -> (f64, f64) {
    let low = values.iter().copied().fold(f64::INFINITY, f64::min);
    (low, values.iter().copied().fold(f64::NEG_INFINITY, f64::max))
}

fn spread(values: &[f64]) -> f64 {
    let (low, high) = ends(values);
    high - low
}

/// Returns the gap between two sides; negative if they overlap.
fn distance(a: &[f64], b: &[f64]) -> f64 {
    let a = ends(a);
    let b = ends(b);
    (b.0 - a.1).max(a.0 - b.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A simple pseudo-random generator of values from 0 to 1.
    struct Noise(u64);

    impl Noise {
        fn next(&mut self) -> f64 {
            self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (self.0 >> 11) as f64 / (1u64 << 53) as f64
        }
    }

    fn run(windows: Vec<f64>) -> Measured {
        Measured { value: mean(&windows), windows }
    }

    /// A run with a long tail, like real latencies.
    fn noisy(noise: &mut Noise, level: f64) -> Measured {
        run((0..WINDOWS).map(|_| level / noise.next().max(0.02).powf(0.3)).collect())
    }

    #[test]
    fn p_values_match_published_tables() {
        // Mann-Whitney critical values: (sample sizes, U, significance level).
        for (sizes, critical, level) in
            [((10, 10), 16, 0.01), ((8, 5), 6, 0.05), ((4, 4), 0, 0.05), ((20, 20), 105, 0.01)]
        {
            assert!(two_sided(sizes, critical) <= level, "{sizes:?}: {}", two_sided(sizes, critical));
            assert!(two_sided(sizes, critical + 1) > level, "{sizes:?}: {}", two_sided(sizes, critical + 1));
        }
        assert_eq!(two_sided((5, 5), 0), 2.0 / 252.0);
        assert_eq!(two_sided((3, 3), 9), 1.0);
    }

    #[test]
    fn the_same_load_differs_by_noise() {
        let mut noise = Noise(1);
        for (a, b, most) in [(1, 1, 10), (2, 2, 10), (3, 3, 10), (4, 4, 70), (5, 1, 10)] {
            let wrong = (0..1_000).filter(|_| {
                let mut side = |n| (0..n).map(|_| noisy(&mut noise, 100.0)).collect::<Vec<_>>();
                judge(&side(a), &side(b), 0.0) == Judgement::Real
            });
            let wrong = wrong.count();
            assert!(wrong <= most, "{wrong} of 1000 with {a} and {b} runs");
        }
    }

    #[test]
    fn a_large_difference_is_real() {
        let mut noise = Noise(2);
        let mut pair = || (noisy(&mut noise, 100.0), noisy(&mut noise, 300.0));
        let found = (0..1_000).filter(|_| {
            let (a, b) = pair();
            judge(&[a], &[b], 0.1) == Judgement::Real
        });
        assert!(found.count() >= 950);
    }

    #[test]
    fn run_to_run_variation_is_noise() {
        // Each run has little variation of its own.
        let steady = |level: f64| run((0..10).map(|i| level + f64::from(i) / 10.0).collect());
        let a = [100.0, 120.0].map(steady);
        let b = [125.0, 150.0].map(steady);
        assert_eq!(judge(&a, &b, 0.1), Judgement::Noise);
        assert_eq!(judge(&a, &[150.0, 155.0].map(steady), 0.1), Judgement::Real);
        assert_eq!(judge(&a[..1], &[steady(108.0)], 0.1), Judgement::Noise);
        assert_eq!(judge(&a[..1], &[steady(112.0)], 0.1), Judgement::Real);
        assert_eq!(judge(&a[..1], &[steady(88.0)], 0.1), Judgement::Real);
    }

    #[test]
    fn one_long_pause_makes_no_difference() {
        let mut paused = vec![10.0; 10];
        paused[4] = 900.0;
        assert_eq!(judge(&[run(vec![10.0; 10])], &[run(paused.clone())], 0.1), Judgement::Noise);
        assert_eq!(judge(&[run(paused)], &[run(vec![200.0; 10])], 0.1), Judgement::Real);
    }

    #[test]
    fn a_stall_in_some_windows_of_every_run_is_real() {
        let side = |values: [f64; 3], stall: f64| {
            let windows = Vec::from_iter((0..10).map(|window| if window % 3 == 0 { stall } else { 20.0 }));
            values.map(|value| Measured { value, windows: windows.clone() })
        };
        let before = side([18.0, 22.0, 27.0], 20.0);
        assert_eq!(judge(&before, &side([420.0, 625.0, 710.0], 700.0), 0.2), Judgement::Real);
        assert_eq!(judge(&before, &side([19.0, 24.0, 710.0], 700.0), 0.2), Judgement::Noise);
    }

    #[test]
    fn too_few_intervals_are_inconclusive() {
        let flat = |n, level| run(vec![level; n]);
        assert_eq!(judge(&[flat(4, 1.0)], &[flat(4, 2.0)], 0.1), Judgement::Unknown);
        assert_eq!(judge(&[flat(5, 1.0)], &[flat(5, 2.0)], 0.1), Judgement::Real);
        let alone = |value| Measured { value, windows: vec![] };
        assert_eq!(judge(&[alone(1.0)], &[alone(2.0)], 0.1), Judgement::Unknown);
        let four = |level: f64| [0.0, 0.01, 0.02, 0.03].map(|more| alone(level + more));
        assert_eq!(judge(&four(1.0), &four(2.0), 0.1), Judgement::Real);
        assert_eq!(judge(&four(1.0), &four(1.02), 0.1), Judgement::Noise);
        assert_eq!(judge(&[alone(0.0)], &[alone(0.0)], 0.1), Judgement::Noise);
    }

    #[test]
    fn one_far_run_does_not_hide_that_every_run_rose() {
        let side = |values: [f64; 4]| values.map(|value| Measured { value, windows: vec![] });
        let before = side([1.0, 1.01, 1.02, 1.03]);
        let after = side([1.2, 1.21, 1.22, 50.0]);

        assert_eq!(judge(&before, &after, 0.1), Judgement::Real);
        assert_eq!(judge(&after, &before, 0.1), Judgement::Real);
    }
}
