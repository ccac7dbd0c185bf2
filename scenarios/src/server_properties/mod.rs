//! Lets a scenario use a real broker's `server.properties`, pasted or named.
//!
//! `trial run` and `trial serve` take such a file in place of a scenario. `cluster.properties` takes its name or its
//! lines, and leaves out security settings too. Lines that are pasted under `[cluster.config]`, with or without quotes,
//! count as ordinary configs. Any path works in `log.dirs`, and nothing is written there. `trial serve` listens where
//! its flags say.

mod sort;

use std::ops::Range;
use std::path::Path;

use toml::de::{DeTable, DeValue};
use trial_metadata::config::ConfigScope;
use trial_node::config::Value;
use trial_node::{Behavior, KafkaVersion};
use trial_text::properties::{self, Malformed};

use crate::Cluster;
use crate::ScenarioError;
use crate::read::spelled;
use sort::{Reason, THREAD_POOLS, flat_log_dirs};

pub(crate) use sort::decides_delivery;
pub use sort::{Configs, LeftOut};

/// Parses a properties file. As in Java, the last value of a name wins.
///
/// # Errors
/// [`Malformed`].
pub fn parse(bytes: &[u8]) -> Result<Configs, Malformed> {
    let entries = properties::parse(bytes)?.into_iter();
    Ok(entries.map(|entry| (entry.key, entry.value.trim().to_owned())).collect())
}

/// Turns a scenario into plain TOML that needs no other file, keeping its line numbers. Reports and recorded
/// sessions save this text, so it gets only the usable part of `cluster.properties`, whose path starts in
/// the folder of `file`. Also returns what was left out in each cluster. That depends on its version, which
/// `kafka` replaces.
///
/// # Errors
/// [`ScenarioError`] if the properties cannot be read.
pub(crate) fn embed(
    text: &str,
    file: &str,
    kafka: Option<KafkaVersion>,
) -> Result<(String, Vec<LeftOut>), ScenarioError> {
    let mut text = quote_pasted(text);
    if !text.contains("properties") {
        return Ok((text, Vec::new()));
    }

    let root = DeTable::parse_recoverable(&text).0.into_inner();
    let found = root.iter().find(|(key, _)| spelled(key.get_ref(), &["cluster"]).is_some());
    let clusters = found.map_or(&[][..], |(_, value)| match value.get_ref() {
        DeValue::Array(clusters) => &clusters[..],
        _ => std::slice::from_ref(value),
    });
    let fields = Vec::from_iter(clusters.iter().map(|cluster| {
        let field = cluster.get_ref().get("properties")?;
        let kafka = kafka.or_else(|| version_of(cluster.get_ref(), &text)).unwrap_or_default();
        let mut left_out = LeftOut::new(kafka);
        left_out.has_recovery = cluster.get_ref().get("recovery").is_some();
        Some((field.span(), field.get_ref().as_str()?.to_owned(), left_out))
    }));
    drop(root);

    // From the end, so that the spans before each replacement stay valid.
    let mut left_out = Vec::new();
    for field in fields.into_iter().rev() {
        left_out.insert(
            0,
            field.map_or_else(|| Ok(LeftOut::default()), |field| embed_one(&mut text, field, file))?,
        );
    }
    Ok((text, left_out))
}

/// Reads a cluster's `kafka`, with or without quotes. A wrong one is reported later, with its line.
fn version_of(cluster: &DeValue<'_>, text: &str) -> Option<KafkaVersion> {
    let (_, value) =
        cluster.as_table()?.iter().find(|(key, _)| spelled(key.get_ref(), &["kafka"]).is_some())?;
    value.get_ref().as_str().or_else(|| text.get(value.span()))?.parse().ok()
}

/// Replaces the value of one cluster's `properties`.
fn embed_one(
    text: &mut String,
    (span, given, mut left_out): (Range<usize>, String, LeftOut),
    file: &str,
) -> Result<LeftOut, ScenarioError> {
    let line = 1 + text[..span.start].matches('\n').count();
    let usable = if given.contains('\n') {
        usable(given.as_bytes(), &mut left_out)
    } else {
        let path = Path::new(file).with_file_name("").join(given);
        let read = read(&path).and_then(|bytes| usable(&bytes, &mut left_out));
        read.map_err(|what| format!("{}: {what}", path.display()))
    };
    let usable = usable.map_err(|what| ScenarioError {
        file: file.to_owned(),
        line,
        more: Vec::new(),
        what: format!("cluster.properties: {what}"),
    })?;

    let lines: String = usable.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
    // The padding keeps the line numbers of the rest of the file.
    let padding = "\n".repeat(text[span.clone()].matches('\n').count());
    let escaped = quoted(&format!("\n{lines}"));
    text.replace_range(span, &format!("\"\"\"{padding}{}\"\"", &escaped[1..]));
    Ok(left_out)
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    crate::sealed::admit(path).map_err(|refusal| refusal.to_string())?;
    if path.metadata().is_ok_and(|file| !file.is_file() || file.len() > 1 << 20) {
        return Err("expected a file of at most 1 MiB; check the path".to_owned());
    }
    trial_user_files::input::read(path).map_err(|error| format!("cannot be read: {error}"))
}

