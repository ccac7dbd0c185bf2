//! Manual control of a live run: inspects its state, and injects and heals faults.

use serde_json::{Map, Value, json};
use trial_faults::{Fault, FaultAction, FaultEntry, FaultPlan, Leadership};
use trial_node::view::BrokerView;
use trial_node::{Span, Time};
use trial_scenarios::{KnownNames, Mistake, NO_SLOW_DISK, culprit, explain, of_key, too_often};
use trial_sorted::SortedMap;
use trial_world::{ClusterId, Engine, HostId, HostState};

use crate::run::Run;

/// The number of recent violations shown with their evidence.
const VIOLATIONS_SHOWN: usize = 20;

impl Run {
    /// Injects a fault now and returns a JSON description of it. `text` is a `[[fault]]` entry in JSON,
    /// without `at`. `every` and `times` repeat the fault, as in a scenario. A fault with `when` is armed.
    ///
    /// # Errors
    /// The same validation errors as for a scenario file. An invalid fault leaves the run unchanged.
    pub fn inject_by_hand(&mut self, text: &str) -> Result<Value, String> {
        if self.scenario.removed_faults.take(self.plan.entries.len()) {
            return Ok(Value::Null);
        }
        let mut entry = fault(text)?;
        let kafka = self.scenario.behavior().kafka();
        if let Some(what) = entry.repeats.and_then(too_often).or_else(|| entry.error_missing_in(kafka)) {
            return Err(format!("fault: {what}"));
        }
        entry.at = Span(self.now().0);
        self.check_by_hand(&entry)?;

        let id = self.plan.entries.len();
        self.plan.entries.push(entry.clone());
        self.manual.insert(id);
        let schedule = FaultPlan { entries: vec![entry] }.schedule();
        let mut schedule = schedule.into_iter().map(|moment| trial_faults::Moment { entry: id, ..moment });
        let first = schedule.next().expect("a fault is injected at least once");
        for moment in schedule {
            // Insert after anything due at the same time, matching plan order.
            let place = self.moments.partition_point(|other| other.at <= moment.at);
            self.moments.insert(place, moment);
        }

        let span = self.spans.len();
        self.inject(first).map_err(|error| error.to_string())?;
        if self.aimed.contains_key(&id) {
            return Ok(self.aimed_state(id));
        }

        let span = &self.spans[span];
        let heals = (span.to_ns != Time::MAX.0).then_some(span.to_ns);
        let mut answer = json!({ "id": id, "what": span.what, "hosts": span.hosts, "since_ns": span.from_ns, "heals_ns": heals });

        // A blocked restart only warns: a stored session may have one, and its replay fails on a refused command.
        let warnings = self.obstacles_to_restart(id, &span.hosts);
        if !warnings.is_empty() {
            answer["warnings"] = warnings.into();
        }
        Ok(answer)
    }

    /// If fault `id` is a restart of `hosts`, names the other faults that keep one of them down.
    fn obstacles_to_restart(&self, id: usize, hosts: &[String]) -> Vec<String> {
        if !matches!(self.plan.entries[id].fault, Fault::Restart(_)) {
            return Vec::new();
        }

        let mut obstacles = Vec::new();
        let lasting = self.active.iter().filter(|active| self.spans[active.span].to_ns > self.now().0);
        for active in lasting.filter(|active| active.moment.entry != id) {
            let (Fault::Kill(on) | Fault::PowerOff(on) | Fault::Restart(on)) = &active.fault else {
                continue;
            };
            for host in on.names().iter().filter(|host| hosts.contains(host)) {
                obstacles
                    .push(format!("{host} stays down until fault {} ends or is healed", active.moment.entry));
            }
        }
        obstacles
    }

