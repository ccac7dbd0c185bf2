//! Sums up what an application does after a fault, so that the search can tell when it does something new.

use std::hash::{DefaultHasher, Hash, Hasher};

use trial_sorted::SortedSet;
use trial_wire::message::response_api;
use trial_wire::{ApiKey, ResponseKind};
use trial_world::pushback::for_each_error;

/// The number of words by which a printed line is known.
const WORDS: usize = 8;

/// The application's conduct in one round of a chain.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reaction {
    /// The kinds of request that it sent.
    pub apis: Vec<ApiKey>,
    /// A hash of each thing that it did.
    pub signs: SortedSet<u64>,
    last_error: Option<(ApiKey, i16)>,
}

impl Reaction {
    /// The order of requests is left out, since that of several threads is nearly always new.
    pub fn request(&mut self, api: ApiKey) {
        self.note((self.last_error, api));
        if !self.apis.contains(&api) {
            self.apis.push(api);
        }
    }

    pub fn response(&mut self, response: &ResponseKind) {
        for_each_error(response, &mut |code| {
            if code != 0 {
                self.last_error = Some((response_api(response), code));
            }
        });
    }

    /// A log shows paths through the code that no request does. Words with digits are times, offsets and ids.
    pub fn line(&mut self, text: &str) {
        let words = text.split_whitespace().filter(|word| !word.contains(|it: char| it.is_ascii_digit()));
        self.note(Vec::from_iter(words.take(WORDS)));
    }

    fn note(&mut self, sign: impl Hash) {
        let mut hasher = DefaultHasher::new();
        sign.hash(&mut hasher);
        self.signs.insert(hasher.finish());
    }
}
