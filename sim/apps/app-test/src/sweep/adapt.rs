//! Changes the plan where the first run shows that the application needs something that the user could not know to ask for.
//!
//! - An application that asks for the end offsets and fetches only once there is input, as Spark does, gets its input
//!   without a wait for a fetch.
//! - If it writes no output, the inputs' timestamps are spread in five bursts over 10 minutes, and then over 3 days, so
//!   that windows close. At first they are 1 ms apart. A time in a field is never changed.
//! - If its outputs have the id at another depth, or in a string that holds JSON, they are matched by that field,
//!   provided that it has the id's name and the inputs' values.
//! - A topic that it reads, and that it creates by writing, is created first.

use serde_json::Value as Json;
use trial_node::Span;
use trial_promises::{Comparison, Entry, IdSource};
use trial_sorted::SortedSet;
use trial_text::format::listed;
use trial_wire::ApiKey;

use crate::TestPlan;
use crate::attempt::Findings;
use crate::conduct::Conduct;
use crate::plan::Drive;

/// The times over which the inputs' timestamps are spread in turn. The shorter leaves several records in a window of minutes, and
/// the longer closes one of a day, within the default retention.
const EVENT_TIMES: [(Span, &str); 2] =
    [(Span::from_secs(10 * 60), "10 minutes"), (Span::from_secs(3 * 24 * 3600), "3 days")];

/// Returns the plan with which to start again, and a note for the user.
pub(super) fn adapted(plan: &TestPlan, first: &Findings) -> Option<(TestPlan, String)> {
    with_late_topics(plan, &first.conducts)
        .or_else(|| with_more_event_time(plan, first))
        .or_else(|| with_nested_id(plan, first))
}

/// A consumer finds a topic that was missing at its start only after minutes or a restart, so a run without faults would lack its
/// outputs. Later tiers of retries are created too, although nothing has reached those.
fn with_late_topics(plan: &TestPlan, conducts: &[Conduct]) -> Option<(TestPlan, String)> {
    // One that creates topics has its own idea of their configs.
    let unread = conducts
        .iter()
        .filter(|it| !it.apis.contains(&ApiKey::CreateTopics))
        .flat_map(|it| it.subscribed.iter().filter(|topic| !it.fetches(topic)));
    let unread = Vec::from_iter(unread.filter(|topic| !plan.topics.contains(topic)).cloned());
    // A topic whose name is new at each start would be missing again and again.
    if plan.has_late_topics || !conducts.iter().flat_map(Conduct::written).any(|topic| unread.contains(topic))
    {
        return None;
    }

    let names = listed(&Vec::from_iter(unread.iter().map(|it| format!("`{it}`"))), 8);
    let note = format!("the application also reads {names}, so Trial creates that first, as with --topic");
    Some((
        TestPlan { topics: [&plan.topics[..], &unread].concat(), has_late_topics: true, ..plan.clone() },
        note,
    ))
}

/// A window of event time closes only when a later record comes.
fn with_more_event_time(plan: &TestPlan, first: &Findings) -> Option<(TestPlan, String)> {
    let caught = &first.caught;
    if plan.drive() != Drive::Streams || !caught.delivered.outputs.is_empty() || caught.stall.is_some() {
        return None;
    }

    let (event_time, words) = EVENT_TIMES.into_iter().find(|(time, _)| *time > plan.event_time)?;
    let note = format!(
        "the application wrote no output, so Trial spreads the inputs' timestamps over {words}, in case it waits for a window to close"
    );
    Some((TestPlan { event_time, ..plan.clone() }, note))
}

