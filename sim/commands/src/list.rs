//! `trial list`: prints the built-in scenarios, checkers or configs.

use std::io::IsTerminal;

use anyhow::{Result, bail};
use clap::Args;
use trial_reports::layout::wrap;
use trial_runner::built_in;
use trial_scenarios::catalog;

use crate::help;
use crate::input::{self, Named};
use crate::out::say;

/// A description keeps this many columns, however narrow the terminal is.
const ABOUT_WIDTH_MIN: usize = 30;

/// `trial list`.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// Print this scenario's file.
    pub scenario: Option<String>,
    /// List the checkers instead.
    #[arg(long, conflicts_with = "scenario")]
    pub checkers: bool,
    /// List the supported broker and topic configs and their defaults instead.
    #[arg(long, conflicts_with_all = ["scenario", "checkers"])]
    pub configs: bool,
    /// List the known bugs of Apache Kafka that Trial reproduces instead.
    #[arg(long = "kafka-bugs",  conflicts_with_all = ["scenario", "checkers", "configs"])]
    pub kafka_faults: bool,
    /// List the fixed bugs of Apache Kafka that a special build can put back instead.
    #[arg(long = "fixed-bugs",  conflicts_with_all = ["scenario", "checkers", "configs", "kafka_faults"])]
    pub bugs: bool,
}

/// Lists scenarios, properties or configs, or prints one scenario's file.
pub fn list(args: &ListArgs) -> Result<bool> {
    match args {
        ListArgs { checkers: true, .. } => checkers(),
        ListArgs { kafka_faults: true, .. } => kafka_faults(),
        ListArgs { bugs: true, .. } => bugs(),
        ListArgs { configs: true, .. } => configs(),
        ListArgs { scenario: Some(name), .. } => print_file(name)?,
        ListArgs { .. } => scenarios()?,
    }
    Ok(true)
}

fn checkers() {
    for property in built_in::services().properties() {
        say!("{:<26} {}\n{:<26}   [{}]", property.name(), property.about, "", property.source);
    }
}

fn kafka_faults() {
    for fault in trial_node::KafkaFault::ALL {
        let mut ends = fault.versions().map(|kafka| kafka.name());
        let versions = Vec::from_iter([ends.next(), ends.next_back()].into_iter().flatten()).join("-");
        say!("{:>2} {:<31} {versions:<7}  {}", *fault as u8, fault.name(), fault.title());
    }
    say!("\nThe versions are those in which a new cluster can meet the bug.");
    say!("See one with `trial run kafka-NAME`; add `--fix-bugs NAME` to see what a fix would change.");
}

fn bugs() {
    for bug in trial_node::KnownBug::ALL {
        say!("{:<24} {:<14} {:<12} {}", bug.name(), bug.area(), bug.source(), bug.title());
    }
}

fn configs() {
    let tables = [
        ("Brokers: [cluster] config, and broker_config of [[admin]]", trial_scenarios::broker_configs()),
        ("Topics: config of [[topic]], and topic_config of [[admin]]", trial_scenarios::TOPIC_CONFIGS),
    ];
    for (index, (title, table)) in tables.into_iter().enumerate() {
        say!("{}{title}", if index == 0 { "" } else { "\n" });
        for config in table {
            say!("  {} = {:?}\n      {}", config.name, config.default, config.doc);
        }
    }
}

fn print_file(name: &str) -> Result<()> {
    let Some((_, text)) = catalog::FILES.iter().find(|(known, _)| *known == name) else {
        // This fails with a hint, unless the name is that of a file.
        input::scenario(&Named::new(name), None)?;
        bail!("{name} is a file, not a built-in scenario");
    };
    say!("{}", text.trim_end());
    Ok(())
}

fn scenarios() -> Result<()> {
    // A script gets one line for each scenario, which starts with its name.
    let width = if std::io::stdout().is_terminal() { help::width() } else { usize::MAX };
    for (subject, names) in catalog::SUBJECTS {
        say!("{subject}:");
        let column = names.iter().map(|name| name.len()).max().unwrap_or(0) + 2;
        for (name, text) in catalog::FILES.iter().filter(|(name, _)| names.contains(name)) {
            // Reading the whole scenario would need its services.
            let file: toml::Table = text.parse()?;
            let about = file.get("about").and_then(toml::Value::as_str).unwrap_or_default();
            let lines = wrap(about, width.saturating_sub(column).max(ABOUT_WIDTH_MIN));
            say!("{name:<column$}{}", lines.join(&format!("\n{:column$}", "")));
        }
        say!("");
    }
    say!("Run one with `trial run NAME`; print its file with `trial list NAME`.");
    Ok(())
}
