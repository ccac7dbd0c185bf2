//! Draws requests that describe and list transactions and producers.

use trial_wire::messages::describe_producers_request::TopicRequest;
use trial_wire::messages::{
    DescribeProducersRequest, DescribeTransactionsRequest, ListTransactionsRequest, TransactionalId,
};
use trial_wire::{StrBytes, TopicName};

use super::transactional::Transactional;
use super::{ask, version};
use crate::probe::walk::{Address, Ask, Turn};

const STATES: [&str; 7] =
    ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Unheard"];

pub(super) fn draw(producers: &[Transactional], turn: &mut Turn<'_>) -> Ask {
    let one = turn.rng.pick(producers);
    let to = Address::TransactionCoordinator(one.id.0.clone());
    match turn.rng.below(6) {
        0 | 1 => {
            let strangers = ["", "nobody"].map(|id| TransactionalId(StrBytes::from_static_str(id)));
            let ids = producers.iter().map(|producer| producer.id.clone()).chain(strangers);
            ask(to, 0, DescribeTransactionsRequest::default().with_transactional_ids(ids.collect()))
        }
        2 => {
            let names =
                ["no such topic", "no-such-topic"].map(|name| TopicName(StrBytes::from_static_str(name)));
            let topics = names.into_iter().chain([turn.topic.name.clone()]);
            let topics = topics
                .map(|name| TopicRequest::default().with_name(name).with_partition_indexes(vec![0, 1, 9]));
            ask(Address::Any, 0, DescribeProducersRequest::default().with_topics(topics.collect()))
        }
        _ => {
            let version = version(turn.rng, 0, 2);
            ask(to, version, list(one, version, turn))
        }
    }
}

fn list(one: &Transactional, version: i16, turn: &mut Turn<'_>) -> ListTransactionsRequest {
    let mut request = ListTransactionsRequest::default();
    if turn.rng.chance(1, 3) {
        let states = STATES.into_iter().filter(|_| turn.rng.chance(1, 2));
        request.state_filters = states.map(StrBytes::from_static_str).collect();
    }
    if turn.rng.chance(1, 3) {
        request
            .producer_id_filters
            .extend(one.producer.map(|producer| trial_wire::messages::ProducerId(producer.id)));
    }
    if version >= 1 && turn.rng.chance(1, 2) {
        request.duration_filter = *turn.rng.pick(&[0, 0, 1, 2, 20, 1000]);
    }
    // Compiling a pattern is slow.
    if version >= 2 && turn.rng.chance(1, 4) {
        let patterns =
            [one.id.to_string(), format!("{}.*", turn.topic.name.as_str()), String::new(), "(".to_owned()];
        request.transactional_id_pattern = Some(turn.rng.pick(&patterns).clone().into());
    }
    request
}
