//! Joins what the adapters saw being built with what the brokers saw in the requests.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use trial_import::observed::{Built, Library, Observed, Project, Role};
use trial_serve::{Duplicate, Sender, Shown, Sighting, Software};
use trial_sorted::{Sort, SortedMap, SortedSet};

/// The lines that one run of the tests has left.
#[derive(Default)]
pub(super) struct Reports {
    built: Vec<Built>,
    requests: SortedMap<Sender, Requests>,
    pub duplicates: Vec<Duplicate>,
}

/// All that the clients with one tag or id have shown.
#[derive(Default)]
struct Requests {
    shown: SortedSet<Shown>,
    /// The groups that had no offset, each with true if it began at the earliest record.
    starts: SortedSet<(String, bool)>,
}

impl Reports {
    pub fn read(folder: &Path) -> Result<Reports> {
        let mut paths = Vec::from_iter(fs::read_dir(folder)?.flatten().map(|entry| entry.path()));
        paths.retain(|path| path.extension().is_some_and(|it| it == "ndjson"));
        paths.stable_sort_by_key(Clone::clone);

        let mut reports = Reports::default();
        for path in paths {
            let is_of_adapter = path.file_name().is_some_and(|it| it.to_string_lossy().starts_with("built-"));
            for line in fs::read_to_string(&path)?.lines() {
                let taken = match is_of_adapter {
                    true => serde_json::from_str(line).map(|built| reports.add_built(built)),
                    false => serde_json::from_str(line).map(|sighting| reports.add_sighting(sighting)),
                };
                taken.context("a report on the tests' clients is damaged; check that the disk has room")?;
            }
        }
        Ok(reports)
    }

    pub fn is_empty(&self) -> bool {
        self.built.is_empty() && self.requests.is_empty()
    }

    fn add_built(&mut self, built: Built) {
        match self.built.iter_mut().rfind(|it| it.tag == built.tag).filter(|_| built.is_amendment()) {
            Some(known) => known.amend(built),
            None => self.built.push(built),
        }
    }

    fn add_sighting(&mut self, sighting: Sighting) {
        match sighting {
            Sighting::Request(sender, shown) => {
                _ = self.requests.entry(sender).or_default().shown.insert(shown)
            }
            Sighting::Start { sender, group, is_earliest } => {
                self.requests.entry(sender).or_default().starts.insert((group, is_earliest));
            }
            Sighting::Duplicate(duplicate) => self.duplicates.push(duplicate),
        }
    }

    /// Describes the clients that may be the application's.
    pub fn clients(&self, project: &Project) -> Vec<Observed> {
        let mut all = Vec::new();
        for built in &self.built {
            let Some(client) = project.client(built) else { continue };
            let requests = self.requests.get(&Sender::Tagged(built.tag.clone()));
            let seen = requests.map(|it| it.clients(&client)).unwrap_or_default();
            all.extend(if seen.is_empty() { vec![client] } else { seen });
        }

        for (sender, requests) in self.requests.iter() {
            let id = match sender {
                Sender::Tagged(tag) if self.built.iter().any(|it| it.tag == *tag) => continue,
                Sender::Tagged(id) | Sender::Named(id) => id,
            };
            for kind in [Role::Producer, Role::Consumer] {
                all.extend(requests.clients(&Observed {
                    kind,
                    library: requests.library(id),
                    ..Observed::default()
                }));
            }
        }

        let shown = Vec::from_iter(self.requests.values().flat_map(|it| &it.shown));
        for consumer in all.iter_mut().filter(|it| it.kind == Role::Consumer) {
            let is_own = |it: &&Shown| matches!(it, Shown::OffsetsInTransaction(group) if Some(group) == consumer.group.as_ref());
            consumer.transactional = shown.iter().any(is_own);
        }
        all
    }
}

