//! Network configuration shared by all clients.

use trial_node::{Behavior, Decision, OpenError, Span, Time};

use crate::properties::Properties;

use super::backoff::ExponentialBackoff;
use super::sasl::SaslLogin;

/// Settings shared by all clients, with Kafka's defaults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetworkConfig {
    /// `client.id`, if it replaces the one that the process gives the client.
    pub client_id: Option<String>,
    /// `request.timeout.ms`: the connection is closed if a response takes longer.
    pub request_timeout: Span,
    /// `socket.connection.setup.timeout.ms` and `.max.ms` (KIP-601).
    pub connection_setup: ExponentialBackoff,
    /// `reconnect.backoff.ms` and `.max.ms`.
    pub reconnect: ExponentialBackoff,
    /// `retry.backoff.ms` and `.max.ms` (KIP-580).
    pub retry: ExponentialBackoff,
    /// `metadata.max.age.ms`: the interval between routine metadata refreshes.
    pub metadata_max_age: Span,
    /// False for `metadata.recovery.strategy=none` (KIP-899): the client only ever asks the brokers that it knows.
    pub rebootstraps: bool,
    /// `metadata.recovery.rebootstrap.trigger.ms` (KIP-1102): the client returns to its bootstrap list after
    /// failing to get metadata for this long.
    pub rebootstrap_trigger: Span,
    /// `connections.max.idle.ms`: connections are closed after being idle this long.
    pub connections_max_idle: Span,
    /// `max.in.flight.requests.per.connection`, at least 1. Only producers can set it.
    pub max_in_flight: usize,
    /// SASL credentials, if `security.protocol` requires them.
    pub login: Option<SaslLogin>,
    /// The faults of Kafka that the client has.
    pub behavior: Behavior,
}

impl Default for NetworkConfig {
    fn default() -> NetworkConfig {
        let backoff = |initial, max| ExponentialBackoff {
            initial: Span::from_millis(initial),
            max: Span::from_millis(max),
        };
        NetworkConfig {
            client_id: None,
            request_timeout: Span::from_secs(30),
            connection_setup: backoff(10_000, 30_000),
            reconnect: backoff(50, 1_000),
            retry: backoff(100, 1_000),
            metadata_max_age: Span::from_secs(300),
            rebootstraps: true,
            rebootstrap_trigger: Span::from_secs(300),
            connections_max_idle: Span::from_secs(540),
            max_in_flight: 100,
            login: None,
            behavior: Behavior::default(),
        }
    }
}

impl NetworkConfig {
    /// Returns a note on a backoff between retries that lasts `until` then, if it is long.
    pub(crate) fn retry_decision(&self, until: Time, now: Time) -> Option<Decision> {
        long_backoff(self.retry, ["retry.backoff.ms", "retry.backoff.max.ms"], until, now)
    }

    /// Returns a note on a backoff between connections that lasts `until` then, if it is long.
    pub(crate) fn reconnect_decision(&self, until: Time, now: Time) -> Option<Decision> {
        long_backoff(self.reconnect, ["reconnect.backoff.ms", "reconnect.backoff.max.ms"], until, now)
    }

    /// Reads the shared settings from `properties`.
    ///
    /// # Errors
    /// [`OpenError::Config`] for a malformed or out-of-range value.
    pub fn read(properties: &mut Properties<'_>) -> Result<NetworkConfig, OpenError> {
        let mut config = NetworkConfig::default();
        properties.millis("request.timeout.ms", &mut config.request_timeout)?;
        properties.millis("socket.connection.setup.timeout.ms", &mut config.connection_setup.initial)?;
        properties.millis("socket.connection.setup.timeout.max.ms", &mut config.connection_setup.max)?;
        properties.millis("reconnect.backoff.ms", &mut config.reconnect.initial)?;
        properties.millis("reconnect.backoff.max.ms", &mut config.reconnect.max)?;
        properties.millis("retry.backoff.ms", &mut config.retry.initial)?;
        properties.millis("retry.backoff.max.ms", &mut config.retry.max)?;
        properties.millis("metadata.max.age.ms", &mut config.metadata_max_age)?;
        let strategies = [("rebootstrap", true), ("none", false)];
        properties.choice("metadata.recovery.strategy", &strategies, &mut config.rebootstraps)?;
        let trigger = "metadata.recovery.rebootstrap.trigger.ms";
        properties.millis(trigger, &mut config.rebootstrap_trigger)?;
        properties.millis("connections.max.idle.ms", &mut config.connections_max_idle)?;
        config.client_id = properties.text("client.id").map(str::to_owned);
        config.login = SaslLogin::read(properties)?;
        Ok(config)
    }
}

fn long_backoff(
    backoff: ExponentialBackoff,
    [initial, max]: [&'static str; 2],
    until: Time,
    now: Time,
) -> Option<Decision> {
    let is_long = until.since(now) >= Decision::LONG_WAIT;
    let (setting, value) = if backoff.initial >= Decision::LONG_WAIT {
        (initial, backoff.initial)
    } else if is_long && backoff.max > Decision::LONG_WAIT {
        (max, backoff.max)
    } else {
        return None;
    };
    Some(Decision::waited(setting, value, now).since(now))
}
