//! Turns round a log that has its newest line first.

use trial_import_logs::lines::is_of_log;
use trial_text::sieve::shaped;

use super::stamp::Stamps;

/// The number of lines that tell a log's direction.
const SAMPLE: usize = 5_000;

pub(super) fn is_newest_first(text: &str, stamps: &mut Stamps) -> bool {
    let lines = text.lines().take(SAMPLE).filter(|line| is_of_log(line));
    let times = Vec::from_iter(lines.filter_map(|line| Some(stamps.of_line(line, line.len())?.at)));
    let falls = times.windows(2).filter(|two| two[0] > two[1]).count();
    let rises = times.windows(2).filter(|two| two[0] < two[1]).count();
    // Logs that were joined fall once at each seam.
    falls > 2 * rises
}

/// `tac` also turns round the lines of one message, and the export of a search does not.
pub(super) fn oldest_first(text: &str) -> String {
    let lines = Vec::from_iter(text.lines());
    let has_time = |line: &str| !shaped(line, "00:00:00").is_empty();
    let opens = |head: &str, next: &str| {
        (head.trim_end().ends_with("values:") && next.contains(" = "))
            || (head.contains("Exception") && next.starts_with("\tat "))
    };
    let upright = lines.windows(2).filter(|two| opens(two[0], two[1])).count();
    let upside_down = lines.windows(2).filter(|two| opens(two[1], two[0])).count();

    let messages = lines.chunk_by(|_, next| upright >= upside_down && !has_time(next));
    messages.rev().flatten().flat_map(|line| [line, "\n"]).collect()
}