/// Only a field with the id's own name is taken, since an offset or a counter could match the ids by chance.
fn with_nested_id(plan: &TestPlan, first: &Findings) -> Option<(TestPlan, String)> {
    let IdSource::Field(given) = &plan.id else { return None };
    let delivered = &first.caught.delivered;
    let inputs = delivered.inputs.iter().chain(first.caught.offers.iter().map(|offer| &offer.entry));
    let ids = SortedSet::from_iter(inputs.filter_map(|input| input.id.clone()));

    let records = Vec::from_iter(delivered.outputs.iter().filter(|output| output.place.is_some()));
    let has_known_id = |output: &&Entry| output.id.as_ref().is_some_and(|id| ids.contains(id));
    if !matches!(plan.comparison, Comparison::Values | Comparison::Ids) || records.iter().any(has_known_id) {
        return None;
    }

    let mut paths = SortedSet::new();
    let name = given.rsplit('.').next()?;
    for json in records.iter().filter_map(|output| serde_json::from_slice(output.value.as_ref()?).ok()) {
        collect_paths(&json, name, "", &mut paths);
    }

    // A change event has the id both before and after, but one of those is often missing.
    let matches = |path: &String| {
        let source = IdSource::Field(path.clone());
        let found =
            Vec::from_iter(records.iter().filter_map(|it| source.find(None, it.value.as_deref(), &[])));
        if found.iter().all(|id| ids.contains(id)) { found.len() } else { 0 }
    };
    let path = paths.into_iter().filter(|path| path != given && matches(path) > 0).max_by_key(matches)?;
    let note = format!("the outputs have the inputs' ids in `{path}`, so Trial matches them by that field");
    Some((TestPlan { id: IdSource::Field(path), ..plan.clone() }, note))
}

/// Collects the paths of all fields with this name, also within strings that hold an object.
fn collect_paths(json: &Json, name: &str, prefix: &str, paths: &mut SortedSet<String>) {
    match json {
        Json::Object(fields) => {
            for (own, value) in fields {
                if own == name {
                    paths.insert(format!("{prefix}{own}"));
                }
                collect_paths(value, name, &format!("{prefix}{own}."), paths);
            }
        }
        Json::String(text) => {
            if let Ok(fields) = serde_json::from_str(text) {
                collect_paths(&Json::Object(fields), name, prefix, paths);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::timeline::{ALL, Fact, State, records};

    /// In `value`, N stands for the id of the output's input.
    fn first_run(value: Option<&str>) -> (TestPlan, Findings) {
        let mut state = State::new(&[]);
        state.plan.id = IdSource::Field("id".to_owned());
        state.findings.caught = state.caught();
        for (input, value) in records("out", ALL).into_iter().zip(value.into_iter().cycle()) {
            let value = value.replace('N', input.id.as_ref().unwrap());
            let id = state.plan.id.find(None, Some(value.as_bytes()), &[]);
            state.findings.caught.delivered.outputs.push(Entry { id, value: Some(value.into()), ..input });
        }
        (state.plan, state.findings)
    }

    #[test]
    fn a_nested_id_is_taken_if_it_has_the_same_name_and_the_inputs_values() {
        for (value, expected) in [
            (r#"{"fields": {"id": N.0}}"#, Some("fields.id")),
            (r#"{"id": "event-N", "data": {"order": {"id": N}}}"#, Some("data.order.id")),
            (r#"{"message": "{\"id\": N}"}"#, Some("message.id")),
            (r#"{"a": {"id": N}, "shop": {"id": 9}}"#, Some("a.id")),
            (r#"{"offset": N}"#, None),
            (r#"{"id": N, "copy": {"id": N}}"#, None),
        ] {
            let (plan, first) = first_run(Some(value));
            let found = adapted(&plan, &first).map(|(plan, _)| plan.id);
            assert_eq!(found, expected.map(|path| IdSource::Field(path.to_owned())), "{value}");
        }
    }

    #[test]
    fn late_topics_are_created_only_once() {
        let uses = |topic| {
            let mut conducts = State::new(&[Fact::Produces(topic)]).findings.conducts;
            conducts[0].subscribed.insert(topic.to_owned());
            conducts
        };
        let (plan, _) = with_late_topics(&State::new(&[]).plan, &uses("reply-1")).unwrap();

        assert_eq!(plan.topics, ["reply-1"]);
        assert!(with_late_topics(&plan, &uses("reply-2")).is_none());
    }

    #[test]
    fn event_time_grows_twice_while_there_is_no_output() {
        let (plan, first) = first_run(None);
        let plans = std::iter::successors(Some(plan), |plan| Some(adapted(plan, &first)?.0));

        let minutes = Vec::from_iter(plans.take(9).map(|plan| plan.event_time.as_millis() / 60_000));
        assert_eq!(minutes, [0, 10, 4320]);
    }
}
