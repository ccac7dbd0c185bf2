//! Walks a repository, and sorts its files into modules: the folders that each build one application.

use std::path::{Path, PathBuf};

use trial_import_inputs::files::{self, extension, peek, shown};
use trial_import_inputs::is_appsettings;
use trial_import_inputs::walk::{Skipped, Walk, is_visible};
use trial_sorted::SortedSet;

use super::code::Source;
use super::commands::{self, Action};
use super::containers::{self, Services};
use super::creations::{self, Creation};
use super::environments::is_before_production;
use super::folders::{BUILDS, is_foreign, is_other_source_set, is_test};
use super::manifests::Manifests;
use super::settings::{self, Setting};
use super::{observed, resources, unread, values};
use crate::documents::documents;
use crate::notes::{Gap, Notes};
use crate::{ImportError, Place, compose};

/// Larger files are generated, or data.
const FILE_BYTES_MAX: u64 = 1 << 20;
pub(crate) const SETTINGS: [&str; 8] = ["cfg", "conf", "config", "ini", "json", "properties", "yaml", "yml"];
pub(crate) const CODE: [&str; 14] =
    ["cjs", "cs", "go", "java", "js", "jsx", "kt", "mjs", "mts", "py", "rs", "scala", "ts", "tsx"];
/// The endings of the other files that can give an application a variable.
const OF_DEPLOYMENTS: &str =
    "bash bat bicep cmd env hcl ksh nomad ps1 service sh template tf tfvars toml tpl xml zsh";
/// The parts of the words that make a file of code worth reading.
const OF_KAFKA: &str = "kafka topic sarama franz-go goka faust quixstreams parallelconsumer decaton silverback \
    reactive.messaging cloud.stream @springbootapplication";
/// The parts of the names of the files from which such code may take its values.
const OF_SETTINGS: [&str; 4] = ["conf", "const", "env", "setting"];
/// The folders whose scripts and manifests are for readers or for CI.
const ASIDE: &str = ".buildkite .circleci .gitlab ci doc docs examples samples smoke smoke-tests smoke_tests";
const TEST_COMMANDS: [(&str, &str); 8] = [
    ("pom.xml", "mvn test"),
    ("gradlew", "./gradlew test --rerun"),
    ("build.gradle", "gradle test --rerun"),
    ("build.gradle.kts", "gradle test --rerun"),
    ("go.mod", "go test ./..."),
    ("Cargo.toml", "cargo test"),
    ("pyproject.toml", "pytest"),
    ("package.json", "npm test"),
];
/// The most entries that are searched behind a link.
const LINKED_MAX: usize = 20_000;

/// Returns true for an application's own settings, if they concern Kafka and are no template.
fn is_needed_for_kafka(file: &SettingsFile, text: &str) -> bool {
    let lower = text.to_lowercase();
    let concerns_kafka = match is_appsettings(&file.path) {
        true => ["kafka", "bootstrapservers", "\"acks", "offset"].iter().any(|word| lower.contains(word)),
        false => file.stem().starts_with("application") && text.contains("kafka"),
    };
    concerns_kafka && !text.contains("{{")
}

/// A file of settings.
#[derive(Clone)]
pub(super) struct SettingsFile {
    pub path: PathBuf,
    pub is_named: bool,
    pub documents: Vec<Vec<Setting>>,
}

impl SettingsFile {
    pub fn stem(&self) -> String {
        self.path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }
}

/// The files of one application or library.
#[derive(Default)]
pub(super) struct Module {
    pub name: String,
    pub folder: PathBuf,
    pub files: Vec<SettingsFile>,
    pub sources: Vec<Source>,
    /// The text of its own build files.
    pub build: String,
    /// The text of the build files in the folders above it.
    pub parent_builds: String,
    /// The variables and options that its Dockerfile and its container give it, in rising precedence.
    pub environment: Vec<Setting>,
    pub is_on_kubernetes: bool,
    /// The ConfigMaps of its container that the repository lacks.
    pub missing_variables: Vec<String>,
    /// The entries of the `.env` files in and above it.
    pub variables: Vec<Setting>,
}

