//! Reads rules from Prometheus's files and from Kubernetes resources.

use std::path::{Path, PathBuf};

use serde_json::{Map, Value};
use trial_node::Span;
use trial_scenarios::corpus::read_text;
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::nearest;
use trial_text::quantity::parse_span;
use trial_text::yaml::{Yaml, YamlValue};

use super::selectors::{Selector, selectors, tokens, words};
use super::{AlertError, promtool};
use crate::prometheus::Metric;

const RULES_MAX: usize = 2_000;
const EXTENSIONS: [&str; 4] = ["yml", "yaml", "rules", "json"];
const KEYS: [&str; 7] = ["alert", "record", "expr", "for", "keep_firing_for", "labels", "annotations"];

/// Alerting and recording rules that promtool has accepted.
#[derive(Debug, Default)]
pub struct Rules {
    pub(super) all: Vec<Rule>,
    has_resources: bool,
}

#[derive(Debug)]
pub(super) struct Rule {
    /// The file and the line.
    pub place: String,
    /// The name of the alert or of the recorded metric.
    pub name: String,
    pub is_alert: bool,
    pub severity: Option<String>,
    pub expression: String,
    pub waits_for: Option<String>,
    pub schedule: Schedule,
    pub selectors: Vec<Selector>,
    /// The rule for promtool. It has no annotations, which cannot change when an alert fires.
    pub fields: Value,
}

/// The keys of a rule's group that say when Prometheus evaluates it. Each is zero unless it is set.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    pub interval: Span,
    pub query_offset: Span,
    /// The number of alerts beyond which the rule gives none.
    pub limit: usize,
}

impl Rules {
    /// Reads files, and the YAML files directly in folders.
    ///
    /// # Errors
    /// [`AlertError`] for the first invalid rule, or if there is no alert or no promtool.
    pub fn read(paths: &[PathBuf]) -> Result<Rules, AlertError> {
        let mut rules = Rules::default();
        for (number, path) in (1..).zip(paths) {
            let before = rules.all.len();
            for file in
                files(path).map_err(|error| wrong(path.display(), format!("cannot be read: {error}")))?
            {
                let text = read_text(&file).map_err(|error| wrong(error.file, error.what))?;
                rules.add_file(&file.display().to_string(), &text)?;
            }
            if rules.all.len() == before
                || (number == paths.len() && !rules.all.iter().any(|rule| rule.is_alert))
            {
                let what = "no alerting rules; expected `groups:` with `rules:` as Prometheus reads them, or a PrometheusRule resource";
                return Err(wrong(path.display(), what));
            }
        }
        promtool::check(&rules)?;
        Ok(rules)
    }

    /// Returns true if the rules are Kubernetes resources, or use its labels or series.
    pub fn need_kubernetes(&self) -> bool {
        let is_of_kubernetes = |word: &str| {
            matches!(word, "namespace" | "pod" | "kubernetes_pod_name")
                || word.starts_with("strimzi_io_")
                || Metric::named(word).is_some_and(Metric::needs_kubernetes)
        };
        self.has_resources || self.all.iter().flat_map(|rule| tokens(&rule.expression)).any(is_of_kubernetes)
    }

    /// Returns true if a rule may read the metric of this name.
    pub(crate) fn reads(&self, name: &str) -> bool {
        let mut selectors = self.all.iter().flat_map(|rule| &rule.selectors);
        selectors.any(|selector| selector.metric.is_empty() || selector.metric == name)
    }

    /// Returns the names that the rules expect from exporters, each with the words of the rules that use it.
    pub(crate) fn requests(&self) -> SortedMap<&str, SortedSet<&str>> {
        let mut requests: SortedMap<_, SortedSet<_>> = SortedMap::new();
        for rule in &self.all {
            for Selector { metric, text } in &rule.selectors {
                // Without a name in front, one may be among the values, as in `{__name__="up"}`.
                let names = if metric.is_empty() { words(text) } else { SortedSet::from([metric.as_str()]) };
                for name in names.into_iter().filter(|name| self.recorders(name).next().is_none()) {
                    requests.entry(name).or_default().extend(words(&rule.expression));
                }
            }
        }
        requests
    }

    /// Returns the indexes of the rules that record this metric.
    pub(super) fn recorders(&self, metric: &str) -> impl Iterator<Item = usize> {
        (0..self.all.len()).filter(move |index| !self.all[*index].is_alert && self.all[*index].name == metric)
    }

