//! Checks the description of an application, reads its files and makes a [`TestPlan`] of them.

mod inputs;
mod name;
mod records;
pub(crate) mod values;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use trial_node::Span;
use trial_reports::Tolerance;
use trial_runner::spec::Build;
use trial_scenarios::ports::PortPlan;
use trial_scenarios::secret::Mask;
use trial_scenarios::{AppEntry, Scenario};

use crate::{App, IdSource, Keeper, Obstacle, Outside, Selection, Sink, Template, TestPlan, Timing};

/// The default of [`Timing::start_timeout`], which has room for a migration or a slow config server.
const START_TIMEOUT: Span = Span::from_secs(120);
/// The default of [`Timing::min_downtime`]: about the time in which a supervisor restarts a container.
const SHORT_DOWNTIME: Span = Span::from_secs(5);

/// The default number of inputs for a search, whose tries have several rounds and steady input.
const SEARCH_RECORDS: usize = 1_200;

/// Returns the text of a file, which may be a pipe, or the reason why it cannot be read.
pub type ReadText<'a> = &'a dyn Fn(&Path) -> Result<String, String>;

/// The application under test, as the user has described it.
pub struct Subject {
    /// Its settings, from the scenario and the flags. The command is not empty.
    pub app: AppEntry,
    /// See [`TestPlan::scenario`].
    pub scenario: Option<Scenario>,
    /// See [`TestPlan::ports`].
    pub ports: PortPlan,
    /// See [`TestPlan::services`].
    pub services: Vec<&'static str>,
    /// See [`TestPlan::folder`].
    pub folder: Option<PathBuf>,
    /// True if the command is that of the scenario's `[[app]]`.
    pub is_from_file: bool,
}

impl Subject {
    /// Returns the name by which a person would call it.
    pub fn name(&self) -> String {
        Vec::from_iter(self.apps().into_iter().filter(|app| !app.is_mock).map(|app| app.name)).join("+")
    }

    /// Raises the number of inputs for a search and returns it, unless the user has chosen them or each costs a call.
    pub fn enlarge_for_search(&mut self) -> Option<usize> {
        let app = &mut self.app;
        let mut streams = app.streams.iter().map(|it| app.completed(it));
        let is_open = streams.all(|it| it.input.is_none() && it.records.is_none()) && !app.streams.is_empty();
        (app.search_for.is_some() && is_open && app.result.is_none())
            .then(|| *app.records.insert(SEARCH_RECORDS))
    }

    /// Checks that the settings fit together.
    ///
    /// # Errors
    /// [`Obstacle`].
    pub fn check(&self) -> Result<(), Obstacle> {
        let app = &self.app;
        let mistakes = app.mistakes(|key| format!("--{}", key.replace('_', "-")));

        let what = if !mistakes.is_empty() {
            Vec::from_iter(mistakes.into_iter().map(|mistake| mistake.what)).join("\n       ")
        } else if app.output_topics.is_empty() && app.result.is_none() {
            let or_in_file = if self.is_from_file { " (in [[app]]: `out` or `result`)" } else { "" };
            format!(
                "Trial needs to see the outputs; name their topic with --out, or a command that prints their ids \
                 with --result{or_in_file}"
            )
        } else if let Some(mistake) = values::wrong_numbers(app).into_iter().next() {
            mistake.what
        } else if let Some(what) = self.wrong_name() {
            what
        } else if self.lacks_registry() {
            "the application is to be told {registry}, but there is none; add --registry, or [registry] to the \
             scenario".to_owned()
        } else {
            return Ok(());
        };
        Err(Obstacle::new(what))
    }

    /// Reads the input and the schemas. The plan keeps no recordings.
    ///
    /// # Errors
    /// [`Obstacle`] if a file is unusable.
    pub fn plan(
        &self,
        selection: Selection,
        keeper: Keeper,
        build: Build,
        read: ReadText<'_>,
        note: &dyn Fn(&str),
    ) -> Result<TestPlan, Obstacle> {
        let app = &self.app;
        let short = app.max_downtime.map_or(SHORT_DOWNTIME, |max| max.min(SHORT_DOWNTIME));
        let timing = Timing {
            start_timeout: app.start_timeout.unwrap_or(START_TIMEOUT),
            max_delay: app.max_delay,
            min_downtime: app.min_downtime.unwrap_or(short),
            max_downtime: app.max_downtime,
            max_stall: app.max_stall,
        };

        let mut apps = self.apps();
        for (planned, own) in apps.iter_mut().zip(app.members()) {
            planned.templates =
                own.templates.iter().map(|path| template(path, read)).collect::<Result<_, _>>()?;
        }

        Ok(TestPlan {
            apps,
            folder: self.folder.clone(),
            has_own_folder: app.own_folder,
            event_time: Span::ZERO,
            has_late_topics: false,
            reset: app.reset.clone(),
            cleanup: app.cleanup.clone(),
            outside: Outside::all_of(app, self.folder.as_deref())?,
            inputs: inputs::read(app, self.scenario.as_ref(), read, note)?,
            links: app.links.clone(),
            topics: app.topics().cloned().collect(),
            sink: sink(app),
            timing,
            promise: app.promise.unwrap_or_default(),
            id: id_source(app),
            comparison: app.compare.unwrap_or_default(),
            ordered: app.ordered,
            resend: app.resend,
            scenario: self.scenario.clone(),
            ports: self.ports.clone(),
            services: self.services.clone(),
            partitions: app.partitions(),
            tolerance: self.tolerance(),
            selection,
            jobs: app.jobs.and_then(NonZeroUsize::new),
            speed: app.speed.unwrap_or(crate::SPEED),
            schedule: crate::Schedule::Wanted,
            sessions: None,
            keeper,
            real: None,
            build,
        })
    }

