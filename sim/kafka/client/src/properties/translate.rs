//! Translates client properties as people have them into the names and values that Trial's clients read.
//!
//! Two properties that disagree are an error, such as `compression.level` and `compression.zstd.level`, or
//! `sasl.username` and `sasl.jaas.config`.
//!
//! With `partitioner.rack.aware=true`, these rules hold:
//!
//! - As in Kafka 4.4.0, a producer avoids long queues only once it has written to every partition. One that never
//!   leaves its rack does not avoid a slow broker.
//! - `client.rack` is required. Only a simulated benchmark fills it in: its producers take turns in `zone-1` and up,
//!   unless `client.rack` names one of these.
//! - Other producers drop their `client.rack` when the file is read. So `--set partitioner.rack.aware=true` also needs
//!   `--set producer.client.rack=RACK`.

use trial_node::OpenError;
use trial_node::config::plain_value;
use trial_sorted::SortedMap;
use trial_text::{dashed, folded};

use super::names::{Meaning, meaning, suggestion};
use crate::consumer::ConsumerConfig;
use crate::producer::ProducerConfig;
use crate::share::ShareConsumerConfig;

/// The longest time that a client accepts, about 25 days. It stands in for "forever".
const FOREVER_MS: i64 = i32::MAX as i64;

/// The client that a property applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientKind {
    /// A producer.
    Producer,
    /// A consumer.
    Consumer,
    /// A share consumer.
    ShareConsumer,
}

/// Translated properties. Each index refers to the list that was given.
#[derive(Clone, Debug, Default)]
pub struct Translation {
    /// The index and value of each property that takes effect, by its Java name.
    pub properties: SortedMap<String, (usize, String)>,
    /// The properties that have no effect.
    pub ignored: Vec<usize>,
    /// The properties that cannot be used, with the reason.
    pub refused: Vec<(usize, String)>,
}

impl Translation {
    /// Translates pairs of name and value.
    pub fn new(kind: ClientKind, given: &[(String, String)]) -> Translation {
        let mut translation = Translation::default();
        let set = || given.iter().enumerate().filter(|(_, (name, value))| !is_unset(name, value));
        let has_request_timeout = set().any(|(_, (name, _))| folded(name).ends_with("requesttimeoutms"));
        for (index, (name, value)) in set() {
            // librdkafka has both timeouts, with different defaults.
            if has_request_timeout && folded(name).ends_with("sockettimeoutms") {
                translation.ignored.push(index);
            } else if let Err(why) = translation.add(kind, index, name, value) {
                translation.refused.push((index, why));
            }
        }
        translation.resolve_compression_level();
        translation.resolve_login();
        translation.resolve_rack(kind);
        translation.refuse_invalid_values(kind);
        translation
    }

    fn add(&mut self, kind: ClientKind, index: usize, written: &str, value: &str) -> Result<(), String> {
        match meaning(kind, written) {
            Some(Meaning::Implemented(name)) => {
                let value = java_value(name, written, value);
                self.set(index, name, &value);
            }
            Some(Meaning::Fixed { accepted, substitute })
                if !accepted.split(' ').any(|known| known.eq_ignore_ascii_case(simple_name(value))) =>
            {
                return Err(not_implemented(value, substitute));
            }
            Some(Meaning::Fixed { .. } | Meaning::NoEffect) => self.ignored.push(index),
            None => return Err(format!("this client has no such config; {}", fix_for(kind, written))),
        }
        Ok(())
    }

    /// Sets a Java property, or refuses the entry at `index` if it contradicts another.
    fn set(&mut self, index: usize, name: &str, value: &str) {
        let (_, first) = self.properties.entry(name.to_owned()).or_insert((index, value.to_owned()));
        if first != value {
            self.refused.push((index, format!("{name} is already set to another value; remove one of them")));
        }
    }

    fn value(&self, name: &str) -> &str {
        self.properties.get(name).map_or("", |(_, value)| value)
    }

    /// Applies librdkafka's one level to the chosen codec. Its -1 stands for the codec's default.
    fn resolve_compression_level(&mut self) {
        let Some((index, level)) = self.properties.remove("compression.level") else { return };
        match self.value("compression.type") {
            codec @ ("gzip" | "lz4" | "zstd") if level != "-1" => {
                let name = format!("compression.{codec}.level");
                self.set(index, &name, &level);
            }
            _ => self.ignored.push(index),
        }
    }

