//! The command line of `trial test`, as far as other commands must know it.

use anyhow::{Result, bail};

/// The advice for a command line in which the application's command may stand among Trial's arguments.
pub const SEPARATOR_ADVICE: &str = "the application's command goes last, after `--`, as in: trial test --in in --out out -- python pipeline.py";

/// The scenario that holds a project's settings. It is read if neither a scenario nor a command is given.
pub const SETTINGS_FILE: &str = "trial.toml";

/// Refuses the first of another command's flags that is given.
pub fn refuse_flags(flags: &[(&str, bool)]) -> Result<()> {
    match flags.iter().find(|(_, is_given)| *is_given) {
        Some((flag, _)) => bail!("{flag} cannot be used with a scenario that has an [[app]]; leave it out"),
        None => Ok(()),
    }
}
