//! Reads docker-compose files. Later files override earlier ones, as with `docker compose -f A -f B`.
//!
//! It follows `include`, `extends`, `!reset`, `!override`, `.env` and `env_file`. A folder gives the files
//! that Compose would pick in it. A variable that is not set is empty, with a note, unless it is required. `--profile` or
//! `COMPOSE_PROFILES` switches profiles on. A `server.properties` from `volumes`, `configs` or `secrets`
//! counts where the image reads it, and so does `--override`. Apache's and Confluent's images ignore
//! `KAFKA_CFG_` variables. Bitnami's needs that prefix, except for about 30 older names. An image that Trial does not know is
//! taken to read `KAFKA_` variables, and a verdict says so.
//!
//! As in Compose, the first of these that sets a variable wins: the shell, the `.env` of the named folder, and the
//! `.env` beside the first file. `--env-file` or `COMPOSE_ENV_FILES` replaces both `.env` files, and
//! `COMPOSE_DISABLE_ENV_FILE` skips them. `COMPOSE_PROJECT_NAME` defaults to the project's `name`, or to its folder's.
//! An unset `${NAME:?}` is an error in any service.
//!
//! Topics come from `KAFKA_CREATE_TOPICS`, and from `kafka-topics` and `kafka-configs` in commands and
//! mounted scripts. `companions` reads the other services of Kafka's family, and `uploads` their connectors.
//! `served` adds what only real clients need: ids, listeners and security. `replacement` plans an override file.

mod broker;
mod companions;
mod environment;
mod listeners;
mod moeenz;
mod ports;
mod project;
mod replacement;
mod restart;
mod security;
mod served;
mod service;
mod startup;
mod uploads;
mod variables;

use std::rc::Rc;

use trial_import_inputs::{files, first_few};
use trial_scenarios::START_SCRIPT_OF;
use trial_scenarios::server_properties::Configs;
use trial_sorted::{Sort, SortedSet};
use trial_text::yaml::Yaml;

use crate::description::{BROKERS_MAX, Description, Node};
use crate::documents::Document;
use crate::notes::Gap;
use crate::properties::{self, QUORUM_LISTS};
use crate::{ImportError, ImportOptions, tools};
use broker::Container;
use environment::{OVERRIDE_NAMES, USUAL_NAMES};
use project::Project;
use service::Context;

pub(crate) use environment::default_files;
pub use replacement::{OVERRIDE_MARK, ReplacedService, Replacement, ServiceRole};
pub(crate) use service::split;

/// Fields that Helm values have beside an `image`, and services do not.
const OF_CHARTS: [&str; 8] =
    ["brokers", "enabled", "imageTag", "persistence", "replicaCount", "replicas", "resources", "tag"];

/// Returns true for a compose file, and false for other YAML.
pub(crate) fn is_compose(file: &Yaml) -> bool {
    let is_yaml_path = |path: &String| path.ends_with(".yml") || path.ends_with(".yaml");
    let is_include =
        |entry: &Yaml| entry.texts().iter().chain(&entry.at(&["path"]).texts()).any(is_yaml_path);
    let has_only = |fields: &[&str]| {
        file.fields().next().is_some() && file.fields().all(|(name, _)| fields.contains(&name))
    };
    services(file).is_set()
        || file.at(&["include"]).items().iter().any(is_include)
        || has_only(&["configs", "secrets"])
}

/// The services of a compose file. The oldest format has them at the top level.
fn services(file: &Yaml) -> Yaml {
    let services = file.at(&["services"]);
    let is_service = |value: &Yaml| {
        ["image", "build"].iter().any(|field| value.at(&[field]).text().is_some())
            && value.fields().all(|(field, _)| !OF_CHARTS.contains(&field))
    };
    let is_oldest = !file.at(&["kind"]).is_set() && file.fields().any(|(_, value)| is_service(value));
    match services.fields().next() {
        Some(_) => services.clone(),
        None if is_oldest => file.clone(),
        None => Yaml::default(),
    }
}

