//! The figures of an object store, and the expectations about them.

use serde::{Deserialize, Serialize};
use trial_run_record::layout::{Block, Section, Summary};
use trial_run_record::{Expectation, ExpectationId, Presentation, Subject, Work};
use trial_text::format::{bytes, counted};

use crate::table::ExpectedStore;

/// The figures of a scenario's object store. They include the reads of the final audit.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct StoreRecord {
    /// The number of segments that it got in full.
    pub uploaded: u64,
    /// The number of segments that it has at the end, whole or not.
    pub segments: u64,
    /// The size of all objects at the end.
    pub bytes: u64,
    /// The number of writes.
    pub puts: u64,
    /// The number of reads.
    pub gets: u64,
    /// The number of deletions.
    pub deletes: u64,
    /// The bytes that were written.
    pub bytes_in: u64,
    /// The bytes that were read.
    pub bytes_out: u64,
    /// The price of the requests, in US dollars.
    pub request_dollars: f64,
}

impl StoreRecord {
    pub(crate) fn judge(&self, expected: &ExpectedStore) -> impl Iterator<Item = Expectation> + use<> {
        let bounds = [
            ("uploaded_min", expected.uploaded_min, true, self.uploaded, "gets at least", "segment"),
            ("reads_min", expected.reads_min, true, self.gets, "serves at least", "read"),
            ("segments_max", expected.segments_max, false, self.segments, "keeps at most", "segment"),
        ];
        bounds.into_iter().filter_map(|(key, bound, is_lower, found, claim, noun)| {
            let bound = bound?;
            Some(Expectation {
                id: ExpectationId::key(&format!("object_store.{key}")).bounded(bound),
                what: format!("the object store {claim} {}", counted(bound, noun)),
                met: if is_lower { found >= bound } else { found <= bound },
                found: counted(found, noun),
                subject: Subject::Other,
            })
        })
    }

    fn of_segments(&self) -> String {
        format!(
            "{} uploaded; it holds {} with {}",
            counted(self.uploaded, "segment"),
            self.segments,
            bytes(self.bytes)
        )
    }

    fn of_requests(&self) -> String {
        format!(
            "{} with {}, {} with {} and {}, for ${:.5}",
            counted(self.puts, "write"),
            bytes(self.bytes_in),
            counted(self.gets, "read"),
            bytes(self.bytes_out),
            counted(self.deletes, "deletion"),
            self.request_dollars
        )
    }
}

impl Presentation for StoreRecord {
    fn work(&self) -> Vec<Work> {
        Vec::from_iter(Work::active("uploaded", self.uploaded))
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.line("object store", self.of_segments());
        summary.line("its requests", self.of_requests());
    }

    fn sections(&self) -> Vec<Section> {
        let paragraphs =
            [format!("{}.", self.of_segments()), format!("Its requests: {}.", self.of_requests())];
        vec![Section::new("object-store", "Object store", paragraphs.map(Block::paragraph).into())]
    }
}
