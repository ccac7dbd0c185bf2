//! Adapts a scenario to a real cluster: prefixes its names and drops anything that needs the simulator.

use trial_faults::{Fault, FaultEntry, FaultPlan, Target};
use trial_metadata::config::{ConfigLink, MIN_SEGMENT_BYTES, TOPIC_CONFIGS};
use trial_node::Span;
use trial_node::config::{Value, properties};
use trial_remote_cluster::{ClusterInfo, TopicInfo, TopicSpec};
use trial_reports::ReservationKind::{ClusterSettings, FaultSkipped, NotJudged, SettingIgnored};
use trial_reports::{Reservation, ReservationKind};
use trial_runner::built_in;
use trial_scenarios::{CheckerSelection, Expect, Network, Scenario, Topic, plan};
use trial_sorted::SortedMap;
use trial_text::nearest;
use trial_text::quantity::format_span;
use trial_workloads::{Kind, Namespace, Workload};

/// Topic configs that disable retention and compaction, since deleted records would count as lost.
const RETAIN_ALL: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.bytes", "-1"), ("retention.ms", "-1")];
/// The maximum length of a topic name.
const NAME_MAX: usize = 249;
/// The only trace event that clients emit.
const CLIENT_ERROR: &str = "client-error";

/// A scenario adapted to a real cluster.
pub(crate) struct GuestPlan {
    /// The scenario with prefixed names and no brokers.
    pub scenario: Scenario,
    /// The `exec` faults and client faults.
    pub faults: FaultPlan,
    /// The topics to create.
    pub topics: Vec<TopicSpec>,
    /// The groups that read the topics.
    pub groups: Vec<Subscription>,
    /// The level of compatibility for their subjects, if the scenario has a registry.
    pub level: Option<&'static str>,
    /// Skipped parts of the scenario, with reasons.
    pub skipped: Skipped,
    /// Checkers skipped because they need broker internals.
    pub not_judged: Vec<String>,
    /// False if `expect.violations` only tolerates its violations.
    pub demands_harm: bool,
}

/// The parts of a scenario that a real cluster does not get.
#[derive(Debug, Default)]
pub(crate) struct Skipped {
    pub all: Vec<String>,
    /// Those without which a pass shows less. The others only describe the simulated cluster.
    pub reservations: Vec<Reservation>,
}

impl Skipped {
    fn add(&mut self, kind: Option<ReservationKind>, what: String) {
        self.reservations.extend(kind.map(|kind| kind.because(what.clone())));
        self.all.push(what);
    }
}

/// A group and the topic that it reads.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Subscription {
    pub group: String,
    pub topic: String,
}

impl GuestPlan {
    /// Adapts `scenario` to the cluster.
    ///
    /// # Errors
    /// A message explaining why the scenario cannot run there and how to fix it.
    pub fn new(
        mut scenario: Scenario,
        namespace: &Namespace,
        cluster: &ClusterInfo,
    ) -> Result<GuestPlan, String> {
        let mut skipped = skipped_settings(&scenario);
        let level = leave_out_registry(&mut scenario, &mut skipped)?;
        let existing = existing_topics(&scenario, namespace, cluster)?;
        switch_off_probe(&mut scenario, &mut skipped);

        let clients = plan::host_names(&scenario).split_off(scenario.cluster.servers() as usize);
        let mut faults = FaultPlan::default();
        for entry in scenario.faults.drain(..) {
            let entry = entry.into_inner();
            match skip_reason(&entry, &clients) {
                None => faults.entries.push(entry),
                Some(why) => {
                    skipped.add(
                        Some(FaultSkipped),
                        format!("fault at {}, {}: {why}", format_span(entry.at), entry.in_words()),
                    );
                }
            }
        }

        let not_judged = judge_by_clients(&mut scenario, &mut skipped)?;

        let mut topics = Vec::new();
        let defaults = topic_defaults(&scenario);
        for topic in scenario.topics.iter_mut().map(|topic| topic.get_mut()) {
            if let Some(found) = existing.get(&topic.name) {
                topic.partitions = found.partitions;
                topic.replication_factor = found.replicas;
                topic.config.clear();
            } else {
                topics.push(new_topic(topic, namespace, &defaults, cluster, &mut skipped)?);
            }
            topic.name = namespace.topic(&topic.name);
        }

        // Harm that a skipped fault or setting was to cause cannot be demanded of a healthy cluster. Nor can
        // harm that depends on the moment at which a client dies, since real time does not repeat.
        let has_command = faults.entries.iter().any(|entry| matches!(entry.fault, Fault::Exec(_)));
        let is_as_simulated = skipped.all.is_empty() && faults.entries.is_empty();
        let demands_harm = has_command || is_as_simulated;
        if !demands_harm {
            drop_expected_harm(&mut scenario.expect, &mut skipped);
        }

        let mut groups = Vec::new();
        for workload in scenario.workloads.iter_mut().map(|workload| workload.get_mut()) {
            workload.move_to(namespace);
            let workload: &dyn Kind = &**workload;
            if let Some(group) = workload.consumer().and_then(|consumer| consumer.group) {
                let topic =
                    workload.pipeline().map_or_else(|| workload.topics()[0], |pipeline| pipeline.from);
                groups.push(Subscription { group: group.to_owned(), topic: topic.to_owned() });
            }
        }
        for pipeline in &mut scenario.expect.pipelines {
            pipeline.group = namespace.id(&pipeline.group);
        }

        scenario.cluster.config.clear();
        scenario.cluster.nodes = 0;
        scenario.cluster.controllers = 0;
        scenario.cluster.fix_bugs.clear();
        scenario.expect.shows.clear();
        scenario.expect.lag_max = Default::default();
        scenario.expect.falls_behind.clear();
        scenario.nemesis = None;
        Ok(GuestPlan { scenario, faults, topics, groups, level, skipped, not_judged, demands_harm })
    }

