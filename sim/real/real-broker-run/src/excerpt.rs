//! Picks the lines of the brokers' logs that a bug report needs.
//!
//! `brokers/excerpt.txt` has, from the first fault on, the brokers' warnings and what they logged about the topic or
//! group concerned. Beside it, `schedule.json` has the versions of Trial and Java, and a checksum of the jars.

use trial_real_brokers::{BrokersError, NEXT_RUN};
use trial_run_record::RunRecord;
use trial_sorted::{Sort, SortedMap};
use trial_user_files::OutputFolder;

const FILE: &str = "brokers/excerpt.txt";
/// The times that a host may say the same thing, but for its numbers.
const REPEATS_MAX: u32 = 4;
/// The lines that are kept of an error's exception.
const FRAMES_MAX: usize = 6;
/// The marks of faults, troubles and elections.
const ALWAYS: [&str; 8] = [
    "TRIAL ",
    "WARN ",
    "ERROR ",
    "FATAL ",
    "Exception in thread",
    "Completed transition to Leader",
    "Fencing broker",
    "BrokerLifecycleManager: ",
];

/// Merges what all hosts have said of troubles, and of the topics and groups that the violations concern.
pub(crate) fn write(report: &OutputFolder, record: &RunRecord) -> Result<(), BrokersError> {
    let facts = || record.violations.iter().map(|it| &it.facts);
    let topics = facts().flat_map(|it| &it.topic).map(|topic| format!("{topic}-"));
    let groups = facts()
        .flat_map(|it| &it.group)
        .flat_map(|group| [format!("roup {group} "), format!("GroupId {group}]")]);
    let subjects = Vec::from_iter(topics.chain(groups));

    // Before the first fault, the brokers only create the topics.
    let from_ns = record
        .timeline
        .faults
        .iter()
        .map(|it| it.from_ns)
        .min()
        .filter(|from| record.violations.iter().all(|it| it.at_ns >= *from));
    let from = from_ns.unwrap_or(0) / 1_000_000_000;

    let mut lines = Vec::new();
    for host in record.timeline.lanes.iter().map(|lane| &lane.host) {
        let Ok(log) = std::fs::read_to_string(report.path().join(format!("brokers/{host}.log"))) else {
            continue;
        };
        lines.extend(
            pick(&log, from, &subjects).map(|(time, text)| format!("{time:>10} {host} {text:.400}\n")),
        );
    }
    lines.stable_sort_by_key(|line| line[..10].to_owned());
    report.put(FILE, lines.concat().as_bytes())?;
    Ok(())
}

/// Lists lines of the last run in a log, from a second on, each with its time.
fn pick<'a>(log: &'a str, from: u64, subjects: &[String]) -> impl Iterator<Item = (&'a str, &'a str)> {
    let mut counts = SortedMap::new();
    let mut frames = FRAMES_MAX;
    let lines =
        log.rsplit(NEXT_RUN).next().unwrap_or(log).lines().filter_map(|it| it.trim_start().split_once(' '));

    lines
        .filter(move |(time, _)| {
            time.split_once('.').and_then(|(second, _)| second.parse().ok()) >= Some(from)
        })
        .filter(move |(_, text)| {
            let is_marked = ALWAYS.iter().any(|mark| text.contains(mark));
            if !is_marked && !text.starts_with("INFO ") {
                frames += 1;
                return frames <= FRAMES_MAX;
            }

            let count = counts
                .entry(text.replace(|it: char| it.is_ascii_digit(), ""))
                .and_modify(|it| *it += 1)
                .or_insert(1);
            let is_new = *count <= REPEATS_MAX || text.starts_with("TRIAL ");
            let is_kept = is_new && (is_marked || subjects.iter().any(|it| text.contains(it)));
            frames = if is_kept && text.starts_with(['E', 'F']) { 0 } else { FRAMES_MAX };
            is_kept
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_keeps_errors_and_the_topic_of_the_last_run() {
        let noise = " 3.00 WARN retry 1\n 3.00 \tat net\n".repeat(9);
        let log = format!(
            " 9.00 ERROR old\n 0.00 {NEXT_RUN}\n 0.50 WARN early\n 1.00 INFO a-0\n 1.00 INFO b-0\n 2.00 ERROR x\n 2.00 \tat y\n{noise}"
        );
        let picked = Vec::from_iter(pick(&log, 1, &["a-".to_owned()]).map(|(_, text)| text));
        assert_eq!(picked, [&["INFO a-0", "ERROR x", "\tat y"][..], &["WARN retry 1"; 4]].concat());
    }
}
