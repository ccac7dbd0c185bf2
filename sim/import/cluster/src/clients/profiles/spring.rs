//! Ranks Spring Boot's files as its config data does. `scripts/real/precedence` tests that beside the original.
//!
//! Each document is a node, whose imports are its children and beat it. Imports are resolved early, without profiles, and
//! again late, once those are chosen. The working folder, which is taken to be the module's, beats the class path.

use std::path::{Path, PathBuf};

use trial_import_inputs::files::without_login;
use trial_text::folded;

use super::{Finder, Profiled, condition_of};
use crate::clients::settings::{Setting, Settings};

const IMPORT: &str = "spring.config.import";
const PLATFORM: &str = "spring.config.activate.on-cloud-platform";
const ACTIVE: &str = "spring.profiles.active";
/// The places that are searched without an import, the lowest first. Spring Cloud adds the first.
const ROOTS: [&str; 3] = [
    "optional:classpath:bootstrap.yaml;classpath:bootstrap.yml;classpath:bootstrap.properties",
    "optional:classpath:/;classpath:/config/",
    "optional:file:./;file:./config/;file:./config/*/",
];
/// In rising precedence.
const ENDINGS: [&str; 3] = ["yaml", "yml", "properties"];
/// The sources of imports that hold only secrets, or are a config server.
const NOT_MISSED: [&str; 5] = ["vault", "secret", "configtree:", "sm:", "configserver:"];
/// The settings with which a container has Spring Boot look elsewhere.
const RELOCATIONS: [&str; 4] = [
    "spring.config.location",
    "spring.config.additional-location",
    "spring.config.name",
    "spring.application.json",
];

/// A document. Each list of children has the highest first.
#[derive(Default)]
struct Node {
    settings: Settings,
    imports: Option<String>,
    /// The location that its file was imported by, which relative imports start from.
    location: String,
    /// True if its file is a profile's variant of that location.
    is_variant: bool,
    early: Option<Vec<Node>>,
    late: Option<Vec<Node>>,
}

struct Loader<'a> {
    finder: &'a Finder<'a>,
    profiled: Profiled,
    platform: Option<String>,
    /// `None` until they are chosen.
    profiles: Option<Vec<String>>,
}

pub(super) fn read(finder: &Finder<'_>, chosen: &[String]) -> Profiled {
    let environment = Settings::of(finder.module.environment.clone());
    let mut loader = Loader { finder, profiled: Profiled::default(), platform: None, profiles: None };

    let searched = ROOTS.map(str::to_owned).into_iter().chain(environment.get(IMPORT).map(|it| it.value));
    let mut roots =
        Vec::from_iter(searched.map(|imports| Node { imports: Some(imports), ..Node::default() }));
    // A file that the user named applies, whatever its name.
    for file in finder.named() {
        roots.extend(loader.load(&file.path, &format!("file:./{}", file.stem()), false).into_iter().rev());
    }
    roots.reverse();
    let mut root = Node { early: Some(roots), ..Node::default() };

    while loader.import_next(&mut root) {}
    let fallback = if finder.module.is_on_kubernetes { "kubernetes" } else { "none" };
    loader.platform = loader.settings(&root).text("spring.main.cloud-platform").or(Some(fallback.to_owned()));
    while loader.import_next(&mut root) {}
    loader.choose_profiles(&root, chosen);
    while loader.import_next(&mut root) {}

    let settings = loader.settings(&root);
    let mut profiled = Profiled { settings, ..loader.profiled };
    profiled.missing.extend(
        RELOCATIONS
            .iter()
            .filter_map(|key| environment.get(key))
            .map(|it| format!("{} at {}", it.key, it.place)),
    );
    for node in root.highest_first() {
        let platform = node
            .settings
            .get(PLATFORM)
            .filter(|it| !loader.platform.as_ref().is_some_and(|own| folded(own) == folded(&it.value)));
        if platform.is_some() && node.settings.entries.iter().any(super::is_telling) {
            profiled.other_platforms.extend(platform);
        }
    }
    profiled
}

