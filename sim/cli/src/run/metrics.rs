//! The `--metrics` file of `trial run`.

use std::time::UNIX_EPOCH;

use anyhow::Result;
use trial_commands::out::file::FlagFile;
use trial_commands::run::RunArgs;
use trial_monitoring::prometheus::Samples;
use trial_runner::Finished;
use trial_text::format::counted;
use trial_text::quantity::format_span;

/// Writes the OpenMetrics file. Returns a description for the summary.
pub fn export(args: &RunArgs, finished: &mut Finished, file: FlagFile<'_>) -> Result<Option<String>> {
    let Some(mut samples) = finished.samples.take().map(Samples::of_run) else { return Ok(None) };
    let may_thin = args.alerts.scrape_interval.is_none();
    if let Some(end_ms) = args.metrics_end {
        samples.end_at(end_ms);
    }
    let mut exported = None;
    file.fill(&mut |mut out| samples.write_open_metrics(&mut out, may_thin).map(|it| exported = Some(it)))?;
    let exported = exported.expect("the file was filled");

    let start = humantime::format_rfc3339_seconds(
        UNIX_EPOCH + std::time::Duration::from_millis(samples.wall_start_ms.max(0) as u64),
    );
    let thinned = exported.partition_interval.map_or(String::new(), |interval| {
        format!("; partitions only every {}, unless you set --scrape-interval", format_span(interval))
    });
    Ok(Some(format!(
        "{}: {} of {} series, from {start}{thinned}",
        file.path.display(),
        counted(exported.samples, "sample"),
        exported.series
    )))
}
