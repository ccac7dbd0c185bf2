//! A first-come, first-served resource with burst credits.

use trial_node::{Span, Time};

use super::{Allowance, Credits};
use crate::machine::transfer_time;

/// The credits of a throttled share of a faster drive: enough for a single write at the drive's speed.
const SHARE_CREDITS: Span = Span::from_millis(5);

/// A token bucket. Serves at the burst rate while it has credits, then at the baseline. Credits come back
/// whenever use is below the baseline.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Throttle {
    allowance: Allowance,
    /// The size of the bucket: the furthest that service may run ahead of the baseline.
    credits: Span,
    /// The time at which the baseline alone would have served everything.
    paid_at: Time,
    free_at: Time,
}

impl Throttle {
    pub(crate) fn new(allowance: Allowance, credits: Credits) -> Throttle {
        let extra =
            (allowance.peak_per_s() - allowance.per_s).saturating_mul(allowance.burst_for.as_millis());
        let size = transfer_time(extra / 1_000, allowance.per_s).max(SHARE_CREDITS);
        let mut throttle = Throttle { allowance, credits: size, paid_at: Time::ZERO, free_at: Time::ZERO };
        if credits == Credits::Spent {
            throttle.spend(Time::ZERO);
        }
        throttle
    }

    /// Empties the bucket.
    pub(crate) fn spend(&mut self, now: Time) {
        if self.allowance.has_credits() {
            self.paid_at = self.paid_at.max(now + self.credits);
        }
    }

    /// Queues `amount` and returns the time at which it is done.
    pub(crate) fn serve(&mut self, now: Time, amount: u64) -> Time {
        self.paid_at = self.paid_at.max(now) + transfer_time(amount, self.allowance.per_s);
        let at_peak = self.free_at.max(now) + transfer_time(amount, self.allowance.peak_per_s());
        self.free_at = at_peak.max(Time(self.paid_at.0.saturating_sub(self.credits.0)));
        self.free_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BURSTY: Allowance = Allowance { per_s: 100, burst_per_s: 1_000, burst_for: Span::from_secs(10) };

    #[test]
    fn full_credits_last_for_the_burst() {
        let mut throttle = Throttle::new(BURSTY, Credits::Full);
        assert_eq!(throttle.serve(Time::ZERO, 10_000), Time::ZERO + Span::from_secs(10));
        assert_eq!(throttle.serve(Time::ZERO, 1_000), Time::ZERO + Span::from_secs(20));
    }

    #[test]
    fn spent_credits_come_back_at_the_baseline_until_the_bucket_is_full() {
        let took = |idle_s, amount| {
            let now = Time::ZERO + Span::from_secs(idle_s);
            Throttle::new(BURSTY, Credits::Spent).serve(now, amount).since(now)
        };
        assert_eq!([0, 4, 9].map(|idle_s| took(idle_s, 1_000)), [10, 6, 1].map(Span::from_secs));
        assert_eq!(took(3_600, 11_000), Span::from_secs(20));
    }

    #[test]
    fn a_share_of_a_drive_gathers_credits_for_one_write_only() {
        let share = Allowance { burst_for: Span::ZERO, ..BURSTY };
        let later = Time::ZERO + Span::from_secs(3_600);
        let done = Throttle::new(share, Credits::Spent).serve(later, 1_000);
        assert_eq!(done.since(later), Span::from_secs(10) - SHARE_CREDITS);
    }
}