    /// Makes the scenario describe the topics as they were created, so that the checkers expect of them no
    /// more than they promise. `notes` say what the cluster refused.
    pub fn adopt_topics(&mut self, notes: Vec<String>) {
        for topic in self.scenario.topics.iter_mut().map(|topic| topic.get_mut()) {
            let Some(created) = self.topics.iter().find(|created| created.name == topic.name) else {
                continue;
            };
            topic.replication_factor = created.replication_factor.unsigned_abs().into();
            topic.config.retain(|name, _| created.configs.contains_key(name));
        }
        for note in notes {
            self.skipped.add(Some(SettingIgnored), note);
        }
    }
}

/// Leaves only the judge of the scenario's registry, and returns its level. Any other service is refused.
fn leave_out_registry(
    scenario: &mut Scenario,
    skipped: &mut Skipped,
) -> Result<Option<&'static str>, String> {
    let mut level = None;
    for service in &mut scenario.services {
        let Some(registry) = service.deployment.real_registry() else {
            return Err(format!("[[{}]] {}", service.manifest.table, service.manifest.on_a_real_cluster));
        };

        service.deployment = registry.deployment;
        service.inventory = Default::default();
        for key in &registry.skipped {
            skipped.add(Some(SettingIgnored), format!("{key}: only applies to a simulated registry"));
        }
        level = Some(registry.level);
    }
    Ok(level)
}

/// A probe poses as a broker and a coordinator, which must never reach someone's cluster.
fn switch_off_probe(scenario: &mut Scenario, skipped: &mut Skipped) {
    for workload in &mut scenario.workloads {
        if let Workload::Probe(probe) = workload.get_mut()
            && std::mem::take(&mut probe.clients.enabled)
        {
            skipped.add(None, "the probe: it sends wrong requests on purpose".to_owned());
        }
    }
}

/// Stops demanding that something goes wrong. The violations and errors that were expected stay allowed.
fn drop_expected_harm(expect: &mut Expect, skipped: &mut Skipped) {
    let mut dropped = Vec::new();
    dropped.extend(expect.violations.iter().map(|name| format!("violations {name}")));
    dropped.extend(expect.reached.drain(..).map(|name| format!("reached {name}")));
    for (name, min) in &mut expect.failed_min {
        dropped.push(format!("failed_min {name}"));
        *min = 0;
    }
    for pipeline in &mut expect.pipelines {
        dropped.extend(pipeline.lost_min.take().map(|_| format!("lost_min of {}", pipeline.group)));
        dropped
            .extend(pipeline.duplicated_min.take().map(|_| format!("duplicated_min of {}", pipeline.group)));
    }

    let why = "without an exec fault, a healthy cluster need not show this";
    for what in dropped {
        skipped.add(Some(NotJudged), format!("expect.{what}: {why}"));
    }
}

