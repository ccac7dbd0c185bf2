//! Deletes the topics, groups and subjects that a command has created, and names those that stay.

use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::address::{ClusterAddress, is_transient};
use crate::admin::ClusterAdmin;
use crate::error::ClusterError;
use crate::registry::RemoteRegistry;

/// The list of a command's topics, groups and subjects. Clones share it, so that another thread can clean up if the
/// process has to end at once.
#[derive(Clone, Debug)]
pub struct Cleanup {
    /// The address that the user gave.
    given: ClusterAddress,
    /// The same with all brokers, in case the bootstrap servers are down.
    known: ClusterAddress,
    interrupt: Arc<AtomicBool>,
    owned: Arc<Mutex<Owned>>,
}

#[derive(Debug, Default)]
struct Owned {
    topics: Vec<String>,
    groups: Vec<String>,
    /// The starts of subjects. The registry knows which of them were written to.
    subjects: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resource {
    Groups,
    Topics,
    Subjects,
}

/// Topics, groups or subjects that are still on the cluster.
#[derive(Clone, Debug)]
pub struct Leftover {
    resource: Resource,
    names: Vec<String>,
    /// The failure to delete them, if that was tried.
    error: Option<ClusterError>,
    /// The command that deletes them.
    command: String,
}

impl Owned {
    fn names(&mut self, resource: Resource) -> &mut Vec<String> {
        match resource {
            Resource::Groups => &mut self.groups,
            Resource::Topics => &mut self.topics,
            Resource::Subjects => &mut self.subjects,
        }
    }
}

impl Cleanup {
    pub(crate) fn new(given: ClusterAddress, known: ClusterAddress, interrupt: Arc<AtomicBool>) -> Cleanup {
        Cleanup { given, known, interrupt, owned: Arc::default() }
    }

    pub(crate) fn known_address(&self) -> &ClusterAddress {
        &self.known
    }

    pub(crate) fn add(&self, resource: Resource, names: impl IntoIterator<Item = String>) {
        self.owned().names(resource).extend(names);
    }

    pub(crate) fn retain(&self, resource: Resource, keep: impl FnMut(&String) -> bool) {
        self.owned().names(resource).retain(keep);
    }

    /// Lists everything that has yet to be deleted, without asking the cluster.
    pub fn pending(&self) -> Vec<Leftover> {
        let resources = [Resource::Groups, Resource::Topics, Resource::Subjects].into_iter();
        resources.filter_map(|resource| self.leftover(resource, None)).collect()
    }

    /// Deletes everything, and returns what stays. Transient errors are retried for `patience`.
    pub fn run(&self, patience: Duration) -> Vec<Leftover> {
        self.run_on(None, patience)
    }

    /// Like [`Cleanup::run`], but tries `admin` first. Unlike a new client, it works while a broker is unreachable.
    #[allow(clippy::disallowed_methods, reason = "the cluster and the clock are real")]
    pub(crate) fn run_on(&self, mut admin: Option<&mut ClusterAdmin>, patience: Duration) -> Vec<Leftover> {
        let deadline = Instant::now() + patience;
        let mut left = Vec::new();

        for resource in [Resource::Groups, Resource::Topics] {
            if self.owned().names(resource).is_empty() {
                continue;
            }

            let deleted = match admin.as_deref_mut().map(|admin| self.delete(resource, admin)) {
                Some(result) if !result.as_ref().is_err_and(is_transient) => result,
                _ => self.known.ask(deadline.saturating_duration_since(Instant::now()), |admin| {
                    admin.stop_waiting_on(self.interrupt.clone());
                    self.delete(resource, admin)
                }),
            };
            left.extend(deleted.err().and_then(|error| self.leftover(resource, Some(error))));
        }

        let refused = self.delete_subjects().err();
        left.extend(refused.and_then(|error| self.leftover(Resource::Subjects, Some(error))));

        // Until now, another thread may have had to name them.
        *self.owned() = Owned::default();
        left
    }

