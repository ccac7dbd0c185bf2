//! Puts what a test has shown into the answer for its adapter.

use trial_sorted::SortedSet;

use super::clients::Consumer;
use super::story::{Worker, Write};
use super::{Reply, Strictness};
use crate::observer::Duplicate;

/// A sentence for the user.
#[derive(Debug, PartialEq)]
pub(super) enum Finding {
    /// A duplicate of the application, with its cure.
    Duplicate { test: String, what: String, cure: &'static str, is_retry: bool },
    /// Something that was not checked, or that may be the test's own doing. It is told only once.
    Note(String),
}

/// The answers for the tests of one cluster.
pub(super) struct Answers {
    strictness: Strictness,
    told: SortedSet<String>,
    /// The duplicates that were told.
    pub duplicates: Vec<Duplicate>,
}

impl Finding {
    pub fn not_checked(consumer: &Consumer, why: &str) -> Finding {
        Finding::Note(format!("{} got no input again, because it {why}.", consumer.name()))
    }

    /// Judges a record that a producer sent again after its response was lost.
    pub fn of_retry(test: &str, write: &Write, client_id: &str, worker: Option<&Worker>) -> Finding {
        let Some(worker) = worker else {
            return Finding::Note(format!(
                "client `{client_id}` writes to `{}` twice if a response is lost. If that is your application, turn \
                 on idempotence in its producer.",
                write.partition.topic.as_str()
            ));
        };

        let (place, group) = (write.place(), worker.consumer.name());
        Finding::Duplicate {
            test: test.to_owned(),
            what: format!("the response to {place} was lost, and {group} wrote it a second time."),
            cure: "Turn on idempotence in its producer.",
            is_retry: true,
        }
    }
}

impl Answers {
    pub fn new(strictness: Strictness) -> Answers {
        Answers { strictness, told: SortedSet::new(), duplicates: Vec::new() }
    }

    pub fn send(&mut self, findings: Vec<Finding>, reply: Reply) {
        let mut lines = Vec::new();
        let mut has_duplicate = false;
        for finding in findings {
            match finding {
                Finding::Duplicate { test, what, cure, is_retry } => {
                    has_duplicate = true;
                    self.duplicates.push(Duplicate { what: format!("{test}: {what} {cure}"), is_retry });
                    lines.push(format!("{test}: {what}"));
                    let indent = Some(test.chars().count()).filter(|width| *width <= 30).unwrap_or(0) + 2;
                    lines.push(format!("{:indent$}{cure}", ""));
                }
                Finding::Note(note) if self.told.insert(note.clone()) => lines.push(format!("note: {note}")),
                Finding::Note(_) => {}
            }
        }

        let fails = has_duplicate && self.strictness == Strictness::Fail;
        drop(reply.send(Ok(serde_json::json!({ "lines": lines, "fails": fails }).to_string())));
    }
}
