//! The flags that edit a scenario.

use clap::Args;
use trial_runner::spec::Changes;
use trial_scenarios::Setting;

/// Flags that change one thing about a run.
#[derive(Clone, Debug, Default, Args)]
pub struct ChangeArgs {
    /// Change a Kafka config (acks=1) or a field of the scenario (cluster.nodes=5). Can be repeated.
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<Setting>,
    /// Leave out the fault with this number, counted from 1. Can be repeated.
    #[arg(long, value_name = "N", value_delimiter = ',')]
    pub without_fault: Vec<usize>,
}

impl ChangeArgs {
    /// Returns true if nothing is changed.
    pub fn is_empty(&self) -> bool {
        self.set.is_empty() && self.without_fault.is_empty()
    }

    /// Returns `others` with these flags added.
    pub fn added_to(&self, others: Changes) -> Changes {
        Changes { set: self.set.clone(), without_faults: self.without_fault.clone(), ..others }
    }
}
