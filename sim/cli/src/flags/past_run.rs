//! The arguments of `trial inspect`, `trial debug` and `trial why`.

use std::path::PathBuf;

use clap::Args;
use trial_scenarios::Setting;
use trial_scenarios::secret::Mask;

use crate::args::VariantArgs;

/// Flags that change one thing about a run.
#[derive(Clone, Debug, Default, Args)]
pub struct Changes {
    /// Change a Kafka config (acks=1) or a field of the scenario (cluster.nodes=5). Can be repeated.
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<Setting>,
    /// Leave out the fault with this number, counted from 1. Can be repeated.
    #[arg(long, value_name = "N", value_delimiter = ',')]
    pub without_fault: Vec<usize>,
}

/// Flags that name a run.
#[derive(Clone, Debug, Default, Args)]
pub struct Source {
    /// A report folder, a scenario, or a session from `trial serve --record`. [default: the newest report in
    /// trial-report]
    pub run: Option<String>,
    /// The seed. [default: that of the report or session, or 1]
    #[arg(long, value_name = "N", value_parser = crate::args::seed, allow_negative_numbers = true)]
    pub seed: Option<u64>,
    #[command(flatten)]
    pub variant: VariantArgs,
    /// Fix these known faults of Apache Kafka, or `all` of them.
    #[arg(long, value_name = "FAULT,...", value_delimiter = ',')]
    pub mend: Vec<String>,
    /// Replace the scenario's faults with random ones, drawn from the seed.
    #[arg(long)]
    pub nemesis: bool,
    #[command(flatten)]
    pub changes: Changes,
}

/// `trial inspect`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial inspect --at 45s                           the run that wrote the newest report
  trial inspect leader-crash --seed 7 --at 25s     a scenario
  trial inspect session.trial --at 12s --json      a recorded session

The first look repeats the run and saves its recording in trial-report/.recordings. Later looks only read that.")]
pub struct Inspect {
    #[command(flatten)]
    pub source: Source,
    /// The time since the start of the run, or `end`. Can be repeated.
    #[arg(long, value_name = "TIME", default_value = "end", allow_hyphen_values = true)]
    pub at: Vec<String>,
    /// Show only this partition or topic.
    #[arg(long, value_name = "NAME", visible_alias = "topic")]
    pub partition: Option<String>,
    /// Show every row, and internal topics.
    #[arg(long)]
    pub all: bool,
    /// Print one JSON object (schema trial.inspect/1) per time, with every row.
    #[arg(long)]
    pub json: bool,
}

/// `trial debug`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial debug leader-crash                         then type `help`
  echo 'next fault; next orders-0 leader; show; back broker-1' | trial debug leader-crash

Commands come from standard input, separated by line breaks or semicolons. In a terminal, an empty line repeats the
last one. In a script, a wrong command ends the session with exit code 2.")]
pub struct Debug {
    #[command(flatten)]
    pub source: Source,
    /// Start at this time.
    #[arg(long, value_name = "TIME")]
    pub at: Option<String>,
}

/// `trial why`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial why                                        what went wrong in the newest report, and which faults mattered
  trial why unclean-election --record 0:2500       what became of record 2500 of producer 0
  trial why leader-crash --outage orders-0         why a partition was unavailable
  trial why session.trial --slow --at 12s          where a request's time went
  trial why mine.toml --set min.insync.replicas=2  the same run with one change

Exit codes: 0 the question was answered, even if the run is red; 2 bad input.")]
pub struct Why {
    #[command(flatten)]
    pub source: Source,
    /// Explain the violations of this checker, or the violation with this number.
    #[arg(long, value_name = "CHECKER", group = "question")]
    pub violation: Option<String>,
    /// Follow one record: PRODUCER:NUMBER, or PARTITION@OFFSET.
    #[arg(long, value_name = "RECORD", group = "question")]
    pub record: Option<String>,
    /// Explain the slowest write and request, or the slowest write to one partition.
    #[arg(long, value_name = "PARTITION", groups = ["question", "timed"])]
    pub slow: Option<Option<String>>,
    /// Explain the longest outage, or that of one partition.
    #[arg(long, value_name = "PARTITION", groups = ["question", "timed"])]
    pub outage: Option<Option<String>>,
    /// With --slow or --outage: look only at this time.
    #[arg(long, value_name = "TIME", requires = "timed")]
    pub at: Option<String>,
    /// Do not repeat the run without each fault to see which ones mattered.
    #[arg(long)]
    pub no_reruns: bool,
    /// Also write a report with the answer, the table of faults and the slider.
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// Print the answer as JSON, like `why` in record.json.
    #[arg(long)]
    pub json: bool,
}

impl Changes {
    /// Returns true if nothing is changed.
    pub fn is_empty(&self) -> bool {
        self.set.is_empty() && self.without_fault.is_empty()
    }

    /// Returns the flags for a printed command, each after a space.
    pub fn written(&self, mask: &Mask) -> String {
        let word = |setting: &Setting| trial_reports::words::shell_word(&setting.masked(mask).to_string());
        let settings = self.set.iter().map(|setting| format!(" --set {}", word(setting)));
        settings.chain(self.without_fault.iter().map(|number| format!(" --without-fault {number}"))).collect()
    }
}
