//! Works out whether a container runs a broker, and with which properties.
//!
//! It does if it has the image of Apache, Confluent, Bitnami, wurstmeister, Debezium or Strimzi, or a variable such as
//! `KAFKA_LISTENERS`. For faults, its host is `broker-ID`. `confluent-local` and `fast-data-dev` also bring the
//! services that they run beside the broker. Each ZooKeeper server becomes a KRaft controller, and port 2181 stays
//! closed. A file whose only brokers are Redpanda is refused.

use std::cell::RefCell;

use trial_import_inputs::files;
use trial_import_shell::{Invocation, Trace};
use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedSet;

use super::moeenz;
use super::project::{Content, Mounts, Project};
use super::service::Service;
use crate::description::{Description, Topic};
use crate::images::{Image, Maker};
use crate::notes::Gap;
use crate::origins::{ConfigWay, ServiceStart};
use crate::tools::TOOLS;
use crate::{ImportError, documents, properties};

/// Parts of the commands that start a broker. All but the first are images' own scripts.
const LAUNCHERS: [&str; 6] =
    ["kafka-server-start", "start-kafka", "docker/run", "kafka/run.sh", "docker/configure", "docker/launch"];
/// The settings of Kafka's sample `server.properties` that differ from the defaults and matter.
const SAMPLE_PROPERTIES: [(&str, &str); 3] = [
    ("offsets.topic.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
    ("transaction.state.log.replication.factor", "1"),
];

/// A service as it starts.
pub(super) struct Container {
    pub service: Service,
    pub environment: Configs,
    /// The variables that have been asked for. Any other that is no property gets a note.
    used: RefCell<SortedSet<String>>,
    pub mounts: Mounts,
    /// The entrypoint and the command.
    pub words: Vec<String>,
    pub trace: Trace,
}

impl Container {
    pub fn new(mut service: Service, project: &Project) -> Result<Container, ImportError> {
        let environment = service.resolve_environment()?;
        let mounts = project.mounts(&service);
        let mut words = [&service.entrypoint[..], &service.command].concat();
        if service.image.contains("curl")
            && words.first().is_some_and(|it| it.starts_with('-') || it.contains("://"))
        {
            words.insert(0, "curl".to_owned());
        }

        let programs = [&LAUNCHERS[..], &TOOLS].concat();
        let shell = trial_import_shell::Container {
            environment: &environment,
            read: &|path| mounts.read(path),
            list: &|folder| mounts.list(folder),
            programs: &programs,
        };
        let mut trace = shell.follow(&words);
        for hook in service.hooks.iter().chain([&service.health_check]) {
            let later = shell.follow(hook);
            trace.calls.extend(later.calls);
            trace.uploads.extend(later.uploads);
            trace.is_incomplete |= later.is_incomplete;
        }
        Ok(Container { service, environment, used: RefCell::default(), mounts, words, trace })
    }

    /// Returns a variable that is not empty, and counts it as obeyed.
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.used.borrow_mut().insert(name.to_owned());
        self.exported().get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns the variables as the image's script finds them, with those that the command exports.
    pub fn exported(&self) -> &Configs {
        self.launches().next().map_or(&self.environment, |call| &call.environment)
    }

    /// Lists the variables that nothing has obeyed. A server's properties do not count.
    pub fn unused_variables(&self) -> Vec<String> {
        let mut names = match self.is_server() {
            true => self.image().maker().translate(self.exported()).others,
            false => self.exported().keys().cloned().collect(),
        };
        names.retain(|name| !self.used.borrow().contains(name));
        names
    }

    /// Returns the text of a file that is mounted, or that the command writes.
    pub fn read(&self, path: &str) -> Option<String> {
        self.trace.files.get(path).cloned().unwrap_or_else(|| self.mounts.read(path))
    }

    pub fn image(&self) -> Image<'_> {
        Image(&self.service.image)
    }

    /// The names by which other containers reach this one.
    pub fn hosts(&self) -> impl Iterator<Item = String> {
        let Service { name, hostname, container_name, .. } = &self.service;
        [name, hostname, container_name].into_iter().filter(|host| !host.is_empty()).cloned()
    }

    /// Lists the names and numbers in its variables and its command.
    pub fn terms(&self) -> impl Iterator<Item = &str> {
        let calls = self.trace.calls.iter().flat_map(|call| &call.words);
        let texts = self.environment.values().chain(&self.words).chain(calls);
        texts.flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && !"-_.".contains(c)))
    }

    pub fn mentions(&self, other: &Container) -> bool {
        other.hosts().any(|host| self.terms().any(|term| term == host))
    }

    pub fn is_zookeeper(&self) -> bool {
        self.image().name_and_tag().0.ends_with("zookeeper")
            || self.words.iter().any(|word| word.contains("zookeeper-server-start"))
    }

    fn launches(&self) -> impl Iterator<Item = &Invocation> {
        self.trace
            .calls
            .iter()
            .filter(|call| LAUNCHERS.iter().any(|launcher| call.words[0].contains(launcher)))
    }

    /// Tells brokers and controllers from other services, including tools that use a broker's image.
    pub fn is_server(&self) -> bool {
        let config = Maker::Other.translate(&self.environment).config;
        let listens = ["listeners", "advertised.listeners", "advertised.host.name", "process.roles"];
        let listens = listens.iter().any(|name| config.contains_key(*name));

        let script = self.words.join(" ");
        let mentions = |commands: &[&str]| commands.iter().any(|command| script.contains(command));
        let launches = self.launches().next().is_some() || (self.trace.is_incomplete && mentions(&LAUNCHERS));
        if script.trim().is_empty() || launches {
            listens || self.image().is_kafka() || self.launches().any(is_direct)
        } else {
            listens
                && !crate::tools::creates_topics(&self.trace)
                && !mentions(&["kafka-topics", "kafka-console", "zookeeper-server"])
        }
    }

    /// The properties that the broker starts with. Notes go to `cluster`.
    pub fn properties(&self, cluster: &mut Description) -> Result<Configs, ImportError> {
        let name = &self.service.name;
        let maker = self.image().maker();
        let mut translation = maker.translate(self.exported());
        let is_direct = self.direct_path().is_some();

        let path = self.mounted_path();
        let file = path.map(|path| self.read_properties(path, cluster)).transpose()?;
        self.note_unused_mounts(path, cluster);

        if self.skips_variables() {
            let names = Vec::from_iter(std::mem::take(&mut translation.config).into_keys());
            cluster.leave_out_settings(
                Gap::Harmless,
                &format!("{name} starts from a properties file and ignores its variables"),
                &names,
            );
        }
        cluster.leave_out_settings(Gap::Harmless, maker.prefix_rule(), &translation.ignored);
        if maker == Maker::Other && self.environment.keys().any(|variable| variable.starts_with("KAFKA_CFG_"))
        {
            cluster
                .notes
                .harmless()
                .push(format!("assumed that the image of {name} reads both KAFKA_ and KAFKA_CFG_ variables"));
        }
        cluster.leave_out(
            Gap::Files,
            &format!("edits that the command of {name} makes to"),
            &Vec::from_iter(self.trace.edited.clone()),
        );

        let edits_sample = translation.config.is_empty()
            || matches!(maker, Maker::Bitnami | Maker::Wurstmeister)
            || is_direct
            || self.service.image.contains("obsidiandynamics/")
            || !self.image().own_variables().is_empty();
        let sample = SAMPLE_PROPERTIES
            .iter()
            .filter(|_| edits_sample)
            .map(|(name, value)| (name.to_string(), value.to_string()));
        let mut config = file.unwrap_or_else(|| sample.collect());
        if maker == Maker::Moeenz && !is_direct {
            moeenz::complete(self, path.is_some(), &mut config);
        }
        for (variable, property, default) in self.image().own_variables() {
            let value = self
                .variable(variable)
                .or(*default)
                .map(|it| if it == "combined" { "broker,controller" } else { it });
            config.extend(value.map(|value| ((*property).to_owned(), value.to_owned())));
        }
        config.extend(translation.config);
        config.extend(self.overrides());
        cluster.notes.harmless().extend(super::startup::note(self, &config));

        // Other sources have hundreds of these, so later notes do not name them. Some change what is delivered.
        let may_decide = |name: &str| name.contains(".validation") || name.contains(".placement.");
        let foreign = config.extract_if(.., |name, _| name.starts_with("confluent.") && !may_decide(name));
        cluster.leave_out_settings(
            Gap::Harmless,
            "only Confluent's broker has these",
            &Vec::from_iter(foreign.map(|(name, _)| name)),
        );
        Ok(config)
    }

    /// Tells how a change of a config reaches this broker.
    pub fn start(&self) -> ServiceStart {
        let maker = self.image().maker();
        let path = self.mounted_path();
        let way = if self.direct_path().is_some() {
            ConfigWay::Overrides
        } else if self.skips_variables() {
            ConfigWay::File(path.unwrap_or(moeenz::PROPERTIES).to_owned())
        } else {
            let has_cfg = self.exported().keys().any(|variable| variable.starts_with("KAFKA_CFG_"));
            let needs_cfg = maker == Maker::Bitnami || (maker == Maker::Other && has_cfg);
            let prefix = if needs_cfg { "KAFKA_CFG_" } else { "KAFKA_" };
            ConfigWay::Variables { prefix, is_assumed: !self.image().is_known() }
        };

        let mut start = ServiceStart {
            way,
            file: None,
            unread: maker.translate(self.exported()).ignored,
            overridden: self.overrides().into_keys().collect(),
            is_single: maker == Maker::Moeenz,
        };
        if !matches!(start.way, ConfigWay::Variables { .. }) {
            start.unread = self.exported().keys().cloned().collect();
            if let Some(Content::File(file)) = path.and_then(|path| self.mounts.find(path)) {
                start.file = Some(file);
            }
        }
        start
    }

    /// Returns true if configs were taken from variables that the image may not read.
    pub fn has_doubtful_variables(&self) -> bool {
        !self.image().is_known()
            && !self.skips_variables()
            && !Maker::Other.translate(self.exported()).config.is_empty()
    }

    /// Returns the file that the command gives to Kafka's own start script, which knows nothing of variables.
    fn direct_path(&self) -> Option<&str> {
        let launch = self.launches().next().filter(|call| is_direct(call))?;
        launch.words[1..].iter().map(String::as_str).find(|word| !word.starts_with('-'))
    }

    /// Returns the path of the properties that the broker starts from, if they are mounted.
    fn mounted_path(&self) -> Option<&str> {
        let paths =
            self.direct_path().map_or_else(|| self.property_paths(self.image().maker()), |path| vec![path]);
        paths.into_iter().find(|path| self.mounts.find(path).is_some())
    }

    fn skips_variables(&self) -> bool {
        let is_direct = self.direct_path().is_some();
        match self.image().maker() {
            Maker::Moeenz => true,
            Maker::Bitnami => is_direct || self.mounted_path().is_some(),
            // The entrypoint of an unknown image may write the file before it runs the command.
            Maker::Other => {
                let replaces_entrypoint = !self.service.entrypoint.is_empty() && self.trace.edited.is_empty();
                is_direct && (replaces_entrypoint || self.service.image.contains("strimzi"))
            }
            Maker::Apache | Maker::Confluent | Maker::Wurstmeister => is_direct,
        }
    }

    /// Reads each `--override name=value`.
    fn overrides(&self) -> Configs {
        let words = self.launches().last().map_or(&self.words[..], |call| &call.words);
        let separate = words.windows(2).filter(|pair| pair[0] == "--override").map(|pair| pair[1].as_str());
        let attached = words.iter().filter_map(|word| word.strip_prefix("--override="));
        let pairs = separate.chain(attached).filter_map(|pair| pair.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// The places where the image looks for a `server.properties`.
    fn property_paths(&self, maker: Maker) -> Vec<&str> {
        let has_variables = !maker.translate(&self.environment).config.is_empty();
        match maker {
            Maker::Apache if has_variables => vec!["/mnt/shared/config/server.properties"],
            Maker::Apache => {
                vec!["/mnt/shared/config/server.properties", "/etc/kafka/docker/server.properties"]
            }
            Maker::Bitnami => vec![
                "/opt/bitnami/kafka/config/server.properties",
                "/bitnami/kafka/config/server.properties",
                "/opt/bitnami/kafka/conf/server.properties",
            ],
            Maker::Confluent => Vec::new(),
            Maker::Moeenz => vec![moeenz::PROPERTIES],
            Maker::Wurstmeister | Maker::Other => {
                let usual =
                    ["/mnt/shared/config/server.properties", "/bitnami/kafka/config/server.properties"];
                self.mounted_properties().chain(usual).collect()
            }
        }
    }

    fn mounted_properties(&self) -> impl Iterator<Item = &str> {
        let targets = self.mounts.by_target.keys().map(String::as_str);
        targets
            .filter(|target| target.ends_with("server.properties") || target.ends_with("/kafka.properties"))
    }

    fn note_unused_mounts(&self, used: Option<&str>, cluster: &mut Description) {
        let is_unused =
            |target: &&str| used.is_none_or(|used| !target.ends_with(used.trim_start_matches("./")));
        let mut unused: Vec<String> =
            self.mounted_properties().filter(is_unused).map(str::to_owned).collect();
        if used.is_none() {
            let inside = self.mounts.by_target.keys().map(|folder| format!("{folder}/server.properties"));
            unused.extend(inside.filter(|path| self.mounts.find(path).is_some()));
        }
        cluster.leave_out(
            Gap::Harmless,
            &format!("mounted where the image of {} does not read it", self.service.name),
            &unused,
        );
    }

    fn read_properties(&self, path: &str, cluster: &mut Description) -> Result<Configs, ImportError> {
        let name = &self.service.name;
        let source = match self.mounts.find(path) {
            Some(Content::Text(text)) => return properties::embedded(&format!("{name}: {path}"), &text),
            Some(Content::File(file)) if files::exists(&file) => {
                return documents::configs(&file, &files::read(&file)?);
            }
            Some(Content::File(file)) => file.display().to_string(),
            Some(Content::External) | None => path.to_owned(),
        };
        cluster.leave_out(Gap::Files, &format!("{name} needs these files, which were not found"), &[source]);
        Ok(Configs::new())
    }

    /// The topics in `KAFKA_CREATE_TOPICS`, which Apache's, Confluent's and Bitnami's images ignore.
    pub fn listed_topics(&self, cluster: &mut Description) {
        if self.image().maker() == Maker::Moeenz {
            cluster.topics.extend(moeenz::topics(self));
        }

        let variable = |name: &str| self.variable(name);
        let separator =
            variable("KAFKA_CREATE_TOPICS_SEPARATOR").filter(|text| text.len() == 1).unwrap_or(",");
        let name = if self.image().is_debeziums() { "CREATE_TOPICS" } else { "KAFKA_CREATE_TOPICS" };
        let list = variable(name).unwrap_or_default().trim_matches(['"', '\'']);

        if !list.is_empty()
            && matches!(
                self.image().maker(),
                Maker::Apache | Maker::Bitnami | Maker::Confluent | Maker::Moeenz
            )
        {
            if cluster.wiring.is_some() {
                return cluster.leave_out(
                    Gap::Harmless,
                    "your image ignores it too, and creates no topics",
                    &[name.to_owned()],
                );
            }
            let note = "took the topics in KAFKA_CREATE_TOPICS, but your image ignores that variable and does not create them";
            cluster.notes.harmless().push(note.to_owned());
        }
        cluster.topics.extend(list.split(separator).flat_map(str::split_whitespace).map(listed_topic));
    }
}

fn is_direct(launch: &Invocation) -> bool {
    launch.words[0].contains(LAUNCHERS[0])
}

/// Reads `name:partitions:replicas:cleanup.policy`.
fn listed_topic(entry: &str) -> Topic {
    let mut parts = entry.split(':');
    Topic {
        name: parts.next().unwrap_or_default().to_owned(),
        partitions: parts.next().and_then(|count| count.parse().ok()),
        replicas: parts.next().and_then(|count| count.parse().ok()),
        assignments: Vec::new(),
        config: parts.map(|policy| ("cleanup.policy".to_owned(), policy.to_owned())).collect(),
    }
}
