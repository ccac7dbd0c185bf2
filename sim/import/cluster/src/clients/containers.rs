//! Finds the container that runs an application, and the settings that it starts the application with.
//!
//! The reader of Compose projects keeps no lines, and a change has to name one. So this module reads the few fields
//! that it needs itself.
//!
//! The container is the Compose service that builds the module, or that has its name as service, container or image.
//! Failing that, it is one that sets a profile and names the module in its build, mounts or command. Without such a
//! service, the module's own `Dockerfile` counts. A container on Kubernetes is production's, so it replaces the service.
//!
//! In rising precedence, settings come from `ENV` in the last stage of the Dockerfile, `env_file`, `environment`, and
//! `-Dname=value` or `--name=value` in variables such as `JAVA_OPTS` and in the command. A start script is not
//! followed, and `SPRING_APPLICATION_JSON` is not read.

use std::path::{Path, PathBuf};

use trial_import_inputs::files;
use trial_import_shell::name_length;
use trial_sorted::Sort;
use trial_text::folded;
use trial_text::yaml::Yaml;

use super::dockerfile;
use super::manifests::Manifests;
use super::settings::{Setting, Settings};
use super::tree::{Module, env_file};
use crate::Place;
use crate::documents::Document;
use crate::images::Image;

/// The settings that choose an application's profiles.
const PROFILE_KEYS: [&str; 2] = ["spring.profiles.active", "quarkus.profile"];
/// The starts of the names that the frameworks take from a command line.
const OPTION_PREFIXES: [&str; 4] = ["spring.", "quarkus.", "mp.", "kafka."];
/// The ends of the variables that hold options, such as `JAVA_OPTS` and `JAVA_TOOL_OPTIONS`.
const OPTION_VARIABLES: [&str; 4] = ["_OPTS", "_OPTIONS", "_OPTS_APPEND", "_ARGS"];
/// The longest chain of `extends`.
const CHAIN_MAX: usize = 16;

/// The services of all Compose files in a repository.
#[derive(Default)]
pub(super) struct Services(Vec<Service>);

/// One file's definition of a service.
struct Service {
    file: Document,
    name: String,
    definition: Yaml,
    /// True if the user named its file.
    is_named: bool,
}

/// The signs that a service runs a module, the surest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    Dockerfile,
    Name,
    BuildContext,
    /// It sets a profile, and mentions the module in its build, its mounts or its command.
    Mention,
}

/// The parts of a container that reach its application. A command's pieces are the values of their settings.
#[derive(Default)]
pub(super) struct Launch {
    pub variables: Vec<Setting>,
    pub entrypoint: Vec<Setting>,
    pub command: Vec<Setting>,
}

/// Gives a module the settings of its container.
pub(super) fn start(module: &mut Module, services: &Services, manifests: &Manifests) {
    let definitions = services.running(module).map(|it| services.definitions(it)).unwrap_or_default();
    let mut launch = match definitions.iter().rev().find_map(|it| Some((it, it.dockerfile()?))) {
        Some((service, path)) => {
            dockerfile::read(&path, &service.variables(&["build", "args"], &module.variables))
        }
        None => dockerfile::read(&module.folder.join("Dockerfile"), &[]),
    };
    module.is_on_kubernetes = manifests.apply_to(&mut launch, module);
    for service in definitions.iter().filter(|_| !module.is_on_kubernetes) {
        service.apply_to(&mut launch, &module.variables);
    }
    module.environment = launch.settings();
}

impl Launch {
    /// Lists the variables, and then the options, which win over them.
    fn settings(self) -> Vec<Setting> {
        let mut options = Vec::new();
        for (index, variable) in self.variables.iter().enumerate() {
            let is_replaced = self.variables[index + 1..].iter().any(|later| later.key == variable.key);
            if !is_replaced && OPTION_VARIABLES.iter().any(|end| variable.key.ends_with(end)) {
                options.extend(options_in(variable));
            }
        }
        options.extend(self.entrypoint.iter().chain(&self.command).flat_map(options_in));
        [self.variables, options].concat()
    }
}

/// Reads each `-Dname=value` and `--name=value` that is meant for a framework.
fn options_in(text: &Setting) -> Vec<Setting> {
    let mut options = Vec::new();
    for word in text.value.split(|it: char| it.is_whitespace() || "\"';\\".contains(it)) {
        let option = word.strip_prefix("-D").or(word.strip_prefix("--"));
        let Some((key, value)) = option.and_then(|it| it.split_once('=')) else { continue };
        let key = if key == "spring-boot.run.profiles" { PROFILE_KEYS[0] } else { key };
        if OPTION_PREFIXES.iter().any(|prefix| key.starts_with(prefix)) {
            options.push(Setting { key: key.to_owned(), value: value.to_owned(), place: text.place.clone() });
        }
    }
    options
}

