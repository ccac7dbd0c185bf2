//! Finds the registry, the REST proxy, ksqlDB and Connect among the services, and reads their settings as their images do.
//!
//! Served, they speak plain HTTP and ask for no authentication. Only the registry follows its image's version. Of
//! several groups of Connect workers or servers of ksqlDB, the first is taken. Another maker's registry only gets a
//! note.

use std::net::Ipv4Addr;

use trial_scenarios::ports::{Place, ServicePort};
use trial_scenarios::server_properties::Configs;

use super::broker::Container;
use super::{ports, uploads};
use crate::connect::Workers;
use crate::description::{Companions, Description};
use crate::images::property_name;
use crate::notes::Gap;
use crate::services::Instances;
use crate::{ImportError, ImportOptions};

const WORKER_IMAGES: [&str; 6] = [
    "cp-kafka-connect",
    "cp-kafka-connect-base",
    "cp-server-connect",
    "cp-server-connect-base",
    "cp-server-connect-datagen",
    "kafka-connect-datagen",
];
const JSON: &str = "org.apache.kafka.connect.json.JsonConverter";
/// The variables of Debezium's image, each with its property and its default. They replace those with `CONNECT_`.
const OF_DEBEZIUM: [(&str, &str, Option<&str>); 9] = [
    ("CONFIG_STORAGE_TOPIC", "config.storage.topic", None),
    ("GROUP_ID", "group.id", Some("1")),
    ("KEY_CONVERTER", "key.converter", Some(JSON)),
    ("OFFSET_FLUSH_INTERVAL_MS", "offset.flush.interval.ms", Some("60000")),
    ("OFFSET_FLUSH_TIMEOUT_MS", "offset.flush.timeout.ms", Some("5000")),
    ("OFFSET_STORAGE_TOPIC", "offset.storage.topic", None),
    ("SHUTDOWN_TIMEOUT", "task.shutdown.graceful.timeout.ms", Some("10000")),
    ("STATUS_STORAGE_TOPIC", "status.storage.topic", None),
    ("VALUE_CONVERTER", "value.converter", Some(JSON)),
];

/// The variables of a worker that runs inside ksqlDB's server.
const EMBEDDED: &str = "KSQL_CONNECT_";

/// A service of Kafka's family.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Connect,
    Registry,
    Rest,
    Ksql,
}

struct Traits {
    /// Its table in a scenario.
    table: &'static str,
    /// The start of its variables.
    prefix: &'static str,
    port: u16,
    /// Its own start script.
    script: &'static str,
}

impl Kind {
    const ALL: [Kind; 4] = [Kind::Connect, Kind::Registry, Kind::Rest, Kind::Ksql];

    fn traits(self) -> Traits {
        match self {
            Kind::Connect => {
                Traits { table: "connect", prefix: "CONNECT_", port: 8083, script: "connect-distributed" }
            }
            Kind::Registry => Traits {
                table: "registry",
                prefix: "SCHEMA_REGISTRY_",
                port: 8081,
                script: "schema-registry-start",
            },
            Kind::Rest => {
                Traits { table: "rest", prefix: "KAFKA_REST_", port: 8082, script: "kafka-rest-start" }
            }
            Kind::Ksql => Traits { table: "ksql", prefix: "KSQL_", port: 8088, script: "ksql-server-start" },
        }
    }

    /// Returns the port that a variable of the all-in-one image gives the service. Port 0 switches it off.
    fn port_in_all_in_one(self, container: &Container) -> Option<&str> {
        let variable = format!("{}_PORT", self.traits().table.to_ascii_uppercase());
        container.image().is_all_in_one().then(|| container.variable(&variable))?
    }

    fn runs_in(self, container: &Container) -> bool {
        let image = container.image().name_and_tag().0;
        let has = |variable: &str| container.environment.contains_key(variable);
        if container.is_server() {
            return (container.image().is_all_in_one()
                && self != Kind::Ksql
                && self.port_in_all_in_one(container) != Some("0"))
                || (image == "confluent-local" && self == Kind::Rest);
        }

        self.properties_file(container).is_some()
            || match self {
                Kind::Connect => is_worker(container) || has("KSQL_CONNECT_GROUP_ID"),
                Kind::Registry => is_registry(container),
                Kind::Rest => has("KAFKA_REST_BOOTSTRAP_SERVERS") || has("KAFKA_REST_ZOOKEEPER_CONNECT"),
                Kind::Ksql => {
                    has("KSQL_BOOTSTRAP_SERVERS") && !image.contains("cli") && !image.contains("examples")
                }
            }
    }

    /// Returns the path that a command gives to the service's own start script, which knows nothing of variables.
    fn properties_file(self, container: &Container) -> Option<&str> {
        let script = self.traits().script;
        let mut words = container.words.iter().flat_map(|word| word.split_whitespace());
        words.find(|word| word.trim_end_matches(".sh").ends_with(script))?;
        words.next().filter(|path| path.ends_with(".properties"))
    }

