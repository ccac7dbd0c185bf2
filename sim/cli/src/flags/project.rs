//! The flags that choose the part of a Compose project to start.

use clap::Args;
use trial_import::{ImportOptions, ServeOptions};

/// The flags that `serve` and `test` share.
#[derive(Clone, Debug, Default, Args)]
pub struct ProjectArgs {
    /// The profiles to switch on in a Compose file; * stands for all. [default: COMPOSE_PROFILES]
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', requires = "scenario")]
    pub profile: Vec<String>,
    /// The cluster to take if a Compose file has several. [default: the first]
    #[arg(long, value_name = "SERVICE", requires = "scenario")]
    pub cluster: Option<String>,
}

impl ProjectArgs {
    /// Says how to read the project.
    pub fn options(&self, serve: Option<ServeOptions>) -> ImportOptions {
        ImportOptions {
            serve,
            profiles: self.profile.clone(),
            cluster: self.cluster.clone(),
            ..ImportOptions::default()
        }
    }
}