    fn tolerance(&self) -> Tolerance {
        let mut allowed = self.app.allow.clone();
        allowed.extend(self.scenario.iter().flat_map(|scenario| scenario.tolerance().allowed));
        Tolerance { allowed, strict: self.app.strict }
    }

    fn apps(&self) -> Vec<App> {
        let whole = &self.app;
        let folder = self.folder.clone().or_else(|| std::env::current_dir().ok()).unwrap_or_default();
        let serving =
            whole.members().position(AppEntry::takes_requests).or(whole.members().position(|it| !it.mock));

        let app = |(index, own): (usize, &AppEntry)| {
            let takes_requests = whole.takes_requests() && Some(index) == serving;
            let name =
                own.name.clone().unwrap_or_else(|| name::of(&Mask::default().words(&own.command), &folder));
            let is_called = whole
                .members()
                .chain([whole])
                .flat_map(texts)
                .any(|text| text.contains(&format!("{{port:{name}}}")));
            let is_asked =
                Some(index) == serving && whole.result.as_ref().is_some_and(|it| it.contains(":{port}"));
            let topics = whole.streams.iter().map(|it| &it.topic).chain(&whole.links);
            App {
                command: own.command.clone(),
                env: own.env.clone().into_iter().collect(),
                templates: Vec::new(),
                instances: own.instances.unwrap_or(1),
                reads: topics
                    .filter(|topic| own.streams.iter().any(|it| it.topic == **topic))
                    .cloned()
                    .collect(),
                takes_requests,
                listens: is_called
                    || is_asked
                    || (takes_requests && whole.send.as_ref().is_none_or(|it| it.contains("{port}"))),
                is_mock: own.mock,
                name,
            }
        };
        whole.members().enumerate().map(app).collect()
    }

    /// Finds a name that two of several applications have, or that none has.
    fn wrong_name(&self) -> Option<String> {
        let names = Vec::from_iter(self.apps().into_iter().map(|app| app.name));
        if let Some((_, twice)) =
            names.iter().enumerate().find(|(index, name)| names[..*index].contains(name))
        {
            return Some(format!("two [[app]] are called {twice:?}; give each its own `name`"));
        }

        let ends = self.app.parts.iter().flat_map(texts).flat_map(|text| text.split("{port:").skip(1));
        let (unknown, _) =
            ends.filter_map(|end| end.split_once('}')).find(|(name, _)| names.iter().all(|it| it != name))?;
        Some(format!("{{port:{unknown}}}: no [[app]] has that name; there are {}", names.join(", ")))
    }

    fn lacks_registry(&self) -> bool {
        let Subject { app, scenario, services, .. } = self;
        let has_registry = services.contains(&"registry")
            || app.schema.is_some()
            || app.key_schema.is_some()
            || app.streams.iter().chain(&app.tables).any(|it| it.schema.is_some() || it.key_schema.is_some())
            || scenario.as_ref().is_some_and(|it| !it.registry_ports().is_empty());

        // A script may have a variable of that name.
        let names_it = |text: &String| text.replace("${registry}", "").contains("{registry}");
        !has_registry && app.members().flat_map(texts).any(names_it)
    }
}

/// Lists the texts in which Trial fills in names such as `{port}`.
fn texts(app: &AppEntry) -> impl Iterator<Item = &String> {
    app.command.iter().chain(app.env.values()).chain(app.proxy.values()).chain(&app.send).chain(&app.result)
}

fn template(path: &Path, read: ReadText<'_>) -> Result<Template, Obstacle> {
    let text = read(path).map_err(|why| {
        let (why, name) = (why.to_string(), path.display().to_string());
        Obstacle::new(if why.contains(&name) {
            format!("--template: {why}")
        } else {
            format!("--template {name}: {why}")
        })
    })?;
    Ok(Template { path: path.to_owned(), text })
}

fn sink(app: &AppEntry) -> Sink {
    let mut topics: Vec<String> = Vec::new();
    for topic in &app.output_topics {
        if !topics.contains(topic) {
            topics.push(topic.clone());
        }
    }
    Sink { topics, command: app.result.clone() }
}

fn id_source(app: &AppEntry) -> IdSource {
    match &app.id_header {
        Some(header) => IdSource::Header(header.clone()),
        None if app.id_key => IdSource::Key,
        None => IdSource::Field(app.id.clone().unwrap_or_else(|| "id".to_owned())),
    }
}
