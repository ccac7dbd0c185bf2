//! Finds the build of Apache Kafka that the user chose.
//!
//! The clients are Trial's, so a change to the Java client is tested only as far as brokers and Connect's workers use
//! it. Beside 3.6 to 3.8 the clients behave like those of 3.9, and beside a newer build than 4.4 like those of 4.4. The
//! two builds of `--before` must have the same version of the clients.

use trial_real_brokers::{Kafka, Parts};
use trial_runner::real::KafkaChoice;
use trial_scenarios::Scenario;

use crate::RealError;

/// Finds or downloads the build. `progress` gets a line before each slow step.
///
/// # Errors
/// [`RealError::Brokers`].
pub fn find_kafka(
    choice: &KafkaChoice,
    scenario: Option<&Scenario>,
    progress: &mut dyn FnMut(&str),
) -> Result<Kafka, RealError> {
    let has = |table| {
        scenario
            .iter()
            .flat_map(|it| it.each_cluster())
            .flat_map(|it| &it.services)
            .any(|it| it.manifest.table == table)
    };
    let parts = match (has("mirror"), has("connect")) {
        (true, _) => Parts::WithMirror,
        (false, true) => Parts::WithConnect,
        (false, false) => Parts::Broker,
    };

    let mut kafka = match &choice.home {
        Some(home) => Kafka::of_installation(home, parts)?,
        None => Kafka::of_release(&choice.exact_release(scenario), parts, progress)?,
    };
    choice.patches.iter().rev().try_for_each(|patch| kafka.patch(patch))?;
    Ok(kafka)
}