    /// Heals an active fault and cancels its repetitions, or disarms an aimed one. Returns the healed fault as JSON.
    ///
    /// # Errors
    /// If no active fault has this id.
    pub fn heal_by_hand(&mut self, id: u64) -> Result<Value, String> {
        let entry =
            self.scenario.removed_faults.index(usize::try_from(id).unwrap_or(usize::MAX).saturating_add(1));
        if entry.is_none() {
            return Ok(Value::Null);
        }
        let Some(index) = self.active.iter().position(|active| Some(active.moment.entry) == entry) else {
            // An aimed fault may end by itself at any time, so the caller cannot know that it is too late.
            if let Some(id) = entry.filter(|id| self.aimed.contains_key(id)) {
                return Ok(json!({ "healed": self.disarm_idle(|_, other| other == id) }));
            }
            let known: Vec<String> = self.active.iter().map(|a| a.moment.entry.to_string()).collect();
            return Err(match known.as_slice() {
                [] => format!("there is no fault {id}; no faults are active"),
                _ => format!("there is no fault {id}; active faults: {}", known.join(", ")),
            });
        };
        self.moments.retain(|moment| Some(moment.entry) != entry);
        // Update the plan so the run does not wait for cancelled repetitions.
        let of_entry = self.active.iter().filter(|active| Some(active.moment.entry) == entry);
        let injected = of_entry.map(|active| active.moment.repetition + 1).max();
        let repeats = &mut self.plan.entries[self.active[index].moment.entry].repeats;
        if let (Some(repeats), Some(injected)) = (repeats, injected) {
            repeats.times = injected;
        }
        let healed = self.heal_entry(index)?;
        Ok(json!({ "healed": [healed] }))
    }

    /// Heals all active faults, disarms the aimed ones, and returns them as JSON. Faults scheduled for later still occur.
    ///
    /// # Errors
    /// If the world fails to heal a fault, which would be a bug in Trial.
    pub fn heal_all_by_hand(&mut self) -> Result<Value, String> {
        let mut healed = self.disarm_idle(|_, _| true);
        while let Some(active) = self.active.first() {
            let (entry, repetition) = (active.moment.entry, active.moment.repetition);
            self.moments
                .retain(|m| (m.entry, m.repetition, m.what) != (entry, repetition, FaultAction::Heal));
            healed.push(self.heal_entry(0)?);
        }
        Ok(json!({ "healed": healed }))
    }

    /// Heals all manual faults and cancels their repetitions; the scenario's own faults continue. Returns the
    /// healed faults as JSON.
    ///
    /// # Errors
    /// If the world fails to heal a fault, which would be a bug in Trial.
    pub fn call_off_by_hand(&mut self) -> Result<Value, String> {
        self.note_faults_cut_short();
        let mut healed = self.disarm_idle(|run, id| run.manual.contains(&id));
        while let Some(index) = self.active.iter().position(|it| self.manual.contains(&it.moment.entry)) {
            healed.push(self.heal_entry(index)?);
        }
        // Update the plan so the run does not wait for cancelled repetitions.
        let now = self.now();
        for id in self.manual.iter().copied() {
            let entry = &mut self.plan.entries[id];
            let mut last = Time::ZERO + entry.at;
            if let Some(repeats) = &mut entry.repeats {
                let next = self.moments.iter().find(|m| (m.entry, m.what) == (id, FaultAction::Inject));
                repeats.times = next.map_or(repeats.times, |next| next.repetition);
                last += repeats.every.times(u64::from(repeats.times - 1));
            }
            entry.lasts = entry.lasts.map(|lasts| lasts.min(now.since(last)));
        }
        self.moments.retain(|moment| !self.manual.contains(&moment.entry));
        Ok(json!({ "healed": healed }))
    }

    /// The faults that are left out of this run, and the number of the others so far.
    pub fn removed_faults(&self) -> (&trial_scenarios::RemovedFaults, usize) {
        (&self.scenario.removed_faults, self.plan.entries.len())
    }

