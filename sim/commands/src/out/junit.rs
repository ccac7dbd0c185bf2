//! Replaces an earlier JUnit file when a command fails, so that CI does not publish it as this command's result.

use std::ffi::OsString;
use std::path::Path;

use trial_campaign::JunitFile;
use trial_reports::JunitCase;

/// Writes one errored case, unless the file holds something other than test results.
pub fn report_bad_input(junit: &Path, suite: &str, error: &str) {
    JunitFile::new(junit, suite).abort(&input_error(suite, error), None);
}

/// The case for an error that belongs to no run.
pub fn input_error(suite: &str, error: &str) -> JunitCase {
    JunitCase::aborted("input".to_owned(), suite, "", &super::masked(error))
}

/// The start of the error for a JUnit file that cannot be written.
pub fn unwritten(path: &Path) -> String {
    super::file::unwritten("--junit", path)
}

/// Replaces the earlier JUnit file of a command line that cannot be parsed.
pub fn report_bad_flags(words: &[OsString], error: &str) {
    // The words after `--` belong to the user's application.
    let words = words.split(|word| word == "--").next().unwrap_or_default();
    let apart = words.windows(2).filter(|pair| pair[0] == "--junit").map(|pair| Path::new(&pair[1]));
    let joined = words.iter().filter_map(|word| word.to_str()?.strip_prefix("--junit=")).map(Path::new);
    // In a faulty command line, the word after the flag may just as well be the scenario.
    for junit in apart.chain(joined).filter(|file| file.is_file()) {
        report_bad_input(junit, "trial", error);
    }
}
