//! Lists a benchmark's effective settings for its report.

use trial_reports::{BenchSetting, SHARE};
use trial_scenarios::Machine;
use trial_scenarios::secret::{AllowList, HIDDEN, Mask, Reader, is_secret};
use trial_sorted::{Sort, SortedMap};

use crate::load::{Load, Properties};

/// Producer defaults that affect benchmark results.
pub(crate) const PRODUCER: [(&str, &str); 9] = [
    ("acks", "all"),
    ("batch.size", "16384"),
    ("buffer.memory", "33554432"),
    ("compression.type", "none"),
    ("delivery.timeout.ms", "120000"),
    ("enable.idempotence", "true"),
    ("linger.ms", "5"),
    ("max.in.flight.requests.per.connection", "5"),
    ("max.request.size", "1048576"),
];

/// Consumer defaults that affect benchmark results.
const CONSUMER: [(&str, &str); 6] = [
    ("auto.offset.reset", "earliest"),
    ("fetch.max.bytes", "52428800"),
    ("fetch.max.wait.ms", "500"),
    ("fetch.min.bytes", "1"),
    ("isolation.level", "read_uncommitted"),
    ("max.partition.fetch.bytes", "1048576"),
];

/// Lists the settings of simulated machines.
pub fn of_machines(machine: &Machine, zones: u32) -> Vec<BenchSetting> {
    let text = |value: toml::Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let mut given: Properties = machine.given().into_iter().map(|(key, value)| (key, text(value))).collect();
    given.insert("zones".to_owned(), zones.to_string());
    let mut settings = Vec::new();
    add(&mut settings, "machine", &given, &[("credits", "spent"), ("logs", "full")]);
    settings
}

/// Lists the settings of `loads`, explicit ones first.
pub fn of(loads: &[Load], broker: &Properties, share: Option<(u32, u32)>) -> Vec<BenchSetting> {
    let mut settings = Vec::new();
    let many = loads.len() > 1;
    let named =
        |what: &str, load: &Load| if many { format!("{what} of {}", load.name) } else { what.to_owned() };

    let allowed = AllowList::default();
    add(&mut settings, "broker", &allowed.table(Reader::Server, broker), &[]);
    for load in loads {
        if let Some(topic) = load.topics.first() {
            let whose = named("topic", load);
            let mut about = SortedMap::from([
                ("partitions".to_owned(), topic.partitions.to_string()),
                ("replication factor".to_owned(), topic.replication_factor.to_string()),
                ("topics".to_owned(), load.topics.len().to_string()),
            ]);
            about.extend(topic.config.clone());
            add(&mut settings, &whose, &about, &[]);
        }

        add(
            &mut settings,
            &named("producer", load),
            &allowed.table(Reader::Client, &load.producer),
            &PRODUCER,
        );
        for group in &load.groups {
            let whose = match &group.id {
                Some(id) => format!("consumer in {id}"),
                None => "consumer".to_owned(),
            };
            add(
                &mut settings,
                &named(&whose, load),
                &allowed.table(Reader::Client, &group.config),
                &CONSUMER,
            );
        }

        let topics = load.topics.len() as u32;
        let consumers: u32 = load.groups.iter().map(|group| group.consumers).sum();
        let mut clients = SortedMap::from([
            ("producers".to_owned(), (load.producers * topics).to_string()),
            ("consumers".to_owned(), (consumers * topics).to_string()),
        ]);
        if !load.headers.is_empty() {
            // A header's value may be a token.
            let header = |(name, value): &(String, String)| format!("{name} ({} B)", value.len());
            clients.insert("headers".to_owned(), Vec::from_iter(load.headers.iter().map(header)).join(", "));
        }
        add(&mut settings, &named("load", load), &clients, &[]);
    }

    if let Some((part, of)) = share {
        let share = Properties::from([(SHARE.to_owned(), format!("{part}/{of}"))]);
        add(&mut settings, "load", &share, &[]);
    }
    settings.stable_sort_by_key(|setting| !setting.given);
    settings
}

pub(crate) fn add(settings: &mut Vec<BenchSetting>, of: &str, given: &Properties, defaults: &[(&str, &str)]) {
    let setting = |name: &str, value: &str, given| BenchSetting {
        of: of.to_owned(),
        name: name.to_owned(),
        // Reports get shared, so hide secrets.
        value: if is_secret(name) { HIDDEN.to_owned() } else { Mask::default().config(name, value) },
        given,
    };
    settings.extend(given.iter().map(|(name, value)| setting(name, value, true)));
    let missing = defaults.iter().filter(|(name, _)| !given.contains_key(*name));
    settings.extend(missing.map(|(name, value)| setting(name, value, false)));
}
