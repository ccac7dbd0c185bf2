//! The `[[symptom]]` table.
//!
//! Its places need not exist, because proofs and shrinking take topics, groups and brokers out. A run names those that
//! it lacks.

use serde::Deserialize;
use trial_client::errors;
use trial_node::{Reason, Span, TraceEvent};
use trial_run_record::{IncidentSymptom, SymptomKind};
use trial_text::{nearest, quantity};
use trial_wire::ErrorCode;

use crate::Scenario;
use crate::check::{Mistake, Problems};
use crate::text::meant;

/// Something that went wrong in a real incident. A run says whether it reproduced them all.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SymptomEntry {
    /// The kind of symptom.
    pub kind: SymptomKind,
    /// The topic that had it. Without this key, any of the scenario's topics matches.
    pub topic: Option<String>,
    /// The partition's number in `topic`. Without this key, any matches.
    pub partition: Option<u32>,
    /// The group that had it. Without this key, any matches.
    pub group: Option<String>,
    /// The broker that was fenced. Without this key, any matches.
    pub broker: Option<String>,
    /// Kafka's name of the error that a client got. Without this key, any matches.
    pub error: Option<String>,
    /// The request that got the error, such as `OffsetCommit`. Without this key, any matches.
    pub request: Option<String>,
    /// The kind of the error's reason, as in a result's `errors`. Without this key, any matches.
    pub reason: Option<String>,
    /// The kind of event, as in `expect.reached`.
    pub event: Option<String>,
    /// The least number of errors or events. The default is 1.
    pub times: Option<u64>,
    /// Its length. A run must have it for at least half as long.
    #[serde(rename = "for", default, with = "quantity::OptionalSpanText")]
    pub lasted: Option<Span>,
    /// Makes it a bound: a run fails if it has the symptom for longer, in any partition of the topic. With `"0s"`, a run
    /// fails if it has the symptom at all.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub max: Option<Span>,
}

impl SymptomEntry {
    fn mistakes(&self) -> Vec<Mistake> {
        let kind = self.kind;
        let has_errors =
            matches!(kind, SymptomKind::FailedSends | SymptomKind::RefusedWrites | SymptomKind::Error);
        let places = [("topic", &self.topic), ("group", &self.group), ("broker", &self.broker)];
        let places = places.map(|(key, name)| (key, name.is_some() && kind.place_key() != Some(key)));
        let details = [
            ("error", self.error.is_some() && !has_errors),
            ("request", self.request.is_some() && kind != SymptomKind::Error),
            ("reason", self.reason.is_some() && kind != SymptomKind::Error),
            ("event", self.event.is_some() && kind != SymptomKind::Event),
            ("times", self.times.is_some() && !matches!(kind, SymptomKind::Error | SymptomKind::Event)),
            ("partition", self.partition.is_some() && kind == SymptomKind::Error),
            ("for", self.lasted.is_some() && !kind.lasts()),
        ];
        let unfit = places.into_iter().chain(details).filter(|(_, is_unfit)| *is_unfit);
        let mut found =
            Vec::from_iter(unfit.map(|(key, _)| (key, format!("this kind has no `{key}`; remove it"))));

        if self.partition.is_some() && self.topic.is_none() {
            found.push(("partition", "a partition needs its `topic`".to_owned()));
        }
        if kind == SymptomKind::Lag && self.max.is_some() {
            found.push(("max", "the bound on lag is `expect.lag_max`; remove `max`".to_owned()));
        } else if !kind.lasts() && self.max > Some(Span::ZERO) {
            found.push(("max", "this kind has no length; to forbid it, write max = \"0s\"".to_owned()));
        }
        if self.error.is_some() {
            let errors = Vec::from_iter(ErrorCode::all().map(|code| code.protocol_name()));
            let errors =
                errors.iter().map(String::as_str).chain(errors::names().map(|name| -> &str { name }));
            found.extend(unknown("error", "client error", self.error.as_deref(), &Vec::from_iter(errors)));
        }
        found.extend(unknown("reason", "reason", self.reason.as_deref(), &Vec::from_iter(Reason::ids())));

        let event = self.event.as_deref().unwrap_or_default();
        if kind == SymptomKind::Event && !TraceEvent::KINDS.contains(&event) {
            let meant = meant(nearest(event, TraceEvent::KINDS.iter().copied()));
            found.push(("event", format!("`event` needs a kind of event, as in `expect.reached`{meant}")));
        }
        found.into_iter().map(Mistake::from).collect()
    }
}

fn unknown(
    key: &'static str,
    noun: &str,
    name: Option<&str>,
    known: &[&str],
) -> Option<(&'static str, String)> {
    let name = name.filter(|name| !known.contains(name))?;
    Some((key, format!("unknown {noun} {name:?}{}", meant(nearest(name, known.iter().copied())))))
}

impl Scenario {
    /// Lists the symptoms of all `[[symptom]]` entries.
    pub fn incident_symptoms(&self) -> Vec<IncidentSymptom> {
        let entries = self.symptoms.iter().map(|entry| entry.get_ref().clone());
        Vec::from_iter(entries.map(|it| IncidentSymptom {
            kind: it.kind,
            place: it.topic.or(it.group).or(it.broker),
            partition: it.partition,
            error: it.error,
            request: it.request,
            reason: it.reason,
            event: it.event,
            times: it.times,
            lasted_ns: it.lasted.map(|span| span.0),
            max_ns: it.max.map(|span| span.0),
        }))
    }

    /// Returns true if a symptom is this error. A setting that brokers refuse with it is then no slip.
    pub(crate) fn is_about_error(&self, error: &str) -> bool {
        self.symptoms.iter().any(|entry| entry.get_ref().error.as_deref() == Some(error))
    }

    pub(crate) fn check_symptoms(&self, problems: &mut Problems) {
        problems.of_each(&self.symptoms, |_, entry, problems| {
            problems.extend_about("symptom: ", entry.mistakes())
        });
    }
}
