//! Checks references to hosts, topics, partitions, groups and log directories.

use trial_faults::{AddressFault, DiskPart, Fault, FaultEntry, Leadership, Target};
use trial_metadata::config::ConfigScope;
use trial_node::TopicPartition;
use trial_node::config::Value;
use trial_service_api::ScenarioView;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::nearest;

use crate::Scenario;
use crate::check::{Basis, Mistake};
use crate::tables::region::unknown_place;
use crate::text::meant;

/// The topics that brokers create for their coordinators, and the configs with their partition counts.
const COORDINATOR_TOPICS: [(&str, &str); 3] = [
    ("__consumer_offsets", "offsets.topic.num.partitions"),
    ("__transaction_state", "transaction.state.log.num.partitions"),
    ("__share_group_state", "share.coordinator.state.topic.num.partitions"),
];

impl Scenario {
    /// Returns the names that this scenario's faults may refer to.
    pub fn names(&self) -> KnownNames {
        let mut hosts = crate::plan::host_names(self);
        let mut instances = Vec::new();
        let mut broker_hosts = Vec::new();
        for cluster in self.each_cluster() {
            broker_hosts.extend(crate::plan::broker_names(cluster));
            instances
                .extend(cluster.service_hosts().filter(|host| host.has_disk).map(|host| host.name.clone()));
            if cluster.place.index != self.place.index {
                hosts.extend(crate::plan::host_names(cluster));
                instances
                    .extend((0..cluster.cluster.servers()).map(|server| cluster.cluster.host_name(server)));
            }
        }
        hosts.push(crate::plan::OUTSIDE.to_owned());

        let growing = self.growing_topics();
        KnownNames {
            sorted_hosts: hosts.iter().cloned().collect(),
            hosts,
            brokers: self.cluster.nodes,
            controllers: self.cluster.controllers,
            instances,
            broker_hosts,
            clusters: ScenarioView::clusters(self),
            regions: self.region_names(),
            racks: self.cluster.all_racks(),
            topics: self
                .app_topics()
                .chain(self.partition_counts())
                .map(|(name, count)| {
                    (name.clone(), growing.get(name.as_str()).map_or(count, |(_, most)| count.max(*most)))
                })
                .collect(),
            // Only its code knows the names that a user's application has.
            groups: self.apps.is_empty().then(|| self.groups().map(str::to_owned).collect()),
            transactional_ids: self.apps.is_empty().then(|| self.transactional_ids().collect()),
            log_dirs: log_dirs(&self.cluster.config),
        }
    }

    /// All topics, internal ones too, with the number of partitions that they are created with.
    pub(crate) fn partition_counts(&self) -> impl Iterator<Item = (String, u32)> {
        let declared = self.topics.iter().map(|it| (it.get_ref().name.clone(), it.get_ref().partitions));
        let of_coordinators = COORDINATOR_TOPICS
            .into_iter()
            .filter(|(_, config)| self.can_have_share_groups() || !config.starts_with("share."))
            .filter_map(|(topic, config)| {
                let default =
                    ConfigScope::Broker.def_in(config, self.behavior().kafka())?.default.parse().ok()?;
                let given = self.cluster.config.get(config).and_then(|count| count.text().parse().ok());
                Some((topic.to_owned(), given.unwrap_or(default)))
            });
        let of_services = self.inventories().flat_map(|inventory| inventory.internal_topics.clone());
        declared.chain(of_services).chain(of_coordinators)
    }
}

/// Returns true for a topic in which coordinators keep their state.
pub(crate) fn is_coordinator_topic(name: &str) -> bool {
    COORDINATOR_TOPICS.iter().any(|(topic, _)| *topic == name)
}

/// The names that a fault may refer to.
pub struct KnownNames {
    /// Host names, brokers first.
    pub hosts: Vec<String>,
    /// The same, for looking one up.
    pub sorted_hosts: SortedSet<String>,
    /// The number of brokers.
    pub brokers: u32,
    /// The number of dedicated controllers, which follow the brokers.
    pub controllers: u32,
    /// The other hosts that have disks: those of services, and the servers of other clusters.
    pub instances: Vec<String>,
    /// The brokers of all clusters.
    pub broker_hosts: Vec<String>,
    /// The names of the clusters.
    pub clusters: Vec<String>,
    /// The names of the regions.
    pub regions: Vec<String>,
    /// Rack names.
    pub racks: Vec<String>,
    /// Partition count by topic.
    pub topics: SortedMap<String, u32>,
    /// Group ids, or `None` to allow any.
    pub groups: Option<SortedSet<String>>,
    /// Transactional ids, or `None` to allow any.
    pub transactional_ids: Option<SortedSet<String>>,
    /// A broker's log directories. Empty if the whole disk is a single log directory.
    pub log_dirs: Vec<String>,
}

