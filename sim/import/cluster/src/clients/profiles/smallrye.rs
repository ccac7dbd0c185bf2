//! Ranks Quarkus's files as SmallRye Config does. `scripts/real/precedence` tests that beside the original.
//!
//! Each source has an ordinal. A name with a profile's prefix, such as `%prod.`, beats the plain name only in its own
//! source and in lower ones. Of several profiles that have a name, only the last counts.

use std::path::{Path, PathBuf};

use trial_import_inputs::files::extension;
use trial_sorted::Sort;
use trial_text::folded;

use super::{Finder, Profiled};
use crate::clients::settings::{Setting, Settings};
use crate::clients::tree::env_file;

const PROFILE: &str = "quarkus.profile";
const PARENT: &str = "quarkus.config.profile.parent";
/// The ordinals of the environment, and of a file that the user named.
const OF_ENVIRONMENT: i64 = 300;
const OF_NAMED: i64 = 299;
/// The files that are read without being named, with their ordinals. Of two with one ordinal, the first wins.
const FILES: [(&str, i64); 10] = [
    ("./config/application.yaml", 265),
    ("./config/application.yml", 265),
    ("application.yaml", 255),
    ("application.yml", 255),
    ("META-INF/microprofile-config.yaml", 110),
    ("META-INF/microprofile-config.yml", 110),
    ("./.env", 295),
    ("./config/application.properties", 260),
    ("application.properties", 250),
    ("META-INF/microprofile-config.properties", 100),
];

struct Source {
    /// `None` for variables.
    path: Option<PathBuf>,
    ordinal: i64,
    /// Decides between equal ordinals, where the lowest wins. The files that are found late come first.
    tie: (usize, usize),
    /// Each setting without its prefix, after the profiles in that prefix.
    entries: Vec<(Vec<String>, Setting)>,
}

struct Loader<'a> {
    finder: &'a Finder<'a>,
    profiled: Profiled,
    sources: Vec<Source>,
}

pub(super) fn read(finder: &Finder<'_>, chosen: &[String]) -> Profiled {
    let module = finder.module;
    let mut loader = Loader {
        finder,
        profiled: Profiled { is_quarkus: true, ..Profiled::default() },
        sources: Vec::new(),
    };
    loader.sources.push(Source::new(None, OF_ENVIRONMENT, module.environment.clone()));
    for file in finder.named().rev() {
        loader.sources.extend(
            loader
                .profiled
                .load(finder, &file.path)
                .map(|it| Source::new(Some(it.path), OF_NAMED, it.documents.concat())),
        );
    }
    for (name, ordinal) in FILES {
        let source = if name.ends_with(".env") {
            Some(Source::new(None, ordinal, env_file(&module.folder.join(".env"))))
        } else {
            let path = if name.starts_with("./") {
                finder.in_working_folder(name).pop()
            } else {
                finder.on_class_path(name)
            };
            path.and_then(|path| loader.load(&path, ordinal))
        };
        loader.sources.extend(source);
    }
    for (index, source) in loader.sources.iter_mut().enumerate() {
        source.tie = (usize::MAX, index);
    }
    loader.rank();

    loader.choose_profiles(chosen);
    let bases =
        Vec::from_iter(loader.sources.iter().rev().filter_map(|it| Some((it.path.clone()?, it.ordinal))));
    let variants = bases.iter().flat_map(|(path, ordinal)| loader.variants(path, *ordinal)).collect();
    loader.add_late(variants, 1);
    loader.add_locations();

    let entries = loader.entries().into_iter().map(|(_, setting)| setting).collect();
    Profiled { settings: Settings { entries, variables: module.variables.clone() }, ..loader.profiled }
}

impl Source {
    fn new(path: Option<PathBuf>, ordinal: i64, settings: Vec<Setting>) -> Source {
        let own = settings
            .iter()
            .rfind(|it| folded(&it.key) == "configordinal")
            .and_then(|it| it.value.parse().ok());
        let split = |setting: Setting| {
            let prefixed = setting.key.strip_prefix('%').and_then(|it| it.split_once('.'));
            let of_variable =
                setting.key.strip_prefix('_').and_then(|it| it.split_once('_')).filter(|_| path.is_none());
            let Some((profiles, key)) = prefixed.or(of_variable) else { return (Vec::new(), setting) };

            let profiles = profiles
                .split(',')
                .map(|it| if prefixed.is_some() { it.to_owned() } else { it.to_lowercase() });
            (profiles.collect(), Setting { key: key.to_owned(), ..setting.clone() })
        };

        // Within a source, `%a.` beats `%a,b.`, which beats the plain name.
        let mut entries = Vec::from_iter(settings.into_iter().map(split));
        entries.stable_sort_by_key(|(profiles, _)| (!profiles.is_empty(), profiles.len() == 1));
        Source { path, ordinal: own.unwrap_or(ordinal), tie: (0, 0), entries }
    }
}

