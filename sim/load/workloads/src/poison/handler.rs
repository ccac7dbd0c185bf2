//! Retries a poison record, and then crashes, skips it or writes a dead letter.
//!
//! The [`Source`] has moved its position back to the record, so no commit passes it until the handler gives it up.

use trial_client::network::TopicSlot;
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_client::{errors, timeout};
use trial_node::{ConnId, Input, Io, Now, Offset, OpenError, PolledRecord, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, StrBytes};

use super::{Poison, PoisonFailure, PoisonHandling};
use crate::config::ClientConfig;
use crate::kind::topic_name;
use crate::node::conn_of;
use crate::source::Source;

/// The least time for an attempt, which keeps a loop without a backoff from flooding the run.
const ATTEMPT_MIN: Span = Span::from_millis(10);

/// A poison record that a poll returned.
#[derive(Clone, Debug)]
pub(crate) struct PoisonRecord {
    /// The consumer's index of its partition.
    pub index: usize,
    pub polled: PolledRecord,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
}

#[derive(Clone)]
pub(crate) struct ErrorHandler {
    poison: Poison,
    stage: Stage,
    /// The retries so far, by partition index and offset.
    retries: SortedMap<(usize, Offset), u32>,
    dead_letters: Option<(Producer, TopicSlot)>,
    pub last_failure: Option<PoisonFailure>,
}

#[derive(Clone, Copy)]
enum Stage {
    Idle,
    /// An attempt is under way, and fails at this time.
    Trying(Time),
    BackingOff(Time),
    /// The dead letter waits for metadata, at most until this time.
    Sending(Time),
    AwaitingAck,
}

impl ErrorHandler {
    pub fn new(process: &ClientConfig, poison: &Poison) -> Result<ErrorHandler, OpenError> {
        let mut dead_letters = None;
        if let (PoisonHandling::DeadLetter, Some(topic)) = (poison.handling, &poison.dead_letter_topic) {
            let mut config = ProducerConfig::from_properties(&poison.login)?;
            config.network.behavior = process.behavior;
            let id = StrBytes::from_string(format!("{}-dead-letters", process.client_id.as_str()));
            let mut producer = Producer::new(config, id, process.bootstrap.clone())?;
            let slot = producer.topic(&topic_name(topic));
            dead_letters = Some((producer, slot));
        }
        Ok(ErrorHandler {
            poison: poison.clone(),
            stage: Stage::Idle,
            retries: SortedMap::new(),
            dead_letters,
            last_failure: None,
        })
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.dead_letters.as_ref().is_some_and(|(producer, _)| producer.owns(conn))
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        let own = match self.stage {
            Stage::Trying(until) | Stage::BackingOff(until) | Stage::Sending(until) => Some(until),
            Stage::Idle | Stage::AwaitingAck => None,
        };
        timeout::first([own, self.dead_letters.as_ref().and_then(|(producer, _)| producer.poll_timeout())])
    }

    /// Steps the producer of dead letters. Returns the input unless it was for that producer.
    pub fn offer(&mut self, now: Now, mut input: Option<Input>, io: &mut Io<'_>) -> Option<Input> {
        if let Some((producer, _)) = &mut self.dead_letters {
            if let Some(own) = input.take_if(|it| conn_of(it).is_some_and(|conn| producer.owns(conn))) {
                producer.handle(now, own, io);
            }
            producer.poll(now, io);
        }
        input
    }

    /// Works on the poison record that is next in `source`, if any. Returns true if it got past the record.
    pub fn advance(&mut self, now: Now, source: &mut Source, io: &mut Io<'_>) -> bool {
        let Some(record) = source.next_poison().cloned() else {
            self.stage = Stage::Idle;
            return false;
        };

        let attempt = Stage::Trying(now.mono + source.time_per_record(now).max(ATTEMPT_MIN));
        match self.stage {
            Stage::Trying(until) | Stage::BackingOff(until) if until > now.mono => {}
            Stage::BackingOff(_) if self.poison.polls_between_retries => {
                self.stage = Stage::Idle;
                source.put_back_poison();
            }
            Stage::Idle | Stage::BackingOff(_) => self.stage = attempt,
            Stage::Trying(_) => return self.fail(now, &record, source, io),
            Stage::Sending(_) | Stage::AwaitingAck => {
                return self.write_dead_letter(now, &record, source, io);
            }
        }
        false
    }