pub(crate) fn read(
    files: &[Document],
    options: &ImportOptions,
    cluster: &mut Description,
) -> Result<(), ImportError> {
    // Trial's own override hides the very services that it stands in for.
    let files = &Vec::from_iter(files.iter().filter(|file| !is_own_override(file)).cloned());
    let Some(first) = files.first() else { return Ok(()) };
    let mut project = Project::default();
    let mut usage = variables::Usage::default();
    let variables = environment::of_project(files, options, &mut usage)?;
    project.usage.unset = usage.unset;
    let context = Context { folder: first.beside(""), variables: Rc::new(variables) };
    for file in files {
        project.add(file, &context, 0)?;
    }
    if options.working_folder.is_none() {
        note_unnamed_override(files, cluster);
    }
    cluster.leave_out(Gap::Files, "included files that were not found", &project.missing);

    let services = std::mem::take(&mut project.services);
    let containers = services.into_iter().map(|service| Container::new(service, &project));
    let mut containers = containers.collect::<Result<Vec<_>, _>>()?;
    let profiles = keep_active(&mut containers, options, &context.variables, cluster)?;

    served::share_ports(&mut containers);

    let (servers, mut others): (Vec<_>, Vec<_>) = containers.into_iter().partition(Container::is_server);
    let (servers, foreign) = add_nodes(servers, options, cluster)?;
    if servers.is_empty()
        && options.serve.is_some()
        && let Some(other) = others.iter().find(|it| it.image().name_and_tag().0 == "redpanda")
    {
        let what = "runs Redpanda, which Trial does not model; `trial serve --all --listen 127.0.0.1:PORT` gives you Kafka in its place";
        return Err(ImportError::new(&other.service.name, what));
    }
    restart::add_supervisor(&servers, cluster);
    if let Some(serve) = options.serve.as_ref().filter(|_| !servers.is_empty()) {
        served::add_wiring(&servers, &mut others, &foreign, serve, cluster)?;
    }

    let other_hosts: Vec<String> = foreign.iter().flat_map(Container::hosts).collect();
    let mut members = Vec::new();
    if cluster.companions.is_some() {
        let (found, names) =
            companions::read(&Vec::from_iter(servers.iter().chain(&others)), &other_hosts, options, cluster)?;
        (cluster.companions, members) = (Some(found), names);
    }
    note_other_services(others.iter().filter(|other| !members.contains(&other.service.name)), cluster);

    // A job that changes topics waits for the one that creates them.
    others.stable_sort_by_key(|other| !tools::creates_topics(&other.trace));
    for server in &servers {
        if let Some(release) = server.image().release() {
            cluster.set_release(release);
        }
        cluster.server_files.starts.insert(server.service.name.clone(), server.start());
        if server.has_doubtful_variables() && !options.no_load && options.serve.is_none() {
            doubt_variables(server, cluster);
        }
        server.listed_topics(cluster);
        add_script(server, &other_hosts, cluster);
    }
    if cluster.release.is_none() && !servers.is_empty() {
        let kafka = trial_node::KafkaVersion::default();
        let setting = if cluster.wiring.is_some() { "--kafka" } else { "kafka under [cluster]" };
        cluster.notes.harmless().push(format!(
            "assumed Kafka {kafka}, since the brokers' image shows no version; set {setting} to yours"
        ));
    }
    for other in others.iter().filter(|other| may_set_up_kafka(other) && replicas(other) != Ok(0)) {
        add_script(other, &other_hosts, cluster);
    }
    for container in servers.iter().chain(&others) {
        for skipped in container.mounts.skipped.borrow().iter() {
            cluster.notes.skip(skipped);
        }
    }

    if let Some(plan) = cluster.wiring.as_mut().and_then(|wiring| wiring.replacement.as_mut()) {
        let containers = servers.iter().chain(&others).chain(&foreign);
        plan.add_inputs(files, &project.usage, containers);
        plan.profiles = profiles;
    }

    let is_member = |other: &&Container| members.contains(&other.service.name);
    let family = Vec::from_iter(servers.iter().chain(others.iter().filter(is_member)));
    let unused = SortedSet::from_iter(family.iter().flat_map(|container| container.unused_variables()));
    cluster.leave_out_settings(
        Gap::Harmless,
        "variables of the JVM, of logging or of the image",
        &Vec::from_iter(unused),
    );
    served::note_unused(&family, cluster);

    let relevant =
        family.into_iter().chain(others.iter().filter(|other| servers.is_empty() || may_set_up_kafka(other)));
    project.usage.unset.extend(relevant.flat_map(|container| container.service.usage.unset.clone()));
    if !project.usage.unset.is_empty() {
        let names = Vec::from_iter(project.usage.unset).join(", ");
        cluster
            .notes
            .harmless()
            .push(format!("not set in the shell or in .env, and therefore empty: {names}"));
    }
    Ok(())
}