impl Module {
    /// Finds the version that follows one of the `markers` in the build files.
    pub fn version(&self, markers: &[&str]) -> Option<[u32; 3]> {
        let after = |text: &str, marker: &str| {
            text.match_indices(marker).find_map(|(at, _)| {
                let rest = text[at + marker.len()..]
                    .trim_start_matches(|it: char| !it.is_alphanumeric() && it != '$');
                let rest = ["artifactId>", "<version>", "version"]
                    .iter()
                    .fold(rest, |rest, word| rest.trim_start().strip_prefix(word).unwrap_or(rest));
                let rest = rest.trim_start_matches([' ', '"', '\'', ':', '(', '=']);
                let mut numbers = rest.split(|it: char| !it.is_ascii_digit()).map(str::parse);
                Some([numbers.next()?.ok()?, numbers.next()?.ok()?, numbers.next()?.unwrap_or(0)])
            })
        };
        [&self.build, &self.parent_builds]
            .into_iter()
            .find_map(|text| markers.iter().find_map(|it| after(text, it)))
    }

    /// Returns the major version of Java's client, by the build's own word or else by Spring Boot's version.
    pub fn kafka_major(&self) -> Option<u32> {
        let of_boot = self.version(&super::spring::BOOT).map(|boot| match boot {
            [0 | 1, ..] | [2, 0..=5, _] => 2,
            [2 | 3, ..] => 3,
            _ => 4,
        });
        self.version(&["kafka-clients", "kafka.version"]).map(|it| it[0]).or(of_boot)
    }

    pub fn mention(&self, parts: &str) -> Option<Place> {
        self.sources.iter().find_map(|source| source.mention(parts))
    }
}

/// The places that describe topics or brokers in a way that no reader takes.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnreadServers {
    /// The first resource or command for a topic or a cluster in each file.
    pub resources: Vec<Place>,
    /// The containers of brokers that are not Kafka.
    pub other_brokers: Vec<Place>,
}

/// The lines of a file that could decide the guarantee, and that no reader takes.
#[derive(Default, PartialEq)]
struct Signs {
    client: Option<usize>,
    resource: Option<usize>,
    other_broker: Option<usize>,
}

impl Signs {
    fn of(path: &Path, root: &Path, text: &str) -> Signs {
        if is_aside(path, root) {
            return Signs::default();
        }

        let text = clients_part(path, root, text);
        let mut signs = Signs { resource: resources::find(path, &text), ..Signs::default() };
        if is_code(path) || matches!(&*extension(path), "json" | "xml") {
            return signs;
        }

        signs.other_broker = resources::other_broker(&text);
        for (line, action) in commands::find(path, &text) {
            let first = if action == Action::CreateTopic { &mut signs.resource } else { &mut signs.client };
            first.get_or_insert(line);
        }
        signs
    }
}

/// All files that may say something about clients.
#[derive(Default)]
pub(super) struct Tree {
    pub modules: Vec<Module>,
    /// The shell scripts that create topics, with their text.
    pub scripts: Vec<(PathBuf, String)>,
    builds: Vec<(PathBuf, String)>,
    pub services: Services,
    manifests: Manifests,
    /// The files and folders that the user named.
    roots: Vec<PathBuf>,
    /// The files that were opened.
    pub seen: Vec<PathBuf>,
    /// The texts in which a client may get a value.
    pub texts: Vec<(PathBuf, String)>,
    /// The notes on what was skipped.
    pub notes: Notes,
    pub unread_servers: UnreadServers,
    pub creations: Vec<Creation>,
    /// The files for readers, CI or developers. They create none of production's topics.
    pub asides: SortedSet<String>,
}

impl Tree {
    /// Reads files and folders. `profiles` are the ones of Compose that are on.
    pub fn read(paths: &[PathBuf], profiles: &[String]) -> Result<Tree, ImportError> {
        let mut tree = Tree { roots: paths.to_vec(), ..Tree::default() };
        for path in paths {
            if !path.is_dir() {
                // A pipe can be read only once.
                if files::exists(path) {
                    tree.add(path, path.parent().unwrap_or(path), true)?;
                }
                continue;
            }

            tree.add_folder(path)?;
        }

        tree.services.rank(profiles);
        for folder in paths.iter().filter(|path| path.is_dir()) {
            tree.add_surroundings(folder);
        }
        Ok(tree)
    }

    /// Returns the command that observes the clients, with the usual way to run the tests of the first build.
    pub fn observing_command(&self) -> String {
        let root = self.roots.iter().find(|it| it.is_dir()).map_or(Path::new("."), PathBuf::as_path);
        let by_file = TEST_COMMANDS.iter().find(|(file, _)| root.join(file).is_file());
        let has_python = self.modules.iter().flat_map(|it| &it.sources).any(|it| it.is_in("py"));
        let command =
            by_file.map_or(if has_python { "pytest" } else { "TEST-COMMAND" }, |(_, command)| command);
        format!("trial campaign {} -- {command}", shown(root))
    }

