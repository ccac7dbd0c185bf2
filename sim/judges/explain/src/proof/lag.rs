//! Proposes the reasons why a group falls behind, and the capacity that would let it keep up.
//!
//! Almost any lag goes away with faster or more members, so a rerun alone cannot make those a cause. They are suspects
//! only if the group is too small for its steady load, however evenly that is spread. Otherwise they are remedies.

use trial_node::Span;
use trial_run_record::{Chain, GroupLag, RunEdit};
use trial_scenarios::{Scenario, Topic, Workload};
use trial_service_api::Processors;
use trial_sorted::SortedMap;
use trial_text::format::counted;
use trial_text::quantity::format_span;

use super::suspect::{Change, Standing, Suspect};
use crate::load::{self, Surge};

/// The factors by which capacity is raised.
const FACTORS: [u32; 3] = [2, 4, 16];
/// With more keys than this for each partition, hashing spreads them about evenly.
const FEW_KEYS: u64 = 10;
const MANY_KEYS: u64 = 1_000_000;
const MORE_MEMBERS: &str = "the services behind the consumers get more requests at once";
const MORE_PARTITIONS: &str = "adding partitions to a live topic moves keys between them";

/// Adds the suspects for `lag`, and drops the general ones that would be false causes of it.
pub(super) fn revise(
    suspects: &mut Vec<Suspect>,
    scenario: &Scenario,
    chain: &Chain,
    lag: Option<&GroupLag>,
) {
    let mut processors = load::processors(scenario);
    let is_in_time = |surge: &Surge| chain.began_ns.is_none_or(|began| surge.change.at_ns <= began);
    let Some(lag) = lag else {
        // Slow members also miss polls and hold up rebalances.
        let slowdowns = processors.iter().filter_map(load::slowdown).filter(is_in_time);
        suspects.extend(slowdowns.map(|surge| of_surge(surge, Standing::Noted)));
        suspects.extend(of_schedule(scenario, chain));
        let of_services = scenario.services.iter().flat_map(|it| &it.inventory.processors);
        return suspects.extend(of_services.filter_map(|it| steady_time(it, Standing::Noted)));
    };

    processors.retain(|it| it.group == lag.group);
    let timeless = Vec::from_iter(processors.iter().map(|it| RunEdit::setting(&it.time_key, "0s")));
    let needed = needed_workloads(scenario, lag);
    suspects
        .retain(|it| it.changes.iter().all(|it| !timeless.contains(&it.edit) && !needed.contains(&it.edit)));

    let surges = Vec::from_iter(load::surges(scenario, lag).into_iter().filter(is_in_time));
    let changes = surges.iter().filter(|it| !it.is_routine).map(|it| it.change.at_ns);
    let steady_until_ns = changes.chain(lag.breach().map(|it| it.at_ns)).min().unwrap_or(0);
    let group = Capacity { scenario, lag, processors, steady_until_ns };
    let is_too_small = group.members_needed() > f64::from(group.members().min(group.partitions()));
    for surge in surges {
        // Consumers start and stop in every deployment, so that is a cause only if no setting is.
        let standing = if surge.is_routine { Standing::Present } else { Standing::Linked };
        suspects.push(of_surge(surge, standing));
    }
    suspects.extend(group.few_keys());
    suspects.extend(group.growth(is_too_small));

    let is_full = group.members() == group.partitions();
    let standing = if is_too_small && is_full { Standing::Noted } else { Standing::Incidental };
    suspects.extend(group.processors.iter().filter_map(|it| steady_time(it, standing)));
}

/// Suspects the end of each workload, and the start of consumers if the chain leads to their coming and going.
fn of_schedule(scenario: &Scenario, chain: &Chain) -> Vec<Suspect> {
    let is_blamed = super::blame_of(chain, super::SCHEDULE).is_some();
    let mut suspects = Vec::new();
    for (index, workload) in scenario.workloads.iter().map(|it| it.get_ref()).enumerate() {
        if !workload.is_enabled() {
            continue;
        }
        let Some(number) = scenario.workload_number(index) else { continue };
        let is_linked = is_blamed && workload.consumer().is_some();
        let standing = if is_linked { Standing::Linked } else { Standing::Present };

        let stop = load::early_stop(scenario, number, workload);
        let stop = stop.filter(|it| is_linked || chain.began_ns.is_none_or(|began| it.change.at_ns <= began));
        suspects.extend(stop.map(|surge| of_surge(surge, standing)));
        if is_linked {
            suspects.extend(load::late_start(number, workload).map(|surge| of_surge(surge, standing)));
        }
    }
    suspects
}

/// Lists the edits that take out a workload without which the group has no input or no members.
fn needed_workloads(scenario: &Scenario, lag: &GroupLag) -> Vec<RunEdit> {
    let is_needed = |index: &usize| {
        scenario.workloads[*index].get_ref().pipeline().is_some()
            || load::group_of(scenario, *index).as_ref() == Some(&lag.group)
    };
    let readers =
        (0..scenario.workloads.len()).filter(is_needed).filter_map(|index| scenario.workload_number(index));
    let writers = load::feeders(scenario, lag).into_iter().map(|(number, _)| number);
    readers
        .chain(writers)
        .map(|number| RunEdit::setting(&format!("workload.{number}.enabled"), false))
        .collect()
}

pub(super) fn of_surge(Surge { change, undone, title, .. }: Surge, standing: Standing) -> Suspect {
    let undo = Change::without(RunEdit::setting(&change.key, undone), title.clone())
        .costing("that takes a change outside Kafka");
    Suspect {
        title,
        at_ns: Some(change.at_ns),
        ..Suspect::setting(change.key, change.what, standing, vec![undo])
    }
}

