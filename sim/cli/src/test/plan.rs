//! Joins the flags and the scenario into a checked [`TestPlan`].

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use trial_app::{App, Comparison, IdSource, InputSource, Keeper, Promise, Selection, Sink, TestPlan};
use trial_campaign::campaign::with_random_faults;
use trial_campaign::command::absolute;
use trial_scenarios::secret::Mask;
use trial_scenarios::{AppComparison, AppEntry, AppPromise, HttpService, Scenario, read_schema};
use trial_workloads::{ProduceEntry, UserSchema};

use super::{Caller, SEPARATOR_ADVICE, TestArgs, name, records};
use crate::input;
use crate::out::complain;
use crate::version::BUILD;

/// The most seeds, since every try is kept for the report.
const SEEDS_MAX: u64 = 10_000;

const _: () = assert!(AppEntry::RECORDS_MAX == trial_app::RECORDS_MAX);

/// The application under test.
pub struct Subject {
    /// The name that a person would call it.
    pub name: String,
    /// Its settings, from the file and the flags.
    app: AppEntry,
    scenario: Option<Scenario>,
    /// The folder of a scenario whose `[[app]]` is used.
    home: Option<PathBuf>,
}

impl Subject {
    /// Reads the scenario, if there is one, and applies the flags.
    pub fn read(args: &TestArgs) -> Result<Subject> {
        let (scenario, written) = match &args.scenario {
            Some(named) => read_scenario(args, named).map(|(scenario, written)| (Some(scenario), written))?,
            None => (bare_variant(args)?, AppEntry::default()),
        };
        let home = args.scenario.as_deref().filter(|_| !written.command.is_empty()).and_then(folder_of);

        let mut app = written;
        for file in [&mut app.input, &mut app.schema, &mut app.key_schema].into_iter().flatten() {
            *file = home.clone().unwrap_or_default().join(&file);
        }
        args.amend(&mut app);
        check(args, &app)?;
        check_registry(args, &app, scenario.as_ref())?;

        // A command that the user has just typed means the files that the shell would.
        let home = home.filter(|_| args.command.is_empty());
        let name = name::of(
            &Mask::default().words(&app.command),
            &absolute(home.as_deref().unwrap_or(Path::new("."))),
        );
        Ok(Subject { name, app, scenario, home })
    }

    /// Reads the input and describes the test, which so far keeps no recordings.
    pub fn plan(&self, args: &TestArgs, keeper: Keeper) -> Result<TestPlan> {
        let app = &self.app;
        let input = match &app.input {
            Some(file) => InputSource::Given(records::read(file)?),
            None => InputSource::Generated(app.records.unwrap_or(trial_app::RECORDS)),
        };

        let key_schema = app.key_schema.as_deref().map(|file| schema(file, None).context("--key-schema"));
        let value_schema =
            app.schema.as_deref().map(|file| schema(file, app.message.as_deref()).context("--schema"));

        let mut producers =
            trial_app::producers(self.scenario.as_ref(), app.input_topic.as_deref().unwrap_or_default());
        let lent = producers.next().map(ProduceEntry::first_schemas).unwrap_or_default();

        Ok(TestPlan {
            app: App {
                command: app.command.clone(),
                env: app.env.clone().into_iter().collect(),
                folder: self.home.as_deref().map(absolute),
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
            services: services(args),
            partitions: app.partitions(),
            selection: selection(args, self.scenario.as_ref())?,
            jobs: args.jobs,
            speed: args.speed.unwrap_or(trial_app::SPEED),
            sessions: None,
            keeper,
            build: BUILD.clone(),
        })
    }
}

/// Returns the scenario, and its application as it was written.
fn read_scenario(args: &TestArgs, named: &str) -> Result<(Scenario, AppEntry)> {
    let written = RefCell::new(AppEntry::default());
    let amend = |app: &mut AppEntry| {
        written.replace(app.clone());
        args.amend(app);
    };
    let read = input::served_text(named).and_then(|(file, text)| {
        let scenario = Scenario::to_test(args.variant.kafka, &file, &text, &amend)?;
        input::print_notes(&file, &scenario);
        Ok(input::fit_share_state(&file, &scenario)?.unwrap_or(scenario))
    });

    let may_be_program = args.command.is_empty() && args.caller == Caller::Test && !named.ends_with(".toml");
    let mut scenario = match read {
        Err(_) if may_be_program && input::is_file(named) && !is_toml(named) => {
            bail!("{named} is not a scenario; {SEPARATOR_ADVICE}")
        }
        Err(error) if may_be_program && !input::is_file(named) => {
            bail!("{error:#}\n       {SEPARATOR_ADVICE}")
        }
        read => read?.choose(args.variant.variant())?,
    };

    let written = written.into_inner();
    if args.caller == Caller::Campaign && scenario.nemesis.is_none() && !written.command.is_empty() {
        scenario = under_random_faults(named, scenario)?;
    }
    Ok((scenario, written))
}

fn is_toml(named: &str) -> bool {
    input::text(named).is_ok_and(|(_, text)| text.parse::<toml::Table>().is_ok_and(|file| !file.is_empty()))
}

fn under_random_faults(named: &str, scenario: Scenario) -> Result<Scenario> {
    let variant = scenario.variant();
    let (text, dropped) = with_random_faults(scenario, variant);
    if !dropped.is_empty() {
        complain!(
            "note: {named}: random faults replace {}; add a [nemesis] table to keep that",
            dropped.join(", ")
        );
    }
    Ok(Scenario::to_serve(named, &text)?)
}

/// Returns the default cluster in the variant and version that the flags ask for, if they ask for one.
fn bare_variant(args: &TestArgs) -> Result<Option<Scenario>> {
    ensure!(
        args.variant.group_protocol.is_none(),
        "--group-protocol picks a variant of a scenario; an application chooses its own with group.protocol"
    );
    let text = match args.variant.transaction_version {
        Some(version) => {
            format!("{}\n[variants]\ntransaction_version = [{version}]\n", trial_scenarios::BARE)
        }
        None if args.variant.kafka.is_some() => trial_app::DEFAULT_CLUSTER.to_owned(),
        None => return Ok(None),
    };
    Ok(Some(Scenario::to_serve_as(args.variant.kafka, "serve.toml", &text)?.choose(args.variant.variant())?))
}

/// Returns the folder of a scenario's file, unless it is the current one or the scenario was piped in.
fn folder_of(named: &str) -> Option<PathBuf> {
    let file = Path::new(named);
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty())?;
    input::piped(file).is_none().then(|| folder.to_owned())
}

