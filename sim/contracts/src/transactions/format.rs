//! Writes a value of `__transaction_state` as Kafka's TransactionLogValue schema prescribes.

use trial_coordinator::transaction::record::TransactionLogValue;
use trial_node::ProducerId;
use trial_node::view::TransactionState;
use trial_sorted::SortedMap;
use trial_wire::primitive::put_uvarint;

/// Encodes version 1 if `is_flexible`, and otherwise version 0.
pub(super) fn encode(value: &TransactionLogValue, is_flexible: bool) -> Vec<u8> {
    let mut out = Vec::with_capacity(128);
    out.extend(i16::from(is_flexible).to_be_bytes());
    out.extend(value.producer_id.0.to_be_bytes());
    out.extend(value.producer_epoch.0.to_be_bytes());
    out.extend(value.timeout_ms.to_be_bytes());
    out.push(value.state as u8);
    put_partitions(&mut out, value, is_flexible);
    out.extend(value.last_update_ms.to_be_bytes());
    out.extend(value.start_ms.to_be_bytes());
    if is_flexible {
        put_tags(&mut out, value);
    }
    out
}

fn put_partitions(out: &mut Vec<u8>, value: &TransactionLogValue, is_flexible: bool) {
    let put_length = |out: &mut Vec<u8>, length: i32, width: usize| match is_flexible {
        true => put_uvarint(out, (length + 1).cast_unsigned()),
        false => out.extend(&length.to_be_bytes()[4 - width..]),
    };
    let mut topics: SortedMap<&str, Vec<i32>> = SortedMap::new();
    for tp in &value.partitions {
        topics.entry(tp.topic.as_str()).or_default().push(tp.partition);
    }

    put_length(out, if value.state == TransactionState::Empty { -1 } else { topics.len() as i32 }, 4);
    for (topic, indexes) in topics {
        put_length(out, topic.len() as i32, 2);
        out.extend(topic.as_bytes());
        put_length(out, indexes.len() as i32, 4);
        out.extend(indexes.into_iter().flat_map(i32::to_be_bytes));
        out.extend(is_flexible.then_some(0));
    }
}

/// Writes the tagged fields that differ from their defaults.
fn put_tags(out: &mut Vec<u8>, value: &TransactionLogValue) {
    let id = |id: ProducerId| (id != ProducerId::NONE).then(|| id.0.to_be_bytes().to_vec());
    let version = value.client_transaction_version;
    let fields = [
        id(value.previous_producer_id),
        id(value.next_producer_id),
        (version != 0).then(|| version.to_be_bytes().to_vec()),
    ];

    out.push(fields.iter().flatten().count() as u8);
    for (tag, field) in (0..).zip(fields) {
        let Some(field) = field else { continue };
        out.extend([tag, field.len() as u8]);
        out.extend(field);
    }
}