    /// Disarms the selected triggers that have no active fault. Returns those that were still waiting, as JSON.
    fn disarm_idle(&mut self, is_selected: impl Fn(&Run, usize) -> bool) -> Vec<Value> {
        let mut disarmed = Vec::new();
        for id in Vec::from_iter(self.aimed.keys().copied()) {
            if !is_selected(self, id) || self.active.iter().any(|active| active.moment.entry == id) {
                continue;
            }
            if self.aimed[&id].is_waiting {
                disarmed.push(json!({ "id": id, "what": self.plan.entries[id].to_string(), "lasted_ns": 0 }));
            }
            self.disarm(id);
        }
        disarmed
    }

    fn aimed_state(&self, id: usize) -> Value {
        let aimed = &self.aimed[&id];
        json!({
            "id": id,
            "what": self.plan.entries[id].to_string(),
            "armed": aimed.is_waiting,
            "fired": self.world.hits(id),
            "first_ns": aimed.fired.map(|at| at.0),
        })
    }

    /// Heals the active fault at `index` and records its actual duration in the plan.
    fn heal_entry(&mut self, index: usize) -> Result<Value, String> {
        let active = &self.active[index];
        let (id, what, since) = (active.moment.entry, active.fault.in_words(), active.moment.at);
        let lasted = self.now().since(since);
        self.heal_active(index).map_err(|error| error.to_string())?;
        let entry = &mut self.plan.entries[id];
        if entry.repeats.is_none() {
            entry.lasts = Some(lasted);
        }
        Ok(json!({ "id": id, "what": what, "lasted_ns": lasted.0 }))
    }

    /// Validates a fault against the current state of the cluster.
    fn check_by_hand(&self, entry: &FaultEntry) -> Result<(), String> {
        let fault = &entry.fault;
        let names = self.names(entry);
        if let Some(Mistake { what, .. }) = names.wrong_name(entry) {
            return Err(format!("fault: {what}"));
        }
        if matches!(fault, Fault::SlowDisk { .. }) && !self.scenario.machine.has_disk() {
            return Err(format!("fault: {NO_SLOW_DISK}"));
        }
        if matches!(fault, Fault::TransferLeadership(Leadership::Partition(_))) {
            let what = "request this with an admin client such as `kafka-leader-election.sh`";
            return Err(format!("fault: {fault}: {what}"));
        }
        if let Some(why) = self.world.refuses(&fault.untargeted()) {
            return Err(format!("fault: {fault}: {why}"));
        }
        if entry.when.is_some() {
            // Its roles are resolved when it fires.
            return Ok(());
        }
        let roles = self.cluster_of(entry);
        fault.resolve(&roles).map(drop).map_err(|error| format!("fault: {error}"))
    }

    /// Returns the names a fault may currently refer to.
    fn names(&self, entry: &FaultEntry) -> KnownNames {
        let cluster = self.cluster_of(entry);
        let written = cluster.watch.scenario.names();
        let mut names =
            KnownNames { topics: Default::default(), groups: None, transactional_ids: None, ..written };
        if let Some(broker) = cluster.newest() {
            broker.partitions(&mut |p| {
                let count = names.topics.entry(p.topic.as_str().to_owned()).or_insert(0);
                *count = (*count).max(p.id.partition as u32 + 1);
            });
        }
        names
    }

