//! Kafka Streams' configuration.

mod version;
mod without_effect;

use std::sync::Arc;

use trial_client::consumer::{Assignor, ConsumerConfig, GroupProtocol};
use trial_client::producer::ProducerConfig;
use trial_client::properties::advice_if_unknown;
use trial_client::properties::{ClientKind, Properties, ReadSetting, Translation, invalid, unobeyed};
use trial_node::config::plain_value;
use trial_node::{OpenError, Span};
use trial_service_api::SettingTable;
use trial_sorted::SortedMap;
use trial_streams_operators::{COMPILER_SETTINGS, standard_setting_name};
use trial_text::{folded, nearest};
pub use version::VersionNeed;

const NAMES: [&str; 17] = [
    "acceptable.recovery.lag",
    "buffered.records.per.partition",
    "commit.interval.ms",
    "deserialization.exception.handler",
    "internal.leave.group.on.close",
    "ksql.query.pull.enable.standby.reads",
    "max.task.idle.ms",
    "max.warmup.replicas",
    "num.standby.replicas",
    "probing.rebalance.interval.ms",
    "processing.guarantee",
    "production.exception.handler",
    "repartition.purge.interval.ms",
    "replication.factor",
    "state.cleanup.delay.ms",
    "statestore.cache.max.bytes",
    "task.timeout.ms",
];
/// The spellings of two of the [`NAMES`] in ksqlDB.
const KSQL_NAMES: [&str; 2] = ["ksql.fail.on.deserialization.error", "ksql.fail.on.production.error"];
/// Client properties that an instance sets itself.
const OVERRIDDEN: [&str; 6] = [
    "bootstrap.servers",
    "enable.auto.commit",
    "enable.auto.offset.store",
    "group.id",
    "partition.assignment.strategy",
    "transactional.id",
];
/// The settings that the coordinator of a streams group decides, or does without.
const OF_CLASSIC_GROUPS: [&str; 6] = [
    "acceptable.recovery.lag",
    "heartbeat.interval.ms",
    "max.warmup.replicas",
    "num.standby.replicas",
    "probing.rebalance.interval.ms",
    "session.timeout.ms",
];
const CLIENT_PREFIXES: [&str; 5] =
    ["producer.", "consumer.", "main.consumer.", "restore.consumer.", "admin."];

type Given = SortedMap<String, String>;

/// The settings of an application, with Kafka Streams' names and defaults.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// `processing.guarantee` is `exactly_once_v2`.
    pub exactly_once: bool,
    /// `group.protocol` is `streams` (KIP-1071).
    pub streams_group: bool,
    /// `replication.factor` of internal topics; −1 uses the brokers' default.
    pub replication_factor: i16,
    /// The configs of internal topics, from the prefix `topic.`.
    pub topic: SortedMap<String, String>,
    /// The names that were accepted but have no effect.
    pub ignored: Vec<String>,
    /// Those of them whose values can change the results.
    pub not_obeyed: Vec<String>,
    /// The main consumer. An instance sets its `group.id`.
    pub consumer: ConsumerConfig,
    /// The producer. An instance sets its `transactional.id`.
    pub producer: ProducerConfig,
    pub(crate) restore_consumer: ConsumerConfig,
    pub(crate) admin: ConsumerConfig,
    pub(crate) commit_interval: Span,
    /// `statestore.cache.max.bytes`.
    pub cache_bytes: usize,
    /// `None` stands for −1: never wait, not even for records that the brokers have.
    pub(crate) max_task_idle: Option<Span>,
    pub(crate) buffered_records: usize,
    /// `num.standby.replicas`.
    pub standby_replicas: usize,
    pub(crate) warmup_replicas: usize,
    pub(crate) acceptable_recovery_lag: i64,
    pub(crate) probing_interval: Span,
    pub(crate) purge_interval: Span,
    pub(crate) cleanup_delay: Span,
    pub(crate) task_timeout: Span,
    /// True if a record that cannot be read ends the query.
    pub fail_on_undecodable: bool,
    pub(crate) fail_on_unencodable: bool,
    pub(crate) leave_group_on_close: bool,
    /// `ksql.query.pull.enable.standby.reads`.
    pub standby_reads: bool,
    /// Its own settings as they were read, and the properties of its clients, for [`Settings::tables`].
    listed: Arc<[ReadSetting]>,
    producer_properties: Arc<Given>,
    consumer_properties: Arc<Given>,
}

