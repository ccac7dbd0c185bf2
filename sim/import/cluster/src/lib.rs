//! Writes a scenario from a running cluster or from the files that describe one.
//!
//! ```text
//! properties, compose, kubernetes, helm, terraform, live
//!    -> Description: the cluster as its source has it
//!    -> Layout: brokers, controllers, racks, one set of configs
//!    -> topics: those that fit in a run
//!    -> write: the scenario, with a load and a fault
//! ```
//!
//! `clients` reads the producers and consumers of a repository, which take the place of a made-up load.
//! `origins` leads from a fix of the scenario back to the lines of the files.
//! `connect` and `services` add theirs to such a scenario.
//! `wiring` adds ids, security and ports, if a Compose project is to be served.
//! `mirrors` describes one cluster for each of MirrorMaker's aliases.
//! `evidence` reads an incident's logs, and adds what happened.
//! `stated` tells what files and logs say, without a scenario, for a search for an error's causes.
//! `test_broker` reads the broker that a test asks of Spring or Testcontainers.
//!
//! Architecture invariant: a config's value reaches the output only if Trial acts on that config. Secrets stay
//! out without anyone having to recognize them. Only a served project keeps its users' passwords and its keys,
//! which the caller must not save.
//!
//! Architecture invariant: an import runs nothing. It follows shell scripts and Terraform on paper, and notes
//! what only a run could tell.
//!
//! Architecture invariant: a note has a `Gap`, which says whether it makes a pass inconclusive. Those that do stand in the
//! scenario as `[[unknown]]`, so every command that runs it reaches the same verdict.
//!
//! Up to eight topics share the load: first one for each combination of replication factor,
//! `min.insync.replicas`, unclean election and cleanup policy, then those that groups read. Each gets up to
//! three of its groups, with up to three members. The other topics exist but stay idle.

mod appsettings;
mod clients;
mod compose;
mod connect;
mod description;
mod design;
mod documents;
mod evidence;
mod examples;
mod fields;
mod foreign;
mod helm;
mod images;
mod kubernetes;
mod layout;
#[cfg(not(target_family = "wasm"))]
mod live;
mod mirrors;
mod notes;
mod options;
mod origins;
mod properties;
mod sections;
mod services;
mod sources;
pub mod stated;
mod terraform;
mod test_broker;
mod tools;
mod topics;
mod wiring;
mod write;

use std::path::{Path, PathBuf};

use trial_import_inputs::dropped;
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;
use trial_scenarios::ports::PortPlan;
use trial_scenarios::server_properties::LeftOut;
use trial_sorted::{Sort, SortedMap};

use clients::Clients;
use connect::ConnectSetup;
use description::Description;
use layout::Layout;
use notes::Gap;
use sources::Sources;

pub use clients::observed;
pub use compose::{OVERRIDE_MARK, ReplacedService, Replacement, ServiceRole};
pub use design::Design;
pub use options::{ContainerOptions, FailingPart, ImportOptions, PARTITIONS_DEFAULT, Question, ServeOptions};
pub use origins::{Advice, Defect, Origins, Place};
pub use test_broker::{StandIn, TestBroker};
pub use trial_import_inputs::{FileAccount, ImportError};

/// A scenario that has been checked.
#[derive(Clone, Debug)]
pub struct Imported {
    /// The scenario file. It starts with the notes, as comments.
    pub toml: String,
    /// The cluster in one line.
    pub summary: String,
    /// Everything that was assumed, changed or left out, with reasons.
    pub notes: Vec<String>,
    /// The lines that tell an incident. Empty if the source shows none.
    pub timeline: Vec<String>,
    /// The share of each file that was understood.
    pub files: Vec<FileAccount>,
    /// The ports of a Compose project, if [`ImportOptions::serve`] is set.
    pub ports: Option<PortPlan>,
    /// The plan of an override file, if [`ServeOptions::containers`] is set.
    pub replacement: Option<Replacement>,
    /// The relation of the scenario to the files.
    pub design: Design,
}

/// Lists the files that `docker compose` reads when it runs in `folder`.
///
/// # Errors
/// [`ImportError`].
pub fn compose_files(folder: &Path, options: &ImportOptions) -> Result<Vec<PathBuf>, ImportError> {
    compose::default_files(folder, options)
}

