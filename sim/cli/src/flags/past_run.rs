//! The flags that name the run which `why`, `inspect`, `debug` and `compare` look into.

use clap::Args;

use super::PastRunFlags;

/// Flags that name a run.
#[derive(Clone, Debug, Default, Args)]
pub struct PastRunArgs {
    /// A report folder, a scenario, or a session from `trial serve --record`. [default: the newest report in
    /// trial-report]
    pub run: Option<String>,
    /// The seed. [default: that of the report or session, or 1]
    #[arg(long, value_name = "N", value_parser = super::seed, allow_negative_numbers = true)]
    pub seed: Option<u64>,
    #[command(flatten)]
    pub options: PastRunFlags,
    /// The cluster to look into, if the scenario has several. [default: the first]
    #[arg(long, value_name = "NAME")]
    pub cluster: Option<String>,
}