impl Settings {
    /// Parses Kafka Streams properties. Those of clients may have a prefix such as `producer.`.
    ///
    /// # Errors
    /// [`OpenError::Config`] for an invalid value, or for unknown names, all of which it lists.
    pub fn from_properties(given: &SortedMap<String, String>) -> Result<Settings, OpenError> {
        let chooses_streams_group =
            |name: &str, value: &str| name == "group.protocol" && folded(value) == "streams";
        let streams_group =
            given.iter().any(|(name, value)| chooses_streams_group(&Settings::standard_name(name), value));
        let mut settings =
            Settings { streams_group, leave_group_on_close: streams_group, ..Settings::default() };
        let mut own = Given::new();
        let mut clients = Given::new();
        let mut unknown = Vec::new();
        for (name, value) in given {
            let name = Settings::standard_name(name);
            settings.not_obeyed.extend(is_unobeyed(&name, value).then(|| name.clone()));
            if let Some(name) = name.strip_prefix("topic.") {
                settings.topic.insert(name.to_owned(), plain_value(name, value));
            } else if chooses_streams_group(&name, value) {
                continue;
            } else if without_effect::contains(&name)
                || (streams_group && OF_CLASSIC_GROUPS.contains(&addressed(&name).1))
            {
                settings.ignored.push(name);
            } else if NAMES.contains(&name.as_str()) {
                let value = plain_value(&name, value).to_lowercase();
                own.insert(name, value);
            } else if let Some(fix) = fix_for_unknown(&name) {
                unknown.push((name, fix));
            } else if !COMPILER_SETTINGS.contains(&name.as_str()) {
                clients.insert(name, value.clone());
            }
        }
        refuse_unknown(&unknown)?;

        let mut properties = Properties::listing(&own);
        settings.read_processing(&mut properties)?;
        settings.read_state(&mut properties)?;
        settings.listed = properties.into_list().into();
        settings.read_producer(&clients)?;
        settings.read_consumers(&clients)?;

        let exactly_once = settings.exactly_once;
        clients.retain(|name, value| !is_obeyed_by_clients(name, value, exactly_once));
        settings.ignored.extend(clients.into_keys());
        Ok(settings)
    }

    /// Lists all settings of the `[[query]]` with this name.
    pub(crate) fn tables(&self, entry: &SettingTable) -> [SettingTable; 3] {
        let prefix = format!("{}config.", entry.prefix);
        let mut own = SettingTable::new(&entry.owner, &prefix, self.listed.to_vec());
        own.settings
            .extend((!self.exactly_once).then(|| ReadSetting::new("processing.guarantee", &"at_least_once")));

        let producer = own.client(ClientKind::Producer, "producer.", &self.producer_properties);
        let consumer = own.client(ClientKind::Consumer, "main.consumer.", &self.consumer_properties);
        [own, producer, consumer]
    }

    /// Returns today's name for a setting as ksqlDB, an environment variable or an older release spells it.
    pub fn standard_name(written: &str) -> String {
        let name = standard_setting_name(written);
        // The container image puts `KSQL_` before the names that do not start with it.
        let bare = name.strip_prefix("ksql.").map(standard_setting_name);
        bare.filter(|bare| !is_known(&name) && is_known(bare)).unwrap_or(name)
    }

    /// Checks a name without a value.
    ///
    /// # Errors
    /// [`OpenError::Config`] if it is unknown.
    pub fn check_name(written: &str) -> Result<(), OpenError> {
        let name = Settings::standard_name(written);
        refuse_unknown(fix_for_unknown(&name).map(|fix| (name, fix)).as_slice())
    }

    /// Returns true for a setting of Kafka Streams or ksqlDB itself, as opposed to one of its clients.
    pub fn is_own(name: &str) -> bool {
        let name = Settings::standard_name(name);
        NAMES.iter().chain(&COMPILER_SETTINGS).any(|known| *known == name)
            || without_effect::is_of_queries(&name)
    }