/// Keeps a pass from standing for a broker that may ignore its configs.
fn doubt_variables(server: &Container, cluster: &mut Description) {
    let image = match server.image().name_and_tag().0 {
        "" => format!("the image that {} builds", server.service.name),
        _ => files::without_login(&server.service.image),
    };
    cluster.not_obeyed.insert(format!("{START_SCRIPT_OF}{image}"));
    cluster.assume(Gap::Harmless, format!("that {image} reads KAFKA_ variables"));
}

fn is_own_override(file: &Document) -> bool {
    file.yaml.at(&[OVERRIDE_MARK]).is_set()
}

fn note_other_services<'a>(others: impl Iterator<Item = &'a Container>, cluster: &mut Description) {
    let name = |other: &Container| other.service.name.clone();
    if cluster.wiring.is_none() {
        return cluster.leave_out(
            Gap::Harmless,
            "services other than brokers and controllers",
            &Vec::from_iter(others.map(name)),
        );
    }

    let others = others.filter(|other| !other.is_zookeeper());
    let (jobs, rest): (Vec<_>, Vec<_>) =
        others.partition(|it| !it.trace.calls.is_empty() || uploads::has_connectors(it));
    for (start, services) in [
        ("took topics, configs, users, ACLs and connectors, but nothing else, from the scripts of", jobs),
        ("not started, and left to you:", rest),
    ] {
        let names = Vec::from_iter(services.into_iter().map(name));
        cluster.notes.harmless().extend((!names.is_empty()).then(|| format!("{start} {}", names.join(", "))));
    }
}

fn note_unnamed_override(files: &[Document], cluster: &mut Description) {
    if let [only] = files
        && USUAL_NAMES.iter().any(|name| only.path.ends_with(name))
    {
        let found = OVERRIDE_NAMES.iter().map(|name| only.beside(name)).filter(|path| files::exists(path));
        let found: Vec<String> = found.map(|path| files::shown(&path)).collect();
        cluster.leave_out(
            Gap::Files,
            "`docker compose up` would apply it; name it too, or the folder",
            &found,
        );
    }
}

/// Drops the services whose profiles are off. If that would leave no broker, the first broker's profile is on.
/// Returns the active profiles.
fn keep_active(
    containers: &mut Vec<Container>,
    options: &ImportOptions,
    variables: &Configs,
    cluster: &mut Description,
) -> Result<Vec<String>, ImportError> {
    let known: SortedSet<&String> =
        containers.iter().flat_map(|container| &container.service.profiles).collect();
    if let Some(unknown) = options.profiles.iter().find(|name| *name != "*" && !known.contains(name)) {
        let known = first_few(&Vec::from_iter(known.into_iter().cloned()));
        let hint = if known.is_empty() { String::new() } else { format!("; found only {known}") };
        return Err(ImportError::new(
            format!("--profile {unknown}"),
            format!("no service has this profile{hint}"),
        ));
    }

    let mut active = options.profiles.clone();
    if let Some(list) = variables.get("COMPOSE_PROFILES").filter(|_| active.is_empty()) {
        active.extend(list.split(',').map(|name| name.trim().to_owned()));
    }
    let is_on = |container: &Container, active: &[String]| {
        let own = &container.service.profiles;
        own.is_empty() || active.iter().any(|name| name == "*" || own.contains(name))
    };

    let servers = || containers.iter().filter(|container| container.is_server());
    if let Some(first) = servers().next().filter(|_| !servers().any(|server| is_on(server, &active))) {
        let profile = first.service.profiles[0].clone();
        cluster
            .notes
            .harmless()
            .push(format!("assumed the profile {profile}, since no broker runs without one; see --profile"));
        active.push(profile);
    }

    let off = containers.extract_if(.., |container| !is_on(container, &active));
    let off: Vec<String> =
        off.map(|off| format!("{} ({})", off.service.name, off.service.profiles.join(" or "))).collect();
    cluster.leave_out(Gap::Harmless, "services whose profile is off; see --profile", &off);
    Ok(active)
}

