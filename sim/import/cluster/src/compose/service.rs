//! Merges the definitions of a compose service, by Compose's rules for each field.

use std::path::{Path, PathBuf};
use std::rc::Rc;

use trial_import_inputs::files;
use trial_scenarios::server_properties::Configs;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::yaml::{Yaml, YamlValue};

use super::variables::{Scope, Usage};
use crate::ImportError;
use crate::fields::scalar;

/// The surroundings of a definition.
#[derive(Clone)]
pub(super) struct Context {
    /// The start of relative paths.
    pub folder: PathBuf,
    pub variables: Rc<Configs>,
}

/// The parts of a service that can say something about Kafka.
#[derive(Clone, Default)]
pub(super) struct Service {
    pub name: String,
    pub image: String,
    pub hostname: String,
    pub container_name: String,
    pub working_dir: String,
    /// `scale` and `deploy.replicas`, as written.
    pub scale: String,
    pub replicas: String,
    /// `restart`, and the `condition` and `delay` of `deploy.restart_policy`, as written.
    pub restart: String,
    pub restart_condition: String,
    pub restart_delay: String,
    pub profiles: Vec<String>,
    pub network_mode: String,
    pub networks: Vec<String>,
    pub depends_on: Vec<String>,
    pub links: Vec<String>,
    /// The names of all its fields.
    pub fields: SortedSet<String>,
    /// In the short syntax.
    pub ports: Vec<String>,
    /// The names of the fields that mean nothing without containers.
    pub unread: SortedSet<String>,
    pub entrypoint: Vec<String>,
    pub command: Vec<String>,
    /// The health check and the commands of `post_start`.
    pub health_check: Vec<String>,
    pub hooks: Vec<Vec<String>>,
    /// A name without a value removes that of an environment file.
    environment: SortedMap<String, Option<String>>,
    /// `None` before the first `environment`. Compose merges two of them into a list, and cannot reset a list's entry.
    is_environment_a_list: Option<bool>,
    env_files: Vec<EnvFile>,
    /// The sources of mounts, by their paths in the container.
    pub volumes: SortedMap<String, PathBuf>,
    pub configs: SortedMap<String, String>,
    pub secrets: SortedMap<String, String>,
    pub usage: Usage,
    /// The files that the service names but that do not exist.
    pub missing: Vec<String>,
}

#[derive(Clone)]
struct EnvFile {
    path: PathBuf,
    is_required: bool,
    is_raw: bool,
    variables: Rc<Configs>,
}

impl Service {
    /// Applies a definition on top of the earlier ones.
    pub fn apply(&mut self, definition: &Yaml, context: &Context) {
        let mut usage = std::mem::take(&mut self.usage);
        let scope = &mut Scope { layers: &[&context.variables], usage: &mut usage };

        for (field, value) in definition.fields() {
            self.fields.insert(field.to_owned());
            match field {
                "image" => merge_text(&mut self.image, value, scope),
                "hostname" => merge_text(&mut self.hostname, value, scope),
                "container_name" => merge_text(&mut self.container_name, value, scope),
                "working_dir" => merge_text(&mut self.working_dir, value, scope),
                "scale" => merge_text(&mut self.scale, value, scope),
                "restart" => merge_text(&mut self.restart, value, scope),
                "deploy" => self.merge_deploy(value, scope),
                "entrypoint" => self.entrypoint = words(&kept(value), scope),
                "command" => self.command = words(&kept(value), scope),
                "healthcheck" => self.merge_health_check(value, scope),
                "post_start" => {
                    let hooks = kept(value);
                    let commands = hooks.items().iter().map(|hook| words(&hook.at(&["command"]), scope));
                    cleared(&mut self.hooks, value).extend(commands);
                }
                "profiles" => merge_names(&mut self.profiles, value, scope),
                "environment" => self.merge_environment(value, scope),
                "env_file" => self.merge_env_files(value, context, scope),
                "volumes" => {
                    let volumes = kept(value);
                    let mounts =
                        volumes.items().iter().filter_map(|entry| volume(entry, &context.folder, scope));
                    cleared(&mut self.volumes, value).extend(mounts);
                }
                "configs" => merge_grants(&mut self.configs, value, "/", scope),
                "secrets" => merge_grants(&mut self.secrets, value, "/run/secrets/", scope),
                "network_mode" => merge_text(&mut self.network_mode, value, scope),
                "ports" => {
                    let ports = kept(value);
                    let entries = ports.items().iter().map(|entry| scope.substitute(&port(entry)));
                    cleared(&mut self.ports, value).extend(entries);
                }
                "depends_on" => merge_names(&mut self.depends_on, value, scope),
                "links" | "networks" => {
                    merge_names(
                        if field == "links" { &mut self.links } else { &mut self.networks },
                        value,
                        scope,
                    );
                    self.unread.insert(field.to_owned());
                }
                "extends" => {}
                _ => drop(self.unread.insert(field.to_owned())),
            }
        }

        self.usage = usage;
    }