    fn properties(self, container: &Container, cluster: &mut Description) -> Result<Configs, ImportError> {
        let name = &container.service.name;
        let path = self.properties_file(container);
        if let Some((path, text)) = path.and_then(|path| Some((path, container.read(path)?))) {
            return crate::properties::embedded(&format!("{name}: {path}"), &text);
        }

        let mounted = container
            .service
            .volumes
            .keys()
            .filter(|it| it.ends_with(".properties") && !container.is_server());
        let files = Vec::from_iter(mounted.cloned().chain(path.map(str::to_owned)));
        cluster.leave_out(Gap::Harmless, &format!("files of {name}; only its variables are read"), &files);

        Ok(match self {
            Kind::Connect if Kind::Ksql.runs_in(container) => variables(container, EMBEDDED),
            Kind::Connect => worker_properties(container, cluster),
            _ => variables(container, self.traits().prefix),
        })
    }
}

/// Returns the services of Kafka's family in `containers`, and the names of the containers that run them. Those
/// that use one of `other_hosts` belong to another cluster.
pub(super) fn read(
    containers: &[&Container],
    other_hosts: &[String],
    options: &ImportOptions,
    cluster: &mut Description,
) -> Result<(Companions, Vec<String>), ImportError> {
    let mut found = Companions::default();
    let mut names = Vec::new();
    let mut tagged = Vec::new();
    for container in
        containers.iter().filter(|it| super::replicas(it) != Ok(0) && !is_foreign(it, other_hosts))
    {
        uploads::add_connectors(container, containers, &mut found, cluster);
        for kind in Kind::ALL.into_iter().filter(|kind| kind.runs_in(container)) {
            let name = container.service.name.clone();
            let count = super::replicas(container)?;
            let mut config = kind.properties(container, cluster)?;
            names.push(name.clone());

            let group = config.get("group.id");
            if kind != Kind::Connect
                || found.workers.first().is_none_or(|first| first.config.get("group.id") == group)
            {
                add_ports(kind, container, count, &mut config, options, cluster)?;
            }

            let (image, tag) = container.image().name_and_tag();
            let version = (image == "cp-schema-registry" && !tag.is_empty()).then(|| tag.to_owned());
            tagged.extend((kind != Kind::Registry && !tag.is_empty()).then(|| name.clone()));
            match kind {
                Kind::Connect => {
                    add_workers(&mut found.workers, Workers { name, count: Some(count), config }, cluster)
                }
                Kind::Registry => found.registry.push(Instances { name, count, version, config }),
                Kind::Rest => found.rest.push(Instances { name, count, version, config }),
                Kind::Ksql => found.ksql.push(Instances { name, count, version, config }),
            }
        }
    }

    tagged.dedup();
    cluster.leave_out_settings(
        Gap::Harmless,
        "Trial has one version each of Connect, the REST proxy and ksqlDB",
        &Vec::from_iter(tagged.iter().map(|name| format!("the image tag of {name}"))),
    );
    if found.workers.is_empty() {
        let homeless = Vec::from_iter(found.connectors.drain(..).map(|it| it.name().to_owned()));
        cluster.not_obeyed.extend(homeless.iter().map(|name| format!("connector {name}")));
        cluster.leave_out(
            Gap::Harmless,
            "connectors, since no service was recognized as a worker",
            &homeless,
        );
    }
    Ok((found, names))
}

pub(super) fn is_companion(container: &Container) -> bool {
    Kind::ALL.into_iter().any(|kind| kind.runs_in(container))
}

/// Returns true for a registry or a REST proxy. Among containers, Connect and ksqlDB stay real: they run the user's
/// plugins, and reach systems that Trial's would not.
pub(super) fn is_replaceable(container: &Container, other_hosts: &[String]) -> bool {
    let runs = |kinds: [Kind; 2]| kinds.into_iter().any(|kind| kind.runs_in(container));
    runs([Kind::Registry, Kind::Rest])
        && !runs([Kind::Connect, Kind::Ksql])
        && super::replicas(container) != Ok(0)
        && !is_foreign(container, other_hosts)
}

/// Returns true if the service's clients expect HTTPS or a login, which Trial's services lack.
pub(super) fn is_secured(container: &Container) -> bool {
    container.environment.iter().any(|(name, value)| {
        (name.ends_with("_LISTENERS") && value.to_ascii_lowercase().contains("https:"))
            || (name.ends_with("_AUTHENTICATION_METHOD") && !value.eq_ignore_ascii_case("none"))
    })
}

fn is_foreign(container: &Container, other_hosts: &[String]) -> bool {
    let lists = container.environment.iter().filter(|(name, _)| name.ends_with("BOOTSTRAP_SERVERS"));
    let mut words = lists.flat_map(|(_, list)| list.split([',', ':', '/']));
    words.any(|word| other_hosts.iter().any(|host| host == word.trim()))
}

