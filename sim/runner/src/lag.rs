//! Samples the lag of groups, and judges `expect.lag_max`.
//!
//! Lag counts from what a group has processed. Counted from its commits, it would mostly show the commit interval;
//! counted from its polls, it would hide up to `max.poll.records` in each member.
//!
//! A group counts from its `start` to the end of the run, also while it has no members and if it never commits.
//! Consumers without a group have no successor, so they count only until their `stop`. A sink has processed a record
//! when its batch is written, and a share group when it is acknowledged.
//!
//! - A workload with `auto.offset.reset` of `latest` or `by_duration` lags from the offset that this gives at its
//!   `start`, until it has a position.
//! - Lag is sampled once a second, so a shorter peak can be missed. With a bound, the group's figures and chart in the
//!   report are these samples.
//! - The run is inconclusive if a group got no records or could not be measured: outside clients, a group that can fail
//!   over, a share group with `--real`, and any group on a cluster of your own. A bound in time also makes it
//!   inconclusive if records are still waiting at the end. A group in `falls_behind` that got no records fails the run.
//! - `trial why` names too few members or partitions as the cause only if the group is too small for its steady load.
//!   After a burst, a slowdown, a hot key or a fault, it offers them as fixes.

use trial_client::consumer::ResetPolicy;
use trial_node::view::{BrokerView, CoordinatorEntry};
use trial_node::{Offset, Span, Time, TopicPartition};
use trial_observer::Member;
use trial_observer::lag::{Reading, UNBOUNDED, positions};
use trial_run_record::{
    Concern, Expectation, ExpectationId, GroupFigures, GroupLag, LagBound, ReservationKind, RunRecord,
    ShareGroupRecord, Subject,
};
use trial_service_api::GroupProgress;
use trial_sorted::SortedMap;
use trial_workloads::{Lifetime, Workload};
use trial_world::Role;

use crate::run::AnyRun;
use crate::view::ClusterView;

/// A run stops for a sample once a second, and more often for other reasons.
const SAMPLE_GAP_MIN: Span = Span::from_millis(250);

impl AnyRun {
    /// Takes a sample, if one is due or this is the last.
    pub(crate) fn sample_lag(&mut self, is_last: bool) {
        let now = self.world.now();
        for cluster in self.watch.cluster_ids() {
            let view = self.cluster(cluster);
            let is_due =
                now.since(view.watch.lag.taken_at) > if is_last { Span::ZERO } else { SAMPLE_GAP_MIN };
            let for_promise = view.watch.scenario.has_promise.then_some(UNBOUNDED);
            if (view.watch.scenario.expect.lag_max.is_empty() && for_promise.is_none())
                || !is_due
                || view.lost_at().is_some()
            {
                continue;
            }

            let ends = view.log_ends();
            let readings = view.readings();
            let watch = self.watch.of_mut(cluster);
            watch.lag.see_logs(now, ends, &|topic| watch.checkers.is_deleted(topic));

            let expect = &watch.scenario.expect;
            for reading in readings {
                let Reading { name, progress, .. } = &reading;
                let Some(bound) = expect.lag_max.of(&progress.group).or(for_promise) else { continue };
                let blank = GroupLag {
                    group: progress.group.clone(),
                    name: name.clone(),
                    bound,
                    expected: expect.falls_behind.contains(&progress.group),
                    topics: Vec::new(),
                    samples: Vec::new(),
                    partitions: Vec::new(),
                    changes: Vec::new(),
                };
                watch.lag.see_group(reading, blank);
            }
        }
    }
}