impl Node {
    fn highest_first(&self) -> Vec<&Node> {
        let children = self.late.iter().chain(&self.early).flatten();
        children.flat_map(Node::highest_first).chain([self]).collect()
    }
}

impl Loader<'_> {
    fn is_active(&self, node: &Node) -> bool {
        let is_on = |platform: Setting| {
            self.platform.as_ref().is_some_and(|it| folded(it) == folded(&platform.value))
        };
        let is_met = |condition: &str| self.profiles.as_ref().is_some_and(|active| holds(condition, active));
        node.settings.get(PLATFORM).is_none_or(is_on)
            && condition_of(&node.settings.entries).is_none_or(is_met)
    }

    /// Joins the active documents and the environment.
    fn settings(&self, root: &Node) -> Settings {
        let active = root.highest_first().into_iter().rev().filter(|it| self.is_active(it));
        self.finder.with_environment(active.flat_map(|it| it.settings.entries.clone()).collect())
    }

    fn choose_profiles(&mut self, root: &Node, chosen: &[String]) {
        let settings = self.settings(root);
        let list = |setting: Option<Setting>| {
            setting.filter(Setting::is_known).map(|it| it.items()).unwrap_or_default()
        };

        // Unlike other lists, these add up.
        let includes =
            settings.entries.iter().rev().filter(|it| folded(&it.key) == folded("spring.profiles.include"));
        let mut names = Vec::from_iter(includes.flat_map(|it| list(Some(settings.resolved(it)))));
        names.extend(if chosen.is_empty() { list(settings.get(ACTIVE)) } else { chosen.to_vec() });
        if names.is_empty() {
            names = list(settings.get("spring.profiles.default"));
        }
        if names.is_empty() {
            names.push("default".to_owned());
        }

        let mut active: Vec<String> = Vec::new();
        names.reverse();
        while let Some(name) = names.pop() {
            if !active.contains(&name) {
                names.extend(list(settings.get(&format!("spring.profiles.group.{name}"))).into_iter().rev());
                active.push(name);
            }
        }
        self.profiled.choose(active.clone(), self.finder.module, &settings, ACTIVE, chosen);
        self.profiles = Some(active);
    }

    /// Resolves the imports of the highest active document that still has some. Returns false if there is none.
    fn import_next(&mut self, node: &mut Node) -> bool {
        if node.late.iter_mut().chain(&mut node.early).flatten().any(|child| self.import_next(child)) {
            return true;
        }
        let is_late = self.profiles.is_some();
        let is_done = if is_late { node.late.is_some() } else { node.early.is_some() };
        let Some(imports) = node.imports.clone().filter(|_| !is_done && self.is_active(node)) else {
            return false;
        };

        let mut children = Vec::new();
        for (path, location, is_variant) in self.resolve(&imports, &node.location).into_iter().rev() {
            children.extend(self.load(&path, &location, is_variant));
        }
        if !is_late {
            node.early = Some(children);
            return true;
        }

        // The profiles' variants of a nested import move up one level, and so beat those of the importing file.
        let mut moved = Vec::new();
        for late in node.early.iter_mut().flatten().flat_map(|child| &mut child.late) {
            moved.extend(late.extract_if(.., |it| it.is_variant).map(|it| Node { is_variant: false, ..it }));
        }
        moved.append(&mut children);
        node.late = Some(moved);
        true
    }

    /// Lists the files of an import in rising precedence, each with its location and whether it is a profile's variant.
    fn resolve(&mut self, imports: &str, importer: &str) -> Vec<(PathBuf, String, bool)> {
        let profiles = self.profiles.clone().unwrap_or_default();
        let mut found = Vec::new();
        for import in imports.split(',').map(str::trim).filter(|it| !it.is_empty()) {
            let bare = import.trim_start_matches("optional:");
            let beside =
                if bare.contains(':') { "" } else { &importer[..importer.rfind('/').map_or(0, |at| at + 1)] };
            let group = format!("{beside}{bare}");

            let before = found.len();
            for profile in [None].into_iter().chain(profiles.iter().map(Some)) {
                for location in group.split(';').flat_map(|part| variants(part, profile)) {
                    found.extend(
                        self.files_at(&location)
                            .into_iter()
                            .map(|path| (path, location.clone(), profile.is_some())),
                    );
                }
            }

            let missing = without_login(import);
            // An optional server may well be there in production.
            let is_file =
                ["file:", "classpath:"].iter().any(|it| bare.starts_with(it)) || !bare.contains(':');
            let may_lack = import.starts_with("optional:") && is_file && !import.contains("${");
            let is_missed = !may_lack && NOT_MISSED.iter().all(|it| !import.contains(it));
            if found.len() == before && is_missed && !self.profiled.missing.contains(&missing) {
                self.profiled.missing.push(missing);
            }
        }
        found
    }

    fn files_at(&self, location: &str) -> Vec<PathBuf> {
        match location.strip_prefix("classpath:") {
            Some(inner) => Vec::from_iter(self.finder.on_class_path(inner.trim_start_matches('/'))),
            None => self.finder.in_working_folder(location.trim_start_matches("file:")),
        }
    }

    /// Returns the documents of a file with the highest first, unless it has been loaded.
    fn load(&mut self, path: &Path, location: &str, is_variant: bool) -> Vec<Node> {
        let Some(file) = self.profiled.load(self.finder, path) else { return Vec::new() };
        let node = |document: &Vec<Setting>| {
            let settings = Settings::of(document.clone());
            let imports = settings.entries.iter().rfind(|it| folded(&it.key) == folded(IMPORT));
            let imports = imports.map(|it| self.finder.with_environment(document.clone()).resolved(it).value);
            Node { settings, imports, location: location.to_owned(), is_variant, ..Node::default() }
        };
        file.documents.iter().rev().map(node).collect()
    }
}