    /// Builds Java's JAAS line from librdkafka's credentials, and drops Java's unused default mechanism.
    fn resolve_login(&mut self) {
        if self.value("sasl.mechanism") == "GSSAPI" && !self.value("security.protocol").starts_with("SASL") {
            self.ignored.extend(self.properties.remove("sasl.mechanism").map(|(index, _)| index));
        }
        match ["sasl.username", "sasl.password"].map(|name| self.properties.remove(name)) {
            [Some((index, user)), Some((_, password))] => {
                let jaas = jaas_config(self.value("sasl.mechanism"), &user, &password);
                self.set(index, "sasl.jaas.config", &jaas);
            }
            [Some((index, _)), None] | [None, Some((index, _))] => {
                self.refused.push((index, "set both sasl.username and sasl.password".to_owned()));
            }
            [None, None] => {}
        }
    }

    /// Drops the rack of a producer that does not use it.
    fn resolve_rack(&mut self, kind: ClientKind) {
        if kind == ClientKind::Producer && self.value("partitioner.rack.aware") != "true" {
            self.ignored.extend(self.properties.remove("client.rack").map(|(index, _)| index));
        }
    }

    /// Asks the client's parser, which stops at its first objection, until it has none left. Properties whose
    /// validity depends on the rest of the scenario are left to the workload's own check.
    fn refuse_invalid_values(&mut self, kind: ClientKind) {
        const CHECKED_LATER: [&str; 4] = ["sasl.", "security.", "max.in.flight.", "enable.auto.commit"];
        loop {
            let given = self.properties.iter().map(|(name, (_, value))| (name.clone(), value.clone()));
            let given = given
                .filter(|(name, _)| !CHECKED_LATER.iter().any(|start| name.starts_with(start)))
                .collect();
            let error = match kind {
                ClientKind::Producer => {
                    ProducerConfig::from_properties(&given).and_then(|it| it.check_rack()).err()
                }
                ClientKind::Consumer => ConsumerConfig::from_properties(&given).err(),
                ClientKind::ShareConsumer => ShareConsumerConfig::from_properties(&given).err(),
            };
            let Some(OpenError::Config { key, what } | OpenError::UnknownConfig { key, what }) = error else {
                return;
            };
            let Some((index, _)) = self.properties.remove(&key) else { return };
            self.refused.push((index, what));
        }
    }
}

/// Builds the `sasl.jaas.config` of a user.
pub fn jaas_config(mechanism: &str, user: &str, password: &str) -> String {
    let module = if mechanism == "PLAIN" { "PlainLoginModule" } else { "ScramLoginModule" };
    let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    format!("{module} required username={} password={};", quoted(user), quoted(password))
}

/// Recognizes Java's `null`, and Python's `None` for an id. Elsewhere `None` may be a choice, as in
/// `auto.offset.reset`.
fn is_unset(name: &str, value: &str) -> bool {
    value == "null" || (value == "None" && folded(name).ends_with("id"))
}

/// Explains why a value is refused that Kafka would accept.
pub(crate) fn not_implemented(value: &str, substitute: Option<&str>) -> String {
    let instead = substitute.map_or(String::new(), |other| format!(" or use {other}"));
    format!("Trial does not implement {value:?}, and ignoring it could change the result; remove it{instead}")
}

/// Returns a Java class name without its package.
pub(crate) fn simple_name(class: &str) -> &str {
    class.trim().trim_end_matches(".class").rsplit('.').next().unwrap_or(class)
}

fn assignor(written: &str) -> String {
    match folded(simple_name(written)).trim_end_matches("assignor") {
        "cooperativesticky" => "cooperative-sticky".to_owned(),
        name @ ("range" | "roundrobin" | "sticky") => name.to_owned(),
        _ => written.trim().to_owned(),
    }
}

