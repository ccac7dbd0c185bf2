//! `[cluster.users]`, and the logins of clients.

use trial_broker::BrokerConfig;
use trial_client::properties::jaas_config;
use trial_node::config::{Value, properties};
use trial_sorted::SortedMap;
use trial_text::nearest;
use trial_workloads::Workload;

use crate::Scenario;
use crate::text::meant;

impl Scenario {
    /// Returns the SASL configs of a user's clients. Empty if there is no user.
    pub(crate) fn login(&self, user: Option<&str>) -> SortedMap<String, String> {
        let Some(user) = user else { return SortedMap::new() };
        let mechanisms = self.mechanisms();
        let mechanism = mechanisms.split(',').next().unwrap_or_default().trim().to_owned();
        let password = self.cluster.users.get(user).map_or("", String::as_str);
        let jaas = jaas_config(&mechanism, user, password);
        SortedMap::from([
            ("security.protocol".to_owned(), "SASL_PLAINTEXT".to_owned()),
            ("sasl.mechanism".to_owned(), mechanism),
            ("sasl.jaas.config".to_owned(), jaas),
        ])
    }

    fn mechanisms(&self) -> String {
        self.cluster.config.get("sasl.enabled.mechanisms").map(Value::text).unwrap_or_default()
    }

    /// Returns true if the brokers ask for a login.
    pub fn has_sasl(&self) -> bool {
        !self.mechanisms().trim().is_empty()
    }

    /// Validates a workload's `user`. Returns the source text to point at, and the message.
    pub(crate) fn wrong_user(&self, workload: &Workload) -> Option<(&'static str, String)> {
        self.wrong_login(
            workload.user(),
            configs(workload).any(|config| config.contains_key("security.protocol")),
        )
    }

    /// Validates the `user` of a client that otherwise `logs_in` through its own configs, or not at all.
    pub(crate) fn wrong_login(&self, user: Option<&str>, logs_in: bool) -> Option<(&'static str, String)> {
        let has_sasl = self.has_sasl();
        let Some(user) = user else {
            let what = "the cluster requires SASL (sasl.enabled.mechanisms); set `user` on this workload";
            return (has_sasl && !logs_in).then(|| ("kind", what.to_owned()));
        };
        if !has_sasl {
            let what = "SASL is off; set sasl.enabled.mechanisms in the cluster config";
            return Some(("user", format!("user = {user:?}: {what}")));
        }
        if !self.cluster.users.contains_key(user) {
            let near = nearest(user, self.cluster.users.keys().map(String::as_str));
            return Some(("user", format!("user = {user:?} is not in [cluster.users]{}", meant(near))));
        }
        None
    }

    /// Returns true if the cluster authenticates or authorizes clients.
    pub fn is_secured(&self) -> bool {
        BrokerConfig::is_secured(&properties(&self.cluster.config))
    }
}

/// A workload's consumer and producer configs.
fn configs(workload: &Workload) -> impl Iterator<Item = &SortedMap<String, Value>> {
    let consumer = workload.consumer().map(|it| it.config).or(workload.worker().map(|it| it.config));
    consumer.into_iter().chain(workload.producer().map(|producer| producer.config))
}
