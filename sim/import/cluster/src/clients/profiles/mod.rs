//! Puts an application's settings together from its files, for the profiles that are active.
//!
//! `spring` and `smallrye` rank the files as each framework does. The container's choice of profiles wins over the files'.
//! The files that a config server in the repository serves are read too.

mod smallrye;
mod spring;

use std::path::{Path, PathBuf};

use trial_import_inputs::files::{extension, shown};
use trial_sorted::{Sort, SortedSet};
use trial_text::folded;

use super::environments::is_before_production;
use super::settings::{self, Setting, Settings};
use super::tree::{Module, SettingsFile, Tree, small_text};

/// The names of the files that the frameworks read by themselves.
const BASE_NAMES: [&str; 3] = ["microprofile-config", "bootstrap", "application"];
const RESOURCES: &str = "src/main/resources";
/// The parts of a name that make a setting matter to an import.
const TELLING: [&str; 4] = ["kafka", "topic", "spring.cloud.stream", "mp.messaging"];

/// The settings of a Spring or Quarkus application.
#[derive(Clone, Default)]
pub(super) struct Profiled {
    pub settings: Settings,
    pub files: Vec<SettingsFile>,
    /// The profiles that have any settings.
    pub known: SortedSet<String>,
    /// Those among them that say something about Kafka.
    pub telling: SortedSet<String>,
    pub active: Vec<String>,
    /// The file of its container that chose them, if one did.
    pub chosen_in: Option<String>,
    pub is_quarkus: bool,
    /// True if it gets settings from a config server whose files are not in the repository.
    pub is_incomplete: bool,
    /// The name under which a config server knows it.
    served_name: String,
    /// The sources of its settings that the repository lacks.
    pub missing: Vec<String>,
    /// The files with the framework's names that it does not read, each with the reason.
    pub unread: Vec<(PathBuf, &'static str)>,
    /// The conditions of the documents on Kafka that apply only on another cloud platform.
    pub other_platforms: Vec<Setting>,
}

/// Finds the files that a framework looks for.
struct Finder<'a> {
    module: &'a Module,
    tree: &'a Tree,
    class_path: PathBuf,
}

/// Returns true for a file that a framework reads. One that the user named may have any name.
pub(super) fn is_of_framework(file: &SettingsFile) -> bool {
    let has_prefix = |it: &Setting| {
        let key =
            folded(it.key.strip_prefix('%').and_then(|it| it.split_once('.')).map_or(&it.key, |it| it.1));
        ["springkafka", "springcloudstream", "mpmessaging"].iter().any(|prefix| key.starts_with(prefix))
    };
    let is_usual = BASE_NAMES.iter().any(|base| profile_of(file, base).is_some());
    matches!(&*extension(&file.path), "properties" | "yaml" | "yml")
        && (is_usual || (file.is_named && file.documents.iter().flatten().any(has_prefix)))
}

/// Returns the profile in the name of a file that starts with `base`, which is empty for that of all profiles.
fn profile_of(file: &SettingsFile, base: &str) -> Option<String> {
    let stem = file.stem();
    let rest = stem.strip_prefix(base)?;
    Some(rest.strip_prefix('-').or(rest.is_empty().then_some(""))?.to_owned())
}

impl Profiled {
    /// Reads a module's files. `chosen` replaces the profiles that the application would take by itself.
    pub fn read(module: &Module, tree: &Tree, chosen: &[String]) -> Profiled {
        let own = Vec::from_iter(module.files.iter().filter(|file| is_of_framework(file)));
        let finder = Finder::new(module, tree, &own);
        let is_of_smallrye = |it: &Setting| it.key.contains("mp.messaging");
        let is_quarkus = module.build.contains("quarkus")
            || own.iter().flat_map(|it| it.documents.iter().flatten()).any(is_of_smallrye);
        let mut profiled =
            if is_quarkus { smallrye::read(&finder, chosen) } else { spring::read(&finder, chosen) };
        profiled.add_served(&finder);

        for file in own {
            if profiled.files.iter().any(|it| it.path == file.path) {
                continue;
            }
            if finder.is_searched(&file.path) {
                // It is another profile's. It describes no server, and its values are no strays.
                profiled.files.push(file.clone());
            } else if file.documents.iter().flatten().any(is_telling)
                && !is_before_production(&finder.inner(&file.path))
            {
                profiled.unread.push((
                    file.path.clone(),
                    "the framework does not look there; if production loads it, name it too",
                ));
            }
        }
        profiled.list_profiles();
        profiled
    }

