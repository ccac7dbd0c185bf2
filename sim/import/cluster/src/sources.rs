//! Finds and reads the files of an import, and tells their formats apart by content.
//!
//! If a folder holds both config files and evidence, the evidence is used only if it shows an incident, and never
//! beside the files of MirrorMaker or Connect. A note lists the files that were passed over, and the user can name them
//! to import them.

use std::path::{Path, PathBuf};

use trial_import_inputs::files::{EXPECTED, exists, extension, read, shown};
use trial_import_inputs::first_few;
use trial_import_inputs::walk::{DirEntry, Skipped, Walk, is_visible};
use trial_import_logs::file::may_be_evidence;
use trial_scenarios::Supervisor;
use trial_scenarios::server_properties::Configs;
use trial_sorted::{Sort, SortedSet};
use trial_text::yaml::Yaml;

use crate::clients::{self, Clients, UnreadServers};
use crate::connect::ConnectSetup;
use crate::description::{Companions, Description, Node};
use crate::documents::{Document, configs, documents, invalid_json, is_json};
use crate::evidence::{Evidence, Scanned};
use crate::images::Image;
use crate::mirrors::{self, Mirroring};
use crate::notes::Gap;
use crate::{
    FileAccount, ImportError, ImportOptions, Place, compose, foreign, helm, kubernetes, properties, terraform,
};

const NO_FACT: &str = "found log lines, but none that shows a server's start or stop, a fencing, a failed disk or a \
                       change of leader or ISR; add the whole server.log and controller.log, or the metadata log";

/// The contents of all files, by format.
#[derive(Clone, Default)]
pub(crate) struct Sources {
    /// The origin, and the notes from reading the files.
    start: Description,
    pub evidence: Evidence,
    pub accounts: Vec<FileAccount>,
    /// The files of folders that could not be parsed. Beside evidence, they only get a note.
    malformed: Vec<ImportError>,
    /// The places of the mistakes in those that seem to describe brokers or topics.
    malformed_cluster: Vec<String>,
    /// The compose files with brokers that were not taken, and may be production's.
    rival_brokers: Vec<String>,
    /// True if the user named a file that is no evidence.
    has_named: bool,
    /// True if the user named evidence: a file, or a folder without config files.
    has_named_evidence: bool,
    /// The logs without a fact that the user named. Any folder of logs has some.
    named_quiet_logs: Vec<String>,
    /// MirrorMaker's properties, each with the name of its file.
    mirror_makers: Vec<(String, Configs)>,
    connect: ConnectSetup,
    resources: Vec<Document>,
    compose: Vec<Document>,
    terraform: Vec<terraform::Source>,
    values: Vec<helm::Source>,
    nodes: Vec<Node>,
    /// The nodes whose properties stand in one text with evidence.
    pasted: Vec<Node>,
    /// The files in formats that are recognized but not read.
    foreign: Vec<ImportError>,
    unread: UnreadServers,
    unrelated: Vec<String>,
    /// Set if a folder holds files that exclude each other.
    rival_projects: Option<ImportError>,
    rival_values: Option<ImportError>,
}

/// Refuses a description without nodes or topics.
pub(crate) fn check_found(cluster: &Description, quiet_logs: &[String]) -> Result<(), ImportError> {
    if !cluster.nodes.is_empty() || !cluster.topics.is_empty() {
        return Ok(());
    }
    let notes: String = cluster.notes.lines().iter().map(|note| format!("; {note}")).collect();
    let nothing = match quiet_logs {
        [] => ImportError::new(&cluster.origin, format!("found no Kafka cluster; {EXPECTED}{notes}")),
        logs => ImportError::new(first_few(logs), format!("{NO_FACT}{notes}")),
    };
    Err(cluster.obstacle.clone().unwrap_or(nothing))
}

impl Sources {
    /// Reads files and folders, and sorts what they hold.
    pub fn gather(
        paths: &[PathBuf],
        options: &ImportOptions,
        clients: Clients,
    ) -> Result<Sources, ImportError> {
        Sources::gather_without(paths, &SortedSet::new(), options, clients)
    }