    fn fail(&mut self, now: Now, record: &PoisonRecord, source: &mut Source, io: &mut Io<'_>) -> bool {
        let Poison { handling, backoff, .. } = self.poison;
        let place = (record.index, record.polled.offset);
        let retries = self.retries.remove(&place).unwrap_or(0);

        if handling == PoisonHandling::Retry || retries < self.poison.retries {
            self.retries.insert(place, retries.saturating_add(1));
            self.stage = Stage::BackingOff(now.mono + backoff);
            self.report(record, "will be retried", false, source, io);
        } else if let Some((producer, _)) = &self.dead_letters {
            self.stage = Stage::Sending(now.mono + producer.config().max_block);
            return self.write_dead_letter(now, record, source, io);
        } else if handling == PoisonHandling::Crash {
            self.stage = Stage::Idle;
            self.retries.clear();
            self.report(record, "crashed the application", false, source, io);
            source.crash(now, backoff);
        } else {
            return self.pass(record, "was skipped", source, io);
        }
        false
    }

    fn write_dead_letter(
        &mut self,
        now: Now,
        record: &PoisonRecord,
        source: &mut Source,
        io: &mut Io<'_>,
    ) -> bool {
        match self.deliver(now, record, io) {
            Some(Ok(())) => return self.pass(record, "went to the dead-letter topic", source, io),
            Some(Err(error)) => {
                self.stage = Stage::BackingOff(now.mono + self.poison.backoff);
                let fate = format!("did not reach the dead-letter topic: {}", errors::name(error));
                self.report(record, &fate, false, source, io);
            }
            None => {}
        }
        false
    }

    /// Sends the dead letter once, and returns the outcome when there is one.
    fn deliver(&mut self, now: Now, record: &PoisonRecord, io: &mut Io<'_>) -> Option<Result<(), ErrorCode>> {
        let (producer, topic) = self.dead_letters.as_mut()?;
        if let Stage::Sending(until) = self.stage {
            // A restart of the consumer may have left the outcome of an earlier letter behind.
            producer.deliveries().for_each(drop);

            // With the id of its original, the letter would count as a duplicate.
            let letter = ProducerRecord {
                timestamp: now.wall_ms,
                key: record.key.as_deref(),
                value: record.value.as_deref(),
                partition: None,
                headers: &[],
                token: 0,
            };
            let sent = producer.send(now, io, *topic, &letter);
            producer.poll(now, io);
            match sent {
                Ok(()) => self.stage = Stage::AwaitingAck,
                Err(SendError::Failed(error)) => return Some(Err(error)),
                Err(_) if until > now.mono => return None,
                Err(_) => {
                    producer.note_send_blocked(now, io, *topic);
                    return Some(Err(ErrorCode::RequestTimedOut));
                }
            }
        }
        Some(producer.deliveries().next()?.outcome.map(drop).map_err(|failure| failure.error))
    }

    fn pass(&mut self, record: &PoisonRecord, fate: &str, source: &mut Source, io: &mut Io<'_>) -> bool {
        self.stage = Stage::Idle;
        self.report(record, fate, true, source, io);
        source.pass_poison(io)
    }

    fn report(
        &mut self,
        record: &PoisonRecord,
        fate: &str,
        is_passed: bool,
        source: &Source,
        io: &mut Io<'_>,
    ) {
        let offset = record.polled.offset;
        source.trace_error(io, record.index, &format!("the poison record at offset {offset} {fate}"));
        self.last_failure = Some(PoisonFailure { tp: source.tp(record.index), offset, is_passed });
    }
}
