//! The text by which group and transaction events are hashed.
//!
//! It looks like `Debug` output, because released hashes were made from that. It must stay as it is when a type or a
//! field is renamed.

#[cfg(test)]
mod tests;

use std::fmt::{self, Display, Formatter, Write};

use trial_node::{GroupEvent, Offset, TopicPartition, TransactionEvent, TransactionId, TransactionOutcome};

pub(super) fn write_transaction(out: &mut dyn Write, event: &TransactionEvent) -> fmt::Result {
    match event {
        TransactionEvent::Begun { id, consumer } => {
            write!(out, "Begun {{ id: {}, consumer: {} }}", Text(id), Optional(*consumer))
        }
        TransactionEvent::Ending { id, commit } => {
            write!(out, "Ending {{ id: {}, commit: {commit} }}", Text(id))
        }
        TransactionEvent::Ended { id, outcome } => {
            write!(out, "Ended {{ id: {}, outcome: {} }}", Text(id), Text(outcome))
        }
    }
}

pub(super) fn write_group(out: &mut dyn Write, event: &GroupEvent) -> fmt::Result {
    match event {
        GroupEvent::Assigned { consumer, group, epoch, partitions } => write!(
            out,
            "Assigned {{ consumer: {consumer}, group: {}, epoch: {epoch}, partitions: {} }}",
            Text(group.as_str()),
            List(partitions)
        ),
        GroupEvent::Revoked { consumer, partitions } => {
            write!(out, "Revoked {{ consumer: {consumer}, partitions: {} }}", List(partitions))
        }
        GroupEvent::Lost { consumer, partitions } => {
            write!(out, "Lost {{ consumer: {consumer}, partitions: {} }}", List(partitions))
        }
        GroupEvent::CommitInvoked { consumer, group, epoch, commit, transaction, offsets } => write!(
            out,
            "CommitInvoked {{ consumer: {consumer}, group: {}, epoch: {epoch}, commit: {commit}, \
             transaction: {}, offsets: {} }}",
            Text(group.as_str()),
            Optional(transaction.as_ref().map(Text)),
            List(offsets)
        ),
        GroupEvent::CommitAcked { consumer, commit } => {
            write!(out, "CommitAcked {{ consumer: {consumer}, commit: {commit} }}")
        }
        GroupEvent::CommitFailed { consumer, commit, error, ambiguous } => write!(
            out,
            "CommitFailed {{ consumer: {consumer}, commit: {commit}, error: {}, ambiguous: {ambiguous} }}",
            Text(*error)
        ),
    }
}

/// Displays the value of a field as it is hashed.
struct Text<'a, T: ?Sized>(&'a T);

impl Display for Text<'_, TransactionId> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let TransactionId { producer, number } = self.0;
        write!(f, "TransactionId {{ producer: {producer}, number: {number} }}")
    }
}

impl Display for Text<'_, TransactionOutcome> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.0 {
            TransactionOutcome::Committed => f.write_str("Committed"),
            TransactionOutcome::Aborted => f.write_str("Aborted"),
            TransactionOutcome::Unknown { error } => write!(f, "Unknown {{ error: {} }}", Text(*error)),
        }
    }
}

impl Display for Text<'_, TopicPartition> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let TopicPartition { topic, partition } = self.0;
        write!(f, "TopicPartition {{ topic: {}, partition: {partition} }}", Text(topic.as_str()))
    }
}

impl Display for Text<'_, (TopicPartition, Offset)> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (partition, Offset(offset)) = self.0;
        write!(f, "({}, Offset({offset}))", Text(partition))
    }
}

impl Display for Text<'_, str> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_char('"')?;
        for letter in self.0.chars() {
            match letter {
                '"' | '\\' => write!(f, "\\{letter}"),
                ' '..='~' => f.write_char(letter),
                '\0' => f.write_str("\\0"),
                '\t' => f.write_str("\\t"),
                '\n' => f.write_str("\\n"),
                '\r' => f.write_str("\\r"),
                // Only the standard library has the table of printable characters.
                _ if letter.escape_debug().len() == 1 => f.write_char(letter),
                _ => write!(f, "\\u{{{:x}}}", u32::from(letter)),
            }?;
        }
        f.write_char('"')
    }
}

struct Optional<T>(Option<T>);

impl<T: Display> Display for Optional<T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(value) => write!(f, "Some({value})"),
            None => f.write_str("None"),
        }
    }
}

struct List<'a, T>(&'a [T]);

impl<'a, T> Display for List<'a, T>
where
    Text<'a, T>: Display,
{
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_char('[')?;
        for (index, item) in self.0.iter().enumerate() {
            if index > 0 {
                f.write_str(", ")?;
            }
            Text(item).fmt(f)?;
        }
        f.write_char(']')
    }
}
