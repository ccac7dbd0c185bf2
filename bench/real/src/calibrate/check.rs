//! Compares a machine with the two loads that nothing was fitted to.

use trial_node::Span;

/// The relative error that throughput and p50 may have.
const ERROR_MAX: f64 = 0.25;
/// The factor by which p99 may be off.
const P99_FACTOR_MAX: f64 = 3.0;

/// The figures of the check, as measured or as predicted.
#[derive(Clone, Copy, Debug)]
pub struct CheckFigures {
    /// The throughput of [`CostProbe::Check`](super::CostProbe::Check).
    pub bytes_per_s: u64,
    /// The median latency of [`PacedProbe::CHECK`](super::PacedProbe::CHECK).
    pub p50: Span,
    /// Its p99.
    pub p99: Span,
}

impl CheckFigures {
    /// Names the figures of this prediction that are too far from the `measured` ones.
    pub(super) fn failure(self, measured: CheckFigures) -> Option<String> {
        let ratio = |one: u64, other: u64| one as f64 / other.max(1) as f64;
        let off = |name: &str, predicted, measured| {
            let error = (ratio(predicted, measured) - 1.0).abs();
            (error > ERROR_MAX).then(|| format!("{name} was off by {:.0} %", error * 100.0))
        };
        let factor = ratio(self.p99.max(measured.p99).0, self.p99.min(measured.p99).0);

        let clauses = [
            off("throughput", self.bytes_per_s, measured.bytes_per_s),
            off("p50", self.p50.0, measured.p50.0),
            (factor > P99_FACTOR_MAX).then(|| format!("p99 was off by a factor of {factor:.1}")),
        ];
        clauses.into_iter().flatten().reduce(|all, next| format!("{all} and {next}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_figure_can_fail_the_check() {
        let figures = |bytes_per_s, p50, p99| CheckFigures { bytes_per_s, p50: Span(p50), p99: Span(p99) };
        let failure = |predicted: CheckFigures| predicted.failure(figures(100, 100, 1_000));

        assert_eq!(failure(figures(76, 124, 2_900)), None);
        assert_eq!(failure(figures(40, 100, 1_000)).unwrap(), "throughput was off by 60 %");
        assert_eq!(failure(figures(100, 100, 3_500)).unwrap(), "p99 was off by a factor of 3.5");
        assert_eq!(
            failure(figures(100, 130, 250)).unwrap(),
            "p50 was off by 30 % and p99 was off by a factor of 4.0"
        );
    }
}