impl Loader<'_> {
    fn load(&mut self, path: &Path, ordinal: i64) -> Option<Source> {
        let module = self.finder.module;
        let builds = format!("{}{}", module.build, module.parent_builds);
        if extension(path) != "properties" && builds.contains("quarkus") && !builds.contains("config-yaml") {
            self.profiled.unread.push((
                path.to_owned(),
                "Quarkus reads YAML only with quarkus-config-yaml, which the build lacks",
            ));
            return None;
        }
        self.profiled
            .load(self.finder, path)
            .map(|file| Source::new(Some(file.path), ordinal, file.documents.concat()))
    }

    /// Sorts the sources into rising precedence.
    fn rank(&mut self) {
        self.sources.stable_sort_by_key(|it| (it.ordinal, std::cmp::Reverse(it.tie)));
    }

    /// Lists the settings in force in rising precedence, each with its source's ordinal.
    fn entries(&self) -> Vec<(i64, Setting)> {
        let all = || self.sources.iter().flat_map(|source| source.entries.iter().map(move |it| (source, it)));
        let is_in_force = |profiles: &[String], setting: &Setting| {
            let has_name = |profile: &&String| {
                all().any(|(_, (own, it))| own.contains(profile) && folded(&it.key) == folded(&setting.key))
            };
            profiles.is_empty()
                || self.profiled.active.iter().rfind(has_name).is_some_and(|last| profiles.contains(last))
        };
        all()
            .filter(|(_, (profiles, it))| is_in_force(profiles, it))
            .map(|(source, (_, it))| (source.ordinal, it.clone()))
            .collect()
    }

    fn choose_profiles(&mut self, chosen: &[String]) {
        let plain = Settings {
            entries: self.entries().into_iter().map(|(_, it)| it).collect(),
            variables: self.finder.module.variables.clone(),
        };
        let list = |key: &str| {
            plain.get(key).filter(Setting::is_known).map(|it| it.items()).filter(|it| !it.is_empty())
        };
        let own = || list(PROFILE).or_else(|| list("mp.config.profile")).unwrap_or(vec!["prod".to_owned()]);
        let main = if chosen.is_empty() { own() } else { chosen.to_vec() };

        let mut active = Vec::new();
        for name in list(PARENT).into_iter().flatten().chain(main) {
            self.activate(name, &mut active, &mut Vec::new());
        }
        self.profiled.choose(active, self.finder.module, &plain, PROFILE, chosen);
    }

    /// Adds a profile after its own parents. `children` ends a cycle.
    fn activate(&self, name: String, active: &mut Vec<String>, children: &mut Vec<String>) {
        if children.contains(&name) {
            return;
        }

        let mut all = self.sources.iter().flat_map(|it| &it.entries);
        let parents =
            all.rfind(|(profiles, it)| profiles.contains(&name) && folded(&it.key) == folded(PARENT));
        children.push(name.clone());
        for parent in parents.iter().flat_map(|(_, it)| it.items()) {
            self.activate(parent, active, children);
        }
        if !active.contains(&name) {
            active.push(name);
        }
    }

    /// Loads the profiles' files, which count only beside their base.
    fn variants(&mut self, base: &Path, ordinal: i64) -> Vec<Source> {
        let stem = base.file_stem().unwrap_or_default().to_string_lossy();
        let endings: &[&str] =
            if extension(base) == "properties" { &["properties"] } else { &["yaml", "yml"] };
        let mut variants = Vec::new();
        for (above, profile) in (1..).zip(self.profiled.active.clone()) {
            for ending in endings {
                variants.extend(
                    self.load(&base.with_file_name(format!("{stem}-{profile}.{ending}")), ordinal + above),
                );
            }
        }
        variants
    }

    fn add_locations(&mut self) {
        let entries = self.entries();
        let Some((ordinal, setting)) =
            entries.iter().rfind(|(_, it)| folded(&it.key) == folded("quarkus.config.locations"))
        else {
            return;
        };
        let mut locations = setting.items();
        locations.stable_sort_by_key(|it| it.ends_with("properties"));

        let mut late = Vec::new();
        for location in locations {
            let mut paths = self.finder.in_working_folder(&location);
            paths.extend(self.finder.on_class_path(&location));
            if paths.is_empty() {
                self.profiled.missing.push(trial_import_inputs::files::without_login(&location));
            }
            for path in paths {
                let Some(source) = self.load(&path, *ordinal) else { continue };
                let mut variants = self.variants(&path, source.ordinal);
                late.push(source);
                late.append(&mut variants);
            }
        }
        self.add_late(late, 0);
    }

    fn add_late(&mut self, late: Vec<Source>, order: usize) {
        // SmallRye learns the prefixes with several profiles before it finds these files.
        let early = self.sources.iter().filter(|it| it.tie.0 == usize::MAX).flat_map(|it| &it.entries);
        let known = Vec::from_iter(early.map(|(profiles, it)| (profiles.clone(), it.key.clone())));
        for (index, mut source) in late.into_iter().enumerate() {
            source.entries.retain(|(profiles, it)| {
                profiles.len() < 2 || known.contains(&(profiles.clone(), it.key.clone()))
            });
            self.sources.push(Source { tie: (index, order), ..source });
        }
        self.rank();
    }
}
