//! Exponential backoff with jitter (KIP-144, KIP-580).

use trial_node::{Rng, Span};

/// A delay that doubles with each attempt up to a maximum, with ±20% jitter to spread clients out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExponentialBackoff {
    /// The delay after the first failure, before jitter.
    pub initial: Span,
    /// The maximum delay.
    pub max: Span,
}

impl ExponentialBackoff {
    /// Returns `min(initial × 2^attempts, max) × (0.8 to 1.2)`, capped at `max`. `attempts` counts earlier
    /// failures. As in Kafka, a delay that has no room to grow has no jitter either.
    pub fn wait(self, attempts: u32, rng: &mut Rng) -> Span {
        if self.max <= self.initial {
            return self.max;
        }

        let doubled = self.initial.times(1u64 << attempts.min(32)).min(self.max);
        let jittered = u128::from(doubled.0) * u128::from(rng.between(800, 1_200)) / 1_000;
        Span(u64::try_from(jittered).unwrap_or(u64::MAX)).min(self.max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_doubles_with_jitter_up_to_the_maximum() {
        let backoff = ExponentialBackoff { initial: Span::from_millis(100), max: Span::from_secs(1) };
        let mut rng = Rng::named(1, "backoff");
        assert!((0..100).any(|_| backoff.wait(9, &mut rng) < backoff.max));
        let constant = ExponentialBackoff { initial: backoff.max, ..backoff };
        assert!((0..100).all(|_| constant.wait(0, &mut rng) == backoff.max));
        for (attempts, low, high) in
            [(0, 80, 120), (1, 160, 240), (2, 320, 480), (3, 640, 960), (9, 800, 1_000)]
        {
            for _ in 0..100 {
                let wait = backoff.wait(attempts, &mut rng);
                assert!(
                    Span::from_millis(low) <= wait && wait <= Span::from_millis(high),
                    "{attempts}: {wait}"
                );
            }
        }
    }
}