/// Looks up the scenario topics that must already exist on the cluster.
fn existing_topics(
    scenario: &Scenario,
    namespace: &Namespace,
    cluster: &ClusterInfo,
) -> Result<SortedMap<String, TopicInfo>, String> {
    let mut existing = SortedMap::new();
    for name in &namespace.existing {
        let known = || scenario.topics.iter().map(|topic| topic.get_ref().name.as_str());
        let meant = |near: Option<&str>| near.map_or(String::new(), |near| format!("; did you mean {near}?"));
        if !known().any(|known| known == name) {
            return Err(format!(
                "topic {name}: the scenario has no such topic{}",
                meant(nearest(name, known()))
            ));
        }
        let there = || cluster.topics.iter().map(|topic| topic.name.as_str());
        let Some(found) = cluster.topics.iter().find(|topic| &topic.name == name) else {
            let near = meant(nearest(name, there()));
            return Err(format!(
                "topic {name}: the cluster has no such topic, or you are not authorized to see it{near}"
            ));
        };
        if found.leaderless > 0 {
            return Err(format!("topic {name}: {} of its partitions have no leader now", found.leaderless));
        }
        existing.insert(name.clone(), found.clone());
    }
    Ok(existing)
}

/// Returns an error message if retention or compaction could delete records before they are checked.
pub(crate) fn retention_risk(topic: &str, configs: &SortedMap<String, String>, run: Span) -> Option<String> {
    let number = |name: &str| configs.get(name)?.parse::<u64>().ok();
    let name = if configs.get("cleanup.policy").is_some_and(|policy| policy.contains("compact")) {
        "cleanup.policy"
    } else if number("retention.ms").is_some_and(|ms| Span::from_millis(ms) < run) {
        "retention.ms"
    } else if number("retention.bytes").is_some() {
        "retention.bytes"
    } else {
        return None;
    };
    Some(format!(
        "topic {topic}: its {name} is {}, so records may be deleted before they are checked; change it or use another topic",
        configs[name]
    ))
}

/// Lists the scenario settings that only apply to a simulated cluster.
fn skipped_settings(scenario: &Scenario) -> Skipped {
    let mut skipped = Skipped::default();
    let is_of_topics =
        |name: &str| TOPIC_CONFIGS.iter().any(|def| matches!(def.link, ConfigLink::Broker(of) if of == name));
    let config = scenario.cluster.config.keys().filter(|name| !is_of_topics(name));
    let config: Vec<&str> = config.map(String::as_str).collect();
    if !config.is_empty() {
        skipped.add(
            Some(ClusterSettings),
            format!("cluster.config {}: the real brokers' settings apply", config.join(", ")),
        );
    }

    let Network { latency, jitter, bandwidth, .. } = Network::default();
    let network = &scenario.network;
    for (is_there, kind, what) in [
        (!scenario.cluster.users.is_empty(), None, "cluster.users: credentials come from --command-config"),
        (
            scenario.enabled_workloads().any(|it| it.bootstrap().is_some()),
            Some(SettingIgnored),
            "workload.bootstrap: clients start from the addresses of --bootstrap",
        ),
        (
            network.dns_ttl.is_some() || scenario.enabled_workloads().any(|it| it.dns_ttl().is_some()),
            Some(SettingIgnored),
            "dns_ttl: this machine's resolver applies",
        ),
        (
            !scenario.cluster.node_config.is_empty(),
            Some(ClusterSettings),
            "cluster.node_config: the real brokers' settings apply",
        ),
        (scenario.cluster.recovery.is_some(), None, "cluster.recovery: only applies to a simulated cluster"),
        (
            scenario.cluster.supervisor.is_some_and(|it| it.start_limit().is_some()),
            None,
            "cluster.supervisor: its probes only apply to a simulated cluster",
        ),
        (!scenario.cluster.racks.is_empty(), None, "cluster.racks: the real brokers' settings apply"),
        (
            !scenario.cluster.features.is_empty(),
            Some(SettingIgnored),
            "cluster.features: the real cluster's feature levels apply",
        ),
        (
            !scenario.cluster.fix_bugs.is_empty(),
            None,
            "cluster.fix_bugs: only applies to a simulated cluster",
        ),
        (
            scenario.expect.leaderless_max.is_some(),
            Some(NotJudged),
            "expect.leaderless_max: only applies to a simulated cluster",
        ),
        (
            !scenario.expect.lag_max.is_empty(),
            Some(NotJudged),
            "expect.lag_max: needs a simulated cluster or --real",
        ),
        (
            !scenario.expect.shows.is_empty(),
            Some(NotJudged),
            "expect.shows: only applies to a simulated cluster",
        ),
        (scenario.nemesis.is_some(), Some(FaultSkipped), "nemesis: only applies to a simulated cluster"),
        (
            !scenario.share_group_configs().is_empty(),
            Some(NotJudged),
            "share groups: their checkers need the brokers' side; use `trial bench --queue` to measure one",
        ),
        (
            !scenario.acls.is_empty(),
            Some(SettingIgnored),
            "acl: a run only modifies its own topics and groups",
        ),
        (
            !scenario.admin.is_empty(),
            Some(FaultSkipped),
            "admin: a run only modifies its own topics and groups",
        ),
        (!scenario.observed.is_empty(), Some(NotJudged), "observed: needs the brokers' side; use --real"),
        (!scenario.symptoms.is_empty(), Some(NotJudged), "symptom: needs the brokers' side; use --real"),
        (
            scenario.machine.disk_size.is_some(),
            Some(SettingIgnored),
            "machine.disk_size: only applies to a simulated cluster",
        ),
        (!scenario.machine.is_free(), None, "machine: only applies to a simulated cluster"),
        (
            (network.latency, network.jitter, network.bandwidth) != (latency, jitter, bandwidth),
            None,
            "network: only applies to a simulated cluster",
        ),
    ] {
        if is_there {
            skipped.add(kind, what.to_owned());
        }
    }
    skipped
}

