//! Checks the description of an application, reads its files and makes a [`TestPlan`] of them.

mod name;
mod records;

use std::path::{Path, PathBuf};

use trial_runner::spec::Build;
use trial_scenarios::secret::Mask;
use trial_scenarios::{AppComparison, AppEntry, AppPromise, Scenario, read_schema};
use trial_workloads::ProduceEntry;

use crate::input::producers;
use crate::{App, Comparison, IdSource, InputSource, Keeper, Obstacle, Promise, Selection, Sink, TestPlan};

/// Returns the text of a file, which may be a pipe, or the reason why it cannot be read.
pub type ReadText<'a> = &'a dyn Fn(&Path) -> Result<String, String>;

/// The application under test, as the user has described it.
pub struct Subject {
    /// Its settings, from the scenario and the flags. The command is not empty.
    pub app: AppEntry,
    /// See [`TestPlan::scenario`].
    pub scenario: Option<Scenario>,
    /// See [`TestPlan::services`].
    pub services: Vec<&'static str>,
    /// See [`App::folder`].
    pub folder: Option<PathBuf>,
    /// True if the command is that of the scenario's `[[app]]`.
    pub is_from_file: bool,
}

impl Subject {
    /// Returns the name by which a person would call it.
    pub fn name(&self) -> String {
        let folder = self.folder.clone().or_else(|| std::env::current_dir().ok());
        name::of(&Mask::default().words(&self.app.command), &folder.unwrap_or_default())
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
        } else if app.instances > AppEntry::INSTANCES_MAX {
            format!("app: `instances` must be from 1 to {}", AppEntry::INSTANCES_MAX)
        } else if self.lacks_registry() {
            "the application is to be told {registry}, but there is none; add --registry, or [registry] to the \
             scenario".to_owned()
        } else {
            return Ok(());
        };
        Err(Obstacle::new(what))
    }

    /// Reads the input and the schemas. The plan has the default speed and jobs, and keeps no recordings.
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
        let input = match &app.input {
            Some(file) => InputSource::Given(records::read(file, read, note)?),
            None => InputSource::Generated(app.records.unwrap_or(crate::RECORDS)),
        };

        let schema = |flag: &str, file: &Path, message: Option<&str>| {
            read(file)
                .map_err(|why| format!("{} cannot be read: {why}", file.display()))
                .and_then(|text| read_schema(file, text, message))
                .map_err(|why| Obstacle::new(format!("{flag}: {why}")))
        };
        let key_schema = app.key_schema.as_deref().map(|file| schema("--key-schema", file, None));
        let value_schema = app.schema.as_deref().map(|file| schema("--schema", file, app.message.as_deref()));

        let mut producers = producers(self.scenario.as_ref(), app.input_topic.as_deref().unwrap_or_default());
        let lent = producers.next().map(ProduceEntry::first_schemas).unwrap_or_default();

        Ok(TestPlan {
            app: App {
                command: app.command.clone(),
                env: app.env.clone().into_iter().collect(),
                folder: self.folder.clone(),
                instances: app.instances,
                reset: app.reset.clone(),
            },
            input_topic: app.input_topic.clone(),
            sink: sink(app),
            input,
            key_schema: key_schema.transpose()?.or(lent.key),
            value_schema: value_schema.transpose()?.or(lent.value),
            promise: promise(app.promise.unwrap_or_default()),
            id: id_source(app),
            comparison: comparison(app.compare.unwrap_or_default()),
            ordered: app.ordered,
            resend: app.resend,
            scenario: self.scenario.clone(),
            services: self.services.clone(),
            partitions: app.partitions(),
            selection,
            jobs: None,
            speed: crate::SPEED,
            sessions: None,
            keeper,
            real: None,
            build,
        })
    }

    fn lacks_registry(&self) -> bool {
        let Subject { app, scenario, services, .. } = self;
        let has_registry = services.contains(&"registry")
            || app.schema.is_some()
            || app.key_schema.is_some()
            || scenario.as_ref().is_some_and(|it| !it.registry_ports().is_empty());

        // A script may have a variable of that name.
        let names_it = |text: &String| text.replace("${registry}", "").contains("{registry}");
        !has_registry && app.command.iter().chain(app.env.values()).any(names_it)
    }
}

fn sink(app: &AppEntry) -> Sink {
    let mut topics: Vec<String> = Vec::new();
    for topic in &app.output_topics {
        if !topics.contains(topic) {
            topics.push(topic.clone());
        }
    }
    app.result.clone().map_or(Sink::Topics(topics), Sink::Command)
}

fn id_source(app: &AppEntry) -> IdSource {
    match &app.id_header {
        Some(header) => IdSource::Header(header.clone()),
        None if app.id_key => IdSource::Key,
        None => IdSource::Field(app.id.clone().unwrap_or_else(|| "id".to_owned())),
    }
}

fn promise(promise: AppPromise) -> Promise {
    match promise {
        AppPromise::ExactlyOnce => Promise::ExactlyOnce,
        AppPromise::AtLeastOnce => Promise::AtLeastOnce,
        AppPromise::AtMostOnce => Promise::AtMostOnce,
    }
}

fn comparison(comparison: AppComparison) -> Comparison {
    match comparison {
        AppComparison::Values => Comparison::Values,
        AppComparison::Ids => Comparison::Ids,
        AppComparison::Outputs => Comparison::Outputs,
        AppComparison::Table => Comparison::Table,
    }
}
