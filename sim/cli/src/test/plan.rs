//! Reads the scenario of a test, and hands it to the planner with the flags.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use trial_app_test::{Keeper, Schedule, Selection, Subject, TestPlan};
use trial_campaign::campaign::with_random_faults;
use trial_campaign::command::absolute;
use trial_commands::flags::app::{SEPARATOR_ADVICE, SETTINGS_FILE};
use trial_commands::input::{self, Named};
use trial_commands::out::complain;
use trial_commands::version::BUILD;
use trial_import::ServeOptions;
use trial_runner::ReadScenario;
use trial_scenarios::ports::PortPlan;
use trial_scenarios::{AppEntry, Scenario};
use trial_schema_registry::RegistryVersion;

use super::{Caller, TestArgs};
use crate::served::{self, ServedText};

/// The most seeds, since every try is kept for the report.
const SEEDS_MAX: u64 = 10_000;

/// The programs whose connections cannot be led to a try's own ports.
const UNROUTED: &str =
    if cfg!(target_os = "linux") { "a Go program or static binary" } else { "the application" };

/// Reads the scenario, if there is one, and applies the flags.
pub fn subject(args: &TestArgs) -> Result<Subject> {
    let (scenario, mut app, ports) = match &args.scenario {
        Some(named) => {
            read_scenario(args, named).map(|(scenario, written, ports)| (Some(scenario), written, ports))?
        }
        None => (bare_variant(args)?, AppEntry::default(), PortPlan::default()),
    };

    let home = args.scenario.as_ref().filter(|_| !app.command.is_empty()).and_then(folder_of);
    for file in app.paths_mut() {
        *file = home.clone().unwrap_or_default().join(&file);
    }
    if let Some(terms) = scenario.as_ref().and_then(|it| it.promise).filter(|_| app.promise.is_none()) {
        app.promise = terms.delivery;
        app.ordered |= terms.ordered;
    }
    if let Some(terms) = scenario.as_ref().and_then(|it| it.promise) {
        app.max_stall = app.max_stall.or(terms.recovery_max);
    }
    args.amend(&mut app);
    for name in &args.options.changes.allow {
        app.allow.push(AppEntry::allowed_kind(name).map_err(|why| anyhow!("--allow: {why}"))?);
    }
    args.check_aims(&app)?;
    check_command(args, &app)?;

    // A command that the user has just typed means the files that the shell would.
    let is_from_file = args.command.is_empty();
    let folder = home.as_deref().filter(|_| is_from_file).map(absolute);
    let subject = Subject { app, scenario, ports, services: services(args), folder, is_from_file };
    subject.check()?;
    Ok(subject)
}

/// Reads the input and describes the test, which so far keeps no recordings.
pub fn plan(subject: &Subject, args: &TestArgs, keeper: Keeper) -> Result<TestPlan> {
    let selection = selection(args, subject)?;
    let read = |file: &Path| input::files::any_text(file).map_err(|error| format!("{error:#}"));
    let mut plan =
        subject.plan(selection, keeper, BUILD.clone(), &read, &|note| complain!("note: {note}"))?;

    // The scheduler has a clock of its own, which no speed limits.
    if args.no_scheduler || subject.app.speed.is_some() {
        plan.schedule = Schedule::Off;
    }
    Ok(plan)
}

/// Returns the scenario, its application as it was written, and the ports of a Compose project.
fn read_scenario(args: &TestArgs, named: &Named) -> Result<(Scenario, AppEntry, PortPlan)> {
    let written = RefCell::new(AppEntry::default());
    let amend = |app: &mut AppEntry| {
        written.replace(app.clone());
        args.amend(app);
    };
    let mut plan = PortPlan::default();
    // Real brokers get neither services nor logins.
    let options = args.project.options((!args.real.is_wanted).then(ServeOptions::default));
    let read = served::served_text(named, options).and_then(|ServedText { file, text, ports }| {
        if ports.is_some() {
complain!("note: {UNROUTED} must read KAFKA_BOOTSTRAP_SERVERS: at the file's ports, it would reach your real containers");
}
plan = ports.unwrap_or_default();
        let read = |text: &str| Ok(Scenario::to_test(args.options.changes.kafka, &file, text, &amend)?);
        let scenario = served::with_registry_version(args.registry_version.as_ref(), &text, &read)?;
        input::print_notes(&file, &scenario);
        Ok(served::fit_share_state(&file, &scenario)?.unwrap_or(scenario))
    });

    let may_be_program =
        args.command.is_empty() && args.caller == Caller::Test && !named.as_str().ends_with(".toml");
    let mut scenario = match read {
        Err(_) if may_be_program && named.is_file() && !is_toml(named) => {
            bail!("{named} is not a scenario; {SEPARATOR_ADVICE}")
        }
        Err(error) if may_be_program && !named.is_file() => {
            bail!("{error:#}\n       {SEPARATOR_ADVICE}")
        }
        read => read?.choose(args.options.variant)?,
    };

    let written = written.into_inner();
    if args.caller == Caller::Campaign && scenario.nemesis.is_none() && !written.command.is_empty() {
        scenario = under_random_faults(named, scenario)?;
    }
    Ok((scenario, written, plan))
}

