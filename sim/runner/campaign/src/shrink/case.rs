//! The thing being shrunk: a scenario, a seed, and perhaps a part of a recorded session.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_faults::{Fault, FaultEntry, FaultPlan, Target};
use trial_node::{Span, Time};
use trial_reports::RunRecord;
use trial_runner::session::InputRef;
use trial_runner::spec::{AlertSpec, ScenarioSource};
use trial_runner::{ReadScenario, RunSpec, built_in};
use trial_scenarios::{RemovedFaults, Scenario, ScenarioError};
use trial_sorted::SortedSet;
use trial_text::format::counted;
use trial_text::quantity::{format_span, parse_span};

use crate::RealJob;
use crate::command::absolute;
use crate::job::{Excerpt, Job, TopicShape};
use trial_scenarios::write::{pin_variant, render, tables, tables_mut};

/// The most copies that one candidate leaves, before the last faults that it shares.
const FORKS_MAX: usize = 3;

/// Everything that determines a run, in a form that is easy to edit.
#[derive(Clone, Debug)]
pub struct Case {
    /// The scenario, except for the fields below.
    pub(super) file: Table,
    pub(super) faults: Vec<FaultEntry>,
    pub(super) duration: Span,
    pub(super) warmup: Span,
    pub(super) seed: u64,
    pub(super) session: Option<CaseSession>,
    alerts: AlertSpec,
    pub(super) real: Option<RealJob>,
}

/// The part of a recorded session that a case keeps.
#[derive(Clone, Debug, Hash)]
pub(super) struct CaseSession {
    file: PathBuf,
    /// The name that the session gives its scenario.
    scenario_file: String,
    pub(super) inputs: Vec<InputRef>,
}

/// The measures that shrinking reduces, the most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct CaseSize {
    /// True if a nemesis still draws the faults, which `faults` then does not count.
    #[serde(default)]
    pub random_faults: bool,
    /// Injections of faults.
    pub faults: u64,
    /// Partitions of the scenario's topics.
    pub partitions: u64,
    /// The scenario's topics.
    pub topics: u64,
    /// The scenario's clients.
    pub clients: u64,
    /// Brokers.
    pub brokers: u64,
    /// Recorded inputs.
    pub inputs: u64,
    /// The scenario's `duration`.
    pub duration_ns: u64,
}

impl Case {
    /// Describes the run of `spec`, whose scenario is `scenario`. `inputs` are those of its session, if it has one.
    pub fn of_spec(spec: &RunSpec, scenario: &Scenario, inputs: Vec<InputRef>) -> Case {
        let scenario_file = spec.source.file_name();
        let session = spec.session.clone().map(|file| CaseSession { file, scenario_file, inputs });
        Case { session, ..Case::new(scenario, spec.seed, &spec.alerts.located(&absolute)) }
    }

    /// Describes a run of `scenario` in its selected variant.
    pub(crate) fn new(scenario: &Scenario, seed: u64, alerts: &AlertSpec) -> Case {
        let mut file = scenario.file();
        file.remove("fault");
        pin_variant(&mut file, scenario.variant());

        Case {
            file,
            faults: scenario.plan().entries,
            duration: scenario.duration,
            warmup: scenario.warmup,
            seed,
            session: None,
            alerts: alerts.clone(),
            real: None,
        }
    }

    /// Puts it on real brokers, or into the simulator.
    #[must_use]
    pub fn on(self, real: Option<RealJob>) -> Case {
        Case { real, ..self }
    }

    /// The scenario as a file.
    pub(crate) fn text(&self) -> String {
        let mut file = self.file.clone();
        file.insert("duration".to_owned(), format_span(self.duration).into());
        render(&file, &FaultPlan { entries: self.faults.clone() })
    }

    pub(super) fn scenario(&self) -> Result<Scenario, ScenarioError> {
        match self.session {
            Some(_) => Scenario::recorded(super::SCENARIO, &self.text()),
            None => Scenario::from_toml(super::SCENARIO, &self.text()),
        }
    }

