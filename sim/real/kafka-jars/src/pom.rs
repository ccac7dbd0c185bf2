//! Resolves runtime dependencies as Maven does: breadth first, so that the nearest version wins.
//!
//! Profiles, version ranges and relocations are left out, because Kafka's dependencies do not need them.

use std::iter::once;

use trial_text::wildcard::matches;

use crate::JarsError;
use crate::repository::{Repository, in_parallel};
use crate::xml::{Element, expand};

/// Ends cycles of parents, imports and properties.
const NESTING_MAX: usize = 10;

#[derive(Clone, Default)]
pub struct Artifact {
    /// `groupId:artifactId`.
    pub name: String,
    pub version: String,
    classifier: String,
    scope: String,
    exclusions: Vec<String>,
}

impl Artifact {
    pub fn new(name: &str, version: &str) -> Artifact {
        Artifact { name: name.to_owned(), version: version.to_owned(), ..Artifact::default() }
    }

    /// Returns the path of its `jar` or `pom`, which cannot lead out of a repository.
    pub fn file(&self, extension: &str) -> Result<String, JarsError> {
        let Artifact { name, version, classifier, .. } = self;
        let (group, id) = name.split_once(':').unwrap_or_default();
        let file = match extension {
            "jar" if !classifier.is_empty() => format!("{id}-{version}-{classifier}.jar"),
            _ => format!("{id}-{version}.{extension}"),
        };

        let parts: Vec<&str> = group.split('.').chain([id, version, &file]).collect();
        if !parts.iter().all(|part| is_plain(part)) {
            return Err(self.invalid("this is not a plain name and version"));
        }
        Ok(parts.join("/"))
    }

    fn is_same(&self, other: &Artifact) -> bool {
        self.name == other.name && self.classifier == other.classifier
    }

    fn is_for_runtime(&self) -> bool {
        matches!(self.scope.as_str(), "" | "compile" | "runtime")
    }

    fn invalid(&self, why: &str) -> JarsError {
        JarsError::Pom { artifact: format!("{}:{}", self.name, self.version), why: why.to_owned() }
    }
}

/// Returns true if the text is safe as one part of a path or URL.
pub fn is_plain(part: &str) -> bool {
    part.starts_with(|c: char| c.is_ascii_alphanumeric())
        && part.chars().all(|c| c.is_ascii_alphanumeric() || "._-+".contains(c))
}

/// Lists the `roots` and everything that they need at runtime, nearest first.
pub fn closure(repository: &Repository, roots: Vec<Artifact>) -> Result<Vec<Artifact>, JarsError> {
    let mut found = roots;
    let mut visited = 0;
    while visited < found.len() {
        let next = in_parallel(&found[visited..], |artifact| dependencies(repository, artifact))?;
        visited = found.len();
        for artifact in next.into_iter().flatten() {
            if !found.iter().any(|known| known.is_same(&artifact)) {
                found.push(artifact);
            }
        }
    }
    Ok(found)
}

fn dependencies(repository: &Repository, of: &Artifact) -> Result<Vec<Artifact>, JarsError> {
    let pom = Pom::load(repository, of)?;
    let mut needed = Vec::new();
    for element in pom.all("dependencies/dependency") {
        let mut artifact = pom.artifact(element);
        let is_excluded = of.exclusions.iter().any(|pattern| matches(pattern, &artifact.name));
        if is_excluded || !artifact.is_for_runtime() || pom.text(element, "optional") == "true" {
            continue;
        }

        let managed = pom.managed(repository, &artifact, 0)?.unwrap_or_default();
        if artifact.scope.is_empty() && !managed.is_for_runtime() {
            continue;
        }
        if artifact.version.is_empty() {
            artifact.version = managed.version;
        }
        if artifact.exclusions.is_empty() {
            artifact.exclusions = managed.exclusions;
        }
        artifact.exclusions.extend_from_slice(&of.exclusions);
        needed.push(artifact);
    }
    Ok(needed)
}

struct Pom {
    /// The project, and then its parents.
    projects: Vec<Element>,
}

impl Pom {
    fn load(repository: &Repository, artifact: &Artifact) -> Result<Pom, JarsError> {
        let mut pom = Pom { projects: Vec::new() };
        let mut next = Some(artifact.clone());
        while let Some(artifact) = next {
            if pom.projects.len() == NESTING_MAX {
                return Err(artifact.invalid("its POM has too many parents"));
            }
            let bytes = repository.fetch(&artifact.file("pom")?)?;
            let project = Element::parse(&bytes).map_err(|why| artifact.invalid(&why))?;
            next = project.all("parent").first().map(|parent| pom.artifact(parent));
            pom.projects.push(project);
        }
        Ok(pom)
    }

    /// Finds an entry in `dependencyManagement`. BOMs are downloaded only if a version is missing.
    fn managed(
        &self,
        repository: &Repository,
        wanted: &Artifact,
        depth: usize,
    ) -> Result<Option<Artifact>, JarsError> {
        let entries =
            || self.all("dependencyManagement/dependencies/dependency").map(|entry| self.artifact(entry));
        let own = entries().find(|entry| entry.is_same(wanted));
        if own.is_some() || !wanted.version.is_empty() || depth == NESTING_MAX {
            return Ok(own);
        }

        for bom in entries().filter(|entry| entry.scope == "import") {
            if let Some(entry) = Pom::load(repository, &bom)?.managed(repository, wanted, depth + 1)? {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    fn all(&self, path: &str) -> impl Iterator<Item = &Element> {
        self.projects.iter().flat_map(move |project| project.all(path))
    }

    fn artifact(&self, element: &Element) -> Artifact {
        let name =
            |element| format!("{}:{}", self.text(element, "groupId"), self.text(element, "artifactId"));
        Artifact {
            name: name(element),
            version: self.text(element, "version"),
            classifier: self.text(element, "classifier"),
            scope: self.text(element, "scope"),
            exclusions: element.all("exclusions/exclusion").into_iter().map(name).collect(),
        }
    }

    fn text(&self, element: &Element, name: &str) -> String {
        self.expand(element.get(name).unwrap_or_default(), 0)
    }

    fn expand(&self, text: &str, depth: usize) -> String {
        expand(text, &mut |name| {
            let field = name.strip_prefix("project.").map(|field| field.replace('.', "/"));
            let mut paths = field.into_iter().chain(once(format!("properties/{name}")));
            let value = paths.find_map(|path| self.projects.iter().find_map(|project| project.get(&path)))?;
            (depth < NESTING_MAX).then(|| self.expand(value, depth + 1))
        })
    }
}
