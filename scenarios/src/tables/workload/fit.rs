//! Checks that a scenario's workloads are consistent with each other and with the cluster.

use trial_node::Span;
use trial_node::config::Value;
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::{InvalidField, ProducerRole, Workload};

use super::group;
use crate::check::{Basis, Mistake};
use crate::tables::cluster::number;
use crate::{ProtocolChoice, Scenario, Topic};

/// Limit on the records or transactions one workload may schedule, which the checkers count in 32 bits.
const MOST_PLANNED: u64 = 4_000_000_000;
/// The producer's default `transaction.timeout.ms`.
const TRANSACTION_TIMEOUT_MS: u64 = 60_000;
/// The consumer's default `session.timeout.ms`.
const SESSION_TIMEOUT_MS: u64 = 45_000;

fn misfit(needle: &'static str, what: String) -> Option<InvalidField> {
    Some(InvalidField { needle, what })
}

/// Returns the text an error should point at: the key if the workload sets it, otherwise nothing.
fn place(config: &SortedMap<String, Value>, key: &'static str) -> &'static str {
    if config.contains_key(key) { key } else { "" }
}

/// The workloads before the one that is checked.
#[derive(Default)]
pub(super) struct Earlier<'a> {
    /// The first workload of each group.
    groups: SortedMap<&'a str, &'a Workload>,
    /// The groups of the pipelines from one topic to another.
    routes: SortedMap<(&'a str, &'a str), SortedSet<&'a str>>,
}

impl<'a> Earlier<'a> {
    pub fn add(&mut self, workload: &'a Workload) {
        if let Some(group) = group(workload) {
            self.groups.entry(group).or_insert(workload);
        }
        if let Some(pipeline) = workload.pipeline() {
            self.routes.entry((pipeline.from, pipeline.to)).or_default().insert(pipeline.group);
        }
    }
}

impl Scenario {
    /// Checks a workload against the cluster and the workloads before it.
    pub(super) fn misfits(
        &self,
        workload: &Workload,
        topics: &SortedMap<&str, &Topic>,
        earlier: &Earlier<'_>,
    ) -> impl Iterator<Item = Mistake> {
        let misfits = [
            (None, self.wrong_timing(workload)),
            (Some(Basis::LoadLength), self.excessive_load(workload)),
            (None, wrong_topics(workload, topics, earlier)),
            (None, conflicting_group(workload, earlier)),
            (None, self.beyond_limits(workload)),
        ];
        misfits.into_iter().filter_map(|(basis, misfit)| {
            misfit.map(|InvalidField { needle, what }| Mistake { needle: needle.to_owned(), what, basis })
        })
    }

    fn wrong_timing(&self, workload: &Workload) -> Option<InvalidField> {
        let lifetime = workload.lifetime();
        let duration = self.duration;
        if lifetime.start >= Some(duration) {
            return misfit("start", format!("start: must be before the load ends (duration {duration})"));
        }
        let start = lifetime.start.unwrap_or(Span::ZERO).max(self.warmup);
        if lifetime.stop.is_some_and(|stop| stop <= start || stop > duration) {
            return misfit(
                "stop",
                format!(
                    "stop: must be after {start}, when the workload's load starts, and at most {duration}"
                ),
            );
        }
        let end = lifetime.stop.unwrap_or(duration);
        if !workload.processing_time().is_ordered_before(end) {
            let what = format!("processing_time_changes: the times must ascend, and be before {end}");
            return misfit("processing_time_changes", what);
        }
        let times = workload.rate_changes().iter().map(|change| change.at).chain([end]);
        if !times.is_sorted_by(|earlier, later| earlier < later) {
            return misfit(
                "rate_changes",
                format!("rate_changes: the times must ascend, and be before {end}"),
            );
        }
        None
    }

    fn excessive_load(&self, workload: &Workload) -> Option<InvalidField> {
        let planned = workload.scheduled(self.warmup, self.duration);
        let text = workload.rate()?;
        (planned > MOST_PLANNED).then(|| InvalidField {
            needle: "rate",
            what: format!("rate {text:?}: {planned} in total exceeds the limit of {MOST_PLANNED}"),
        })
    }

    fn beyond_limits(&self, workload: &Workload) -> Option<InvalidField> {
        let transactional = workload.producer().filter(|producer| producer.transactional_id.is_some());
        if let Some(ProducerRole { config, .. }) = transactional {
            const TIMEOUT: &str = "transaction.timeout.ms";
            let asked = number(config, TIMEOUT).unwrap_or(TRANSACTION_TIMEOUT_MS);
            let most = self.limit("transaction.max.timeout.ms");
            if asked > most && !self.is_about_error("INVALID_TRANSACTION_TIMEOUT") {
                let what = format!(
                    "config {TIMEOUT}: {asked} is above the brokers' transaction.max.timeout.ms, {most}"
                );
                return misfit(place(config, TIMEOUT), what);
            }
        }

        let member = workload.consumer().filter(|consumer| !consumer.assigns);
        let config = member.map(|member| member.config).filter(|config| self.may_be_classic(config))?;
        const TIMEOUT: &str = "session.timeout.ms";
        let asked = number(config, TIMEOUT).unwrap_or(SESSION_TIMEOUT_MS);
        let least = self.limit("group.min.session.timeout.ms");
        let most = self.limit("group.max.session.timeout.ms");
        if (least..=most).contains(&asked) || self.is_about_error("INVALID_SESSION_TIMEOUT") {
            return None;
        }
        let what = format!(
            "config {TIMEOUT}: {asked} is not within the brokers' group.min.session.timeout.ms and \
             group.max.session.timeout.ms, {least} to {most}"
        );
        misfit(place(config, TIMEOUT), what)
    }

    /// Returns true if consumers with this config can use the classic protocol in the selected variant.
    fn may_be_classic(&self, config: &SortedMap<String, Value>) -> bool {
        let chosen = config.get("group.protocol").map(Value::text);
        let of_variant = self.variant.group_protocol != Some(ProtocolChoice::Consumer);
        chosen.map_or(of_variant, |name| name == ProtocolChoice::Classic.name())
    }
}

fn wrong_topics(
    workload: &Workload,
    topics: &SortedMap<&str, &Topic>,
    earlier: &Earlier<'_>,
) -> Option<InvalidField> {
    if let Err(misfit) = workload.check_topics(&|name| Some(topics.get(name)?.partitions)) {
        return Some(misfit);
    }

    let pipeline = workload.pipeline()?;
    earlier.routes.get(&(pipeline.from, pipeline.to))?.iter().find(|group| **group != pipeline.group)?;
    let what = format!(
        "two pipelines from {} to {}: their outputs would be indistinguishable; use separate topics",
        pipeline.from, pipeline.to
    );
    misfit("to =", what)
}

/// Rejects a pipeline's group that a workload with another job also uses.
fn conflicting_group(workload: &Workload, earlier: &Earlier<'_>) -> Option<InvalidField> {
    let own = group(workload)?;
    // The others have been compared with the first one too.
    earlier.groups.get(own).filter(|first| first.pipeline() != workload.pipeline())?;
    misfit(
        "group",
        format!(
            "group {own:?}: a pipeline can only share its group with one that has the same from, to and semantics"
        ),
    )
}
