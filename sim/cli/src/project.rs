//! The flags that choose the part of a Compose project to start.

use std::path::PathBuf;

use clap::Args;
use trial_import::{ImportOptions, ServeOptions};

/// The flags that `serve`, `test` and `compose` share.
#[derive(Clone, Debug, Default, Args)]
pub struct ProjectArgs {
    /// The profiles to switch on in a Compose file; * stands for all. [default: COMPOSE_PROFILES]
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', requires = "scenario")]
    pub profile: Vec<String>,
    /// The cluster to take if a Compose file has several. [default: the first]
    #[arg(long, value_name = "SERVICE", requires = "scenario")]
    pub cluster: Option<String>,
    /// Take a Compose file's variables from this file instead of .env; can be repeated. [default: COMPOSE_ENV_FILES]
    #[arg(long, value_name = "FILE", requires = "scenario")]
    pub env_file: Vec<PathBuf>,
}

impl ProjectArgs {
    /// Says how to read the project.
    pub fn options(&self, serve: Option<ServeOptions>) -> ImportOptions {
        ImportOptions {
            serve,
            profiles: self.profile.clone(),
            cluster: self.cluster.clone(),
            env_files: self.env_file.clone(),
            ..ImportOptions::default()
        }
    }
}
