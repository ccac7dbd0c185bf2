//! Matches the names that alert rules ask for with the names that exporters give.

use std::sync::{Arc, LazyLock};

use trial_sorted::{Sort, SortedMap, SortedSet};

use super::beans::{Attribute, Role, is_of_jmx};
use super::presets::RuleSet;
use super::{Exporter, Generation, Named, Source};
use crate::alerts::Rules;
use crate::prometheus::Metric;

/// A name that one of the usual exporters gives.
#[derive(Debug)]
struct Usual {
    exporter: usize,
    attribute: Attribute,
    named: Named,
}

/// The usual exporters. If several give a name, the first counts unless a rule's labels point to another.
static EXPORTERS: LazyLock<Vec<Exporter>> = LazyLock::new(|| {
    use RuleSet::{Confluent, Kafka2, Kraft, NoRules, Reporter, Strimzi, Suffixed, SuffixedTotals};
    let both =
        |rules| [Generation::One, Generation::Zero].map(|generation| Exporter::preset(rules, generation));
    let all = [Strimzi, Kafka2, Kraft, Confluent, Reporter, NoRules, Suffixed, SuffixedTotals];
    all.into_iter().flat_map(both).collect()
});

/// Their names, in lower case.
static USUAL: LazyLock<SortedMap<String, Vec<Usual>>> = LazyLock::new(|| {
    let mut usual: SortedMap<_, Vec<_>> = SortedMap::new();
    for attribute in Attribute::examples() {
        for (exporter, named) in
            EXPORTERS.iter().enumerate().filter_map(|(n, it)| Some((n, it.name(&attribute)?)))
        {
            let entry = usual.entry(named.name.to_lowercase()).or_default();
            entry.push(Usual { exporter, attribute: attribute.clone(), named });
        }
    }
    for all in usual.values_mut() {
        all.stable_sort_by_key(|usual| usual.exporter);
    }
    usual
});

/// The names of a run's metrics.
#[derive(Clone, Debug, Default)]
pub(crate) struct Naming {
    /// The user's exporter. Without one, every metric has its own name.
    pub(in crate::prometheus) exporter: Option<Arc<Exporter>>,
    /// Other names that rules ask for, each with an exporter that gives it in some case. Empty with an `exporter`.
    pub(in crate::prometheus) requested: SortedMap<String, &'static Exporter>,
}

/// The state of a name under the user's exporter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Advice {
    /// The exporter has it under this selector.
    Use(String),
    /// The exporter leaves it out.
    NotExported,
}

impl Naming {
    pub fn new(exporter: Option<Arc<Exporter>>, rules: Option<&Rules>) -> Naming {
        let requests = rules.filter(|_| exporter.is_none()).map(Rules::requests).unwrap_or_default();
        let choose =
            |(name, words): (&str, SortedSet<&str>)| Some((name.to_owned(), other_exporter(name, &words)?));
        Naming { exporter, requested: requests.into_iter().filter_map(choose).collect() }
    }

    /// Returns the user's exporter, if there is one.
    pub fn exporter(&self) -> Option<&Exporter> {
        self.exporter.as_deref()
    }

    /// Returns the metrics that `rules` may read.
    pub fn read_by(&self, rules: &Rules) -> SortedSet<Metric> {
        let mut metrics: SortedSet<_> =
            Metric::ALL.iter().copied().filter(|metric| rules.reads(metric.name())).collect();
        match self.exporter() {
            // A config can put a topic's name into a metric's, so examples do not show all its names.
            Some(exporter)
                if matches!(exporter.source, Source::Config(_) | Source::Preset(RuleSet::Kraft)) =>
            {
                metrics.extend(Metric::ALL.iter().filter(|metric| is_of_jmx(**metric)));
            }
            Some(exporter) => {
                let is_read =
                    |it: &Attribute| exporter.name(it).is_some_and(|named| rules.reads(&named.name));
                metrics.extend(Attribute::examples().filter(is_read).map(|attribute| attribute.metric));
            }
            None => metrics.extend(self.requested.keys().flat_map(|name| Naming::metrics_called(name))),
        }
        metrics
    }