    /// Returns a JSON snapshot of the run: hosts, controller, partitions, active and scheduled faults,
    /// violations and external traffic.
    pub fn state(&self) -> Value {
        let hosts: Vec<Value> = self.watch.hosts.all().map(|(host, _)| self.host(host)).collect();

        let faults: Vec<Value> = self
            .active
            .iter()
            .map(|active| {
                let of_fault = |m: &&trial_faults::Moment| {
                    (m.entry, m.repetition, m.what)
                        == (active.moment.entry, active.moment.repetition, FaultAction::Heal)
                };
                let aimed_heal = self.aimed.get(&active.moment.entry).and_then(|aimed| aimed.heals);
                json!({
                    "id": active.moment.entry,
                    "what": active.fault.in_words(),
                    "hosts": active.fault.hosts().names(),
                    "since_ns": active.moment.at.0,
                    "heals_ns": self.moments.iter().find(of_fault).map(|m| m.at).or(aimed_heal).map(|at| at.0),
                })
            })
            .collect();
        let planned: Vec<Value> = self
            .moments
            .iter()
            .filter(|moment| moment.what == FaultAction::Inject)
            .map(|moment| {
                let what = self.plan.entries[moment.entry].to_string();
                json!({ "id": moment.entry, "what": what, "at_ns": moment.at.0 })
            })
            .collect();

        let counters = self.world.counters();
        let mut state = json!({
            "scenario": self.scenario.name,
            "variant": self.scenario.variant().to_string(),
            "seed": self.seed,
            "time_ns": self.now().0,
            "trace": { "events": counters.events, "hash": format!("{:032x}", self.world.hash()) },
            "hosts": hosts,
            "controller": self.controller(ClusterId::FIRST),
            "partitions": self.partitions(ClusterId::FIRST),
            "faults": faults,
            "planned": planned,
            "aimed": Vec::from_iter(self.aimed.keys().map(|id| self.aimed_state(*id))),
            "violations": self.violations_so_far(),
            "outside": self.outside_traffic(),
        });
        if self.scenario.has_several_clusters() {
            let clusters = self.watch.cluster_ids().map(|id| {
                let name = &self.watch.of(id).scenario.cluster.name;
                json!({ "name": name, "controller": self.controller(id), "partitions": self.partitions(id) })
            });
            state["clusters"] = clusters.collect();
        }
        state
    }

    fn controller(&self, cluster: ClusterId) -> Option<Value> {
        let (host, broker) = self.cluster(cluster).quorum_leader()?;
        Some(json!({ "host": self.world.name(host), "epoch": broker.quorum().epoch.0 }))
    }

    fn host(&self, host: HostId) -> Value {
        let state = match self.world.state(host) {
            HostState::Running => "running",
            HostState::Paused => "paused",
            HostState::Down => "down",
            HostState::Off => "off",
        };
        let mut about = Map::from_iter([
            ("name".to_owned(), json!(self.world.name(host))),
            ("state".to_owned(), json!(state)),
        ]);
        if let Some(server) = self.watch.hosts[host].server().filter(|server| server.is_broker) {
            about.insert("broker_id".to_owned(), json!(server.node.0));
        }
        if let Some((at, why)) = self.watch.halted.get(&host) {
            about.insert("why".to_owned(), json!(why));
            about.insert("since_ns".to_owned(), json!(at.0));
        }
        Value::Object(about)
    }

    /// Describes every non-internal partition, using the newest metadata and the leader's log.
    fn partitions(&self, cluster: ClusterId) -> Vec<Value> {
        let ends = self.cluster(cluster).log_ends();
        let mut partitions = Vec::new();
        if let Some(broker) = self.cluster(cluster).newest() {
            broker.partitions(&mut |p| {
                if trial_coordinator::is_of_brokers(p.topic.as_str()) {
                    return;
                }
                let tp = trial_node::TopicPartition { topic: p.topic.clone(), partition: p.id.partition };
                let ids = |nodes: &[trial_node::NodeId]| nodes.iter().map(|n| n.0).collect::<Vec<_>>();
                let end = ends.get(&tp);
                partitions.push(json!({
                    "topic": p.topic.as_str(),
                    "partition": p.id.partition,
                    "leader": (p.leader != trial_node::NodeId::NONE).then_some(p.leader.0),
                    "leader_epoch": p.leader_epoch.0,
                    "replicas": ids(p.replicas),
                    "isr": ids(p.isr),
                    "high_watermark": end.map(|end| end.high_watermark.0),
                    "log_end_offset": end.map(|end| end.log_end_offset.0),
                }));
            });
        }
        partitions
    }