    /// Like [`Sources::gather`], but passes over some files of the folders.
    pub fn gather_without(
        paths: &[PathBuf],
        skipped: &SortedSet<PathBuf>,
        options: &ImportOptions,
        mut clients: Clients,
    ) -> Result<Sources, ImportError> {
        let origin = first_few(&paths.iter().map(|path| shown(path)).collect::<Vec<_>>());
        // They hold even if the clients are dropped later.
        let notes = std::mem::take(&mut clients.notes);
        let unread = std::mem::take(&mut clients.unread_servers);
        let mut start = Description { origin, clients, notes, ..Description::default() };
        let mut sources = Sources { evidence: Evidence::for_window(options)?, unread, ..Sources::default() };
        for path in paths.iter().filter(|_| !options.clients_only) {
            if path.is_dir() {
                sources.add_folder(path, skipped, options, &mut start)?;
            } else if !start.clients.has_file(path) {
                sources.add_named(path, &mut start)?;
            }
        }

        if !start.clients.is_empty() {
            sources.settle_repository(paths, &mut start);
        }

        if let Some(error) = sources.malformed.first().filter(|_| sources.evidence.is_empty()) {
            return Err(error.clone());
        }
        if sources.evidence.is_empty() {
            start.notes.harmless().extend(sources.evidence.take_notes());
        }
        if let Some(profile) = options.profiles.first().filter(|_| sources.compose.is_empty()) {
            return Err(ImportError::new(format!("--profile {profile}"), "applies only to compose files"));
        }
        if !options.env_files.is_empty() && sources.compose.is_empty() {
            return Err(ImportError::new("--env-file", "applies only to compose files"));
        }
        Ok(Sources { start, ..sources })
    }

    /// Settles what would stop the import of a folder without clients. A repository has many files for other purposes.
    fn settle_repository(&mut self, paths: &[PathBuf], cluster: &mut Description) {
        let (of_kafka, others): (Vec<_>, Vec<_>) = self.malformed.drain(..).partition(|error| {
            let name = error.place.to_lowercase();
            name.rsplit('/').next().is_some_and(|name| name.contains("compose"))
        });
        self.malformed = of_kafka;
        let (deciding, others): (Vec<_>, Vec<_>) =
            others.into_iter().map(|it| it.place).partition(|it| self.malformed_cluster.contains(it));
        cluster.leave_out(
            Gap::Files,
            "files on brokers or topics that cannot be parsed; mend or render them",
            &deciding,
        );
        cluster.leave_out(Gap::Harmless, "files that cannot be parsed", &others);

        // A compose file that the user named wins over those of the folder.
        if self.compose.iter().any(|file| paths.contains(&file.path)) {
            self.compose.retain(|file| paths.contains(&file.path));
            self.rival_projects = None;
            self.rival_brokers.clear();
        }
    }

    pub fn has_clients(&self) -> bool {
        !self.start.clients.is_empty()
    }

    pub fn has_application(&self) -> bool {
        self.start.clients.has_application
    }

    pub fn drop_clients(&mut self, gap: Gap, why: &str) {
        self.start.drop_clients(gap, why);
    }

    /// Returns the config files alone, if the evidence in `files` only happened to lie among them.
    pub fn without_stray(&self, files: &[String]) -> Option<Sources> {
        let mut sources = (!self.has_named_evidence && self.malformed.is_empty()).then(|| self.clone())?;
        sources.start.leave_out(
            Gap::Harmless,
            "logs or tools' output among the config files; name them to import them",
            files,
        );
        Some(sources)
    }

    /// Drops MirrorMaker and Connect, and returns true if the files had either.
    pub fn drop_services(&mut self) -> bool {
        !self
            .take_services()
            .is_ok_and(|(mirrors, connect)| mirrors.flow_names().is_empty() && connect.names().is_empty())
    }

    /// Has the description include the services beside the cluster.
    pub fn ask_for_companions(&mut self) {
        self.start.companions = Some(Companions::default());
    }

    pub fn origin(&self) -> &str {
        &self.start.origin
    }

    /// Takes out what describes MirrorMaker and Connect.
    pub fn take_services(&mut self) -> Result<(Mirroring, ConnectSetup), ImportError> {
        let mut connect = std::mem::take(&mut self.connect);
        for resource in kubernetes::take_strimzi(&mut self.resources, &["KafkaConnect", "KafkaConnector"]) {
            connect.add_resource(&resource)?;
        }
        self.start.leave_out(Gap::Harmless, "connectors that are paused or stopped", &connect.halted);

        let resources = kubernetes::take_strimzi(&mut self.resources, &["KafkaMirrorMaker2"]);
        let connectors = Vec::from_iter(connect.connectors.extract_if(.., |it| mirrors::is_of_mirror(it)));
        let mirroring = Mirroring::read(&self.mirror_makers, &resources, &connectors, &connect)?;

        // Workers that run nothing else are now those of the mirrors.
        if connect.connectors.is_empty() {
            let used =
                Vec::from_iter(connectors.iter().filter_map(|it| Some(connect.workers_of(it)?.name.clone())));
            connect.workers.retain(|workers| !used.contains(&workers.name));
        }
        Ok((mirroring, connect))
    }

