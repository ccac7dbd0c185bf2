//! Writes sample benchmark reports to an existing folder for visual inspection.

#[path = "../tests/records/bench.rs"]
mod bench;

use std::path::Path;
use std::process::ExitCode;

fn main() -> ExitCode {
    let Some(folder) = std::env::args().nth(1) else {
        return ExitCode::from(2);
    };
    let all =
        [("sweep", bench::sweep()), ("simulated", bench::simulated()), ("interrupted", bench::interrupted())];
    for (name, record) in all {
        let folder = Path::new(&folder).join(name);
        let report = trial_reports::BenchReport::stored(&record);
        let mut files = trial_reports::bench_files(&report);
        files.push(("summary.txt".to_owned(), trial_reports::bench_text(&report)));
        if trial_user_files::OutputFolder::at(&folder).put_all(&files).is_err() {
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}
