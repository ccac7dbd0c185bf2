//! Finds the events of a log in JSON of any shape.
//!
//! No product has a reader of its own. An object's fields count at any depth, by their last name without case or
//! punctuation. An object with a message is an event. The items of its lists, and JSON within its message, inherit its
//! time and its source.
//!
//! An export can have one object per line, an array, or the whole response of a search. The message is in `message`,
//! `msg`, `log`, `line`, `textPayload`, `_raw` or `body`, or is any text that looks like a line of Kafka. The time is
//! in `timestamp`, `time`, `date` or `instant`, or is any date or time since 1970; a time within the message counts
//! first. The node is in `pod`, `container`, `host`, `instance`, `logStream`, a file's path or the like.
//!
//! That covers the shapes of Log4j 2, Logstash, ECS, Docker, Fluent Bit, journald, Loki, Elasticsearch, CloudWatch,
//! Google Cloud Logging, Datadog and Splunk. Only Log4j's was tested with real logs.

use std::borrow::Cow;

use serde_json::Value;
use trial_import_logs::lines::{is_of_log, level};
use trial_text::sieve::Sieve;

use super::stamp::Stamps;

/// A message with the time and the source that the export gives it.
#[derive(Clone, Default)]
pub(super) struct LogEvent {
    /// The values that tell its server from others.
    pub label: String,
    pub time: String,
    pub level: Option<&'static str>,
    pub message: String,
}

/// The meaning of a field. Of several messages or times, the one with the lowest rank counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Message(u8),
    Time(u8),
    Source,
    /// A source if it is a path.
    File,
    Logger,
    Level,
    Trace,
    Unknown,
}

/// The scalars and the lists of one object.
#[derive(Default)]
struct Fields<'a> {
    scalars: Vec<(Role, Cow<'a, str>)>,
    lists: Vec<&'a Value>,
}

pub(super) struct Finder<'a> {
    pub sieve: &'a Sieve,
    pub stamps: &'a mut Stamps,
    pub events: &'a mut Vec<LogEvent>,
}

impl Finder<'_> {
    /// Adds the events within a value. Returns false if there are none.
    pub fn find(&mut self, value: &Value, outer: &LogEvent) -> bool {
        if let Some(rows) = named_rows(value) {
            return self.find(&rows, outer);
        }

        let known = self.events.len();
        let mut fields = Fields::default();
        match value {
            Value::Array(items) if items.iter().all(|item| pair(item).is_some()) => fields.add("", "", value),
            // A row, such as Loki's time and line.
            Value::Array(cells) if cells.iter().filter_map(scalar).any(|cell| self.is_time(&cell)) => {
                for cell in cells {
                    let is_text = cell.as_str().is_some_and(|text| !self.is_time(text));
                    fields.add("", if is_text && cells.len() < 4 { "line" } else { "" }, cell);
                }
            }
            Value::Array(items) => fields.lists.extend(items),
            _ => fields.add("", "", value),
        }

        let mut event = outer.clone();
        event
            .label
            .extend(fields.all(Role::Source).chain(fields.all(Role::File).filter(|it| it.contains('/'))));
        let mut times = (0..3).map(Role::Time).chain([Role::Unknown]).flat_map(|role| fields.all(role));
        if let Some(time) = times.find(|text| self.is_time(text)) {
            event.time = time.to_owned();
        }

        for list in &fields.lists {
            self.find(list, &event);
        }
        self.add_message(&fields, event);
        self.events.len() > known
    }

    fn add_message(&mut self, fields: &Fields<'_>, mut event: LogEvent) {
        let named = (0..3).find_map(|rank| fields.all(Role::Message(rank)).max_by_key(|text| text.len()));
        let is_of_kafka = |text: &&str| {
            self.sieve.next_line(text, 0).is_some() || is_of_log(text) || text.starts_with('\t')
        };
        let Some(message) = named.or_else(|| fields.all(Role::Unknown).find(is_of_kafka)) else { return };
        if message.starts_with('{') && message.parse().is_ok_and(|inner| self.find(&inner, &event)) {
            return;
        }

        event.level = fields.all(Role::Level).find_map(|text| level(&text.to_ascii_uppercase()));
        event.message = message.trim_end().to_owned();
        // Some phrases need the logger, where Kafka's own layout has it.
        if let Some(logger) = fields.all(Role::Logger).next().filter(|_| !message.contains(" =")) {
            event.message += &format!(" ({logger})");
        }
        event.message.extend(fields.all(Role::Trace).flat_map(|trace| ["\n", trace]));
        self.events.push(event);
    }

    fn is_time(&mut self, text: &str) -> bool {
        (10..=36).contains(&text.len()) && !is_of_log(text) && self.stamps.of_line(text, text.len()).is_some()
    }
}

impl<'a> Fields<'a> {
    fn all(&self, role: Role) -> impl Iterator<Item = &str> {
        self.scalars.iter().filter(move |(own, _)| *own == role).map(|(_, text)| &**text)
    }

