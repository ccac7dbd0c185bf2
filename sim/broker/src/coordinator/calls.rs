//! Matches coordinator responses to client requests, and merges the responses to split requests.

use std::collections::BTreeMap;

use trial_coordinator::CallId;
use trial_wire::ResponseKind;

use crate::Token;

/// Merges the responses to a split request, given in part order.
pub(crate) type Merge = fn(Vec<ResponseKind>) -> ResponseKind;

/// Collects the responses to the parts of a split request.
#[derive(Clone, Debug)]
pub(crate) struct Gathering {
    token: Token,
    merge: Merge,
    parts: Vec<Option<ResponseKind>>,
}

impl Gathering {
    pub fn new(token: Token, merge: Merge) -> Gathering {
        Gathering { token, merge, parts: Vec::new() }
    }

    /// Adds a completed part.
    pub fn done(&mut self, part: impl Into<ResponseKind>) {
        self.parts.push(Some(part.into()));
    }

    /// Reserves a slot for a pending part and returns its index.
    pub fn pending(&mut self) -> usize {
        self.parts.push(None);
        self.parts.len() - 1
    }

    fn is_complete(&self) -> bool {
        self.parts.iter().all(Option::is_some)
    }

    fn finish(self) -> (Token, ResponseKind) {
        (self.token, (self.merge)(self.parts.into_iter().flatten().collect()))
    }
}

#[derive(Clone, Copy, Debug)]
enum Destination {
    Client(Token),
    Part { gathering: u64, at: usize },
}

/// Coordinator calls awaiting a response.
#[derive(Clone, Debug, Default)]
pub(crate) struct Calls {
    waiting: BTreeMap<CallId, Destination>,
    gatherings: BTreeMap<u64, Gathering>,
}

impl Calls {
    /// Registers `call` as serving a whole request.
    pub fn whole(&mut self, call: CallId, token: Token) {
        self.waiting.insert(call, Destination::Client(token));
    }

    /// Registers `call` as serving part `at` of a split request.
    pub fn part(&mut self, call: CallId, gathering: u64, at: usize) {
        self.waiting.insert(call, Destination::Part { gathering, at });
    }

    /// Stores a partial response, or returns the merged response if it is already complete.
    pub fn gather(&mut self, id: u64, gathering: Gathering) -> Option<(Token, ResponseKind)> {
        if gathering.is_complete() {
            return Some(gathering.finish());
        }
        self.gatherings.insert(id, gathering);
        None
    }

    /// Records the response to a call. Returns the client's response if it is now complete.
    pub fn answered(&mut self, call: CallId, body: ResponseKind) -> Option<(Token, ResponseKind)> {
        match self.waiting.remove(&call).expect("a call is answered once") {
            Destination::Client(token) => Some((token, body)),
            Destination::Part { gathering: id, at } => {
                let gathering = self.gatherings.get_mut(&id).expect("it waits for its parts");
                gathering.parts[at] = Some(body);
                if !gathering.is_complete() {
                    return None;
                }
                self.gatherings.remove(&id).map(Gathering::finish)
            }
        }
    }
}