fn check(args: &TestArgs, app: &AppEntry) -> Result<()> {
    match (app.command.first(), &args.scenario) {
        (Some(program), _) => ensure!(!program.trim().is_empty(), "the command is empty; {SEPARATOR_ADVICE}"),
        (None, None) => bail!("there is nothing to test; {SEPARATOR_ADVICE}"),
        (None, Some(named)) if args.caller == Caller::Test => {
            bail!("{named} has no [[app]]; {SEPARATOR_ADVICE}")
        }
        (None, Some(named)) => bail!("{named} has no [[app]]; remove --allow-apps"),
    }

    let mistakes = app.mistakes(|key| format!("--{}", key.replace('_', "-")));
    let messages: Vec<String> = mistakes.into_iter().map(|mistake| mistake.what).collect();
    ensure!(messages.is_empty(), "{}", messages.join("\n       "));

    let has_sink = !app.output_topics.is_empty() || app.result.is_some();
    let or_in_file = if args.command.is_empty() { " (in [[app]]: `out` or `result`)" } else { "" };
    ensure!(
        has_sink,
        "Trial needs to see the outputs; name their topic with --out, or a command that prints their ids with \
         --result{or_in_file}"
    );
    ensure!(
        app.instances <= AppEntry::INSTANCES_MAX,
        "app: `instances` must be from 1 to {}",
        AppEntry::INSTANCES_MAX
    );
    Ok(())
}

fn services(args: &TestArgs) -> Vec<HttpService> {
    let flags = [
        (args.registry, HttpService::Registry),
        (args.rest, HttpService::Rest),
        (args.ksql, HttpService::Ksql),
        (args.connect, HttpService::Connect),
    ];
    flags.into_iter().filter_map(|(is_set, service)| is_set.then_some(service)).collect()
}

fn check_registry(args: &TestArgs, app: &AppEntry, scenario: Option<&Scenario>) -> Result<()> {
    let has_schema = app.schema.is_some() || app.key_schema.is_some();
    let has_registry =
        args.registry || has_schema || scenario.is_some_and(|it| !it.registry_ports().is_empty());

    // A script may have a variable of that name.
    let names_it = |text: &String| text.replace("${registry}", "").contains("{registry}");
    ensure!(
        has_registry || !app.command.iter().chain(app.env.values()).any(names_it),
        "the application is to be told {{registry}}, but there is none; add --registry, or [registry] to the scenario"
    );
    Ok(())
}

fn schema(file: &Path, message: Option<&str>) -> Result<UserSchema> {
    let text = input::any_text(file).with_context(|| format!("{} cannot be read", file.display()))?;
    read_schema(file, text, message).map_err(anyhow::Error::msg)
}

fn selection(args: &TestArgs, scenario: Option<&Scenario>) -> Result<Selection> {
    let seeds = args.seed_range();
    let more = Some(seeds.last - seeds.first).filter(|more| *more < SEEDS_MAX);
    let more =
        more.with_context(|| format!("--seeds: an application can be tried with at most {SEEDS_MAX} seeds"))?;

    let has_faults =
        scenario.is_some_and(|it| !it.faults.is_empty() || it.nemesis.is_some() || !it.admin.is_empty());
    ensure!(
        has_faults || args.caller == Caller::Test,
        "the scenario has no faults to run its [[app]] under; add some, or let `trial test` choose them"
    );
    ensure!(
        has_faults || more == 0,
        "--seeds repeats a scenario's own faults; name one that has some, or use --seed"
    );
    Ok(Selection { only: args.only.clone(), skip: args.skip.clone(), seed: seeds.first, seeds: more + 1 })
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