    /// Names the operators' `Kafka` resources.
    pub fn kafka_names(&self) -> Vec<String> {
        self.resources.iter().filter(|it| kubernetes::kind(it) == "Kafka").map(kubernetes::name).collect()
    }

    /// Returns the sources without the resources of other clusters than the first with this name.
    pub fn of_kafka(&self, name: &str) -> Sources {
        Sources { resources: kubernetes::of_kafka(&self.resources, name), ..self.clone() }
    }

    /// Describes one cluster, which may have neither nodes nor topics.
    pub fn describe(mut self, options: &ImportOptions) -> Result<Description, ImportError> {
        let mut cluster = std::mem::take(&mut self.start);
        self.read(options, &mut cluster)?;
        if cluster.nodes.is_empty() && !cluster.clients.is_empty() {
            cluster.assume_nodes_for_clients(options);
            // Beside files that describe Kafka, such a broker is only a developer's stand-in.
            cluster.leave_out(
                Gap::Files,
                "brokers that are not Kafka; --clients-only tests the clients on a sound Kafka cluster",
                &Vec::from_iter(self.unread.other_brokers.iter().map(Place::to_string)),
            );
        }
        let is_empty = cluster.nodes.is_empty() && cluster.topics.is_empty();
        cluster.obstacle = self.foreign.first().cloned().filter(|_| is_empty);
        if is_empty {
            return Ok(cluster);
        }

        properties::check_ids(&cluster.nodes)?;
        let is_in = |resource: &Place, file: &str| resource.file == Place::new(file, 1).file;
        let (named, resources): (Vec<&Place>, Vec<&Place>) = self
            .unread
            .resources
            .iter()
            .partition(|it| self.foreign.iter().any(|known| is_in(it, &known.place)));
        cluster.leave_out(
            Gap::Files,
            "topics or clusters in a form that Trial does not read; write them into the scenario from `trial import`, in place of this entry",
            &Vec::from_iter(resources.into_iter().map(Place::to_string)),
        );

        let mut kinds = SortedSet::new();
        for ImportError { place, what } in self.foreign {
            let has_resource = named.iter().any(|it| is_in(it, &place));
            let gap = Gap::Files.only_if(has_resource || shows_cluster(Path::new(&place)));
            if kinds.insert(what.clone()) || gap != Gap::Harmless {
                cluster.notes.add(gap, format!("left out {place}: it {what}"))
            } else {
                self.unrelated.push(place)
            }
        }
        cluster.leave_out(Gap::Harmless, "files without brokers or topics", &self.unrelated);
        Ok(cluster)
    }

    /// Describes what the files beside the evidence show. The samples in a folder of Kafka need not fit together.
    pub fn describe_beside_evidence(
        mut self,
        files: &[String],
        options: &ImportOptions,
    ) -> Result<Description, ImportError> {
        let malformed = Vec::from_iter(self.malformed.iter().map(|error| error.place.clone()));
        self.start.leave_out(Gap::Harmless, "files that cannot be parsed", &malformed);
        self.start.leave_out(Gap::Harmless, "logs without a line that Trial can use", &self.named_quiet_logs);
        self.unrelated.retain(|name| !self.named_quiet_logs.contains(name));
        if !self.has_named_evidence {
            self.start.notes.harmless().push(format!("took as evidence: {}", first_few(files)));
        }
        if self.drop_services() {
            self.start
                .notes
                .harmless()
                .push("left out MirrorMaker and Connect; import them without the logs".to_owned());
        }

        for node in std::mem::take(&mut self.pasted) {
            if self.nodes.iter().all(|known| known.id != node.id) {
                self.nodes.push(node);
            }
        }

        let mut bare = self.start.clone();
        let has_named = self.has_named;
        match self.describe(options) {
            Err(error) if !has_named => {
                bare.notes.harmless().push(format!(
                    "left out the folder's config files because of {}; name those that apply",
                    error.place
                ));
                Ok(bare)
            }
            described => described,
        }
    }