    /// Returns every name that a run can have, except those that depend on its topics or requests.
    pub fn names(&self) -> SortedSet<String> {
        let own = Metric::ALL.iter().filter(|metric| self.exporter.is_none() || !is_of_jmx(**metric));
        let mut names: SortedSet<_> = own.map(|metric| metric.name().to_owned()).collect();
        names.extend(self.requested.keys().cloned());
        if let Some(exporter) = self.exporter() {
            names.extend(Attribute::examples().filter_map(|it| exporter.name(&it)).map(|named| named.name));
        }
        names
    }

    /// Returns the metrics to which any of the usual exporters gives this name.
    pub fn metrics_called(name: &str) -> SortedSet<Metric> {
        usual(name).iter().map(|usual| usual.attribute.metric).collect()
    }

    /// Returns the metric that a usual exporter means by `name`, with these `words` in the selector.
    pub fn meaning(name: &str, words: &SortedSet<&str>) -> Option<Metric> {
        attribute(name, words).map(|attribute| attribute.metric).or(Metric::named(name))
    }

    /// Says what the user's exporter makes of the attribute that another one calls `name`.
    pub fn advice(&self, name: &str, words: &SortedSet<&str>) -> Option<Advice> {
        let (exporter, attribute) = self.exporter().zip(attribute(name, words))?;
        let Some(Named { name, labels, .. }) = exporter.name(attribute) else {
            return Some(Advice::NotExported);
        };
        let is_needed = |(label, value): &&(String, String)| {
            *value == attribute.bean
                || (label == "quantile" && attribute.role == Role::Percentile && !words.contains("quantile"))
        };
        let matchers: Vec<_> =
            labels.iter().filter(is_needed).map(|(name, value)| format!("{name}={value:?}")).collect();
        Some(Advice::Use(if matchers.is_empty() {
            name
        } else {
            format!("{name}{{{}}}", matchers.join(","))
        }))
    }
}

fn usual(name: &str) -> &'static [Usual] {
    USUAL.get(&name.to_lowercase()).map_or(&[], Vec::as_slice)
}

/// Counts the names and values of a series' labels that are among a rule's `words`.
fn agreement(named: &Named, words: &SortedSet<&str>) -> usize {
    named
        .labels
        .iter()
        .flat_map(|(name, value)| [name, value])
        .filter(|word| words.contains(word.as_str()))
        .count()
}

/// Returns the first of the usual series with this name whose labels agree best with `words`.
fn likeliest(name: &str, words: &SortedSet<&str>) -> Option<&'static Usual> {
    usual(name).iter().rev().max_by_key(|usual| agreement(&usual.named, words))
}

fn attribute(name: &str, words: &SortedSet<&str>) -> Option<&'static Attribute> {
    // A name that many MBeans share means the one that the selector names.
    let fits = |usual: &&Usual| {
        let is_shared = usual.named.labels.iter().any(|(label, _)| label == "name");
        !is_shared || words.contains(usual.attribute.bean)
    };
    let best = usual(name).iter().filter(fits).rev().max_by_key(|usual| agreement(&usual.named, words));
    best.map(|usual| &usual.attribute)
}

/// Returns the exporter whose `name` rules mean, unless Trial's own series of that name serves them as well.
fn other_exporter(name: &str, words: &SortedSet<&str>) -> Option<&'static Exporter> {
    let best = likeliest(name, words)?;
    // The first exporter with one of Trial's own names also has the same labels.
    let is_own = Metric::named(name).is_some() && best.exporter == usual(name)[0].exporter;
    // Confluent's rules give this name to a count of nanoseconds, and many other configs to a share.
    let is_unclear = name.to_lowercase().ends_with("requesthandleravgidlepercent");
    (!is_own && !is_unclear).then(|| &EXPORTERS[best.exporter])
}
