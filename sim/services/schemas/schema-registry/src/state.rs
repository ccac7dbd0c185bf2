//! Everything that `_schemas` says, up to the last record that was read.

use std::sync::Arc;

use trial_schema_formats::Release;
use trial_sorted::{SortedMap, SortedSet};

use crate::content::{Content, Guid};
use crate::record::Record;
use crate::settings::{Config, Level, Mode};
use crate::subject::{DEFAULT_CONTEXT, Scope, Subject, SubjectVersion};

/// The schemas and settings of a registry. Only [`State::replay`] changes them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    pub(crate) release: Release,
    /// The id of the Kafka cluster that has the topic.
    pub(crate) cluster_id: String,
    default_level: Level,
    /// No subject is empty.
    subjects: SortedMap<Subject, SortedMap<i32, Version>>,
    /// Each context counts its own ids.
    ids: SortedMap<String, Ids>,
    pub(crate) contexts: SortedSet<String>,
    pub(crate) configs: SortedMap<Scope, Config>,
    pub(crate) modes: SortedMap<Scope, Mode>,
}

/// The schema at one version of a subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    pub(crate) id: i32,
    /// True after a soft deletion.
    pub(crate) deleted: bool,
    pub(crate) guid: Guid,
    pub(crate) content: Arc<Content>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Ids {
    highest: i32,
    /// The versions that have each id. No set is empty.
    users: SortedMap<i32, SortedSet<SubjectVersion>>,
    /// Imports can give one schema several ids.
    by_guid: SortedSet<(Guid, i32)>,
}

impl State {
    /// Creates the state of an empty topic.
    pub fn new(default_level: Level) -> State {
        State {
            release: Release::default(),
            cluster_id: String::new(),
            default_level,
            subjects: SortedMap::new(),
            ids: SortedMap::new(),
            contexts: SortedSet::from([DEFAULT_CONTEXT.to_owned()]),
            configs: SortedMap::new(),
            modes: SortedMap::new(),
        }
    }

    /// Makes it answer as another release than the newest.
    pub fn following(self, release: Release) -> State {
        State { release, ..self }
    }

    pub(crate) fn in_cluster(self, id: &str) -> State {
        State { cluster_id: id.to_owned(), ..self }
    }

    /// Applies the next record.
    ///
    /// A schema whose id belongs to another is dropped. Compaction would still let it replace the version that has
    /// its key, so this then returns the record that the leader must write to undo it.
    pub fn replay(&mut self, record: Record) -> Option<Record> {
        match record {
            Record::Schema(key, Some(version)) if self.is_taken(&key.subject.context, &version) => {
                let kept = self.version(&key).cloned();
                return Some(Record::Schema(key, kept));
            }
            Record::Schema(key, version) => {
                self.remove(&key);
                version.into_iter().for_each(|version| self.insert(key.clone(), version));
            }
            Record::Config(scope, config) => set(&mut self.configs, scope, config),
            Record::Mode(scope, mode) => set(&mut self.modes, scope, mode),
            Record::Context(context) => _ = self.contexts.insert(context),
            Record::DeleteContext(context) => {
                self.contexts.retain(|it| *it != context || it == DEFAULT_CONTEXT)
            }
            Record::DeleteSubject(last) => {
                for (_, version) in self.subjects.get_mut(&last.subject)?.range_mut(..=last.version) {
                    version.deleted = true;
                }
            }
            Record::ClearSubject(scope) => {
                let cleared =
                    self.all().filter(|(key, version)| version.deleted && key.subject.is_within(&scope));
                for key in Vec::from_iter(cleared.map(|(key, _)| key)) {
                    self.remove(&key);
                }
            }
            Record::Noop => {}
        }
        None
    }

    fn is_taken(&self, context: &str, new: &Version) -> bool {
        self.with_id(context, new.id).is_some_and(|old| old.content.schema != new.content.schema)
    }

    fn insert(&mut self, key: SubjectVersion, version: Version) {
        let ids = self.ids.entry(key.subject.context.clone()).or_default();
        ids.highest = ids.highest.max(version.id);
        ids.users.entry(version.id).or_default().insert(key.clone());
        ids.by_guid.insert((version.guid, version.id));

        self.subjects.entry(key.subject).or_default().insert(key.version, version);
    }

    fn remove(&mut self, key: &SubjectVersion) -> Option<()> {
        let versions = self.subjects.get_mut(&key.subject)?;
        let Version { id, guid, .. } = versions.remove(&key.version)?;
        if versions.is_empty() {
            self.subjects.remove(&key.subject);
        }

        let ids = self.ids.get_mut(&key.subject.context)?;
        let users = ids.users.get_mut(&id)?;
        users.remove(key);
        if users.is_empty() {
            ids.users.remove(&id);
            ids.by_guid.remove(&(guid, id));
        }
        Some(())
    }
}

