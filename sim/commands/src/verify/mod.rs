//! `trial verify`: checks that a run has the same trace hash across processes and wire formats.
//!
//! `trial verify` runs each variant in two processes, and once more with every message encoded and decoded. It names
//! the first event that differs.

mod real;

use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, bail};
use clap::Args;
use trial_reports::RunRecord;
use trial_runner::{RunSpec, Wire};
use trial_scenarios::catalog;
use trial_scenarios::footprint::Footprint;
use trial_scenarios::secret::Mask;

pub use self::real::{TRAILS, Trails};
use crate::flags;
use crate::input::{self, Named};
use crate::out::say;
use crate::out::status::Status;

/// One of the runs that must agree.
struct Way {
    name: &'static str,
    wire: Wire,
}

const WAYS: [Way; 3] = [
    Way { name: "first process", wire: Wire::Typed },
    Way { name: "second process", wire: Wire::Typed },
    Way { name: "messages as bytes", wire: Wire::Bytes },
];

/// `trial verify`.
#[derive(Debug, Args)]
#[command(after_help = "\
Exit codes: 0 all runs match, 1 a run diverged (the output shows the first differing event), 2 bad input.")]
pub struct VerifyArgs {
    /// The name of a built-in scenario or the path to a scenario file. Defaults to all built-in scenarios.
    pub scenario: Option<Named>,
    /// Seed for all runs.
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = flags::seed, allow_negative_numbers = true)]
    pub seed: u64,
    #[command(flatten)]
    real: real::RealVerifyArgs,
}

/// Returns true if the hashes match for every scenario and variant.
pub fn verify(args: &VerifyArgs) -> Result<bool> {
    let names: Vec<Named> = match &args.scenario {
        Some(name) => vec![name.clone()],
        None => catalog::FILES.iter().map(|(name, _)| Named::new(name)).collect(),
    };

    let mut equal = true;
    for named in &names {
        let name = named.as_str();
        let _status = Status::logged(&format!("comparing the runs of {name}"));
        let spec = RunSpec::new(input::source(named, None)?, args.seed);
        if args.real.is_wanted {
            return real::compare(&Verified { name, spec }, &args.real);
        }

        let scenario = spec.unedited_scenario()?;
        let footprint = Footprint::of(&scenario, None);
        footprint.admit()?;
        for variant in scenario.all_variants() {
            equal &= Verified { name, spec: RunSpec { variant, ..spec.clone() } }.compare(footprint)?;
        }
    }
    Ok(equal)
}

/// The run to verify.
struct Verified<'a> {
    /// The scenario as it was named.
    name: &'a str,
    spec: RunSpec,
}

impl Verified<'_> {
    fn compare(&self, footprint: Footprint) -> Result<bool> {
        // Run in parallel to use all cores, if there is room for three runs that far outgrow their estimate.
        let is_parallel =
            trial_memory_budget::parallel_max(footprint.bytes().saturating_mul(4)) >= WAYS.len();
        let parts = if is_parallel { WAYS.len() } else { 1 };
        let start = |wire| self.start(wire, &["--json"], parts);
        let children = WAYS.map(|way| (way.wire, is_parallel.then(|| start(way.wire))));
        let [first, rest @ ..] = children.map(|(wire, child)| {
            let printed = self.finish(child.unwrap_or_else(|| start(wire))?)?;
            serde_json::from_str::<RunRecord>(&printed).context("reading the record of a child process")
        });

        let first = first?;
        for (other, way) in rest.into_iter().zip(&WAYS[1..]) {
            let other = other?;
            if other.trace_hash != first.trace_hash {
                say!(
                    "{} DIFFERS: {} in the first process, {} with {}",
                    self.title(),
                    first.trace_hash,
                    other.trace_hash,
                    way.name
                );
                self.print_difference(way.wire, &first, &other)?;
                return Ok(false);
            }
        }

        say!("{} {} equal in two processes and with messages as bytes", self.title(), first.trace_hash);
        Ok(true)
    }

    fn title(&self) -> String {
        match self.spec.variant.to_string().as_str() {
            "" => format!("{:<20} seed {:<6}", self.name, self.spec.seed),
            variant => format!("{:<20} seed {:<6} {variant}", self.name, self.spec.seed),
        }
    }

    /// Finds the checkpoint interval where the runs diverge, reruns both to get its events, and prints the first
    /// difference.
    fn print_difference(&self, wire: Wire, first: &RunRecord, other: &RunRecord) -> Result<()> {
        let equal = first.checkpoints.iter().zip(&other.checkpoints).take_while(|(a, b)| a == b).count();
        let from = equal.checked_sub(1).map_or(0, |i| first.checkpoints[i].0) + 1;
        let to = first.checkpoints.get(equal).map_or(first.events.max(other.events), |c| c.0);
        let range = format!("{from}-{to}");

        let one = self.finish(self.start(Wire::Typed, &["--events", &range], 1)?)?;
        let two = self.finish(self.start(wire, &["--events", &range], 1)?)?;
        match one.lines().zip(two.lines()).find(|(a, b)| a != b) {
            Some((a, b)) => say!("the first event that differs:\n  {a}\n  {b}"),
            None => say!("events {range} matched on a rerun, so the difference is not reproducible"),
        }
        Ok(())
    }

    /// Starts the run in a process that gets one of `parts` equal shares of the memory.
    fn start(&self, wire: Wire, more: &[&str], parts: usize) -> Result<Child> {
        let mut command = Command::new(std::env::current_exe().context("cannot locate the trial binary")?);
        trial_memory_budget::share(&mut command, parts);
        let arguments = RunSpec { wire, ..self.spec.clone() }.arguments(&Mask::default(), &Path::to_owned);
        command.args(arguments).args(more).stdout(Stdio::piped()).spawn().context("starting a child process")
    }

    /// Waits for a child process and returns its stdout.
    fn finish(&self, child: Child) -> Result<String> {
        let output = child.wait_with_output().context("waiting for a child process")?;
        // Any verdict has a hash to compare. Bad input shares its exit code with one, but prints no result.
        if !matches!(output.status.code(), Some(0..=2)) || output.stdout.is_empty() {
            bail!("the child process for {} ended with {}", self.name, output.status);
        }
        String::from_utf8(output.stdout).context("reading a child process")
    }
}
