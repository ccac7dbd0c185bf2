//! Asks the clients which configs they know and accept.

use trial_node::{OpenError, Span, Time};
use trial_workloads::{
    Corpus, DrainWorkload, Keys, Pace, Reuse, Share, StreamWorkload, WorkloadConfig, topic_name,
};

use super::BenchPlanError;
use crate::load::{Load, Properties};

/// Returns true if the client recognizes all its config names, even if the values are invalid.
pub(super) fn is_known(client: &dyn WorkloadConfig) -> bool {
    !matches!(client.check(), Err(OpenError::UnknownConfig { .. }))
}

/// Returns true if producers have a config of this name.
pub fn is_producer_config(name: &str) -> bool {
    is_known(&stream(Properties::from([(name.to_owned(), String::new())]), None))
}

/// Returns true if consumers have a config of this name.
pub fn is_consumer_config(name: &str) -> bool {
    is_known(&drain(Properties::from([(name.to_owned(), String::new())])))
}

/// Rejects configs that the clients would reject at startup.
pub(super) fn check(load: &Load) -> Result<(), BenchPlanError> {
    stream(load.producer.clone(), load.transaction).check().map_err(BenchPlanError::Producers)?;
    load.groups.iter().try_for_each(|group| {
        // Some configs, such as enable.auto.commit, are valid only in a group.
        let workload =
            DrainWorkload { group: group.id.clone().map(Into::into), ..drain(group.config.clone()) };
        workload.check().map_err(BenchPlanError::Consumers)
    })
}

pub(super) fn drain(config: Properties) -> DrainWorkload {
    DrainWorkload {
        topic: topic_name("bench"),
        share: Share::whole(0, 1),
        group: None,
        start_at: Time::ZERO,
        stop_at: None,
        decode: false,
        processing_time: Span::ZERO,
        config,
    }
}

pub(super) fn stream(config: Properties, transaction: Option<Span>) -> StreamWorkload {
    StreamWorkload {
        topic: topic_name("bench"),
        share: Share::whole(0, 1),
        pace: Pace::Unlimited,
        start_at: Time::ZERO,
        stop_at: None,
        records: None,
        keys: Keys::None,
        corpus: Corpus::new(vec![bytes::Bytes::from_static(b"x")]),
        config,
        transaction,
        headers: Vec::new(),
        reuse: Reuse::Never,
    }
}
