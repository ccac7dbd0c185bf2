//! The `[[workload]]` table. Its entries are defined by `trial_workloads`.

mod bootstrap;
mod fit;
mod schemas;
mod skip;

use trial_node::OpenError;
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::{Corpus, InvalidField, Pipeline, Workload};

use crate::check::{Basis, Mistake, Problems, unknown_topic};
use crate::plan::{ClientNumbers, client_workload, workload_host_names};
use crate::{Scenario, Topic};

pub(crate) const CLIENTS_MAX: u32 = 1_000;

impl Scenario {
    /// Returns the workloads that are enabled.
    pub fn enabled_workloads(&self) -> impl Iterator<Item = &Workload> {
        self.workloads.iter().map(|workload| workload.get_ref()).filter(|workload| workload.is_enabled())
    }

    /// Returns the number of the workload that runs on a host. It counts from 1, as in `--set`.
    pub fn workload_of_host(&self, host: &str) -> Option<usize> {
        let indexed = self.workloads.iter().enumerate();
        let indexes =
            indexed.flat_map(|(index, workload)| (0..workload.get_ref().clients()).map(move |_| index));
        let (_, index) = workload_host_names(self).into_iter().zip(indexes).find(|(name, _)| name == host)?;
        self.workload_number(index)
    }

    /// The group ids of all workloads and services.
    pub(crate) fn groups(&self) -> impl Iterator<Item = &str> {
        self.consumer_groups().chain(self.worker_groups())
    }

    /// Like [`Scenario::groups`], without share groups.
    pub(crate) fn consumer_groups(&self) -> impl Iterator<Item = &str> {
        let of_services = self.inventories().flat_map(|inventory| &inventory.groups).map(String::as_str);
        self.workloads.iter().filter_map(|workload| group(workload.get_ref())).chain(of_services)
    }