/// Imports files and folders. `-` stands for standard input.
///
/// # Errors
/// [`ImportError`].
pub fn from_files(paths: &[PathBuf], options: &ImportOptions) -> Result<Imported, ImportError> {
    let options = &options.for_paths(paths);
    let has_load = !options.no_load && options.serve.is_none();
    let clients = if has_load { Clients::read(paths, options)? } else { Clients::default() };
    if options.clients_only && clients.is_empty() {
        return Err(ImportError::new(
            "--clients-only",
            "the files have no producer or consumer that Trial can read",
        ));
    }

    let with = |clients: Clients, options: &ImportOptions| {
        let mut files = clients.accounts();
        let mut sources = Sources::gather(paths, options, clients)?;
        files.append(&mut sources.accounts);
        Ok(Imported { files, ..from_sources(sources, options)? })
    };
    let imported = with(clients.clone(), options)?;

    // One broker would fail every run, and so hide the clients' mistakes.
    let must_survive =
        options.question.is_some_and(Question::forbids_loss) && options.failing_brokers != Some(0);
    let Some(defect) = imported.design.origins.lone_broker().filter(|_| must_survive && !clients.is_empty())
    else {
        return Ok(imported);
    };
    let mut clients = clients;
    clients.leave_out_servers();
    clients.defects.push(defect);
    with(
        clients,
        &ImportOptions { clients_only: true, profiles: Vec::new(), env_files: Vec::new(), ..options.clone() },
    )
}

/// Imports the texts of files, by their names. A compose file finds its `.env` and mounted files among them.
///
/// # Errors
/// [`ImportError`].
pub fn from_contents(
    files: SortedMap<String, String>,
    options: &ImportOptions,
) -> Result<Imported, ImportError> {
    let is_companion = |name: &&String| files.len() > 1 && (name.ends_with(".env") || name.ends_with(".sh"));
    let mut names = Vec::from_iter(files.keys().filter(|name| !is_companion(name)));
    // A drop has no order, and later files win.
    names.stable_sort_by_key(|name| (name.contains(".override."), name.len()));
    let paths = Vec::from_iter(names.into_iter().map(PathBuf::from));

    dropped::with(files, || from_files(&paths, options))
}

fn from_sources(mut sources: Sources, options: &ImportOptions) -> Result<Imported, ImportError> {
    // A campaign examines the design, whatever logs lie in the repository.
    if sources.evidence.is_empty() || (options.prefers_plain_cluster && sources.has_clients()) {
        return from_configs(sources, options);
    }

    // Evidence that lies among config files counts only if it shows an incident, and displaces no mirror or connector.
    let evidence = std::mem::take(&mut sources.evidence);
    let plain = sources.without_stray(&evidence.files).and_then(|rest| from_configs(rest, options).ok());
    sources.drop_clients(Gap::Harmless, "an incident has its own load");
    let has_services = sources.clone().drop_services();
    let replay = sources
        .describe_beside_evidence(&evidence.files, options)
        .and_then(|cluster| checked(evidence.scenario(cluster, options)?));
    let has_incident = replay.as_ref().is_ok_and(|it| !it.timeline.is_empty());
    plain.filter(|_| has_services || !has_incident).map_or(replay, Ok)
}

fn from_configs(mut sources: Sources, options: &ImportOptions) -> Result<Imported, ImportError> {
    if options.from.is_some() || options.until.is_some() {
        return Err(ImportError::new(
            "--from and --until",
            "apply only to logs, and the files hold no line that Trial can use",
        ));
    }

    if options.prefers_plain_cluster && !sources.kafka_names().is_empty() {
        let cluster = sources.describe(options)?;
        return convert(cluster, ConnectSetup::default(), options);
    }

    let (mirroring, mut connect) = sources.take_services()?;
    let flows = mirroring.flow_names();
    if !flows.is_empty() && options.cluster.is_none() {
        sources.drop_clients(Gap::Client, "mirrors have their own load; choose one cluster with --cluster");
        return checked(mirrors::scenario(mirroring, &connect, &sources, options)?);
    }

    let quiet_logs = std::mem::take(&mut sources.evidence.quiet_logs);
    if !(options.prefers_plain_cluster || sources.has_application()) || options.serve.is_some() {
        sources.ask_for_companions();
    }
    let mut cluster = sources.describe(options)?;
    if let Some(companions) = &mut cluster.companions {
        connect.workers.append(&mut companions.workers);
        // A folder also holds the files that its scripts send.
        connect.connectors.retain(|known| companions.connectors.iter().all(|sent| !sent.includes(known)));
        connect.connectors.append(&mut companions.connectors);
    }
    cluster.leave_out(Gap::Harmless, "mirrors, since --cluster asks for one cluster", &flows);
    cluster.notes.harmless().extend(mirroring.notes.into_iter().filter(|_| flows.is_empty()));
    if cluster.clients.has_application {
        let gap = Gap::Client.only_if(!connect.connectors.is_empty());
        let names = std::mem::take(&mut connect).names();
        cluster.leave_out(gap, "Connect; import its files without the applications", &names);
    } else if !connect.connectors.is_empty() {
        cluster.drop_clients(Gap::Client, "connectors have their own load; import the clients' files alone");
    }
    if cluster.nodes.is_empty() && cluster.obstacle.is_none() && !connect.names().is_empty() {
        cluster.assume_nodes("the cluster", options.brokers.unwrap_or(description::BROKERS_ASSUMED));
    }
    sources::check_found(&cluster, &quiet_logs)?;
    convert(cluster, connect, options)
}

