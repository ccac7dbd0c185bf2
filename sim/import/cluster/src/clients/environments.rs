//! Chooses among the settings files that a client without a framework has for several environments.
//!
//! Such files differ only in a word of their path, as `dev.properties` and `prod.properties` do. That word is their
//! profile. A file without it is the base of the others.
//!
//! The file that `--app-profile` names is taken, or else one that the code names, or else production's. For .NET, the
//! container chooses with `DOTNET_ENVIRONMENT` or `ASPNETCORE_ENVIRONMENT`, and overrides a setting with a variable
//! such as `Producer__Acks`. Its choice of `Development` does not count if there is a file for production.

use std::path::Path;

use trial_import_inputs::is_appsettings;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::folded;

use super::tree::SettingsFile;
use super::{Application, Clients, Setting, choice_in_words, plain};
use crate::appsettings;

/// The usual words, in rows that mean the same. Those nearest to production come first.
const NAMES: [&[&str]; 8] = [
    &["prod", "production", "prd"],
    &["preprod"],
    &["staging", "stage", "stg"],
    &["uat"],
    &["qa"],
    &["test", "testing"],
    &["dev", "development"],
    &["local"],
];
const BASE: &str = "default";

/// The files that stand for each other, each with its profile.
pub(super) struct Alternatives<'a>(Vec<(String, &'a SettingsFile)>);

/// Sorts a module's files into alternatives. Most have only one file.
pub(super) fn sort<'a>(app: &Application<'_>, files: &[&'a SettingsFile]) -> Vec<Alternatives<'a>> {
    let mut places: SortedMap<String, usize> = SortedMap::new();
    let mut all: Vec<Alternatives<'a>> = Vec::new();
    for &file in files {
        let path = file.path.strip_prefix(&app.module.folder).unwrap_or(&file.path).to_string_lossy();
        let mut words = Vec::from_iter(path.split(|it: char| !it.is_alphanumeric()));
        // .NET's environments may have any name.
        let of_dotnet =
            (words.len().checked_sub(3)).filter(|at| words[*at] == "appsettings").map(|at| at + 1);
        let at = of_dotnet.or(words.iter().rposition(|word| rank(word).is_some()));

        // A file that the user named applies, whatever its name.
        let profile = match at {
            Some(at) if !file.is_named => words.remove(at),
            _ => BASE,
        };
        let index = *places.entry(words.join(" ")).or_insert(all.len());
        match all.get_mut(index).filter(|it| it.0.iter().all(|(known, _)| known != profile)) {
            Some(alternatives) => alternatives.0.push((profile.to_owned(), file)),
            None => all.push(Alternatives(vec![(profile.to_owned(), file)])),
        }
    }
    all
}

fn rank(word: &str) -> Option<usize> {
    NAMES.iter().position(|row| row.iter().any(|name| name.eq_ignore_ascii_case(word)))
}

/// Returns true if a word of a path, or a profile, stands for a place that is not production.
pub(crate) fn is_before_production(path: &Path) -> bool {
    let path = path.to_string_lossy();
    let ranks = Vec::from_iter(path.split(|it: char| !it.is_alphanumeric()).filter_map(rank));
    !ranks.is_empty() && !ranks.contains(&0)
}

fn is_same(one: &str, other: &str) -> bool {
    one.eq_ignore_ascii_case(other) || (rank(one).is_some() && rank(one) == rank(other))
}

impl Alternatives<'_> {
    /// Returns the variable by which a .NET application's container chooses, unless the user does.
    fn containers_choice<'a>(&self, app: &Application<'a>) -> Option<&'a Setting> {
        let applies = app.chosen.is_empty() && is_appsettings(&self.0[0].1.path);
        let set = |name: &&str| app.module.environment.iter().rfind(|it| it.key == *name);
        let choice = appsettings::ENVIRONMENT_VARIABLES.iter().find_map(set)?;

        // A Compose file for a developer's machine must not hide what production runs with.
        let is_local = ["dev", "local"].iter().any(|it| is_same(it, &choice.value));
        let has_production = self.0.iter().any(|(profile, _)| is_same(profile, "prod"));
        (applies && choice.is_known() && !(is_local && has_production)).then_some(choice)
    }

    /// Takes the user's choice, or else the container's, a file that the code names, or the one nearest to production.
    fn chosen(&self, app: &Application<'_>) -> &(String, &SettingsFile) {
        let named = |name: &str| self.0.iter().find(|(profile, _)| profile.eq_ignore_ascii_case(name));
        if let Some(chosen) = self.containers_choice(app).and_then(|it| named(&it.value).or(named(BASE))) {
            return chosen;
        }

        let order = |(profile, file): &&(String, &SettingsFile)| {
            let is_base = profile == BASE;
            let is_asked_for = app.chosen.iter().any(|it| is_same(it, profile));
            let is_loaded = !is_base && app.module.sources.iter().any(|it| plain::is_loaded_by(file, it));
            (
                !is_asked_for,
                !is_loaded,
                rank(profile) != Some(0),
                !is_base,
                rank(profile).unwrap_or(NAMES.len()),
            )
        };
        self.0.iter().min_by_key(order).unwrap_or(&self.0[0])
    }

    /// Returns the settings in force, under the name by which the code knows them.
    pub fn in_force(&self, app: &Application<'_>) -> SettingsFile {
        let (profile, file) = self.chosen(app);
        let base = self.0.iter().find(|(other, _)| other == BASE && other != profile).map(|(_, file)| *file);
        // .NET lays one file over the other, and a file without an address cannot stand alone.
        let has_address = file.documents.iter().flatten().any(|it| folded(&it.key).contains("bootstrap"));
        let below = base.filter(|it| it.stem() == "appsettings" || !has_address);

        let is_loaded =
            |file: &&SettingsFile| app.module.sources.iter().any(|it| plain::is_loaded_by(file, it));
        let named = [*file].into_iter().chain(self.0.iter().map(|(_, file)| *file)).find(is_loaded);
        SettingsFile {
            path: named.or(below).unwrap_or(file).path.clone(),
            is_named: file.is_named,
            documents: below.into_iter().chain([*file]).flat_map(|it| it.documents.clone()).collect(),
        }
    }

    /// Says which file was taken, if there was a choice that concerns Kafka.
    pub fn report(&self, app: &Application<'_>, clients: &mut Clients) {
        if self.0.len() < 2 || !self.0.iter().any(|(_, file)| plain::has_client_settings(file)) {
            return;
        }

        let (taken, _) = self.chosen(app);
        let names = SortedSet::from_iter(self.0.iter().map(|(it, _)| it.clone()).filter(|it| it != BASE));
        let chosen_in = self.containers_choice(app).map(|it| it.place.file.as_str());
        let choice = choice_in_words(std::slice::from_ref(taken), &names, chosen_in).unwrap_or_default();
        let sentence = format!("{}: {choice}", app.module.name);
        if !clients.profiles.contains(&sentence) {
            clients.profiles.push(sentence);
        }
        let others = self.0.iter().map(|(it, _)| it).filter(|it| *it != taken && *it != BASE);
        clients.untaken.extend(others.map(|it| (it.clone(), app.module.name.clone())));
        clients.environments.extend(app.chosen.iter().filter(|it| is_same(it, taken)).cloned().chain(names));

        // Each gets an account of its own lines, and none describes a server.
        if let Some(format) = self.0.iter().find_map(|(_, file)| Some(clients.files.get(&file.path)?.0)) {
            self.0.iter().for_each(|(_, file)| clients.claim(file, format));
        }
    }
}
