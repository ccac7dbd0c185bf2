//! Arranges the help: the commands in groups, only the main flags in `-h`, and examples that fit the screen.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};
use clap::{Arg, Command};
use trial_reports::layout::wrap;
use trial_text::nearest;

/// clap wraps its help at this column, or at the edge of a narrower terminal.
const WIDTH_MAX: usize = 100;
/// With less room beside its command, an example's description goes below it.
const DESCRIPTION_MIN: usize = 20;

/// Commands, and the words that people guess for them.
const GUESSES: [(&str, &str); 10] = [
    ("bench", "load benchmark perf stress produce consume"),
    ("campaign", "chaos fuzz search"),
    ("check", "validate lint"),
    ("compare", "diff"),
    ("init", "new create"),
    ("list", "ls scenarios catalog"),
    ("run", "sim simulate"),
    ("serve", "start up broker cluster"),
    ("size", "sizing plan capacity cost"),
    ("why", "explain diagnose"),
];

/// A command, and the flags that its `-h` shows. A command without any shows all.
pub type Listed = (&'static str, &'static str);

/// The commands, by the jobs that the README lists.
const GROUPS: [(&str, &[Listed]); 7] = [
    (
        "Replay a failure",
        &[
            ("why", "seed set violation record lost duplicated slow outage"),
            ("run", "seed seeds promise set nemesis kafka allow report junit json real"),
            ("list", ""),
            ("import", "bootstrap command-config output fail topic"),
            ("inspect", "seed at partition all json"),
            ("debug", "seed at"),
            ("shrink", "seed nemesis violation report"),
            ("confirm", "seed kafka tries no-fix report json"),
        ],
    ),
    (
        "Assert exactly-once in CI",
        &[
            ("campaign", "promise survive seeds for time-limit set fresh report junit allow on"),
            ("init", ""),
            ("check", ""),
            ("upgrade", ""),
        ],
    ),
    (
        "Test your service",
        &[("test", "in http out result promise instances input schema id list strict junit real")],
    ),
    (
        "Run a benchmark",
        &[
            (
                "bench",
                "rate size codec acks payload duration p99 sweep codecs bootstrap command-config serve brokers machine parts",
            ),
            ("compare", ""),
            ("calibrate", "bootstrap command-config machine dry-run output"),
        ],
    ),
    (
        "Size a cluster",
        &[(
            "size",
            "rate average size retention groups p99 survive budget brokers machine provider bootstrap",
        )],
    ),
    (
        "Get a Kafka for your tests",
        &[
            ("serve", "brokers topic port set listen all control record data-dir kafka exit-when-idle"),
            ("compose", ""),
            ("replay", ""),
            ("sql", "execute file format bootstrap command-config test"),
        ],
    ),
    ("Other commands", &[("log", ""), ("verify", ""), ("manual", "")]),
];

/// Lists the commands of `trial` in their groups. clap has only one heading for all.
pub fn grouped(trial: Command) -> Command {
    let header = trial.get_styles().get_header();
    let literal = trial.get_styles().get_literal();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();

    for (heading, commands) in GROUPS {
        template += &format!("\n{header}{heading}:{header:#}\n");
        for (name, _) in commands {
            let about = trial.find_subcommand(name).and_then(Command::get_about).cloned().unwrap_or_default();
            template += &format!("  {literal}{name:<9}{literal:#}  {about}\n");
        }
    }

    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    trial.help_template(template)
}

/// Shows only the main flags of each command, in the order in which they are listed.
pub fn brief(mut trial: Command) -> Command {
    for (name, main) in listed().filter(|(_, main)| !main.is_empty()) {
        let shorten = |flag: Arg| {
            let Some(long) = flag.get_long() else { return flag };
            match main.split(' ').position(|name| name == long) {
                // Under a heading, a main flag would follow those that every command has.
                Some(place) => flag.help_heading(None).display_order(place),
                None => flag.hide(true),
            }
        };
        trial = trial.mut_subcommand(name, |command| {
            let examples = command.get_after_help().cloned().unwrap_or_default();
            let more = format!("These are the main flags. `trial {name} --help` shows all.");
            command.mut_args(shorten).after_help(format!("{more}\n\n{examples}"))
        });
    }
    trial
}

/// Lists all commands but the hidden ones.
pub fn listed() -> impl Iterator<Item = Listed> {
    GROUPS.into_iter().flat_map(|(_, commands)| commands).copied()
}

/// Replaces clap's suggestions for an unknown command, which include the hidden ones.
pub fn with_suggestion(mut error: clap::Error) -> clap::Error {
    let Some(ContextValue::String(word)) = error.get(ContextKind::InvalidSubcommand) else { return error };
    match meant_command(&word.to_lowercase()) {
        Some(name) => error.insert(ContextKind::SuggestedSubcommand, ContextValue::String(name.to_owned())),
        None => error.remove(ContextKind::SuggestedSubcommand),
    };
    error
}

fn meant_command(word: &str) -> Option<&'static str> {
    if let Some((name, _)) = GUESSES.iter().find(|(_, guesses)| guesses.split(' ').any(|guess| guess == word))
    {
        return Some(name);
    }
    if word.ends_with(".toml") || trial_scenarios::catalog::FILES.iter().any(|(name, _)| *name == word) {
        return Some("run");
    }
    let names = || listed().map(|(name, _)| name);
    names().find(|name| name.starts_with(word) || word.starts_with(name)).or_else(|| nearest(word, names()))
}

/// Returns the column at which clap wraps.
pub fn width() -> usize {
    let terminal = rustix::termios::tcgetwinsize(std::io::stdout()).map(|size| usize::from(size.ws_col));
    terminal.ok().filter(|columns| *columns > 0).map_or(WIDTH_MAX, |columns| columns.min(WIDTH_MAX))
}

/// Wraps the descriptions of all examples within their column. clap would continue them below the commands.
/// That would take a tenth of a start, so it leaves out the commands that are not among the `words`.
pub fn with_fitted_examples(mut command: Command, width: usize, words: &[OsString]) -> Command {
    if let Some(help) = command.get_after_help().map(ToString::to_string) {
        command = command.after_help(Vec::from_iter(help.lines().map(|line| fitted(line, width))).join("\n"));
    }
    command.mut_subcommands(|inner| {
        let is_named = words.iter().any(|word| word == inner.get_name());
        if is_named { with_fitted_examples(inner, width, words) } else { inner }
    })
}

/// Fits a line of the form `  COMMAND  DESCRIPTION`, and leaves any other alone.
fn fitted(line: &str, width: usize) -> String {
    let parts = line.strip_prefix("  ").and_then(|example| example.rsplit_once("  "));
    let Some((example, description)) = parts.filter(|_| line.len() > width) else { return line.to_owned() };

    let column = line.len() - description.len();
    let (start, column) = match width.checked_sub(DESCRIPTION_MIN) {
        Some(column_max) if column > column_max => {
            (format!("  {}\n{:column_max$}", example.trim_end(), ""), column_max)
        }
        _ => (line[..column].to_owned(), column),
    };
    start + &wrap(description, width.saturating_sub(column)).join(&format!("\n{:column$}", ""))
}
