//! Applies the calls of Kafka's tools in a script to a cluster.

mod security;

use trial_import_inputs::first_few;
use trial_import_shell::{Invocation, Trace, is_known, name_length};
use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedSet;

use crate::description::{Description, Topic};
use crate::notes::{Gap, Notes};

/// Parts of the names of the tools.
pub(crate) const TOOLS: [&str; 4] = ["kafka-topics", "kafka-configs", "kafka-acls", "kafka-storage"];
/// The options of `kafka-topics` that take a value, and those that take none.
const OF_TOPICS: [&str; 2] = [
    "bootstrap-server command-config config delete-config partitions replica-assignment replication-factor topic zookeeper",
    "alter create delete describe disable-rack-aware exclude-internal force help if-exists if-not-exists list version",
];
/// The same for `kafka-configs`.
const OF_CONFIGS: [&str; 2] = [
    "add-config add-config-file bootstrap-controller bootstrap-server broker broker-logger client client-metrics \
     command-config delete-config entity-name entity-type group ip topic user zk-tls-config-file zookeeper",
    "all alter broker-defaults client-defaults describe entity-default force help ip-defaults user-defaults version",
];

/// A command line. The tools accept `-name`, `--name=value` and abbreviations.
#[derive(Default)]
struct Arguments {
    options: Vec<(&'static str, String)>,
    /// True if an option is unknown, or a word that may hold options is only known at run time.
    has_unread: bool,
}

impl Arguments {
    fn of(call: &Invocation) -> Arguments {
        let tool = TOOLS.iter().position(|tool| call.words[0].contains(tool)).unwrap_or_default();
        let [with_value, flags] = [OF_TOPICS, OF_CONFIGS, security::OF_ACLS, security::OF_STORAGE][tool];
        let names = || with_value.split(' ').chain(flags.split(' '));

        let mut arguments = Arguments::default();
        let mut words = call.words[1..].iter().peekable();
        while let Some(word) = words.next() {
            let Some(option) = word.strip_prefix('-').map(|option| option.trim_start_matches('-')) else {
                arguments.has_unread |= !is_known(word);
                continue;
            };

            let (given, attached) =
                option.split_once('=').map_or((option, None), |(name, value)| (name, Some(value)));
            let completions: Vec<&str> = names().filter(|name| name.starts_with(given)).collect();
            let only = completions.first().copied().filter(|_| completions.len() == 1);
            let Some(name) = names().find(|name| *name == given).or(only) else {
                arguments.has_unread = true;
                continue;
            };

            let takes_value = with_value.split(' ').any(|known| known == name);
            let value = attached
                .or_else(|| words.next_if(|word| takes_value && !word.starts_with("--")).map(|word| &**word));
            arguments.options.push((name, value.unwrap_or_default().to_owned()));
        }
        arguments
    }

    fn all(&self, wanted: &str) -> impl Iterator<Item = &str> {
        self.options.iter().filter(move |(name, _)| *name == wanted).map(|(_, value)| value.as_str())
    }

    fn get(&self, wanted: &str) -> Option<&str> {
        self.all(wanted).next()
    }

    fn has(&self, wanted: &str) -> bool {
        self.get(wanted).is_some()
    }
}

/// Returns true if the script creates a topic.
pub(crate) fn creates_topics(trace: &Trace) -> bool {
    trace.calls.iter().any(|call| call.words[0].contains("kafka-topics") && Arguments::of(call).has("create"))
}

/// Applies the calls of the script that `owner` runs, except those aimed at one of `other_hosts`.
pub(crate) fn apply(owner: &str, trace: &Trace, other_hosts: &[String], cluster: &mut Description) {
    let mut script = Script { cluster, problems: Notes::default(), conditional: Vec::new() };
    for call in trace.calls.iter().filter(|call| TOOLS.iter().any(|tool| call.words[0].contains(tool))) {
        let arguments = Arguments::of(call);
        let address = arguments.get("bootstrap-server").or(arguments.get("zookeeper")).unwrap_or_default();
        let host = address.rsplit("://").next().and_then(|address| address.split(':').next());
        if other_hosts.iter().any(|other| Some(other.as_str()) == host) {
            continue;
        }

        if call.words[0].contains("kafka-topics") {
            script.kafka_topics(&arguments, call.is_certain);
        } else if call.words[0].contains("kafka-acls") {
            script.kafka_acls(&arguments, call.is_certain);
        } else if call.words[0].contains("kafka-storage") {
            script.kafka_storage(&arguments);
        } else if arguments.has("alter") {
            script.kafka_configs(&arguments, call.is_certain);
        }
    }

    let Script { cluster, mut problems, mut conditional } = script;
    let calls_tools = trace.calls.iter().any(|call| TOOLS.iter().any(|tool| call.words[0].contains(tool)));
    if trace.is_incomplete {
        problems.add(
            Gap::Setting.only_if(calls_tools),
            "a part of its script could not be followed, so topics or configs may be missing".to_owned(),
        );
    }
    conditional.dedup();
    if !conditional.is_empty() {
        problems.add(
            Gap::Harmless,
            format!("assumed that the commands under a condition run, for {}", first_few(&conditional)),
        );
    }
    cluster.notes.append(problems.about(owner));
}

struct Script<'a> {
    cluster: &'a mut Description,
    problems: Notes,
    /// The subjects of the commands that may not run.
    conditional: Vec<String>,
}