    fn add_folder(&mut self, root: &Path) -> Result<(), ImportError> {
        let mut entries = Walk::of_named(root, &|entry| !is_foreign(entry))?;
        while let Some(entry) = entries.next() {
            let Some(entry) = self.or_skip(entry) else { continue };

            let path = entry.path();
            let is_linked = entry.path_is_symlink() && path.is_dir();
            if entry.depth() > 0 && (!is_visible(&entry) || is_linked || is_other_source_set(path)) {
                if entry.file_type().is_dir() {
                    entries.leave_folder();
                }
                self.search_aside(path, root);
            } else if path.is_file() {
                self.add(path, root, false)?;
            }
        }
        Ok(())
    }

    /// Searches a hidden file or folder, a link or a source set for signs of Kafka. The readers take none of them.
    fn search_aside(&mut self, top: &Path, root: &Path) {
        let whole = |path: &Path| path.canonicalize().ok();
        let is_covered =
            |path: &PathBuf| whole(top).zip(whole(path)).is_some_and(|(top, path)| top.starts_with(path));
        let is_named = self.roots.iter().any(|path| whole(path) == whole(top));
        if is_named || (top.is_symlink() && self.roots.iter().any(is_covered)) {
            return;
        }

        // A workflow may give production a value, but its brokers and clients are those of tests.
        let is_of_workflows = top.ends_with(".github");
        for (index, entry) in Walk::new(top, &|entry| !is_foreign(entry)).enumerate() {
            let Some(entry) = self.or_skip(entry) else { continue };
            let path = entry.path();
            if index == LINKED_MAX {
                return self.skip(top, "it has too many files to search; name the folders that count");
            }
            if !path.is_file() || !is_searched(path) || is_data(path) || is_test(path) {
                continue;
            }

            let Some(text) = self.or_skip(peek(path).map_err(Skipped)) else { continue };
            let counts = || may_decide(path, root, &text) || Signs::of(path, root, &text) != Signs::default();
            if entry.depth() > 0 && !is_of_workflows && counts() {
                let why = format!("{} seems to concern Kafka; name that folder too", shown(path));
                return self.skip(top, &why);
            }
            self.keep_text(path, root, &text);
        }
    }

    /// Notes a file or folder that could not be read.
    fn or_skip<T>(&mut self, read: Result<T, Skipped>) -> Option<T> {
        read.inspect_err(|skipped| self.notes.skip(skipped)).ok()
    }

    fn skip(&mut self, path: &Path, why: &str) {
        self.notes.add(Gap::Files, format!("left out {}: {why}", shown(path)));
    }

    /// Keeps a text for the search for stray values.
    fn keep_text(&mut self, path: &Path, root: &Path, text: &str) {
        self.seen.push(path.to_owned());
        let is_idle_code = is_code(path) && !text.to_lowercase().contains("kafka") && !values::may_set(text);
        let is_small = text.len() as u64 <= FILE_BYTES_MAX;
        // A notebook also holds prose and output.
        if is_small && !is_idle_code && extension(path) != "ipynb" {
            self.texts.push((path.to_owned(), clients_part(path, root, text)));
        }
    }

