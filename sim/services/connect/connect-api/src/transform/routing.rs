//! Transforms that change a record's topic, or drop it.

use std::sync::Arc;

use trial_java::Pattern;
use trial_java::calendar::SimpleDateFormat;
use trial_wire::TopicName;

use super::{Apply, Side};
use crate::{ConnectError, Settings, WholePattern};

/// A pattern for whole names, with its replacement. The default matches nothing.
#[derive(Default)]
pub(super) struct Renaming {
    /// The originals test the whole name, but then replace the first match, which can be shorter.
    patterns: Option<(WholePattern, Pattern)>,
    replacement: String,
}

impl Renaming {
    /// Compiles `regex`, which is the value of the setting `name`.
    pub fn new(settings: &mut Settings<'_>, name: &str, regex: &str, replacement: &str) -> Renaming {
        let patterns =
            settings.compile(name, regex).and_then(|whole| Some((whole.clone(), whole.anywhere().ok()?)));
        Renaming { patterns, replacement: replacement.to_owned() }
    }

    /// Returns the new name, if `name` matches.
    pub fn apply(&self, name: &str) -> Result<Option<String>, ConnectError> {
        let matching = self.patterns.as_ref().filter(|(whole, _)| whole.matches(name));
        let replaced = matching.map(|(_, pattern)| pattern.replace(name, &self.replacement, 1));
        replaced.transpose().map_err(|why| ConnectError::of_class("java.lang.IllegalArgumentException", why))
    }
}

pub(super) fn filter(_: &mut Settings<'_>, _: Side) -> Apply {
    Arc::new(|_, _| Ok(false))
}

pub(super) fn regex_router(settings: &mut Settings<'_>, _: Side) -> Apply {
    let [regex, replacement] = ["regex", "replacement"].map(|name| settings.required(name));
    let renaming = Renaming::new(settings, "regex", regex, replacement);

    Arc::new(move |record, _| {
        if let Some(topic) = renaming.apply(&record.topic)? {
            record.topic = checked(topic)?;
        }
        Ok(true)
    })
}

pub(super) fn timestamp_router(settings: &mut Settings<'_>, _: Side) -> Apply {
    let template = settings.text("topic.format", "${topic}-${timestamp}");
    let format = SimpleDateFormat::new(&settings.text("timestamp.format", "yyyyMMdd"));
    let format = format.map_err(|why| settings.invalid("timestamp.format", why)).unwrap_or_default();

    Arc::new(move |record, _| {
        let time = record.timestamp.and_then(|ms| format.format(ms));
        let time = time.ok_or_else(|| ConnectError::data("Timestamp missing on record"))?;
        record.topic = checked(template.replace("${topic}", &record.topic).replace("${timestamp}", &time))?;
        Ok(true)
    })
}

/// Refuses a long name, which a chain of routers could otherwise double again and again.
pub(super) fn checked(topic: String) -> Result<TopicName, ConnectError> {
    const MAX_LENGTH: usize = 1000;
    if topic.len() > MAX_LENGTH {
        return Err(ConnectError::data(format!("The new topic has a name of more than {MAX_LENGTH} bytes")));
    }
    Ok(TopicName(topic.into()))
}