    /// Lists the other profiles that the application could run with.
    pub fn untaken(&self) -> impl Iterator<Item = String> {
        let is_local = self.active.iter().any(|it| is_before_production(Path::new(it)));
        let fallback = if self.is_quarkus { "prod" } else { "default" };
        let others = self.known.iter().cloned().chain(is_local.then(|| fallback.to_owned()));
        others.filter(|it| !self.active.contains(it))
    }

    /// Takes the `active` profiles, and notes whether the container has chosen them with `key`.
    fn choose(
        &mut self,
        active: Vec<String>,
        module: &Module,
        settings: &Settings,
        key: &str,
        chosen: &[String],
    ) {
        let of_container = module.environment.iter().rfind(|it| folded(&it.key) == folded(key));
        if chosen.is_empty() && settings.text(key).is_some() {
            self.chosen_in = of_container.map(|it| it.place.file.clone());
        }
        self.active = active;
    }

    /// Reads a file, unless it is missing or has been read.
    fn load(&mut self, finder: &Finder<'_>, path: &Path) -> Option<SettingsFile> {
        let file = finder.file(path).filter(|_| self.files.iter().all(|it| it.path != path))?;
        self.files.push(file.clone());
        Some(file)
    }

    /// Adds the files that a config server in the repository would serve. They beat the application's own.
    fn add_served(&mut self, finder: &Finder<'_>) {
        let imports = self.settings.get("spring.config.import");
        if !imports.is_some_and(|it| it.value.contains("configserver:"))
            && self.settings.get("spring.cloud.config.uri").is_none()
        {
            return;
        }

        let name = self.settings.text("spring.application.name").unwrap_or_default();
        let all = || finder.tree.modules.iter().flat_map(|it| &it.files);
        let served =
            Vec::from_iter(all().filter(|file| !name.is_empty() && profile_of(file, &name).is_some()));
        let is_shared = |file: &&SettingsFile| {
            profile_of(file, "application").is_some()
                && served.iter().any(|it| it.path.parent() == file.path.parent())
        };
        let files = Vec::from_iter(all().filter(is_shared).chain(served.iter().copied()));
        if files.is_empty() {
            self.is_incomplete = true;
            self.missing.push("a config server".to_owned());
        }

        let mut entries = std::mem::take(&mut self.settings.entries);
        for profile in [""].into_iter().chain(self.active.iter().map(String::as_str)) {
            let own = files.iter().filter(|file| {
                [&name, "application"].iter().any(|base| profile_of(file, base).as_deref() == Some(profile))
            });
            let documents = own.flat_map(|file| &file.documents);
            entries.extend(
                documents
                    .filter(|it| condition_of(it).is_none_or(|it| spring::holds(it, &self.active)))
                    .flatten()
                    .cloned(),
            );
        }
        self.settings = finder.with_environment(entries);
        self.served_name = name;
        self.files.extend(files.into_iter().cloned());
    }

    fn list_profiles(&mut self) {
        for file in &self.files {
            let mut bases =
                BASE_NAMES.into_iter().chain([self.served_name.as_str()]).filter(|it| !it.is_empty());
            let of_file = bases.find_map(|base| profile_of(file, base)).filter(|_| !file.is_named);
            for document in &file.documents {
                let condition = condition_of(document);
                for setting in document {
                    let prefix = setting.key.strip_prefix('%').and_then(|it| it.split('.').next());
                    let lists = [of_file.as_deref(), condition, prefix].into_iter().flatten();
                    for name in
                        lists.flat_map(|it| it.split(|it| ",|&!() ".contains(it))).filter(|it| !it.is_empty())
                    {
                        self.known.insert(name.to_owned());
                        self.telling.extend(is_telling(setting).then(|| name.to_owned()));
                    }
                }
            }
        }
    }
}