/// Returns the reason a fault cannot be injected on a real cluster, if any.
fn skip_reason(entry: &FaultEntry, clients: &[String]) -> Option<&'static str> {
    let mut of_clients = true;
    entry.fault.for_each_target(&mut |target| {
        of_clients &= match target {
            Target::AllClients => true,
            Target::Host(name) => clients.contains(name),
            _ => false,
        };
    });
    match entry.fault {
        _ if entry.when.is_some() => Some("only a simulated cluster can target a request"),
        Fault::Exec(_) => None,
        Fault::Kill(_)
        | Fault::PowerOff(_)
        | Fault::Restart(_)
        | Fault::Pause(_)
        | Fault::ClockSkew { .. }
            if of_clients =>
        {
            None
        }
        _ => Some("requires a simulated cluster; use an exec fault instead"),
    }
}

/// Drops checkers and expectations that need broker internals. Returns the dropped checkers.
fn judge_by_clients(scenario: &mut Scenario, skipped: &mut Skipped) -> Result<Vec<String>, String> {
    let wanted = match &scenario.expect.checkers {
        CheckerSelection::All => {
            built_in::services().properties().into_iter().map(|property| property.name().to_owned()).collect()
        }
        CheckerSelection::Named(names) => names.clone(),
    };
    let registry = scenario.services.iter().find_map(|service| service.deployment.real_registry());
    let is_judged = |name: &String| {
        let is_of_readers =
            |property| registry.as_ref().is_some_and(|registry| registry.property == property);
        built_in::services()
            .property_named(name)
            .is_some_and(|property| trial_checkers::is_client_side(property) || is_of_readers(property))
    };
    let (judged, not_judged): (Vec<String>, Vec<String>) = wanted.into_iter().partition(is_judged);
    if judged.is_empty() && !not_judged.is_empty() {
        return Err(format!(
            "expect.checkers: {} can only run on a simulated cluster; add a client-side checker such as \
             lost-write",
            not_judged.join(", ")
        ));
    }
    if matches!(scenario.expect.checkers, CheckerSelection::Named(_)) && !not_judged.is_empty() {
        let what = format!("expect.checkers {}: requires a simulated cluster", not_judged.join(", "));
        skipped.reservations.push(NotJudged.because(what));
    }

    scenario.expect.checkers = CheckerSelection::Named(judged);
    let expect = &mut scenario.expect;
    for (about, names, is_known) in [
        ("violations", &mut expect.violations, &is_judged as &dyn Fn(&String) -> bool),
        ("reached", &mut expect.reached, &|name: &String| name == CLIENT_ERROR),
    ] {
        let gone: Vec<String> = names.extract_if(.., |name| !is_known(name)).collect();
        if !gone.is_empty() {
            skipped.add(
                Some(NotJudged),
                format!("expect.{about} {}: requires a simulated cluster", gone.join(", ")),
            );
        }
    }
    Ok(not_judged)
}

