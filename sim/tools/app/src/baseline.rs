//! Learns from runs without faults what the application sends and what it should write.

use trial_delivery::{Comparison, Entry, Expected, Unlearnable};

use crate::attempt::Attempt;
use crate::conduct::Conduct;
use crate::obstacle::Obstacle;
use crate::share_group::ShareGroup;
use crate::{Sink, TestPlan};

/// The application as it is without faults.
#[derive(Clone, Debug)]
pub(crate) struct Baseline {
    pub conduct: Conduct,
    pub share_group: Option<ShareGroup>,
    /// True if its clock cannot skip.
    pub is_slow: bool,
    /// True if it talks to a database or another service.
    pub has_other_peers: bool,
    /// True if it has no input, and either ends by itself or keeps producing.
    pub never_idles: bool,
    /// `None` for an application without input, which is held to its own acknowledgements.
    pub expected: Option<Expected>,
    pub inputs: Vec<Entry>,
    /// See [`Findings::commits_one_short`](crate::attempt::Findings::commits_one_short).
    pub commits_one_short: bool,
}

impl Baseline {
    /// Takes the first run as it is, unless it already shows that the application cannot be judged.
    pub fn of_first(plan: &TestPlan, first: &Attempt) -> Result<Baseline, Obstacle> {
        let Attempt { findings, seen, .. } = first;
        let refuse = |what: String| Obstacle::new(what).with_output(&seen.output);
        if findings.stall.is_some() {
            let how = seen
                .exits
                .last()
                .map_or("stops making progress".to_owned(), |(_, exit)| format!("{exit}, again and again"));
            return Err(refuse(format!(
                "even without faults the application never catches up with the input: it {how}; if it needs other \
                 records than {}, give them with --input FILE",
                findings.delivered.inputs.first().map_or("these".to_owned(), |input| format!("({input})"))
            )));
        }

        let expected = match plan.input_topic {
            Some(_) => Expected::of_run(plan.comparison, &findings.delivered).map(Some),
            None if seen.acknowledged.is_empty() => {
                return Err(refuse(
                    "the application reported no ids; without --in it must print a line `acked ID` for each record that \
                     Kafka has acknowledged"
                        .to_owned(),
                ));
            }
            None => match findings.delivered.outputs.first() {
                None => Err(Unlearnable::NoOutputs),
                Some(output) if output.id.is_none() => Err(Unlearnable::NoIds(output.clone().into())),
                Some(_) => Ok(None),
            },
        };

        Ok(Baseline {
            expected: expected.map_err(|why| refuse(explain(plan, &findings.conduct, &why)))?,
            conduct: findings.conduct.clone(),
            share_group: findings.share_group.clone(),
            is_slow: seen.follows_clock != Some(true),
            has_other_peers: seen.has_other_peers,
            never_idles: !findings.has_idled,
            inputs: findings.delivered.inputs.clone(),
            commits_one_short: findings.commits_one_short,
        })
    }

    /// Compares a later run with the first, and keeps only what both agree on.
    pub fn confirmed(&self, plan: &TestPlan, first: &Attempt, later: &Attempt) -> Result<Baseline, Obstacle> {
        if self.expected.is_none() {
            return Ok(self.clone());
        }
        let expected = Expected::learn(plan.comparison, &first.findings.delivered, &later.findings.delivered);
        let expected = expected.map_err(|why| Obstacle::new(explain(plan, &self.conduct, &why)))?;
        Ok(Baseline { expected: Some(expected), ..self.clone() })
    }
}

fn explain(plan: &TestPlan, conduct: &Conduct, why: &Unlearnable) -> String {
    const WITHOUT_IDS: &str = "or compare without ids: --compare outputs takes all outputs, and --compare table the \
                               last value of each key";
    let id = &plan.id;

    match (why, &plan.sink) {
        (Unlearnable::NoOutputs, Sink::Command(_)) => {
            "the command of --result printed nothing after a run without faults; it must print one id per line".to_owned()
        }
        (Unlearnable::NoOutputs, Sink::Topics(topics)) => {
            let others = conduct.writes.iter().filter_map(|write| write.topic.as_deref());
            let others = Vec::from_iter(others.filter(|topic| !topics.iter().any(|own| own == topic)));
            let hint = match &others[..] {
                [] => "if it needs other records, give them with --input FILE; if it waits for a full batch, raise --records".to_owned(),
                _ => format!("it writes to `{}`, so check --out", others.join("`, `")),
            };
            format!("the application committed nothing to `{}` in a run without faults; {hint}", topics.join("`, `"))
        }
        (Unlearnable::NoIds(output), _) if output.value.as_ref().is_some_and(|value| value.starts_with(&[0])) => format!(
            "the outputs have no id in {id}; the first has {output}. If it has a schema, add --registry and let the \
             application use SCHEMA_REGISTRY_URL. Otherwise use --id-key or --id-header NAME, {WITHOUT_IDS}"
        ),
        (Unlearnable::NoIds(output), _) => format!(
            "the outputs have no id in {id}; the first has {output}. Name the id's place with --id FIELD, --id-key or \
             --id-header NAME, {WITHOUT_IDS}"
        ),
        (Unlearnable::ForeignId(output), _) => format!(
            "an output has an id that no input has in {id}: {output}. Name the place of the input's id with --id \
             FIELD, --id-key or --id-header NAME, {WITHOUT_IDS}"
        ),
        (Unlearnable::NoKeys, _) => "--compare table: the outputs have no keys; try --compare outputs".to_owned(),
        (Unlearnable::Differ(difference), _) => {
            let table = if plan.comparison == Comparison::Table { "" } else { "; for an aggregate, use --compare table" };
            format!(
                "Trial cannot judge this application, because two runs without faults differ: {difference}. If it \
                 keeps state between runs, remove that with --reset COMMAND or keep it in $TRIAL_DIR; if it holds \
                 a batch back until it is full, let it flush on SIGTERM{table}"
            )
        }
    }
}
