//! The services that are passed in from the top, and the reading of scenarios that may use them.

mod stand_ins;

use trial_node::KafkaVersion;
use trial_scenarios::{AppEntry, Purpose, Scenario, ScenarioError, Services, catalog};
use trial_slot::Slot;

pub use stand_ins::stand_ins;

/// The services of the `trial` binary.
pub static SERVICES: Slot<Services> = Slot::new(Services::PART);

/// Returns the [`SERVICES`], or else their [`stand_ins`].
pub fn services() -> Services {
    SERVICES.filled().cloned().unwrap_or_else(stand_ins)
}

/// Reads a [`Scenario`] with the built-in [`services`]. [`Services::read_for`] explains the arguments.
pub trait ReadScenario {
    /// Loads a scenario of the catalog, or returns `None` if the name is unknown.
    fn from_catalog(name: &str) -> Option<Result<Scenario, ScenarioError>> {
        catalog::load(name, &services())
    }

    /// Reads a scenario to run.
    fn from_toml(file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        Self::from_toml_as(None, file, text)
    }

    /// Reads a scenario to run on a version of Kafka.
    fn from_toml_as(kafka: Option<KafkaVersion>, file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        services().read_for(Purpose::Run, kafka, file, text)
    }

    /// Reads a scenario for [`Purpose::Serve`].
    fn to_serve(file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        Self::to_serve_as(None, file, text)
    }

    /// Reads a scenario to serve as a version of Kafka.
    fn to_serve_as(kafka: Option<KafkaVersion>, file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        services().read_for(Purpose::Serve, kafka, file, text)
    }

    /// Reads a scenario for [`Purpose::Test`].
    fn to_test(
        kafka: Option<KafkaVersion>,
        file: &str,
        text: &str,
        amend: &dyn Fn(&mut AppEntry),
    ) -> Result<Scenario, ScenarioError> {
        services().read_for(Purpose::Test(amend), kafka, file, text)
    }

    /// Reads the scenario of a recorded session.
    fn recorded(file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        Self::recorded_as(None, file, text)
    }

    /// Reads the scenario of a recorded session, for a version of Kafka.
    fn recorded_as(kafka: Option<KafkaVersion>, file: &str, text: &str) -> Result<Scenario, ScenarioError> {
        services().read_for(Purpose::Replay, kafka, file, text)
    }
}

impl ReadScenario for Scenario {}
