//! The flags that select a scenario's variant and version of Kafka.

use clap::Args;
use clap::builder::TypedValueParser;
use trial_node::KafkaVersion;
use trial_scenarios::{ProtocolChoice, Variant};

use super::{Choice, one_of};

/// Flags that select a scenario variant and a version of Kafka.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct VariantArgs {
    /// The version of Kafka to behave like, from 3.9 to 4.4. Defaults to the scenario's, or else 4.1.
    #[arg(long, value_name = "VERSION")]
    pub kafka: Option<KafkaVersion>,
    /// Run the variant with this consumer group protocol. Defaults to the first listed in the scenario's
    /// [variants].
    #[arg(long, value_parser = group_protocol(), value_name = "PROTOCOL")]
    pub group_protocol: Option<ProtocolChoice>,
    /// Run the variant with this transaction.version feature level (KIP-890).
    #[arg(long, value_name = "1|2", value_parser = clap::value_parser!(i16).range(1..=2))]
    pub transaction_version: Option<i16>,
}

impl VariantArgs {
    /// Returns the selected variant. A field that no flag sets is `None`.
    pub fn variant(self) -> Variant {
        Variant { group_protocol: self.group_protocol, transaction_version: self.transaction_version }
    }
}

/// Parses the value of `--group-protocol`.
pub fn group_protocol() -> impl TypedValueParser<Value = ProtocolChoice> {
    let choice = |value: ProtocolChoice, help| Choice { value, name: value.name(), help };
    one_of(vec![
        choice(ProtocolChoice::Classic, "JoinGroup and SyncGroup"),
        choice(ProtocolChoice::Consumer, "KIP-848"),
        choice(ProtocolChoice::Mixed, "Clients alternate between the two"),
    ])
}