impl KnownNames {
    /// Finds the first name in a fault that is unknown, or that this fault cannot have.
    pub fn wrong_name(&self, entry: &FaultEntry) -> Option<Mistake> {
        if let Some(what) = entry.cluster.as_ref().and_then(|it| unknown_place("cluster", it, &self.clusters))
        {
            return Some(("cluster", what).into());
        }
        let fault = &entry.fault;
        self.unknown_name(fault).or_else(|| self.without_disk(fault)).or_else(|| self.wrong_aim(entry))
    }

    fn wrong_aim(&self, entry: &FaultEntry) -> Option<Mistake> {
        let Some(when) = &entry.when else {
            let mut names_sender = false;
            entry.fault.for_each_target(&mut |target| names_sender |= *target == Target::Sender);
            let what = "\"sender\" needs a request, as in when = { before = \"Produce\" }";
            return names_sender.then(|| ("sender", what.to_owned()).into());
        };

        let servers = &self.hosts[..(self.brokers + self.controllers) as usize];
        if let Some(server) = when.client.as_ref().filter(|client| servers.contains(client)) {
            let what = format!("when: {server} is not a client; only the requests of clients count");
            return Some((server.clone(), what).into());
        }

        // Unless the scenario has all clients, they may create topics and groups that it does not know.
        self.groups.as_ref()?;
        let group = when.group.clone().and_then(|group| self.unknown(&Target::GroupCoordinatorOf(group)));
        group.or_else(|| {
            let topic = when.topic.as_ref().filter(|topic| !self.topics.contains_key(*topic))?;
            let what = unknown_topic(topic, || self.topics.keys().map(String::as_str))?;
            Some(Mistake::based_on(Basis::Topics, topic, what))
        })
    }

    fn unknown_name(&self, fault: &Fault) -> Option<Mistake> {
        let mut wrong = None;
        fault.for_each_target(&mut |target| {
            if wrong.is_none() {
                wrong = self.unknown(target);
            }
        });
        match fault {
            Fault::TransferLeadership(Leadership::Partition(tp)) => {
                wrong.or_else(|| self.unknown_partition(tp))
            }
            // Internal topics are valid targets even though the scenario does not list them.
            Fault::Disk { part: DiskPart::Partition(tp), .. } if !tp.topic.starts_with("__") => {
                wrong.or_else(|| self.unknown_partition(tp))
            }
            Fault::Disk { part: DiskPart::LogDir(dir), .. } => wrong.or_else(|| self.unknown_log_dir(dir)),
            Fault::Address(AddressFault::WrongListener(listener)) => {
                wrong.or_else(|| self.no_broker(listener.leads_to.as_ref()?))
            }
            _ => wrong,
        }
    }

    /// Finds a target in `leads_to` that has other hosts than brokers.
    fn no_broker(&self, leads_to: &Target) -> Option<Mistake> {
        let mut wrong = None;
        leads_to.for_each(&mut |target| {
            let has_others = match target {
                Target::Host(name) => !self.broker_hosts.contains(name),
                Target::AllClients | Target::Sender | Target::InstanceOf(_) | Target::Region(_) => true,
                Target::Controller | Target::AllControllers | Target::Rack(_) | Target::Cluster(_) => {
                    self.controllers > 0
                }
                _ => false,
            };
            if has_others && wrong.is_none() {
                let what = format!(
                    "leads_to takes only brokers, not {target}; remove it for an address without a broker"
                );
                wrong = Some(("leads_to", what).into());
            }
        });
        wrong
    }

    fn without_disk(&self, fault: &Fault) -> Option<Mistake> {
        if !matches!(fault, Fault::SlowDisk { .. } | Fault::FsyncStall(_) | Fault::Disk { .. }) {
            return None;
        }
        let brokers = &self.hosts[..(self.brokers + self.controllers) as usize];
        let mut wrong = None;
        fault.for_each_target(&mut |target| {
            let name = match target {
                Target::Host(name) if !brokers.contains(name) && !self.instances.contains(name) => name,
                Target::AllClients => "all_clients",
                Target::Sender => "sender",
                _ => return,
            };
            let what = format!("{name:?}: only brokers, controllers, databases and queries have disks");
            wrong.get_or_insert_with(|| (name, what).into());
        });
        wrong
    }

