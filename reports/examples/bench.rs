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
        let written =
            std::fs::create_dir_all(&folder).is_ok() && trial_reports::write_bench(&record, &folder).is_ok();
        let said = std::fs::write(folder.join("summary.txt"), trial_reports::to_text(&record)).is_ok();
        if !written || !said {
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}
