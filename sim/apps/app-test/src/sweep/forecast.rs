//! Tells the user early if a test will take long, and offers a shorter one.
//!
//! Long means more than five minutes. A test starts the application about 80 times, so its start-up time matters most.

use std::time::Duration;

use trial_text::format::counted;

use crate::tries::{Try, selects};

/// The time from which a test counts as long. It is well below ten minutes, since a forecast may be off by half.
const LONG: Duration = Duration::from_secs(5 * 60);
/// A run without faults that takes this long is the measure for all tries, since the first of those would end too late.
pub(super) const SLOW_RUN: Duration = Duration::from_secs(60);
/// The test cases that show the most mistakes, in that order.
const TELLING: [&str; 8] = [
    "kill-after:Produce",
    "kill-after:OffsetCommit",
    "kill-before:EndTxn",
    "kill-in-first-batch",
    "kill-while-refused",
    "refuse-writes",
    "database-drop-commit",
    "restart-when-idle",
];

/// Returns a note if these tries will take long. `each` is the real time that one adds to the test.
pub(super) fn note(tries: &[Try], each: Duration) -> Option<String> {
    let time = |count: usize| each * count as u32;
    let minutes = |count: usize| counted(time(count).as_secs().div_ceil(60), "minute");
    if time(tries.len()) < LONG {
        return None;
    }

    let mut note =
        format!("the {} will take about {}", counted(tries.len() as u64, "test case"), minutes(tries.len()));
    let mut names = Vec::new();
    let mut count = 0;
    for name in TELLING {
        let own = tries.iter().filter(|it| selects(name, &it.name)).count();
        if own > 0 && (names.is_empty() || time(count + own) < LONG) {
            names.push(name);
            count += own;
        }
    }

    if (1..tries.len()).contains(&count) {
        note += &format!("; for a first answer in about {}, add --only {}", minutes(count), names.join(","));
    }
    Some(note)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tries::Script;

    #[test]
    fn a_long_test_offers_the_telling_test_cases_that_fit_a_short_one() {
        let named = |name: &str| Try { name: name.to_owned(), ..Script::Resend.with_seed(1) };
        let names = ["kill-after:Produce", "kill-after:Produce", "restart-when-idle", "refuse-writes"];
        let tries = Vec::from_iter(names.into_iter().chain(["zombie"; 8]).map(named));

        assert_eq!(note(&tries, Duration::from_secs(20)), None);
        assert_eq!(
            note(&tries, Duration::from_secs(80)).unwrap(),
            "the 12 test cases will take about 16 minutes; for a first answer in about 4 minutes, add --only \
             kill-after:Produce,refuse-writes"
        );
    }
}
