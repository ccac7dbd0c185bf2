//! Checks that `read_committed` consumers never see records of an open transaction.

use crate::client::transactions::State;
use crate::client::{Event, EventKinds, History, ObservedEvent};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::ReadBeforeCommit,
    about: "A read_committed consumer never reads a record before its producer requests the commit, and a \
            transaction never reads its own writes.",
    source: "KIP-98; Jepsen's Kafka workload: precommitted read",
};

#[derive(Clone, Default)]
pub(crate) struct ReadBeforeCommit;

impl ClientProperty for ReadBeforeCommit {
    fn concerns(&self) -> EventKinds {
        EventKinds::POLLED_TRANSACTIONAL
    }

    fn event(
        &mut self,
        &ObservedEvent { at, event, sent, .. }: &ObservedEvent<'_>,
        history: &History,
        out: &mut Findings,
    ) {
        let Event::Polled { consumer, tp, offset, id: Some(id) } = event else { return };
        let Some(transaction) = sent.and_then(|sent| history.transaction_of(sent)) else {
            return;
        };
        if transaction.state == State::Open && history.reads_committed(consumer) {
            out.about(tp, None).report(
                at,
                vec![format!(
                    "consumer {consumer} read {tp} offset {offset}: record {} of producer {}, whose transaction {} is open",
                    id.sequence, id.producer, transaction.id.number
                )],
            );
        }
    }
}
