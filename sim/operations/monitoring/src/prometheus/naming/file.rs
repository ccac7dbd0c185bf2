//! Reads an exporter's config: the JMX exporter's file, a ConfigMap that holds one, or Strimzi's `Kafka` resource.

use trial_java::{PatternError, WholePattern};
use trial_text::yaml::{Yaml, YamlValue};

use super::Source;
use super::jmx::{JmxConfig, JmxRule, ObjectName};

/// Keys by which a config of the JMX exporter is recognized.
const KEYS: [&str; 9] = [
    "rules",
    "lowercaseOutputName",
    "lowercaseOutputLabelNames",
    "includeObjectNames",
    "whitelistObjectNames",
    "excludeObjectNames",
    "blacklistObjectNames",
    "hostPort",
    "jmxUrl",
];

/// The beginnings of the names that Strimzi's operator allows if a resource lists none.
const ALLOWED_BY_OPERATOR: &str = "kafka_(cluster_partition|log_log_size|network_(requestmetrics|socketserver)|\
    controller_(kafkacontroller|controllerstats)|\
    server_(brokertopicmetrics|kafkarequesthandlerpool|kafkaserver|raft|replicamanager|socket_server)).*";

/// A problem, with its line if it has one.
pub(super) struct Problem {
    pub line: Option<usize>,
    pub what: String,
}

fn wrong(at: &Yaml, what: impl Into<String>) -> Problem {
    Problem { line: Some(at.line), what: what.into() }
}

/// Returns the exporter that `text` describes, and true if it writes names in lower case.
pub(super) fn read(text: &str) -> Result<(Source, bool), Problem> {
    let documents = documents(text)?;
    let resources: Vec<Yaml> = documents
        .iter()
        .flat_map(|list| [std::slice::from_ref(list), list.at(&["items"]).items()].concat())
        .collect();
    let of_strimzi =
        resources.iter().map(|resource| resource.at(&["spec", "kafka", "metricsConfig"])).find(Yaml::is_set);
    let of_strimzi = of_strimzi.unwrap_or_default();
    if of_strimzi.at(&["type"]).text().as_deref() == Some("strimziMetricsReporter") {
        return Ok((Source::Allowed(allow_list(&of_strimzi.at(&["values", "allowList"]))?), true));
    }

    if let Some(config) = documents.iter().find(|document| is_config(document)) {
        return jmx(config);
    }

    let key = of_strimzi.at(&["valueFrom", "configMapKeyRef", "key"]).text();
    let (name, embedded) = embedded(&resources, key.as_deref())?;
    let inside = |problem: Problem| Problem {
        line: problem.line.map(|line| line + embedded.line),
        what: format!("{name}: {}", problem.what),
    };
    let documents = self::documents(&embedded.text().unwrap_or_default()).map_err(inside)?;
    jmx(&documents.into_iter().next().unwrap_or_default()).map_err(inside)
}

fn documents(text: &str) -> Result<Vec<Yaml>, Problem> {
    Yaml::documents(text).map_err(|error| Problem { line: Some(error.line), what: error.what })
}

fn is_config(document: &Yaml) -> bool {
    let is_empty = matches!(&document.content, YamlValue::Mapping(fields) if fields.is_empty());
    is_empty || document.fields().any(|(key, _)| KEYS.contains(&key))
}

/// Finds the brokers' config among the entries of ConfigMaps.
fn embedded(resources: &[Yaml], key: Option<&str>) -> Result<(String, Yaml), Problem> {
    let mut entries = Vec::new();
    for data in resources.iter().map(|resource| resource.at(&["data"])) {
        let is_config =
            |value: &Yaml| value.text().is_some_and(|text| KEYS.iter().any(|key| text.contains(key)));
        let configs = data.fields().filter(|(name, value)| key.map_or(is_config(value), |key| key == *name));
        entries.extend(configs.map(|(name, value)| (name.to_owned(), value.clone())));
    }
    if entries.len() > 1 {
        let of_others = ["zookeeper", "connect", "cruise", "mirror", "bridge"];
        entries.retain(|(name, _)| !of_others.iter().any(|other| name.to_lowercase().contains(other)));
    }

    let what = match (&entries[..], key) {
        ([entry], _) => return Ok(entry.clone()),
        ([], Some(key)) => format!("the ConfigMap with {key} is in another file; pass that one"),
        ([], None) => "expected a config of the JMX exporter with `rules:`, a ConfigMap that holds one, or \
                       Strimzi's Kafka resource"
            .to_owned(),
        ([(first, _), (second, _), ..], _) => {
            format!("both {first} and {second} are configs; save the brokers' to a file of its own")
        }
    };
    Err(Problem { line: None, what })
}

