//! The list of commands, and the flags that all of them take.

use clap::{Arg, ArgMatches, Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use trial_slot::Slot;

use crate::input::files;
use crate::{bench, campaign, check, compare, debug, help, init, inspect, list, run, shrink, verify, why};
use trial_reports::Verdict;

/// The commands whose flags and work stand beside the core. Their names and summaries are in [`Command`].
pub static EXTRA_COMMANDS: Slot<&[ExtraCommand]> = Slot::new("one of the other commands");

/// Marks such a command while the slot is empty.
pub const ABSENT: &str = "absent";

/// Puts a Kafka cluster on trial.
///
/// Trial runs a whole Kafka cluster (brokers, replication, KRaft quorum) in a deterministic simulator. It
/// cuts power, breaks the network and kills processes under load, and checks invariants at every step. The
/// same scenario and seed produce the same run, event for event, on any machine.
#[derive(Parser)]
#[command(name = "trial", bin_name = "trial", version = concat!(env!("CARGO_PKG_VERSION"), " (", env!("TRIAL_COMMIT"), ") ", env!("TRIAL_BUILD"), " build"), after_help = "\
Start here:
  trial init pipeline                     write pipeline.toml: a sound design, and its guarantee
  trial campaign pipeline.toml            try to break that guarantee with many faults
  trial run leader-crash                  a leader loses power under load; writes a report
  trial why                               explain what went wrong in the newest report
  trial test --in a --out b -- ./app      put your own application on trial
  trial serve                             a cluster for your own clients, at 127.0.0.1:9092
  trial size --rate 200MB/s --p99 50ms    find the cluster to buy for a load
  trial COMMAND -h                        a command's main flags and examples; --help has all flags

Exit codes:
  0  pass: what was asked was tested, and it held
  1  FAIL: it did not hold; the output shows the evidence and the command to repeat it
  2  INCONCLUSIVE, or bad input; the output says what is missing or wrong, and what to do

The manual has a guide for each job, and starts at docs/README.md.")]
pub struct Arguments {
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: Command,
    /// Log connections, authentication, downloads and processes on standard error, without secrets.
    #[arg(long, global = true, display_order = 902)]
    pub verbose: bool,
    /// Print the whole result, not only what fits one screen. TRIAL_DETAILS=1 does the same.
    #[arg(long, global = true, display_order = 899)]
    pub details: bool,
    /// The most memory to use, such as 4GB; parallel runs share it. Defaults to what the machine or its container has
    /// available.
    #[arg(long, global = true, value_name = "SIZE", value_parser = crate::memory::parse, display_order = 900)]
    pub max_memory: Option<u64>,
    /// The work of an [`Extra`] command.
    #[arg(skip)]
    extra: Option<Work>,
}

/// The subcommands of `trial`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write a scenario or the settings of a test, to start from.
    Init(init::InitArgs),
    /// List the errors in a file without running it.
    Check(check::CheckArgs),
    /// Run a scenario and write a report.
    Run(Box<run::RunArgs>),
    /// Run your own application under faults, and check its delivery guarantee.
    Test(Extra),
    /// Try to break the guarantee of a scenario or a repository with many faults.
    Campaign(Box<campaign::CampaignArgs>),
    /// Run a scenario under two versions of Kafka, and show what the upgrade changes.
    Upgrade(Extra),
    /// Try a simulated failure and its fix on real Apache Kafka.
    Confirm(Extra),
    /// Reduce a failing scenario or session to a small one that fails in the same way.
    Shrink(shrink::ShrinkArgs),
    /// Run jobs for another trial process.
    #[command(hide = true)]
    Worker,
    /// Run one part of a Job on Kubernetes.
    #[command(hide = true)]
    Pod(Extra),
    /// Benchmark a simulated or real cluster.
    Bench(Box<bench::Bench>),
    /// Find the cluster to buy for a load, or the headroom of yours.
    Size(Extra),
    /// Compare benchmarks beyond their noise, or show where two runs part.
    Compare(compare::CompareArgs),
    /// Fit a simulated machine to the brokers of a real cluster.
    Calibrate(Extra),
    /// Write a scenario or a list of topics from your cluster, its files or its metrics.
    Import(Extra),
    /// List the built-in scenarios, or print one.
    List(list::ListArgs),
    /// Run a simulated cluster in real time for real Kafka clients to connect to.
    Serve(Extra),
    /// Print an override file that puts Trial in place of a Compose project's Kafka.
    Compose(Extra),
    /// Pass a container's connections on to the one that runs the cluster.
    #[command(hide = true)]
    Relay(Extra),
    /// Query a simulated or real cluster in ksqlDB's SQL.
    Sql(Extra),
    /// Replay a recorded `trial serve` session without its clients.
    Replay(Extra),
    /// Find the cause of an error, a log, or a failure in a run.
    Why(why::WhyArgs),
    /// Show a run's cluster at one instant.
    Inspect(inspect::InspectArgs),
    /// Step through a run, forwards and backwards.
    Debug(debug::DebugArgs),
    /// Inspect Kafka log files.
    Log(Extra),
    /// Check determinism: compare the trace hashes of three runs, one with --wire bytes.
    Verify(verify::VerifyArgs),
    /// Generate man pages, shell completions and reference tables.
    Manual(Extra),
}