    /// Tries once, and strikes off the list what is gone.
    fn delete(&self, resource: Resource, admin: &mut ClusterAdmin) -> Result<(), ClusterError> {
        let names = self.names(resource);
        match resource {
            Resource::Subjects => self.delete_subjects(),
            Resource::Groups => {
                let deleted = admin.delete_groups(&names);
                let existing = if deleted.is_ok() { Ok(Vec::new()) } else { admin.groups() };
                if let Ok(existing) = existing {
                    self.retain(resource, |name| existing.contains(name));
                }
                deleted
            }
            Resource::Topics => {
                let failures = admin.runtime.block_on(admin.connections.ask_to_delete(&names))?;
                self.retain(resource, |name| failures.iter().any(|failure| failure.topic == *name));
                admin.connections.first_failure("delete", &failures)
            }
        }
    }

    /// A subject can go only after those that refer to it, so this goes on while any does.
    fn delete_subjects(&self) -> Result<(), ClusterError> {
        let Some(registry) = &self.given.registry else { return Ok(()) };
        loop {
            let subjects = self.names(Resource::Subjects);
            let mut errors =
                Vec::from_iter(subjects.iter().filter_map(|name| registry.delete_subject(name).err()));
            if errors.len() == subjects.len() {
                return errors.pop().map_or(Ok(()), Err);
            }
        }
    }

    fn names(&self, resource: Resource) -> Vec<String> {
        let names = self.owned().names(resource).clone();
        if resource != Resource::Subjects {
            return names;
        }

        let changed = self.given.registry.iter().flat_map(RemoteRegistry::changed_subjects);
        changed.filter(|subject| names.iter().any(|start| subject.starts_with(start))).collect()
    }

    fn leftover(&self, resource: Resource, error: Option<ClusterError>) -> Option<Leftover> {
        let names = self.names(resource);
        let command = deletion_command(&self.given, resource, &names);
        (!names.is_empty()).then_some(Leftover { resource, names, error, command })
    }

    fn owned(&self) -> MutexGuard<'_, Owned> {
        self.owned.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn deletion_command(address: &ClusterAddress, resource: Resource, names: &[String]) -> String {
    let quoted = |word: &str| format!("'{}'", word.replace('\'', r"'\''"));
    let config = address.command_config.as_ref().map(|file| format!(" --command-config {file}"));
    let flags =
        format!("--bootstrap-server {}{} --delete", quoted(&address.servers()), config.unwrap_or_default());

    match resource {
        Resource::Groups => {
            let groups: String = names.iter().map(|name| format!(" --group {}", quoted(name))).collect();
            format!("kafka-consumer-groups.sh {flags}{groups}")
        }
        // The tool takes a regular expression, in which a dot would match other topics too.
        Resource::Topics => {
            format!("kafka-topics.sh {flags} --topic {}", quoted(&names.join("|").replace('.', r"\.")))
        }
        Resource::Subjects => {
            let urls =
                address.registry.iter().flat_map(|registry| names.iter().map(|name| registry.url_of(name)));
            let steps =
                urls.map(|url| format!(" {} {}", quoted(&url), quoted(&format!("{url}?permanent=true"))));
            format!("curl -X DELETE{}", String::from_iter(steps))
        }
    }
}

impl fmt::Display for Leftover {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = match self.resource {
            Resource::Groups => "groups",
            Resource::Topics => "topics",
            Resource::Subjects => "subjects",
        };
        write!(f, "{noun} {}", self.names.join(", "))?;

        if let Some(error) = &self.error {
            write!(f, ": {error}")?;
        }
        write!(f, "; to delete them: {}", self.command)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_commands_delete_exactly_what_is_left() {
        let address = ClusterAddress {
            bootstrap: crate::bootstrap("a:1,[::1]:2").unwrap(),
            security: Default::default(),
            client_configs: Default::default(),
            command_config: Some("client.properties".to_owned()),
            registry: None,
        };
        let names = ["t.1".to_owned(), "t-2".to_owned()];
        let flags = "--bootstrap-server 'a:1,[::1]:2' --command-config client.properties --delete";

        assert_eq!(
            deletion_command(&address, Resource::Topics, &names),
            format!(r"kafka-topics.sh {flags} --topic 't\.1|t-2'")
        );
        assert_eq!(
            deletion_command(&address, Resource::Groups, &["it's".to_owned(), "g".to_owned()]),
            format!(r"kafka-consumer-groups.sh {flags} --group 'it'\''s' --group 'g'")
        );
    }
}
