//! `trial manual`: generates man pages, shell completions and the reference tables in `docs/`.

use std::path::PathBuf;

use anyhow::Result;
use clap::{Arg, Command, CommandFactory, Subcommand};
use clap_complete::Shell;
use trial_commands::args::Arguments;
use trial_commands::input;
use trial_commands::out::say;
use trial_commands::schema::Schema;
use trial_faults::{AIMED_APIS, FaultKind, Point, error_name, possible_errors};
use trial_metadata::config::{ConfigDef, ConfigLink, TOPIC_CONFIGS, broker_configs};
use trial_monitoring::prometheus::Metric;
use trial_runner::built_in;
use trial_scenarios::catalog;
use trial_user_files::OutputFolder;

#[derive(Debug, Subcommand)]
pub enum Manual {
    /// Write man pages into a folder.
    Pages { folder: PathBuf },
    /// Print the completion script for a shell.
    Completions { shell: Shell },
    /// Print the JSON Schema of a file that Trial reads, or of a JSON output.
    Schema { name: Schema },
    /// Print all flags as Markdown.
    Flags,
    /// Print all faults as Markdown.
    Faults,
    /// Print the errors that `answer_error` accepts as Markdown.
    AnswerErrors,
    /// Print all checkers as Markdown.
    Checkers,
    /// Print the built-in scenarios as Markdown.
    Catalog,
    /// Print the exported metrics as Markdown.
    Metrics,
    /// Print the broker configs as Markdown.
    BrokerConfigs,
    /// Print the topic configs as Markdown.
    TopicConfigs,
}

pub fn manual(part: &Manual) -> Result<bool> {
    let mut command = Arguments::command().disable_help_subcommand(true);

    match part {
        Manual::Pages { folder } => {
            command.build();
            let pages = man_pages(&command)?;
            let out = OutputFolder::at(folder);
            out.check(&Vec::from_iter(pages.iter().map(|(name, _)| name.as_str())))?;
            out.put_all(&pages)?;
        }
        Manual::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut command, "trial", &mut script);
            say!("{}", String::from_utf8(script)?);
        }
        Manual::Schema { name } => say!("{}", name.text().trim_end()),
        Manual::Metrics => {
            say!("| metric | meaning |\n|---|---|");
            for metric in Metric::ALL {
                say!("| `{}` | {} |", metric.name(), metric.help());
            }
        }
        Manual::Flags => {
            command.build();
            flags(&command);
        }
        Manual::Faults => {
            header(&["fault", "effect"]);
            for kind in FaultKind::ALL {
                row(&[&format!("`{} = {}`", kind.name(), kind.example()), kind.about()]);
            }
        }
        Manual::AnswerErrors => {
            header(&["request", "before", "after"]);
            for api in AIMED_APIS {
                let names = |point| {
                    let errors = possible_errors(point, api).into_iter();
                    Vec::from_iter(errors.map(|error| format!("`{}`", error_name(error)))).join(", ")
                };
                row(&[&format!("{api:?}"), &names(Point::Before), &names(Point::After)]);
            }
        }
        Manual::Checkers => {
            header(&["checker", "property", "source"]);
            for property in built_in::services().properties() {
                row(&[&format!("`{}`", property.name()), property.about, property.source]);
            }
        }
        Manual::Catalog => {
            header(&["scenario", "variants", "description"]);
            for (name, _) in catalog::FILES {
                let scenario = input::scenario(&input::Named::new(name), None)?;
                row(&[&format!("`{name}`"), &scenario.variants.all().len().to_string(), &scenario.about]);
            }
        }
        Manual::BrokerConfigs => configs(broker_configs(), "dynamic"),
        Manual::TopicConfigs => configs(TOPIC_CONFIGS, "broker default"),
    }
    Ok(true)
}

/// Returns the names and texts of the pages for a command and its subcommands.
fn man_pages(command: &Command) -> Result<Vec<(String, String)>> {
    let page = clap_mangen::Man::new(command.clone());
    let mut text = Vec::new();
    page.render(&mut text)?;

    let mut pages = vec![(page.get_filename(), String::from_utf8(text)?)];
    for inner in command.get_subcommands().filter(|it| !it.is_hide_set()) {
        pages.extend(man_pages(inner)?);
    }
    Ok(pages)
}

fn flags(command: &Command) {
    if !command.is_subcommand_required_set() {
        own_flags(command);
    }
    command
        .get_subcommands()
        .filter(|command| command.get_name() != "manual" && !command.is_hide_set())
        .for_each(flags);
}

fn own_flags(command: &Command) {
    let about = command.get_about().cloned().unwrap_or_default();
    say!("\n## {}\n\n{about}.\n", command.get_bin_name().unwrap_or_default());
    header(&["argument", "meaning"]);
    for argument in
        command.get_arguments().filter(|argument| !argument.is_hide_set() && argument.get_id() != "help")
    {
        row(&[&format!("`{argument}`"), &meaning(argument)]);
    }
}

fn meaning(argument: &Arg) -> String {
    let help = argument.get_long_help().or(argument.get_help()).cloned().unwrap_or_default().to_string();
    let mut text = format!("{}.", help.trim_end_matches('.'));
    if argument.get_action().takes_values() {
        let values: Vec<String> =
            argument.get_possible_values().iter().map(|value| format!("`{}`", value.get_name())).collect();
        if !values.is_empty() {
            text += &format!(" One of {}.", values.join(", "));
        }
        text.extend(
            argument.get_default_values().first().map(|value| format!(" Default: `{}`.", value.display())),
        );
    }
    text
}

fn configs(table: &[ConfigDef], link: &str) {
    header(&["config", "default", "values", link, "meaning"]);
    for def in table {
        let link = match def.link {
            ConfigLink::Broker(name) => name,
            ConfigLink::Dynamic => "yes",
            ConfigLink::ReadOnly | ConfigLink::TopicOnly => "",
        };
        row(&[&format!("`{}`", def.name), def.default, &def.kind.to_string(), link, def.doc]);
    }
}

fn header(cells: &[&str]) {
    row(cells);
    say!("|{}", "---|".repeat(cells.len()));
}

fn row(cells: &[&str]) {
    let cells: Vec<String> = cells.iter().map(|cell| cell.replace('|', "\\|").replace('\n', " ")).collect();
    say!("| {} |", cells.join(" | "));
}