/// Lookups. They include soft-deleted versions unless they say otherwise.
impl State {
    pub(crate) fn subjects(&self) -> impl Iterator<Item = &Subject> {
        self.subjects.keys()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (SubjectVersion, &Version)> {
        self.subjects()
            .flat_map(|subject| self.versions(subject).map(|(number, version)| (subject.at(number), version)))
    }

    /// Lists a subject's versions, the oldest first.
    pub(crate) fn versions<'a>(
        &'a self,
        subject: &Subject,
    ) -> impl DoubleEndedIterator<Item = (i32, &'a Version)> + use<'a> {
        self.subjects.get(subject).into_iter().flatten().map(|(number, version)| (*number, version))
    }

    /// Lists the versions that are not deleted, or all of them.
    pub(crate) fn visible<'a>(
        &'a self,
        subject: &Subject,
        with_deleted: bool,
    ) -> impl DoubleEndedIterator<Item = (i32, &'a Version)> + use<'a> {
        self.versions(subject).filter(move |(_, version)| with_deleted || !version.deleted)
    }

    pub(crate) fn version(&self, key: &SubjectVersion) -> Option<&Version> {
        self.subjects.get(&key.subject)?.get(&key.version)
    }

    pub(crate) fn users(&self, context: &str, id: i32) -> impl Iterator<Item = &SubjectVersion> {
        self.ids.get(context).and_then(|ids| ids.users.get(&id)).into_iter().flatten()
    }

    pub(crate) fn with_id(&self, context: &str, id: i32) -> Option<&Version> {
        self.version(self.users(context, id).next()?)
    }

    pub(crate) fn with_guid<'a>(&'a self, context: &'a str, guid: Guid) -> impl Iterator<Item = &'a Version> {
        let found = self
            .ids
            .get(context)
            .into_iter()
            .flat_map(move |ids| ids.by_guid.range((guid, i32::MIN)..=(guid, i32::MAX)));
        found.filter_map(|(_, id)| self.with_id(context, *id))
    }

    pub(crate) fn highest_id(&self, context: &str) -> i32 {
        self.ids.get(context).map_or(0, |ids| ids.highest)
    }

    /// Lists the subject and the id of each version that refers to `target`.
    pub(crate) fn referring_to(&self, target: &SubjectVersion, with_deleted: bool) -> Vec<(&Subject, i32)> {
        let mut found = Vec::new();
        for subject in self.subjects() {
            for (_, version) in self.visible(subject, with_deleted) {
                let mut candidates =
                    version.content.references.iter().filter(|it| it.version == target.version);
                if candidates.any(|it| Subject::parse(&it.subject, &subject.context) == target.subject) {
                    found.push((subject, version.id));
                }
            }
        }
        found
    }

    /// Returns the config in force, which always has a level.
    pub(crate) fn config(&self, scope: &Scope) -> Config {
        self.completed(inherited(&self.configs, scope))
    }

    /// Returns a scope's own config, with the default level if it has none.
    pub(crate) fn own_config(&self, scope: &Scope) -> Config {
        self.completed(self.configs.get(scope))
    }

    fn completed(&self, config: Option<&Config>) -> Config {
        let config = config.cloned().unwrap_or_default().known_to(self.release);
        Config { level: config.level.or(Some(self.default_level)), ..config }
    }

    /// Returns the mode in force.
    pub(crate) fn mode(&self, scope: &Scope) -> Mode {
        self.overriding_mode().or(inherited(&self.modes, scope).copied()).unwrap_or(Mode::ReadWrite)
    }

    /// Returns the mode of the whole registry if it takes the place of all others.
    pub(crate) fn overriding_mode(&self) -> Option<Mode> {
        let mode = inherited(&self.modes, &None).copied();
        mode.filter(|mode| *mode == Mode::ReadOnlyOverride && self.release == Release::V7_9)
    }
}

fn set<T>(settings: &mut SortedMap<Scope, T>, scope: Scope, value: Option<T>) {
    match value {
        Some(value) => settings.insert(scope, value),
        None => settings.remove(&scope),
    };
}

fn inherited<'a, T>(settings: &'a SortedMap<Scope, T>, scope: &Scope) -> Option<&'a T> {
    settings
        .get(scope)
        .or_else(|| settings.get(&scope.as_ref()?.parent()))
        .or_else(|| settings.get(&Subject::global()))
}
