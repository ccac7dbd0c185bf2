//! Finds the user's and the global `settings.xml`, and merges their lists.

use std::env::split_paths;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use trial_sorted::SortedSet;

use super::{Options, Unusable};
use crate::Environment;
use crate::xml::{Element, expand};

pub struct Files<'a> {
    pub options: &'a Options<'a>,
    /// The user's file, and then the global one if Maven is installed.
    roots: Vec<(PathBuf, Element)>,
}

/// An element, with its file for messages.
#[derive(Clone, Copy)]
pub struct Entry<'a> {
    pub element: &'a Element,
    pub options: &'a Options<'a>,
    path: &'a Path,
}

impl<'a> Files<'a> {
    pub fn read(options: &'a Options<'a>) -> Result<Files<'a>, Unusable> {
        let user = (&options.settings, Some(options.folder().join("settings.xml")));
        let global = (&options.global_settings, of_installation(options.environment));

        let mut roots = Vec::new();
        for (named, usual) in [user, global] {
            let Some(path) = named.clone().or(usual) else { continue };
            let root = match std::fs::read(&path) {
                Ok(bytes) if bytes.trim_ascii().is_empty() => Ok(Element::default()),
                Ok(bytes) => Element::parse(&bytes),
                Err(error) if named.is_some() => Err(format!("{error}; check MAVEN_ARGS")),
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(Element::default()),
                Err(error) => Err(error.to_string()),
            };
            roots.push((path.clone(), root.map_err(|why| Unusable { path, why })?));
        }
        Ok(Files { options, roots })
    }

    pub fn roots(&self) -> Vec<Entry<'_>> {
        self.roots.iter().map(|(path, element)| Entry { element, options: self.options, path }).collect()
    }

    pub fn user(&self) -> Entry<'_> {
        self.roots()[0]
    }

    /// Lists the user's entries at a path, and then the global ones with other ids.
    pub fn merged(&self, path: &str) -> Vec<Entry<'_>> {
        let mut merged = Vec::new();
        for root in self.roots() {
            let taken = Vec::from_iter(merged.iter().copied().map(Entry::id));
            merged.extend(root.all(path).into_iter().filter(|entry| !taken.contains(&entry.id())));
        }
        merged
    }
}

impl<'a> Entry<'a> {
    pub fn with(self, element: &'a Element) -> Entry<'a> {
        Entry { element, ..self }
    }

    pub fn all(self, path: &str) -> Vec<Entry<'a>> {
        self.element.all(path).into_iter().map(|element| self.with(element)).collect()
    }

    pub fn id(self) -> String {
        self.options.expand(self.element.get("id").unwrap_or("default"))
    }

    pub fn is_true(self, name: &str, default: &str) -> bool {
        self.text(name, default).is_ok_and(|text| text.eq_ignore_ascii_case("true"))
    }

    pub fn text(self, name: &str, default: &str) -> Result<String, Unusable> {
        self.expanded(self.element.get(name).unwrap_or(default), name)
    }

    /// Fills in the properties in the text of the element `name`.
    pub fn expanded(self, text: &str, name: &str) -> Result<String, Unusable> {
        let mut unset = None;
        let text = expand(text, &mut |property| {
            let value = self.options.value(property);
            if let (None, Some(variable)) = (&value, property.strip_prefix("env.")) {
                unset = Some(format!(
                    "<{name}> uses the environment variable {variable}, which has no value; set it"
                ));
            }
            value
        });
        unset.map_or(Ok(text), |why| Err(self.unusable(why)))
    }

    pub fn unusable(self, why: String) -> Unusable {
        Unusable { path: self.path.to_owned(), why }
    }
}

pub fn first_of_each_id<'a>(entries: impl Iterator<Item = Entry<'a>>) -> Vec<Entry<'a>> {
    let mut seen = SortedSet::new();
    entries.filter(|entry| seen.insert(entry.id())).collect()
}

/// `mvn` takes its home from its own place, so the variables count only without it. Homebrew's `mvn` is a wrapper
/// around the one in `libexec`.
fn of_installation(environment: Environment) -> Option<PathBuf> {
    let path = environment("PATH");
    let mvn = path.iter().flat_map(split_paths).find_map(|folder| folder.join("mvn").canonicalize().ok());
    let of_mvn = mvn.iter().filter_map(|mvn| mvn.parent()?.parent());

    let homes = of_mvn.flat_map(|home| [home.to_owned(), home.join("libexec")]);
    let named = ["MAVEN_HOME", "M2_HOME"].into_iter().filter_map(environment).map(PathBuf::from);
    homes.chain(named).map(|home| home.join("conf/settings.xml")).find(|file| file.is_file())
}
