//! Proposes the parts of a rolling change as suspects: its haste, the configs of single nodes, and the limits on
//! stops and starts.

use trial_node::Span;
use trial_node::config::Value;
use trial_run_record::RunRecord;
use trial_scenarios::admin::{RollEntry, RollWait};
use trial_scenarios::{ConfigLink, Recovery, Scenario, TOPIC_CONFIGS, UNSET, properties};
use trial_sorted::SortedMap;
use trial_text::quantity::format_span;

use super::harm::Harm;
use super::safety;
use super::suspect::{Change, Standing, Suspect};
use crate::rollout::RestartEvent;

/// The time that a stop or a start may need apart from the logs.
const MARGIN: Span = Span::from_secs(60);
/// The most recovery threads to propose. The simulation has no disk or CPU that would limit their use.
const THREADS_MAX: u64 = 32;

pub(super) fn suspects(scenario: &Scenario, record: &RunRecord, harm: &Harm<'_>) -> Vec<Suspect> {
    let mut found =
        Found { record, is_about_availability: harm.is_about_availability(), suspects: Vec::new() };
    for ((cluster, index), number) in scenario.locate("admin").into_iter().zip(1..) {
        let step = cluster.admin[index].get_ref();
        if let Some(roll) = step.roll.as_ref().filter(|_| step.enabled != Some(false)) {
            found.roll(cluster, roll, &format!("admin.{number}.roll"));
            found.timeout(step.timeout, &format!("admin.{number}.timeout"));
        }
    }

    for cluster in scenario.each_cluster() {
        let name = cluster.cluster.name.as_ref().filter(|_| scenario.has_several_clusters());
        let path = name.map_or("cluster".to_owned(), |name| format!("cluster.{name}"));
        for (host, config) in &cluster.cluster.node_config {
            found.configs(config, &format!("{path}.node_config.{host}"), &format!("{host} had its own"));
        }
        found.probes(cluster, &format!("{path}.supervisor"));
        found.threads(cluster, &path);
    }
    found.suspects
}

/// Returns true for a setting whose value comes from a node's own config or a roll. The suspects here say that.
pub(super) fn is_of_single_nodes(cluster: &Scenario, setting: &Suspect) -> bool {
    let Some((name, value)) = setting.name.split_once('=') else { return false };
    let of_brokers = match TOPIC_CONFIGS.iter().find(|def| def.name == name).map(|def| def.link) {
        Some(ConfigLink::Broker(default)) => default,
        _ => name,
    };
    let has =
        |config: &SortedMap<String, Value>, name: &str| config.get(name).is_some_and(|it| it.text() == value);

    cluster.node_configs().any(|config| has(config, of_brokers))
        && !has(&cluster.cluster.config, of_brokers)
        && !cluster.topics.iter().any(|topic| has(&topic.get_ref().config, name))
}

struct Found<'a> {
    record: &'a RunRecord,
    is_about_availability: bool,
    suspects: Vec<Suspect>,
}

