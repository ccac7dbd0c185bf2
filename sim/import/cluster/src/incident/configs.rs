//! Takes what config files state from the importer's readers, before any of it is repaired or made up.

use std::path::PathBuf;

use trial_client::properties::ClientKind;
use trial_scenarios::server_properties::Configs;
use trial_sorted::{SortedMap, SortedSet};

use super::ClientFamily;
use super::inputs::Inputs;
use super::names::Entry;
use super::settings::{Part, Scan, is_kept};
use super::table::lowered;
use crate::clients::{self, Client, Clients, Library, Origin, Spelling};
use crate::description::Description;
use crate::files::{self, Sources};
use crate::logs::lines::unescaped;
use crate::notes::Gap;
use crate::walk::Skipped;
use crate::{ImportError, ImportOptions, Place, dropped};

/// The most files that are searched for settings if no reader takes them.
const SPARE_MAX: usize = 200;
/// The first lines of the files that a message can hold whole.
const OPENINGS: [&str; 3] = ["version:", "services:", "apiVersion:"];

/// The contents of the config files.
#[derive(Default)]
pub(super) struct ConfigFiles {
    /// The nodes, topics and clients that the readers found.
    pub cluster: Description,
    /// The settings that a lenient search of the same files found. They stand in for a part that no reader found.
    pub spare: Scan,
    pub mentioned_family: Option<ClientFamily>,
}

impl ConfigFiles {
    pub fn read(inputs: &mut Inputs, options: &ImportOptions) -> ConfigFiles {
        let options =
            &ImportOptions { from: None, until: None, serve: None, ..options.for_paths(&inputs.named) };
        let notes = &mut inputs.notes;
        let mut left_out = |error: ImportError| notes.push(format!("took only single settings from {error}"));

        let mut found = ConfigFiles::default();
        let clients = Clients::read(&inputs.named, options).map_err(&mut left_out).unwrap_or_default();
        if !inputs.named.is_empty() {
            let cluster = describe(&inputs.named, &inputs.text_files, clients.clone(), options);
            found.cluster = cluster.map_err(&mut left_out).unwrap_or_default();
        }
        if found.cluster.nodes.is_empty() {
            found.add_pasted(&inputs.texts.messages);
        }
        notes.extend(clients.profiles.iter().chain(clients.notes.harmless_lines()).cloned());

        clients::load::add_scripted(&clients, &mut found.cluster);
        found.cluster.topics.extend(clients.topics.iter().map(|declared| declared.topic()));
        found.cluster.clients = clients;
        found.search(&inputs.config_files, &mut inputs.unread);
        found
    }

    /// Reads the first Compose file or Strimzi resource within a message that has brokers.
    fn add_pasted(&mut self, messages: &[String]) {
        let path = PathBuf::from("the message/pasted.yaml");
        for block in messages.iter().flat_map(|text| yaml_blocks(text)) {
            let mut cluster = None;
            dropped::with(SortedMap::from([("pasted.yaml".to_owned(), block)]), &mut || {
                let paths = std::slice::from_ref(&path);
                cluster =
                    describe(paths, &SortedSet::new(), Clients::default(), &ImportOptions::default()).ok();
            });
            if let Some(mut cluster) = cluster.filter(|it| !it.nodes.is_empty()) {
                cluster.topics.append(&mut self.cluster.topics);
                self.cluster = cluster;
                return;
            }
        }
    }

    fn search(&mut self, paths: &[PathBuf], unread: &mut Vec<String>) {
        let mut searched = 0;
        for path in paths {
            let text = match files::read(path) {
                Ok(text) => text,
                Err(error) => {
                    unread.push(Skipped(error).to_string());
                    continue;
                }
            };

            let entry = Entry { text: &text, lower: &lowered(&text) };
            // In a repository, other programs have timeouts and retries too.
            let is_of_kafka = paths.len() < 8 || entry.has("kafka") || entry.has("sarama");
            if !is_of_kafka || searched == SPARE_MAX {
                continue;
            }

            searched += 1;
            self.mentioned_family = self.mentioned_family.or_else(|| ClientFamily::of(entry, &[]));
            self.spare.start_text();
            self.spare.read(&path.file_stem().unwrap_or_default().to_string_lossy());
            self.spare.read(&unescaped(&text));
        }
    }