/// Rewrites a shell's `$NAME` and `${NAME:-default}` as Spring's `${NAME}` and `${NAME:default}`.
pub(super) fn with_springs_placeholders(text: &str) -> String {
    let text = text.replace("$$", "$");
    let mut pieces = text.split('$');
    let mut rewritten = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        rewritten += &match piece.split_at(name_length(piece)) {
            ("", rest) => match rest.split_once(":-") {
                Some((name, default)) if !name.contains('}') => format!("${name}:{default}"),
                _ => format!("${rest}"),
            },
            (name, rest) => format!("${{{name}}}{rest}"),
        };
    }
    rewritten
}

impl Services {
    pub fn add(&mut self, file: &Document, is_named: bool) {
        for (name, definition) in file.yaml.at(&["services"]).fields() {
            self.0.push(Service {
                file: file.clone(),
                name: name.to_owned(),
                definition: definition.clone(),
                is_named,
            });
        }
    }

    /// Orders the files as the choice of a cluster does, and puts services last whose profiles are off.
    pub fn rank(&mut self, profiles: &[String]) {
        self.0.stable_sort_by_key(|service| {
            let own = service.definition.at(&["profiles"]).texts();
            let is_off = !own.is_empty() && !profiles.iter().any(|it| it == "*" || own.contains(it));
            let path = &service.file.path;
            let rank = if service.is_named {
                None
            } else {
                Some((path.components().count(), path.as_os_str().len()))
            };
            (rank, is_off)
        });
    }

    /// Lists the services that choose profiles and run none of the `modules`, each with that setting.
    pub fn strays(&self, modules: &[Module]) -> Vec<(&str, Setting)> {
        let is_placed = |service: &Service| {
            let mut namesakes = self.0.iter().filter(|it| it.name == service.name);
            namesakes.any(|it| modules.iter().any(|module| it.sign_of(module).is_some()))
        };
        let with_profiles = self.0.iter().filter_map(|it| Some((it, it.profiles()?)));
        with_profiles
            .filter(|(it, _)| !is_placed(it))
            .map(|(it, setting)| (it.name.as_str(), setting))
            .collect()
    }

    /// Finds a module's service in the first file that has one.
    fn running(&self, module: &Module) -> Option<&Service> {
        let candidates = Vec::from_iter(self.0.iter().filter_map(|it| Some((it.sign_of(module)?, it))));
        let first = &candidates.first()?.1.file.path;
        let of_file = candidates.iter().filter(|(_, it)| it.file.path == *first);
        of_file.min_by_key(|(sign, _)| *sign).map(|(_, service)| *service)
    }

    /// Lists the definitions that Compose merges into a service: those that it extends, its own, and its overrides.
    fn definitions<'a>(&'a self, service: &'a Service) -> Vec<&'a Service> {
        let namesakes = || self.0.iter().filter(|it| it.name == service.name);
        let mut own = vec![service];
        if service.is_named {
            own = namesakes().filter(|it| it.is_named).collect();
        } else {
            own.extend(namesakes().filter(|it| it.overrides(&service.file.path)));
        }

        let bases = std::iter::successors(self.base_of(own[0]), |it| self.base_of(it)).take(CHAIN_MAX);
        let mut all = Vec::from_iter(bases);
        all.reverse();
        all.extend(own);
        all
    }

    fn base_of(&self, service: &Service) -> Option<&Service> {
        let extends = service.definition.at(&["extends"]);
        let name = extends.text().or(extends.at(&["service"]).text())?;
        let path =
            extends.at(&["file"]).text().map_or(service.file.path.clone(), |it| service.file.beside(&it));
        self.0.iter().find(|it| it.name == name && is_same(&it.file.path, &path))
    }
}

impl Service {
    fn overrides(&self, base: &Path) -> bool {
        let path = &self.file.path;
        path != base && path.parent() == base.parent() && files::shown(path).contains("compose.override.")
    }

    fn context(&self) -> Option<PathBuf> {
        let build = Some(self.definition.at(&["build"])).filter(Yaml::is_set)?;
        Some(self.file.beside(&build.text().or(build.at(&["context"]).text()).unwrap_or_default()))
    }