impl Script<'_> {
    fn kafka_topics(&mut self, arguments: &Arguments, is_certain: bool) {
        let Some(action) = ["create", "alter", "delete"].into_iter().find(|action| arguments.has(action))
        else {
            if arguments.has_unread && !arguments.has("list") && !arguments.has("describe") {
                self.problems.add(
                    Gap::Setting,
                    "left out a kafka-topics command whose options could not be read".to_owned(),
                );
            }
            return;
        };

        let name = arguments.get("topic").unwrap_or_default();
        if name.is_empty() || !is_known(name) {
            return self.problems.add(
                Gap::Setting,
                format!("left out a kafka-topics --{action}, since --topic {}", unusable(name)),
            );
        }
        let single = ["topic", "partitions", "replication-factor", "replica-assignment"];
        if let Some(option) = single.iter().find(|option| arguments.all(option).count() > 1) {
            return self.problems.add(
                Gap::Harmless,
                format!("left out topic {name}: kafka-topics refuses --{option} given twice"),
            );
        }
        if arguments.has_unread {
            self.problems
                .add(Gap::Setting, format!("topic {name}: some options of kafka-topics could not be read"));
        }

        let known = self.cluster.topics.iter().position(|topic| topic.name == name);
        match (action, known) {
            ("delete", Some(_)) if !is_certain => {
                return self
                    .problems
                    .add(Gap::Harmless, format!("kept topic {name}, which is deleted under a condition"));
            }
            ("delete", _) => return self.cluster.topics.retain(|topic| topic.name != name),
            ("create", _) => {
                let topic = self.changed(Topic { name: name.to_owned(), ..Topic::default() }, arguments);
                if known.is_none_or(|index| self.cluster.topics[index] != topic) {
                    self.cluster.topics.push(topic);
                }
            }
            (_, Some(index)) => {
                let old = self.cluster.topics[index].clone();
                let new = self.changed(old.clone(), arguments);
                // Kafka never takes partitions away.
                if new.partitions >= old.partitions {
                    self.cluster.topics[index] = Topic { replicas: old.replicas, ..new };
                }
            }
            (_, None) => return self.no_such_topic(name, is_certain),
        }
        self.conditional.extend((!is_certain).then(|| name.to_owned()));
    }

    fn no_such_topic(&mut self, name: &str, is_certain: bool) {
        // Scripts often alter a topic if it exists, and create it otherwise.
        if is_certain {
            self.problems.add(
                Gap::Setting,
                format!("left out a change of topic {name}, which no earlier command creates"),
            );
        }
    }

    /// Applies the options of `--create` or `--alter`.
    fn changed(&mut self, mut topic: Topic, arguments: &Arguments) -> Topic {
        let mut complain = |option: &str, value: &str| {
            self.problems.add(
                Gap::Setting.only_if(option != "partitions"),
                format!("topic {}: --{option} {}, so the default applies", topic.name, unusable(value)),
            );
        };

        for (option, count) in
            [("partitions", &mut topic.partitions), ("replication-factor", &mut topic.replicas)]
        {
            match arguments.get(option).map(|value| (value, value.trim().parse())) {
                None | Some(("-1", _)) => {}
                Some((_, Ok(number @ 1..))) => *count = Some(number),
                Some((value, _)) => complain(option, value),
            }
        }

        if let Some(value) = arguments.get("replica-assignment") {
            match assignments(value) {
                Some(rows) => {
                    topic.partitions = Some(rows.len() as u32);
                    topic.replicas = Some(rows[0].len() as u32);
                    topic.assignments = rows;
                }
                None => complain("replica-assignment", value),
            }
        }

        for pair in arguments.all("config") {
            match pair.split_once('=').filter(|(name, value)| is_known(name) && !value.contains('=')) {
                Some((name, value)) => drop(topic.config.insert(name.trim().to_owned(), value.to_owned())),
                None => complain("config", pair),
            }
        }
        topic.config.retain(|name, _| arguments.all("delete-config").all(|deleted| deleted != name));
        topic
    }

    fn kafka_configs(&mut self, arguments: &Arguments, is_certain: bool) {
        let entity = |kind: &str| {
            let is_named = arguments.get("entity-type").is_some_and(|given| given.starts_with(kind));
            arguments.get(kind).or(is_named.then(|| arguments.get("entity-name").unwrap_or_default()))
        };
        let broker = entity("broker").or(arguments.get("broker-defaults"));
        let is_logger = arguments.get("entity-type") == Some("broker-loggers");

        let (subject, configs): (&str, Vec<&mut Configs>) = if let Some(name) = entity("topic") {
            if name.is_empty() || !is_known(name) {
                return self.problems.add(
                    Gap::Setting,
                    format!("left out a kafka-configs --alter, since its topic {}", unusable(name)),
                );
            }
            match self.cluster.topics.iter_mut().find(|topic| topic.name == name) {
                Some(topic) => (name, vec![&mut topic.config]),
                None => return self.no_such_topic(name, true),
            }
        } else if let Some(id) = broker.filter(|_| !is_logger) {
            let nodes = self
                .cluster
                .nodes
                .iter_mut()
                .filter(|node| id.is_empty() || node.id.is_some_and(|own| own.to_string() == id));
            ("the brokers", nodes.map(|node| &mut node.config).collect())
        } else if entity("user").is_some_and(|user| self.add_scram_user(user, arguments)) {
            return;
        } else {
            return self
                .problems
                .add(Gap::Harmless, "left out kafka-configs for users, quotas and the like".to_owned());
        };

        let added: Option<Vec<_>> = arguments.all("add-config").map(added_configs).collect();
        if added.is_none() || configs.is_empty() || arguments.has_unread || arguments.has("add-config-file") {
            self.problems
                .add(Gap::Setting, format!("some options of kafka-configs for {subject} could not be read"));
        }
        for config in configs {
            config.retain(|name, _| {
                arguments
                    .all("delete-config")
                    .flat_map(|list| list.split(','))
                    .all(|deleted| deleted.trim() != name)
            });
            config.extend(added.iter().flatten().flat_map(Configs::clone));
        }
        self.conditional.extend((!is_certain).then(|| subject.to_owned()));
    }
}