    /// Picks the client that has this group or topic, or else the first of its kind.
    pub fn client(&self, part: Part, group: Option<&str>, topic: Option<&str>) -> Option<&Client> {
        let all = || self.cluster.clients.all.iter().filter(|it| Some(it.kind) == part.kind());
        all()
            .find(|it| group.is_some() && it.group.as_deref() == group)
            .or_else(|| all().find(|it| it.topics.iter().any(|own| Some(own.as_str()) == topic)))
            .or_else(|| all().next())
    }

    pub fn family(&self) -> Option<ClientFamily> {
        let clients = &self.cluster.clients;
        match clients.all.first() {
            Some(client) if client.library == Library::Librdkafka => Some(ClientFamily::Librdkafka),
            // A file of properties alone does not show its library.
            Some(_) if clients.has_application => Some(ClientFamily::Java),
            _ => self.mentioned_family,
        }
    }
}

fn describe(
    paths: &[PathBuf],
    skipped: &SortedSet<PathBuf>,
    clients: Clients,
    options: &ImportOptions,
) -> Result<Description, ImportError> {
    let mut sources = Sources::gather_without(paths, skipped, options, clients)?;
    // With clients, a description would get made-up brokers.
    sources.drop_clients(Gap::Harmless, "");
    sources.drop_services();
    sources.describe(options)
}

/// Lists the parts of a message that look like whole files of YAML, with or without a fence.
fn yaml_blocks(text: &str) -> Vec<String> {
    let indentation = |line: &str| line.len() - line.trim_start_matches(' ').len();
    let mut blocks = Vec::new();
    let mut lines = text.lines().peekable();
    while let Some(first) = lines.next() {
        let indent = indentation(first);
        if !OPENINGS.iter().any(|opening| first[indent..].starts_with(opening)) {
            continue;
        }

        let continues = |line: &&str| {
            let is_key = line.trim_start().split(' ').next().is_some_and(|word| word.ends_with(':'));
            let is_own =
                (is_key && line.trim_start().starts_with(char::is_lowercase)) || line.trim() == "---";
            line.trim().is_empty()
                || indentation(line) > indent
                || (indentation(line) == indent && (is_own || line[indent..].starts_with('#')))
        };
        let mut block = format!("{}\n", &first[indent..]);
        while let Some(line) = lines.next_if(continues) {
            block += &line[indent.min(indentation(line))..];
            block += "\n";
        }
        blocks.push(block);
    }
    blocks.truncate(16);
    blocks
}

/// Returns the value that most brokers have of each setting.
pub(super) fn broker_config(cluster: &Description) -> Configs {
    let nodes = Vec::from_iter(cluster.nodes.iter().filter(|node| !node.name.is_empty()));
    let mut shared = Configs::new();
    for name in SortedSet::from_iter(nodes.iter().flat_map(|node| node.config.keys())) {
        let any_decides = nodes.iter().any(|node| crate::layout::decides(node, name));
        let deciding = nodes.iter().filter(|node| !any_decides || crate::layout::decides(node, name));
        let values = Vec::from_iter(deciding.map(|node| node.config.get(name)));
        let votes = |value: &Option<&String>| values.iter().filter(|other| *other == value).count();
        if let Some(value) = values.iter().copied().rev().max_by_key(votes).flatten() {
            shared.insert(name.clone(), value.clone());
        }
    }
    shared
}

pub(super) fn blank_client(kind: ClientKind) -> Client {
    let mut client = Client::new("", kind, Place::new("", 0), Spelling::Code);
    client.config.clear();
    client
}

/// Lists the settings that a client's files state.
pub(super) fn given_of(client: &Client) -> Configs {
    let given =
        client.config.iter().filter(|(name, it)| matches!(it.origin, Origin::Set(_)) && is_kept(name));
    given.map(|(name, it)| (name.clone(), it.value.clone())).collect()
}

/// Lists the defaults of a client's library and framework, without the values that Trial chose to make it start.
pub(super) fn defaults_of(client: &Client) -> Configs {
    let is_default = |origin: &Origin| matches!(origin, Origin::Default(whose) if !["the client's", "Kafka's"].contains(whose));
    let defaults = client.config.iter().filter(|(_, it)| is_default(&it.origin));
    defaults.map(|(name, it)| (name.clone(), it.value.clone())).collect()
}

/// Returns false if some of a client's settings are known only at run time.
pub(super) fn is_whole(client: &Client) -> bool {
    !client.config.values().any(|it| matches!(it.origin, Origin::Unknown(_)))
}
