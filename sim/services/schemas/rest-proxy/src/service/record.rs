//! The figures of a proxy and its clients, and the expectations about them.

use serde::{Deserialize, Serialize};
use trial_run_record::layout::{Block, Section, Summary};
use trial_run_record::{Expectation, ExpectationId, Mishandling, Presentation, Subject, Work};
use trial_text::format::{count, counted};

use super::table::ExpectedRest;

/// The figures of a scenario's REST proxy.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct RestRecord {
    /// The number of requests that it answered.
    pub answered: u64,
    /// The number of requests that it answered with a server error.
    pub failed: u64,
    /// The number of records that it wrote and Kafka acknowledged.
    pub produced: u64,
    /// The number of records that it put into responses.
    pub served: u64,
    /// The number of the scenario's clients.
    pub clients: u32,
    /// The number of different records that the scenario's clients received.
    pub received: u64,
    /// The number of times that a record reached them again.
    pub received_again: u64,
    /// The number of records that they went past without receiving them.
    pub skipped: u64,
    /// The number of their reads that failed or timed out.
    pub failed_reads: u64,
}

impl RestRecord {
    pub(super) fn judge(&self, expected: &ExpectedRest) -> impl Iterator<Item = Expectation> + use<> {
        let bounds = [
            ("received_min", expected.received_min, true, self.received, "REST clients receive", "record"),
            (
                "read_again_max",
                expected.read_again_max,
                false,
                self.received_again,
                "REST clients receive again",
                "record",
            ),
            (
                "failed_reads_min",
                expected.failed_reads_min,
                true,
                self.failed_reads,
                "REST clients lose",
                "read",
            ),
            ("failed_max", expected.failed_max, false, self.failed, "the REST proxy fails", "request"),
        ];
        bounds.into_iter().filter_map(|(key, bound, is_lower, found, claim, noun)| {
            let bound = bound?;
            Some(Expectation {
                id: ExpectationId::key(&format!("rest.{key}")).bounded(bound),
                what: format!(
                    "{claim} at {} {}",
                    if is_lower { "least" } else { "most" },
                    counted(bound, noun)
                ),
                met: if is_lower { found >= bound } else { found <= bound },
                found: counted(found, noun),
                subject: Subject::Other,
            })
        })
    }

    fn of_proxy(&self) -> String {
        format!(
            "{} answered, {} with a server error; {} produced, {} served",
            counted(self.answered, "request"),
            count(self.failed),
            counted(self.produced, "record"),
            count(self.served)
        )
    }

    fn of_clients(&self) -> Option<String> {
        (self.clients > 0).then(|| {
            format!(
                "{} received, {} again, {} skipped; {} failed",
                counted(self.received, "record"),
                count(self.received_again),
                count(self.skipped),
                counted(self.failed_reads, "read")
            )
        })
    }
}

impl Presentation for RestRecord {
    fn record_counts(&self) -> Vec<(u64, Mishandling, &'static str)> {
        vec![(self.skipped, Mishandling::Dropped, "skipped by REST clients")]
    }

    fn work(&self) -> Vec<Work> {
        [Work::done("received", self.received)]
            .into_iter()
            .chain(Work::active("produced", self.produced))
            .collect()
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.line("rest", self.of_proxy());
        if let Some(clients) = self.of_clients() {
            summary.line("rest clients", clients);
        }
    }

    fn sections(&self) -> Vec<Section> {
        let clients = self.of_clients().map(|clients| format!("Its clients: {clients}."));
        let paragraphs = [format!("{}.", self.of_proxy())].into_iter().chain(clients);
        vec![Section::new("rest", "REST proxy", paragraphs.map(Block::paragraph).collect())]
    }
}
