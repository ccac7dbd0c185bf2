//! The quorum controller, its records, and the metadata image that brokers build from them.
//!
//! - [`record`]: metadata log records, in Kafka's encoding.
//! - [`image`]: the state built from the log. [`MetadataImage::replay`] applies a record and tracks the
//!   changes in a [`MetadataDelta`].
//! - [`controller`]: the active controller, which turns requests into records.
//! - [`feature`]: cluster features and their levels.
//! - [`quota`]: client quota types and lookup.
//! - [`config`]: names, types, defaults and ranges of the supported topic and broker configs.

pub mod config;
pub mod controller;
pub mod feature;
pub mod image;
pub mod quota;
pub mod record;
mod topic_name;

pub use config::{BrokerConfig, ConfigError, StaticConfig};
pub use controller::{
    ControllerConfig, ControllerResult, FaultSignatures, PRODUCER_ID_BLOCK_SIZE, QuorumController,
};
pub use feature::{
    BootstrapFeatures, FeatureError, METADATA_VERSION, METADATA_VERSION_FEATURE, supported_features,
};
pub use image::{
    ImageReplayError, MetadataDelta, MetadataImage, PartitionPool, ReplayedPartition, TopicImage,
};
pub use record::{
    BrokerEndpoint, BrokerFeature, BrokerRegistration, BrokerRegistrationChange, ConfigResource,
    LOST_DIRECTORY, LeaderRecoveryState, MetadataDecodeError, MetadataRecord, PartitionChange,
    PartitionRegistration, QuotaEntity, QuotaName, QuotaValue, RESERVED_DIRECTORIES, UNASSIGNED_DIRECTORY,
};
pub use topic_name::check_topic_name;
