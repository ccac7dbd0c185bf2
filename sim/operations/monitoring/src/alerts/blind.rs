//! Explains why a rule cannot see a run.
//!
//! Only selectors are checked, not the labels in `by (...)`. An error's counter appears with its first
//! occurrence. A rule on an error or Raft state that never occurred is silent if its other labels match a
//! series. A misspelled error makes it blind, but a pattern such as `NOT_ENOUGH.*` is not checked.

use trial_client::errors;
use trial_sorted::SortedSet;
use trial_text::nearest;

use super::Rules;
use super::promtool::Evaluation;
use super::rules::Rule;
use super::selectors::{QUOTES, Selector, tokens, words};
use crate::prometheus::{Advice, Metric, Naming};

/// Prefixes of metrics that exist in real life, about things that Trial does not simulate.
const NOT_SIMULATED: [&str; 11] = [
    "jvm_",
    "java_",
    "jmx_",
    "process_",
    "node_",
    "container_",
    "kube",
    "strimzi_",
    "scrape_",
    "kafka_connect_",
    "kafka_streams_",
];

/// Parts of the names of Kafka's own metrics that Trial lacks, and that look like typos of those it has.
const LOOKALIKES: [&str; 5] = [
    "requestqueuesize",
    "responsequeue",
    "responsesendtimems",
    "numgroupscompletingrebalance",
    "numgroupsdead",
];

/// The values of the label `current_state`.
const RAFT_STATES: [&str; 5] = ["leader", "follower", "observer", "candidate", "unattached"];

/// Drops a selector's conditions on errors and Raft states, whose series exist only once they occur. If the rest
/// matches a series, the rule would have seen them. A misspelled error or state stays.
pub(super) fn without_events(selector: &str) -> String {
    let tokens = tokens(selector);
    let [metric, "{", matchers @ .., "}"] = &tokens[..] else { return selector.to_owned() };
    let kept = matchers.split(|token| *token == ",").filter(|matcher| !awaits_event(metric, matcher));
    format!("{metric}{{{}}}", kept.map(|matcher| matcher.concat()).collect::<Vec<_>>().join(","))
}

fn awaits_event(metric: &str, matcher: &[&str]) -> bool {
    let [label, operator @ .., value] = matcher else { return false };
    // Each exporter has its own name for the two metrics.
    let has = |part| metric.to_ascii_lowercase().contains(part);
    let known: Vec<_> = match *label {
        "error" if has("error") || has("requestmetrics") => errors::names().collect(),
        "current_state" | "state" if has("current_state") => RAFT_STATES.to_vec(),
        _ => return false,
    };
    let value = value.trim_matches(QUOTES);
    let is_pattern = |part: &str| part.contains(|c: char| c.is_ascii_punctuation() && c != '_');
    match operator {
        ["="] => known.contains(&value),
        ["=", "~"] => value.split('|').any(|part| is_pattern(part) || known.contains(&part)),
        _ => true,
    }
}

/// Lists the problems of a rule, and of the recording rules that it builds on.
pub(super) fn reasons(rules: &Rules, index: usize, evaluation: &Evaluation, naming: &Naming) -> Vec<String> {
    let mut reasons = SortedSet::new();
    let mut visited = SortedSet::from([index]);
    let mut to_visit = vec![index];
    while let Some(index) = to_visit.pop() {
        let rule = &rules.all[index];
        if let Some(error) = &evaluation.rules[index].error {
            reasons.insert(format!("promtool could not evaluate {}: {error}", rule.name));
        }
        for selector in &rule.selectors {
            let recorders: Vec<_> = rules.recorders(&selector.metric).collect();
            let is_unmatched = recorders.is_empty() && evaluation.unmatched.contains(&selector.text);
            if is_unmatched && !has_alternative(rule, selector, evaluation) {
                reasons.extend(unmatched(selector, naming));
            }
            to_visit.extend(recorders.into_iter().filter(|recorder| visited.insert(*recorder)));
        }
    }
    reasons.into_iter().collect()
}

