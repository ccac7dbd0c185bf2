//! Compares the parts of outputs that are the same in every run without faults.

use serde_json::Value as Json;
use trial_sorted::{Sort, SortedMap, SortedSet};

use crate::Entry;
use crate::entry::{excerpt, shown};

/// The outputs of a run, by id.
pub(crate) type ById<'a> = SortedMap<&'a str, Vec<&'a Entry>>;

/// The name for the whole of a value that is no JSON object.
const WHOLE: &str = "";

/// The values of each field that two runs agree on, by field and id. Times and host names drop out.
#[derive(Clone, Debug, Default)]
pub(crate) struct Contents(SortedMap<String, SortedMap<String, Vec<String>>>);

impl Contents {
    pub fn learn(first: &ById<'_>, second: &ById<'_>) -> Contents {
        let names: SortedSet<String> =
            first.values().flatten().flat_map(|output| fields(output).into_keys()).collect();
        let column = |run: &ById<'_>, name: &str| -> SortedMap<String, Vec<String>> {
            run.iter().map(|(id, outputs)| ((*id).to_owned(), values(outputs, name))).collect()
        };

        let columns = names.into_iter().map(|name| (column(first, &name), name));
        // A field that is the same in all outputs may be a date or an hour, which would agree only for now.
        let varies = |values: &SortedMap<String, Vec<String>>| {
            SortedSet::from_iter(values.values().flatten()).len() > 1
        };
        let stable = columns.filter(|(values, name)| varies(values) && *values == column(second, name));
        Contents(stable.map(|(values, name)| (name, values)).collect())
    }

    /// Names the fields that are compared.
    pub fn names(&self) -> Vec<String> {
        self.0.keys().map(|name| label(name)).collect()
    }

    /// Describes the first field in which the outputs of `id` differ.
    pub fn difference(&self, id: &str, outputs: &[&Entry]) -> Option<String> {
        self.0.iter().find_map(|(name, by_id)| {
            let expected = by_id.get(id)?;
            let found = values(outputs, name);
            let list = |values: &[String]| excerpt(Some(values.join(", ").as_bytes()));
            (found != *expected).then(|| {
                format!("id {id} has {} {}, and {} without faults", label(name), list(&found), list(expected))
            })
        })
    }
}

fn label(name: &str) -> String {
    if name == WHOLE { "the value".to_owned() } else { format!("`{name}`") }
}

/// Lists a field's values. They are sorted, because the outputs of one id may be in several partitions.
fn values(outputs: &[&Entry], name: &str) -> Vec<String> {
    let mut values = Vec::from_iter(outputs.iter().filter_map(|output| fields(output).remove(name)));
    values.stable_sort();
    values
}

fn fields(output: &Entry) -> SortedMap<String, String> {
    // A database may number its rows with gaps, so only records are compared by value.
    let (Some(value), Some(_)) = (&output.value, &output.place) else { return SortedMap::new() };
    match serde_json::from_slice(value) {
        Ok(Json::Object(fields)) => {
            fields.into_iter().map(|(name, value)| (name, value.to_string())).collect()
        }
        _ => SortedMap::from([(WHOLE.to_owned(), shown(value))]),
    }
}
