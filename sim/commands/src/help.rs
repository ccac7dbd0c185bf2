//! Arranges the help: the commands in groups, and only the main flags in `-h`.

use clap::{Arg, Command};

/// A command, and the flags that its `-h` shows. A command without any shows all.
pub type Listed = (&'static str, &'static str);

/// The commands, by what people want from them.
const GROUPS: [(&str, &[Listed]); 6] = [
    ("Write a file", &[("init", ""), ("check", "")]),
    (
        "Test your application",
        &[
            ("test", "in http out result promise instances input schema id list strict junit real"),
            ("serve", "listen all control record data-dir kafka exit-when-idle"),
            ("compose", ""),
            ("replay", ""),
            ("sql", "execute file format bootstrap command-config test"),
        ],
    ),
    (
        "Rehearse failures of a cluster",
        &[
            ("run", "seed seeds promise set nemesis kafka strict report junit json real"),
            ("list", ""),
            ("import", "bootstrap command-config output fail topic"),
            ("campaign", "promise survive seeds for time-limit set fresh report junit strict on"),
            ("upgrade", ""),
        ],
    ),
    (
        "Understand a failure",
        &[
            ("why", "seed set violation record lost duplicated slow outage"),
            ("inspect", "seed at partition all json"),
            ("debug", "seed at"),
            ("confirm", "seed kafka tries no-fix report json"),
            ("shrink", "seed nemesis violation report"),
        ],
    ),
    (
        "Size and measure a cluster",
        &[
            (
                "size",
                "rate average size retention groups p99 survive budget brokers machine provider bootstrap",
            ),
            (
                "bench",
                "bootstrap command-config brokers machine rate size payload acks codec p99 duration on parts",
            ),
            ("calibrate", "bootstrap command-config machine dry-run output"),
            ("compare", ""),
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

/// Hides all but the main flags of each command.
pub fn brief(mut trial: Command) -> Command {
    for (name, main) in listed().filter(|(_, main)| !main.is_empty()) {
        let shorten = |flag: Arg| {
            let is_minor = flag.get_long().is_some_and(|long| main.split(' ').all(|it| it != long));
            flag.hide(is_minor)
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