    fn add_file(&mut self, file: &str, text: &str) -> Result<(), AlertError> {
        let documents = Yaml::documents(text).map_err(|error| {
            let hint = if text.contains(".Values") {
                "; render a Helm chart with `helm template` first"
            } else {
                ""
            };
            wrong(format!("{file}:{}", error.line), error.what + hint)
        })?;
        for document in &documents {
            // `kubectl get -o yaml` prints a list of resources.
            for resource in std::iter::once(document).chain(document.at(&["items"]).items()) {
                let of_resource = resource.at(&["spec", "groups"]);
                self.has_resources |= of_resource.is_set();
                for group in of_resource.items().iter().chain(resource.at(&["groups"]).items()) {
                    self.add_group(file, group)?;
                }
            }
        }
        Ok(())
    }

    fn add_group(&mut self, file: &str, group: &Yaml) -> Result<(), AlertError> {
        if !group.fields().any(|(key, _)| key == "rules") {
            return Err(wrong(
                format!("{file}:{}", group.line),
                "the group has no `rules:`; check its spelling and indentation",
            ));
        }
        for rule in group.at(&["rules"]).items() {
            let place = format!("{file}:{}", rule.line);
            if self.all.len() == RULES_MAX {
                return Err(wrong(
                    place,
                    format!("more than {RULES_MAX} rules; pass only those about Kafka"),
                ));
            }
            self.all.push(Rule::read(&place, rule, group).map_err(|what| wrong(&place, what))?);
        }
        Ok(())
    }
}

impl Rule {
    fn read(place: &str, rule: &Yaml, group: &Yaml) -> Result<Rule, String> {
        let mut fields = scalars(rule)?;
        let text = |key| rule.at(&[key]).text();
        let Some((name, expression)) = text("alert").or(text("record")).zip(text("expr")) else {
            return Err("a rule needs `expr`, and `alert` or `record`".to_owned());
        };
        let labels: Map<_, _> = labels(group)?.into_iter().chain(labels(rule)?).collect();
        let severity = labels.get("severity").and_then(Value::as_str).map(str::to_owned);
        fields.insert("labels".to_owned(), labels.into());
        Ok(Rule {
            place: place.to_owned(),
            name,
            is_alert: fields.contains_key("alert"),
            severity,
            selectors: selectors(&expression),
            expression: expression.trim().to_owned(),
            waits_for: text("for"),
            schedule: Schedule::read(group)?,
            fields: fields.into(),
        })
    }
}

impl Schedule {
    /// Fills in the `interval` that a group without one takes from Prometheus.
    pub fn or_every(self, interval: Span) -> Schedule {
        if self.interval == Span::ZERO { Schedule { interval, ..self } } else { self }
    }

    fn read(group: &Yaml) -> Result<Schedule, String> {
        let text = |key| group.at(&[key]).text().filter(|it| it != "0");
        let span = |key| {
            text(key).map_or(Ok(Span::ZERO), |it| {
                parse_span(&it).map_err(|error| format!("its group's {key}: {error}"))
            })
        };
        let limit = text("limit")
            .map_or(Ok(0), |it| it.parse().map_err(|_| "its group's limit: expected a number"))?;
        Ok(Schedule { interval: span("interval")?, query_offset: span("query_offset")?, limit })
    }
}

/// Checks a rule's keys, and returns those that have a single value.
fn scalars(rule: &Yaml) -> Result<Map<String, Value>, String> {
    let mut fields = Map::new();
    for (key, value) in
        rule.fields().filter(|(key, value)| value.is_set() && !matches!(*key, "labels" | "annotations"))
    {
        if !KEYS.contains(&key) {
            let hint = nearest(key, KEYS)
                .map_or(format!("a rule has {}", KEYS.join(", ")), |near| format!("did you mean `{near}`?"));
            return Err(format!("unknown key `{key}`; {hint}"));
        }
        let text = value.text().ok_or_else(|| format!("{key}: expected text; put it in quotes"))?;
        if fields.insert(key.to_owned(), text.into()).is_some() {
            return Err(format!("`{key}` is set twice; start each rule with a dash"));
        }
    }
    Ok(fields)
}

fn labels(owner: &Yaml) -> Result<Vec<(String, Value)>, &'static str> {
    const WRONG: &str = "labels: expected lines like `severity: warning`";
    let labels = owner.at(&["labels"]);
    if !matches!(labels.content, YamlValue::Mapping(_) | YamlValue::Nothing) {
        return Err(WRONG);
    }
    let set = labels.fields().filter(|(_, value)| value.is_set());
    set.map(|(name, value)| Ok((name.to_owned(), value.text().ok_or(WRONG)?.into()))).collect()
}

fn files(path: &Path) -> std::io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut files = path.read_dir()?.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>()?;
    files.retain(|file| {
        file.extension().is_some_and(|found| EXTENSIONS.iter().any(|known| found.eq_ignore_ascii_case(known)))
    });
    files.stable_sort();
    Ok(files)
}

fn wrong(place: impl ToString, what: impl Into<String>) -> AlertError {
    AlertError::Rules { place: place.to_string(), what: what.into() }
}
