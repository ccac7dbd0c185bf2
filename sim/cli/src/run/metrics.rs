//! The `--metrics` file of `trial run`.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;
use trial_monitoring::prometheus::Samples;
use trial_text::format::counted;
use trial_text::quantity::format_span;

use crate::out::file::FlagFile;

/// Parses `--metrics-end` into ms since the Unix epoch.
pub fn end(text: &str) -> Result<i64, &'static str> {
    let time = if text.eq_ignore_ascii_case("now") {
        Some(SystemTime::now())
    } else {
        humantime::parse_rfc3339_weak(text).ok()
    };
    let since_epoch = time.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    since_epoch
        .map(|time| time.as_secs() as i64 * 1000)
        .ok_or("expected `now` or a UTC time such as 2026-03-01T12:00:00Z")
}

/// Writes the OpenMetrics file. Returns a description for the summary.
pub fn export(
    mut samples: Samples,
    file: FlagFile<'_>,
    end_ms: Option<i64>,
    may_thin: bool,
) -> Result<String> {
    if let Some(end_ms) = end_ms {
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
    Ok(format!(
        "{}: {} of {} series, from {start}{thinned}",
        file.path.display(),
        counted(exported.samples, "sample"),
        exported.series
    ))
}
