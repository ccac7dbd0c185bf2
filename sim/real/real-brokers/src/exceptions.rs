//! Finds the exceptions in a server's output that no fault accounts for.
//!
//! An exception in a broker's log is unexpected unless its innermost cause is an error of the protocol or of I/O, a
//! timeout or an interruption. A follower that only logs its leader's error does not count, since the leader logs the
//! cause. The report lists up to 20 kinds for each server, and each violation's evidence ends with the last one before
//! it.

use trial_node::Time;

/// The classes that a cut link, a broken disk, a refused request or a shutdown causes.
const EXPECTED: [&str; 16] = [
    // Each worker of Connect tries to create the connectors, and all but one are refused.
    "org.apache.kafka.connect.errors.AlreadyExistsException",
    "org.apache.kafka.connect.runtime.rest.errors.ConnectRestException",
    "org.apache.kafka.connect.runtime.distributed.RebalanceNeededException",
    "org.apache.kafka.common.errors.",
    "org.apache.kafka.common.InvalidRecordException",
    "org.apache.kafka.storage.internals.log.CorruptIndexException",
    "org.apache.kafka.storage.internals.log.CorruptSnapshotException",
    "org.apache.kafka.raft.errors.NotLeaderException",
    "java.io.",
    "java.net.",
    "java.nio.channels.",
    "java.nio.file.",
    "java.lang.InterruptedException",
    "java.util.concurrent.CancellationException",
    "java.util.concurrent.RejectedExecutionException",
    "java.util.concurrent.TimeoutException",
];
/// A start on a broken disk ends with one of these, and Kafka drops the I/O error behind it.
const UNREADABLE_DISK: [&str; 2] = ["No readable meta.properties", "`meta.properties` could not be loaded"];
/// A follower logs its leader's error code after this. The leader logs the cause, such as a failed read, and is judged by that.
const LEADERS_ERROR: &str = "] Error for partition ";
const LEVELS: [&str; 6] = ["TRACE ", "DEBUG ", "INFO ", "WARN ", "ERROR ", "FATAL "];
/// The different exceptions that are kept for one server.
const KINDS_MAX: usize = 20;

/// The first of the exceptions of one class that a server has logged from one place.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Exception {
    /// The time of its line.
    pub at: Time,
    /// The number of them.
    pub count: u64,
    /// The line that it follows.
    pub message: String,
    /// The class and the text of its innermost cause.
    pub cause: String,
    /// The innermost frame in Kafka's code.
    pub place: String,
}

#[derive(Clone, Default)]
pub(crate) struct Exceptions {
    found: Vec<Exception>,
    /// The entry of the log that is being read.
    open: Exception,
}

impl Exceptions {
    pub fn read(&mut self, at: Time, line: &str) {
        let uncaught = line.strip_prefix("Exception in thread \"").and_then(|rest| rest.split_once("\" "));
        if uncaught.is_some() || LEVELS.iter().any(|level| line.starts_with(level)) {
            self.close();
            self.open = Exception { at, count: 1, message: format!("{line:.300}"), ..Exception::default() };
        }

        let text = uncaught.map_or(line.trim_start_matches("Caused by: "), |(_, rest)| rest);
        if is_throwable(class_of(text)) {
            self.open.cause = format!("{text:.300}");
            self.open.place.clear();
        } else if let Some(frame) =
            line.strip_prefix("\tat ").filter(|it| self.open.place.is_empty() && it.contains("kafka."))
        {
            self.open.place.extend(frame.split_inclusive(')').next());
        }
    }

    pub fn all(mut self) -> Vec<Exception> {
        self.close();
        self.found
    }

    fn close(&mut self) {
        let new = std::mem::take(&mut self.open);
        let class = class_of(&new.cause);
        let is_unknown = class.ends_with("UnknownServerException") && !new.message.contains(LEADERS_ERROR);
        let is_expected = EXPECTED.iter().any(|it| class.starts_with(it)) && !is_unknown;
        if class.is_empty() || is_expected || UNREADABLE_DISK.iter().any(|it| new.cause.contains(it)) {
            return;
        }

        let has_room = self.found.len() < KINDS_MAX;
        match self.found.iter_mut().find(|it| class_of(&it.cause) == class && it.place == new.place) {
            Some(known) => known.count += 1,
            None => self.found.extend(has_room.then_some(new)),
        }
    }
}

/// Returns true if the jars do not fit each other or the JVM, which is no finding about Kafka.
pub(crate) fn is_linkage_error(line: &str) -> bool {
    let class = class_of(line.trim_start_matches("Caused by: ")).strip_prefix("java.lang.");
    matches!(
        class,
        Some(
            "UnsupportedClassVersionError" | "NoSuchMethodError" | "NoSuchFieldError" | "AbstractMethodError"
        )
    )
}

fn class_of(text: &str) -> &str {
    text.split_once(':').map_or(text, |(class, _)| class)
}

fn is_throwable(class: &str) -> bool {
    (class.ends_with("Exception") || class.ends_with("Error"))
        && class.contains('.')
        && !class.contains([' ', '\t'])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(log: &str) -> Vec<String> {
        let mut exceptions = Exceptions::default();
        (0..).zip(log.lines()).for_each(|(at, line)| exceptions.read(Time(at), line));
        exceptions
            .all()
            .iter()
            .map(|it| format!("{} x{} {} {}", it.at.0, it.count, it.cause, it.place))
            .collect()
    }

    #[test]
    fn the_innermost_cause_decides() {
        let [bug, io] = ["java.lang.IllegalStateException: no", "java.io.IOException: gone"];
        let entry = |outer, inner| {
            format!(
                "WARN A: b\n{outer}\n\tat kafka.O.f(O:1)\nCaused by: {inner}\n\tat java.U.g(U:2)\n\tat kafka.I.h(I:3) ~[k.jar]\n"
            )
        };

        assert_eq!(found(&entry(bug, io)), [""; 0]);
        assert_eq!(
            found(&(entry(bug, io) + &entry(io, bug).repeat(2))),
            [format!("6 x2 {bug} kafka.I.h(I:3)")]
        );
    }

    #[test]
    fn a_start_on_a_broken_disk_is_expected() {
        assert_eq!(found("java.lang.RuntimeException: No readable meta.properties files found."), [""; 0]);
    }

    #[test]
    fn an_unknown_error_counts_unless_a_follower_only_repeats_it() {
        let after =
            |line| found(&format!("{line}\norg.apache.kafka.common.errors.UnknownServerException: no")).len();
        assert_eq!(
            after("ERROR ReplicaFetcherThread: [ReplicaFetcher] Error for partition a-0 at offset 2"),
            0
        );
        assert_eq!(after("ERROR KafkaApis: [KafkaApi-1] Unexpected error handling request"), 1);
    }

    #[test]
    fn an_uncaught_one_counts_and_a_mention_does_not() {
        assert_eq!(found("Exception in thread \"a b\" scala.MatchError: 1"), ["0 x1 scala.MatchError: 1 "]);
        assert_eq!(
            found("INFO A: retrying after java.lang.IllegalStateException\n\tclass = a.Error"),
            [""; 0]
        );
    }
}