    /// Reads the formats in turn, until one describes nodes.
    fn read(&mut self, options: &ImportOptions, cluster: &mut Description) -> Result<(), ImportError> {
        let mut unused = Vec::new();
        // Compose files and samples are for developers, but these may be production's.
        let mut deployed = Vec::new();
        kubernetes::read(&self.resources, options, cluster)?;
        let chosen = options.cluster.clone().or(self.kafka_names().into_iter().next());
        let own = chosen.map(|name| kubernetes::of_kafka(&self.resources, &name)).filter(|it| !it.is_empty());
        own.as_ref().unwrap_or(&self.resources).iter().for_each(|it| cluster.server_files.add_resource(it));

        if cluster.nodes.is_empty() {
            self.rival_projects.take().map_or(Ok(()), Err)?;
            compose::read(&self.compose, options, cluster)?;
            self.compose.iter().for_each(|file| cluster.server_files.add_compose(file));
            cluster.leave_out(
                Gap::Files,
                "other compose files with brokers; name the one to test",
                &self.rival_brokers,
            );
        } else {
            cluster.supervisor = Some(Supervisor::KUBERNETES);
            unused.extend(self.compose.iter().map(|file| shown(&file.path)));
        }

        if cluster.nodes.is_empty() {
            terraform::read(&self.terraform, options, cluster, &mut self.foreign)?;
            for file in &self.terraform {
                if cluster.nodes.is_empty() {
                    cluster.server_files.add_script(&file.path, &file.text);
                } else {
                    cluster.server_files.add_file(&file.path);
                }
            }
        } else {
            for file in &self.terraform {
                let list = if clients::shows_cluster(&file.text) { &mut deployed } else { &mut unused };
                list.push(shown(&file.path));
            }
        }

        let values = self.values.iter().map(|file| shown(&file.document.path));
        if !self.values.iter().any(|file| file.describes_cluster) {
            self.unrelated.extend(values);
        } else if cluster.nodes.is_empty() {
            self.rival_values.take().map_or(Ok(()), Err)?;
            helm::read(&self.values, cluster)?;
            self.values.iter().rev().for_each(|file| cluster.server_files.add_file(&file.document.path));
            cluster.supervisor = if cluster.nodes.is_empty() { None } else { Some(Supervisor::KUBERNETES) };
        } else {
            deployed.extend(values);
        }

        if cluster.nodes.is_empty() {
            cluster.is_partial = true;
            self.nodes.iter().for_each(|node| cluster.server_files.add_file(Path::new(&node.name)));
            properties::add_nodes(std::mem::take(&mut self.nodes), cluster);
        } else {
            unused.extend(self.nodes.drain(..).map(|node| node.name));
        }
        cluster.leave_out(Gap::Harmless, "another file describes the nodes", &unused);
        let gap = Gap::Files.only_if(options.working_folder.is_some());
        cluster.leave_out(gap, "another file describes the nodes; name only the files to test", &deployed);
        Ok(())
    }