    fn unknown(&self, target: &Target) -> Option<Mistake> {
        let absent = |name: &str, what: &str, known: &SortedSet<String>, basis| {
            let near = || nearest(name, known.iter().map(String::as_str));
            (!known.contains(name)).then(|| Mistake {
                needle: name.to_owned(),
                what: format!("there is no {what} {name:?}{}", meant(near())),
                basis,
            })
        };

        match target {
            Target::Host(name) if !self.sorted_hosts.contains(name) => {
                let roles = ["controller", "all_controllers", "all_brokers", "all_clients"];
                let near = nearest(name, self.hosts.iter().map(String::as_str).chain(roles));
                let or_role = "; roles are \"controller\", { leader_of = \"orders-0\" } and others";
                let meant = near.map_or_else(|| or_role.to_owned(), |near| meant(Some(near)));
                Some(Mistake::based_on(Basis::Clients, name, format!("there is no host {name:?}{meant}")))
            }
            Target::Broker(broker) if *broker >= self.brokers => {
                let what =
                    format!("there is no broker {broker}: the cluster has {}, numbered from 0", self.brokers);
                Some(("broker", what).into())
            }
            Target::LeaderOf(tp) | Target::FollowersOf(tp) | Target::InstanceOf(tp) => {
                self.unknown_partition(tp)
            }
            Target::Rack(rack) if self.racks.is_empty() => {
                Some((rack.clone(), format!("there is no rack {rack:?}; set racks in [cluster]")).into())
            }
            Target::Rack(rack) => absent(rack, "rack", &self.racks.iter().cloned().collect(), None),
            Target::Region(name) => Some(("region", unknown_place("region", name, &self.regions)?).into()),
            Target::Cluster(name) => {
                Some(("cluster", unknown_place("cluster", name, &self.clusters)?).into())
            }
            Target::GroupCoordinatorOf(group) => {
                absent(group, "group", self.groups.as_ref()?, Some(Basis::Groups))
            }
            Target::ShareCoordinatorOf(group, tp) => self
                .unknown_partition(tp)
                .or_else(|| absent(group, "group", self.groups.as_ref()?, Some(Basis::Groups))),
            Target::TransactionCoordinatorOf(id) => {
                absent(id, "transactional.id", self.transactional_ids.as_ref()?, Some(Basis::Clients))
            }
            _ => None,
        }
    }

    /// Returns the mistake if the partition does not exist.
    pub fn unknown_partition(&self, tp: &TopicPartition) -> Option<Mistake> {
        let needle = tp.to_string();
        let name = tp.topic.as_str();
        if name == "__cluster_metadata" {
            return Some(
                (needle, format!("{name} belongs to the quorum; its leader is the role \"controller\""))
                    .into(),
            );
        }
        let Some(&count) = self.topics.get(name) else {
            let what = unknown_topic(name, || self.topics.keys().map(String::as_str))?;
            return Some(Mistake::based_on(Basis::Topics, needle, what));
        };
        (count > 0 && tp.partition as u32 >= count).then(|| {
            (needle, format!("there is no partition {tp}: {name} has {count}, numbered from 0")).into()
        })
    }

    fn unknown_log_dir(&self, dir: &str) -> Option<Mistake> {
        let near = nearest(dir, self.log_dirs.iter().map(String::as_str));
        let what = match self.log_dirs.is_empty() {
            true => {
                format!(
                    "there is no log directory {dir:?}: log.dirs is not set; set it to something like \"/{dir}\""
                )
            }
            false if near.is_some() => format!("there is no log directory {dir:?}{}", meant(near)),
            false => {
                let names = self.log_dirs.join(", ");
                format!("there is no log directory {dir:?}: log.dirs lists {names}")
            }
        };
        (!self.log_dirs.iter().any(|known| known == dir)).then(|| (format!("\"{dir}\""), what).into())
    }
}

/// Returns the directories listed in `log.dirs`.
pub fn log_dirs(config: &SortedMap<String, Value>) -> Vec<String> {
    let text = config.get("log.dirs").map(Value::text).unwrap_or_default();
    let folders = text.split(',').filter_map(|dir| dir.trim().strip_prefix('/'));
    folders.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

pub(crate) fn unknown_topic<'a, I: Iterator<Item = &'a str>>(
    name: &str,
    names: impl Fn() -> I,
) -> Option<String> {
    (!names().any(|n| n == name))
        .then(|| format!("there is no topic {name:?}{}", meant(nearest(name, names()))))
}
