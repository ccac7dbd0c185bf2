//! Computes the CPU cost of sending and receiving messages.

use trial_node::{Effect, Input, Message, Span};
use trial_wire::RequestKind;

use crate::config::CpuProfile;

/// Offset of the low attributes byte in a v2 record batch. Its lowest three bits are the codec.
const ATTRIBUTES: usize = 22;

impl CpuProfile {
    /// CPU time to handle an input of the given size.
    pub(crate) fn input(&self, input: &Input, bytes: u32) -> Span {
        match input {
            Input::Request { request, .. } => {
                self.per_message_in + self.body(bytes) + self.batches(&request.body)
            }
            Input::Response { .. } | Input::HttpRequest { .. } | Input::HttpResponse { .. } => {
                self.per_message_in + self.body(bytes)
            }
            _ => Span::ZERO,
        }
    }

    /// CPU time for an effect. `bytes` is the size of its message, if any.
    pub(crate) fn effect(&self, effect: &Effect, bytes: u32) -> Span {
        match effect {
            Effect::Send { message: Message::Request(request), .. } => {
                self.per_message_out + self.body(bytes) + self.batches(&request.body)
            }
            Effect::Send { .. } => self.per_message_out + self.body(bytes),
            _ => Span::ZERO,
        }
    }

    fn body(&self, bytes: u32) -> Span {
        Span(u64::from(bytes) * self.ns_per_kib / 1024)
    }

    fn batches(&self, body: &RequestKind) -> Span {
        let RequestKind::Produce(produce) = body else { return Span::ZERO };
        let partitions = produce.topic_data.iter().flat_map(|topic| &topic.partition_data);
        let costs = partitions.filter_map(|partition| {
            let records = partition.records.as_ref()?;
            let codec = usize::from(records.get(ATTRIBUTES)? & 7);
            let ns_per_kib = self.codec_ns_per_kib.get(codec)?;
            Some(records.len() as u64 * ns_per_kib / 1024)
        });
        Span(costs.sum())
    }
}