    fn add_folder(
        &mut self,
        folder: &Path,
        skipped: &SortedSet<PathBuf>,
        options: &ImportOptions,
        cluster: &mut Description,
    ) -> Result<(), ImportError> {
        let known_compose = self.compose.len();
        let known_values = self.values.len();
        let known_evidence = self.evidence.files.len();
        let mut has_configs = false;
        let is_repository = !cluster.clients.is_empty();
        let is_wanted = |entry: &DirEntry| {
            is_visible(entry)
                && !(is_repository && clients::is_foreign(entry))
                && !skipped.contains(entry.path())
        };
        for entry in Walk::of_named(folder, &is_wanted)? {
            let path = match entry {
                Ok(entry) => entry.into_path(),
                Err(skipped) => {
                    cluster.notes.skip(&skipped);
                    continue;
                }
            };

            // The id in a data folder's meta.properties would make it a second node.
            // The `build` among npm's scripts looks like a service of Compose's oldest format.
            if !path.is_file() || path.ends_with("meta.properties") || path.ends_with("package.json") {
                continue;
            }
            if cluster.clients.has_file(&path) || (is_repository && shown(&path).contains("-lock.")) {
                has_configs = true;
            } else if matches!(&*extension(&path), "yaml" | "yml" | "json" | "properties" | "tf") {
                match self.add_file(&path, false, cluster) {
                    Ok(()) => {}
                    Err(error) if is_repository && read(&path).is_err() => {
                        cluster.notes.skip(&Skipped(error))
                    }
                    Err(error) => {
                        if shows_cluster(&path) {
                            self.malformed_cluster.push(error.place.clone());
                        }
                        self.malformed.push(error);
                    }
                }
                has_configs |= self.evidence.files.last() != Some(&shown(&path));
            } else if may_be_evidence(&path, false)
                && let Err(error) = self.scan(&path)
            {
                // A log is no part of a design.
                cluster.notes.harmless().push(Skipped(error).to_string());
            }
        }

        self.has_named_evidence |= !has_configs && self.evidence.files.len() > known_evidence;

        let found = self.compose.split_off(known_compose);
        // COMPOSE_FILE may lead to a hidden folder, or out of this one.
        if !found.is_empty()
            || compose::default_files(folder, options).iter().flatten().any(|path| exists(path))
        {
            self.add_project(folder, found, options, cluster)?;
        }

        let values: Vec<String> =
            self.values[known_values..].iter().map(|file| shown(&file.document.path)).collect();
        if values.len() > 1 {
            let what = format!(
                "holds several values files; name those to apply, in order, among {}",
                first_few(&values)
            );
            self.rival_values = Some(ImportError::new(folder.display(), what));
        }
        Ok(())
    }

    /// Picks among the compose files of a folder: those that Compose would, or else the only project.
    fn add_project(
        &mut self,
        folder: &Path,
        mut found: Vec<Document>,
        options: &ImportOptions,
        cluster: &mut Description,
    ) -> Result<(), ImportError> {
        let mut defaults = compose::default_files(folder, options)?;
        if !cluster.clients.is_empty()
            && !found.iter().any(|it| defaults.contains(&it.path) && may_have_broker(it))
        {
            // A repository often has a project for each purpose. The one nearest to its top with a broker is taken.
            found.retain(may_have_broker);
            let nearest =
                found.iter().min_by_key(|it| (it.path.components().count(), it.path.as_os_str().len()));
            if let Some(file) = nearest.filter(|it| !defaults.contains(&it.path)) {
                defaults = vec![file.path.clone()];
                if found.len() > 1 {
                    cluster.assume(
                        Gap::Harmless,
                        format!("that {} has the cluster; to take another, name it too", shown(&file.path)),
                    );
                }
            }
        }
        if !defaults.is_empty() {
            for path in &defaults {
                self.compose.extend(documents(path, &read(path)?)?);
            }
            found.retain(|file| !defaults.contains(&file.path));
            let taken: String = defaults.iter().filter_map(|path| read(path).ok()).collect();
            let is_rival = |file: &&Document| {
                let is_referred_to =
                    taken.contains(&*file.path.file_name().unwrap_or_default().to_string_lossy());
                may_have_broker(file)
                    && !is_referred_to
                    && !clients::is_before_production(file.path.strip_prefix(folder).unwrap_or(&file.path))
            };
            if !cluster.clients.is_empty() {
                self.rival_brokers.extend(found.iter().filter(is_rival).map(|file| shown(&file.path)));
            }

            let others = found.iter().map(|file| shown(&file.path));
            cluster.leave_out(
                Gap::Harmless,
                "other compose files, unless the default ones refer to them",
                &Vec::from_iter(others),
            );
            return Ok(());
        }

        let is_override = |file: &Document| shown(&file.path).contains(".override.");
        found.stable_sort_by_key(is_override);
        let mut projects: Vec<String> =
            found.iter().filter(|file| !is_override(file)).map(|file| shown(&file.path)).collect();
        projects.dedup();
        if projects.len() > 1 {
            let what = format!("holds several compose files; name one of {}", first_few(&projects));
            self.rival_projects = Some(ImportError::new(folder.display(), what));
        }
        self.compose.extend(found);
        Ok(())
    }

    fn add_named(&mut self, path: &Path, cluster: &mut Description) -> Result<(), ImportError> {
        let added = self.add_file(path, true, cluster);
        let name = shown(path);
        self.has_named_evidence |= self.evidence.files.last() == Some(&name);

        // A log need not parse as a config file.
        if self.evidence.quiet_logs.last() == Some(&name)
            && (added.is_err() || self.unrelated.last() == Some(&name))
        {
            self.named_quiet_logs.push(name.clone());
            return added.map_err(|_| ImportError::new(name, NO_FACT));
        }
        added
    }

