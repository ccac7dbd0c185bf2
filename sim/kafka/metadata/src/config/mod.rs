//! Defines and resolves the supported topic and broker configs, using Kafka's names.
//!
//! In order of precedence, a value comes from the topic override, the broker's dynamic override, the
//! cluster-wide dynamic default, the static properties ([`StaticConfig`]), or the built-in default.
//!
//! `broker` and `topic` list the configs that have an effect. `schema` lists all of Kafka's, for the admin APIs.
//!
//! To add a config, add one entry to `broker.rs` or `topic.rs`, in alphabetical order. The entry gives the description
//! (name the KIP there), the name, a field with its type, the default, the range, and `ReadOnly` or `Dynamic`. A topic
//! config ends with `Broker("its.broker.default")`, which declares that broker config too, or with `TopicOnly`.
//! Validation and the admin APIs follow from the entry. Renew `docs/schemas/scenario.json`, which lists it too. Then
//! read the field where it takes effect:
//!
//! - In the broker, read `broker.effective`.
//! - In the replica manager, read `self.config`. Topic configs are read in `sim/kafka/broker/src/replica/apply.rs`.
//! - The log, the quorum and the coordinators cannot see the tables, so add a field to their config struct. The
//!   compiler shows where the broker fills it in.
//!
//! Only `broker.effective` and the replica manager see dynamic changes without further work. Where the config decides
//! an unusual branch or a wait, say so with a `Decision`.

mod broker;
mod client_metrics;
mod describe;
mod double;
mod group;
mod ignored;
mod parse;
mod resolve;
#[cfg(test)]
mod round_trip;
mod schema;
mod tiering;
mod topic;
mod validate;

pub use broker::{BrokerConfig, MIN_SEGMENT_BYTES, MIN_SEGMENT_BYTES_CONFIG, broker_configs};
pub use client_metrics::CLIENT_METRICS_CONFIGS;
pub(crate) use describe::describe_new_topic;
pub use describe::{ConfigEntry, ConfigSynonym, describe};
pub use group::{GROUP_CONFIGS, ShareGroupConfig, ShareOffsetReset};
pub(crate) use parse::suggestion;
pub use parse::{ConfigDef, ConfigError, ConfigKind, ConfigLink, Millionths};
pub use resolve::{ConfigSource, StaticConfig, broker_value, hiding_config, topic_value};
pub use schema::{ConfigScope, ConfigType};
pub use topic::{TOPIC_CONFIGS, TopicConfig};
pub(crate) use validate::validate;

/// Declares a config table and, optionally, a struct with the parsed value of each entry.
///
/// An entry reads: description (with its KIP), name, field and type, default, range, link.
macro_rules! configs {
    (
        $(#[$struct_doc:meta])* struct $name:ident;
        $(#[$table_doc:meta])* table $table:ident;
        $( #[doc = $doc:literal] $key:literal $field:ident: $type:ty = $default:literal, $kind:expr, $link:expr; )*
    ) => {
        $(#[$struct_doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct $name {
            /// The cluster's behavior, which is not a Kafka config.
            pub behavior: trial_node::Behavior,
            $( #[doc = concat!("`", $key, "`: ", $doc)] pub $field: $type, )*
        }

        impl $name {
            /// Parses every value; `value_of` gives the effective, validated text of each.
            pub fn from_values<'a>(value_of: impl Fn(&'static ConfigDef) -> &'a str) -> $name {
                // The fields and the table are written in the same order.
                let mut defs = $table.iter();
                let mut text = || value_of(defs.next().expect("every field has a table entry"));
                $name {
                    behavior: trial_node::Behavior::default(),
                    $( $field: <$type as crate::config::parse::FromConfig>::from_config(text()), )*
                }
            }
        }

        /// Kafka's defaults.
        impl Default for $name {
            fn default() -> $name {
                $name::from_values(|def| def.default)
            }
        }

        configs! {
            $(#[$table_doc])* table $table;
            $( #[doc = $doc] $key = $default, $kind, $link; )*
        }
    };
    (
        $(#[$table_doc:meta])* table $table:ident;
        $( #[doc = $doc:literal] $key:literal = $default:literal, $kind:expr, $link:expr; )*
    ) => {
        $(#[$table_doc])*
        pub static $table: &[ConfigDef] = &[
            $( ConfigDef { name: $key, kind: $kind, default: $default, link: $link, doc: $doc }, )*
        ];
    };
}
use configs;
