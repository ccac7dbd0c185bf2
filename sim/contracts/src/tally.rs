//! Counts the probe's requests in each contract's area.

use trial_node::Property;
use trial_text::format::counted;
use trial_wire::{ApiKey, RequestKind, message};

#[derive(Clone)]
pub(super) struct Tally {
    /// The probe's `client.id`.
    probe: String,
    counts: Vec<(Property, u64)>,
}

impl Tally {
    pub fn new(probe: &str) -> Tally {
        Tally { probe: probe.to_owned(), counts: Vec::new() }
    }

    pub fn count(&mut self, client: &str, request: &RequestKind) {
        let area = area(message::request_api(request)).filter(|_| client == self.probe);
        let Some(area) = area else { return };
        match self.counts.iter_mut().find(|(known, _)| *known == area) {
            Some((_, count)) => *count += 1,
            None => self.counts.push((area, 1)),
        }
    }

    /// Returns `None` if none of these contracts is about requests.
    pub fn in_words(&self, contracts: impl Iterator<Item = Property>) -> Option<String> {
        let count = |contract| self.counts.iter().find(|(area, _)| *area == contract).map_or(0, |it| it.1);
        let contracts = Vec::from_iter(contracts.filter(|contract| *contract != Property::LogRules));
        let seen = contracts
            .iter()
            .map(|contract| format!("{} for {contract}", counted(count(*contract), "request")));

        let mut words = format!("the probe sent {}", Vec::from_iter(seen).join(", "));
        if contracts.iter().any(|contract| count(*contract) == 0) {
            words += ". Without requests it shows nothing: it needs a topic for that area, and a coordinator for groups \
                      and transactions, which by default takes 3 brokers";
        }
        (!contracts.is_empty()).then_some(words)
    }
}

/// The APIs that a probe can send only once it has reached its area.
fn area(api: ApiKey) -> Option<Property> {
    use ApiKey::*;

    match api {
        Produce | Fetch | ListOffsets | OffsetForLeaderEpoch | DeleteRecords => {
            Some(Property::PartitionRules)
        }
        AddPartitionsToTxn | AddOffsetsToTxn | EndTxn => Some(Property::TransactionRules),
        JoinGroup
        | SyncGroup
        | Heartbeat
        | LeaveGroup
        | ConsumerGroupHeartbeat
        | OffsetCommit
        | OffsetFetch => Some(Property::GroupRules),
        Vote
        | BeginQuorumEpoch
        | EndQuorumEpoch
        | BrokerRegistration
        | AlterPartition
        | ElectLeaders
        | AlterPartitionReassignments => Some(Property::ControllerRules),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_contract_without_requests_says_so() {
        let mut tally = Tally::new("probe-0");
        tally.count("probe-0", &RequestKind::EndTxn(Default::default()));
        tally.count("consume-0", &RequestKind::Heartbeat(Default::default()));
        let words = |contracts: &[Property]| tally.in_words(contracts.iter().copied());

        assert_eq!(words(&[Property::LogRules]), None);
        assert_eq!(
            words(&[Property::TransactionRules]).unwrap(),
            "the probe sent 1 request for transaction-rules"
        );
        assert!(words(&[Property::GroupRules]).unwrap().contains("0 requests for group-rules. Without"));
    }
}