    fn read_processing(&mut self, properties: &mut Properties<'_>) -> Result<(), OpenError> {
        let guarantee = properties.text("processing.guarantee").unwrap_or("at_least_once");
        self.exactly_once = match folded(guarantee).as_str() {
            "atleastonce" => false,
            "exactlyoncev2" | "exactlyonce" => true,
            _ => {
                let what = format!("{guarantee:?} is not one of at_least_once, exactly_once_v2");
                return Err(invalid("processing.guarantee", what));
            }
        };
        self.commit_interval =
            span(properties, "commit.interval.ms", 0, if self.exactly_once { 100 } else { 30_000 })?;
        self.cache_bytes = number(properties, "statestore.cache.max.bytes", 0, 10 << 20)? as usize;
        self.max_task_idle = u64::try_from(number(properties, "max.task.idle.ms", -1, 0)?).ok().map(millis);
        self.buffered_records = number(properties, "buffered.records.per.partition", 1, 1_000)? as usize;
        self.purge_interval = span(properties, "repartition.purge.interval.ms", 0, 30_000)?;
        self.fail_on_undecodable = handler_fails(properties, "deserialization.exception.handler")?;
        self.fail_on_unencodable = handler_fails(properties, "production.exception.handler")?;
        properties.flag("internal.leave.group.on.close", &mut self.leave_group_on_close)
    }

    fn read_state(&mut self, properties: &mut Properties<'_>) -> Result<(), OpenError> {
        self.standby_replicas = number(properties, "num.standby.replicas", 0, 0)? as usize;
        self.warmup_replicas = number(properties, "max.warmup.replicas", 1, 2)? as usize;
        self.acceptable_recovery_lag = number(properties, "acceptable.recovery.lag", 0, 10_000)?;
        self.probing_interval = span(properties, "probing.rebalance.interval.ms", 1_000, 600_000)?;
        self.cleanup_delay = span(properties, "state.cleanup.delay.ms", 0, 600_000)?;
        self.task_timeout = span(properties, "task.timeout.ms", 0, 300_000)?;
        self.replication_factor = -1;
        properties.number("replication.factor", -1, i16::MAX, &mut self.replication_factor)?;
        properties.flag("ksql.query.pull.enable.standby.reads", &mut self.standby_reads)
    }

    fn read_producer(&mut self, given: &Given) -> Result<(), OpenError> {
        let mut producer = client_properties(ClientKind::Producer, given, &["producer."])?;
        producer.entry("linger.ms".to_owned()).or_insert("100".to_owned());
        producer.entry("transaction.timeout.ms".to_owned()).or_insert("10000".to_owned());
        producer.remove("transactional.id");
        if self.exactly_once {
            producer.insert("enable.idempotence".to_owned(), "true".to_owned());
        }
        self.producer = ProducerConfig::from_properties(&producer)?;
        self.producer_properties = Arc::new(producer);
        if self.exactly_once && self.producer.transaction_timeout <= self.commit_interval {
            let timeout = self.producer.transaction_timeout.as_millis();
            let what =
                format!("must be less than transaction.timeout.ms, {timeout}, or transactions time out");
            return Err(invalid("commit.interval.ms", what));
        }
        Ok(())
    }

    fn read_consumers(&mut self, given: &Given) -> Result<(), OpenError> {
        let exactly_once = self.exactly_once;
        let read = |prefixes: &[&str], fixed: (&str, &str)| {
            let mut consumer = client_properties(ClientKind::Consumer, given, prefixes)?;
            consumer.retain(|name, _| name != "group.id");
            consumer.entry("auto.offset.reset".to_owned()).or_insert("earliest".to_owned());
            consumer.entry("max.poll.records".to_owned()).or_insert("1000".to_owned());
            let isolation = exactly_once.then_some(("isolation.level", "read_committed"));
            let fixed = [fixed, ("enable.auto.commit", "false")].into_iter().chain(isolation);
            consumer.extend(fixed.map(|(name, value)| (name.to_owned(), value.to_owned())));
            Ok::<_, OpenError>(consumer)
        };
        let earliest = ("auto.offset.reset", "earliest");
        self.consumer_properties =
            Arc::new(read(&["consumer.", "main.consumer."], ("group.id", "application"))?);
        self.consumer = ConsumerConfig::from_properties(&self.consumer_properties)?;
        self.restore_consumer =
            ConsumerConfig::from_properties(&read(&["consumer.", "restore.consumer."], earliest)?)?;
        self.admin = ConsumerConfig::from_properties(&read(&["admin."], earliest)?)?;
        let group = self.consumer.group.as_mut().expect("group.id is set");
        group.assignors = vec![Assignor::Stream];
        if group.protocol != GroupProtocol::Classic {
            return Err(invalid("group.protocol", "queries use classic or streams".to_owned()));
        }
        if self.streams_group {
            group.protocol = GroupProtocol::Streams;
        }
        Ok(())
    }
}