fn steady_time(Processors { place, time, time_key, .. }: &Processors, standing: Standing) -> Option<Suspect> {
    let each = Some(time.initial).filter(|each| *each > Span::ZERO)?;
    let shorter = [2, 10, 1_000].map(|factor| {
        Change::setting(time_key, format_span(Span(each.0 / factor)))
            .costing("the work itself has to get faster")
    });
    let name = format!("{time_key}={}", format_span(each));
    let clause = format!("{place} took long over each record ({name})");
    Some(Suspect::setting(name, clause, standing, shorter.into()))
}

/// The members and partitions of a group that fell behind.
struct Capacity<'a> {
    scenario: &'a Scenario,
    lag: &'a GroupLag,
    processors: Vec<Processors>,
    /// The time of the first surge, or else of the breach.
    steady_until_ns: u64,
}

impl Capacity<'_> {
    fn members(&self) -> u32 {
        SortedMap::from_iter(self.processors.iter().map(|it| (&it.count_key, it.count))).values().sum()
    }

    /// Returns the most members that can have work. Those of a share group need no partition of their own.
    fn partitions(&self) -> u32 {
        let shares = self.scenario.worker_groups().any(|group| group == self.lag.group);
        if shares { u32::MAX } else { self.lag.partitions.len() as u32 }
    }

    /// Returns the number of its fastest members that the steady load would keep busy.
    fn members_needed(&self) -> f64 {
        let samples = &self.lag.samples;
        let start = samples.iter().rfind(|it| it.written == 0).copied().unwrap_or_default();
        let written = samples.iter().rfind(|it| it.at_ns <= self.steady_until_ns).map_or(0, |it| it.written);
        let end = samples.iter().find(|it| it.written >= written).copied().unwrap_or_default();

        let each = self.processors.iter().map(|it| it.time.initial).min().unwrap_or_default();
        written as f64 * each.0 as f64 / end.at_ns.saturating_sub(start.at_ns).max(1) as f64
    }

    /// Proposes more members, more partitions, or both.
    fn growth(&self, is_too_small: bool) -> Option<Suspect> {
        let first = self.processors.iter().find(|it| it.time.longest() > Span::ZERO)?;
        let (members, partitions) = (self.members(), self.partitions());
        let with_members = |total: u32| {
            Change::setting(&first.count_key, first.count + total - members).costing(MORE_MEMBERS)
        };

        // Members beyond the partitions need more of those too.
        let mut sizes = Vec::from_iter(FACTORS.map(|factor| (members * factor).min(partitions).max(members)));
        sizes.extend(FACTORS.map(|factor| members * factor).into_iter().filter(|size| *size > partitions));
        sizes.retain(|size| *size > members.min(partitions));
        sizes.dedup();
        let changes = sizes.into_iter().map(|size| {
            let more = (size > members).then(|| with_members(size));
            let wider = self.topics().filter(|topic| size > partitions && size > topic.partitions);
            let wider = wider.map(|topic| {
                Change::setting(&format!("topic.{}.partitions", topic.name), size).costing(MORE_PARTITIONS)
            });
            Change::all(&Vec::from_iter(more.into_iter().chain(wider)))
        });
        let changes = changes.filter(|change| !change.edit.set.is_empty()).collect();

        let (name, clause) = self.shortage(first);
        let standing = if is_too_small { Standing::Noted } else { Standing::Remedy };
        Some(Suspect::setting(name, clause, standing, changes))
    }

    /// Names the setting that limits the group, with a clause.
    fn shortage(&self, first: &Processors) -> (String, String) {
        let (members, partitions) = (self.members(), self.partitions());
        let few = counted(partitions.into(), "partition");
        let each = self.processors.iter().map(|it| it.time.initial).min().unwrap_or_default();
        let need =
            format!("at {} a record, its load is work for {:.1}", format_span(each), self.members_needed());

        match self.topics().next().filter(|_| members >= partitions) {
            Some(topic) => {
                let limit = match members - partitions {
                    0 => format!("{few} gave work to only {}", counted(members.into(), "member")),
                    idle => format!("{few} left {idle} of its {members} members idle"),
                };
                (format!("topic.{}.partitions={}", topic.name, topic.partitions), format!("{limit} ({need})"))
            }
            None => (
                format!("{}={}", first.count_key, first.count),
                format!("it had only {} ({need})", counted(members.into(), "member")),
            ),
        }
    }

    fn topics(&self) -> impl Iterator<Item = &Topic> {
        self.scenario
            .topics
            .iter()
            .map(|topic| topic.get_ref())
            .filter(|topic| self.lag.topics.contains(&topic.name))
    }

    /// Suspects the producers whose keys are too few to load the partitions evenly.
    fn few_keys(&self) -> Vec<Suspect> {
        let partitions = self.lag.partitions.len() as u64;
        let suspects = load::feeders(self.scenario, self.lag).into_iter().filter_map(|(number, workload)| {
            let Workload::Produce(entry) = workload else { return None };
            let keys = entry
                .keys
                .filter(|keys| partitions > 1 && *keys < partitions * FEW_KEYS && entry.key_skew.is_none())?;

            let key = format!("workload.{number}.keys");
            let clause = format!(
                "the records of {} had only {}, which loaded the partitions unevenly",
                entry.topic,
                counted(keys, "key")
            );
            let change =
                Change::setting(&key, MANY_KEYS).costing("only records with the same key keep their order");
            Some(Suspect::setting(format!("{key}={keys}"), clause, Standing::Noted, vec![change]))
        });
        suspects.collect()
    }
}
