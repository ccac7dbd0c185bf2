//! Turns an alert's state at each evaluation into periods, and finds the fault before each.

use trial_node::Time;
use trial_run_record::{FaultSpan, Firing};

/// The state of a rule's most advanced alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Inactive,
    /// The expression holds, but not yet for as long as the rule's `for`.
    Pending,
    Firing,
}

/// Returns the periods of firing and of pending. The last evaluation shows the end of the run ahead of its
/// time, so it can end a period but not start one.
pub(super) fn periods(
    states: &[State],
    times: &[Time],
    faults: &[FaultSpan],
) -> (Vec<Firing>, Vec<(u64, u64)>) {
    let mut firings = Vec::new();
    let mut pending = Vec::new();
    let mut from = 0;
    let mut true_since = 0;

    for period in states.chunk_by(PartialEq::eq) {
        let to = from + period.len();
        match period[0] {
            _ if from + 1 == states.len() => {}
            State::Inactive => true_since = to,
            State::Pending => pending.push((times[from].0, times[to.min(times.len() - 1)].0)),
            State::Firing => {
                let fault = fault_before(faults, times[true_since.saturating_sub(1)], times[true_since]);
                let after_fault_ns = fault.map(|fault| times[from].0 - faults[fault].from_ns);
                firings.push(Firing {
                    from_ns: times[from].0,
                    to_ns: times.get(to).map(|to| to.0),
                    fault,
                    after_fault_ns,
                });
                true_since = to;
            }
        }
        from = to;
    }

    (firings, pending)
}

/// Returns the earliest fault that was active when an expression became true, or else the latest before that.
fn fault_before(faults: &[FaultSpan], last_false: Time, first_true: Time) -> Option<usize> {
    let earlier =
        faults.iter().enumerate().filter(|(_, fault)| fault.from_ns < first_true.0 && !fault.had_no_effect);
    let start = |(_, fault): &(usize, &FaultSpan)| fault.from_ns;
    let active = earlier.clone().filter(|(_, fault)| fault.to_ns >= last_false.0);
    active.min_by_key(start).or_else(|| earlier.max_by_key(start)).map(|(index, _)| index)
}

#[cfg(test)]
mod tests {
    use super::State::{Firing as F, Inactive as I, Pending as P};
    use super::*;

    fn fired(states: &[State], faults: &[(u64, u64)]) -> Vec<(u64, Option<u64>, Option<u64>)> {
        let times: Vec<_> = (0..states.len() as u64).map(|step| Time(10 * step)).collect();
        let fault = |&(from_ns, to_ns)| FaultSpan {
            had_no_effect: false,
            from_ns,
            to_ns,
            hosts: vec!["a".into()],
            what: String::new(),
        };
        let (firings, _) = periods(states, &times, &faults.iter().map(fault).collect::<Vec<_>>());
        firings.iter().map(|firing| (firing.from_ns, firing.to_ns, firing.after_fault_ns)).collect()
    }

    #[test]
    fn the_earliest_active_fault_counts_or_else_the_latest() {
        assert_eq!(fired(&[I, I, F, F], &[(1, 35), (19, 35)]), [(20, None, Some(19))]);
        assert_eq!(fired(&[I, I, F, F], &[(1, 2), (3, 4)]), [(20, None, Some(17))]);
    }

    #[test]
    fn the_delay_counts_from_the_fault_that_is_still_active() {
        assert_eq!(fired(&[I, I, P, F, I], &[(1, 35), (2, 3), (25, 26)]), [(30, Some(40), Some(29))]);
    }

    #[test]
    fn an_alert_that_was_already_pending_detects_nothing() {
        assert_eq!(fired(&[P, P, F, F], &[(5, 30)]), [(20, None, None)]);
    }

    #[test]
    fn nothing_starts_after_the_run() {
        assert_eq!(fired(&[I, P, F], &[(5, 30)]), []);
    }
}
