//! Settles what a campaign's question asks of the clients, beyond their runs.
//!
//! A group that starts at the latest record, and a Compose file with one broker, would each fail every run, and so hide
//! all else. Neither needs a run to be seen. So each is told in one line, and the runs go on without it.

use trial_client::properties::ClientKind;
use trial_node::Promise;

use super::client::{Client, InForce, Origin, RESET};
use super::{Clients, load};
use crate::notes::Gap;
use crate::{Defect, Question};

impl Clients {
    /// Makes each group that must miss no record start at the earliest one.
    pub(super) fn set_late_starts_aside(&mut self, question: Question) {
        if !question.forbids_loss() || question.chooses_reset {
            return;
        }

        let mut all = std::mem::take(&mut self.all);
        for client in all.iter_mut().filter(|it| it.is_judged()) {
            let group = load::group_of(client);
            match client.value(RESET) {
                Some("latest") => {
                    let what = format!(
                        "Group {group} starts at the latest record, so it misses those that are written before its first start."
                    );
                    let changes = vec![client.change(RESET, "earliest")];
                    if self.defects.iter().all(|known| known.changes != changes) {
                        self.defects.push(Defect { what, changes, comes_last: true });
                    }
                }
                Some("none") => self.assume(
                    Gap::Harmless,
                    format!("that group {group} gets its first offsets from you, since it has {RESET}=none"),
                ),
                _ => continue,
            }
            let early = InForce { value: "earliest".to_owned(), origin: Origin::Unseen };
            client.config.insert(RESET.to_owned(), early);
        }
        self.all = all;
    }

    /// Notes the applications that may write their output twice. Without a question, those with a transaction are taken to care.
    pub(super) fn note_offsets_outside_transactions(&mut self, question: Option<Question>) {
        if question.is_some_and(|it| it.promise != Some(Promise::ExactlyOnce)) {
            return;
        }

        let mut doubts = Vec::new();
        for consumer in self
            .all
            .iter()
            .filter(|it| it.kind == ClientKind::Consumer && it.is_judged() && !it.is_transactional)
        {
            // A reader of all that a producer writes stands downstream of it.
            let is_upstream = |it: &Client| {
                !it.topics.is_empty() && it.topics.iter().all(|own| consumer.topics.contains(own))
            };
            let is_output = |it: &&Client| {
                it.kind == ClientKind::Producer && it.owner == consumer.owner && !is_upstream(it)
            };
            let producers = Vec::from_iter(self.all.iter().filter(is_output));
            let has_transaction = producers.iter().any(|it| it.is_transactional);
            let place = consumer.place();
            if has_transaction {
                doubts.push(format!("that the consumer of {place} commits in its producer's transaction, which Trial has not seen (`trial test` can tell)"));
            } else if question.is_some() && !producers.is_empty() && consumer.link.is_none() {
                doubts.push(format!("that {} writes nothing twice when the consumer of {place} gets a record again (`trial test` can tell)", consumer.owner));
            }
        }
        doubts.into_iter().for_each(|doubt| self.assume(Gap::Setting, doubt));
    }
}