impl ClusterView<'_> {
    /// Describes each group that has started. Consumers without a group have no successor, so they count only until they stop.
    fn readings(&self) -> Vec<Reading> {
        let scenario = &self.watch.scenario;
        let mut parts = Vec::new();
        for (index, workload) in scenario.workloads.iter().map(|it| it.get_ref()).enumerate() {
            let Lifetime { start, stop } = workload.lifetime();
            let has_passed = |at: Span| Time::ZERO + at <= self.run.world.now();
            let is_over =
                stop.is_some_and(has_passed) && workload.consumer().is_some_and(|it| it.group.is_none());
            let counts = start.is_none_or(has_passed) && !is_over;
            let group = trial_explain::group_of(scenario, index)
                .filter(|_| counts && self.obstacle(workload).is_none());
            parts.extend(group.map(|group| self.reading_of(index, workload, group)));
        }
        for progress in self.services().flat_map(|(watcher, view)| watcher.progress(&view)) {
            parts.push(Reading {
                name: GroupFigures::name_of(&progress.group),
                reset: progress.starts_at_end.then_some(ResetPolicy::Latest),
                progress,
                ..Reading::default()
            });
        }

        Reading::merged(parts)
    }

    /// Says why the lag of a workload cannot be measured.
    fn obstacle(&self, workload: &Workload) -> Option<&'static str> {
        if workload.worker().is_some() {
            return self.survey().map(|_| "the state of a share group is not visible in real brokers");
        }
        let group = workload.consumer()?.group;
        let services = self.run.watch.clusters.iter().flat_map(|it| &it.scenario.services);
        let mut moved =
            services.flat_map(|it| &it.inventory.workloads).filter_map(|it| it.workload.consumer());
        moved.any(|role| role.group == group).then_some("it can fail over to another cluster")
    }

    fn reading_of(&self, index: usize, workload: &Workload, group: String) -> Reading {
        let topics = workload.pipeline().map_or_else(|| workload.topics(), |pipeline| vec![pipeline.from]);
        let mut progress = GroupProgress {
            group,
            topics: topics.iter().map(|it| (*it).to_owned()).collect(),
            ..GroupProgress::default()
        };
        let Some(role) = workload.consumer() else { return self.reading_of_share_group(progress) };
        let reset = role.config.get("auto.offset.reset").and_then(|it| ResetPolicy::parse(it.text().trim()));

        for (host, _) in self.hosts().filter(|(_, row)| row.role == Role::Workload(index)) {
            if let Some(Member::Client(client)) = self.run.world.node(host) {
                progress.positions.extend(positions(client));
            }
        }
        let name = role.group.map_or_else(|| progress.group.clone(), GroupFigures::name_of);
        Reading { name, progress, reset, ..Reading::default() }
    }

    /// Reads what the share coordinators have stored, as DescribeShareGroupOffsets does (KIP-1226).
    fn reading_of_share_group(&self, mut progress: GroupProgress) -> Reading {
        let configs = self.watch.scenario.share_group_configs();
        let reset = configs.get(&progress.group).and_then(|config| config.get("share.auto.offset.reset"));
        let reset = reset.and_then(|it| ResetPolicy::parse(it.trim()));

        let mut done_ahead = SortedMap::new();
        for (_, broker) in self.running() {
            let mut see = |entry: CoordinatorEntry<'_>| {
                if let CoordinatorEntry::ShareState {
                    group,
                    topic_id,
                    partition,
                    start_offset,
                    delivery_complete_count,
                    ..
                } = entry
                    && group == progress.group
                    && start_offset >= Offset::ZERO
                    && let Some(topic) = broker.image().topic(topic_id)
                {
                    let tp = TopicPartition { topic: topic.name.clone(), partition };
                    // The stored start can rest on a transaction's marker until the next record is finished.
                    let next = self.watch.checkers.share_group_position(self.run.world.now(), group, &tp);
                    let position = next.map_or(start_offset, |next| next.max(start_offset));
                    let ahead = i64::from(delivery_complete_count) - (position - start_offset);
                    done_ahead.insert(tp.clone(), u64::try_from(ahead).unwrap_or(0));
                    progress.positions.push((tp, position));
                }
            };
            broker.hosted(&mut |partition, replica| {
                if replica.leader && replica.leader_epoch == partition.leader_epoch {
                    broker.coordinator_entries(partition.id, &mut see);
                }
            });
        }
        Reading { name: ShareGroupRecord::name_of(&progress.group), progress, done_ahead, reset }
    }

    /// Adds the lag of each bounded group to the record, with its expectation.
    pub(crate) fn judge_lag(&self, record: &mut RunRecord) {
        let scenario = &self.watch.scenario;
        if scenario.expect.lag_max.is_empty() {
            return;
        }

        for lag in self.watch.lag.records().filter(|lag| lag.written() > 0) {
            // The summary and the chart must show the figure that was judged.
            if let Some(group) = record.groups.iter_mut().find(|group| group.name == lag.name) {
                group.lag_max = lag.records_max();
                group.lag = lag.samples.iter().map(|sample| (sample.at_ns, sample.records)).collect();
                group.lag.dedup_by_key(|(_, records)| *records);
            }
            record.expectations.push(expectation(lag));
            record.lags.push(GroupLag { changes: trial_explain::load_changes(scenario, lag), ..lag.clone() });
        }

        for (whom, why) in self.unjudged_lag() {
            if scenario.expect.falls_behind.contains(&whom) && self.got_no_records(&whom) {
                let what = format!("{} falls behind", GroupFigures::name_of(&whom));
                record.expectations.push(Expectation {
                    id: ExpectationId::key("falls_behind").of(&whom),
                    what,
                    met: false,
                    found: why.to_owned(),
                    subject: Subject::Other,
                });
            } else {
                let what = format!("expect.lag_max did not judge {whom}: {why}");
                record
                    .reservations
                    .push(ReservationKind::NotJudged.because(what).about(Concern::Lag(whom.to_string())));
            }
        }
    }

    /// Returns true if a group is known to have had nothing to read in any cluster.
    fn got_no_records(&self, group: &str) -> bool {
        self.run.watch.clusters.iter().all(|watch| {
            let is_hidden = watch.scenario.workloads.iter().enumerate().any(|(index, workload)| {
                trial_explain::group_of(&watch.scenario, index).as_deref() == Some(group)
                    && self.obstacle(workload.get_ref()).is_some()
            });
            !is_hidden && watch.lag.records().all(|lag| lag.group != group || lag.written() == 0)
        })
    }

    /// Lists what the bounds should have judged and did not, with the reasons.
    fn unjudged_lag(&self) -> SortedMap<String, &'static str> {
        let scenario = &self.watch.scenario;
        let expect = &scenario.expect;
        let everywhere = || self.run.watch.clusters.iter().flat_map(|it| it.lag.records());
        let mut unjudged = SortedMap::new();

        for (index, workload) in scenario.workloads.iter().enumerate() {
            let group =
                trial_explain::group_of(scenario, index).filter(|group| expect.lag_max.of(group).is_some());
            unjudged.extend(group.zip(self.obstacle(workload.get_ref())));
        }
        for lag in self.watch.lag.records().filter(|lag| lag.written() == 0) {
            unjudged.insert(lag.group.clone(), "its topics got no records");
        }
        for lag in self.watch.lag.records().filter(|lag| is_left_waiting(lag)) {
            unjudged
                .insert(format!("the last records of {}", lag.name), "they were still waiting at the end");
        }
        let named = expect.lag_max.named().chain(&expect.falls_behind);
        for group in named.filter(|group| everywhere().all(|lag| lag.group != **group)) {
            unjudged.entry(group.clone()).or_insert("it reads no topic in this run");
        }

        if self.has_outside_clients() {
            unjudged.insert("outside clients".to_owned(), "Trial cannot see what they have processed");
        } else if unjudged.is_empty() && everywhere().next().is_none() {
            unjudged.insert("anything".to_owned(), "the run has no consumer, query or sink");
        }
        unjudged
    }
}

/// Returns true if records may yet break a bound on their wait. A run does not wait for the last poll to be processed.
fn is_left_waiting(lag: &GroupLag) -> bool {
    let waits = lag.samples.last().is_some_and(|last| Span(last.wait_ns) > Span::from_secs(1));
    waits && matches!(lag.bound, LagBound::WaitNs(_)) && lag.breach().is_none()
}

fn expectation(lag: &GroupLag) -> Expectation {
    let GroupLag { name, bound, expected, .. } = lag;
    let peak = lag.peak();
    let (key, relation) = if *expected { ("falls_behind", "exceeds") } else { ("lag_max", "is at most") };
    let unit = if matches!(bound, LagBound::WaitNs(_)) { "ns" } else { "records" };
    Expectation {
        id: ExpectationId::key(key).of(name).of(unit).bounded(bound.limit()),
        what: format!("the lag of {name} {relation} {}", bound.amount(bound.limit())),
        met: lag.breach().is_some() == *expected,
        found: match bound.figure(&peak) {
            0 => "none".to_owned(),
            figure => format!("{} at {}", bound.amount(figure), Time(peak.at_ns).in_words()),
        },
        subject: Subject::Lag { group: lag.group.clone() },
    }
}