impl Requests {
    fn library(&self, client_id: &str) -> Library {
        let named = self
            .shown
            .iter()
            .find_map(|it| if let Shown::Uses(software) = it { Some(*software) } else { None });
        match named {
            Some(Software::Java) => Library::Java,
            Some(Software::Librdkafka) => Library::Librdkafka,
            Some(Software::Sarama) => Library::Sarama,
            Some(Software::FranzGo) => Library::FranzGo,
            None if client_id == "sarama" => Library::Sarama,
            None if client_id.contains("segmentio/kafka-go") => Library::KafkaGo,
            None => Library::Other,
        }
    }

    /// Completes `start` once for each way of writing, or for each group.
    fn clients(&self, start: &Observed) -> Vec<Observed> {
        if start.kind == Role::Producer { self.producers(start) } else { self.consumers(start) }
    }

    fn producers(&self, start: &Observed) -> Vec<Observed> {
        let mut ways: SortedMap<(i16, bool, bool), Observed> = SortedMap::new();
        for shown in &self.shown {
            let Shown::Wrote { topic, acks, is_idempotent, is_transactional } = shown else { continue };
            let producer =
                ways.entry((*acks, *is_idempotent, *is_transactional)).or_insert_with(|| start.clone());
            producer.topics.insert(topic.clone());
            producer.transactional |= is_transactional;
            producer.observe("acks", &acks.to_string());
            producer.observe("enable.idempotence", &is_idempotent.to_string());
        }

        for shown in &self.shown {
            if let Shown::TransactionTimeout(ms) = shown {
                let transactional = ways.values_mut().filter(|it| it.transactional);
                transactional.for_each(|it| it.infer("transaction.timeout.ms", &ms.to_string()));
            }
        }
        ways.into_values().collect()
    }

    fn consumers(&self, start: &Observed) -> Vec<Observed> {
        let mut groups: SortedMap<Option<String>, Observed> = SortedMap::new();
        let in_group = |group: &String| Observed { group: Some(group.clone()), ..start.clone() };
        for shown in &self.shown {
            match shown {
                Shown::Joined { group, topics, session_ms } => {
                    let consumer = groups.entry(Some(group.clone())).or_insert_with(|| in_group(group));
                    consumer.topics.extend(topics.iter().cloned());
                    session_ms.inspect(|ms| consumer.infer("session.timeout.ms", &ms.to_string()));
                }
                // An admin client asks for offsets too.
                Shown::AskedForOffsets { group, topic } if self.isolation(topic).is_some() => {
                    groups
                        .entry(Some(group.clone()))
                        .or_insert_with(|| in_group(group))
                        .topics
                        .insert(topic.clone());
                }
                _ => {}
            }
        }
        for shown in &self.shown {
            if let Shown::Read { topic, .. } = shown
                && groups.iter().all(|(group, it)| group.is_none() || !it.topics.contains(topic))
            {
                groups.entry(None).or_insert_with(|| start.clone()).topics.insert(topic.clone());
            }
        }

        // Of two values, the less safe one counts.
        for (group, consumer) in groups.iter_mut() {
            if let Some(is_committed) = consumer.topics.iter().filter_map(|it| self.isolation(it)).min() {
                consumer.infer(
                    "isolation.level",
                    if is_committed { "read_committed" } else { "read_uncommitted" },
                );
            }
            if let Some((_, is_earliest)) = self.starts.iter().find(|(own, _)| Some(own) == group.as_ref()) {
                consumer.infer("auto.offset.reset", if *is_earliest { "earliest" } else { "latest" });
            }
        }
        groups.into_values().collect()
    }

    /// Returns true if all fetches from a topic wanted only committed records, and `None` if there was none.
    fn isolation(&self, topic: &str) -> Option<bool> {
        let reads = self.shown.iter().filter_map(|it| match it {
            Shown::Read { topic: own, is_committed } if own == topic => Some(*is_committed),
            _ => None,
        });
        reads.min()
    }
}