    /// Describes the run. The text lists only the selected variant.
    pub(super) fn spec(&self) -> RunSpec {
        let source = match &self.session {
            Some(session) => ScenarioSource::Stored {
                path: session.scenario_file.clone(),
                text: self.text(),
                removed_faults: RemovedFaults::default(),
            },
            None => ScenarioSource::generated(self.text()),
        };
        // Evaluating rules is slow, so it is done only if the verdict depends on them.
        let expects_alerts =
            tables(&self.file, "expect").flat_map(Table::keys).any(|key| key.starts_with("alerts"));

        RunSpec {
            alerts: if expects_alerts { self.alerts.clone() } else { AlertSpec::default() },
            session: self.session.as_ref().map(|session| session.file.clone()),
            ..RunSpec::new(source, self.seed)
        }
    }

    pub(super) fn job(&self) -> Job {
        let excerpt = Excerpt { inputs: self.inputs().to_vec(), record_to: None };
        Job {
            excerpt,
            explain: true,
            real: self.real.clone(),
            forks: Some(Vec::new()),
            ..Job::new(self.spec())
        }
    }

    /// Lists the times at which other candidates that are made from `base` may leave this one.
    pub(super) fn forks_beside(&self, base: &Case) -> Vec<Time> {
        if (&self.file, self.duration, self.seed) != (&base.file, base.duration, base.seed) {
            return Vec::new();
        }

        // Whatever follows the first difference is this candidate's alone.
        let changed = base.faults.iter().filter(|entry| !self.faults.contains(entry));
        let last = changed.map(|entry| entry.at).min();
        let shared = base.faults.iter().map(|entry| entry.at).filter(|at| Some(*at) <= last);
        let times = Vec::from_iter(SortedSet::from_iter(shared.map(|at| Time::ZERO + at)));
        times[times.len().saturating_sub(FORKS_MAX)..].to_vec()
    }