fn allow_list(list: &Yaml) -> Result<WholePattern, Problem> {
    let patterns = if list.is_set() { list.texts().join("|") } else { ALLOWED_BY_OPERATOR.to_owned() };
    regex(&patterns, list)
}

fn jmx(config: &Yaml) -> Result<(Source, bool), Problem> {
    let customizers = config.at(&["metricCustomizers"]);
    if customizers.is_set() {
        return Err(wrong(&customizers, "Trial does not apply metricCustomizers; pass a copy without them"));
    }

    let names = |key, old_key| {
        let list = Some(config.at(&[key])).filter(Yaml::is_set).unwrap_or_else(|| config.at(&[old_key]));
        list.items()
            .iter()
            .map(|item| object_name(&item.text().unwrap_or_default(), item))
            .collect::<Result<_, _>>()
    };
    let attributes = |key| {
        let by_bean = config.at(&[key]);
        by_bean
            .fields()
            .map(|(bean, names)| Ok((object_name(bean, names)?, names.texts())))
            .collect::<Result<_, _>>()
    };
    let rules = config.at(&["rules"]);
    let rules = match rules.is_set() {
        true => rules.items().iter().map(rule).collect::<Result<_, _>>()?,
        false => vec![JmxRule::default()],
    };

    let read = JmxConfig {
        lowercase_labels: flag(config, "lowercaseOutputLabelNames")?,
        infers_counters: flag(config, "inferCounterTypeFromName")?,
        included: names("includeObjectNames", "whitelistObjectNames")?,
        excluded: names("excludeObjectNames", "blacklistObjectNames")?,
        included_attributes: attributes("includeObjectNameAttributes")?,
        excluded_attributes: attributes("excludeObjectNameAttributes")?,
        rules,
    };
    Ok((Source::Config(read), flag(config, "lowercaseOutputName")?))
}

fn rule(rule: &Yaml) -> Result<JmxRule, Problem> {
    let text = |key| rule.at(&[key]).text();
    let labels = rule.at(&["labels"]);
    if !matches!(rule.content, YamlValue::Mapping(_)) || rule.at(&["expr"]).is_set() {
        return Err(wrong(rule, "expected a rule of the JMX exporter, with `pattern:`"));
    }
    if (labels.is_set() && text("name").is_none()) || (text("name").is_some() && text("pattern").is_none()) {
        return Err(wrong(rule, "a rule with labels needs a name, and one with a name needs a pattern"));
    }

    let pattern = text("pattern").map(|pattern| regex(&format!("^.*(?:{pattern}).*$"), rule));
    let factor = text("valueFactor").map(|factor| {
        let number = factor.parse().ok().filter(|factor: &f64| factor.is_finite());
        number.ok_or_else(|| wrong(rule, format!("valueFactor: {factor:?} is not a number")))
    });
    Ok(JmxRule {
        pattern: pattern.transpose()?,
        name: text("name"),
        labels: labels
            .fields()
            .map(|(name, value)| (name.to_owned(), value.text().unwrap_or_default()))
            .collect(),
        value: text("value").filter(|value| !value.is_empty()),
        factor: factor.transpose()?,
        is_counter: text("type").as_deref() == Some("COUNTER"),
        snake_case: flag(rule, "attrNameSnakeCase")?,
        is_cached: flag(rule, "cache")?,
    })
}

fn regex(java: &str, at: &Yaml) -> Result<WholePattern, Problem> {
    WholePattern::new(java).map_err(|(PatternError::Syntax(cause) | PatternError::Engine(cause))| {
        wrong(at, format!("Trial cannot use this pattern: {cause}; rewrite it in a copy of the file"))
    })
}

fn object_name(text: &str, at: &Yaml) -> Result<ObjectName, Problem> {
    ObjectName::parse(text).ok_or_else(|| {
        wrong(at, format!("{text:?} is not an object name such as kafka.server:type=ReplicaManager,*"))
    })
}

fn flag(owner: &Yaml, key: &str) -> Result<bool, Problem> {
    let value = owner.at(&[key]);
    match value.text().map(|text| text.to_lowercase()).as_deref() {
        Some("true" | "yes" | "on") => Ok(true),
        Some("false" | "no" | "off") | None => Ok(false),
        Some(_) => Err(wrong(&value, format!("{key}: expected true or false"))),
    }
}
