//! Judges the upper bounds in `[expect]` against the figures in a run's record.

use trial_node::Span;
use trial_reports::{Expectation, RunRecord, Unavailability};
use trial_scenarios::Expect;
use trial_text::format::{counted, span};

/// The longest time of some kind that a run had.
struct Longest {
    ns: u64,
    /// True if one such time lasted until the run ended, which no bound allows.
    ongoing: bool,
    subject: String,
}

pub(crate) fn judge(expect: &Expect, record: &RunRecord) -> Vec<Expectation> {
    let mut list = vec![
        records(expect.duplicated_max, "duplicates", record.duplicated_records),
        records(expect.out_of_order_max, "reorders", record.out_of_order_records),
        records(expect.read_again_max, "reads again", record.read_again_records),
        time(expect.outage_max, "the longest outage", outage(record)),
        time(expect.write_outage_max, "the longest wait of producers", write_outage(record)),
        // A real cluster's leaders are not visible.
        time(
            expect.leaderless_max.filter(|_| record.guest.is_none()),
            "a partition's time without a leader",
            leaderless(record),
        ),
    ];
    for expected in &expect.pipelines {
        for found in record.pipelines.iter().filter(|found| found.group == expected.group) {
            list.push(records(expected.lost_max, &format!("{} loses", found.group), found.lost));
            list.push(records(
                expected.duplicated_max,
                &format!("{} duplicates", found.group),
                found.duplicated,
            ));
        }
    }
    list.into_iter().flatten().collect()
}

fn records(max: Option<u64>, verb: &str, count: u64) -> Option<Expectation> {
    let what = format!("{verb} at most {}", counted(max?, "record"));
    Some(Expectation { what, met: count <= max?, found: counted(count, "record") })
}

fn time(max: Option<Span>, name: &str, longest: Option<Longest>) -> Option<Expectation> {
    let max = max?.0;
    let (met, found) = match longest {
        None => (true, "none".to_owned()),
        Some(Longest { ns, ongoing: false, subject }) => (ns <= max, format!("{} ({subject})", span(ns))),
        Some(Longest { ns, subject, .. }) => {
            (false, format!("{} or more ({subject}); one never ended", span(ns)))
        }
    };
    Some(Expectation { what: format!("{name} is at most {}", span(max)), met, found })
}

fn outage(record: &RunRecord) -> Option<Longest> {
    let outage = record.longest_outage()?;
    Some(Longest {
        ns: outage.length_ns(record.simulated_ns),
        ongoing: record.has_ongoing_outage(),
        subject: outage.subject(1),
    })
}

fn write_outage(record: &RunRecord) -> Option<Longest> {
    let length = |gap: &Unavailability| gap.to_ns.unwrap_or(record.simulated_ns) - gap.from_ns;
    let longest = record.unavailability.iter().max_by_key(|gap| length(gap))?;
    let ongoing = record.unavailability.iter().any(|gap| gap.to_ns.is_none());
    Some(Longest { ns: length(longest), ongoing, subject: longest.partition.clone() })
}

fn leaderless(record: &RunRecord) -> Option<Longest> {
    let found = record.leaderless.as_ref()?;
    Some(Longest { ns: found.total_ns, ongoing: found.ongoing, subject: found.partition.clone() })
}