impl Found<'_> {
    fn roll(&mut self, cluster: &Scenario, roll: &RollEntry, path: &str) {
        if roll.wait != RollWait::InSync {
            let name = if roll.wait == RollWait::Ready { "roll.wait=ready" } else { "roll.wait=started" };
            let clause = format!("the roll did not wait until each node was in sync again ({name})");
            let change = Change::setting(&format!("{path}.wait"), "in-sync").costing("the roll takes longer");
            self.add(name, clause, self.standing(RestartEvent::HastyStop, Standing::Linked), vec![change]);
        }

        if let Some(grace) = roll.grace_period {
            let name = format!("roll.grace_period={}", format_span(grace));
            let needed = cluster.cluster.recovery.map_or(Span::ZERO, |it| it.shutdown);
            let changes = longer(
                &format!("{path}.grace_period"),
                grace,
                needed,
                "a server that hangs holds up the roll for longer",
            );
            self.add(
                &name,
                format!("{name} ended a shutdown with SIGKILL"),
                self.standing(RestartEvent::GraceOver, Standing::Linked),
                changes,
            );
        }
        self.configs(&roll.config, &format!("{path}.config"), "the roll brought");
    }

    fn timeout(&mut self, timeout: Option<Span>, key: &str) {
        let Some(timeout) = timeout else { return };
        let name = format!("{key}={}", format_span(timeout));
        let mut changes = longer(key, timeout, timeout, "a roll that is stuck is noticed later");
        changes.iter_mut().for_each(|change| change.is_palliative = true);
        self.add(&name, format!("the roll gave up after {name}"), Standing::Present, changes);
    }

    fn configs(&mut self, config: &SortedMap<String, Value>, path: &str, lead: &str) {
        let unset = |name: &String| Change {
            trades_safety: self.is_about_availability && safety::is_graded(name),
            ..Change::setting(&format!("{path}.{name}"), UNSET)
        };
        let changes = Vec::from_iter(config.keys().map(unset));
        let names = Vec::from_iter(config.iter().map(|(name, value)| format!("{name}={}", value.text())));

        for (name, change) in names.iter().zip(&changes) {
            self.add(name, format!("{lead} {name}"), Standing::Linked, vec![change.clone()]);
        }
        // Configs that limit each other can only go together.
        if names.len() > 1 {
            self.add(
                path,
                format!("{lead} {}", crate::list(names)),
                Standing::Present,
                vec![Change::all(&changes)],
            );
        }
    }

    fn probes(&mut self, cluster: &Scenario, path: &str) {
        let Some(supervisor) = cluster.cluster.supervisor else { return };
        let price = "a server that hangs is killed later";

        if let Some(limit) = supervisor.start_limit() {
            let key = if supervisor.startup_probe.is_some() { "startup_probe" } else { "liveness_probe" };
            let name = format!("{key}={}", format_span(limit));
            let needed = cluster.cluster.recovery.map_or(Span::ZERO, |it| it.longest());
            let changes = longer(&format!("{path}.startup_probe"), limit, needed, price);
            let clause = format!("{name} killed a broker before it had finished starting");
            self.add(&name, clause, self.standing(RestartEvent::SlowStart, Standing::Linked), changes);
        }

        // Without such a kill, a longer limit could only help a start, which is the other suspect's.
        if let Some(limit) = supervisor.liveness_probe.filter(|_| self.has(RestartEvent::Frozen)) {
            let name = format!("liveness_probe={}", format_span(limit));
            let changes = longer(&format!("{path}.liveness_probe"), limit, limit, price);
            self.add(
                &name,
                format!("{name} killed a server that was only paused"),
                Standing::Linked,
                changes,
            );
        }
    }

    fn threads(&mut self, cluster: &Scenario, path: &str) {
        let Some(times) = cluster.log_times(&properties(&cluster.cluster.config)) else { return };
        let name = format!("{}={}", Recovery::THREADS, times.threads);
        let counts = [4, 16].map(|factor| times.threads.saturating_mul(factor).min(THREADS_MAX));
        let changes = counts.into_iter().filter(|count| *count > times.threads).map(|count| {
            Change::setting(&format!("{path}.config.{}", Recovery::THREADS), count)
                .costing("it helps only as far as the disks and CPUs keep up, which is not simulated")
        });

        // Threads always help here, so a rerun cannot show that a count above the default is too low.
        let is_raised = cluster.log_times(&SortedMap::new()).is_some_and(|it| times.threads > it.threads);
        let standing = if is_raised {
            Standing::Remedy
        } else {
            self.standing(RestartEvent::Recovering, Standing::Noted)
        };
        let clause = format!("{name} made a broker slow to load its logs");
        self.add(&name, clause, standing, changes.collect());
    }

    fn has(&self, event: RestartEvent) -> bool {
        let records = [self.record].into_iter().chain(self.record.clusters.iter().map(|it| &it.record));
        records.flat_map(|it| &it.timeline.events).any(|it| it.kind == event.kind())
    }

    /// A suspect without its event stays, because a long timeline is cut short.
    fn standing(&self, event: RestartEvent, with_event: Standing) -> Standing {
        if self.has(event) { with_event } else { Standing::Present }
    }

    fn add(&mut self, name: &str, clause: String, standing: Standing, changes: Vec<Change>) {
        self.suspects.push(Suspect::setting(name, clause, standing, changes));
    }
}

/// Raises a limit beyond the time that is `needed`, and then far beyond.
fn longer(key: &str, limit: Span, needed: Span, price: &'static str) -> Vec<Change> {
    let enough = limit.max(needed) + MARGIN;
    [enough, enough.times(10)].map(|limit| Change::setting(key, format_span(limit)).costing(price)).to_vec()
}
