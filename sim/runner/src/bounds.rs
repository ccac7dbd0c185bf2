//! Judges the upper bounds in `[expect]` against the figures in a run's record.

use trial_node::Span;
use trial_run_record::{Expectation, ExpectationId, RunRecord, Subject, Unavailability};
use trial_scenarios::Expect;
use trial_text::format::{count, counted, span};

/// The longest time of some kind that a run had.
struct Longest {
    ns: u64,
    /// True if one such time lasted until the run ended, which no bound allows.
    ongoing: bool,
    /// The partition or group that had it.
    place: String,
}

pub(crate) fn judge(expect: &Expect, record: &RunRecord) -> Vec<Expectation> {
    // A real cluster's leaders are not visible.
    let leaderless_max = expect.leaderless_max.filter(|_| record.guest.is_none());
    let key = ExpectationId::key;
    let mut list = vec![
        records(
            key("failed_max"),
            Subject::Failed,
            "fails to send",
            expect.failed_max,
            record.failed_records,
        ),
        records(
            key("duplicated_max"),
            Subject::Duplicated,
            "duplicates",
            expect.duplicated_max,
            record.duplicated_records,
        ),
        records(
            key("out_of_order_max"),
            Subject::OutOfOrder,
            "reorders",
            expect.out_of_order_max,
            record.out_of_order_records,
        ),
        read_again(expect.read_again_max, record),
        time(key("outage_max"), Subject::LongestOutage, expect.outage_max, outage(record)),
        time(key("write_outage_max"), Subject::WriteOutage, expect.write_outage_max, write_outage(record)),
        time(key("leaderless_max"), Subject::Leaderless, leaderless_max, leaderless(record)),
        producer_ids(expect.producer_ids_max, record),
    ];

    for expected in &expect.pipelines {
        let group = &expected.group;
        for found in record.pipelines.iter().filter(|found| found.group == *group) {
            let lost = Subject::PipelineLost { group: group.clone() };
            let id = key("pipelines.lost_max").of(group);
            list.push(records(id, lost, &format!("{group} loses"), expected.lost_max, found.lost));

            let duplicated = Subject::PipelineDuplicated { group: group.clone() };
            list.push(records(
                key("pipelines.duplicated_max").of(group),
                duplicated,
                &format!("{group} duplicates"),
                expected.duplicated_max,
                found.duplicated,
            ));
        }
    }
    list.into_iter().flatten().collect()
}

fn records(
    id: ExpectationId,
    subject: Subject,
    verb: &str,
    max: Option<u64>,
    count: u64,
) -> Option<Expectation> {
    let max = max?;
    let what = format!("{verb} at most {}", counted(max, "record"));
    Some(Expectation {
        id: id.bounded(max),
        what,
        met: count <= max,
        found: counted(count, "record"),
        subject,
    })
}

/// Counts the records that queries processed again too, since their groups read those twice.
fn read_again(max: Option<u64>, record: &RunRecord) -> Option<Expectation> {
    let max = max?;
    let queries = record.services.queries();
    let by_queries: u64 = queries.iter().flatten().map(|query| query.processed_again).sum();

    // Only the reads of workloads can be traced.
    let subject =
        if by_queries == 0 || record.read_again_records > max { Subject::ReadAgain } else { Subject::Other };
    let id = ExpectationId::key("read_again_max");
    let mut bound = records(id, subject, "reads again", Some(max), record.read_again_records + by_queries)?;
    bound.found.extend((by_queries > 0).then(|| format!(" ({} by queries)", count(by_queries))));
    Some(bound)
}

/// Returns `None` for a real cluster, whose brokers cannot be seen.
fn producer_ids(max: Option<u64>, record: &RunRecord) -> Option<Expectation> {
    let max = max?;
    let most = record.producer_ids.iter().rev().max_by_key(|ids| ids.peak)?;
    Some(Expectation {
        id: ExpectationId::key("producer_ids_max").bounded(max),
        what: format!("a broker remembers at most {}", counted(max, "producer id")),
        met: most.peak <= max,
        found: format!("{} ({})", most.peak, most.host),
        subject: Subject::Other,
    })
}

fn time(
    id: ExpectationId,
    subject: Subject,
    max: Option<Span>,
    longest: Option<Longest>,
) -> Option<Expectation> {
    let max = max?.0;
    let met = longest.as_ref().is_none_or(|longest| !longest.ongoing && longest.ns <= max);
    let found = match longest {
        None => "none".to_owned(),
        Some(Longest { ns, ongoing: false, place }) => format!("{} ({place})", span(ns)),
        Some(Longest { ns, ongoing: true, place }) => {
            format!("{} or more ({place}); one never ended", span(ns))
        }
    };
    Some(Expectation { id: id.bounded(max), what: subject.time_bound(max)?.to_string(), met, found, subject })
}

fn outage(record: &RunRecord) -> Option<Longest> {
    let outage = record.longest_of_all_outages()?;
    Some(Longest {
        ns: outage.length_ns(record.simulated_ns),
        ongoing: record.outages.iter().any(|outage| outage.to_ns.is_none()),
        place: outage.subject(1),
    })
}

fn write_outage(record: &RunRecord) -> Option<Longest> {
    let length = |gap: &Unavailability| gap.to_ns.unwrap_or(record.simulated_ns) - gap.from_ns;
    let longest = record.unavailability.iter().max_by_key(|gap| length(gap))?;
    let ongoing = record.unavailability.iter().any(|gap| gap.to_ns.is_none());
    Some(Longest { ns: length(longest), ongoing, place: longest.partition.clone() })
}

fn leaderless(record: &RunRecord) -> Option<Longest> {
    let found = record.leaderless.as_ref()?;
    Some(Longest { ns: found.total_ns, ongoing: found.ongoing, place: found.partition.clone() })
}