    fn dockerfile(&self) -> Option<PathBuf> {
        let name = self.definition.at(&["build", "dockerfile"]).text();
        Some(self.context()?.join(name.as_deref().unwrap_or("Dockerfile")).components().collect())
    }

    fn sign_of(&self, module: &Module) -> Option<Sign> {
        // Quarkus keeps its Dockerfiles in `src/main/docker`.
        let homes =
            [module.folder.clone(), module.folder.join("docker"), module.folder.join("src/main/docker")];
        let folder = self.dockerfile().map(|path| path.with_file_name(""));
        let field = |name: &str| self.definition.at(&[name]).text().unwrap_or_default();
        let names =
            [self.name.clone(), field("container_name"), Image(&field("image")).name_and_tag().0.to_owned()];

        if folder.is_some_and(|folder| homes.iter().any(|home| is_same(home, &folder))) {
            Some(Sign::Dockerfile)
        } else if names.contains(&module.name) {
            Some(Sign::Name)
        } else if self.context().is_some_and(|context| is_same(&context, &module.folder)) {
            Some(Sign::BuildContext)
        } else if self.profiles().is_some() && self.mentions(module, &names) {
            Some(Sign::Mention)
        } else {
            None
        }
    }

    fn mentions(&self, module: &Module, names: &[String]) -> bool {
        let mut own = module.files.iter().flat_map(|file| file.documents.iter().flatten());
        let is_its_name =
            own.any(|it| folded(&it.key) == folded("spring.application.name") && names.contains(&it.value));

        let fields: [&[&str]; 5] =
            [&["build", "dockerfile"], &["build", "target"], &["volumes"], &["working_dir"], &["command"]];
        let mut texts = Vec::from_iter(fields.iter().flat_map(|field| self.definition.at(field).texts()));
        texts.extend(self.variables(&["build", "args"], &[]).into_iter().map(|it| it.value));
        is_its_name
            || texts.iter().flat_map(|text| text.split(['/', ':', '.', ' '])).any(|part| part == module.name)
    }

    /// Returns the setting with which it chooses profiles.
    fn profiles(&self) -> Option<Setting> {
        let mut launch = Launch::default();
        self.apply_to(&mut launch, &[]);
        let settings = Settings::of(launch.settings());
        PROFILE_KEYS.iter().find_map(|key| settings.get(key))
    }

    fn apply_to(&self, launch: &mut Launch, of_module: &[Setting]) {
        for entry in self.definition.at(&["env_file"]).items() {
            let name = entry.text().or(entry.at(&["path"]).text());
            launch.variables.extend(name.into_iter().flat_map(|name| env_file(&self.file.beside(&name))));
        }
        launch.variables.extend(self.variables(&["environment"], of_module));

        let pieces = |field: &str| {
            let given = self.definition.at(&[field]);
            Vec::from_iter(
                given.items().iter().filter_map(|it| Some(self.setting(field, &it.text()?, it.line))),
            )
        };
        // Another entrypoint discards the image's command too.
        if self.definition.at(&["entrypoint"]).is_set() {
            launch.entrypoint = pieces("entrypoint");
            launch.command.retain(|it| it.key == "command");
        }
        if self.definition.at(&["command"]).is_set() {
            launch.command = pieces("command");
        }
    }

    /// Reads a list or a mapping of variables. Compose fills in their placeholders, and sees only `.env` files.
    fn variables(&self, field: &[&str], of_module: &[Setting]) -> Vec<Setting> {
        let given = self.definition.at(field);
        let mapped =
            given.fields().filter_map(|(key, value)| Some(self.setting(key, &value.text()?, value.line)));
        let listed = given.items().iter().filter_map(|item| {
            let text = item.text()?;
            let (key, value) = text.split_once('=')?;
            Some(self.setting(key, value, item.line))
        });

        let known = Settings { entries: env_file(&self.file.beside(".env")), variables: of_module.to_vec() };
        mapped.chain(listed).map(|it| known.substituted(&it)).collect()
    }

    fn setting(&self, key: &str, value: &str, line: usize) -> Setting {
        let place = Place::new(&files::shown(&self.file.path), line);
        Setting { key: key.to_owned(), value: with_springs_placeholders(value.trim()), place }
    }
}

fn is_same(one: &Path, other: &Path) -> bool {
    let whole = |path: &Path| Path::new(".").join(path).canonicalize().ok();
    whole(one).is_some_and(|one| Some(one) == whole(other))
}
