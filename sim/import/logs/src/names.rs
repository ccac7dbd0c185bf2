//! Finds the group, the topic and the client that an entry is about.

use std::ops::Range;

use trial_text::sieve::around;

const NAME_BYTES_MAX: usize = 249;
/// The most occurrences of one mark that are tried in an entry.
const TRIES_MAX: usize = 8;

const BEFORE_GROUP: [&str; 13] = [
    "groupid=",
    " group=",
    "[groupid ",
    "\"groupid\":",
    "groupid: ",
    " in group ",
    "rebalance group ",
    "stabilized group ",
    "access group: ",
    " for group ",
    "group \"",
    "\"group\":",
    "]: group ",
];
const BEFORE_TOPIC: [&str; 4] =
    ["produce message to topic ", "sending message to topic ", "' to topic ", "timeoutexception: topic "];
const BEFORE_PARTITION: [&str; 5] =
    ["record(s) for ", "for partition ", "partition ", "partitions: {", "partitions: ["];
/// These also stand in prose, so they are tried last.
const BEFORE_LIKELY_TOPIC: [&str; 9] = [
    "access topics: [",
    "topic not available: ",
    "\"topic\":",
    "topic=",
    "topic: ",
    "topic \"",
    "topic '",
    " to topic ",
    " for topic ",
];
/// The words of a sentence that can follow a mark.
const NO_NAMES: &str = "a after and are as because but failed has id in is it name none not null of on or that the this \
    to was when which with";

/// An entry of a log, or a paragraph of a message.
#[derive(Clone, Copy)]
pub struct Entry<'a> {
    /// The text as it was written.
    pub text: &'a str,
    /// The same text, `lowered`.
    pub lower: &'a str,
}

impl<'a> Entry<'a> {
    /// Returns a range of its bytes.
    pub fn part(self, range: Range<usize>) -> Entry<'a> {
        Entry { text: &self.text[range.clone()], lower: &self.lower[range] }
    }

    /// Looks for a mark, which must be in lower case.
    pub fn has(self, mark: &str) -> bool {
        around(self.lower, mark).is_some()
    }

    /// Finds the consumer group.
    pub fn group(self) -> Option<&'a str> {
        // Spring logs the record that failed, whose fields are the user's data.
        if let Some((before, _)) = around(self.lower, "payload=") {
            return self.part(0..before.len()).group();
        }

        // In the prefix of Java's client, the name can have any letters.
        let prefix = around(self.text, "[Consumer ").and_then(|(_, rest)| around(rest, "]"));
        let name = prefix.and_then(|(prefix, _)| around(prefix, "groupId=")?.1.split(", ").next());
        let is_name = |name: &str| name.len() <= NAME_BYTES_MAX && !name.contains(char::is_control);
        match name {
            Some(name) if is_name(name) && !matches!(name, "" | "null") => Some(name),
            _ => BEFORE_GROUP.iter().find_map(|mark| self.name_after(mark)),
        }
    }

    /// Finds the client id.
    pub fn client(self) -> Option<&'a str> {
        ["clientid=", "\"clientid\":", "|rdkafka#"].iter().find_map(|mark| self.name_after(mark))
    }

    /// Finds the topic.
    pub fn topic(self) -> Option<&'a str> {
        let of_partition = |word: &'a str| {
            let (topic, index) = word.rsplit_once('-')?;
            index.parse::<u32>().ok().map(|_| topic)
        };
        let named = BEFORE_TOPIC
            .iter()
            .find_map(|mark| self.words_after(mark).into_iter().next())
            .or_else(|| {
                BEFORE_PARTITION.iter().flat_map(|mark| self.words_after(mark)).find_map(of_partition)
            })
            .or_else(|| self.topic_of_metadata())
            .or_else(|| self.topic_of_librdkafka())
            .or_else(|| BEFORE_LIKELY_TOPIC.iter().find_map(|mark| self.name_after(mark)));
        named.filter(|name| !matches!(*name, "" | "." | ".."))
    }

    /// Reads `{orders=LEADER_NOT_AVAILABLE}`.
    fn topic_of_metadata(self) -> Option<&'a str> {
        let (_, rest) = around(self.text, "with correlation id ")?;
        word(around(rest, " : {")?.1)
    }

    /// Reads `orders [0]`.
    fn topic_of_librdkafka(self) -> Option<&'a str> {
        let (_, mut rest) = around(self.text, "[thrd:")?;
        for _ in 0..TRIES_MAX {
            let (before, after) = around(rest, " [")?;
            if around(after, "]").is_some_and(|(index, _)| index.parse::<u32>().is_ok()) {
                return word(before.rsplit(' ').next()?);
            }
            rest = after;
        }
        None
    }

    /// Returns the first word after a mark that can be a name.
    pub fn name_after(self, mark: &str) -> Option<&'a str> {
        self.words_after(mark)
            .into_iter()
            .find(|word| !NO_NAMES.split(' ').any(|it| it.eq_ignore_ascii_case(word)))
    }

    fn words_after(self, mark: &str) -> Vec<&'a str> {
        let mut words = Vec::new();
        let mut rest = self.lower;
        for _ in 0..TRIES_MAX {
            let Some((_, after)) = around(rest, mark) else { break };
            words.extend(word(&self.text[self.text.len() - after.len()..]));
            rest = after;
        }
        words
    }
}

/// Returns the name that a text starts with, without quotes or a full stop.
fn word(text: &str) -> Option<&str> {
    let text = text.trim_ascii_start().trim_start_matches(['"', '\'', '`']);
    let length = text.bytes().take_while(|it| it.is_ascii_alphanumeric() || b"._-".contains(it)).count();
    let name = text[..length].trim_end_matches('.');
    (1..=NAME_BYTES_MAX).contains(&name.len()).then_some(name)
}
