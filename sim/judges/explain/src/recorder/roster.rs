//! Records the hosts of a run, their settings, and the faults that strike them.

use crate::{Fact, FaultEffect, Host, HostIndex, Injection, ProcessState};
use trial_client::producer::ProducerConfig;
use trial_faults::{DiskFault, Fault, Links, RequestFault, ResolvedFault};
use trial_node::{Span, Time};
use trial_scenarios::{Scenario, Workload, properties};
use trial_sorted::SortedMap;
use trial_text::quantity::format_span;
use trial_world::{ClusterId, HostRow, HostTable, Role};

use super::{Detail, Recorder};

/// Kafka's default for `max.poll.interval.ms`.
const MAX_POLL_INTERVAL_MS: &str = "300000";

impl Recorder {
    /// Creates a recorder for the cluster of `scenario`, unless `detail` is off.
    pub fn new(
        detail: Detail,
        scenario: &Scenario,
        hosts: &HostTable,
        cluster: ClusterId,
    ) -> Option<Box<Recorder>> {
        let mut recorder = (detail != Detail::Off).then(Box::<Recorder>::default)?;
        recorder.nodes =
            hosts.servers(cluster).map(|(host, server)| (server.node, HostIndex(host.0))).collect();

        let roster = &mut recorder.recording.roster;
        roster.sampled = detail == Detail::Samples;
        roster.settings = scenario.values_in(&["machine", "network"]);
        roster.settings.extend(scenario.settle.map(|settle| ("settle".to_owned(), format_span(settle))));
        let variant = scenario.variant().settings().into_iter();
        roster.variant = variant.map(|(name, value)| (name.to_owned(), value)).collect();
        roster.load_end = Time::ZERO + scenario.duration;

        for (_, row) in hosts.all() {
            let mut host = Host { name: row.name.clone(), ..Host::default() };
            match row.role {
                _ if row.cluster != cluster => {}
                Role::Server(server) => {
                    host.is_server = true;
                    host.is_voter = server.is_voter;
                }
                Role::Workload(index) => {
                    let workload = scenario.workloads[index].get_ref();
                    host.group = workload.consumer().and_then(|role| role.group).map(str::to_owned);
                    host.settings = settings(workload, scenario.behavior().kafka());
                    host.start = workload.lifetime().start.map(|start| Time::ZERO + start);
                    host.stop = workload.lifetime().stop.map(|stop| Time::ZERO + stop);
                    host.is_probe = matches!(workload, Workload::Probe(_));
                }
                Role::Operator | Role::Service(_) | Role::Auditor | Role::Outside | Role::App(_) => {}
            }
            roster.hosts.push(host);
        }
        Some(recorder)
    }

    /// Registers a client that joins mid-run.
    pub fn add_host(&mut self, row: &HostRow) {
        let hosts = &mut self.recording.roster.hosts;
        let host = HostIndex(hosts.len() as u32);
        let is_outside = matches!(row.role, Role::Outside | Role::App(_));
        hosts.push(Host { name: row.name.clone(), is_outside, ..Host::default() });

        // Such a host is up from the start, so the engine never reports that it has started.
        if matches!(row.role, Role::App(_)) {
            self.push(self.now, host, Fact::Process(ProcessState::Started));
        }
    }

    pub(super) fn find_host(&self, name: &str) -> Option<u32> {
        self.recording.roster.hosts.iter().position(|host| host.name == name).map(|index| index as u32)
    }

    /// Records a fault that has just taken effect. `span` is its index on the timeline.
    pub fn injected(&mut self, at: Time, number: usize, span: usize, fault: &ResolvedFault) {
        self.add_injection(at, Some(number), span, fault, fault.in_past_tense());
    }

    fn add_injection(
        &mut self,
        at: Time,
        number: Option<usize>,
        span: usize,
        fault: &ResolvedFault,
        mut what: String,
    ) {
        let mut hosts = Vec::new();
        let mut links = Vec::new();
        if let Fault::Partition(on) | Fault::LinkDelay { on, .. } | Fault::LinkBandwidth { on, .. } = fault {
            let directed = on.directed(self.recording.roster.hosts.len() as u32, |name| self.find_host(name));
            links.extend(directed.into_iter().map(|(from, to)| (HostIndex(from), HostIndex(to))));
            if matches!(on, Links::Between(_)) && fault.hosts().names().len() == 1 {
                what.push_str(", to no effect,");
            }
        } else if !fault.kind().is_of_addresses() {
            hosts.extend(fault.hosts().names().iter().filter_map(|name| self.find_host(name)).map(HostIndex));
        }
        self.push(at, HostIndex::NONE, Fact::Injected(self.recording.roster.faults.len()));
        self.recording.roster.faults.push(Injection {
            number,
            span,
            from: at,
            to: None,
            what,
            kind: fault.kind(),
            effect: effect(fault),
            delay: delay(fault),
            erases: erases(fault),
            hosts,
            links,
        });
        if fault.is_instant() {
            self.healed(at, span);
        }
    }