    /// Describes a mistake in the service. A variable that is not set is its most likely cause.
    pub fn error(&self, what: &str) -> ImportError {
        let unset = Vec::from_iter(self.usage.unset.iter().cloned()).join(", ");
        let hint =
            if unset.is_empty() { unset } else { format!("; not set in the shell or in .env: {unset}") };
        ImportError::new(&self.name, format!("{what}{hint}"))
    }

    fn merge_deploy(&mut self, value: &Yaml, scope: &mut Scope) {
        let deploy = kept(value);
        merge_text(cleared(&mut self.replicas, value), &deploy.at(&["replicas"]), scope);

        self.unread.extend(deploy.at(&["resources"]).is_set().then(|| "deploy.resources".to_owned()));

        let policy = deploy.at(&["restart_policy"]);
        cleared(&mut self.restart_delay, &policy);
        cleared(&mut self.restart_condition, &policy);
        let policy = kept(&policy);
        merge_text(cleared(&mut self.restart_delay, value), &policy.at(&["delay"]), scope);
        merge_text(cleared(&mut self.restart_condition, value), &policy.at(&["condition"]), scope);
        if policy.is_set() && self.restart_condition.is_empty() {
            self.restart_condition = "any".to_owned();
        }
    }

    fn merge_health_check(&mut self, value: &Yaml, scope: &mut Scope) {
        let command = cleared(&mut self.health_check, value);
        let test = kept(value).at(&["test"]);
        let command = cleared(command, &test);
        let test = Vec::from_iter(kept(&test).texts().iter().map(|word| scope.substitute(word)));
        match &test[..] {
            _ if flag(&kept(value).at(&["disable"]), scope) == Some(true) => command.clear(),
            [] => {}
            [kind, words @ ..] if kind == "CMD" => *command = words.to_vec(),
            [.., script] => *command = vec!["sh".to_owned(), "-c".to_owned(), script.clone()],
        }
    }

    /// Reads a list or a mapping. A name without a value takes the shell's.
    fn merge_environment(&mut self, value: &Yaml, scope: &mut Scope) {
        let environment = cleared(&mut self.environment, value);
        let given = kept(value);
        let was_list = *cleared(&mut self.is_environment_a_list, value);
        if given.is_set() {
            self.is_environment_a_list =
                Some(was_list.is_some() || matches!(given.content, YamlValue::List(_)));
        }

        for entry in given.texts() {
            let entry = scope.substitute(&entry);
            match entry.split_once('=') {
                Some((name, value)) => environment.insert(name.trim().to_owned(), Some(value.to_owned())),
                None => environment.insert(entry.clone(), scope.get(&entry)),
            };
        }

        for (name, value) in given.fields() {
            match scalar(value) {
                _ if is_reset(value) && was_list == Some(true) => None,
                _ if is_reset(value) => environment.remove(name),
                Some(text) => environment.insert(name.to_owned(), Some(scope.substitute(&text))),
                None => environment.insert(name.to_owned(), scope.get(name)),
            };
        }
    }

    fn merge_env_files(&mut self, value: &Yaml, context: &Context, scope: &mut Scope) {
        let env_files = cleared(&mut self.env_files, value);
        for entry in kept(value).items() {
            let Some(path) = short_or(entry, "path") else { continue };
            let path = host_path(&context.folder, &scope.substitute(&path), scope);
            let is_required = flag(&entry.at(&["required"]), scope) != Some(false);
            let is_raw =
                entry.at(&["format"]).text().is_some_and(|format| scope.substitute(&format) == "raw");

            let file = EnvFile { path, is_required, is_raw, variables: context.variables.clone() };
            match env_files.iter_mut().find(|known| known.path == file.path) {
                Some(known) => *known = file,
                None => env_files.push(file),
            }
        }
    }

    /// The container's variables. `environment` wins over all environment files, whichever definition has them.
    pub fn resolve_environment(&mut self) -> Result<Configs, ImportError> {
        let own: Configs = self
            .environment
            .iter()
            .filter_map(|(name, value)| Some((name.clone(), value.clone()?)))
            .collect();
        let mut all = Configs::new();
        for file in &self.env_files {
            if files::exists(&file.path) {
                let read = if file.is_raw { Scope::read_raw_file } else { Scope::read_file };
                read(
                    &mut Scope { layers: &[&file.variables, &own], usage: &mut self.usage },
                    &file.path,
                    &mut all,
                )?;
            } else if file.is_required {
                self.missing.push(file.path.display().to_string());
            }
        }

        all.retain(|name, _| !self.environment.contains_key(name));
        all.extend(own);
        Ok(all)
    }
}

pub(super) fn is_reset(value: &Yaml) -> bool {
    value.tag() == Some("reset")
}

/// Returns true if `value` discards what earlier definitions gave.
pub(super) fn replaces(value: &Yaml) -> bool {
    is_reset(value) || value.tag() == Some("override")
}

