//! Puts an application's settings together from its files, for the profiles that are active.
//!
//! It follows Spring's `spring.profiles.active`, `include`, `group` and `on-profile`, and Quarkus's `%name.` prefix.
//! Quarkus starts with `prod`. The container's choice wins over the files'. Files that `spring.config.import` names, or
//! that a config server in the repository serves, are read too.

use std::path::Path;

use trial_import_inputs::files::{extension, without_login};
use trial_sorted::{Sort, SortedSet};
use trial_text::folded;

use super::environments::is_before_production;
use super::settings::{Setting, Settings};
use super::tree::{Module, SettingsFile, Tree};

/// The names of the files that the frameworks read by themselves, in rising precedence.
const BASE_NAMES: [&str; 3] = ["microprofile-config", "bootstrap", "application"];
/// The sources of imports that may be absent, hold only secrets, or are a config server.
const NOT_MISSED: [&str; 6] = ["optional:", "vault", "secret", "configtree:", "sm:", "configserver:"];
/// The parts of a name that make a setting matter to an import.
const TELLING: [&str; 4] = ["kafka", "topic", "spring.cloud.stream", "mp.messaging"];

/// The settings of a Spring or Quarkus application.
#[derive(Clone, Default)]
pub(super) struct Profiled<'a> {
    pub settings: Settings,
    pub files: Vec<&'a SettingsFile>,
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
    /// The sources of its settings that the repository lacks.
    pub missing: Vec<String>,
}

/// Settings that apply together.
struct Layer {
    /// The profile in the name of the file, or before the name of a setting.
    profile: Option<String>,
    /// Spring's expression of profiles for one document.
    condition: Option<String>,
    settings: Vec<Setting>,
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

impl<'a> Profiled<'a> {
    /// Reads a module's files. `chosen` replaces the profiles that the application would take by itself.
    pub fn read(module: &'a Module, tree: &'a Tree, chosen: &[String]) -> Profiled<'a> {
        let mut files = Vec::from_iter(module.files.iter().filter(|file| is_of_framework(file)));
        files.stable_sort_by_key(|file| {
            let base = BASE_NAMES.iter().position(|base| profile_of(file, base).is_some());
            (base.unwrap_or(BASE_NAMES.len()), extension(&file.path) == "properties")
        });
        let mut layers = Vec::from_iter(files.iter().flat_map(|file| layers_of(file, &BASE_NAMES)));

        let is_quarkus = module.build.contains("quarkus")
            || layers.iter().flat_map(|it| &it.settings).any(|it| it.key.starts_with("mp.messaging"));
        let mut profiled = Profiled { files, is_quarkus, ..Profiled::default() };
        profiled.activate(module, &layers, chosen);
        profiled.add_imports(module, tree, &mut layers);
        profiled.activate(module, &layers, chosen);

        for layer in &layers {
            let in_condition = layer.condition.iter().flat_map(|it| it.split(|it| ",|&!() ".contains(it)));
            let names = in_condition.chain(layer.profile.as_deref()).filter(|name| !name.is_empty());
            let tells = layer
                .settings
                .iter()
                .any(|it| TELLING.iter().any(|part| folded(&it.key).contains(&folded(part))));
            for name in names {
                profiled.known.insert(name.to_owned());
                profiled.telling.extend(tells.then(|| name.to_owned()));
            }
        }
        profiled
    }

    /// Lists the other profiles that the application could run with.
    pub fn untaken(&self) -> impl Iterator<Item = String> {
        let is_local = self.active.iter().any(|it| is_before_production(Path::new(it)));
        let fallback = if self.is_quarkus { "prod" } else { "default" };
        let others = self.known.iter().cloned().chain(is_local.then(|| fallback.to_owned()));
        others.filter(|it| !self.active.contains(it))
    }

    /// Chooses the profiles, and takes the layers that apply with them.
    fn activate(&mut self, module: &Module, layers: &[Layer], chosen: &[String]) {
        let common = merged(module, layers, &[]);
        let list = |key: &str| {
            common.get(key).filter(Setting::is_known).map(|it| it.items()).filter(|it| !it.is_empty())
        };
        let (keys, fallback) = match self.is_quarkus {
            true => (["quarkus.profile", "mp.config.profile"], "prod"),
            false => (["spring.profiles.active", "spring.profiles.default"], "default"),
        };

        let of_container = module.environment.iter().rfind(|it| folded(&it.key) == folded(keys[0]));
        if chosen.is_empty() && list(keys[0]).is_some() {
            self.chosen_in = of_container.map(|it| it.place.file.clone());
        }

        let own = || keys.into_iter().find_map(list).unwrap_or_else(|| vec![fallback.to_owned()]);
        let main = if chosen.is_empty() { own() } else { chosen.to_vec() };
        self.active = list("spring.profiles.include").unwrap_or_default();
        for name in main {
            let group = list(&format!("spring.profiles.group.{name}"));
            self.active.push(name);
            self.active.extend(group.into_iter().flatten());
        }
        self.settings = merged(module, layers, &self.active);
    }