    fn add(&mut self, path: &Path, root: &Path, is_named: bool) -> Result<(), ImportError> {
        let ending = extension(path);
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_build =
            BUILDS.contains(&&*name) || ["gradle.properties", "libs.versions.toml"].contains(&&*name);
        if is_data(path) || (!is_named && is_test(path)) || name == observed::FILE_NAME {
            return Ok(());
        }
        if !(is_build || is_searched(path)) {
            if creations::is_searched(path)
                && let Some(text) = self.or_skip(peek(path).map_err(Skipped))
            {
                self.add_creations(path, root, &text);
            }
            return Ok(());
        }

        let is_input = is_build || ending == "sh" || SETTINGS.contains(&&*ending) || CODE.contains(&&*ending);
        let text = if is_input { files::read(path) } else { peek(path) };
        let Some(text) = self.or_skip(text.map_err(Skipped)) else { return Ok(()) };
        if text.len() as u64 > FILE_BYTES_MAX {
            if may_decide(path, root, &text) {
                self.skip(path, "it is larger than 1 MiB, and seems to concern Kafka; split it");
            }
            return Ok(());
        }

        let lower = text.to_lowercase();
        let mentions = |words: &[&str]| words.iter().any(|word| lower.contains(word));
        self.add_creations(path, root, &text);
        if is_build {
            self.builds.push((path.with_file_name(""), text));
            return Ok(());
        }

        if ending == "sh" && mentions(&["kafka-topics"]) {
            self.scripts.push((path.to_owned(), text.clone()));
        } else if CODE.contains(&&*ending) {
            let stem = name.to_lowercase();
            if OF_KAFKA.split_whitespace().any(|word| lower.contains(word))
                || OF_SETTINGS.iter().any(|it| stem.contains(it))
            {
                match Source::new(path, &text) {
                    Ok(source) => self.module_of(path, root).sources.push(source),
                    Err(why) => self.skip(path, &why),
                }
            }
        } else if is_code(path) {
            if may_decide(path, root, &text) {
                let why = "Trial does not read this kind of file; test that application with `trial test`";
                self.notes.add(Gap::Client, format!("left out the clients in {}: {why}", shown(path)));
            }
        } else if SETTINGS.contains(&&*ending)
            && (["application", "appsettings"].iter().any(|it| name.starts_with(it))
                || name.contains("compose")
                || mentions(&[
                    "kafka",
                    "bootstrap",
                    "messaging",
                    "stream",
                    "acks",
                    "broker",
                    "group",
                    "apiversion",
                ]))
        {
            self.add_settings(path, root, is_named, &text)?;
        }
        self.add_signs(path, &Signs::of(path, root, &text));
        self.keep_text(path, root, &text);
        Ok(())
    }

    fn add_creations(&mut self, path: &Path, root: &Path, text: &str) {
        let text = clients_part(path, root, text);
        if text.is_empty() || is_aside(path, root) || commands::is_aside(path) {
            self.asides.insert(Place::new(&shown(path), 1).file);
        } else {
            let inner = path.strip_prefix(root).unwrap_or(path);
            self.creations.extend(creations::find(path, inner, &text));
        }
    }

    fn add_signs(&mut self, path: &Path, signs: &Signs) {
        let place = |line| Place::new(&shown(path), line);
        self.unread_servers.resources.extend(signs.resource.map(place));
        self.unread_servers.other_brokers.extend(signs.other_broker.map(place));

        if let Some(place) = signs.client.map(place) {
            let why = "Trial does not read its options; test that script with `trial test`";
            self.notes.add(Gap::Client, format!("left out the command-line client in {place}: {why}"));
        }
    }

    fn add_settings(
        &mut self,
        path: &Path,
        root: &Path,
        is_named: bool,
        text: &str,
    ) -> Result<(), ImportError> {
        let is_yaml = matches!(&*extension(path), "yaml" | "yml");
        let mut all = is_yaml.then(|| documents(path, text).ok()).flatten().unwrap_or_default();
        if let Some(document) = all.first().filter(|it| compose::is_compose(&it.yaml)) {
            self.services.add(document, is_named);
            return Ok(());
        }
        all.retain(|it| it.yaml.at(&["apiVersion"]).is_set());
        if !all.is_empty() {
            let is_deployed =
                !is_aside(path, root) && !is_before_production(path.strip_prefix(root).unwrap_or(path));
            self.manifests.0.extend(all.into_iter().filter(|_| is_named || is_deployed));
            return Ok(());
        }

        let mut file = SettingsFile { path: path.to_owned(), is_named, documents: Vec::new() };
        match settings::parse(path, text) {
            Ok(documents) => file.documents = documents,
            // The application would not start, and without its settings Trial would blame the defaults.
            Err(error) if is_needed_for_kafka(&file, text) => return Err(error),
            Err(error) => {
                if unread::shows_settings(path, &clients_part(path, root, text)) {
                    let why = "it has settings of a client, and cannot be parsed; mend it, or render it if it is a template";
                    self.notes.add(Gap::Files, format!("left out {}: {why} ({})", error.place, error.what));
                }
                return Ok(());
            }
        }
        self.module_of(path, root).files.push(file);
        Ok(())
    }