fn number(
    properties: &mut Properties<'_>,
    name: &'static str,
    least: i64,
    mut value: i64,
) -> Result<i64, OpenError> {
    properties.number(name, least, i64::MAX, &mut value).map(|()| value)
}

fn span(
    properties: &mut Properties<'_>,
    name: &'static str,
    least: i64,
    default: i64,
) -> Result<Span, OpenError> {
    number(properties, name, least, default).map(|ms| millis(ms.unsigned_abs()))
}

fn millis(ms: u64) -> Span {
    Span::from_millis(1).times(ms)
}

/// Reads an exception handler. As in ksqlDB, the default is to continue.
fn handler_fails(properties: &mut Properties<'_>, name: &'static str) -> Result<bool, OpenError> {
    match properties.text(name).unwrap_or("continue") {
        text if text.contains("continue") || text == "false" => Ok(false),
        text if text.contains("fail") || text.contains("defaultproduction") || text == "true" => Ok(true),
        text => Err(invalid(name, format!("{text:?} is not one of continue, fail"))),
    }
}

fn has_prefix(name: &str) -> bool {
    CLIENT_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Returns the clients that a property is meant for, and its name without the prefix.
fn addressed(name: &str) -> (&'static [ClientKind], &str) {
    match CLIENT_PREFIXES.iter().find_map(|prefix| Some((*prefix, name.strip_prefix(prefix)?))) {
        Some(("producer.", bare)) => (&[ClientKind::Producer], bare),
        Some((_, bare)) => (&[ClientKind::Consumer], bare),
        None => (&[ClientKind::Producer, ClientKind::Consumer], name),
    }
}

fn is_known(name: &str) -> bool {
    let (kinds, bare) = addressed(name);
    NAMES.iter().chain(&COMPILER_SETTINGS).any(|known| *known == name)
        || name.starts_with("topic.")
        || without_effect::contains(name)
        || kinds.iter().any(|kind| advice_if_unknown(*kind, bare).is_none())
}

fn fix_for_unknown(name: &str) -> Option<String> {
    if is_known(name) {
        return None;
    }
    let (kinds, bare) = addressed(name);
    let others = Vec::from_iter(without_effect::names());
    let own =
        NAMES.into_iter().chain(KSQL_NAMES).chain(COMPILER_SETTINGS).chain(others.iter().map(String::as_str));
    let of_clients =
        || kinds.iter().filter_map(|kind| advice_if_unknown(*kind, bare)).find(|fix| fix.ends_with('?'));

    let near = nearest(name, own).map(|near| near.replace("collect.", "collect_"));
    Some(
        near.map(|near| format!("did you mean {near}?"))
            .or_else(of_clients)
            .unwrap_or("remove it".to_owned()),
    )
}

/// Reports all unknown names, each with its fix, in one error.
fn refuse_unknown(unknown: &[(String, String)]) -> Result<(), OpenError> {
    let [(first, fix), others @ ..] = unknown else { return Ok(()) };
    let others =
        String::from_iter(others.iter().map(|(name, fix)| format!("\n  config {name}: also unknown; {fix}")));
    Err(invalid(first, format!("queries have no such config; {fix}{others}")))
}

/// Returns true for a setting that Trial ignores, and with which Kafka Streams or ksqlDB can give other results.
fn is_unobeyed(name: &str, value: &str) -> bool {
    let (kinds, bare) = addressed(name);
    let mut of_clients = kinds.iter().filter_map(|kind| unobeyed(*kind, bare, value));
    without_effect::decides_results(name, value)
        || of_clients.any(|name| ["auto.register.schemas", "interceptor.classes"].contains(&name))
}

/// Tells whether a known client property has an effect on some client of an instance.
fn is_obeyed_by_clients(name: &str, value: &str, exactly_once: bool) -> bool {
    let (kinds, bare) = addressed(name);
    let is_overridden = match (bare, folded(value).as_str()) {
        ("isolation.level", "readuncommitted") | ("enable.idempotence", "false") => exactly_once,
        ("auto.offset.reset", _) => name.starts_with("restore.") || name.starts_with("admin."),
        _ => OVERRIDDEN.contains(&bare),
    };
    let is_read_by = |kind: &ClientKind| {
        advice_if_unknown(*kind, bare).is_none()
            && Translation::new(*kind, &[(bare.to_owned(), value.to_owned())]).ignored.is_empty()
    };
    !is_overridden && kinds.iter().any(is_read_by)
}

/// Selects one client's properties. A later prefix overrides an earlier one.
fn client_properties(kind: ClientKind, given: &Given, prefixes: &[&str]) -> Result<Given, OpenError> {
    let mut own = given.clone();
    own.retain(|name, _| !has_prefix(name) && advice_if_unknown(kind, name).is_none());
    for prefix in prefixes {
        own.extend(
            given
                .iter()
                .filter_map(|(name, value)| Some((name.strip_prefix(prefix)?.to_owned(), value.clone()))),
        );
    }
    let own = Vec::from_iter(own);
    let Translation { properties, mut refused, .. } = Translation::new(kind, &own);
    match refused.pop() {
        Some((index, why)) => Err(invalid(&own[index].0, why)),
        None => Ok(properties.into_iter().map(|(name, (_, value))| (name, value)).collect()),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use trial_sorted::Sort;

    use super::*;

    pub fn read(given: &[(&str, &str)]) -> Result<Settings, OpenError> {
        Settings::from_properties(
            &given.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect(),
        )
    }

    #[test]
    fn exactly_once_changes_the_defaults() {
        let facts = |settings: Settings| {
            (settings.commit_interval.as_millis(), settings.restore_consumer.read_committed)
        };
        assert_eq!(facts(read(&[]).unwrap()), (30_000, false));
        assert_eq!(
            facts(read(&[("KSQL_KSQL_STREAMS_PROCESSING_GUARANTEE", "EXACTLY_ONCE_V2")]).unwrap()),
            (100, true)
        );
    }

    #[test]
    fn settings_without_effect_are_listed() {
        let given = [
            ("KSQL_LISTENERS", "http://localhost:8088"),
            ("ksql.heartbeat.enable", "true"),
            ("ksql.output.topic.name.prefix", "a"),
            ("consumer.group.id", "mine"),
            ("linger.ms", "5"),
            ("metrics.num.samples", "2"),
        ];
        let mut ignored = read(&given).unwrap().ignored;
        ignored.stable_sort();
        assert_eq!(
            ignored,
            ["consumer.group.id", "ksql.heartbeat.enable", "listeners", "metrics.num.samples"]
        );
    }

    #[test]
    fn unknown_names_share_one_message() {
        let given =
            [("ksql.fail.on.deserialisation.error", "true"), ("producer.lingr.ms", "1"), ("zzz", "1")];
        let message = read(&given).unwrap_err().to_string();
        for part in
            ["mean ksql.fail.on.deserialization.error?", "mean linger.ms?", "zzz: also unknown; remove it"]
        {
            assert!(message.contains(part), "{message}");
        }
    }

    #[test]
    fn a_prefix_singles_out_a_client() {
        let settings =
            read(&[("request.timeout.ms", "2s"), ("restore.consumer.request.timeout.ms", "3s")]).unwrap();
        let networks =
            [settings.producer.network, settings.consumer.network, settings.restore_consumer.network];
        assert_eq!(networks.map(|network| network.request_timeout.as_millis()), [2_000, 2_000, 3_000]);
    }
}