/// Says what is wrong with a value without showing it, since it might be a secret.
fn unusable(value: &str) -> String {
    let variable = value.split_once("${").map(|(_, rest)| &rest[..name_length(rest)]);
    match variable {
        Some(name) => format!("needs {name}, which is not set"),
        None if value.is_empty() => "has no value".to_owned(),
        None if is_known(value) => "has an invalid value".to_owned(),
        None => "is filled in at run time".to_owned(),
    }
}

/// Reads `1:2,2:3`. As in Kafka, all partitions need equally many distinct replicas.
fn assignments(text: &str) -> Option<Vec<Vec<i32>>> {
    let row = |row: &str| row.split(':').map(|id| id.trim().parse().ok()).collect::<Option<Vec<i32>>>();
    let rows: Vec<Vec<i32>> = text.split(',').map(row).collect::<Option<_>>()?;
    let is_valid =
        |row: &Vec<i32>| row.len() == rows[0].len() && SortedSet::from_iter(row).len() == row.len();
    rows.iter().all(is_valid).then_some(rows)
}

/// Reads `a=1,b=[x,y]`.
fn added_configs(text: &str) -> Option<Configs> {
    let mut in_list = false;
    let is_separator = |c: char| {
        in_list = (in_list || c == '[') && c != ']';
        c == ',' && !in_list
    };

    let pair = |pair: &str| {
        let (name, value) = pair.split_once('=').filter(|(name, _)| is_known(name))?;
        Some((name.trim().to_owned(), value.replace(['[', ']'], "")))
    };
    text.split(is_separator).map(pair).collect()
}
