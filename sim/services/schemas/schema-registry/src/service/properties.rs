//! The properties of a registry, and the settings that can break them.

use trial_node::{Property, PropertyInfo, ServiceProperty, Time, TopicPartition};
use trial_run_record::{Account, ChainStep, SettingEdit, SuspectSetting};
use trial_service_api::{CauseScope, Remedy, ServiceSuspect, ServiceViolation};

use super::table::RegistryTable;
use crate::{Level, TOPIC};

pub(super) const SCHEMA_ID: Property = Property::Service(&ServiceProperty {
    name: "schema-id",
    harm: "a registry gave one id to two schemas",
    rank: 0,
    caused_like: Property::LostWrite,
});

pub(super) const LOST_SCHEMA: Property = Property::Service(&ServiceProperty {
    name: "lost-schema",
    harm: "an acknowledged schema was lost",
    rank: 1,
    caused_like: Property::LostWrite,
});

pub(super) const UNREADABLE_RECORD: Property = Property::Service(&ServiceProperty {
    name: "unreadable-record",
    harm: "a consumer could not read its records",
    rank: 2,
    caused_like: Property::LostWrite,
});

pub(super) const PROPERTIES: &[PropertyInfo] = &[
    PropertyInfo {
        property: SCHEMA_ID,
        about: "A registry never acknowledges two different schemas with one id in one context, unless a client has \
                deleted the first for good.",
        source: "Confluent Schema Registry documentation, Schema ID Allocation",
    },
    PropertyInfo {
        property: LOST_SCHEMA,
        about: "Once a registry has caught up, each instance has every acknowledged schema under its subject, version \
                and id, unless a client has deleted it for good.",
        source: "Confluent Schema Registry documentation, Kafka Backend",
    },
    PropertyInfo {
        property: UNREADABLE_RECORD,
        about: "A consumer that decodes its records gets the schema that each was written with, and can read it with \
                its own schema.",
        source: "Confluent Schema Registry documentation, Schema Evolution and Compatibility",
    },
];

/// Limits the known causes to those that can take something from the registry.
pub(super) fn schemas_topic() -> CauseScope {
    CauseScope::Partition(TopicPartition::new(TOPIC, 0))
}

/// A violation, with the way in which it came about.
#[derive(Clone, Debug)]
pub(super) struct Finding {
    pub violation: ServiceViolation,
    pub account: Account,
}

impl Finding {
    /// Starts a finding that a loss in `_schemas` can account for.
    pub fn new(property: Property, at: Time) -> Finding {
        Finding {
            violation: ServiceViolation { property, at, evidence: Vec::new(), causes: schemas_topic() },
            account: Account {
                property: property.name().to_owned(),
                expectation: None,
                at_ns: at.0,
                steps: Vec::new(),
                settings: Vec::new(),
                hindered: Vec::new(),
            },
        }
    }

    /// Adds something that happened.
    pub fn tell(&mut self, at: Time, clause: String) {
        self.add(at, format!("at {}, {clause}", at.in_words()));
    }

    /// Adds a fact that belongs after the events up to `at`.
    pub fn add(&mut self, at: Time, clause: String) {
        self.violation.evidence.push(clause.clone());
        self.account.steps.push(ChainStep { at_ns: at.0, what: clause });
    }

    pub fn blame(&mut self, suspect: ServiceSuspect) {
        self.account.settings.push(SuspectSetting { setting: suspect.setting, effect: suspect.effect });
    }
}

impl RegistryTable {
    /// Suspects that more than one instance may lead, if that is so.
    pub(super) fn several_leaders(&self) -> Option<ServiceSuspect> {
        let eligible = Some(self.eligible.unwrap_or(self.instances)).filter(|eligible| *eligible > 1)?;
        let price = "no new schema can be registered while registry-0 is away";
        Some(ServiceSuspect {
            setting: format!("registry.eligible={eligible}"),
            effect: "let a second instance lead while the first went on writing".to_owned(),
            properties: vec![SCHEMA_ID, LOST_SCHEMA, UNREADABLE_RECORD],
            remedies: vec![Remedy { setting: SettingEdit::new("registry.eligible", 1), price }],
        })
    }

    /// Suspects the level of compatibility. The remedies are the levels that ask for more.
    pub(super) fn lax_level(&self) -> ServiceSuspect {
        let own = self.compatibility;
        let demands = |level: Level| [level.is_backward(), level.is_forward(), level.is_transitive()];
        let is_stricter = |other: &Level| {
            *other != own && demands(*other).iter().zip(demands(own)).all(|(has, had)| *has || !had)
        };

        let remedies = Level::ALL.into_iter().filter(is_stricter).map(|level| Remedy {
            setting: SettingEdit::new("registry.compatibility", level),
            price: "the registry refuses such a change, so the new schema has to be reworked",
        });
        ServiceSuspect {
            setting: format!("registry.compatibility={own}"),
            effect: "let the breaking schema through".to_owned(),
            properties: vec![UNREADABLE_RECORD],
            remedies: remedies.collect(),
        }
    }
}
