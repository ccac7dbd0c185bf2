//! Keeps what an application exchanges outside the simulated world: the requests that it gets, and its calls of databases
//! and services. Together with the world's trace, that is all that a try consists of.

use trial_node::Time;
use trial_proxy::Call;
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

/// The exchanges of one try, as hashes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Transcript {
    /// The texts that differ between two runs by design, such as the name of the try's database.
    varying: Vec<String>,
    entries: Vec<Entry>,
}

#[derive(Clone, Debug)]
struct Entry {
    at: Time,
    /// `None` for a request of Trial's own.
    statement: Option<String>,
    request: u64,
    answer: u64,
}

impl Transcript {
    /// Leaves a text out of all hashes.
    pub fn ignore(&mut self, text: String) {
        self.varying.push(text);
    }

    pub fn add_call(&mut self, at: Time, Call { statement, request, answer }: Call) {
        let (request, answer) = (self.hash_of(&request), self.hash_of(&answer));
        self.entries.push(Entry { at, statement: Some(statement), request, answer });
    }

    /// Adds the application's answer to one of Trial's requests.
    pub fn add_answer(&mut self, at: Time, number: usize, answer: &[u8]) {
        self.entries.push(Entry {
            at,
            statement: None,
            request: number as u64,
            answer: self.hash_of(answer),
        });
    }

    /// Extends the hash of the world's trace. `rows` are the sorted ids that `--result` has printed.
    pub fn hash(&self, trace_hash: &str, rows: &[&String]) -> String {
        if self.entries.is_empty() && rows.is_empty() {
            return trace_hash.to_owned();
        }

        let mut hasher = Xxh3::new();
        hasher.update(trace_hash.as_bytes());
        for entry in &self.entries {
            hasher.update([entry.at.0, entry.request, entry.answer].map(u64::to_le_bytes).as_flattened());
        }
        for id in rows {
            hasher.update(&xxh3_64(id.as_bytes()).to_le_bytes());
        }
        format!("{:032x}", hasher.digest128())
    }

    /// Returns the statement at which two runs part, if both made the same call there and got different answers.
    pub fn first_different_answer(&self, other: &Transcript) -> Option<&str> {
        let mut pairs = self.entries.iter().zip(&other.entries);
        let (ours, theirs) =
            pairs.find(|(ours, theirs)| (ours.request, ours.answer) != (theirs.request, theirs.answer))?;
        if ours.request == theirs.request { ours.statement.as_deref() } else { None }
    }

    fn hash_of(&self, mut bytes: &[u8]) -> u64 {
        let mut kept = Vec::with_capacity(bytes.len());
        while let Some((first, rest)) = bytes.split_first() {
            bytes = match self.varying.iter().find_map(|text| bytes.strip_prefix(text.as_bytes())) {
                Some(after) => after,
                None => {
                    kept.push(*first);
                    rest
                }
            };
        }
        xxh3_64(&kept)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transcript(name: &str, calls: &[(&str, &str)]) -> Transcript {
        let mut transcript = Transcript::default();
        transcript.ignore(name.to_owned());
        for (statement, answer) in calls {
            let call = Call {
                statement: (*statement).to_owned(),
                request: (*statement).into(),
                answer: (*answer).into(),
            };
            transcript.add_call(Time::ZERO, call);
        }
        transcript
    }

    #[test]
    fn the_hash_covers_calls_answers_and_rows_but_not_the_name_of_the_try() {
        let hash = |name, statement, answer, rows: &[&String]| {
            transcript(name, &[(statement, answer)]).hash("0", rows)
        };
        let usual = hash("one", "use one", "in one", &[]);

        assert_eq!(usual, hash("two", "use two", "in two", &[]));
        assert_ne!(usual, hash("one", "drop one", "in one", &[]));
        assert_ne!(usual, hash("one", "use one", "not in one", &[]));
        assert_ne!(usual, hash("one", "use one", "in one", &[&"7".to_owned()]));
        assert_eq!(Transcript::default().hash("abc", &[]), "abc");
    }

    #[test]
    fn an_answer_is_blamed_only_if_the_runs_agreed_until_then() {
        let first = transcript("-", &[("a", "1"), ("b", "2"), ("c", "3")]);
        let blamed = |calls| first.first_different_answer(&transcript("-", calls));

        assert_eq!(blamed(&[("a", "1"), ("b", "9"), ("c", "9")]), Some("b"));
        assert_eq!(blamed(&[("a", "1"), ("x", "9"), ("c", "9")]), None, "the application parted first");
        assert_eq!(blamed(&[("a", "1"), ("b", "2"), ("c", "3")]), None);
    }
}
