//! The flags for known causes of violations, shared by `run`, `campaign` and `shrink`.

use anyhow::{Context, Result};
use clap::Args;
use trial_node::KnownBug;
use trial_scenarios::Scenario;

/// Flags that fix, add or accept a known cause.
#[derive(Debug, Args)]
pub struct CauseArgs {
    /// Fix these known faults of Apache Kafka (see `trial list --kafka-faults`), or `all` of them.
    #[arg(long, value_name = "FAULT,...", value_delimiter = ',')]
    pub mend: Vec<String>,
    /// Put back a fixed bug of Apache Kafka (see `trial list --bugs`). Needs a special build.
    #[arg(long, value_name = "NAME")]
    pub bug: Option<KnownBug>,
    /// Do not fail on violations with these causes: power-loss, unclean-election, kafka-faults, or the name of
    /// one such fault.
    #[arg(long, value_name = "CAUSE,...", value_delimiter = ',')]
    pub allow: Vec<String>,
}

impl CauseArgs {
    /// Adds the flags to what the scenario sets.
    pub fn apply(&self, scenario: &mut Scenario) -> Result<()> {
        for name in &self.allow {
            let causes = trial_scenarios::causes(name).map_err(anyhow::Error::msg).context("--allow")?;
            scenario.expect.allow.extend(causes);
        }
        for name in &self.mend {
            scenario.cluster.mend.extend(trial_scenarios::kafka_faults(name).context("--mend")?);
        }
        scenario.cluster.bug = self.bug.or(scenario.cluster.bug);
        Ok(())
    }
}
