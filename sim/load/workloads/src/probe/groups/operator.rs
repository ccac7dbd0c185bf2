//! The requests that come from outside a group: those of an operator, and of a transactional producer.

use trial_node::Rng;
use trial_wire::messages::create_partitions_request::CreatePartitionsTopic;
use trial_wire::messages::create_topics_request::CreatableTopic;
use trial_wire::messages::{
    AddOffsetsToTxnRequest, ConsumerGroupDescribeRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteGroupsRequest, DeleteTopicsRequest, DescribeGroupsRequest, EndTxnRequest, GroupId,
    InitProducerIdRequest, ListGroupsRequest, ProducerId, TxnOffsetCommitRequest,
};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::super::walk::{Address, Ask, Turn};
use super::scene::{Claim, Scene};
use super::{PATIENCE, any_text, ask, classic, limits, number, offsets, text, version};

const STATES: [&str; 7] =
    ["Empty", "stable", " Stable ", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"];
const TRANSACTION_TIMEOUT_MS: i32 = 4_000;

#[derive(Clone, Default)]
pub(super) struct Operator {
    producer: Option<(ProducerId, i16)>,
    /// The group that was added to the open transaction.
    transaction: Option<StrBytes>,
    /// The partitions that the brief topic should have by now.
    brief_partitions: i32,
}

impl Operator {
    pub fn next(&mut self, turn: &mut Turn<'_>, scene: &Scene) -> Ask {
        let rng = &mut *turn.rng;
        let group = scene.any_group(rng);
        let mut groups = vec![GroupId(group.clone())];
        groups.extend(rng.chance(1, 3).then(|| GroupId(scene.any_group(rng))));

        match rng.below(100) {
            0..9 => ask(&group, version(rng, 0, 6), DescribeGroupsRequest::default().with_groups(groups)),
            9..18 => ask(
                &group,
                version(rng, 0, 1),
                ConsumerGroupDescribeRequest::default().with_group_ids(groups),
            ),
            18..26 => list(rng, &group),
            26..32 => {
                ask(&group, version(rng, 0, 2), DeleteGroupsRequest::default().with_groups_names(groups))
            }
            32..42 => offsets::delete(rng, scene, &group),
            42..52 => {
                let claim = outsider(rng, scene, group);
                offsets::commit(rng, scene, claim)
            }
            52..62 => {
                let claim = outsider(rng, scene, group);
                offsets::fetch(rng, scene, claim)
            }
            62..65 => {
                let leaving = Vec::from_iter((0..rng.between(1, 3)).map(|_| any_member(rng, scene)));
                classic::leave(rng, scene, leaving)
            }
            65..69 => limits::next(rng, scene),
            69..73 => self.change_brief_topic(rng, scene),
            _ => self.transact(rng, scene),
        }
    }

    /// Returns the request that ends an open transaction.
    pub fn finish(&mut self, turn: &mut Turn<'_>) -> Option<Ask> {
        let (producer, _) = self.producer.zip(self.transaction.take())?;
        Some(end(turn.rng, transactional_id(&turn.topic.name), producer))
    }

    /// Uses the versions from before KIP-890, which leave the epoch alone.
    fn transact(&mut self, rng: &mut Rng, scene: &Scene) -> Ask {
        let id = transactional_id(&scene.topics[0]);
        let Some((producer_id, epoch)) = self.producer else {
            let body = InitProducerIdRequest::default().with_transactional_id(Some(id.clone().into()));
            return to_transaction(id, 4, body.with_transaction_timeout_ms(TRANSACTION_TIMEOUT_MS));
        };

        let Some(group) = self.transaction.clone() else {
            let group = Some(scene.any_group(rng)).filter(|it| !it.is_empty()).unwrap_or(scene.group.clone());
            self.transaction = Some(group.clone());
            let body = AddOffsetsToTxnRequest::default()
                .with_transactional_id(id.clone().into())
                .with_group_id(group.into());
            return to_transaction(id, 3, body.with_producer_id(producer_id).with_producer_epoch(epoch));
        };
        if rng.chance(1, 3) {
            self.transaction = None;
            return end(rng, id, (producer_id, epoch));
        }

        let claim = if rng.chance(1, 2) {
            Claim { group, ..any_member(rng, scene) }
        } else {
            outsider(rng, scene, group)
        };
        let body = TxnOffsetCommitRequest::default().with_transactional_id(id.into());
        offsets::commit_in_transaction(
            rng,
            scene,
            claim,
            body.with_producer_id(producer_id).with_producer_epoch(epoch),
        )
    }

    /// Creates, grows or deletes a topic under the members' subscriptions and offsets.
    fn change_brief_topic(&mut self, rng: &mut Rng, scene: &Scene) -> Ask {
        let name = scene.topics[1].clone();
        let body: RequestKind = if self.brief_partitions == 0 {
            self.brief_partitions = number(rng, 1, 2);
            let topic = CreatableTopic::default().with_name(name).with_num_partitions(self.brief_partitions);
            CreateTopicsRequest::default().with_topics(vec![topic.with_replication_factor(3)]).into()
        } else if self.brief_partitions < 3 && rng.chance(1, 3) {
            self.brief_partitions += 1;
            let topic = CreatePartitionsTopic::default().with_name(name).with_count(self.brief_partitions);
            CreatePartitionsRequest::default()
                .with_topics(vec![topic.with_assignments(None)])
                .with_timeout_ms(1_000)
                .into()
        } else {
            self.brief_partitions = 0;
            DeleteTopicsRequest::default().with_topic_names(vec![name]).with_timeout_ms(1_000).into()
        };
        Ask { to: Address::Any, version: 3, body: Box::new(body), timeout: PATIENCE }
    }

    pub fn answered(&mut self, answer: Option<&ResponseKind>) {
        let code = match answer {
            Some(ResponseKind::InitProducerId(it)) => {
                self.producer = (it.error_code == 0).then_some((it.producer_id, it.producer_epoch));
                it.error_code
            }
            Some(ResponseKind::AddOffsetsToTxn(it)) => it.error_code,
            Some(ResponseKind::EndTxn(it)) => it.error_code,
            _ => return,
        };

        if code != 0 {
            self.transaction = None;
            self.producer.take_if(|_| code != ErrorCode::ConcurrentTransactions.code());
        }
    }
}

fn list(rng: &mut Rng, near: &StrBytes) -> Ask {
    let version = version(rng, 0, 5);
    let mut body = ListGroupsRequest::default();
    if version >= 4 {
        body.states_filter = (0..rng.below(3)).map(|_| any_text(rng, &STATES)).collect();
    }
    if version >= 5 {
        body.types_filter =
            (0..rng.below(2)).map(|_| any_text(rng, &["classic", "Consumer", "share"])).collect();
    }
    ask(near, version, body)
}

fn any_member(rng: &mut Rng, scene: &Scene) -> Claim {
    let place = rng.below(scene.members.len() as u64) as usize;
    scene.claim(rng, place)
}

/// Draws a sender that is no member, and mostly does not claim any part of a membership.
fn outsider(rng: &mut Rng, scene: &Scene, group: StrBytes) -> Claim {
    let member = any_member(rng, scene);
    let mut claim = Claim { group, id: StrBytes::new(), instance: None, epoch: -1 };
    match rng.below(10) {
        0 => claim.id = member.id,
        1 => claim.instance = member.instance.or(Some(text("stranger"))),
        2 | 3 => claim.epoch = *rng.pick(&[-2, 0, 0, member.epoch]),
        _ => {}
    }
    claim
}

fn transactional_id(topic: &str) -> StrBytes {
    format!("{topic}-offsets").into()
}

fn end(rng: &mut Rng, id: StrBytes, (producer_id, epoch): (ProducerId, i16)) -> Ask {
    let body =
        EndTxnRequest::default().with_transactional_id(id.clone().into()).with_committed(rng.chance(2, 3));
    to_transaction(id, 3, body.with_producer_id(producer_id).with_producer_epoch(epoch))
}

fn to_transaction(id: StrBytes, version: i16, body: impl Into<RequestKind>) -> Ask {
    Ask { to: Address::TransactionCoordinator(id), version, body: Box::new(body.into()), timeout: PATIENCE }
}
