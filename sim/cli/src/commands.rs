//! The commands that only the whole binary has, and its parts of those that the core has too.

use clap::{Args, FromArgMatches, Subcommand};
use trial_commands::args::{EXTRA_COMMANDS, ExtraCommand};
use trial_commands::{campaign, check, flags, input, verify};

use crate::{
    bench, calibrate, causes, compose, confirm, import, importer, kubernetes, log, manual, real, replay, run,
    serve, size, sql, test, upgrade,
};

/// Describes a command by its name, the type of its flags, and the function that runs it.
macro_rules! command {
    ($name:literal, subcommands $flags:ty, $run:expr) => {
        command!($name, $flags, $run, |command| {
            <$flags>::augment_subcommands(command).subcommand_required(true).arg_required_else_help(true)
        })
    };
    ($name:literal, $flags:ty, $run:expr) => {
        command!($name, $flags, $run, <$flags>::augment_args)
    };
    ($name:literal, $flags:ty, $run:expr, $augment:expr) => {
        ExtraCommand {
            name: $name,
            augment: $augment,
            read: |matches| {
                let flags = <$flags>::from_arg_matches(matches)?;
                let run: fn($flags) -> anyhow::Result<_> = $run;
                Ok(Box::new(move || run(flags).map(Into::into)))
            },
        }
    };
}

const COMMANDS: &[ExtraCommand] = &[
    command!("test", test::TestArgs, test::test),
    command!("upgrade", upgrade::UpgradeArgs, |args| upgrade::upgrade(&args)),
    command!("confirm", confirm::ConfirmArgs, confirm::confirm),
    command!("pod", kubernetes::pod::PodArgs, |args| kubernetes::pod::pod(&args)),
    command!("size", size::Size, |args| size::size(&args)),
    command!("calibrate", calibrate::Calibrate, |args| calibrate::calibrate(&args)),
    command!("import", import::ImportArgs, |args| import::import(&args)),
    command!("serve", serve::ServeArgs, |args| serve::serve(&args)),
    command!("compose", compose::ComposeArgs, |args| compose::compose(&args)),
    command!("relay", compose::relay::RelayArgs, |args| compose::relay::relay(&args)),
    command!("sql", sql::Sql, |args| sql::sql(&args)),
    command!("replay", replay::ReplayArgs, |args| replay::replay(&args)),
    command!("log", subcommands log::LogCommand, |log::LogCommand::Dump(args)| log::dump(&args)),
    command!("manual", subcommands manual::Manual, |part| manual::manual(&part)),
];

/// Fills every slot of the core.
pub fn install() {
    trial_parts::install();
    EXTRA_COMMANDS.fill(COMMANDS);

    input::IMPORTER.fill(importer::scenario_of);
    trial_commands::campaign::files::IMPORT.fill(importer::design_of);
    trial_commands::why::evidence::SEARCH.fill(causes::search);
    input::session::SESSIONS.fill(serve::sessions::SESSIONS);
    flags::brokers::KAFKA_BUILDS.fill(real::KAFKA_BUILDS);

    trial_commands::run::parts::REAL_BROKERS.fill(run::real::execute);
    trial_commands::run::parts::REMOTE_CLUSTER.fill(run::guest::REMOTE_RUN);
    trial_commands::run::parts::METRICS_FILE.fill(run::metrics::export);
    trial_commands::run::parts::APP_TEST.fill(test::test_for_run);
    trial_commands::bench::parts::REAL_TARGETS.fill(bench::REAL_TARGETS);
    trial_commands::bench::parts::PODS.fill(kubernetes::bench::PODS);
    campaign::parts::APP_TEST.fill(test::test_for_campaign);
    campaign::parts::PODS.fill(kubernetes::campaign::PODS);
    check::APP_CHECK.fill(test::check_settings);
    verify::TRAILS.fill(real::TRAILS);
}

#[cfg(test)]
mod tests {
    use clap::{Arg, Command, CommandFactory};
    use trial_sorted::SortedSet;

    use super::*;
    use trial_commands::args::{ABSENT, Arguments};
    use trial_commands::help::{brief, listed};

    #[test]
    fn arguments_are_consistent() {
        install();
        Arguments::command().debug_assert();
    }

    #[test]
    fn every_extra_command_has_its_flags() {
        install();
        let trial = Arguments::command();
        let is_absent = |command: &&Command| command.get_arguments().any(|flag| flag.get_id() == ABSENT);

        assert_eq!(trial.get_subcommands().find(is_absent).map(Command::get_name), None);
        assert!(COMMANDS.iter().all(|command| trial.find_subcommand(command.name).is_some()));
    }

    #[test]
    fn every_command_is_in_a_group() {
        install();
        let trial = Arguments::command();
        let visible = trial.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name);
        assert_eq!(SortedSet::from_iter(visible), SortedSet::from_iter(listed().map(|(name, _)| name)));
    }

    #[test]
    fn brief_help_has_exactly_the_main_flags() {
        install();
        let trial = brief(Arguments::command());
        for (name, main) in listed().filter(|(_, main)| !main.is_empty()) {
            let shown = trial.find_subcommand(name).unwrap().get_arguments().filter(|it| !it.is_hide_set());
            assert_eq!(
                SortedSet::from_iter(shown.filter_map(Arg::get_long)),
                SortedSet::from_iter(main.split(' '))
            );
        }
    }
}
