//! Removes the results of an earlier command, so that a command that fails does not leave them as its own.

use std::ffi::OsString;
use std::io::Read;
use std::path::Path;

use trial_campaign::JunitFile;
use trial_reports::JunitCase;

/// The results in a report, apart from its main file. Its TOML files stay, because they may be the input of this command.
const RESULTS: [&str; 8] = [
    "report.html",
    "recipe.json",
    "series.csv",
    "latency.csv",
    "timeline.csv",
    "runs.csv",
    "groups.csv",
    trial_size_report::STRIMZI_FILE,
];

/// Removes the report in `folder` if it has this main file; another command's report may be all that is left of a
/// long measurement. A folder that does not allow it gets its error when it is written.
pub fn remove_report(folder: &Path, record: &str) {
    if folder.join(record).exists() {
        for name in RESULTS.iter().chain([&record]) {
            std::fs::remove_file(folder.join(name)).ok();
        }
    }
}

/// Replaces a JUnit file by one errored case. If that fails too, the first error is the one to show.
pub fn report_bad_input(junit: &Path, suite: &str, error: &str) {
    if let Ok(mut file) = JunitFile::create(junit, suite) {
        let case = JunitCase::aborted("input".to_owned(), suite, "", &crate::out::masked(error));
        file.add(&case, None).and_then(|()| file.finish()).ok();
    }
}

/// Replaces the earlier JUnit file of a command line that cannot be parsed.
pub fn report_bad_flags(words: &[OsString], error: &str) {
    // The words after `--` belong to the user's application.
    let words = words.split(|word| word == "--").next().unwrap_or_default();
    let apart = words.windows(2).filter(|pair| pair[0] == "--junit").map(|pair| Path::new(&pair[1]));
    let joined = words.iter().filter_map(|word| word.to_str()?.strip_prefix("--junit=")).map(Path::new);
    // In a faulty command line, the word after the flag may just as well be the scenario.
    for junit in apart.chain(joined).filter(|file| is_xml(file)) {
        report_bad_input(junit, "trial", error);
    }
}

/// Returns true for a file that may be an earlier JUnit file.
pub fn is_xml(file: &Path) -> bool {
    let mut start = [0; 5];
    file.is_file()
        && std::fs::File::open(file).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == *b"<?xml"
}
