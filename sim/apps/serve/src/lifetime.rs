//! Decides when a server ends by itself.
//!
//! The cluster also counts as idle while a fault cuts off all clients.

use std::time::Duration;

/// Limits on how long a server runs, in real time. By default there are none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lifetime {
    /// The whole time that it serves.
    pub total: Option<Duration>,
    /// The time without a connected client. It counts only once the first client has come.
    pub idle: Option<Duration>,
}

/// Tracks a [`Lifetime`]. Times count from when the server began to serve.
#[derive(Debug)]
pub(crate) struct Countdown {
    lifetime: Lifetime,
    /// The connections accepted so far. A client may come and go between two looks.
    accepted: u64,
    idle_since: Option<Duration>,
}

impl Countdown {
    pub(crate) fn new(lifetime: Lifetime) -> Countdown {
        Countdown { lifetime, accepted: 0, idle_since: None }
    }

    /// Returns the time that is left at `now` if no client does anything.
    pub(crate) fn left(&mut self, now: Duration, accepted: u64, is_connected: bool) -> Duration {
        if is_connected || accepted == 0 {
            self.idle_since = None;
        } else if self.idle_since.is_none() || accepted > self.accepted {
            self.idle_since = Some(now);
        }
        self.accepted = accepted;

        let idle_end = self.idle_since.zip(self.lifetime.idle).map(|(since, idle)| since + idle);
        let end = [self.lifetime.total, idle_end].into_iter().flatten().min();
        end.map_or(Duration::MAX, |end| end.saturating_sub(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each look has the time, the connections accepted and whether one is open. Returns the seconds left.
    fn left(total: Option<u64>, idle: Option<u64>, looks: &[(u64, u64, bool)]) -> Vec<u64> {
        let seconds = Duration::from_secs;
        let mut countdown = Countdown::new(Lifetime { total: total.map(seconds), idle: idle.map(seconds) });
        looks
            .iter()
            .map(|&(now, accepted, open)| countdown.left(seconds(now), accepted, open).as_secs())
            .collect()
    }

    #[test]
    fn idle_time_counts_from_when_the_last_client_left() {
        let looks = [
            (100, 0, false),
            (101, 1, true),
            (200, 1, false),
            (203, 1, false),
            (204, 2, false),
            (209, 2, false),
        ];
        assert_eq!(left(None, Some(5), &looks), [u64::MAX, u64::MAX, 5, 2, 5, 0]);
    }

    #[test]
    fn the_earlier_limit_ends_the_server() {
        assert_eq!(
            left(Some(10), Some(5), &[(1, 1, false), (7, 2, true), (8, 2, false), (11, 3, true)]),
            [5, 3, 2, 0]
        );
    }
}
