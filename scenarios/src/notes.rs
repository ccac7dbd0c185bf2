//! Points out the parts of a valid scenario that may not do what their author expects.

use trial_client::network::NetworkConfig;
use trial_metadata::config::ConfigScope;
use trial_node::Span;
use trial_run_record::ReservationKind::{NoEffect, Reading, StatedLimit};
use trial_run_record::{Fate, Reservation, ReservationKind};
use trial_sorted::SortedSet;

use crate::Scenario;
use crate::tables::cluster::number;

/// Broker configs that give the same time in different units. Kafka uses the first that is set.
const UNITS: [&[&str]; 3] = [
    &["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
    &["log.roll.ms", "log.roll.hours"],
    &["log.roll.jitter.ms", "log.roll.jitter.hours"],
];

impl Scenario {
    /// Returns the notes to show before a run, one sentence each.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = self.own_notes();
        for other in self.each_cluster().filter(|it| it.place.index != self.place.index) {
            let new = Vec::from_iter(other.own_notes().into_iter().filter(|note| !notes.contains(note)));
            notes.extend(new);
        }
        notes.into_iter().map(|note| note.what).collect()
    }

    /// Returns the reservations that follow from this cluster's settings alone.
    pub fn reservations(&self) -> Vec<Reservation> {
        let ignored = self.unobeyed_settings().map(|what| ReservationKind::SettingIgnored.because(what));
        let of_file = self.dropped_bounds().chain(self.unanswered()).chain(self.unknown.clone());
        let of_file = of_file.filter(|_| self.place.index == 0);
        self.inventories()
            .flat_map(|inventory| inventory.notes.iter().chain(&inventory.reservations))
            .filter(|reservation| reservation.kind.fate() != Fate::Note)
            .cloned()
            .chain(ignored)
            .chain(of_file)
            .collect()
    }

    fn own_notes(&self) -> Vec<Reservation> {
        // A setting that could decide what is delivered is among the reservations too.
        let of_clients = [
            (NoEffect, self.ignored_note()),
            (Reading, self.idle_note()),
            (Reading, self.fencing_note()),
            (Reading, self.static_members_note()),
            (Reading, self.assigning_note()),
            (Reading, self.new_partitions_note()),
            (Reading, self.protocol_note()),
            (StatedLimit, self.observed_note()),
        ];
        let of_tables = self.doubts.iter().chain(&self.cluster.notes).chain(&self.machine.notes);

        let mut notes = Vec::from_iter(of_tables.map(|what| Reading.because(what.clone())));
        notes.extend(self.inventories().flat_map(|inventory| inventory.notes.clone()));
        notes.extend(self.outranked_notes().chain(self.unused_configs_note()).map(|it| NoEffect.because(it)));
        notes.extend(of_clients.into_iter().filter_map(|(kind, what)| Some(kind.because(what?))));
        notes
    }

    fn outranked_notes(&self) -> impl Iterator<Item = String> {
        UNITS.iter().filter_map(|names| {
            let set =
                Vec::from_iter(names.iter().copied().filter(|it| self.cluster.config.contains_key(*it)));
            let (first, others) = set.split_first().filter(|(_, others)| !others.is_empty())?;
            Some(format!("{first} is set, so this has no effect, as in Kafka: {}", others.join(", ")))
        })
    }

    /// Lists the configs of topics, single nodes and admin steps that Kafka has, but that Trial's brokers do not read.
    fn unused_configs_note(&self) -> Option<String> {
        let steps = || self.admin_steps();
        let of_topics = self.topics.iter().map(|topic| &topic.get_ref().config);
        let of_topics = of_topics.chain(steps().flat_map(|step| step.topic_config.values()));
        let configs = of_topics
            .map(|config| (ConfigScope::Topic, config))
            .chain(steps().map(|step| (ConfigScope::Broker, &step.broker_config)));

        let kafka = self.behavior().kafka();
        let unused =
            configs.flat_map(|(scope, config)| config.keys().filter(move |it| !scope.has_effect(it, kafka)));
        let of_nodes = self.node_configs().flat_map(|config| config.keys());
        let of_nodes = of_nodes.filter(|it| !ConfigScope::Broker.has_effect(it, kafka));
        let unused = unused
            .chain(of_nodes.filter(|it| *it != crate::Recovery::THREADS || self.cluster.recovery.is_none()));
        let names = Vec::from_iter(SortedSet::from_iter(unused.cloned())).join(", ");
        (!names.is_empty()).then(|| format!("these configs have no effect on a simulated run: {names}"))
    }

    fn ignored_note(&self) -> Option<String> {
        let of_services = SortedSet::from_iter(self.inventories().flat_map(|it| &it.ignored_configs));
        let names = Vec::from_iter(self.ignored_properties.iter().chain(of_services).cloned()).join(", ");
        (!names.is_empty()).then(|| format!("these client properties have no effect here: {names}"))
    }

    fn idle_note(&self) -> Option<String> {
        let workloads = self.workloads.iter().map(|workload| workload.get_ref());
        let configs = workloads
            .flat_map(|w| [w.producer().map(|role| role.config), w.consumer().map(|role| role.config)]);
        let note = "connections.max.idle.ms=0 closes connections at once, as in Java; for librdkafka's \"never\", use -1";
        configs
            .flatten()
            .any(|config| number(config, "connections.max.idle.ms") == Some(0))
            .then(|| note.to_owned())
    }

    fn fencing_note(&self) -> Option<String> {
        let id = self.shared_transactional_id()?;
        Some(format!("two clients have the transactional.id {id:?}, so they fence each other while both run"))
    }

    fn static_members_note(&self) -> Option<String> {
        let (group, id) = self.shared_instance_id()?;
        Some(format!(
            "two members of group {group} have the group.instance.id {id:?}, so one of them fails while both run \
             (FENCED_INSTANCE_ID, or UNRELEASED_INSTANCE_ID with group.protocol=consumer)"
        ))
    }

    fn assigning_note(&self) -> Option<String> {
        let roles = || self.enabled_workloads().filter_map(|workload| workload.consumer());
        let joined = SortedSet::from_iter(roles().filter(|role| !role.assigns).filter_map(|role| role.group));
        let has_members = |group: &&str| joined.contains(group);
        let group = roles().filter(|role| role.assigns).filter_map(|role| role.group).find(has_members)?;
        Some(format!(
            "while group {group} has members, its coordinator refuses the commits of the consumers with assign = true \
             (UNKNOWN_MEMBER_ID)"
        ))
    }

    fn new_partitions_note(&self) -> Option<String> {
        let growing = self.growing_topics();
        self.workloads.iter().map(|workload| workload.get_ref()).find_map(|workload| {
            let topic = workload.topics().pop()?;
            let (grows_at, _) = growing.get(topic)?;
            let age = number(workload.producer()?.config, "metadata.max.age.ms")
                .map_or(NetworkConfig::default().metadata_max_age, Span::from_millis);
            (age >= self.duration && workload.lifetime().start < Some(*grows_at)).then(|| {
                format!(
                    "producers look for new partitions of {topic} only every {} ms, so they may not use them in \
                     this run; lower their metadata.max.age.ms",
                    age.as_millis()
                )
            })
        })
    }
}