/// A command beside the core.
pub struct ExtraCommand {
    /// Its name.
    pub name: &'static str,
    /// Adds its flags and examples.
    pub augment: fn(clap::Command) -> clap::Command,
    /// Reads its flags.
    pub read: fn(&ArgMatches) -> Result<Work, clap::Error>,
}

/// Runs a command.
pub type Work = Box<dyn FnOnce() -> anyhow::Result<Verdict>>;

/// The place of the flags that one of [`EXTRA_COMMANDS`] has.
#[derive(Debug)]
pub struct Extra;

impl Args for Extra {
    fn augment_args(command: clap::Command) -> clap::Command {
        match extra_command(command.get_name()) {
            Some(extra) => (extra.augment)(command),
            None => command.arg(Arg::new(ABSENT)),
        }
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        Extra::augment_args(command)
    }
}

impl FromArgMatches for Extra {
    fn from_arg_matches(_: &ArgMatches) -> Result<Extra, clap::Error> {
        Ok(Extra)
    }

    fn update_from_arg_matches(&mut self, _: &ArgMatches) -> Result<(), clap::Error> {
        Ok(())
    }
}

fn extra_command(name: &str) -> Option<&'static ExtraCommand> {
    EXTRA_COMMANDS.filled()?.iter().find(|command| command.name == name)
}

impl Command {
    /// Names the work, for the progress of steps that say nothing more exact. A command that serves, converses or streams
    /// has none, since its time is not spent waiting for a result.
    pub fn work(&self) -> Option<&'static str> {
        Some(match self {
            Command::Check(_) => "checking the files",
            Command::Run(_) => "running the scenario",
            Command::Test(_) => "testing the application",
            Command::Campaign(_) => "running the campaign",
            Command::Upgrade(_) => "running the scenario under both versions",
            Command::Confirm(_) => "repeating the failure and its fix",
            Command::Shrink(_) => "shrinking the failure",
            Command::Bench(_) => "running the benchmark",
            Command::Size(_) => "sizing the cluster",
            Command::Compare(_) => "comparing the results",
            Command::Calibrate(_) => "measuring the brokers",
            Command::Import(_) => "importing",
            Command::Replay(_) => "replaying the session",
            Command::Why(_) => "looking for the cause",
            Command::Inspect(_) => "repeating the run",
            Command::Verify(_) => "comparing the runs",
            Command::Init(_) | Command::List(_) | Command::Compose(_) | Command::Manual(_) => return None,
            Command::Worker | Command::Pod(_) | Command::Serve(_) | Command::Relay(_) => return None,
            Command::Sql(_) | Command::Debug(_) | Command::Log(_) => return None,
        })
    }

    /// Returns true for a command that writes files, which must not depend on anybody reading its output.
    pub fn writes_results(&self) -> bool {
        use Command::{
            Bench, Calibrate, Campaign, Compare, Confirm, Import, Replay, Run, Serve, Shrink, Size, Test, Why,
        };
        matches!(
            self,
            Bench(_)
                | Calibrate(_)
                | Campaign(_)
                | Compare(_)
                | Confirm(_)
                | Import(_)
                | Replay(_)
                | Run(_)
                | Serve(_)
                | Shrink(_)
                | Size(_)
                | Test(_)
                | Why(_)
        )
    }
}

