//! Assembles a project's services from its files, following `include` and `extends`.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use trial_import_inputs::files;
use trial_import_inputs::walk::{self, Skipped};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::yaml::Yaml;

use super::environment;
use super::service::{Context, Service, cleared, host_path, is_reset, kept, replaces, short_or};
use super::variables::{Scope, Usage};
use crate::ImportError;
use crate::documents::{Document, documents};

/// The longest chain of `extends` or `include`.
const CHAIN_MAX: u32 = 16;
/// The most files that one project may include.
const INCLUDED_MAX: usize = 500;

/// The result of merging compose files.
#[derive(Default)]
pub(super) struct Project {
    pub services: Vec<Service>,
    configs: SortedMap<String, Content>,
    secrets: SortedMap<String, Content>,
    /// The usage outside of services.
    pub usage: Usage,
    /// The included files that do not exist.
    pub missing: Vec<String>,
    included: usize,
}

/// The source of a mounted file.
#[derive(Clone)]
pub(super) enum Content {
    File(PathBuf),
    Text(String),
    /// Kept by Docker, or in a variable that is not set.
    External,
}

impl Project {
    /// Applies a file on top of the earlier ones.
    pub fn add(&mut self, file: &Document, context: &Context, depth: u32) -> Result<(), ImportError> {
        Scope { layers: &[&context.variables], usage: &mut self.usage }.admit(file)?;
        let known = self.services.len();
        for entry in kept(&file.yaml.at(&["include"])).items() {
            self.include(file, entry, context, depth)?;
        }
        let included = Vec::from_iter(self.services.iter().skip(known).cloned());

        let scope = &mut Scope { layers: &[&context.variables], usage: &mut self.usage };
        for (field, contents) in [("configs", &mut self.configs), ("secrets", &mut self.secrets)] {
            for (name, source) in file.yaml.at(&[field]).fields() {
                contents.insert(name.to_owned(), content(&kept(source), context, scope));
            }
        }

        cleared(&mut self.services, &file.yaml.at(&["services"]));
        let definitions = kept(&super::services(&file.yaml));
        let mut seen = SortedSet::new();
        for (name, _) in definitions.fields().filter(|(name, _)| seen.insert(*name)) {
            let definition = definitions.at(&[name]);
            if replaces(&definition) {
                self.services.retain(|service| service.name != name);
            }
            if !is_reset(&definition) {
                apply(self.service(name), file, &definition, context, &included, 0)?;
            }
        }
        Ok(())
    }

    fn service(&mut self, name: &str) -> &mut Service {
        let index =
            self.services.iter().position(|service| service.name == name).unwrap_or(self.services.len());
        self.services.resize_with(self.services.len().max(index + 1), Service::default);
        name.clone_into(&mut self.services[index].name);
        &mut self.services[index]
    }

    /// Adds another project, which has its own folder and its own `.env`.
    fn include(
        &mut self,
        file: &Document,
        entry: &Yaml,
        context: &Context,
        depth: u32,
    ) -> Result<(), ImportError> {
        self.included += 1;
        if depth == CHAIN_MAX || self.included > INCLUDED_MAX {
            return Err(ImportError::new(file.place(entry), "`include` goes in a circle; remove one"));
        }

        let mut scope = Scope { layers: &[&context.variables], usage: &mut self.usage };
        let mut paths = |value: &Yaml| -> Vec<PathBuf> {
            value.texts().iter().map(|path| context.folder.join(scope.substitute(path))).collect()
        };
        let files = [paths(entry), paths(&entry.at(&["path"]))].concat();
        let Some(first) = files.first() else { return Ok(()) };
        let folder =
            paths(&entry.at(&["project_directory"])).pop().unwrap_or_else(|| first.with_file_name(""));
        let mut env_files = paths(&entry.at(&["env_file"]));
        let absent = files.iter().chain(&env_files).filter(|path| !files::exists(path));
        self.missing.extend(absent.map(|path| files::without_login(&path.display().to_string())));
        if env_files.is_empty() {
            env_files.push(folder.join(".env"));
        }

        let variables = Rc::new(environment::with_files(&context.variables, &env_files, &mut self.usage)?);
        let context = Context { folder, variables };
        for path in files.iter().filter(|path| files::exists(path)) {
            for document in documents(path, &files::read(path)?)? {
                self.add(&document, &context, depth + 1)?;
            }
        }
        Ok(())
    }

    /// The files that `service` mounts, by their paths in the container.
    pub fn mounts(&self, service: &Service) -> Mounts {
        let volumes =
            service.volumes.iter().map(|(target, source)| (target.clone(), Content::File(source.clone())));
        let mut by_target: SortedMap<String, Content> = volumes.collect();
        for (grants, contents) in [(&service.configs, &self.configs), (&service.secrets, &self.secrets)] {
            for (target, name) in grants {
                by_target.insert(target.clone(), contents.get(name).cloned().unwrap_or(Content::External));
            }
        }
        Mounts {
            by_target,
            working_dir: service.working_dir.clone(),
            found: RefCell::default(),
            skipped: RefCell::default(),
        }
    }
}