    /// The pipelines. Workloads that are instances of the same one count once.
    pub fn pipelines(&self) -> impl Iterator<Item = Pipeline<'_>> {
        let mut groups = SortedSet::new();
        let all = self.enabled_workloads().filter_map(|workload| workload.pipeline());
        all.filter(move |pipeline| groups.insert(pipeline.group))
    }

    /// The transactional ids of all workloads and services.
    pub(crate) fn transactional_ids(&self) -> impl Iterator<Item = String> {
        let of_services = self.inventories().flat_map(|inventory| inventory.transactional_ids.clone());
        self.workloads.iter().flat_map(|workload| transactional_ids(workload.get_ref())).chain(of_services)
    }

    /// The first transactional id that two workloads have in common.
    pub fn shared_transactional_id(&self) -> Option<String> {
        let mut seen = SortedSet::new();
        self.transactional_ids().find(|id| !seen.insert(id.clone()))
    }

    /// The first group and `group.instance.id` that two workloads use at the same time.
    pub(crate) fn shared_instance_id(&self) -> Option<(&str, String)> {
        let precedes = |first: &Workload, second: &Workload| {
            first.lifetime().stop.zip(second.lifetime().start).is_some_and(|(stop, start)| stop < start)
        };

        let mut earlier = SortedMap::<_, Vec<&Workload>>::new();
        for workload in self.enabled_workloads() {
            let Some(own) = group(workload).zip(workload.consumer().and_then(|it| it.instance_id())) else {
                continue;
            };
            let others = earlier.entry(own.clone()).or_default();
            if others.iter().any(|other| !precedes(other, workload) && !precedes(workload, other)) {
                return Some(own);
            }
            others.push(workload);
        }
        None
    }

    /// The total number of records and transactions that rate-driven workloads will start.
    pub fn planned_load(&self) -> u128 {
        self.workloads.iter().map(|w| u128::from(w.get_ref().scheduled(self.warmup, self.duration))).sum()
    }

    pub(crate) fn check_workloads(&self, problems: &mut Problems) {
        // A benchmark has a workload for each of thousands of topics, so these are worked out only once.
        let declared = self.topics_by_name();
        let consumer_groups = SortedSet::from_iter(self.consumer_groups());
        let hosts_are_known = self.hosts_are_known();
        let numbers = hosts_are_known.then(|| ClientNumbers::of(self).0);

        let mut earlier = fit::Earlier::default();
        problems.of_each(&self.workloads, |index, workload, problems| {
            self.check_workload(index, &declared, &consumer_groups, problems);
            problems.extend(self.misfits(workload, &declared, &earlier));
            earlier.add(workload);
            if let Some(numbers) = &numbers {
                problems.extend(skip::wrong_record(workload, numbers[index]));
                problems.extend(self.wrong_bootstrap(workload));
            }
        });
    }

    fn check_workload(
        &self,
        index: usize,
        declared: &SortedMap<&str, &Topic>,
        consumer_groups: &SortedSet<&str>,
        problems: &mut Problems,
    ) {
        let workload = self.workloads[index].get_ref();
        let clients = workload.clients();
        if (1..=CLIENTS_MAX).contains(&clients) {
            problems.extend(self.wrong_client(index));
        } else {
            problems.add("clients", format!("clients = {clients}: must be from 1 to {CLIENTS_MAX}"));
        }
        // A consumer can wait for a topic that a service creates, such as a mirror's copy. So can a standby.
        let can_wait = matches!(workload, Workload::Consume(_)) || workload.standby_hosts().is_some();
        let of_services = self.inventories().filter(|_| can_wait);
        let of_services = of_services.flat_map(|it| &it.internal_topics).map(|(name, _)| name.as_str());
        let names = || self.topics.iter().map(|it| it.get_ref().name.as_str()).chain(of_services.clone());
        let dead_letters = workload.poison().and_then(|it| it.dead_letter_topic.as_deref());
        for topic in workload.topics().into_iter().chain(dead_letters).filter(|it| !declared.contains_key(it))
        {
            let unknown = unknown_topic(topic, names);
            problems
                .extend(unknown.map(|what| Mistake::based_on(Basis::Topics, format!("\"{topic}\""), what)));
        }
        problems.extend(self.conflicting_config(workload));
        problems.extend(self.wrong_worker(workload, consumer_groups));
        problems.extend(self.crowded_probe(index));
        problems.extend(self.wrong_user(workload));
        problems.extend(self.wrong_schemas(workload));
        problems.extend(workload.check().err().map(|InvalidField { needle, what }| (needle, what)));
    }

    /// A probe deletes records and forces elections, so what another workload keeps in its topics would be lost.
    fn crowded_probe(&self, index: usize) -> Option<(String, String)> {
        let probe = self.workloads[index].get_ref();
        let Workload::Probe(entry) = probe else { return None };
        if !self.services.is_empty() {
            return Some((
                "probe".to_owned(),
                "a probe cannot run beside a service; remove one of them".to_owned(),
            ));
        }
        let brief = entry.groups.as_ref().map(|topic| format!("{topic}-brief"));
        if let Some(name) = brief.filter(|name| self.topics.iter().any(|it| it.get_ref().name == *name)) {
            return Some((
                "groups".to_owned(),
                format!("the probe creates and deletes {name}; rename that topic"),
            ));
        }

        let others = self.workloads.iter().enumerate().filter(|(other, _)| *other != index);
        let others = Vec::from_iter(others.map(|(_, other)| other.get_ref()));

        if others.iter().any(|other| matches!(other, Workload::Probe(_))) {
            return Some((
                "probe".to_owned(),
                "a scenario can have one probe; give it all the keys".to_owned(),
            ));
        }
        let shared =
            probe.topics().into_iter().find(|topic| others.iter().any(|it| it.topics().contains(topic)))?;
        let what = format!("another workload uses {shared} too; give the probe a [[topic]] of its own");
        Some((format!("\"{shared}\""), what))
    }

    /// Builds one client's config, so that the client's own validation runs too.
    fn wrong_client(&self, index: usize) -> Option<(String, String)> {
        let workload = self.workloads[index].get_ref();
        let corpus = Corpus::new(vec![bytes::Bytes::new()]);
        let error = match client_workload(self, index, 0, ClientNumbers::default(), &corpus) {
            Err(InvalidField { needle, what }) => return Some((needle.to_owned(), what)),
            // The client would only repeat these in other words.
            Ok(_) if workload.check().is_err() || self.wrong_user(workload).is_some() => return None,
            Ok(client) => client.check().err()?,
        };
        let key = if let OpenError::Config { key, .. } | OpenError::UnknownConfig { key, .. } = &error {
            key.clone()
        } else {
            String::new()
        };
        Some((key, error.to_string()))
    }

    /// Finds a consumer config that conflicts with another setting in the file. Returns its key and the
    /// error.
    fn conflicting_config(&self, workload: &Workload) -> Option<(&'static str, String)> {
        let config = workload.consumer().filter(|consumer| consumer.group.is_some())?.config;
        if config.contains_key("group.id") {
            let what = "group.id: differs from the workload's `group`; remove one of them".to_owned();
            return Some(("group.id", what));
        }
        if config.contains_key("group.protocol") && !self.variants.group_protocol.is_empty() {
            let what = "group.protocol: also set in [variants]; remove one of them".to_owned();
            return Some(("group.protocol", what));
        }
        None
    }
}

fn group(workload: &Workload) -> Option<&str> {
    workload.consumer()?.group
}

fn transactional_ids(workload: &Workload) -> impl Iterator<Item = String> {
    let prefix = workload.producer().and_then(|producer| producer.transactional_id_prefix());
    let clients = workload.clients();
    prefix.into_iter().flat_map(move |prefix| (0..clients).map(move |client| format!("{prefix}-{client}")))
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    #[test]
    fn a_probe_needs_its_topics_for_itself() {
        let error = |other: &str| {
            let topic = "topic = [{ name = 'a', partitions = 1, replication_factor = 1 }]";
            let workloads = format!("workload = [{{ kind = 'probe', partitions = 'a' }}, {other}]");
            let text = format!("duration = '9s'\ncluster.nodes = 1\n{topic}\n{workloads}");
            Scenario::from_toml("probe.toml", &text).unwrap_err().to_string()
        };
        assert!(
            error("{ kind = 'produce', topic = 'a', rate = '1/s' }").contains("another workload uses a too")
        );
        assert!(error("{ kind = 'probe', groups = 'a' }").contains("can have one probe"));
    }
}
