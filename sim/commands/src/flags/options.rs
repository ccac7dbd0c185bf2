//! Makes flags of the options that the runner declares, and says which commands take which.

use std::ops::Deref;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, Error, FromArgMatches};
use trial_runner::RunSpec;
use trial_runner::real::simulated_version;
use trial_runner::spec::options::*;

/// Declares groups of flags. Each dereferences to a spec that has the flags' values, and no scenario.
macro_rules! groups {
    ($($(#[$doc:meta])* $name:ident = $options:expr;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, Default)]
        pub struct $name(pub Box<RunSpec>);

        impl Deref for $name {
            type Target = RunSpec;

            fn deref(&self) -> &RunSpec {
                &self.0
            }
        }

        impl Args for $name {
            fn augment_args(command: Command) -> Command {
                command.args($options.iter().map(flag))
            }

            fn augment_args_for_update(command: Command) -> Command {
                Self::augment_args(command)
            }
        }

        impl FromArgMatches for $name {
            fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
                let mut group = Self::default();
                group.update_from_arg_matches(matches).map(|()| group)
            }

            fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
                read($options, matches, &mut self.0)
            }
        }
    )*};
}

groups! {
    /// For `run`.
    RunFlags = ALL;
    /// For `replay`.
    ReplayFlags = OF_REPLAY;
    /// For `compare`.
    EditFlags = EDITS;
    /// For `serve` and `test`, whose clients are real.
    SessionFlags = &[KAFKA, GROUP_PROTOCOL, TRANSACTION_VERSION, ALLOW, STRICT];
    /// For `campaign` and `shrink`.
    SearchFlags = &[KAFKA, GROUP_PROTOCOL, TRANSACTION_VERSION, FIX_BUGS, BUG, ALLOW, PROMISE, SURVIVE, FAIL_ON_KAFKA_BUGS, SET];
    /// For the results of a campaign or a merge.
    ResultFlags = &[STRICT];
    /// For a merge, which has no scenario of its own.
    MergeFlags = &[ALLOW];
    /// For `why`, `inspect` and `debug`.
    PastRunFlags = &[KAFKA, GROUP_PROTOCOL, TRANSACTION_VERSION, FIX_BUGS, NEMESIS, PROMISE, SURVIVE, FAIL_ON_KAFKA_BUGS, SET, WITHOUT_FAULT];
    /// For `upgrade`.
    UpgradeFlags = &[NEMESIS, GROUP_PROTOCOL, ALLOW, SET];
}

impl SessionFlags {
    /// Takes over another command's options for the test of an `[[app]]`, and refuses those that a test lacks.
    pub fn for_app(spec: &RunSpec) -> anyhow::Result<SessionFlags> {
        let own = SessionFlags::augment_args(Command::new(""));
        for option in spec.given_options() {
            let is_foreign = own.get_arguments().all(|flag| flag.get_id() != id(option));
            super::app::refuse_flags(&[(option.flag, is_foreign)])?;
        }
        Ok(SessionFlags(Box::new(spec.clone())))
    }
}

fn id(option: &RunOption) -> &'static str {
    option.flag.trim_start_matches('-')
}

fn flag(option: &RunOption) -> Arg {
    let flag = Arg::new(id(option)).long(id(option)).help(option.help);
    let set = option.set;
    let name = option.flag;
    let checked = move |text: &str| match set(&mut RunSpec::default(), beside_real(name, text)) {
        Ok(()) => Ok(text.to_owned()),
        // A flag's parser cannot see whether --real is given.
        Err(why) if name == KAFKA.flag => Err(format!("{why}; --real runs releases from 3.6 on")),
        Err(why) => Err(why),
    };

    match option.takes {
        Takes::Nothing => flag.action(ArgAction::SetTrue),
        Takes::One(name) => flag.value_name(name).value_parser(checked),
        Takes::OneOf(name, choices) => {
            let names = choices.iter().map(|&(name, help)| PossibleValue::new(name).help(help));
            flag.value_name(name).value_parser(PossibleValuesParser::new(names).map(|it| it.to_lowercase()))
        }
        Takes::Many(name) => flag.value_name(name).value_parser(checked).action(ArgAction::Append),
        Takes::List(name) | Takes::Numbers(name) => {
            flag.value_name(name).value_parser(checked).action(ArgAction::Append).value_delimiter(',')
        }
    }
}

/// With `--real`, `--kafka` also takes releases that the simulator lacks.
fn beside_real<'a>(flag: &str, value: &'a str) -> &'a str {
    simulated_version(value).filter(|_| flag == KAFKA.flag).map_or(value, |version| version.name())
}

fn read(options: &[RunOption], matches: &ArgMatches, spec: &mut RunSpec) -> Result<(), Error> {
    for option in options {
        let values = match option.takes {
            Takes::Nothing => vec![matches.get_flag(id(option)).to_string()],
            _ => matches.get_many::<String>(id(option)).unwrap_or_default().cloned().collect(),
        };
        for value in values {
            let is_real = matches!(matches.try_get_one("real"), Ok(Some(&true)));
            (option.set)(spec, if is_real { beside_real(option.flag, &value) } else { &value })
                .map_err(|why| Error::raw(ErrorKind::ValueValidation, format!("{}: {why}\n", option.flag)))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec_of(flags: &str) -> RunSpec {
        let command = RunFlags::augment_args(Command::new("run").no_binary_name(true));
        *RunFlags::from_arg_matches(&command.try_get_matches_from(flags.split(' ')).unwrap()).unwrap().0
    }

    fn flags_of(spec: &RunSpec) -> String {
        spec.flags(ALL, &Default::default()).join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn a_command_gives_back_the_flags_that_were_read() {
        let flags = "--kafka 4.4 --group-protocol mixed --transaction-version 2 --engine tcp --fix-bugs a --fix-bugs b \
                     --allow c --nemesis --set d=[1,2] --without-fault 3 --wire bytes --strict";
        assert_eq!(flags_of(&spec_of(flags)), flags);
        assert_eq!(spec_of("--engine world --wire typed"), RunSpec::default());
    }

    #[test]
    fn later_options_replace_single_values_and_extend_lists() {
        let mut spec = spec_of("--kafka 4.0 --nemesis --fix-bugs a,b");
        spec.add_options(&spec_of("--kafka 4.4 --fix-bugs c")).unwrap();
        assert_eq!(flags_of(&spec), "--kafka 4.4 --fix-bugs a --fix-bugs b --fix-bugs c --nemesis");
    }
}
