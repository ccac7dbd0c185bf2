//! Walks a repository, and sorts its files into modules: the folders that each build one application.

use std::path::{Path, PathBuf};

use walkdir::{DirEntry, WalkDir};

use super::code::Source;
use super::containers::{self, Services};
use super::settings::{self, Setting};
use crate::files::{self, extension};
use crate::{ImportError, Place, appsettings, compose};

/// Larger files are generated, or data.
const FILE_BYTES_MAX: u64 = 1 << 20;
pub(crate) const SETTINGS: [&str; 8] = ["cfg", "conf", "config", "ini", "json", "properties", "yaml", "yml"];
pub(crate) const CODE: [&str; 10] = ["cs", "go", "java", "js", "kt", "mjs", "py", "rs", "scala", "ts"];
const BUILDS: [&str; 8] = [
    "Cargo.toml",
    "build.gradle",
    "build.gradle.kts",
    "go.mod",
    "package.json",
    "pom.xml",
    "pyproject.toml",
    "requirements.txt",
];
/// The folders with tests, with other people's code, or with copies that a build makes.
const FOREIGN: [&str; 9] =
    ["__tests__", "dist", "obj", "site-packages", "target", "test", "tests", "vendor", "venv"];

/// Returns true for a folder whose files are not what the repository deploys.
pub(crate) fn is_foreign(entry: &DirEntry) -> bool {
    let name = entry.file_name().to_string_lossy();
    let is_built = || BUILDS.iter().any(|build| entry.path().with_file_name(build).is_file());
    // Java's packages may have any name.
    let is_package = entry.path().components().rev().take(entry.depth()).any(|it| it.as_os_str() == "main");
    entry.depth() > 0
        && entry.file_type().is_dir()
        && !is_package
        && (FOREIGN.contains(&&*name) || (["bin", "build", "out"].contains(&&*name) && is_built()))
}

/// Returns true for a folder beside a JVM project's `src/main`, such as `src/integrationTest`.
fn is_other_source_set(entry: &DirEntry) -> bool {
    let main = entry.path().with_file_name("main");
    entry.depth() > 0
        && entry.file_type().is_dir()
        && entry.file_name() != "main"
        && main.ends_with("src/main")
        && ["java", "kotlin", "resources", "scala"].iter().any(|it| main.join(it).is_dir())
}

/// Returns true for an application's own settings, if they concern Kafka and are no template.
fn is_needed_for_kafka(file: &SettingsFile, text: &str) -> bool {
    let lower = text.to_lowercase();
    let concerns_kafka = match appsettings::is_appsettings(&file.path) {
        true => ["kafka", "bootstrapservers", "\"acks", "offset"].iter().any(|word| lower.contains(word)),
        false => file.stem().starts_with("application") && text.contains("kafka"),
    };
    concerns_kafka && !text.contains("{{")
}

/// A file of settings.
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
    /// The variables and options that its Dockerfile and a Compose file give it, in rising precedence.
    pub environment: Vec<Setting>,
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

    pub fn mention(&self, parts: &[&str]) -> Option<Place> {
        self.sources.iter().find_map(|source| source.mention(parts))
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
}

impl Tree {
    /// Reads files and folders. `profiles` are the ones of Compose that are on.
    pub fn read(paths: &[PathBuf], profiles: &[String]) -> Result<Tree, ImportError> {
        let mut tree = Tree::default();
        for path in paths {
            if !path.is_dir() {
                // A pipe can be read only once.
                if files::exists(path) {
                    tree.add(path, path.parent().unwrap_or(path), true)?;
                }
                continue;
            }

            let entries = WalkDir::new(path).sort_by_file_name().into_iter();
            let is_deployed =
                |it: &DirEntry| files::is_visible(it) && !is_foreign(it) && !is_other_source_set(it);
            for entry in entries.filter_entry(is_deployed).flatten() {
                if entry.path().is_file() {
                    tree.add(entry.path(), path, false)?;
                }
            }
        }

        tree.services.rank(profiles);
        for folder in paths.iter().filter(|path| path.is_dir()) {
            tree.add_surroundings(folder);
        }
        Ok(tree)
    }

    fn add(&mut self, path: &Path, root: &Path, is_named: bool) -> Result<(), ImportError> {
        let ending = extension(path);
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_build =
            BUILDS.contains(&&*name) || ["gradle.properties", "libs.versions.toml"].contains(&&*name);
        let is_test =
            name.starts_with("test_") || ["_test.", ".test.", ".spec."].iter().any(|it| name.contains(it));
        let is_wanted =
            is_build || ending == "sh" || SETTINGS.contains(&&*ending) || CODE.contains(&&*ending);
        if !is_wanted || (is_test && !is_named) || path.metadata().is_ok_and(|it| it.len() > FILE_BYTES_MAX) {
            return Ok(());
        }
        let Ok(text) = files::read(path) else { return Ok(()) };

        let lower = text.to_lowercase();
        let mentions = |words: &[&str]| words.iter().any(|word| lower.contains(word));
        if is_build {
            self.builds.push((path.with_file_name(""), text));
        } else if ending == "sh" {
            self.scripts.extend(mentions(&["kafka-topics"]).then(|| (path.to_owned(), text)));
        } else if CODE.contains(&&*ending) {
            if mentions(&["kafka", "topic", "reactive.messaging", "cloud.stream", "@springbootapplication"]) {
                self.module_of(path, root).sources.push(Source::new(path, &text));
            }
        } else if ["application", "appsettings"].iter().any(|it| name.starts_with(it))
            || name.contains("compose")
            || mentions(&["kafka", "bootstrap", "messaging", "stream", "acks", "broker", "group"])
        {
            self.add_settings(path, root, is_named, &text)?;
        }
        Ok(())
    }

    fn add_settings(
        &mut self,
        path: &Path,
        root: &Path,
        is_named: bool,
        text: &str,
    ) -> Result<(), ImportError> {
        let is_yaml = matches!(&*extension(path), "yaml" | "yml");
        let document = is_yaml.then(|| files::documents(path, text).ok()?.into_iter().next()).flatten();
        if let Some(document) = document.filter(|it| compose::is_compose(&it.yaml)) {
            self.services.add(&document, is_named);
            return Ok(());
        }

        let mut file = SettingsFile { path: path.to_owned(), is_named, documents: Vec::new() };
        match settings::parse(path, text) {
            Ok(documents) => file.documents = documents,
            // The application would not start, and without its settings Trial would blame the defaults.
            Err(error) if is_needed_for_kafka(&file, text) => return Err(error),
            Err(_) => return Ok(()),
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

            module.environment = containers::settings(module, &self.services);
        }
    }
}

/// Reads a file unless it is missing, generated or data.
pub(super) fn small_text(path: &Path) -> String {
    let is_small = path.metadata().is_ok_and(|it| it.is_file() && it.len() <= FILE_BYTES_MAX);
    if is_small { files::read(path).unwrap_or_default() } else { String::new() }
}

pub(super) fn env_file(path: &Path) -> Vec<Setting> {
    settings::parse(path, &small_text(path).replace("export ", "")).unwrap_or_default().concat()
}