    fn module_of(&mut self, path: &Path, root: &Path) -> &mut Module {
        let is_module = |folder: &&Path| {
            path.starts_with(folder.join("src/main"))
                || BUILDS.iter().any(|build| folder.join(build).is_file())
                || ["appsettings.json", "Program.cs"].iter().any(|file| folder.join(file).is_file())
        };
        let folder =
            path.ancestors().skip(1).take_while(|it| it.starts_with(root)).find(is_module).unwrap_or(root);

        let index = self.modules.iter().position(|it| it.folder == folder).unwrap_or_else(|| {
            let whole = Path::new(".").join(folder).canonicalize().unwrap_or_default();
            let name = whole.file_name().map_or("app".into(), |name| name.to_string_lossy().into_owned());
            self.modules.push(Module { name, folder: folder.to_owned(), ..Module::default() });
            self.modules.len() - 1
        });
        &mut self.modules[index]
    }

    /// Gives the modules below `root` their build files and variables.
    fn add_surroundings(&mut self, root: &Path) {
        for module in self.modules.iter_mut().filter(|it| it.folder.starts_with(root)) {
            for (folder, text) in
                self.builds.iter().rev().filter(|(folder, _)| module.folder.starts_with(folder))
            {
                *(if *folder == module.folder { &mut module.build } else { &mut module.parent_builds }) +=
                    text;
            }

            let folders = Vec::from_iter(module.folder.ancestors().take_while(|it| it.starts_with(root)));
            module.variables =
                folders.into_iter().rev().flat_map(|folder| env_file(&folder.join(".env"))).collect();

            containers::start(module, &self.services, &self.manifests);
        }
    }
}

fn is_aside(path: &Path, root: &Path) -> bool {
    let inner = path.strip_prefix(root).unwrap_or(path);
    inner.iter().any(|folder| ASIDE.split(' ').any(|it| folder == it))
}

/// Returns true for a file that is too large to have been written by hand, or of a kind that is large only as data.
fn is_data(path: &Path) -> bool {
    let size = path.metadata().map_or(0, |it| it.len());
    let is_written =
        is_code(path) || is_appsettings(path) || matches!(&*extension(path), "properties" | "yaml" | "yml");
    size >= files::FILE_MIB_MAX << 20 || (size > FILE_BYTES_MAX && !is_written)
}

/// Returns the first line of a script whose name has no ending.
fn interpreter(path: &Path) -> Option<String> {
    if path.extension().is_some() || path.metadata().ok()?.len() > FILE_BYTES_MAX {
        return None;
    }
    let text = peek(path).ok()?;
    Some(text.strip_prefix("#!")?.lines().next()?.trim().to_owned())
}

pub(super) fn is_code(path: &Path) -> bool {
    let ending = extension(path);
    interpreter(path).is_some_and(|it| !it.contains("sh"))
        || CODE.contains(&&*ending)
        || unread::OTHER_CODE.split(' ').any(|it| it == ending)
}

/// Returns true for a kind of file that can have a client, or a setting of one.
fn is_searched(path: &Path) -> bool {
    let ending = extension(path);
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_sample = [".example", ".sample", "-lock."].iter().any(|it| name.contains(it));
    !is_sample
        && (is_code(path)
            || SETTINGS.contains(&&*ending)
            || interpreter(path).is_some()
            || OF_DEPLOYMENTS.split(' ').any(|it| it == ending)
            || [".env", "Dockerfile", "Procfile"].iter().any(|it| name.starts_with(it)))
}

/// Returns true if a file that the readers skip could decide the guarantee.
fn may_decide(path: &Path, root: &Path, text: &str) -> bool {
    let text = clients_part(path, root, text);
    match extension(path) {
        _ if is_code(path) => unread::shows_client(path, &text),
        ending if SETTINGS.contains(&&*ending) => {
            unread::shows_settings(path, &text) || unread::shows_cluster(&text)
        }
        ending => ending == "tf" && unread::shows_cluster(&text),
    }
}

fn clients_part(path: &Path, root: &Path, text: &str) -> String {
    unread::clients_part(path.strip_prefix(root).unwrap_or(path), text)
}

/// Reads a file unless it is missing, generated or data.
pub(super) fn small_text(path: &Path) -> String {
    let is_small = path.metadata().is_ok_and(|it| it.is_file() && it.len() <= FILE_BYTES_MAX);
    if is_small { files::read(path).unwrap_or_default() } else { String::new() }
}

pub(super) fn env_file(path: &Path) -> Vec<Setting> {
    settings::parse(path, &small_text(path).replace("export ", "")).unwrap_or_default().concat()
}
