//! Recognizes requests that were overtaken by their sender's next connection.
//!
//! A request can still arrive after its sender has given up on the connection or died.

use trial_node::{Span, Time};
use trial_sorted::SortedMap;

/// The longest that a request can be under way: Linux stops retransmitting after about this time.
const DELAY_MAX: Span = Span::from_secs(15 * 60);

/// The newest connection of each recent sender.
#[derive(Clone, Debug, Default)]
pub(crate) struct Senders {
    /// Each sender's highest connection serial, and the time of its last request.
    newest: SortedMap<String, (u64, Time)>,
    swept: Time,
}

impl Senders {
    /// Notes a request on the connection with this serial. Returns true if the sender has used a newer one.
    pub fn is_overtaken(&mut self, now: Time, sender: &str, serial: u64) -> bool {
        if now.since(self.swept) > DELAY_MAX {
            self.newest.retain(|_, (_, heard)| now.since(*heard) <= DELAY_MAX);
            self.swept = now;
        }
        match self.newest.get_mut(sender) {
            Some((newest, _)) if serial < *newest => return true,
            Some(known) => *known = (serial, now),
            None => {
                self.newest.insert(sender.to_owned(), (serial, now));
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_newer_connection_of_the_same_sender_overtakes() {
        let mut senders = Senders::default();
        let requests = [("a", 1), ("a", 3), ("b", 2), ("a", 3), ("a", 1)];
        let overtaken = requests.map(|(sender, serial)| senders.is_overtaken(Time::ZERO, sender, serial));
        assert_eq!(overtaken, [false, false, false, false, true]);
        assert!(!senders.is_overtaken(Time::ZERO + DELAY_MAX.times(2), "a", 1));
    }
}
