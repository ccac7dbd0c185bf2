//! Stores in-flight messages until they are delivered.

use trial_node::{ConnId, Effect, Input, Message};

/// A slab of messages that reuses the most recently freed slot first. Each is stored as the receiver's input,
/// but still has the sender's connection id. Messages are large, so they are moved only once in and once out.
#[derive(Clone, Debug, Default)]
pub(crate) struct Messages {
    /// Free slots hold `Input::Timeout`.
    places: Vec<Input>,
    free: Vec<u32>,
}

impl Messages {
    /// Moves the message out of an [`Effect::Send`], leaving a placeholder. Returns its slot.
    #[inline]
    pub(crate) fn insert(&mut self, send: &mut Effect) -> u32 {
        let place = self.free.pop().unwrap_or_else(|| {
            self.places.push(Input::Timeout);
            (self.places.len() - 1) as u32
        });
        self.places[place as usize] = match std::mem::replace(send, Effect::Close { conn: ConnId(0) }) {
            Effect::Send { conn, message: Message::Request(request) } => Input::Request { conn, request },
            Effect::Send { conn, message: Message::Response(response) } => Input::Response { conn, response },
            Effect::Send { conn, message: Message::HttpRequest(request) } => {
                Input::HttpRequest { conn, request }
            }
            Effect::Send { conn, message: Message::HttpResponse(response) } => {
                Input::HttpResponse { conn, response }
            }
            _ => unreachable!("the effect is not a send"),
        };
        place
    }

    pub(crate) fn get_mut(&mut self, place: u32) -> &mut Input {
        &mut self.places[place as usize]
    }

    #[inline]
    pub(crate) fn remove(&mut self, place: u32) -> Input {
        debug_assert_ne!(self.places[place as usize], Input::Timeout, "a place is freed once");
        self.free.push(place);
        std::mem::replace(&mut self.places[place as usize], Input::Timeout)
    }

    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.places.len() - self.free.len()
    }
}