impl<'a> Finder<'a> {
    /// Without Maven's layout, the class path is the folder of the topmost among the framework's files.
    fn new(module: &'a Module, tree: &'a Tree, own: &[&SettingsFile]) -> Finder<'a> {
        let resources = module.folder.join(RESOURCES);
        let topmost = own.iter().filter_map(|it| it.path.parent()).min_by_key(|it| it.components().count());
        let is_usual = resources.is_dir() || own.iter().any(|it| it.path.starts_with(&resources));
        let class_path = topmost.filter(|_| !is_usual).map_or(resources, Path::to_owned);
        Finder { module, tree, class_path }
    }

    fn named(&self) -> impl DoubleEndedIterator<Item = &'a SettingsFile> + use<'a> {
        self.module.files.iter().filter(|file| file.is_named && is_of_framework(file))
    }

    fn inner(&self, path: &Path) -> PathBuf {
        path.strip_prefix(&self.module.folder).unwrap_or(path).to_owned()
    }

    /// Returns true for a file in one of the folders in which the frameworks look by themselves.
    fn is_searched(&self, path: &Path) -> bool {
        let tops = [&self.class_path, &self.module.folder];
        let is_among = |folder: &Path| {
            tops.iter().any(|top| ["", "config", "META-INF"].iter().any(|it| top.join(it) == folder))
        };
        path.parent().is_some_and(is_among)
            || path.ancestors().nth(2) == Some(&self.module.folder.join("config"))
    }

    fn with_environment(&self, mut entries: Vec<Setting>) -> Settings {
        entries.extend(self.module.environment.iter().cloned());
        Settings { entries, variables: self.module.variables.clone() }
    }

    /// Finds a resource of the module. One that no application has by default may also be a library's.
    fn on_class_path(&self, inner: &str) -> Option<PathBuf> {
        let is_usual =
            BASE_NAMES.iter().any(|base| inner.rsplit('/').next().is_some_and(|it| it.starts_with(base)));
        let of_library =
            || self.tree.seen.iter().find(|it| !is_usual && it.ends_with(Path::new(RESOURCES).join(inner)));
        self.seen(&self.class_path.join(inner)).or_else(|| of_library().cloned())
    }

    /// Finds the files at a relative path, in which a folder may be `*`.
    fn in_working_folder(&self, inner: &str) -> Vec<PathBuf> {
        let Some((top, name)) = inner.split_once("*/") else {
            return Vec::from_iter(self.seen(&self.module.folder.join(inner)));
        };
        let top = self.module.folder.join(top);
        let mut paths = self.tree.seen.clone();
        paths.retain(|it| {
            it.ends_with(name) && it.ancestors().nth(1 + Path::new(name).components().count()) == Some(&top)
        });
        paths.stable_sort_by_key(|it| shown(it));
        paths
    }

    fn seen(&self, path: &Path) -> Option<PathBuf> {
        self.tree.seen.iter().find(|it| *it == path).cloned()
    }

    /// Returns a file's settings. One that never mentions Kafka may still give a placeholder its value.
    fn file(&self, path: &Path) -> Option<SettingsFile> {
        let known = self.tree.modules.iter().flat_map(|it| &it.files).find(|it| it.path == path).cloned();
        known.or_else(|| {
            let path = self.seen(path)?;
            let documents = settings::parse(&path, &small_text(&path)).ok()?;
            Some(SettingsFile { path, is_named: false, documents })
        })
    }
}

fn is_telling(setting: &Setting) -> bool {
    TELLING.iter().any(|part| folded(&setting.key).contains(&folded(part)))
}

/// Returns Spring's expression of the profiles in which a document applies.
fn condition_of(document: &[Setting]) -> Option<&str> {
    let keys = ["spring.config.activate.on-profile", "spring.profiles"].map(folded);
    document.iter().find(|it| keys.contains(&folded(&it.key))).map(|it| it.value.as_str())
}