/// Converts the scenario's broker-level defaults to topic configs.
fn topic_defaults(scenario: &Scenario) -> SortedMap<String, Value> {
    let of_brokers = |link: &ConfigLink| match link {
        ConfigLink::Broker(name) => scenario.cluster.config.get(*name).cloned(),
        _ => None,
    };
    TOPIC_CONFIGS.iter().filter_map(|def| Some((def.name.to_owned(), of_brokers(&def.link)?))).collect()
}

fn new_topic(
    topic: &mut Topic,
    namespace: &Namespace,
    defaults: &SortedMap<String, Value>,
    cluster: &ClusterInfo,
    skipped: &mut Skipped,
) -> Result<TopicSpec, String> {
    let name = namespace.topic(&topic.name);
    let brokers = cluster.brokers.len();
    if name.len() > NAME_MAX {
        return Err(format!(
            "topic {:?}: the name is too long with the prefix {}",
            topic.name, namespace.prefix
        ));
    }
    if topic.replication_factor as usize > brokers {
        return Err(format!(
            "topic {}: replication_factor = {}, but the cluster has {}; lower it, or use a larger cluster",
            topic.name,
            topic.replication_factor,
            trial_text::format::counted(brokers as u64, "broker")
        ));
    }

    if !topic.assignments.is_empty() {
        skipped.add(None, format!("topic {}: assignments: the cluster places the replicas", topic.name));
    }

    let mut config = defaults.clone();
    config.append(&mut topic.config);
    for (key, value) in RETAIN_ALL {
        let told = config.insert(key.to_owned(), Value::Text(value.to_owned()));
        if told.is_some_and(|told| told.text() != value) {
            let why = "records must be retained for the final audit";
            skipped.add(Some(SettingIgnored), format!("topic {}: {key}: {why}", topic.name));
        }
    }

    // Since 4.1, Kafka accepts small segments only under this name.
    let is_small = |size: &Value| size.text().parse().is_ok_and(|size: u32| size < MIN_SEGMENT_BYTES);
    if cluster.software.release >= Some("4.1")
        && config.get("segment.bytes").is_some_and(is_small)
        && let Some(size) = config.remove("segment.bytes")
    {
        config.entry("internal.segment.bytes".to_owned()).or_insert(size);
    }

    topic.config = config;
    Ok(TopicSpec {
        name,
        partitions: topic.partitions as i32,
        replication_factor: topic.replication_factor as i16,
        configs: properties(&topic.config),
    })
}

#[cfg(test)]
mod tests {
    use trial_node::Endpoint;
    use trial_remote_cluster::{BrokerInfo, Software};
    use trial_runner::ReadScenario;

    use super::*;

    fn cluster(brokers: i32, release: &'static str) -> ClusterInfo {
        let broker = |id| BrokerInfo { id, endpoint: Endpoint::new("kafka", 9092), rack: None };
        ClusterInfo {
            cluster_id: String::new(),
            software: Software { release: Some(release), or_newer: false, zookeeper: false },
            brokers: (1..=brokers).map(broker).collect(),
            topics: vec![],
        }
    }

    fn plan(scenario: &str, cluster: &ClusterInfo) -> Result<GuestPlan, String> {
        trial_parts::install();
        let scenario = Scenario::from_catalog(scenario).expect("it is in the catalog").expect("valid input");
        GuestPlan::new(
            scenario,
            &Namespace { prefix: "trial-1-".to_owned(), existing: Default::default() },
            cluster,
        )
    }

    #[test]
    fn a_probe_never_reaches_a_real_cluster() {
        let plan = plan("random-faults", &cluster(3, "4.1")).expect("it fits");
        assert!(!plan.scenario.has_probe());
        assert!(plan.skipped.all.iter().any(|part| part.starts_with("the probe")), "{:?}", plan.skipped);
    }