/// Adds the nodes of one cluster. Returns its servers, and those of the other clusters.
fn add_nodes(
    servers: Vec<Container>,
    options: &ImportOptions,
    cluster: &mut Description,
) -> Result<(Vec<Container>, Vec<Container>), ImportError> {
    let mut candidates: Vec<Description> = Vec::new();
    for server in &servers {
        let mut own = Description::default();
        let node = properties::node(server.service.name.clone(), server.properties(&mut own)?);
        own.nodes = match replicas(server)? {
            0 => continue,
            1 => vec![node],
            count => vec![Node { id: None, ..node }; count as usize],
        };

        let is_peer =
            |known: &&mut Description| known.nodes.iter().any(|other| share_quorum(&own.nodes[0], other));
        match candidates.iter_mut().find(is_peer) {
            Some(known) => {
                known.nodes.extend(own.nodes);
                known.notes.append(own.notes);
            }
            None => candidates.push(own),
        }
    }
    if candidates.is_empty() {
        return Ok((Vec::new(), servers));
    }

    let names: Vec<String> = candidates.iter().map(|candidate| candidate.nodes[0].name.clone()).collect();
    let Description { nodes, notes, .. } = candidates.swap_remove(cluster.choose(&names, options)?);
    let parts =
        servers.into_iter().partition(|server| nodes.iter().any(|node| node.name == server.service.name));
    cluster.notes.append(notes);
    properties::add_nodes(nodes, cluster);
    Ok(parts)
}

fn replicas(container: &Container) -> Result<u32, ImportError> {
    let service = &container.service;
    let Some(given) = [&service.scale, &service.replicas].into_iter().find(|given| !given.is_empty()) else {
        return Ok(1);
    };
    let invalid =
        || ImportError::new(&service.name, format!("replicas: expected a number from 0 to {BROKERS_MAX}"));
    given.parse().ok().filter(|count| *count <= BROKERS_MAX).ok_or_else(invalid)
}

fn may_set_up_kafka(container: &Container) -> bool {
    let Container { service, trace, .. } = container;
    let has_telling_name =
        service.name.contains("topic") || (service.name.contains("kafka") && !service.name.contains("ui"));
    let is_unread = !trace.missing.is_empty() || !service.missing.is_empty();
    let calls_tools =
        trace.calls.iter().any(|call| tools::TOOLS.iter().any(|tool| call.words[0].contains(tool)));
    calls_tools
        || uploads::has_connectors(container)
        || service.name.contains("topic")
        || trace.is_incomplete
        || container.image().is_kafka()
        || (has_telling_name && is_unread)
        || (service.image.is_empty() && !service.missing.is_empty())
}

fn add_script(container: &Container, other_hosts: &[String], cluster: &mut Description) {
    let Container { service, trace, .. } = container;
    tools::apply(&service.name, trace, other_hosts, cluster);
    if service.name.contains("topic") && trace.calls.is_empty() {
        let name = &service.name;
        let gap = Gap::Files.only_if(["creat", "init", "setup"].iter().any(|it| name.contains(it)));
        cluster
            .notes
            .add(gap, format!("{name}: found no kafka-topics command, so its topics may be missing"));
    }

    let is_of_image =
        |script: &&String| container.is_server() && ["entrypoint.sh", "run.sh"].contains(&script.as_str());
    let missing: Vec<String> =
        service.missing.iter().chain(trace.missing.iter().filter(|it| !is_of_image(it))).cloned().collect();
    // An application's `.env` is seldom in its repository.
    let is_of_kafka = container.is_server() || container.image().is_kafka() || service.name.contains("topic");
    cluster.leave_out(
        Gap::Files.only_if(is_of_kafka),
        &format!("{} needs these files, which were not found", service.name),
        &missing,
    );
}

/// Returns true unless the nodes list different controllers or ZooKeeper servers, or each only itself.
fn share_quorum(a: &Node, b: &Node) -> bool {
    let servers = |node: &Node| -> Vec<String> {
        let lists = QUORUM_LISTS.iter().filter_map(|key| node.config.get(*key));
        let entries = lists.flat_map(|list| list.split(',')).filter_map(|server| server.rsplit('@').next());
        entries.map(|server| server.trim().to_owned()).collect()
    };
    let ours = servers(a);
    let theirs = servers(b);
    let are_single = ours.len() == 1 && a.is_controller && b.is_controller && a.id == b.id;
    ours.is_empty() || theirs.is_empty() || (!are_single && ours.iter().any(|server| theirs.contains(server)))
}
