//! Finds the parts of a scenario that cannot be carried over to real brokers.

use trial_broker::BrokerConfig;
use trial_checkers::Insight;
use trial_disk::DiskFault;
use trial_faults::{AddressFault, Commands, Fault, FaultEntry, Leadership, Target};
use trial_metadata::config::{ConfigDef, broker_configs};
use trial_node::KafkaFault;
use trial_scenarios::plan::{broker_properties, workload_host_names};
use trial_scenarios::{Machine, Scenario};
use trial_text::format::listed;
use trial_workloads::Workload;

/// True on the platforms for which `trial-process` builds the library that controls a broker's disk and clock.
pub const CAN_PRELOAD: bool =
    cfg!(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")));

/// The faults of Kafka that are in its Java client. Trial's clients have them, with any broker.
pub const CLIENT_FAULTS: [KafkaFault; 7] = [
    KafkaFault::BackgroundRevocation,
    KafkaFault::FencedCommit,
    KafkaFault::FirstBatchOvertaken,
    KafkaFault::RecreatedTopic,
    KafkaFault::SilentCoordinator,
    KafkaFault::SixthBatch,
    KafkaFault::ZombieRejoins,
];

/// The brokers that a scenario is to run on, and how strictly.
#[derive(Clone, Copy, Debug)]
pub struct Fitting {
    /// The part of the brokers that Trial can see.
    pub insight: Insight,
    /// Takes out what it can in place of refusing it. This is for parts that were drawn at random.
    pub may_trim: bool,
}

/// All parts of a scenario that cannot be carried over.
#[derive(Debug, thiserror::Error)]
#[error("this scenario cannot run on real brokers:\n  {}", .0.join("\n  "))]
pub struct Unfit(pub Vec<String>);

/// Returns the part of such brokers that Trial can see.
pub fn insight(is_kafka: bool, has_real_clock: bool) -> Insight {
    match is_kafka {
        false => Insight::Answers,
        true if has_real_clock || !CAN_PRELOAD => Insight::Segments,
        true => Insight::Steps,
    }
}

/// Makes a scenario fit for real brokers. Returns the parts that were taken out, each with the reason.
///
/// # Errors
/// [`Unfit`].
pub fn fit(scenario: &mut Scenario, fitting: Fitting) -> Result<Vec<String>, Unfit> {
    let mut clusters = scenario.split();
    // Each cluster has all faults.
    let once = |all: Vec<String>| {
        Vec::from_iter(
            all.iter().enumerate().filter(|(at, it)| !all[..*at].contains(it)).map(|(_, it)| it.clone()),
        )
    };
    let mut refused = once(clusters.iter().flat_map(|it| obstacles(it, fitting)).collect());
    let mut trimmed = once(clusters.iter_mut().flat_map(|it| trim(it, fitting)).collect());
    *scenario = Scenario::reunited(clusters);

    if !fitting.may_trim {
        refused.append(&mut trimmed);
    }
    if refused.is_empty() { Ok(trimmed) } else { Err(Unfit(refused)) }
}

/// Returns true for a broker config that the simulator obeys. Any other could name a class, a file or a host, and the
/// scenario may be a stranger's.
pub fn is_passed_on(name: &str) -> bool {
    ConfigDef::find(broker_configs(), name).is_ok() && !name.starts_with("sasl.")
}

fn obstacles(scenario: &Scenario, fitting: Fitting) -> Vec<String> {
    let cluster = &scenario.cluster;
    let mut originals = scenario.services.iter().flat_map(|service| service.deployment.originals(scenario));
    let has_programs = originals.any(|programs| !programs.is_empty());

    let all = [
        (
            (scenario.has_several_clusters() || has_programs) && fitting.insight < Insight::Steps,
            "several [[cluster]] tables, or Connect: they need Apache Kafka on Linux, without --real-clock",
        ),
        (
            !cluster.node_config.is_empty(),
            "cluster.node_config: Trial gives all real brokers the same configs",
        ),
        (cluster.recovery.is_some(), "cluster.recovery: real brokers take their own time to load their logs"),
        (
            cluster.supervisor.is_some_and(|it| it.start_limit().is_some()),
            "the probes of cluster.supervisor: they need to look into a broker",
        ),
        (
            scenario.rolls().next().is_some(),
            "roll in [[admin]]: it needs to look into a broker; use restart faults",
        ),
        (cluster.bug.is_some(), "cluster.bug: a bug cannot be put back into a real broker"),
        (
            BrokerConfig::is_secured(&broker_properties(scenario)),
            "sasl.enabled.mechanisms or an authorizer: Trial starts real brokers without logins and ACLs",
        ),
        (
            scenario.worker_groups().next().is_some() && fitting.insight < Insight::Steps,
            "share groups: their checks need Apache Kafka on Linux, without --real-clock",
        ),
        (
            fitting.insight == Insight::Answers && cluster.controllers > 0,
            "cluster.controllers: a broker's file describes only one kind of node",
        ),
    ];
    let mut obstacles =
        Vec::from_iter(all.into_iter().filter(|(applies, _)| *applies).map(|(_, what)| what.to_owned()));

    let changed = scenario.admin_steps().flat_map(|step| step.broker_config.keys());
    obstacles.extend(changed.filter(|name| !is_passed_on(name)).map(|name| {
        format!("{name} in [[admin]]: real brokers get only the configs that the simulator supports")
    }));

    for service in &scenario.services {
        let why = service.deployment.originals(scenario).err();
        obstacles.extend(why.map(|why| format!("[{}]: {why}", service.manifest.table)));
    }
    obstacles
}

fn trim(scenario: &mut Scenario, fitting: Fitting) -> Vec<String> {
    let mut trimmed = Vec::new();
    for entry in std::mem::take(&mut scenario.faults) {
        match refusal(scenario, entry.get_ref(), fitting) {
            Some(why) => {
                let FaultEntry { at, fault, .. } = entry.get_ref();
                trimmed.push(format!("{} at {}: {why}", fault.kind().name(), at.in_words()));
            }
            None => scenario.faults.push(entry),
        }
    }
    if !scenario.machine.is_free() || scenario.machine.disk_size.is_some() {
        scenario.machine = Machine::default();
        trimmed.push("[machine]: real brokers run on this machine".to_owned());
    }
    let fixed = Vec::from_iter(
        scenario
            .cluster
            .fix_bugs
            .extract_if(.., |fault| !CLIENT_FAULTS.contains(fault))
            .map(|fault| fault.name().to_owned()),
    );
    if !fixed.is_empty() {
        trimmed.push(format!(
            "fixes of {}: Trial cannot change a real broker; remove --fix-bugs and cluster.fix_bugs",
            listed(&fixed, 3)
        ));
    }
    for workload in &mut scenario.workloads {
        if let Workload::Probe(probe) = workload.get_mut()
            && std::mem::take(&mut probe.clients.enabled)
        {
            trimmed.push("the workload of kind probe: its checks need to look into a broker".to_owned());
        }
    }
    trimmed
}

/// Clients stay simulated, so any fault of the simulator can strike them.
fn refusal(scenario: &Scenario, entry: &FaultEntry, fitting: Fitting) -> Option<&'static str> {
    let clients =
        Vec::from_iter(scenario.each_cluster().flat_map(workload_host_names).chain(scenario.app_hosts()));
    let mut may_hit_server = matches!(entry.fault, Fault::Exec(_) | Fault::Address(_));
    entry.fault.for_each_target(&mut |target| {
        may_hit_server |= match target {
            Target::Host(name) => !clients.contains(name),
            other => !matches!(other, Target::Sender | Target::AllClients),
        }
    });
    server_refusal(fitting.insight > Insight::Answers, scenario.cluster.servers(), &entry.fault.untargeted())
        .filter(|_| may_hit_server)
}