/// The value, or nothing if it only follows `!reset`. A list loses such items.
pub(super) fn kept(value: &Yaml) -> Yaml {
    let mut kept = if is_reset(value) { Yaml::default() } else { value.clone() };
    if let YamlValue::List(items) = &mut kept.content {
        *items = items.iter().filter(|item| !is_reset(item)).cloned().collect();
    }
    kept
}

fn flag(value: &Yaml, scope: &mut Scope) -> Option<bool> {
    let text = scope.substitute(&kept(value).text()?).to_ascii_lowercase();
    Some(["true", "yes", "on", "y"].contains(&text.as_str()))
}

/// Resolves a path on the user's machine.
pub(super) fn host_path(folder: &Path, path: &str, scope: &mut Scope) -> PathBuf {
    let in_home = path.strip_prefix("~/").and_then(|rest| Some(Path::new(&scope.get("HOME")?).join(rest)));
    in_home.unwrap_or_else(|| folder.join(path.trim_start_matches("./")))
}

pub(super) fn cleared<'a, T: Default>(field: &'a mut T, value: &Yaml) -> &'a mut T {
    if replaces(value) {
        *field = T::default();
    }
    field
}

fn merge_text(field: &mut String, value: &Yaml, scope: &mut Scope) {
    let field = cleared(field, value);
    if let Some(text) = kept(value).text() {
        *field = scope.substitute(&text);
    }
}

/// Merges a list of names, or the keys of a mapping.
fn merge_names(names: &mut Vec<String>, value: &Yaml, scope: &mut Scope) {
    let given = kept(value);
    cleared(names, value).extend(given.texts().iter().map(|name| scope.substitute(name)));
    for (name, details) in given.fields() {
        names.retain(|known| known != name);
        names.extend((!is_reset(details)).then(|| name.to_owned()));
    }
}

/// Merges the `configs` or `secrets` that a service mounts.
fn merge_grants(mounts: &mut SortedMap<String, String>, value: &Yaml, folder: &str, scope: &mut Scope) {
    let mounts = cleared(mounts, value);
    for entry in kept(value).items() {
        let Some(source) = short_or(entry, "source").map(|name| scope.substitute(&name)) else { continue };
        let target = entry.at(&["target"]).text().map_or(source.clone(), |path| scope.substitute(&path));
        mounts.insert(if target.starts_with('/') { target } else { format!("{folder}{target}") }, source);
    }
}

/// Reads an entry in Compose's short syntax, or `field` of its long syntax.
pub(super) fn short_or(entry: &Yaml, field: &str) -> Option<String> {
    entry.text().or_else(|| entry.at(&[field]).text())
}

/// Brings an entry of `ports` into the short syntax.
fn port(entry: &Yaml) -> String {
    let [ip, published, target, protocol] = ["host_ip", "published", "target", "protocol"]
        .map(|field| entry.at(&[field]).text().unwrap_or_default());
    entry.text().unwrap_or_else(|| format!("{ip}:{published}:{target}/{protocol}"))
}

/// The target and the host's side of a mount. A named volume has an empty path.
fn volume(entry: &Yaml, folder: &Path, scope: &mut Scope) -> Option<(String, PathBuf)> {
    let long = || Some(format!("{}:{}", entry.at(&["source"]).text()?, entry.at(&["target"]).text()?));
    // Without a shell, the project's folder is the best guess for the working one.
    let mount = entry.text().or_else(long)?.replace("${PWD}", ".").replace("$PWD", ".");
    let mount = scope.substitute(&mount);

    let (source, target) = mount.rsplit_once(":/")?;
    let target = format!("/{}", target.split(':').next()?.trim_end_matches('/'));
    let is_bind = source.contains(['/', '\\'])
        || source.starts_with('.')
        || entry.at(&["type"]).text().is_some_and(|kind| kind == "bind");
    Some((target, if is_bind { host_path(folder, source, scope) } else { PathBuf::new() }))
}

/// Reads a command in either syntax.
fn words(command: &Yaml, scope: &mut Scope) -> Vec<String> {
    match command.text() {
        Some(line) => split(&scope.substitute(&line)),
        None => command.texts().iter().map(|word| scope.substitute(word)).collect(),
    }
}

/// Splits a command as Compose does. No shell is involved, so an operator or a comment ends it.
pub(crate) fn split(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match (quote, character) {
            (Some(open), _) if open == character => quote = None,
            (None | Some('"'), '\\') => word.get_or_insert_default().extend(characters.next()),
            (None, '"' | '\'') => {
                quote = Some(character);
                word.get_or_insert_default();
            }
            (None, ';' | '&' | '|' | '<' | '>') => break,
            (None, '#') if word.is_none() => drop(characters.find(|next| *next == '\n')),
            (None, _) if character.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(character),
        }
    }

    words.extend(word);
    words
}
