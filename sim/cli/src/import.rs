//! `trial import`: writes a scenario from a running cluster or from the files that describe one.

mod history;
mod workload;

use std::path::PathBuf;

use anyhow::Result;
use clap::{Args, value_parser};
use trial_campaign::command::shell_words;
use trial_commands::flags::remote::RemoteArgs;
use trial_commands::input;
use trial_commands::out::file::FlagFile;
use trial_commands::out::status::Status;
use trial_commands::out::{complain, say};
use trial_import::{FailingPart, ImportOptions, Imported, PARTITIONS_DEFAULT};
use trial_text::format::listed;

use crate::import_notes::{print_import, print_notes};
use crate::importer::shell_variables;

/// `trial import`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial import --bootstrap broker:9092 --fail zone -o mine.toml   then: trial run mine.toml
  trial import . -o mine.toml                                     a repository, with its clients
  trial import server.properties --brokers 6 > mine.toml
  trial import logs/ topics.txt --from 03:10 -o incident.toml
  trial import docker-compose.yml > mine.toml
  trial import values.yaml values-prod.yaml > mine.toml
  trial import terraform/ prod.tfvars > mine.toml
  trial import mm2.properties --fail region -o dr.toml
  kubectl get kafka,kafkanodepool,kafkatopic -o yaml | trial import - > mine.toml
  trial import --bootstrap broker:9092 -o topics.csv              then: trial size topics.csv
  trial import --prometheus http://prometheus:9090 --since 4w -o topics.csv

Reads no records, changes nothing and copies no secrets. Notes say what was assumed or left out.")]
#[command(mut_args = RemoteArgs::adapt(
    |bootstrap| bootstrap.help("Read the running cluster at these addresses"),
    |config| config,
))]
pub struct ImportArgs {
    /// A repository, settings of Spring, Quarkus and other clients, brokers' properties, compose files, resources for Strimzi or Confluent, values for Bitnami's chart,
    /// Terraform files for Amazon MSK, mm2.properties, connectors' configs, folders of these, exports of
    /// Prometheus, or - for standard input. For an incident: the metadata log, servers' logs as text or JSON,
    /// and the output of kafka-topics and kafka-consumer-groups with --describe.
    #[arg(
        value_name = "FILE",
        required_unless_present_any = ["bootstrap", "command_config", "prometheus"],
        conflicts_with_all = ["bootstrap", "command_config"]
    )]
    files: Vec<PathBuf>,
    #[command(flatten)]
    remote: RemoteArgs,
    /// Write to this file instead of standard output.
    #[arg(long, short, alias = "out", value_name = "FILE")]
    output: Option<PathBuf>,
    /// Cut the power of this part for about a minute: zone, zone=NAME, broker or controller. With
    /// region or region=ALIAS, a mirrored cluster is lost for good, and its clients fail over.
    #[arg(long, value_name = "PART")]
    fail: Option<FailingPart>,
    /// Replay the logs from this time on, such as 03:10 or 2026-01-31T03:10:00. [default: the last incident]
    #[arg(long, value_name = "TIME", conflicts_with_all = ["bootstrap", "command_config"])]
    from: Option<String>,
    /// Replay the logs up to this time. [default: the end of the incident]
    #[arg(long, alias = "to", value_name = "TIME", conflicts_with_all = ["bootstrap", "command_config"])]
    until: Option<String>,
    /// The number of brokers, if the source does not show them all or you want to try another.
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=99))]
    brokers: Option<u32>,
    /// The number of zones to assume for nodes of unknown rack. [default: 3, if racks are needed]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=99))]
    zones: Option<u32>,
    /// Take only these topics; * stands for any text.
    #[arg(long, alias = "topics", value_name = "PATTERN,...", value_delimiter = ',')]
    topic: Vec<String>,
    /// Leave out the topics beyond this many partitions.
    #[arg(long, value_name = "N", default_value_t = PARTITIONS_DEFAULT, value_parser = value_parser!(u32).range(1..=10_000))]
    max_partitions: u32,
    /// The cluster to take if the files describe several. [default: the first]
    #[arg(long, value_name = "NAME", conflicts_with_all = ["bootstrap", "command_config"])]
    cluster: Option<String>,
    /// The profiles to switch on in compose files; * stands for all. [default: COMPOSE_PROFILES]
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', conflicts_with_all = ["bootstrap", "command_config"])]
    profile: Vec<String>,
    /// Take compose files' variables from this file instead of .env; can be repeated. [default: COMPOSE_ENV_FILES]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["bootstrap", "command_config"])]
    env_file: Vec<PathBuf>,
    /// The profiles or environments of applications. [default: those that each takes by itself, or production]
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', conflicts_with_all = ["bootstrap", "command_config", "no_load"])]
    app_profile: Vec<String>,
    /// Leave out the brokers that the files describe, and assume a sound cluster.
    #[arg(long, conflicts_with_all = ["bootstrap", "command_config", "no_load", "cluster", "profile", "env_file"])]
    clients_only: bool,
    /// Add no producers or consumers, as for `trial serve`.
    #[arg(long)]
    no_load: bool,
    #[command(flatten)]
    workload: workload::WorkloadArgs,
}

impl ImportArgs {
    /// Says what to do with the scenario.
    fn next_command(&self, imported: &Imported) -> String {
        let saved = self.output.as_deref().filter(|file| *file != "-");
        let file = saved.map_or(" FILE".to_owned(), |file| shell_words(&[file.into()]));
        let command = if self.no_load {
            format!("trial serve{file}")
        } else if self.fail.is_some() || !imported.timeline.is_empty() {
            format!("trial run{file}")
        } else {
            format!("trial campaign{file} --promise at-least-once")
        };
        if saved.is_some() { command } else { format!("save the scenario as FILE, and type: {command}") }
    }

    fn write(&self, text: &str) -> Result<()> {
        let Some(file) = self.output.as_deref().filter(|file| *file != "-") else {
            say!("{}", text.trim_end());
            return Ok(());
        };

        self.workload.inputs().for_each(input::files::protect);
        FlagFile::check("--output", file)?.write(text)
    }
}

/// Writes the scenario, and its notes to standard error.
pub fn import(import: &ImportArgs) -> Result<bool> {
    if workload::is_wanted(import) {
        return workload::import(import);
    }

    let options = ImportOptions {
        cluster: import.cluster.clone(),
        brokers: import.brokers,
        zones: import.zones,
        topics: import.topic.clone(),
        partitions_max: Some(import.max_partitions),
        from: import.from.clone(),
        until: import.until.clone(),
        failure: import.fail.clone(),
        no_load: import.no_load,
        prefers_plain_cluster: false,
        serve: None,
        profiles: import.profile.clone(),
        variables: shell_variables(),
        env_files: import.env_file.clone(),
        working_folder: None,
        question: None,
        observed: None,
        app_profiles: import.app_profile.clone(),
        clients_only: import.clients_only,
        failing_brokers: None,
    };
    let imported = if import.files.is_empty() {
        let _status = Status::logged("reading the cluster's settings");
        trial_import::from_survey(crate::remote::connect(&import.remote)?.admin().survey(), &options)?
    } else {
        let names = Vec::from_iter(import.files.iter().map(|file| file.display().to_string()));
        let _status = Status::logged(&format!("reading {}", listed(&names, 3)));
        trial_import::from_files(&import.files, &options)?
    };

    import.write(&imported.toml)?;
    print_import(&imported, false);
    complain!("next: {}", import.next_command(&imported));
    Ok(true)
}