fn is_toml(named: &Named) -> bool {
    named.text().is_ok_and(|text| text.parse::<toml::Table>().is_ok_and(|file| !file.is_empty()))
}

fn under_random_faults(named: &Named, scenario: Scenario) -> Result<Scenario> {
    let variant = scenario.variant();
    let (text, dropped) = with_random_faults(scenario, variant);
    if !dropped.is_empty() {
        complain!(
            "note: {named}: random faults replace {}; add a [nemesis] table to keep that",
            dropped.join(", ")
        );
    }
    Ok(Scenario::to_serve(named.as_str(), &text)?)
}

/// Returns the default cluster in the variant and versions that the flags ask for, if they ask for one.
fn bare_variant(args: &TestArgs) -> Result<Option<Scenario>> {
    ensure!(
        args.options.variant.group_protocol.is_none(),
        "--group-protocol picks a variant of a scenario; an application chooses its own with group.protocol"
    );
    let text = match args.options.variant.transaction_version {
        Some(version) => {
            format!("{}\n[variants]\ntransaction_version = [{version}]\n", trial_scenarios::BARE)
        }
        None if args.options.changes.kafka.is_some() || args.registry_version.is_some() => {
            trial_app_test::DEFAULT_CLUSTER.to_owned()
        }
        None => return Ok(None),
    };

    let read = |text: &str| Ok(Scenario::to_serve_as(args.options.changes.kafka, "serve.toml", text)?);
    let scenario = served::with_registry_version(args.registry_version.as_ref(), &text, &read)?;
    if let Some(note) = args.registry_version.as_ref().and_then(RegistryVersion::note) {
        complain!("note: {note}");
    }
    Ok(Some(scenario.choose(args.options.variant)?))
}

/// Returns the folder of a scenario's file, unless it is the current one or the scenario was piped in.
pub fn folder_of(named: &Named) -> Option<PathBuf> {
    let file = named.path();
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty())?;
    input::files::piped(file).is_none().then(|| folder.to_owned())
}

fn check_command(args: &TestArgs, app: &AppEntry) -> Result<()> {
    match (app.command.first(), &args.scenario) {
        (Some(program), _) => ensure!(!program.trim().is_empty(), "the command is empty; {SEPARATOR_ADVICE}"),
        (None, None) => {
            bail!("there is nothing to test, and no {SETTINGS_FILE} in this folder; {SEPARATOR_ADVICE}")
        }
        (None, Some(named)) if args.caller == Caller::Test => {
            bail!("{named} has no [[app]]; {SEPARATOR_ADVICE}")
        }
        (None, Some(named)) => bail!("{named} has no [[app]]; remove --allow-apps"),
    }
    Ok(())
}

fn services(args: &TestArgs) -> Vec<&'static str> {
    let flags =
        [(args.registry, "registry"), (args.rest, "rest"), (args.ksql, "ksql"), (args.connect, "connect")];
    flags.into_iter().filter_map(|(is_set, service)| is_set.then_some(service)).collect()
}

fn selection(args: &TestArgs, Subject { app, scenario, .. }: &Subject) -> Result<Selection> {
    let seeds = args.seed_range();
    let more = Some(seeds.last - seeds.first).filter(|more| *more < SEEDS_MAX);
    let more =
        more.with_context(|| format!("--seeds: an application can be tried with at most {SEEDS_MAX} seeds"))?;

    let has_faults = scenario
        .as_ref()
        .is_some_and(|it| !it.faults.is_empty() || it.nemesis.is_some() || !it.admin.is_empty());
    ensure!(
        has_faults || args.caller == Caller::Test,
        "the scenario has no faults to run its [[app]] under; add some, or let `trial test` choose them"
    );
    ensure!(
        has_faults || more == 0,
        "--seeds repeats a scenario's own faults; name one that has some, or use --seed"
    );
    Ok(Selection {
        only: app.only.clone(),
        skip: app.skip.clone(),
        fails_fast: app.fail_fast,
        search_for: app.search_for,
        seed: seeds.first,
        seeds: more + 1,
        orders: args.orders.map_or(1..=1, |orders| orders.first..=orders.last),
    })
}
