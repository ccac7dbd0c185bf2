//! SASL users and ACLs in a scenario.

use std::collections::BTreeMap;

use serde::Deserialize;
use trial_broker::BrokerConfig;
use trial_client::Workload;
use trial_client::properties::jaas_config;
use trial_node::config::{Value, properties};
use trial_security::acl::{
    Acl, AclOperation, AclPermission, CLUSTER_NAME, PatternType, ResourceType, WILDCARD,
};
use trial_text::{folded, nearest};
use trial_wire::StrBytes;

use crate::model::Scenario;
use crate::text::meant;

/// Allows or denies a user's operations on one resource.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AclEntry {
    /// The user to allow, or `*` for everyone.
    pub allow: Option<String>,
    /// The user to deny, or `*` for everyone.
    pub deny: Option<String>,
    /// Operations as named by `kafka-acls`: `Read`, `Write`, `IdempotentWrite`, `All` and so on.
    pub operations: Vec<String>,
    /// A topic name, or `*` for all.
    pub topic: Option<String>,
    /// A group id, or `*` for all.
    pub group: Option<String>,
    /// A transactional id, or `*` for all.
    pub transactional_id: Option<String>,
    /// Applies the entry to the cluster resource.
    #[serde(default)]
    pub cluster: bool,
    /// Matches the name or id as a prefix.
    #[serde(default)]
    pub prefixed: bool,
}

impl AclEntry {
    /// Expands the entry into one ACL per operation.
    ///
    /// # Errors
    /// The source text to point at, and the message.
    pub(crate) fn acls(&self) -> Result<Vec<Acl>, (&'static str, String)> {
        let (permission, user) = match (&self.allow, &self.deny) {
            (Some(user), None) => (AclPermission::Allow, user),
            (None, Some(user)) => (AclPermission::Deny, user),
            _ => return Err(("acl", "set exactly one of allow or deny to a user name".to_owned())),
        };
        if let Some(name) = user.strip_prefix("User:") {
            let needle = if permission == AclPermission::Allow { "allow" } else { "deny" };
            return Err((needle, format!("{needle} = {user:?}: drop the prefix and write {name:?}")));
        }
        let cluster = self.cluster.then(|| CLUSTER_NAME.to_owned());
        let given = [
            (ResourceType::Topic, &self.topic),
            (ResourceType::Group, &self.group),
            (ResourceType::TransactionalId, &self.transactional_id),
            (ResourceType::Cluster, &cluster),
        ];
        let mut given = given.into_iter().filter_map(|(kind, name)| Some((kind, name.as_ref()?)));
        let (Some((resource_type, name)), None) = (given.next(), given.next()) else {
            return Err((
                "acl",
                "set exactly one of topic, group, transactional_id or cluster = true".to_owned(),
            ));
        };
        if self.operations.is_empty() {
            return Err(("operations", "operations is empty; list at least one".to_owned()));
        }
        let text = |text: &str| StrBytes::from_string(text.to_owned());
        let acl = |operation: &String| {
            let valid = resource_type.operations().iter().copied().chain([AclOperation::All]);
            let found = valid.clone().find(|one| folded(one.name()) == folded(operation));
            let Some(operation) = found else {
                let names: Vec<&str> = valid.map(AclOperation::name).collect();
                let near = meant(nearest(operation, names.iter().copied()));
                let what =
                    format!("operation {operation:?}: this resource supports {}{near}", names.join(", "));
                return Err(("operations", what));
            };
            Ok(Acl {
                resource_type,
                resource_name: text(name),
                pattern_type: if self.prefixed { PatternType::Prefixed } else { PatternType::Literal },
                principal: StrBytes::from_string(format!("User:{user}")),
                host: text(WILDCARD),
                operation,
                permission,
            })
        };
        self.operations.iter().map(acl).collect()
    }
}

impl Scenario {
    /// Returns the SASL configs of a user's clients. Empty if there is no user.
    pub(crate) fn login(&self, user: Option<&str>) -> BTreeMap<String, String> {
        let Some(user) = user else { return BTreeMap::new() };
        let mechanisms = self.mechanisms();
        let mechanism = mechanisms.split(',').next().unwrap_or_default().trim().to_owned();
        let password = self.cluster.users.get(user).map_or("", String::as_str);
        let jaas = jaas_config(&mechanism, user, password);
        BTreeMap::from([
            ("security.protocol".to_owned(), "SASL_PLAINTEXT".to_owned()),
            ("sasl.mechanism".to_owned(), mechanism),
            ("sasl.jaas.config".to_owned(), jaas),
        ])
    }

    fn mechanisms(&self) -> String {
        self.cluster.config.get("sasl.enabled.mechanisms").map(Value::text).unwrap_or_default()
    }

    pub(crate) fn has_sasl(&self) -> bool {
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

    /// Returns the error for ACLs if the cluster has no authorizer.
    pub(crate) fn missing_authorizer(&self) -> Option<(&'static str, String)> {
        let what = "ACLs require the cluster config authorizer.class.name = \
                    \"org.apache.kafka.metadata.authorizer.StandardAuthorizer\"";
        (!self.cluster.config.contains_key("authorizer.class.name")).then(|| ("acl", what.to_owned()))
    }

    /// Returns the cluster's initial ACLs.
    pub fn all_acls(&self) -> Vec<Acl> {
        let acls = self.acls.iter().map(|entry| entry.get_ref().acls());
        acls.flat_map(|acls| acls.expect("ACLs were validated")).collect()
    }

    /// Returns true if the cluster authenticates or authorizes clients.
    pub fn is_secured(&self) -> bool {
        BrokerConfig::is_secured(&properties(&self.cluster.config))
    }
}

/// A workload's consumer and producer configs.
fn configs(workload: &Workload) -> impl Iterator<Item = &BTreeMap<String, Value>> {
    let consumer = workload.consumer().map(|consumer| consumer.config);
    consumer.into_iter().chain(workload.producer().map(|producer| producer.config))
}
