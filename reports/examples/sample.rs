//! Writes sample run reports to an existing folder for visual inspection.

#[allow(dead_code, reason = "tests need the rest")]
#[path = "../tests/records/mod.rs"]
mod records;

use std::path::Path;
use std::process::ExitCode;

fn main() -> ExitCode {
    let Some(folder) = std::env::args().nth(1) else {
        return ExitCode::from(2);
    };
    let all = [
        ("leader-crash", records::leader_crash()),
        ("unclean", records::unclean()),
        ("empty", records::empty()),
        ("crowd", records::crowd()),
        ("small", records::small()),
    ];
    for (name, record) in all {
        let folder = Path::new(&folder).join(name);
        if trial_user_files::OutputFolder::at(&folder).put_all(&trial_reports::run_files(&record)).is_err() {
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}