/// Lists the names that a location stands for, in rising precedence.
fn variants(location: &str, profile: Option<&String>) -> Vec<String> {
    let suffix = profile.map(|it| format!("-{it}")).unwrap_or_default();
    match location.rsplit_once('.').filter(|_| !location.ends_with('/')) {
        Some((stem, ending)) => vec![format!("{stem}{suffix}.{ending}")],
        None => ENDINGS.iter().map(|ending| format!("{location}application{suffix}.{ending}")).collect(),
    }
}

/// Evaluates an expression such as `prod & !(eu | us)`, from the innermost brackets on.
pub(super) fn holds(condition: &str, active: &[String]) -> bool {
    const TRUE: &str = "\u{1}";
    let flat = |text: &str| {
        let is_met = |term: &str| {
            let name = term.trim().trim_start_matches('!').trim();
            (name == TRUE || active.iter().any(|it| it == name)) != term.trim().starts_with('!')
        };
        text.split([',', '|']).any(|all| all.split('&').all(is_met))
    };

    let mut text = condition.to_owned();
    while let Some((start, length)) =
        text.rfind('(').and_then(|start| Some((start, text[start..].find(')')?)))
    {
        let result = if flat(&text[start + 1..start + length]) { TRUE } else { "\0" };
        text.replace_range(start..=start + length, result);
    }
    flat(&text)
}

#[cfg(test)]
mod tests {
    #[test]
    fn expressions_of_profiles_are_evaluated() {
        let active = ["prod".to_owned(), "eu".to_owned()];
        for (condition, expected) in
            [("dev, prod", true), ("!prod", false), ("prod & (us | eu)", true), ("prod & !(us | eu)", false)]
        {
            assert_eq!(super::holds(condition, &active), expected, "{condition}");
        }
    }
}