fn usable(bytes: &[u8], left_out: &mut LeftOut) -> Result<Configs, String> {
    let configs = parse(bytes).map_err(|error| format!("line {}: {}", error.line, error.what))?;
    let usable = left_out.sort(ConfigScope::Broker, configs)?;

    let is_overridden = |entry: &properties::Entry| {
        usable.get(&entry.key).is_some_and(|last| last != entry.value.trim()) && entry.key != "log.dirs"
    };
    for entry in properties::parse(bytes).into_iter().flatten().filter(is_overridden) {
        left_out.add(Reason::Overridden, &entry.key);
    }
    Ok(usable)
}

/// Writes a TOML string on one line.
pub fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f")
}

/// Adds TOML's quotes to the lines under `[cluster.config]` that are in the syntax of a properties file.
fn quote_pasted(text: &str) -> String {
    if !text.contains("[cluster.config]") || DeTable::parse(text).is_ok() {
        return text.to_owned();
    }
    let mut out = String::new();
    let mut in_config = false;
    let mut lines = text.split_inclusive('\n');
    while let Some(line) = lines.next() {
        let start = line.trim_start();
        if start.starts_with('[') {
            in_config = start.starts_with("[cluster.config]");
        }
        if !in_config || !start.starts_with(|c: char| c.is_ascii_alphabetic() || c == '!') {
            out += line;
            continue;
        }
        let mut whole = line.to_owned();
        while let Some(next) = whole.trim_end().ends_with('\\').then(|| lines.next()).flatten() {
            whole += next;
        }
        out += &as_toml(&whole).unwrap_or(whole);
    }
    out
}

/// Rewrites one property, on as many lines as it had. A value that is already TOML stays as it is.
fn as_toml(property: &str) -> Option<String> {
    let line = parse(property.as_bytes()).ok()?.pop_first().map(|(name, value)| {
        let is_toml = DeTable::parse(&format!("value = {value}")).is_ok();
        format!("{} = {}", quoted(&name), if is_toml { value } else { quoted(&value) })
    });
    Some(line.unwrap_or_default() + &"\n".repeat(property.matches('\n').count()))
}

impl Cluster {
    /// Drops the configs that only a real installation needs, and adds those of `properties`. `left_out` comes
    /// from [`embed`].
    pub(crate) fn adopt_properties(&mut self, behavior: Behavior, mut left_out: LeftOut) {
        let scope = ConfigScope::Broker;
        let is_valid = |name: &str, value: &Value| scope.check(name, &value.text(), behavior).is_ok();
        if let Some(dir) = self.config.get("log.dir").filter(|dir| !is_valid("log.dir", dir)).cloned() {
            self.config.remove("log.dir");
            self.config.entry("log.dirs".to_owned()).or_insert(dir);
        }
        if let Some(dirs) = self.config.get_mut("log.dirs").filter(|dirs| !is_valid("log.dirs", dirs)) {
            *dirs = Value::Text(flat_log_dirs(&dirs.text()));
        }
        self.config.retain(|name, value| {
            let has_effect = scope.has_effect(name, behavior.kafka())
                || THREAD_POOLS.contains(&name.as_str())
                || (name == crate::Recovery::THREADS && self.recovery.is_some());
            let is_valid = is_valid(name, value);
            let reason = Reason::by_name(name).or(is_valid.then_some(Reason::Harmless));
            let Some(reason) = reason.filter(|_| !has_effect) else { return true };
            left_out.add(reason, name);
            // DescribeConfigs still shows a valid config.
            is_valid
        });
        // `embed` has checked and sorted these.
        for (name, value) in self.properties.iter().flat_map(|text| parse(text.as_bytes())).flatten() {
            self.config.entry(name).or_insert(Value::Text(value));
        }
        self.notes = left_out.notes();
    }
}
