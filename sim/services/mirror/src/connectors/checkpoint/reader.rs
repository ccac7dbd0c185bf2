//! Reads one of MirrorMaker's own topics from its start.

use trial_client::consumer::{Consumer, ConsumerEvent};
use trial_node::{Input, Io, Now, Offset};
use trial_workloads::conn_of;

use crate::connectors::topic_name;

#[derive(Clone, Debug)]
pub(super) struct TopicReader {
    pub consumer: Consumer,
    /// The end of the log when it was first seen.
    first_end: Option<Offset>,
    /// True once a broker has refused to serve the topic.
    pub is_refused: bool,
}

impl TopicReader {
    pub fn new(mut consumer: Consumer, topic: String) -> TopicReader {
        let topic = consumer.topic(&topic_name(topic));
        let index = consumer.assign(topic, 0);
        consumer.seek_to_beginning(index);
        TopicReader { consumer, first_end: None, is_refused: false }
    }

    /// Takes an input of its own connections or a timeout, and passes the key and value of each record to `each`.
    pub fn read(&mut self, now: Now, input: Input, io: &mut Io<'_>, mut each: impl FnMut(&[u8], &[u8])) {
        match conn_of(&input) {
            Some(_) => self.consumer.handle(now, input, io),
            None => self.consumer.wake(now, io),
        }
        while self
            .consumer
            .take(now, &mut |_, it| each(it.key.unwrap_or_default(), it.value.unwrap_or_default()))
            > 0
        {}

        let (topic, _) = self.consumer.partition(0);
        self.is_refused |= self.consumer.events().any(|event| matches!(event, ConsumerEvent::Refused { .. }))
            || self.consumer.metadata().topic(topic).error.is_some_and(|error| !error.is_retriable());
        self.first_end = self.first_end.or(self.consumer.end_offset(0));
        self.consumer.poll(now, io);
    }

    /// Returns true once it has read all that the topic held at the start.
    pub fn is_loaded(&self) -> bool {
        self.first_end.is_some() && self.consumer.position(0) >= self.first_end
    }
}