/// Imports a running cluster.
///
/// # Errors
/// [`ImportError`].
#[cfg(not(target_family = "wasm"))]
pub fn from_survey(
    survey: trial_remote_cluster::Survey,
    options: &ImportOptions,
) -> Result<Imported, ImportError> {
    convert(live::describe(survey), ConnectSetup::default(), options)
}

fn convert(
    mut cluster: Description,
    connect: ConnectSetup,
    options: &ImportOptions,
) -> Result<Imported, ImportError> {
    cluster.note_release();
    let mut left_out = LeftOut::new(cluster.kafka().unwrap_or_default());
    left_out.not_obeyed.extend(cluster.not_obeyed.clone());
    let mut layout = Layout::new(&mut cluster, options, &mut left_out)?;
    let Some((wiring, serve)) = cluster.wiring.clone().zip(options.serve.as_ref()) else {
        return checked(with_services(cluster, connect, &layout, options, left_out)?);
    };

    wiring.apply_to(&mut layout, serve);
    let mut imported = with_services(cluster, connect, &layout, options, left_out)?;
    imported.replacement.clone_from(&wiring.replacement);
    imported.ports = Some(wiring.into_plan(&layout, &read(&imported)?, serve, &mut imported.notes)?);
    Ok(imported)
}

fn with_services(
    mut cluster: Description,
    connect: ConnectSetup,
    layout: &Layout,
    options: &ImportOptions,
    mut left_out: LeftOut,
) -> Result<Imported, ImportError> {
    let companions = cluster.companions.take().unwrap_or_default();
    let wiring = cluster.wiring.clone();
    let is_for_real_clients = options.no_load || options.serve.is_some();
    let outline = |mut cluster: Description, options: &ImportOptions, left_out: &mut LeftOut| {
        topics::fit(&mut cluster, layout, options, left_out)?;
        let mut outline = write::outline(cluster, layout, options)?;
        if let Some(wiring) = &wiring {
            wiring.add_to(&mut outline, layout);
        }
        services::add_to(&mut outline, &companions);
        // Real clients ask for a cluster that works, and not for a verdict on its files.
        if is_for_real_clients {
            outline.design.unknown.clear();
        }
        Ok::<_, ImportError>(outline)
    };

    // Connectors bring a load of their own, whose topics other records would spoil.
    let mut notes = Vec::new();
    let (workers, connectors) = connect.one_cluster(&mut notes);
    if !connectors.is_empty() {
        let idle = ImportOptions { no_load: true, ..options.clone() };
        let mut with_connect = outline(cluster.clone(), &idle, &mut left_out)?;
        with_connect.not_obeyed.extend(connect.labels());
        if connect::add_to(&mut with_connect, workers.as_ref(), connectors, &mut notes) {
            with_connect.notes.append(&mut notes);
            return Ok(with_connect.finish(&left_out));
        }
    }

    let is_made_up = cluster.is_assumed && cluster.topics.is_empty() && cluster.clients.is_empty();
    let origin = cluster.origin.clone();
    let mut loaded = outline(cluster, options, &mut left_out)?;
    loaded.not_obeyed.extend(connect.labels());
    let has_workers = workers.is_some_and(|it| connect::add_workers(&mut loaded, &it, &mut notes).is_some());
    if is_made_up && !has_workers && !loaded.has_registry {
        return Err(ImportError::new(origin, format!("nothing in it can run; {}", notes.join("; "))));
    }
    loaded.notes.append(&mut notes);
    Ok(loaded.finish(&left_out))
}

fn checked(imported: Imported) -> Result<Imported, ImportError> {
    read(&imported).map(|_| imported)
}

fn read(imported: &Imported) -> Result<Scenario, ImportError> {
    Scenario::to_serve("", &imported.toml)
        .map_err(|error| ImportError::new("the cluster cannot run as described", error.what))
}