    fn add(&mut self, parent: &str, name: &str, value: &'a Value) {
        match value {
            Value::Object(fields) => {
                if let (Some(seconds), Some(nanos)) =
                    (value["epochSecond"].as_u64(), value["nanoOfSecond"].as_u64())
                {
                    self.scalars.push((Role::Time(0), format!("{seconds}{nanos:09}").into()));
                }
                for (key, inner) in fields {
                    match key.as_str() {
                        // OpenTelemetry wraps each value in its type.
                        "stringValue" => self.add(parent, name, inner),
                        // Elasticsearch repeats the message with marks in it.
                        "highlight" | "sort" => {}
                        _ => self.add(name, key, inner),
                    }
                }
            }
            Value::Array(items) => self.add_list(parent, name, value, items),
            _ => self.scalars.extend(scalar(value).map(|text| (role(parent, name), text))),
        }
    }

    fn add_list(&mut self, parent: &str, name: &str, list: &'a Value, items: &'a [Value]) {
        match items {
            _ if name == "tags" => {
                let tags = items.iter().filter_map(|tag| tag.as_str()?.split_once(':'));
                let sources = tags.filter(|(name, _)| role("", name) == Role::Source);
                // Datadog's tags come in any order.
                for value in trial_sorted::SortedSet::from_iter(sources.map(|(_, value)| value)) {
                    self.scalars.push((Role::Source, value.into()));
                }
            }
            // journald writes a message with control characters as bytes.
            [Value::Number(_), ..] if name == "MESSAGE" => {
                let bytes = Vec::from_iter(items.iter().filter_map(|byte| u8::try_from(byte.as_u64()?).ok()));
                self.scalars.push((role(parent, name), trial_text::decode_text(&bytes).into()));
            }
            [only @ (Value::String(_) | Value::Number(_))] => self.add(parent, name, only),
            _ if items.iter().all(|item| pair(item).is_some()) => {
                for (key, value) in items.iter().filter_map(pair) {
                    self.add(name, key, value);
                }
            }
            _ => self.lists.push(list),
        }
    }
}

fn role(parent: &str, name: &str) -> Role {
    let mut path = name.rsplit('.').chain(parent.rsplit('.'));
    let mut name = path.next().unwrap_or_default().to_ascii_lowercase();
    name.retain(|c| c.is_ascii_alphanumeric());
    match (path.next().unwrap_or_default(), name.as_str()) {
        ("thrown", "name") | ("error", "type") => Role::Trace,
        ("thrown" | "cause" | "error" | "exception", "message") => Role::Trace,
        (_, "stacktrace" | "extendedstacktrace" | "exception" | "exceptionmessage" | "throwable") => {
            Role::Trace
        }
        (_, "message" | "msg" | "textpayload" | "raw") => Role::Message(0),
        (_, "log" | "body" | "shortmessage" | "logmessage") => Role::Message(1),
        (_, "line" | "event" | "content") => Role::Message(2),
        (_, "timemillis" | "sourcerealtimetimestamp") => Role::Time(0),
        (_, "timestamp" | "time" | "timeunixnano") => Role::Time(1),
        (_, "ts" | "date" | "realtimetimestamp") => Role::Time(2),
        ("pod" | "host" | "container" | "service", "name" | "id") => Role::Source,
        (
            _,
            "pod" | "podname" | "k8spodname" | "kubernetespodname" | "container" | "containername"
            | "containerid",
        ) => Role::Source,
        (_, "host" | "hostname" | "sourcehost" | "instance" | "instanceid" | "node" | "tag") => Role::Source,
        (_, "logstream" | "logstreamname" | "systemdunit" | "service" | "servicename" | "labels") => {
            Role::Source
        }
        ("labels" | "stream", "app" | "job" | "unit") | (_, "broker" | "brokerid" | "nodeid") => Role::Source,
        (_, "source" | "filename" | "path") => Role::File,
        (_, "level" | "loglevel" | "levelname" | "severity") => Role::Level,
        (_, "logger" | "loggername") => Role::Logger,
        _ => Role::Unknown,
    }
}

fn scalar(value: &Value) -> Option<Cow<'_, str>> {
    match value {
        Value::String(text) => Some(text.into()),
        // Only a time matters among the numbers.
        Value::Number(number) if number.as_f64() >= Some(1e9) => Some(number.to_string().into()),
        _ => None,
    }
}

/// Turns a table into a list of objects.
fn named_rows(table: &Value) -> Option<Value> {
    let rows = table.get("rows")?.as_array()?;
    let columns = table.get("fields").or(table.get("columns"))?.as_array()?;
    let names = || columns.iter().map(|it| it.get("name").unwrap_or(it).as_str().unwrap_or_default());
    rows.iter().map(|row| Some(Value::from_iter(names().zip(row.as_array()?.iter().cloned())))).collect()
}

/// Reads a field that is written as an object with a name and a value.
fn pair(item: &Value) -> Option<(&str, &Value)> {
    Some((item.get("field").or(item.get("key"))?.as_str()?, item.get("value")?))
}