impl Arguments {
    /// Parses the arguments of another process.
    pub fn from_words(words: &[String]) -> Result<Arguments, clap::Error> {
        Arguments::read(
            &ignoring_case(Arguments::command()).no_binary_name(true).try_get_matches_from(words)?,
        )
    }

    /// Parses the process's arguments.
    pub fn from_command_line() -> Result<Arguments, clap::Error> {
        let mut trial = help::grouped(ignoring_case(Arguments::command()));
        trial = help::with_fitted_examples(trial, help::width(), &Vec::from_iter(std::env::args_os()));
        // With clap's own `hide_short_help`, every `--help` would take three lines per flag.
        if std::env::args_os().take_while(|word| word != "--" && word != "--help").any(|word| word == "-h") {
            trial = help::brief(trial);
        }

        // This comes before the flags are read, since even the help of such a command needs them.
        let command = std::env::args_os().skip(1).find_map(|word| trial.find_subcommand(word));
        if command.is_some_and(|command| command.get_arguments().any(|flag| flag.get_id() == ABSENT)) {
            EXTRA_COMMANDS.get();
        }

        // A later word may be a command too, as in `trial rnu test`.
        let first_word = std::env::args_os().skip(1).find(|word| !word.as_encoded_bytes().starts_with(b"-"));
        let command = first_word.and_then(|word| trial.find_subcommand(word));
        let command = command.cloned();
        let matches = trial.try_get_matches().map_err(|error| match &command {
            Some(command) => crate::flag_tips::with_way(error, command),
            None => help::with_suggestion(error),
        })?;
        protect_inputs(&matches);
        Arguments::read(&matches)
    }

    fn read(matches: &ArgMatches) -> Result<Arguments, clap::Error> {
        let mut arguments = Arguments::from_arg_matches(matches)?;
        if let Some((name, flags)) = matches.subcommand()
            && let Some(extra) = extra_command(name)
        {
            arguments.extra = Some((extra.read)(flags)?);
        }
        Ok(arguments)
    }

    /// Runs the command.
    pub fn execute(self) -> anyhow::Result<Verdict> {
        Ok(match self.command {
            Command::Init(args) => init::init(&args)?.into(),
            Command::Check(args) => check::check(&args)?.into(),
            Command::Run(args) => run::run(*args)?,
            Command::Campaign(args) => campaign::campaign(&args)?,
            Command::Shrink(args) => shrink::shrink(&args)?.into(),
            Command::Bench(args) => bench::bench(&args)?,
            Command::Compare(args) => compare::compare(&args)?.into(),
            Command::List(args) => list::list(&args)?.into(),
            Command::Why(args) => why::why(&args)?.into(),
            Command::Inspect(args) => inspect::inspect(&args)?.into(),
            Command::Debug(args) => debug::debug(&args)?.into(),
            Command::Verify(args) => verify::verify(&args)?.into(),
            Command::Worker => trial_campaign::work(&crate::version::BUILD).map(|()| Verdict::Pass)?,
            _ => self.extra.expect("every other command is an extra one")()?,
        })
    }
}

/// Lets every flag with a fixed set of values accept them in any letter case.
fn ignoring_case(command: clap::Command) -> clap::Command {
    let relax = |arg: clap::Arg| if arg.get_action().takes_values() { arg.ignore_case(true) } else { arg };
    command.mut_args(relax).mut_subcommands(ignoring_case)
}

/// Keeps outputs away from the files that other flags name, since some of those are read late or by other programs.
fn protect_inputs(matches: &clap::ArgMatches) {
    const OUTPUTS: [&str; 7] = ["history", "html", "junit", "metrics", "out", "output", "record"];

    for id in matches.ids().map(clap::Id::as_str).filter(|id| !OUTPUTS.contains(id)) {
        for path in matches.try_get_many::<std::path::PathBuf>(id).into_iter().flatten().flatten() {
            files::protect(path);
        }
    }
    if let Some((_, inner)) = matches.subcommand() {
        protect_inputs(inner);
    }
}