    pub(super) fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (self.text(), self.seed, &self.session).hash(&mut hasher);
        hasher.finish()
    }

    pub(super) fn size(&self) -> Result<CaseSize, ScenarioError> {
        let scenario = self.scenario()?;
        let topics = || scenario.each_cluster().flat_map(|cluster| &cluster.topics);
        let workloads = scenario.each_cluster().flat_map(|cluster| &cluster.workloads);
        Ok(CaseSize {
            random_faults: scenario.nemesis.is_some(),
            faults: self.faults.iter().map(|fault| fault.repeats.map_or(1, |r| u64::from(r.times))).sum(),
            partitions: topics().map(|topic| u64::from(topic.get_ref().partitions)).sum(),
            topics: topics().count() as u64,
            clients: workloads.map(|workload| u64::from(workload.get_ref().clients())).sum(),
            brokers: scenario.each_cluster().map(|it| u64::from(it.cluster.nodes)).sum(),
            inputs: self.inputs().len() as u64,
            duration_ns: self.duration.0,
        })
    }

    /// Counts the disk faults after which their host is not restarted. A log directory stays offline until it is.
    pub(super) fn unrepaired_disks(&self) -> usize {
        let is_repaired = |disk: &FaultEntry, host: &Target| {
            self.faults.iter().any(|other| match &other.fault {
                Fault::Kill(on) | Fault::PowerOff(on) | Fault::Restart(on) => {
                    end_of(other) >= end_of(disk)
                        && (on == host || matches!(on, Target::Many(hosts) if hosts.contains(host)))
                }
                _ => false,
            })
        };
        let is_unrepaired =
            |it: &&FaultEntry| matches!(&it.fault, Fault::Disk { on, .. } if !is_repaired(it, on));
        self.faults.iter().filter(is_unrepaired).count()
    }

    pub(super) fn inputs(&self) -> &[InputRef] {
        self.session.as_ref().map_or(&[], |session| &session.inputs)
    }

    pub(super) fn retain_inputs(&mut self, keep: impl Fn(&InputRef) -> bool) {
        if let Some(session) = &mut self.session {
            session.inputs.retain(keep);
        }
    }

    pub(super) fn brokers(&self) -> i64 {
        tables(&self.file, "cluster").find_map(|cluster| cluster.get("nodes")?.as_integer()).unwrap_or(1)
    }

    /// Writes out the faults that a nemesis drew or an operator injected in the run of `record`, if any.
    pub(super) fn with_faults_of(&self, record: &RunRecord) -> Option<Case> {
        if let Some(drawn) = &record.drawn_scenario {
            return Some(
                Case::new(&Scenario::from_toml(super::SCENARIO, drawn).ok()?, self.seed, &self.alerts)
                    .on(self.real.clone()),
            );
        }

        let end = Span::from_secs(self.inputs().last()?.at.0 / Span::from_secs(1).0 + 1);
        let mut case = Case { duration: self.duration.max(end), faults: Vec::new(), ..self.clone() };
        let text = format!("{}\n{}", case.text(), record.fault_plan);
        case.faults = Scenario::recorded(super::SCENARIO, &text).ok()?.plan().entries;
        case.retain_inputs(|input| input.connection.is_some());
        Some(case)
    }

    /// Replaces a session's clients with one of Trial's producers for each of its topics.
    pub(super) fn with_stand_ins(&self, topics: &[TopicShape]) -> Case {
        let mut case = Case { session: None, ..self.clone() };
        for TopicShape { name, replicas } in topics {
            let name = Value::from(name.as_str());
            if !tables(&self.file, "topic").any(|topic| topic.get("name") == Some(&name)) {
                let hosts = |ids: &Vec<i32>| ids.iter().map(|id| format!("broker-{id}")).collect::<Vec<_>>();
                let topic = [
                    ("name", name.clone()),
                    ("partitions", (replicas.len() as i64).into()),
                    ("replication_factor", (replicas.first().map_or(0, Vec::len) as i64).into()),
                    ("assignments", replicas.iter().map(hosts).collect::<Vec<_>>().into()),
                ];
                case.append("topic", &topic);
            }
            case.append("workload", &[("kind", "produce".into()), ("topic", name), ("rate", "20/s".into())]);
        }
        case.rename_hosts(&|host| (host == trial_scenarios::OUTSIDE).then(|| "produce-0".to_owned()));
        case
    }

    fn append(&mut self, list: &str, entry: &[(&str, Value)]) {
        if let Value::Array(entries) = self.file.entry(list).or_insert(Value::Array(Vec::new())) {
            let entry = entry.iter().map(|(key, value)| ((*key).to_owned(), value.clone()));
            entries.push(Value::Table(entry.collect()));
        }
    }

    /// Aims the faults at other hosts.
    pub(super) fn rename_hosts(&mut self, rename: &dyn Fn(&str) -> Option<String>) {
        self.retarget(&|target| match target {
            Target::Host(name) => rename(name).map(Target::Host),
            _ => None,
        });
        for client in self.faults.iter_mut().filter_map(|entry| entry.when.as_mut()?.client.as_mut()) {
            if let Some(renamed) = rename(client) {
                *client = renamed;
            }
        }
    }

    /// Replaces the targets for which `change` returns one, also inside lists.
    pub(super) fn retarget(&mut self, change: &dyn Fn(&Target) -> Option<Target>) {
        let one = |target: &Target| change(target).unwrap_or_else(|| target.clone());
        for entry in &mut self.faults {
            map_targets(entry, &|target| match target {
                Target::Many(targets) => Target::Many(targets.iter().map(one).collect()),
                target => one(target),
            });
        }
    }

    /// Lists the times at which something starts or ends, from the end of the warmup on.
    pub(super) fn moments(&self) -> Vec<Span> {
        let faults = self.faults.iter().flat_map(|fault| [fault.at, end_of(fault)]);
        let steps = timed_lists().into_iter().flat_map(|list| tables(&self.file, list)).filter_map(step_time);
        let moments: trial_sorted::SortedSet<Span> =
            faults.chain(steps).chain([self.warmup, self.duration]).collect();
        moments.range(self.warmup..).copied().collect()
    }

    /// Takes `length` out of the run just before `until`. Everything later moves up.
    pub(super) fn cut(&mut self, until: Span, length: Span) {
        let moved = |at: Span| if at >= until { at - length } else { at.min(until - length) };
        for fault in &mut self.faults {
            fault.lasts = fault.lasts.map(|lasts| moved(fault.at + lasts) - moved(fault.at));
            fault.at = moved(fault.at);
        }
        for list in timed_lists() {
            for step in tables_mut(&mut self.file, list) {
                step.extend(step_time(step).map(|at| ("at".to_owned(), format_span(moved(at)).into())));
            }
        }
        for input in self.session.iter_mut().flat_map(|session| &mut session.inputs) {
            input.at.0 = moved(Span(input.at.0)).0;
        }
        self.duration = moved(self.duration);
    }

    /// Ends the load at `end`, and drops whatever would start later.
    pub(super) fn end_at(&mut self, end: Span) {
        self.duration = end;
        self.faults.retain(|fault| fault.at < end);
        self.retain_inputs(|input| input.at.0 < end.0);
        if let Some(Value::Array(steps)) = self.file.get_mut("admin") {
            steps.retain(|step| step.as_table().and_then(step_time) < Some(end));
        }
    }
}

