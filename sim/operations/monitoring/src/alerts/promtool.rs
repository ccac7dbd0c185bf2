//! Has `promtool test rules` evaluate rules.
//!
//! promtool only prints the result of a query that misses its expectation. So every query here expects
//! nothing, and the failures are the answers.

use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use trial_sorted::{SortedMap, SortedSet};

use super::blind::without_events;
use super::firings::State;
use super::selectors::tokens;
use super::{AlertError, Rules};
use crate::prometheus::Samples;

const RULES_FILE: &str = "rules.yml";
/// The label that tells apart the alerts of rules with one name.
const RULE_LABEL: &str = "trial_rule";
/// The label that tells which query a printed series answers.
const QUERY_LABEL: &str = "trial_query";
/// The labels that say what an alert is about, most specific first.
const SUBJECT_LABELS: [&str; 6] =
    ["consumergroup", "group", "topic", "persistentvolumeclaim", "pod", "instance"];

type Labels = SortedMap<String, String>;

/// The results for a whole run.
pub(super) struct Evaluation {
    /// In the order of [`Rules::all`].
    pub rules: Vec<Outcome>,
    /// The selectors that never matched a series.
    pub unmatched: SortedSet<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Outcome {
    /// The state at each scrape.
    pub states: Vec<State>,
    pub subjects: SortedSet<String>,
    pub error: Option<String>,
}

enum Query<'a> {
    /// Always has an answer, which proves that promtool got as far as the queries.
    Proof,
    States {
        scrape: u32,
    },
    Subjects {
        rule: usize,
    },
    Unmatched {
        selector: &'a str,
    },
}

/// Has promtool check the rules' syntax.
pub(super) fn check(rules: &Rules) -> Result<(), AlertError> {
    let folder = tempfile::tempdir()?;
    let check = |range: std::ops::Range<usize>| {
        write_rules(folder.path(), rules, range)?;
        run(folder.path(), &["check", "rules", RULES_FILE])
    };
    let (is_valid, mut output) = check(0..rules.all.len())?;
    if is_valid {
        return Ok(());
    }
    if !output.contains("FAILED") {
        return Err(AlertError::Output(output));
    }
    // Not every message says where the problem is, so find the first invalid rule by halving.
    let mut suspects = 0..rules.all.len();
    while suspects.len() > 1 {
        let middle = suspects.start.midpoint(suspects.end);
        suspects =
            if check(suspects.start..middle)?.0 { middle..suspects.end } else { suspects.start..middle };
    }
    let rule = &rules.all[suspects.start];
    (_, output) = check(suspects)?;
    Err(AlertError::Rules {
        place: rule.place.clone(),
        what: format!("{}: {}", rule.name, complaint(&output, &rule.name)),
    })
}

/// Returns the first message of a failed check, without its position in the generated file.
fn complaint<'a>(output: &'a str, rule: &str) -> &'a str {
    let line = output
        .lines()
        .map(str::trim)
        .find(|line| !line.is_empty() && !line.ends_with(':'))
        .unwrap_or_default();
    line.split_once(&format!("{rule:?}: ")).or_else(|| line.split_once(": ")).map_or(line, |(_, what)| what)
}

/// Evaluates the rules after every scrape.
pub(super) fn evaluate(rules: &Rules, samples: &Samples) -> Result<Evaluation, AlertError> {
    let folder = tempfile::tempdir()?;
    let queries = queries(rules, samples);
    std::fs::write(folder.path().join("test.yml"), yaml(&test(rules, samples, &queries)))?;

    let silent = Outcome {
        states: vec![State::Inactive; samples.scrapes as usize],
        subjects: SortedSet::new(),
        error: None,
    };
    let mut evaluation = Evaluation { rules: vec![silent; rules.all.len()], unmatched: SortedSet::new() };
    let test_with = |chosen: &[usize]| -> Result<String, AlertError> {
        write_rules(folder.path(), rules, chosen.iter().copied())?;
        let (_, output) = run(folder.path(), &["test", "rules", "test.yml"])?;
        Ok(output)
    };

    // A rule that fails ends the test, so repeat it without that rule.
    loop {
        let chosen: Vec<usize> =
            (0..rules.all.len()).filter(|rule| evaluation.rules[*rule].error.is_none()).collect();
        let output = test_with(&chosen)?;
        let answers = answers(&output);
        if !answers.is_empty() {
            answers
                .iter()
                .try_for_each(|labels| evaluation.add(&queries, labels))
                .ok_or(AlertError::Output(output))?;
            return Ok(evaluation);
        }

        for &rule in &chosen {
            let name = &rules.all[rule].name;
            let Some(error) = error_of(name, &output) else { continue };
            // promtool gives only the name, so rules that share one are tried one by one.
            let mut apart = chosen.clone();
            apart.retain(|other| *other == rule || rules.all[*other].name != *name);
            evaluation.rules[rule].error =
                if apart == chosen { Some(error) } else { error_of(name, &test_with(&apart)?) };
        }

        if chosen.iter().all(|rule| evaluation.rules[*rule].error.is_none()) {
            return Err(AlertError::Output(output));
        }
    }
}