    /// A file is tried in several formats, and the last that fits counts.
    fn account(&mut self, account: FileAccount) {
        let earlier = self.accounts.pop_if(|last| last.file == account.file);
        self.accounts
            .push(earlier.filter(|it| it.format.is_some() && account.format.is_none()).unwrap_or(account));
    }

    fn scan(&mut self, path: &Path) -> Result<Scanned, ImportError> {
        let (scanned, account) = self.evidence.scan(path)?;
        // A data folder has thousands of segments and indexes.
        if account.format.is_some() || (account.total > 0 && !is_of_data(path)) {
            self.account(account);
        }

        if let Scanned::Evidence(pasted) = &scanned {
            // Not before: the folder may also hold the result of an earlier import.
            trial_user_files::input::protect(path);
            let servers = pasted.iter().filter(|config| properties::is_of_server(config));
            self.pasted.extend(servers.map(|config| properties::node(shown(path), config.clone())));
        }
        Ok(scanned)
    }

    /// Returns true if a file is no log, and parses as a config file.
    fn has_configs(&self, path: &Path) -> bool {
        let parses = |text: String| match is_yaml(path, &text) {
            true => documents(path, &text).is_ok(),
            false => configs(path, &text)
                .is_ok_and(|it| properties::is_of_server(&it) || mirrors::is_of_mirror_maker(&it)),
        };
        let is_large = path.metadata().is_ok_and(|file| file.len() > 1 << 20);
        !is_large && self.evidence.quiet_logs.last() != Some(&shown(path)) && read(path).is_ok_and(parses)
    }

    /// Sorts a file that the user named, or that was found in a folder.
    fn add_file(
        &mut self,
        path: &Path,
        is_named: bool,
        cluster: &mut Description,
    ) -> Result<(), ImportError> {
        let text = match may_be_evidence(path, is_named).then(|| self.scan(path)).transpose()? {
            Some(Scanned::Evidence(_)) => return Ok(()),
            Some(Scanned::Other(Some(text))) => text,
            // A log in which nothing happened need not parse as one document.
            Some(Scanned::QuietExport) => {
                self.unrelated.push(shown(path));
                return Ok(());
            }
            // A shell's `*` also names indexes and logs in which nothing happened.
            Some(Scanned::Other(None))
                if extension(path) != "json" && is_of_kafka(path) && !self.has_configs(path) =>
            {
                self.unrelated.push(shown(path));
                return Ok(());
            }
            _ => read(path)?,
        };
        self.has_named |= is_named;
        let lines = text.lines().count();
        self.account(FileAccount::unknown(shown(path), lines));

        if terraform::is_terraform(path, &text) {
            self.account(FileAccount::new(shown(path), "Terraform", lines, "line"));
            self.terraform.push(terraform::Source { path: path.to_owned(), text, is_named });
        } else if !is_yaml(path, &text) {
            self.add_properties(path, &text)?;
        } else if text.trim_start().starts_with('{') && self.connect.add_file(&shown(path), &text) {
            self.account(FileAccount::new(shown(path), "a config of Connect", lines, "line"));
        } else {
            self.add_yaml(path, &text, is_named, cluster)?;
        }
        Ok(())
    }

    fn add_properties(&mut self, path: &Path, text: &str) -> Result<(), ImportError> {
        let config = configs(path, text)?;
        let account = |format| FileAccount::new(shown(path), format, config.len(), "setting");
        if mirrors::is_of_mirror_maker(&config) {
            self.account(account("MirrorMaker's properties"));
            self.mirror_makers.push((shown(path), config));
        } else if self.connect.add_file(&shown(path), text) {
            self.account(account("a config of Connect"));
        } else if properties::is_of_server(&config) {
            let understood = config.keys().filter(|name| properties::is_understood(name)).count();
            self.account(account("a server's properties").understanding(understood));
            self.nodes.push(properties::node(shown(path), config));
        } else {
            self.unrelated.push(shown(path));
        }
        Ok(())
    }

