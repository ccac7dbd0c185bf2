//! Describes connectors for the test of a promise.

use trial_node::{Span, Time};
use trial_run_record::promise::{HarmKind, Stage};
use trial_run_record::{Mishandling, SettingEdit, Subject};
use trial_service_api::{Actor, Safeguard, SafeguardKind};
use trial_wire::ApiKey;

use super::ConnectDeployment;
use crate::task::{dead_letter_topic, topics_of};
use crate::watch::ConnectRecord;
use crate::{DeclaredConnector, ExactlyOnce};

impl ConnectDeployment {
    pub(super) fn actor(
        &self,
        connector: &DeclaredConnector,
        is_source: bool,
        flush_interval: Span,
    ) -> Actor {
        let set = |key: &str, value: &str| {
            SettingEdit::new(format!("connector.{}.config.{key}", connector.name), value)
        };
        let mut actor = Actor {
            hosts: self.hosts.clone(),
            promise: self.connectors.promise_of(&connector.name),
            start: connector.at.since(Time::ZERO),
            writes: is_source,
            ..Actor::default()
        };

        if !is_source {
            actor.commit = Some(ApiKey::OffsetCommit);
            actor.commit_interval = flush_interval;
        } else if self.settings.exactly_once == ExactlyOnce::Enabled {
            let removal = vec![
                SettingEdit::new("connect.config.exactly.once.source.support", "disabled"),
                set("exactly.once.support", "unset"),
            ];
            actor.commit = Some(ApiKey::EndTxn);
            actor.safeguards.push(Safeguard { kind: SafeguardKind::Transaction, removal });
        } else {
            // Until its first offset is stored, a restart is a new start.
            actor.startup = flush_interval;
            actor.commit = Some(ApiKey::Produce);
            actor.safeguards.push(SafeguardKind::Acks.removed_by(set("producer.override.acks", "1")));
        }
        actor
    }

    /// Gives the account that the workers can give. The judge of a connector's outside system adds the rest.
    pub(super) fn stage(
        &self,
        DeclaredConnector { name, config, .. }: &DeclaredConnector,
        record: &ConnectRecord,
    ) -> Stage {
        let mut stage = Stage {
            name: format!("connector {name}"),
            promise: self.connectors.promise_of(name),
            reads: topics_of(config),
            dead_letters: dead_letter_topic(config),
            unjudged: Some("Trial follows only the records of database connectors"),
            ..Stage::default()
        };

        let found = record.connectors.iter().find(|it| it.name == *name && stage.dead_letters.is_none());
        let parts = vec![stage.name.clone()];
        if let Some(damage) = stage.harmed(
            HarmKind::Lost,
            found.map_or(0, |it| it.skipped),
            "skipped {}, with errors.tolerance=all",
        ) {
            damage.subject = Subject::Service { parts, ways: vec![Mishandling::Failed] };
        }
        stage
    }

    pub(super) fn kinder_default(&self) -> Option<String> {
        let mut shrunk =
            self.settings.topics.iter().filter(|it| !it.is_declared && it.replication_factor < 3);
        let name = shrunk.find_map(|it| {
            Some(format!("{}replication.factor", it.prefix))
                .filter(|name| !self.properties.contains_key(name))
        })?;
        Some(format!(
            "Connect got a {name} that fits the cluster; with Kafka's default of 3, it does not start"
        ))
    }
}