impl Evaluation {
    /// Adds one series of an answer. Returns `None` if it fits no query.
    fn add(&mut self, queries: &[Query<'_>], labels: &Labels) -> Option<()> {
        let number = |name: &str| labels.get(name)?.parse::<usize>().ok();
        match *queries.get(number(QUERY_LABEL)?)? {
            Query::Proof => {}
            Query::States { scrape } => {
                let state =
                    if labels.get("alertstate")? == "firing" { State::Firing } else { State::Pending };
                let known = &mut self.rules.get_mut(number(RULE_LABEL)?)?.states[scrape as usize];
                *known = state.max(*known);
            }
            Query::Subjects { rule } => self.rules[rule]
                .subjects
                .extend(SUBJECT_LABELS.iter().find_map(|name| labels.get(*name)).cloned()),
            Query::Unmatched { selector } => self.unmatched.extend([selector.to_owned()]),
        }
        Some(())
    }
}

/// Returns the error that a test's output has for a rule of this name.
fn error_of(name: &str, output: &str) -> Option<String> {
    let start = format!("rule: {name}, time: ");
    let (_, error) =
        output.lines().find_map(|line| line.trim_start().strip_prefix(&start)?.split_once("err: "))?;
    Some(if error.contains("too many samples") {
        "it needs more samples at once than promtool allows; try fewer partitions".to_owned()
    } else {
        // The series that it names before this depend on a hash order.
        error.rsplit_once("];").map_or(error, |(_, cause)| cause).to_owned()
    })
}

fn queries<'a>(rules: &'a Rules, samples: &Samples) -> Vec<Query<'a>> {
    let selectors: SortedSet<_> = rules.all.iter().flat_map(|rule| &rule.selectors).collect();
    let mut queries = vec![Query::Proof];
    queries.extend((0..samples.scrapes).map(|scrape| Query::States { scrape }));
    queries.extend((0..rules.all.len()).map(|rule| Query::Subjects { rule }));
    queries.extend(selectors.into_iter().map(|selector| Query::Unmatched { selector: &selector.text }));
    queries
}

fn test(rules: &Rules, samples: &Samples, queries: &[Query<'_>]) -> Value {
    let after = |scrapes: u32| format!("{}ms", samples.interval.times(scrapes.into()).as_millis());
    let last = samples.scrapes - 1;
    let whole = after(samples.scrapes);

    let query = |(number, query): (usize, &Query<'_>)| {
        let (scrape, expression) = match query {
            Query::Proof => (0, "vector(1)".to_owned()),
            Query::States { scrape } => (*scrape, "trial:alerts".to_owned()),
            Query::Subjects { rule } => {
                let firing = format!("ALERTS{{{RULE_LABEL}='{rule}',alertstate='firing'}}");
                let labels = SUBJECT_LABELS.join(",");
                (last, format!("count by ({labels}) (count_over_time({firing}[{whole}]))"))
            }
            Query::Unmatched { selector } => {
                (last, format!("absent_over_time({}[{whole}])", without_events(selector)))
            }
        };
        // The label tells which query an answer belongs to.
        let labeled = format!("label_replace({expression}, '{QUERY_LABEL}', '{number}', '', '')");
        json!({ "expr": labeled, "eval_time": after(scrape) })
    };

    let input = samples.test_input(&|name| rules.reads(name));
    json!({
        "rule_files": [RULES_FILE],
        "evaluation_interval": after(1),
        "tests": [{
            "interval": after(1),
            "input_series": Value::from_iter(input.iter().map(|(series, values)| json!({ "series": series, "values": values }))),
            "promql_expr_test": Value::from_iter(queries.iter().enumerate().map(query)),
        }],
    })
}

/// Writes the chosen rules as one group, so that they are evaluated in order.
fn write_rules(folder: &Path, rules: &Rules, chosen: impl Iterator<Item = usize>) -> std::io::Result<()> {
    let mut recording = Vec::new();
    let mut alerting = Vec::new();
    for index in chosen {
        let mut fields = rules.all[index].fields.clone();
        if rules.all[index].is_alert {
            fields["labels"][RULE_LABEL] = index.to_string().into();
            // One query for the alerts of all rules could exceed promtool's limit on samples.
            let states = format!("count by ({RULE_LABEL}, alertstate) (ALERTS{{{RULE_LABEL}='{index}'}})");
            alerting.extend([fields, json!({ "record": "trial:alerts", "expr": states })]);
        } else {
            recording.push(fields);
        }
    }
    recording.append(&mut alerting);
    std::fs::write(
        folder.join(RULES_FILE),
        yaml(&json!({ "groups": [{ "name": "trial", "rules": recording }] })),
    )
}

/// Writes JSON that is also YAML, which allows fewer control characters.
fn yaml(value: &Value) -> String {
    let mut out = String::new();
    for c in value.to_string().chars() {
        if c.is_control() { out += &format!("\\u{:04x}", u32::from(c)) } else { out.push(c) }
    }
    out
}

/// Runs promtool. Returns its success and its messages.
fn run(folder: &Path, arguments: &[&str]) -> Result<(bool, String), AlertError> {
    match Command::new("promtool").args(arguments).current_dir(folder).env("TMPDIR", folder).output() {
        Ok(output) => Ok((
            output.status.success(),
            String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).trim().to_owned(),
        )),
        Err(error) if error.kind() == ErrorKind::NotFound => Err(AlertError::NoPromtool),
        Err(error) => Err(error.into()),
    }
}

/// Parses the series in lines like `got: {a="b"} 1E+00, {a="c"} 1E+00`.
fn answers(output: &str) -> Vec<Labels> {
    let unquoted =
        |text: &str| serde_json::from_str(text).unwrap_or_else(|_| text.trim_matches('"').to_owned());
    let mut answers = Vec::new();
    for line in output.lines().filter_map(|line| line.trim_start().strip_prefix("got:")) {
        for series in tokens(line).split(|token| *token == "{").skip(1) {
            let pairs = series.windows(3).filter(|pair| pair[1] == "=");
            answers.push(pairs.map(|pair| (pair[0].to_owned(), unquoted(pair[2]))).collect());
        }
    }
    answers
}
