//! The `[[app]]` table.

use serde::Deserialize;

use crate::Scenario;

/// A user's own application, which `trial test` starts.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AppEntry {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// The number of processes. Their hosts are `app-0`, `app-1`, and so on. Defaults to 1.
    #[serde(default = "one")]
    pub instances: u32,
}

fn one() -> u32 {
    1
}

/// Returns the name of the host of an application's instance.
pub fn app_host(instance: u32) -> String {
    format!("app-{instance}")
}

impl Scenario {
    /// The user's application, if the scenario has one.
    pub fn app(&self) -> Option<&AppEntry> {
        self.apps.first().map(toml::Spanned::get_ref)
    }

    /// Lists the hosts of that application.
    pub fn app_hosts(&self) -> impl Iterator<Item = String> + use<> {
        (0..self.app().map_or(0, |app| app.instances)).map(app_host)
    }
}