/// Returns true if the rule offers the same metric under several exporters' names, and one of them matched.
fn has_alternative(rule: &Rule, selector: &Selector, evaluation: &Evaluation) -> bool {
    let meaning = |selector: &Selector| Naming::meaning(&selector.metric, &words(&selector.text));
    let stands_in = |other: &Selector| {
        other.metric != selector.metric
            && !evaluation.unmatched.contains(&other.text)
            && meaning(other).is_some_and(|metric| Some(metric) == meaning(selector))
    };
    tokens(&rule.expression).iter().any(|token| token.eq_ignore_ascii_case("or"))
        && rule.selectors.iter().any(stands_in)
}

fn unmatched(Selector { metric, text }: &Selector, naming: &Naming) -> Option<String> {
    if metric.starts_with("ALERTS") {
        return None;
    }
    let names = naming.names();
    if metric.is_empty() || names.contains(metric) {
        return Some(format!("no series of this run matches {text}"));
    }

    let words = words(text);
    if let Some((exporter, advice)) = naming.exporter().zip(naming.advice(metric, &words)) {
        return Some(match advice {
            Advice::Use(name) => format!("the exporter {exporter} has no {metric}; it calls that {name}"),
            Advice::NotExported => format!("the exporter {exporter} has no {metric}, under any name"),
        });
    }

    let lowercase = metric.to_ascii_lowercase();
    let is_lookalike = LOOKALIKES.iter().any(|part| lowercase.contains(part));
    let own_names: Vec<&str> = Metric::ALL.iter().map(|metric| metric.name()).collect();
    let near = similar(&lowercase, &own_names).filter(|_| !is_lookalike);
    let near = near.and_then(|near| match naming.advice(near, &words) {
        None => Some(near.to_owned()),
        Some(Advice::Use(name)) => Some(name),
        Some(Advice::NotExported) => None,
    });
    Some(if lowercase.contains("zookeeper") {
        format!("nobody exports {metric}: Kafka 4 has no ZooKeeper")
    } else if let Some(near) = near {
        format!("nobody here exports {metric}; did you mean {near}?")
    } else if is_lookalike || NOT_SIMULATED.iter().any(|prefix| metric.starts_with(prefix)) {
        format!("Trial does not simulate {metric}")
    } else if naming.exporter().is_none() && metric.starts_with("kafka_") {
        format!(
            "nobody here exports {metric}; if your JMX exporter's rules give this name, pass them with --exporter"
        )
    } else {
        format!("nobody here exports {metric}; if your exporters lack it too, the rule is blind in real life")
    })
}

/// Returns the metric that a typo or another exporter configuration may have turned into `name`.
fn similar<'a>(name: &str, names: &[&'a str]) -> Option<&'a str> {
    let stem = |name: &str| {
        ["_value", "_count", "_total", "persec", "_"]
            .iter()
            .fold(name.to_owned(), |name, part| name.replace(part, ""))
    };
    let names = || names.iter().copied();
    // Long shared prefixes make unrelated metrics look close, so the last words must be close too.
    let last_word =
        |name: &str| name.trim_end_matches("_total").rsplit('_').next().unwrap_or_default().to_owned();
    let is_typo = |near: &&str| {
        near.len().abs_diff(name.len()) <= 2
            && nearest(&last_word(name), [last_word(near).as_str()]).is_some()
    };
    names().find(|known| stem(known) == stem(name)).or_else(|| nearest(name, names()).filter(is_typo))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_real_errors_may_be_absent() {
        let selector = |matchers| format!("{}{{{matchers}}}", Metric::Errors.name());
        for (matchers, kept) in [
            ("error='CORRUPT_MESSAGE',job='a,b'", "job='a,b'"),
            ("error!='NONE',", ""),
            ("error=~'NOT_ENOUGH.*'", ""),
            ("error='CORUPT_MESSAGE'", "error='CORUPT_MESSAGE'"),
        ] {
            assert_eq!(without_events(&selector(matchers)), selector(kept));
        }
    }

    #[test]
    fn a_real_metric_is_no_typo() {
        let metric = "kafka_network_requestchannel_requestqueuesize";
        let selector = Selector { metric: metric.to_owned(), text: metric.to_owned() };
        assert_eq!(
            unmatched(&selector, &Naming::default()),
            Some(format!("Trial does not simulate {metric}"))
        );
    }
}