    fn violations_so_far(&self) -> Value {
        let mut counts = SortedMap::new();
        let mut violations = Vec::new();
        for checkers in self.watch.clusters.iter().map(|cluster| &cluster.checkers) {
            checkers.counts().iter().for_each(|(name, count)| *counts.entry(*name).or_insert(0) += count);
            violations.extend(checkers.violations());
        }

        let latest = violations.iter().rev().take(VIOLATIONS_SHOWN).map(|violation| {
            json!({ "property": violation.property.name(), "at_ns": violation.at.0, "evidence": violation.evidence })
        });
        json!({ "counts": counts, "latest": latest.collect::<Vec<_>>() })
    }
}

/// Parses a fault that has no `at` field.
fn fault(text: &str) -> Result<FaultEntry, String> {
    let table: Map<String, Value> = serde_json::from_str(text).map_err(|error| {
        format!("fault: {error}; expected JSON such as {{\"kill\": \"broker-1\", \"for\": \"10s\"}}")
    })?;
    if table.contains_key("at") {
        return Err("fault: at: manual faults start immediately; remove this field".to_owned());
    }
    let read = |mut table: Map<String, Value>| {
        table.insert("at".to_owned(), json!("0s"));
        // Remove `at` from the valid fields that serde lists after an unknown one.
        serde_json::from_value::<FaultEntry>(Value::Object(table))
            .map_err(|e| e.to_string().replace("`at`, ", ""))
    };
    read(table.clone()).map_err(|error| {
        let key = culprit(table.keys(), &error, |key| {
            let mut rest = table.clone();
            rest.remove(key);
            read(rest).err()
        });
        let key = key.filter(|_| !error.starts_with("unknown field"));
        format!("fault: {}", of_key(key, explain(&error)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ReadScenario, RunOptions};
    use trial_scenarios::{BARE, Scenario};

    fn served() -> Run {
        let scenario = Scenario::to_serve("serve.toml", BARE).expect("valid input");
        let options = RunOptions { outside: Some(0), ..RunOptions::default() };
        let mut run = Run::new(scenario, options).expect("the built-in corpus is valid");
        run.run_until(run.warm()).expect("the cluster forms");
        run
    }

    #[test]
    fn cancelled_repetitions_do_not_extend_the_run() {
        let mut run = served();
        let fault = r#"{"pause": "broker-1", "for": "1s", "every": "1h", "times": 1000}"#;
        let id =
            run.inject_by_hand(fault).expect("the operation succeeds")["id"].as_u64().expect("it has one");
        assert!(run.planned() > Time::ZERO + Span::from_secs(999 * 3600));
        let other = run.heal_by_hand(99).expect_err("there is none");
        assert_eq!(other, format!("there is no fault 99; active faults: {id}"));
        run.heal_by_hand(id).expect("the fault is active");
        assert!(run.planned() < Time::ZERO + Span::from_secs(3600));
    }

    #[test]
    fn manual_faults_end_with_the_session() {
        let mut run = served();
        let planned = run.planned();
        let ids = [
            r#"{"pause": "broker-1", "for": "24h"}"#,
            r#"{"kill": "broker-2"}"#,
            r#"{"pause": "broker-3", "for": "1s", "every": "10s", "times": 1000}"#,
        ]
        .map(|fault| run.inject_by_hand(fault).expect("the operation succeeds")["id"].clone());
        run.run_until(run.now() + Span::from_secs(15)).expect("the run continues");
        let healed = run.call_off_by_hand().expect("the operation succeeds");
        let lasted = Span::from_secs(15).0;
        assert_eq!(
            healed["healed"]
                .as_array()
                .expect("a list")
                .iter()
                .map(|h| (&h["id"], &h["lasted_ns"]))
                .collect::<Vec<_>>(),
            [(&ids[0], &json!(lasted)), (&ids[1], &json!(lasted))]
        );
        assert_eq!((run.moments.len(), run.planned()), (0, planned.max(run.now())));
        assert_eq!(run.call_off_by_hand(), Ok(json!({ "healed": [] })));
        let finished = run.finish(&mut |_| ()).expect("the run completes");
        assert_eq!(finished.record.violations, []);
    }

    #[test]
    fn a_broker_halted_by_its_disk_reports_why_and_can_be_restarted() {
        for start in [r#"{"restart": "broker-1"}"#, r#"{"kill": "broker-1", "for": "1s"}"#] {
            let mut run = served();
            let fault =
                run.inject_by_hand(r#"{"disk_error": {"on": "broker-1"}}"#).expect("the operation succeeds");
            run.run_until(run.now() + Span::from_secs(15)).expect("the run continues");
            // The broker cannot start yet.
            run.inject_by_hand(start).expect("the operation succeeds");
            run.run_until(run.now() + Span::from_secs(5)).expect("the run continues");
            let down = &run.state()["hosts"][0];
            assert_eq!(down["state"], "down");
            let why = down["why"].as_str().expect("it says why");
            assert!(why.starts_with("cannot start: ") && why.contains("EIO"), "{why}");
            run.heal_by_hand(fault["id"].as_u64().expect("it has one")).expect("the fault is active");
            run.run_until(run.now() + Span::from_secs(5)).expect("the run continues");
            assert_eq!(run.state()["hosts"][0]["state"], "down", "nobody has started it");
            run.inject_by_hand(start).expect("the operation succeeds");
            run.run_until(run.now() + Span::from_secs(5)).expect("the run continues");
            let running = json!({ "name": "broker-1", "state": "running", "broker_id": 1 });
            assert_eq!(run.state()["hosts"][0], running);
        }
    }

    #[test]
    fn rejects_invalid_manual_faults() {
        let refused = |text| served().inject_by_hand(text).expect_err("invalid input");
        assert_eq!(
            refused(r#"{"pause": "broker-1", "for": 10}"#),
            "fault: for: expected a duration, such as \"250ms\", \"1.5s\" or \"2m\" (units: ns, us, ms, s, m, h); found 10"
        );
        assert_eq!(
            refused(r#"{"pauze": "broker-1"}"#),
            "fault: unknown field `pauze`; did you mean \"pause\"?"
        );
        assert_eq!(
            refused(r#"{"fsync_stall": "outside"}"#),
            "fault: \"outside\": only brokers, controllers, databases and queries have disks"
        );
        let exec = refused(r#"{"exec": "touch ran"}"#);
        assert!(exec.starts_with("fault: run `touch ran`: a command cannot reach a cluster"), "{exec}");
    }

    #[test]
    fn rejects_too_many_repetitions() {
        let fault = r#"{"pause": "broker-1", "for": "1s", "every": "1s", "times": 4000000000}"#;
        let refused = served().inject_by_hand(fault).expect_err("too many repetitions");
        assert_eq!(refused, "fault: times = 4000000000: must be from 1 to 1000000");
    }

    #[test]
    fn a_restart_names_the_fault_that_keeps_its_host_down() {
        for kind in ["kill", "power_off", "restart"] {
            let mut run = served();
            run.inject_by_hand(r#"{"restart": "broker-1"}"#).unwrap();
            let mut inject = |fault: Value| {
                let answer = run.inject_by_hand(&fault.to_string()).unwrap();
                run.run_until(run.now() + Span::from_secs(10)).unwrap();
                answer
            };

            assert_eq!(inject(json!({ "restart": "broker-1" })).get("warnings"), None);
            let id = inject(json!({ kind: "broker-1", "for": "1h" }))["id"].clone();
            let warning = format!("broker-1 stays down until fault {id} ends or is healed");
            assert_eq!(inject(json!({ "restart": "broker-1" }))["warnings"], json!([warning]));
            assert_eq!(inject(json!({ "restart": "broker-2" })).get("warnings"), None);

            assert_ne!(run.state()["hosts"][0]["state"], "running", "{kind}");
            run.heal_by_hand(id.as_u64().unwrap()).unwrap();
            assert_eq!(run.state()["hosts"][0]["state"], "running", "{kind}");
        }
    }
}