    /// Adds the files that `spring.config.import` names, and those that a config server in the repository would serve.
    fn add_imports(&mut self, module: &'a Module, tree: &'a Tree, layers: &mut Vec<Layer>) {
        let imports = self.settings.get("spring.config.import").map(|it| it.items()).unwrap_or_default();
        let all_files = || tree.modules.iter().flat_map(|it| &it.files);
        for import in &imports {
            let name = import.rsplit([':', '/']).next().unwrap_or_default();
            let is_meant = |path: &Path| !name.is_empty() && path.ends_with(name);
            if let Some(file) = module.files.iter().chain(all_files()).find(|file| is_meant(&file.path)) {
                layers.extend(layers_of(file, &[]));
                self.files.push(file);
            } else if !NOT_MISSED.iter().any(|it| import.contains(it))
                && !tree.seen.iter().any(|it| is_meant(it))
            {
                self.missing.push(without_login(import));
            }
        }

        let has_server = imports.iter().any(|it| it.contains("configserver:"))
            || self.settings.get("spring.cloud.config.uri").is_some();

        self.is_incomplete = has_server;
        if has_server && let Some(name) = self.settings.text("spring.application.name") {
            let served = Vec::from_iter(all_files().filter(|file| profile_of(file, &name).is_some()));
            let is_shared = |file: &&SettingsFile| {
                profile_of(file, "application").is_some()
                    && served.iter().any(|it| it.path.parent() == file.path.parent())
            };
            self.is_incomplete = served.is_empty();
            for file in all_files().filter(is_shared).chain(served.iter().copied()) {
                layers.extend(layers_of(file, &[&name, "application"]));
                self.files.push(file);
            }
        }
        if self.is_incomplete {
            self.missing.push("a config server".to_owned());
        }
    }
}

fn layers_of(file: &SettingsFile, bases: &[&str]) -> Vec<Layer> {
    let of_file = bases.iter().find_map(|base| profile_of(file, base)).filter(|it| !it.is_empty());
    let mut layers = Vec::new();
    for document in &file.documents {
        let keys = ["spring.config.activate.on-profile", "spring.profiles"].map(folded);
        let condition = document.iter().find(|it| keys.contains(&folded(&it.key))).map(|it| it.value.clone());
        let (prefixed, settings): (Vec<_>, Vec<_>) =
            document.iter().cloned().partition(|it| it.key.starts_with('%'));
        // A file that the user named applies, whatever its name.
        layers.push(Layer { profile: of_file.clone().filter(|_| !file.is_named), condition, settings });

        // Quarkus writes `%dev,test.name`.
        for setting in prefixed {
            let Some((profiles, key)) = setting.key[1..].split_once('.') else { continue };
            layers.extend(profiles.split(',').map(|profile| Layer {
                profile: Some(profile.to_owned()),
                condition: None,
                settings: vec![Setting { key: key.to_owned(), ..setting.clone() }],
            }));
        }
    }
    layers
}

/// Joins the layers that apply: those of all profiles, then those of each profile in turn, and then the environment.
fn merged(module: &Module, layers: &[Layer], active: &[String]) -> Settings {
    let applies =
        |layer: &&Layer| layer.condition.as_ref().is_none_or(|it| !active.is_empty() && holds(it, active));
    let of_profile =
        |profile| layers.iter().filter(applies).filter(move |layer| layer.profile.as_ref() == profile);

    let in_order = [None].into_iter().chain(active.iter().map(Some)).flat_map(of_profile);
    let entries = in_order.flat_map(|layer| &layer.settings).chain(&module.environment).cloned().collect();
    Settings { entries, variables: module.variables.clone() }
}

/// Evaluates an expression such as `prod & !(eu | us)`, from the innermost brackets on.
fn holds(condition: &str, active: &[String]) -> bool {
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
