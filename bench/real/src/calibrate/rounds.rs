//! Runs the probes in rounds, and takes the median of each figure.
//!
//! A broker's compiler needs about a minute to warm up, and other work on its machine comes and goes. Probes that
//! ran only once would each see a different machine.

use trial_node::Span;

use super::{Budget, CostProbe, Latencies, Measurement, PacedProbe};

/// The first one only warms up.
const ROUNDS: u64 = 4;
/// A probe with less time than this runs only once.
const DIVISIBLE: Span = Span::from_secs(4);

/// A cluster that takes probes.
pub trait ProbeTarget {
    /// The reason why a probe failed.
    type Error;

    /// Runs a probe as fast as possible.
    fn throughput(&mut self, probe: CostProbe, budget: Budget) -> Result<Measurement, Self::Error>;
    /// Runs a probe for `step` at each of its rates.
    fn latency(&mut self, probe: PacedProbe, step: Span) -> Result<Vec<Latencies>, Self::Error>;
}

/// The results of all probes.
#[derive(Clone, Debug)]
pub struct Measurements {
    /// In the order of [`CostProbe::ALL`].
    pub(super) throughputs: [Measurement; 4],
    /// In the order of [`PacedProbe::ALL`], with one entry for each rate.
    pub(super) latencies: [Vec<Latencies>; 3],
}

impl Measurements {
    /// Runs all probes. Each [`CostProbe`] gets `budget`; the paced ones share its bytes and four times its time.
    ///
    /// # Errors
    /// The first error of `target`.
    pub fn take<T: ProbeTarget>(target: &mut T, budget: Budget) -> Result<Measurements, T::Error> {
        let rounds = if budget.time < DIVISIBLE { 1 } else { ROUNDS };
        let share = Budget { time: Span(budget.time.0 / rounds), bytes: budget.bytes / rounds };
        let step = PacedProbe::step(Budget { time: share.time.times(4), ..share });

        // The disk's probe stays in one piece, so that burst credits do not come back in between.
        let disk = target.throughput(CostProbe::Disk, budget)?;
        let mut cpu = Vec::new();
        let mut check = Vec::new();
        let mut paced = PacedProbe::ALL.map(|probe| vec![Vec::new(); probe.rates.len()]);
        for _ in 0..rounds {
            cpu.push(target.throughput(CostProbe::Cpu, share)?);
            check.push(target.throughput(CostProbe::Check, share)?);
            for (probe, rates) in PacedProbe::ALL.into_iter().zip(&mut paced) {
                for (earlier, latest) in rates.iter_mut().zip(target.latency(probe, step)?) {
                    earlier.push(latest);
                }
            }
        }
        let fsync = target.throughput(CostProbe::Fsync, budget)?;

        let [cpu, check] = [cpu, check].map(|rounds| median(&rounds, |round| round.bytes_per_s));
        let typical = |rounds: Vec<Latencies>| Latencies {
            p99: median(&rounds, |round| round.p99.0).p99,
            ..median(&rounds, |round| round.p50.0)
        };
        let latencies = paced.map(|rates| rates.into_iter().map(typical).collect());
        Ok(Measurements { throughputs: [cpu, fsync, disk, check], latencies })
    }
}

/// The middle one of the rounds after the warm-up.
fn median<T: Copy>(rounds: &[T], figure: fn(&T) -> u64) -> T {
    let warm = &rounds[usize::from(rounds.len() > 1)..];
    trial_reports::median(warm.to_vec(), |a, b| figure(a).cmp(&figure(b))).expect("there is a round")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_the_warm_up_nor_one_disturbed_round_counts() {
        let rounds: [&[u64]; 4] = [&[90, 3, 50, 4], &[90, 3, 3, 50], &[1, 5, 2, 5], &[7]];
        assert_eq!(rounds.map(|rounds| median(rounds, |figure| *figure)), [4, 3, 5, 7]);
    }
}