/// The files that a container gets from outside.
pub(super) struct Mounts {
    pub by_target: SortedMap<String, Content>,
    working_dir: String,
    /// The user's files that have been asked for.
    pub found: RefCell<SortedSet<PathBuf>>,
    /// The files and folders that were asked for and could not be read.
    pub skipped: RefCell<Vec<Skipped>>,
}

impl Mounts {
    /// Finds the source of a path in the container. Without a working folder, a relative path may be in any mount.
    pub fn find(&self, path: &str) -> Option<Content> {
        let path = Path::new(&self.working_dir).join(path.trim_start_matches("./"));
        let content = self.by_target.iter().rev().find_map(|(target, content)| {
            if Path::new(target).ends_with(&path) {
                return Some(content.clone());
            }

            let Content::File(folder) = content else { return None };
            let inner = if path.has_root() { path.strip_prefix(target).ok()? } else { &path };
            Some(folder.join(inner)).filter(|file| folder.is_dir() && file.is_file()).map(Content::File)
        })?;

        if let Content::File(file) = &content
            && file.is_file()
        {
            self.found.borrow_mut().insert(file.clone());
        }
        Some(content)
    }

    /// Lists the names of the mounted files in a folder of the container.
    pub fn list(&self, folder: &str) -> Vec<String> {
        let folder = Path::new(&self.working_dir).join(folder);
        let mut paths = Vec::new();
        for (target, content) in &self.by_target {
            paths.extend(Some(PathBuf::from(target)).filter(|path| path.parent() == Some(&folder)));
            if let (Content::File(source), Ok(inner)) = (content, folder.strip_prefix(target))
                && source.is_dir()
            {
                match walk::list(&source.join(inner)) {
                    Ok(listed) => paths.extend(listed),
                    Err(skipped) => self.skipped.borrow_mut().push(skipped),
                }
            }
        }

        let names = paths.iter().filter_map(|path| Some(path.file_name()?.to_str()?.to_owned()));
        SortedSet::from_iter(names).into_iter().collect()
    }

    /// The bytes of a mounted file.
    pub fn bytes(&self, path: &str) -> Option<Vec<u8>> {
        match self.find(path)? {
            Content::File(path) if path.is_file() => files::read_bytes(&path).ok(),
            Content::Text(text) => Some(text.into_bytes()),
            _ => None,
        }
    }

    /// The text of a mounted file.
    pub fn read(&self, path: &str) -> Option<String> {
        match self.find(path)? {
            Content::File(path) if files::exists(&path) => {
                files::read(&path).map_err(|error| self.skipped.borrow_mut().push(Skipped(error))).ok()
            }
            Content::Text(text) => Some(text),
            _ => None,
        }
    }
}

fn content(source: &Yaml, context: &Context, scope: &mut Scope) -> Content {
    let mut field = |name| source.at(&[name]).text().map(|text| scope.substitute(&text));
    if let Some(path) = field("file") {
        return Content::File(host_path(&context.folder, &path, scope));
    }

    let variable = field("environment");
    let text = field("content").or_else(|| scope.get(&variable?));
    text.map_or(Content::External, Content::Text)
}

/// Applies a definition, after the one that it extends. That may be among the services that its file has `included`.
fn apply(
    service: &mut Service,
    file: &Document,
    definition: &Yaml,
    context: &Context,
    included: &[Service],
    depth: u32,
) -> Result<(), ImportError> {
    let extends = kept(&definition.at(&["extends"]));
    let mut scope = Scope { layers: &[&context.variables], usage: &mut service.usage };
    let base = short_or(&extends, "service").map(|name| scope.substitute(&name));
    let path = extends.at(&["file"]).text().map(|path| context.folder.join(scope.substitute(&path)));

    match (base, path) {
        (None, _) => {}
        _ if depth == CHAIN_MAX => {
            return Err(ImportError::new(file.place(&extends), "`extends` goes in a circle; remove one"));
        }
        (Some(_), Some(path)) if !files::exists(&path) => {
            service.missing.push(files::without_login(&path.display().to_string()))
        }
        (Some(base), path) => {
            let included = if path.is_none() { included } else { &[] };
            if let Some(found) = included.iter().find(|it| it.name == base) {
                let name = std::mem::replace(service, found.clone()).name;
                service.name = name;
                service.apply(&super::services(&file.yaml).at(&[&base]), context);
                service.apply(definition, context);
                return Ok(());
            }

            let (documents, context) = match path {
                Some(path) => {
                    let context = Context { folder: path.with_file_name(""), ..context.clone() };
                    (documents(&path, &files::read(&path)?)?, context)
                }
                None => (vec![file.clone()], context.clone()),
            };

            let found = documents.iter().map(|other| (other, super::services(&other.yaml).at(&[&base])));
            let Some((other, definition)) = found.into_iter().find(|(_, definition)| definition.is_set())
            else {
                return Err(ImportError::new(
                    file.place(&extends),
                    format!("`extends`: there is no service {base}"),
                ));
            };
            if other.path != file.path {
                Scope { layers: &[&context.variables], usage: &mut service.usage }.admit(other)?;
            }
            apply(service, other, &definition, &context, included, depth + 1)?;
        }
    }

    service.apply(definition, context);
    Ok(())
}