    /// Records a stop by a roll or a probe, which acts like `fault`.
    pub fn intervened(&mut self, at: Time, span: usize, fault: &ResolvedFault, what: &str) {
        self.add_injection(at, None, span, fault, what.to_owned());
    }

    /// Records the end of a fault.
    pub fn healed(&mut self, at: Time, span: usize) {
        let faults = &mut self.recording.roster.faults;
        if let Ok(index) = faults.binary_search_by_key(&span, |fault| fault.span) {
            faults[index].to = Some(at);
            self.push(at, HostIndex::NONE, Fact::Healed(index));
        }
    }
}

/// The effective settings of a workload's clients.
fn settings(workload: &Workload, kafka: trial_node::KafkaVersion) -> SortedMap<String, String> {
    let mut settings =
        Vec::from_iter(workload.pipeline().map(|it| ("semantics", it.semantics.name().to_owned())));
    if let Some(Ok(config)) =
        workload.producer().map(|it| ProducerConfig::from_properties(&properties(it.config)))
    {
        settings.extend([
            ("acks", if config.acks < 0 { "all".to_owned() } else { config.acks.to_string() }),
            ("buffer.memory", config.buffer_memory.to_string()),
            ("max.block.ms", config.max_block.as_millis().to_string()),
            ("linger.ms", config.linger_in(kafka).as_millis().to_string()),
            ("delivery.timeout.ms", config.delivery_timeout.as_millis().to_string()),
            ("request.timeout.ms", config.network.request_timeout.as_millis().to_string()),
        ]);
    }
    if let Some(role) = workload.consumer() {
        let isolation = if role.reads_committed() { "read_committed" } else { "read_uncommitted" };
        let is_manual = workload.pipeline().is_some()
            || role
                .config
                .get("enable.auto.commit")
                .is_some_and(|value| value.text().eq_ignore_ascii_case("false"));
        let poll_interval = role.config.get("max.poll.interval.ms").map(|ms| ms.text().to_string());
        settings.extend([
            ("max.poll.interval.ms", poll_interval.unwrap_or_else(|| MAX_POLL_INTERVAL_MS.to_owned())),
            ("isolation.level", isolation.to_owned()),
            ("enable.auto.commit", (!is_manual).to_string()),
        ]);
    }
    if let Workload::Share(it) = workload {
        let failures = [("fail_percent", it.fail_percent), ("poison_percent", it.poison_percent)];
        let set = failures.into_iter().filter(|(_, percent)| *percent > 0);
        settings.extend(set.map(|(name, percent)| (name, percent.to_string())));
    }
    settings.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

fn erases(fault: &ResolvedFault) -> bool {
    matches!(fault, Fault::Disk { what: DiskFault::FileLost { file }, .. } if file == "*" || file.ends_with("log"))
}

fn delay(fault: &ResolvedFault) -> Option<Span> {
    match fault {
        Fault::LinkDelay { add, jitter, .. } => Some(*add + *jitter),
        Fault::Request { what: RequestFault::DelayResponse(delay), .. } => Some(*delay),
        _ => None,
    }
}

fn effect(fault: &ResolvedFault) -> FaultEffect {
    match fault {
        Fault::LinkDelay { .. }
        | Fault::LinkBandwidth { .. }
        | Fault::SlowDisk { .. }
        | Fault::Request { what: RequestFault::DelayResponse(_), .. } => FaultEffect::Slows,
        Fault::Kill(_)
        | Fault::PowerOff(_)
        | Fault::Restart(_)
        | Fault::Pause(_)
        | Fault::Partition(_)
        | Fault::FsyncStall(_)
        | Fault::Request { .. } => FaultEffect::Stops,
        Fault::Disk { .. } => FaultEffect::Damages,
        Fault::ClockSkew { .. } | Fault::TransferLeadership(_) | Fault::Address(_) | Fault::Exec(_) => {
            FaultEffect::Disturbs
        }
    }
}
