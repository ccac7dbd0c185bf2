//! Finds out whether a changed run did the work of the original. A cluster that takes no records loses none, and a
//! group that never starts reads none twice.
//!
//! Each topic, group, pipeline and part of a service is compared in its own cluster, because a sum would hide one that
//! stops.

use trial_run_record::{GroupFigures, GroupLag, Mishandling, RunRecord, ShareGroupRecord, Work};

use super::harm::duplicated;

/// The time by which a changed run may be late with its first acknowledgement, in ns.
const START_SLACK_NS: u64 = 2_000_000_000;
/// The part of a topic's sound records that must still be written. A safeguard rightly refuses some in an outage.
const SOUND_PERCENT: u64 = 50;
/// The same for all its records, which counts if most were lost.
const WRITTEN_PERCENT: u64 = 25;
/// The part of its records that a reader must still get through. The rest is too little to halve a harm.
const READ_PERCENT: u64 = 75;
/// The part of its input that a group which fell behind must still get. Lag is a small difference of large numbers.
const OFFERED_PERCENT: u64 = 95;

/// Returns true if any part of `after` did clearly less than in `before`, and not for lack of input.
pub(super) fn shirks(before: &RunRecord, after: &RunRecord) -> bool {
    let dropped =
        before.pipelines.iter().filter(|was| after.pipelines.iter().all(|is| is.group != was.group));
    let unscheduled = before.scheduled_records.saturating_sub(after.scheduled_records);
    let unasked = unscheduled + dropped.map(|pipeline| pipeline.outputs).sum::<u64>();
    let unwritten = acked(before).saturating_sub(acked(after));
    let unwritten_percent = steepest_drop(before, after);

    let does_less = clusters(before).into_iter().zip(clusters(after)).any(|((name, was), (_, is))| {
        let surplus = surplus(before, name);
        let pair = ClusterPair { before: was, after: is, unasked, unwritten, unwritten_percent, surplus };
        pair.writes_less() || pair.reads_less() || pair.serves_less()
    });
    does_less || starts_late(before, after)
}

/// Returns true if a group may keep up only because records that were still to be sent did not reach it.
pub(super) fn is_spared(
    (before, was): (&RunRecord, &GroupLag),
    (after, is): (&RunRecord, &GroupLag),
) -> bool {
    let has_same_load = after.scheduled_records >= before.scheduled_records;
    let due = was.written().saturating_sub(duplicated(before) + surplus(before, ""));
    is.written() == 0
        || (has_same_load && is.written() * 100 < due * OFFERED_PERCENT)
        || skips_more(before, after)
}

/// Returns true if readers pass over records in place of reading them. One that never got going had skipped nothing yet.
pub(super) fn skips_more(before: &RunRecord, after: &RunRecord) -> bool {
    let read = |run: &RunRecord| run.read_records.saturating_sub(run.read_again_records);
    after.unread_records() > before.unread_records() && read(after) <= read(before)
}

/// Returns true if sends that had failed are only left waiting at the end, as with a longer timeout in a fault that never heals.
pub(super) fn puts_off_failures(before: &RunRecord, after: &RunRecord) -> bool {
    let waiting = |run: &RunRecord| run.sent_records.saturating_sub(run.acked_records + run.failed_records);
    after.failed_records < before.failed_records
        && after.acked_records <= before.acked_records
        && waiting(after) > waiting(before)
}

/// Returns true if the load gets going later, so that the faults meet another situation. This looks at the whole run,
/// because a fix may put off the move to a second cluster.
fn starts_late(before: &RunRecord, after: &RunRecord) -> bool {
    let first_ns = |run: &RunRecord| {
        Some(run.series.acked.iter().position(|acked| *acked > 0)? as u64 * run.series.interval_ns)
    };
    let slack_ns = START_SLACK_NS + before.series.interval_ns.max(after.series.interval_ns);
    first_ns(before).zip(first_ns(after)).is_some_and(|(was, is)| is > was + slack_ns)
}

/// One cluster, without and with a change.
struct ClusterPair<'a> {
    before: &'a RunRecord,
    after: &'a RunRecord,
    /// The records of the workloads that the change takes out on purpose.
    unasked: u64,
    /// The records that were acknowledged only without the change.
    unwritten: u64,
    /// Their largest share in any topic, so that a small drop in a large topic excuses no reader of a small one.
    unwritten_percent: u64,
    /// The duplicates and aborted records that readers may have got without the change.
    surplus: u64,
}

