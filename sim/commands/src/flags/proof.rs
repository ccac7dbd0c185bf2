//! The flags that limit the proof of causes.

use std::num::NonZeroUsize;

use clap::Args;

/// Flags that say how often a run may be repeated, and on how many cores.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct ProofArgs {
    /// Repeat the run at most this many times to prove causes and try fixes. [default: 400, or fewer for a large run]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(..=100_000))]
    pub reruns: Option<u32>,
    /// Do not repeat the run. Causes are then guesses, and no fix is tried.
    #[arg(long, conflicts_with = "reruns")]
    pub no_reruns: bool,
    /// The number of runs at once. [default: the number of cores; 1 for a range of long or real-time runs]
    #[arg(short, long, value_name = "N", value_parser = super::jobs)]
    pub jobs: Option<NonZeroUsize>,
}