/// Rewrites the value of the property `name`, which the user called `written`.
fn java_value(name: &str, written: &str, value: &str) -> String {
    if name.ends_with(".id")
        || ["client.rack", "partitioner.class", "sasl.jaas.config", "sasl.username", "sasl.password"]
            .contains(&name)
    {
        return value.to_owned();
    }

    let plain = plain_value(name, value).to_lowercase();
    match (name, plain.as_str()) {
        ("partition.assignment.strategy", _) => {
            value.trim().trim_matches(['[', ']']).split(',').map(assignor).collect::<Vec<_>>().join(",")
        }
        ("group.remote.assignor", _) => simple_name(&plain).trim_end_matches("assignor").to_owned(),
        // Simulated connections are not encrypted.
        ("security.protocol", _) => plain.to_uppercase().replace('-', "_").replace("SSL", "PLAINTEXT"),
        ("sasl.mechanism", _) => dashed(value).to_uppercase(),
        ("isolation.level", _) => folded(value).replacen("read", "read_", 1),
        ("share.acquire.mode", _) => plain.replace(['-', ' '], "_"),
        ("acks", "leader") => "1".to_owned(),
        ("acks", "none") => "0".to_owned(),
        ("auto.offset.reset", "smallest" | "beginning") => "earliest".to_owned(),
        ("auto.offset.reset", "largest" | "end") => "latest".to_owned(),
        ("auto.offset.reset", "error") => "none".to_owned(),
        ("buffer.memory", _) if folded(written).ends_with("kbytes") => {
            plain_value(name, &format!("{value}KiB"))
        }
        ("delivery.timeout.ms", "0")
        | ("connections.max.idle.ms" | "metadata.max.age.ms", "-1")
        | (_, "integer.max_value" | "long.max_value") => FOREVER_MS.to_string(),
        _ if name.ends_with(".ms") && plain.parse().is_ok_and(|ms: i64| ms > FOREVER_MS) => {
            FOREVER_MS.to_string()
        }
        _ => plain,
    }
}

/// Returns advice on a property name that a client of this kind does not know, or `None` if it does.
pub fn advice_if_unknown(kind: ClientKind, name: &str) -> Option<String> {
    meaning(kind, name).is_none().then(|| fix_for(kind, name))
}

fn fix_for(kind: ClientKind, unknown: &str) -> String {
    suggestion(kind, unknown).map_or("remove it".to_owned(), |near| format!("did you mean {near}?"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_consumer(given: [(&str, &str); 2]) -> Translation {
        Translation::new(
            ClientKind::Consumer,
            &given.map(|(name, value)| (name.to_owned(), value.to_owned())),
        )
    }

    #[test]
    fn pythons_none_is_not_an_id() {
        let translation = of_consumer([("group_instance_id", "None"), ("auto_offset_reset", "None")]);
        assert_eq!(translation.value("auto.offset.reset"), "none");
        assert_eq!((translation.properties.len(), translation.refused.len()), (1, 0));
    }

    #[test]
    fn the_request_timeout_wins_over_the_socket_timeout() {
        let translation = of_consumer([("socket.timeout.ms", "60000"), ("request.timeout.ms", "30000")]);
        assert_eq!(translation.value("request.timeout.ms"), "30000");
        assert_eq!(translation.ignored, [0]);
    }

    fn of_producer(given: &[(&str, &str)]) -> Translation {
        Translation::new(
            ClientKind::Producer,
            &Vec::from_iter(given.iter().map(|&(name, value)| (name.to_owned(), value.to_owned()))),
        )
    }

    #[test]
    fn librdkafkas_names_do_not_overwrite_javas() {
        let level = |level| {
            [("compression.level", level), ("compression.type", "zstd"), ("compression.zstd.level", "9")]
        };
        let login = [("sasl.username", "a"), ("sasl.password", "b"), ("sasl.jaas.config", "c")];
        for given in [level("1"), login] {
            let why = format!("{} is already set to another value; remove one of them", given[2].0);
            assert_eq!(of_producer(&given).refused, [(0, why)]);
        }
        assert!(of_producer(&level("9")).refused.is_empty());
    }

    #[test]
    fn a_producers_rack_and_rack_awareness_need_each_other() {
        let (aware, rack) = (("PARTITIONER_RACK_AWARE", "True"), ("client.rack", "Zone-A"));
        assert_eq!(of_producer(&[aware, rack]).value("client.rack"), "Zone-A");
        assert_eq!(of_producer(&[rack]).ignored, [0]);
        assert!(of_producer(&[aware]).refused[0].1.starts_with("requires client.rack"));
    }

    #[test]
    fn linger_can_be_a_fraction_of_a_millisecond() {
        for text in ["0.5", "500us"] {
            let linger = of_producer(&[("queue.buffering.max.ms", text)]).value("linger.ms").to_owned();
            let config = ProducerConfig::from_properties(&[("linger.ms".to_owned(), linger)].into());
            assert_eq!(config.unwrap().linger.0, 500_000);
        }
        assert_eq!(of_producer(&[("linger.ms", "-0.5")]).refused.len(), 1);
    }
}
