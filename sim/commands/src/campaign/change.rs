//! `trial campaign --real` for a change to Kafka: its known bugs count, and an earlier build gets the same plans.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use trial_campaign::campaign::{CampaignSetup, RealSetup};
use trial_campaign::command::absolute;
use trial_node::CauseKind;
use trial_runner::ReadScenario;
use trial_runner::real::KafkaChoice;
use trial_runner::real::{CLIENT_FAULTS, simulated_version};
use trial_scenarios::Scenario;

use super::CampaignArgs;
use crate::flags::brokers::{FoundKafka, KAFKA_BUILDS};

/// Stops allowing the bugs of brokers, if a change to those is on trial. The clients are Trial's, so `allow` keeps theirs.
pub(super) fn count_known_bugs(args: &CampaignArgs, scenario: Scenario) -> Result<Scenario> {
    let KafkaChoice { home, patches, .. } = args.choices.real.brokers.kafka();
    let is_change =
        args.before.is_some() || !patches.is_empty() || home.is_some_and(|it| it.join("gradlew").exists());
    if !is_change {
        return Ok(scenario);
    }

    let mut allow = scenario.expect.allow.clone();
    allow.causes.retain(|kind| !matches!(kind, CauseKind::Kafka(bug) if !CLIENT_FAULTS.contains(bug)));
    let allowed = allow.names();
    Ok(scenario.with_settings(&[
        format!("expect.allow={allowed:?}").parse()?,
        "expect.fail_on_kafka_bugs=true".parse()?,
    ])?)
}

/// Returns the same campaign on the build that `--before` names.
pub(super) fn before(named: &str, setup: &CampaignSetup) -> Result<CampaignSetup> {
    let kafka = match Path::new(named).is_dir() {
        true => KafkaChoice { home: Some(absolute(Path::new(named))), ..KafkaChoice::default() },
        false => {
            simulated_version(named)
                .with_context(|| format!("--before {named} is neither a folder nor a release from 3.6 on"))?;
            KafkaChoice { release: Some(named.to_owned()), ..KafkaChoice::default() }
        }
    };
    let FoundKafka { release, checksum } = (KAFKA_BUILDS.get().find)(&kafka, None).context("--before")?;

    let version = Scenario::from_toml("scenario", &setup.scenario)?.behavior().kafka();
    ensure!(
        simulated_version(&release) == Some(version),
        "--before has Kafka {release}, whose clients and fault schedules differ from those of {version}; run a campaign on each"
    );
    ensure!(
        setup.real.iter().all(|it| it.checksum != checksum),
        "--before has the same jars as the build on trial; name that with --patch, --kafka-home or --kafka"
    );
    Ok(CampaignSetup { real: Some(RealSetup { kafka, checksum }), ..setup.clone() })
}
