//! The way to a cluster, and admin requests that survive its failures.

use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use trial_node::{Endpoint, Node};
use trial_sockets::engine::Driver;
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;
use trial_world::WorldConfig;

use crate::admin::ClusterAdmin;
use crate::error::ClusterError;
use crate::fabric::Remote;
use crate::registry::RemoteRegistry;
use crate::security::Security;

/// The delay between retries.
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// A cluster's bootstrap servers and the settings that its clients need.
#[derive(Clone, Debug)]
pub struct ClusterAddress {
    /// The bootstrap servers. Must not be empty.
    pub bootstrap: Vec<Endpoint>,
    /// TLS and SASL settings.
    pub security: Security,
    /// Further producer and consumer configs.
    pub client_configs: SortedMap<String, String>,
    /// The properties file that holds these settings, quoted for a shell.
    pub command_config: Option<String>,
    /// Its schema registry, if the command uses one.
    pub registry: Option<RemoteRegistry>,
}

impl ClusterAddress {
    /// Formats the bootstrap servers as a value of `bootstrap.servers`.
    pub fn servers(&self) -> String {
        let written = |at: &Endpoint| match at.host.as_str() {
            ipv6 if ipv6.contains(':') => format!("[{ipv6}]:{}", at.port),
            host => format!("{host}:{}", at.port),
        };
        self.bootstrap.iter().map(written).collect::<Vec<_>>().join(",")
    }

    /// Lists the endpoints at which nodes find the schema registry. It is empty if there is none.
    pub fn registry_ports(&self) -> Vec<Endpoint> {
        self.registry.iter().map(|_| RemoteRegistry::stand_in()).collect()
    }

    /// Creates an engine without hosts, whose clients talk to the cluster. Its clocks start at the present time.
    ///
    /// # Errors
    /// [`ClusterError::Io`] if the system has no sockets to give, or a clock that cannot be right.
    #[allow(clippy::disallowed_methods, reason = "the cluster and the clock are real")]
    pub fn engine<N: Node>(&self, seed: u64) -> Result<(Driver<N, Remote>, WorldConfig), ClusterError> {
        let fabric = Remote::new(&self.security)
            .map_err(|error| ClusterError::Io(format!("cannot set up sockets: {error}")))?
            .with_registry(self.registry.clone());
        let wall_start_ms = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .ok()
            .and_then(|since| since.as_millis().try_into().ok())
            .ok_or_else(|| ClusterError::Io("the system clock is out of range".to_owned()))?;

        let config = WorldConfig { wall_start_ms, ..WorldConfig::new(seed) };
        Ok((Driver::new(&config, fabric), config))
    }

    /// Runs `ask` on a new connection, and again after each transient error until `timeout` expires.
    ///
    /// # Errors
    /// The last [`ClusterError`].
    #[allow(clippy::disallowed_methods, reason = "the cluster and the clock are real")]
    pub fn ask<T>(
        &self,
        timeout: Duration,
        mut ask: impl FnMut(&mut ClusterAdmin) -> Result<T, ClusterError>,
    ) -> Result<T, ClusterError> {
        let deadline = Instant::now() + timeout;
        loop {
            let admin = ClusterAdmin::connect(&self.bootstrap, &self.security);
            match admin.and_then(|mut admin| ask(&mut admin)) {
                Err(error) if is_transient(&error) && Instant::now() < deadline => {
                    thread::sleep(RETRY_BACKOFF)
                }
                answer => return answer,
            }
        }
    }
}

pub(crate) fn is_transient(error: &ClusterError) -> bool {
    match error {
        // The request has already waited for the quota as long as it may.
        ClusterError::Refused { code: Some(ErrorCode::ThrottlingQuotaExceeded), .. } => false,
        ClusterError::Refused { code, .. } => code.is_some_and(|code| code.is_retriable()),
        // A failed broker will either come back or drop out of the metadata.
        _ => true,
    }
}