/// Returns the reason if a fault cannot strike a server. `is_kafka` stands for the software, so that nothing has
/// to be downloaded for the answer.
fn server_refusal(is_kafka: bool, servers: u32, fault: &Fault<()>) -> Option<&'static str> {
    match fault {
        Fault::Exec(_) => Some(Commands::REFUSED),
        Fault::Address(AddressFault::WrongListener(wrong)) if is_kafka && wrong.leads_to.is_none() => None,
        Fault::Address(_) => Some("only the simulator models names and addresses; run without --real"),
        Fault::SlowDisk { .. } => Some("it multiplies the times of a simulated disk; try fsync_stall"),
        Fault::Disk { what: DiskFault::MisdirectedWrite, .. } => {
            Some("Trial cannot misdirect a real write; try bit_rot")
        }
        Fault::TransferLeadership(Leadership::Quorum(_)) => {
            Some("Kafka has no request that makes a controller resign; try restart")
        }
        Fault::Disk { what: DiskFault::FileLost { .. } | DiskFault::BitRot { .. }, .. } => None,
        Fault::PowerOff(_) | Fault::Disk { .. } | Fault::FsyncStall(_) | Fault::ClockSkew { .. } => {
            (!is_kafka || !CAN_PRELOAD)
                .then_some("Trial controls the disk and the clock only of Apache Kafka on Linux; try kill")
        }
        Fault::Partition(_) | Fault::LinkDelay { .. } | Fault::LinkBandwidth { .. } => (!is_kafka
            && servers > 1)
            .then_some("Trial does not carry the traffic between these brokers; target a client instead"),
        Fault::Kill(_)
        | Fault::Restart(_)
        | Fault::Pause(_)
        | Fault::Request { .. }
        | Fault::TransferLeadership(Leadership::Partition(_)) => None,
    }
}