    fn add_yaml(
        &mut self,
        path: &Path,
        text: &str,
        is_named: bool,
        cluster: &mut Description,
    ) -> Result<(), ImportError> {
        let mut format = foreign::by_text(text);
        let is_job = text.contains("\"connector.class\"");
        let is_stray_json = !is_named && extension(path) == "json" && !text.contains("Kafka");
        let is_dispensable = format.is_some() || is_stray_json || is_json(path, text) && !is_named && is_job;
        let documents = documents(path, text)
            .or_else(|error| if is_dispensable { Ok(Vec::new()) } else { Err(error) })?;
        let items =
            Vec::from_iter(documents.iter().flat_map(kubernetes::items).filter(|it| it.yaml.is_set()));
        let mut used = 0;
        for document in &items {
            let Some(taken_as) = self.add_document(document, is_named) else {
                format = format.or_else(|| foreign::by_content(document));
                continue;
            };

            used += 1;
            self.account(
                FileAccount::new(shown(path), taken_as, items.len(), "document").understanding(used),
            );
            if let Some((name, line)) = document.yaml.repeated_field() {
                cluster
                    .notes
                    .harmless()
                    .push(format!("{}:{line}: {name} is given twice; took the last", shown(path)));
            }
        }

        // YAML takes some mistakes of JSON, such as a comma too many.
        let is_suspect = used == 0 && is_json(path, text) && (is_named || is_job);
        let misshapen = || is_job.then(|| ImportError::new(shown(path), ConnectSetup::refusal(text)));
        let mistake = is_suspect.then(|| invalid_json(path, text).or_else(misshapen)).flatten();
        match (format, mistake) {
            _ if used > 0 => {}
            (Some(what), _) => self.foreign.push(ImportError::new(shown(path), what)),
            (None, Some(mistake)) if is_named => return Err(mistake),
            (None, Some(mistake)) => cluster.notes.harmless().push(format!("left out {mistake}")),
            (None, None) => self.unrelated.push(shown(path)),
        }
        Ok(())
    }

    /// Returns the format, if a reader takes the document.
    fn add_document(&mut self, document: &Document, is_named: bool) -> Option<&'static str> {
        if kubernetes::is_of_operator(document) {
            self.resources.push(document.clone());
            Some("an operator's resources")
        } else if let Some(values) = helm::Source::recognize(document, is_named) {
            self.values.push(values);
            Some("a chart's values")
        } else if compose::is_compose(&document.yaml) {
            self.compose.push(document.clone());
            Some("a compose file")
        } else {
            None
        }
    }
}

/// Returns true if a file that no reader took seems to describe brokers or topics, or cannot even be opened.
fn shows_cluster(path: &Path) -> bool {
    read(path).ok().is_none_or(|text| clients::shows_cluster(&text))
}

/// Returns true if a compose file has a broker, or takes services from other files.
fn may_have_broker(file: &Document) -> bool {
    let services = file.yaml.at(&["services"]);
    let is_broker = |(name, service): (&str, &Yaml)| match service.at(&["image"]).text() {
        Some(image) => Image(&image).is_kafka() || image.ends_with("/kafka"),
        None => name.contains("kafka") && (service.at(&["extends"]).is_set() || name == "kafka"),
    };
    file.yaml.at(&["include"]).is_set() || services.fields().any(is_broker)
}

/// Tells by its name whether Kafka wrote a file.
fn is_of_kafka(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.contains(".log")
        || ["index", "checkpoint", ".snapshot", ".metadata", ".gz", ".out"]
            .iter()
            .any(|end| name.ends_with(end))
}

/// Tells whether a file lies in the folder of a partition.
fn is_of_data(path: &Path) -> bool {
    path.with_file_name("partition.metadata").is_file()
}

fn is_yaml(path: &Path, text: &str) -> bool {
    let opens = |line: &str| {
        ["apiVersion:", "kind:", "services:", "image:", "replicaCount:"]
            .iter()
            .any(|key| line.starts_with(key))
    };
    let opens_mapping = |line: &str| {
        line.split_once(':').is_some_and(|(name, rest)| {
            !name.is_empty()
                && name.chars().all(char::is_alphanumeric)
                && (rest.trim().is_empty() || rest.starts_with(" {"))
        })
    };
    matches!(&*extension(path), "yaml" | "yml" | "json")
        || text.trim_start().starts_with('{')
        || text.lines().map(str::trim_start).any(opens)
        || (extension(path) != "properties" && text.lines().any(opens_mapping))
}