/// The time at which a fault heals, or its start if it does not.
pub(super) fn end_of(fault: &FaultEntry) -> Span {
    fault.at + fault.lasts.unwrap_or(Span::ZERO)
}

pub(super) fn map_targets(entry: &mut FaultEntry, change: &dyn Fn(&Target) -> Target) {
    let Ok(fault) = entry.fault.map(|target| Ok::<_, std::convert::Infallible>(change(target)));
    entry.fault = fault;
}

/// Names the lists whose entries may have an `at`.
fn timed_lists() -> Vec<&'static str> {
    built_in::services().manifests().map(|service| service.table).chain(["admin"]).collect()
}

fn step_time(step: &Table) -> Option<Span> {
    parse_span(step.get("at")?.as_str()?).ok()
}

impl CaseSize {
    /// Returns true if the case is short enough to read aloud, so that no costly search for a smaller one pays.
    pub(crate) fn is_small(self) -> bool {
        !self.random_faults && self.faults <= 2 && self.partitions <= 2
    }
}

impl fmt::Display for CaseSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.random_faults {
            true => f.write_str("random faults, ")?,
            false => write!(f, "{}, ", counted(self.faults, "fault"))?,
        }
        let counts = [
            (self.brokers, "broker"),
            (self.topics, "topic"),
            (self.partitions, "partition"),
            (self.clients, "client"),
            (self.inputs, "recorded input"),
        ];
        for (count, noun) in counts.into_iter().filter(|(count, _)| *count > 0) {
            write!(f, "{}, ", counted(count, noun))?;
        }
        f.write_str(&trial_text::format::span(self.duration_ns))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn case(more: &str) -> Case {
        let topic = "topic = [{ name = 'a', partitions = 1, replication_factor = 3 }]";
        let text = format!("duration = '20s'\ncluster.nodes = 3\n{topic}\n{more}");
        Case::new(&Scenario::from_toml("case", &text).unwrap(), 1, &AlertSpec::default())
    }

    #[test]
    fn a_case_with_a_nemesis_is_never_small() {
        let size = case("[nemesis]").size().unwrap();
        assert!(!size.is_small() && size > case("").size().unwrap());
        assert_eq!(size.to_string(), "random faults, 3 brokers, 1 topic, 1 partition, 20 s");
    }

    #[test]
    fn a_disk_is_repaired_by_a_later_restart_of_its_host() {
        let unrepaired = |crash: &str| {
            case(&format!(
                "fault = [{{ at = '8s', disk_full = {{ on = 'broker-1' }}, for = '2s' }}, {crash}]"
            ))
            .unrepaired_disks()
        };
        assert_eq!(unrepaired("{ at = '9s', kill = ['broker-1', 'broker-2'], for = '2s' }"), 0);
        assert_eq!(unrepaired("{ at = '9s', kill = 'broker-2', for = '2s' }"), 1);
        assert_eq!(unrepaired("{ at = '6s', kill = 'broker-1', for = '1s' }"), 1);
    }
}