impl ClusterPair<'_> {
    fn writes_less(&self) -> bool {
        let ClusterPair { before, after, unasked, .. } = *self;
        // An application that is stuck may send the same records again and again.
        let due_max = if before.scheduled_records > 0 { before.scheduled_records } else { u64::MAX };
        let harmed = before.lost_records + duplicated(before);
        let is_short = |was: u64, is: u64| {
            let due = was.min(due_max).saturating_sub(unasked);
            is * 100 < (due * WRITTEN_PERCENT).max(due.saturating_sub(harmed) * SOUND_PERCENT)
        };

        let in_topic = |topic| after.acked_by_topic.get(topic).copied().unwrap_or(0);
        let stops_committing = before.transactions.committed > 0 && after.transactions.committed == 0;
        is_short(acked(before), acked(after))
            || before.acked_by_topic.iter().any(|(topic, was)| is_short(*was, in_topic(topic)))
            || (stops_committing && unasked == 0)
    }

    /// A group or pipeline is missing from a record only if the change took its workload out.
    fn reads_less(&self) -> bool {
        let ClusterPair { before, after, .. } = *self;
        let read = |group: &GroupFigures| group.read_records.saturating_sub(group.read_again_records);
        let group = before.groups.iter().any(|was| {
            let Some(is) = after.groups.iter().find(|is| is.name == was.name) else { return false };
            (was.join_ns.is_some() && is.join_ns.is_none()) || self.is_short(read(was), read(is))
        });

        let pipeline = before.pipelines.iter().any(|was| {
            let is = after.pipelines.iter().find(|is| is.group == was.group);
            is.is_some_and(|is| self.is_short(was.committed.saturating_sub(was.lost), is.committed))
        });

        let finished = |group: &ShareGroupRecord| group.accepted + group.rejected;
        let share_group = before.share_groups.iter().any(|was| {
            let is = after.share_groups.iter().find(|is| is.group == was.group);
            self.is_short(finished(was), is.map_or(0, finished))
        });
        group || pipeline || share_group
    }

    fn serves_less(&self) -> bool {
        let done = |service: &str, name: &String| {
            let counts = self.after.services.work().filter_map(|(key, work)| match work {
                Work::Done { part, count } if (key, part) == (service, name) => Some(*count),
                _ => None,
            });
            counts.sum()
        };

        self.before.services.work().any(|(service, work)| match work {
            Work::Done { part, count } => self.is_short(*count, done(service, part)),
            Work::Active(_) => {
                self.unasked == 0 && self.after.services.work().all(|it| it != (service, work))
            }
            Work::Surplus { .. } => false,
        })
    }

    fn is_short(&self, was: u64, is: u64) -> bool {
        let unoffered = self.unwritten.min((was * self.unwritten_percent).div_ceil(100)) + self.surplus;
        is * 100 < was.saturating_sub(unoffered) * READ_PERCENT
    }
}

/// Returns the largest share of its records, in percent, that the run or one of its topics no longer gets.
fn steepest_drop(before: &RunRecord, after: &RunRecord) -> u64 {
    let percent = |was: u64, is: u64| (was.saturating_sub(is) * 100).div_ceil(was.max(1));
    let mut steepest = percent(acked(before), acked(after));
    for ((_, was), (_, is)) in clusters(before).into_iter().zip(clusters(after)) {
        for (topic, records) in &was.acked_by_topic {
            steepest = steepest.max(percent(*records, is.acked_by_topic.get(topic).copied().unwrap_or(0)));
        }
    }
    steepest
}

fn clusters(run: &RunRecord) -> Vec<(&str, &RunRecord)> {
    match &run.clusters[..] {
        [] => vec![("", run)],
        several => several.iter().map(|cluster| (&*cluster.name, &cluster.record)).collect(),
    }
}

fn acked(run: &RunRecord) -> u64 {
    run.acked_records + run.outside.as_ref().map_or(0, |it| it.acked_records)
}