/// Takes the service's port out of `config`, if the cluster is to be served.
fn add_ports(
    kind: Kind,
    container: &Container,
    count: u32,
    config: &mut Configs,
    options: &ImportOptions,
    cluster: &mut Description,
) -> Result<(), ImportError> {
    let Some((wiring, options)) = cluster.wiring.as_mut().zip(options.serve.as_ref()) else { return Ok(()) };
    let Traits { table: service, port: usual, .. } = kind.traits();
    let given =
        ["listeners", "rest.port", "port"].map(|name| config.remove(name)).into_iter().flatten().next();
    let given = given.as_deref().or(kind.port_in_all_in_one(container)).unwrap_or_default();
    if given.to_ascii_lowercase().contains("https:") {
        cluster
            .notes
            .harmless()
            .push(format!("the listeners of {} speak plain HTTP here, not HTTPS", container.service.name));
    }

    let number = |address: &str| address.rsplit(':').next()?.trim_matches([' ', '/', '"', '\'']).parse().ok();
    let mut numbers = Vec::from_iter(given.split(',').filter_map(number));
    numbers.extend(numbers.is_empty().then_some(usual));
    numbers.dedup();
    let mut places = Vec::new();
    for number in &numbers {
        match &mut wiring.replacement {
            Some(plan) => {
                places.push(plan.place(&container.service.name, (Ipv4Addr::UNSPECIFIED, *number).into()))
            }
            None => places.extend(ports::published(container, *number, options.bind)?),
        }
    }
    places.extend(places.is_empty().then_some(Place::Internal(numbers[0])));

    // Only one replica can have a published port.
    let first = wiring.services.iter().rfind(|it| it.service == service).map_or(0, |it| it.instance + 1);
    let replicas = (first + 1..first + count as usize).map(|instance| (instance, Place::Internal(0)));
    let all = places.into_iter().map(|place| (first, place)).chain(replicas);
    wiring.services.extend(all.map(|(instance, place)| ServicePort { service, instance, place }));
    Ok(())
}

fn is_worker(container: &Container) -> bool {
    let has = |variable: &str| container.environment.contains_key(variable);
    let is_known = WORKER_IMAGES.contains(&container.image().name_and_tag().0);
    // Without variables, such an image only lends its tools to a script.
    has("CONNECT_GROUP_ID") && has("CONNECT_BOOTSTRAP_SERVERS")
        || has("CONFIG_STORAGE_TOPIC")
        || (is_known || is_of_debezium(container))
            && container.environment.keys().any(|it| it.starts_with("CONNECT_"))
}

fn is_of_debezium(container: &Container) -> bool {
    container.service.image.contains("debezium/connect")
        || container.environment.contains_key("CONFIG_STORAGE_TOPIC")
}

fn is_registry(container: &Container) -> bool {
    let has_store = container.environment.keys().any(|it| it.starts_with("SCHEMA_REGISTRY_KAFKASTORE_"));
    let is_plain = container.service.entrypoint.is_empty() && container.service.command.is_empty();
    has_store || (container.image().name_and_tag().0 == "cp-schema-registry" && is_plain)
}

/// Translates the variables that start with `prefix`.
fn variables(container: &Container, prefix: &str) -> Configs {
    let own =
        container.exported().keys().filter(|variable| prefix == EMBEDDED || !variable.starts_with(EMBEDDED));
    let property = |variable: &String| {
        let name = property_name(variable.strip_prefix(prefix)?);
        Some((name, container.variable(variable).unwrap_or_default().to_owned()))
    };
    own.filter_map(property).collect()
}

fn worker_properties(container: &Container, cluster: &mut Description) -> Configs {
    let own = if is_of_debezium(container) { &OF_DEBEZIUM[..] } else { &[] };
    let mut config = variables(container, "CONNECT_");
    for converter in
        ["key.converter", "value.converter"].into_iter().filter(|_| container.image().is_all_in_one())
    {
        config
            .entry(converter.to_owned())
            .or_insert_with(|| "io.confluent.connect.avro.AvroConverter".to_owned());
        config.entry(format!("{converter}.schema.registry.url")).or_default();
    }

    let mut replaced = Vec::new();
    for (variable, property, default) in own {
        if let Some(value) = container.variable(variable).or(*default)
            && config.insert((*property).to_owned(), value.to_owned()).is_some_and(|old| old != value)
        {
            replaced.push(format!("CONNECT_{}", property.replace('.', "_").to_ascii_uppercase()));
        }
    }
    cluster.leave_out_settings(
        Gap::Harmless,
        "Debezium's image replaces these with its own variables or their defaults",
        &replaced,
    );
    config
}

/// Services with one `group.id` are one cluster of workers.
fn add_workers(clusters: &mut Vec<Workers>, new: Workers, cluster: &mut Description) {
    let Some(known) = clusters.iter_mut().find(|it| it.config.get("group.id") == new.config.get("group.id"))
    else {
        return clusters.push(new);
    };
    known.count = known.count.zip(new.count).map(|(known, new)| known + new);

    let differing = new.config.iter().filter(|(name, value)| known.config.get(*name) != Some(*value));
    let differing = Vec::from_iter(differing.map(|(name, _)| name.clone()));
    cluster.leave_out_settings(
        Gap::Harmless,
        &format!("{} gets the settings of {}", new.name, known.name),
        &differing,
    );
}
