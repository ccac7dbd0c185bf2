//! Turns the known errors of an entry into complaints.

use trial_import_logs::family::ClientFamily;
use trial_import_logs::names::Entry;
use trial_import_logs::table::{Match, TABLE, Wording, lowered};
use trial_run_record::SymptomKind::{self, FailedSends, PollTimeout, RefusedWrites};
use trial_text::sieve::around;

use super::Reader;
use super::stamp::Stamp;
use crate::evidence::complaints::{Complaint, is_of_producer};

/// The words with which clients report a send after all of its retries.
const FINAL: [&str; 8] = [
    "error when sending message",
    "exception thrown when sending",
    "kafkaproducerexception",
    "delivery failed",
    "delivery failure",
    "failed to deliver",
    "produceexception",
    "failed to produce message",
];
/// A coordinator logs the errors of its own writes and of members that it has never seen again.
const OF_COORDINATORS: [&str; 4] = [
    "[groupcoordinator ",
    "[groupmetadatamanager ",
    "[transactioncoordinator ",
    "[transaction state manager ",
];

impl Reader<'_> {
    /// Returns true if the entry tells of harm to a client. `logged` is the last line with a level, which dates a
    /// stack trace.
    pub(super) fn harm(&mut self, entry: Entry<'_>, logged: &str, errors: &[Match]) -> bool {
        let logged = Entry { text: logged, lower: &lowered(logged) };
        let is_final = FINAL.iter().any(|mark| entry.has(mark) || logged.has(mark));

        let mut has_harm = false;
        for found in errors {
            let Some((kind, name)) = harm_of(*found, entry, is_final) else { continue };
            let mut complaint = Complaint { kind, name, topic: None, group: None };
            if !is_of_producer(kind) {
                complaint.group = entry.group().or_else(|| logged.group()).map(str::to_owned);
            } else if is_final {
                complaint.topic = entry.topic().or_else(|| logged.topic()).map(str::to_owned);
            } else {
                complaint.topic = entry.topic().map(str::to_owned);
            }

            let is_internal = complaint.topic.as_ref().is_some_and(|it| it.starts_with('_'));
            let stamp = self.stamp(entry.text, found.at, logged.text);
            if is_internal || !self.evidence.complaints.add(complaint, stamp) {
                self.evidence.unplaced.add(name, 1);
            }
            has_harm = true;
        }

        if has_harm {
            self.understand(ClientFamily::of(entry, errors));
        }
        has_harm
    }

    /// Notes errors that are no harm in themselves. `counted_as` is the entry's name among the unplaced errors.
    pub(super) fn setbacks(&mut self, entry: Entry<'_>, errors: &[Match], counted_as: Option<&str>) {
        let family = ClientFamily::of(entry, errors);
        let mut has_trouble = false;
        for found in errors.iter().filter(|it| !TABLE.known[it.error].symptoms.is_empty()) {
            // Any program can log a refused connection.
            let is_of_kafka = !TABLE.rules[found.error].is_minor || family.is_some() || entry.has("kafka");
            if is_of_kafka {
                has_trouble |= self.evidence.complaints.add_setback(*found, entry, counted_as);
            }
        }

        if has_trouble {
            self.understand(family);
        }
    }

    fn understand(&mut self, family: Option<ClientFamily>) {
        self.evidence.complaints.has_librdkafka |= family == Some(ClientFamily::Librdkafka);
        self.evidence.lines += 1;
        self.tally.understood += 1;
    }

    /// Returns the time of an entry whose error is at `at`.
    fn stamp(&mut self, entry: &str, at: usize, logged: &str) -> Option<Stamp> {
        // librdkafka's own layout is `%4|1745333196.160|`.
        let head = around(&entry[..at], "%").and_then(|(_, rest)| rest.get(1..)?.strip_prefix('|'));
        head.and_then(|it| self.stamps.of_line(it, it.len()))
            .or_else(|| self.stamps.of_line(entry, at))
            .or_else(|| self.stamps.of_line(logged, 0))
    }
}

/// Returns the symptom and the name of an error that is a harm.
fn harm_of(found: Match, entry: Entry<'_>, is_final: bool) -> Option<(SymptomKind, &'static str)> {
    let rules = &TABLE.rules[found.error];
    if found.wording != Wording::Telling {
        return None;
    }

    let kind = match rules.harm {
        // librdkafka retries a refusal without a word, so its wrappers see only the last.
        Some(RefusedWrites) if is_final || entry.has("kafkaerror{") => FailedSends,
        // A member tells its coordinator why it leaves.
        Some(PollTimeout) => PollTimeout,
        Some(_) if OF_COORDINATORS.iter().any(|mark| entry.has(mark)) => return None,
        Some(kind) => kind,
        None if is_final && !rules.is_minor => return Some((FailedSends, rules.code.as_deref()?)),
        None => return None,
    };
    Some((kind, rules.name.as_deref()?))
}