/// Counts the records that readers in one cluster may have got, and that a fix may rightly keep from them.
fn surplus(run: &RunRecord, name: &str) -> u64 {
    let work = clusters(run).into_iter().flat_map(|(_, record)| record.services.work());
    let repeated = work.filter_map(|(_, work)| match work {
        Work::Surplus { cluster, count } if cluster.as_ref().is_none_or(|it| it == name) => Some(*count),
        _ => None,
    });
    let results = run.mishandled.iter().filter(|it| it.how == Mishandling::Surplus).map(|it| it.count);

    // No figure counts aborted records, so all transactions are taken to be of one size.
    let ended = run.transactions.committed + run.transactions.aborted;
    let aborted = (run.acked_records * run.transactions.aborted).checked_div(ended).unwrap_or(0);
    run.duplicated_records + aborted + repeated.chain(results).sum::<u64>()
}

#[cfg(test)]
mod tests {
    use trial_run_record::layout::Summary;
    use trial_run_record::{ClusterRecord, PipelineRecord, Presentation, ServiceRecord};

    use super::*;

    #[derive(Debug, serde::Serialize)]
    struct Mirror(Vec<Work>);

    impl Presentation for Mirror {
        fn summarize(&self, _: &mut Summary) {}

        fn work(&self) -> Vec<Work> {
            self.0.clone()
        }
    }

    fn serve(run: &mut RunRecord, work: Work) {
        run.services.0 = vec![ServiceRecord::new("mirrors", Mirror(vec![work]))];
    }

    /// Returns a run with two busy clusters, after a change to the first.
    fn run(change: fn(&mut RunRecord)) -> RunRecord {
        let mut record = RunRecord {
            scheduled_records: 1_100,
            acked_records: 1_100,
            acked_by_topic: [("large".to_owned(), 1_000), ("small".to_owned(), 100)].into_iter().collect(),
            groups: vec![GroupFigures { join_ns: Some(1), read_records: 100, ..Default::default() }],
            pipelines: vec![PipelineRecord { committed: 100, ..Default::default() }],
            share_groups: vec![ShareGroupRecord { accepted: 100, ..Default::default() }],
            ..RunRecord::default()
        };
        record.transactions.committed = 10;
        serve(&mut record, Work::done("small", 100));

        let mut clusters = ["A", "B"].map(|name| ClusterRecord {
            name: name.to_owned(),
            regions: Vec::new(),
            lost_at_ns: None,
            record: record.clone(),
        });
        change(&mut clusters[0].record);
        RunRecord::of_clusters(clusters.into())
    }

    #[test]
    fn one_part_that_stops_in_one_cluster_is_less_work() {
        let stops: [fn(&mut RunRecord); 8] = [
            |run| run.acked_by_topic.retain(|topic, _| topic != "small"),
            |run| run.transactions.committed = 0,
            |run| run.groups[0].join_ns = None,
            |run| run.groups[0].read_again_records = 50,
            |run| run.pipelines[0].committed = 50,
            |run| run.share_groups.clear(),
            |run| serve(run, Work::done("small", 50)),
            |run| run.services.0.clear(),
        ];
        for (index, stop) in stops.into_iter().enumerate() {
            assert!(shirks(&run(|_| ()), &run(stop)), "{index}");
            assert!(!shirks(&run(stop), &run(|_| ())), "{index}");
        }
    }

    #[test]
    fn a_reader_may_do_less_if_it_is_offered_less() {
        let without_small = run(|run| {
            run.acked_by_topic.retain(|topic, _| topic != "small");
            run.scheduled_records = 1_000;
            run.acked_records = 1_000;
            run.groups[0].read_records = 0;
        });
        assert!(!shirks(&run(|_| ()), &without_small));

        let stops_beside_a_dip = run(|run| {
            run.acked_by_topic.insert("large".to_owned(), 900);
            run.acked_records = 1_000;
            run.groups[0].read_records = 0;
        });
        assert!(shirks(&run(|_| ()), &stops_beside_a_dip));

        let reads_half = run(|run| run.groups[0].read_records = 50);
        let here = run(|run| serve(run, Work::Surplus { cluster: Some("A".to_owned()), count: 50 }));
        let elsewhere = run(|run| serve(run, Work::Surplus { cluster: Some("B".to_owned()), count: 50 }));
        assert!(!shirks(&here, &reads_half) && shirks(&elsewhere, &reads_half));
    }
}