    #[test]
    fn simulator_only_features_are_skipped_with_a_reason() {
        let plan = plan("leader-crash", &cluster(3, "4.1")).expect("it fits");
        let expected = [
            "fault at 20s, cut the power of the leader of orders-0: requires a simulated cluster; use an exec fault instead",
            "expect.reached controller-fenced-broker, leader-elected, isr-expanded: requires a simulated cluster",
        ];
        assert_eq!((&plan.skipped.all[..], plan.faults.entries.len()), (&expected.map(str::to_owned)[..], 0));
        let configs = [
            ("cleanup.policy", "delete"),
            ("min.insync.replicas", "2"),
            ("retention.bytes", "-1"),
            ("retention.ms", "-1"),
        ];
        let configs = configs.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let topic =
            TopicSpec { name: "trial-1-orders".to_owned(), partitions: 6, replication_factor: 3, configs };
        assert_eq!(plan.topics, [topic]);
    }

    #[test]
    fn small_segments_get_the_name_that_the_cluster_accepts() {
        for (release, name) in [("4.0", "segment.bytes"), ("4.1", "internal.segment.bytes")] {
            let plan = plan("retention-under-load", &cluster(3, release)).expect("it fits");
            let sizes = plan.topics[0].configs.keys().filter(|name| name.ends_with("segment.bytes"));
            assert_eq!(sizes.collect::<Vec<_>>(), [name]);
        }
    }

    #[test]
    fn keeps_client_faults_and_lists_groups() {
        let plan = plan("pipeline-client-kill", &cluster(3, "4.1")).expect("it fits");
        assert!(plan.faults.entries.len() > 1);
        assert!(plan.faults.entries.iter().all(|entry| matches!(entry.fault, Fault::Kill(_))));
        assert_eq!(
            plan.groups[0],
            Subscription { group: "trial-1-billing".to_owned(), topic: "trial-1-orders".to_owned() }
        );
    }

    #[test]
    fn records_are_retained_until_the_audit() {
        let plan = plan("retention-under-load", &cluster(3, "4.1")).expect("it fits");
        assert!(
            plan.skipped
                .all
                .iter()
                .any(|what| what.ends_with("records must be retained for the final audit"))
        );
        assert!(plan.topics.iter().all(|topic| topic.configs["retention.ms"] == "-1"));
        let configs = |name: &str, value: &str| [(name.to_owned(), value.to_owned())].into();
        let minute = Span::from_secs(60);
        for (name, value, is_kept) in [
            ("cleanup.policy", "delete", true),
            ("cleanup.policy", "compact,delete", false),
            ("retention.ms", "-1", true),
            ("retention.ms", "60000", true),
            ("retention.ms", "59999", false),
            ("retention.bytes", "-1", true),
            ("retention.bytes", "1000000", false),
        ] {
            assert_eq!(
                retention_risk("theirs", &configs(name, value), minute).is_none(),
                is_kept,
                "{name}={value}"
            );
        }
    }

    #[test]
    fn rejects_a_cluster_that_is_too_small() {
        let refused =
            |scenario: &str, cluster: &ClusterInfo| plan(scenario, cluster).err().expect("it does not fit");
        let small = refused("leader-crash", &cluster(1, "4.1"));
        assert_eq!(
            small,
            "topic orders: replication_factor = 3, but the cluster has 1 broker; lower it, or use a larger cluster"
        );
    }

    #[test]
    fn no_harm_is_demanded_of_a_healthy_cluster() {
        let unclean = plan("unclean-election", &cluster(3, "4.1")).expect("it fits");
        assert!(
            !unclean.demands_harm && unclean.scenario.expect.violations.contains(&"lost-write".to_owned())
        );
        assert!(
            unclean.skipped.all.iter().any(|what| what.starts_with("expect.violations lost-write: without"))
        );

        let kills = plan("semantics-table", &cluster(3, "4.1")).expect("it fits");
        let pipelines = &kills.scenario.expect.pipelines;
        assert!(pipelines.iter().all(|pipeline| pipeline.lost_min.or(pipeline.duplicated_min).is_none()));
        assert_eq!(pipelines[2].outputs_min, Some(5000));
    }
}
