//! `trial calibrate`: fits a machine profile to a real cluster.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use trial_bench::amounts;
use trial_bench::session::ProgressListener;
use trial_bench_real::BenchCluster;
use trial_bench_real::calibrate::{
    self, Budget, Calibration, CheckFigures, CostProbe, Latencies, Measurement, Measurements, PacedProbe,
    ProbeTarget,
};
use trial_commands::bench::{MachineFlags, TerminalProgress};
use trial_commands::flags::remote::RemoteArgs;
use trial_commands::out::file::FlagFile;
use trial_commands::out::say;
use trial_node::Span;
use trial_reports::words::{bytes_rate, shell_word};
use trial_scenarios::Machine;
use trial_text::format::{bytes, precise_span};
use trial_world::Hardware;

/// `trial calibrate`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial calibrate --bootstrap broker:9092 --machine m6i.xlarge --dry-run   show the load, send nothing
  trial calibrate --bootstrap broker:9092 --machine m6i.xlarge             write calibrated.csv
  trial bench --machines calibrated.csv --machine calibrated               simulate those machines

Exit codes: 0 done, 2 bad input or a cluster that has other users.")]
#[command(mut_args = RemoteArgs::adapt(
    |bootstrap| bootstrap.required_unless_present("command_config").help("The Kafka cluster to measure"),
    |config| config.help("A properties file with connection settings (TLS, SASL)"),
))]
pub struct Calibrate {
    #[command(flatten)]
    remote: RemoteArgs,
    /// The time under load, for all probes together.
    #[arg(long, value_name = "TIME", default_value = "6m", value_parser = amounts::span)]
    duration: Span,
    /// Only say how much load the calibration would be.
    #[arg(long)]
    dry_run: bool,
    /// Run even if the cluster has topics or groups. Their clients will be slowed down.
    #[arg(long)]
    despite_other_users: bool,
    /// The name of the fitted machine type.
    #[arg(long, value_name = "NAME", default_value = "calibrated")]
    name: String,
    /// The machines file to create.
    #[arg(long = "output", short, value_name = "FILE", default_value = "calibrated.csv")]
    out: PathBuf,
    #[command(flatten)]
    hardware: MachineFlags,
}

/// Runs the probes, fits the machine and writes its file.
pub fn calibrate(args: &Calibrate) -> Result<bool> {
    check(args)?;
    let mut table = Machine::default();
    let fleet = args.hardware.apply(&mut table)?;
    let base = table.catalog()?.machine(&fleet.name)?.clone();

    let mut cluster = crate::bench::real::cluster(&args.remote)?;
    let budget = announce(args, &mut cluster)?;
    if args.dry_run {
        return Ok(true);
    }
    if let Some(sign) = cluster.other_users().filter(|_| !args.despite_other_users) {
        bail!(
            "the cluster may have other users ({sign}), so no load was sent; use an idle cluster, or pass --despite-other-users"
        );
    }

    let mut probing = Probing { cluster, progress: TerminalProgress::new(false, true)? };
    let measured = Measurements::take(&mut probing, budget)?;

    probing.progress.say("fitting");
    let calibration = calibrate::fit(&probing.cluster.simulation(&fleet), &measured)?;
    probing.progress.done();

    let source =
        format!("trial calibrate of {}, {}", base.name, humantime::format_rfc3339_seconds(SystemTime::now()));
    let machine = calibration.machine(&base, args.name.clone(), source);
    FlagFile::check("--output", &args.out)?.write(&machine.to_csv())?;

    summarize(&base.name, &fleet.brokers, &calibration);
    if let Some(failure) = &machine.failed_check {
        say!(
            "note: The fit failed its check: {failure}. Calibrate for longer on a quiet cluster, and compare nic and zone_latency with your network."
        );
    }
    let file = args.out.display().to_string();
    say!("\n  use it  trial bench --machines {} --machine {}", shell_word(&file), shell_word(&args.name));
    Ok(true)
}

/// Runs probes until the user interrupts them.
struct Probing {
    cluster: BenchCluster,
    progress: TerminalProgress,
}

impl Probing {
    fn unless_interrupted<T>(&self, result: T) -> Result<T> {
        ensure!(!self.progress.is_interrupted(), "interrupted; no profile was written");
        Ok(result)
    }
}

impl ProbeTarget for Probing {
    type Error = anyhow::Error;

    fn throughput(&mut self, probe: CostProbe, budget: Budget) -> Result<Measurement> {
        let result = self.cluster.probe(probe, budget, &mut self.progress);
        self.unless_interrupted(result.with_context(|| format!("the {} probe", probe.name()))?)
    }

    fn latency(&mut self, probe: PacedProbe, step: Span) -> Result<Vec<Latencies>> {
        let result = self.cluster.paced_probe(probe, step, &mut self.progress);
        self.unless_interrupted(result.context("the latency probe")?)
    }
}

fn check(args: &Calibrate) -> Result<()> {
    let is_name = args.name.starts_with(char::is_alphanumeric);
    ensure!(is_name, "--name: must start with a letter or digit");
    ensure!(args.duration >= Span::from_secs(1), "--duration: must be at least 1s");
    let out = args.out.display();
    ensure!(
        args.dry_run || !args.out.exists(),
        "--output {out}: exists already; remove it or choose another file"
    );
    let folder = args.out.parent().filter(|folder| *folder != Path::new(""));
    ensure!(folder.is_none_or(Path::is_dir), "--output {out}: its folder does not exist; create it first");
    Ok(())
}

/// Decides how much each probe may write, and says so.
fn announce(args: &Calibrate, cluster: &mut BenchCluster) -> Result<Budget> {
    let brokers = cluster.brokers();
    let budget = cluster.budget(args.duration)?;

    say!("{}", cluster.name());
    say!(
        "Each probe writes to a temporary topic as fast as it can, for {} or until it has written:",
        precise_span(budget.time.0)
    );
    for probe in CostProbe::ALL {
        let written = bytes(budget.bytes * u64::from(probe.replicas(brokers)));
        say!("  {:<5} {written:>9}  {}", probe.name(), probe.describe());
    }
    say!("The other half of the time measures latency: {}.", PacedProbe::DESCRIPTION);
    Ok(budget)
}

fn summarize(base: &str, before: &Hardware, calibration: &Calibration) {
    let costs = |Hardware { cpu_percent, pause_percent, disk, .. }: &Hardware| {
        let pauses = pause_percent.unwrap_or(*cpu_percent);
        let fsync = precise_span(disk.latency.0);
        format!("{cpu_percent:>7} % {pauses:>5} % {fsync:>9} {:>10}", bytes_rate(disk.bytes.per_s as f64))
    };
    say!("\n{:20}CPU time  pauses     fsync       disk  check: throughput       p50       p99", "");
    for (name, costs, CheckFigures { bytes_per_s, p50, p99 }) in [
        (base, costs(before), calibration.check_before),
        ("fitted", costs(&calibration.hardware), calibration.check_after),
        ("measured", String::new(), calibration.check_measured),
    ] {
        let [p50, p99] = [p50.0, p99.0].map(precise_span);
        say!("  {name:<16} {costs:38} {:>18} {p50:>9} {p99:>9}", bytes_rate(bytes_per_s as f64));
    }

    say!("\nThe loads of the check were not used for the fit.");
    say!("Cores, memory, network and IOPS are not measured; they come from {base} and --machine-config.");
    for note in &calibration.notes {
        say!("note: {note}");
    }
}
