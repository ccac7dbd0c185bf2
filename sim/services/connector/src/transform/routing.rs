//! Transforms that change a record's topic, or drop it.

use std::sync::Arc;

use trial_java::Pattern;
use trial_java::calendar::SimpleDateFormat;
use trial_wire::TopicName;

use super::{Apply, Side};
use crate::{ConnectError, Settings};

pub(super) fn filter(_: &mut Settings<'_>, _: Side) -> Apply {
    Arc::new(|_, _| Ok(false))
}

pub(super) fn regex_router(settings: &mut Settings<'_>, _: Side) -> Apply {
    settings.required("regex");
    let whole = settings.pattern("regex");
    // Kafka tests the whole name, but then replaces the first match, which can be shorter.
    let patterns = whole.and_then(|whole| Some((Pattern::new(whole.as_str()).ok()?, whole)));
    let replacement = settings.required("replacement").to_owned();

    Arc::new(move |record, _| {
        if let Some((pattern, whole)) = &patterns
            && whole.matches(&record.topic)
        {
            let topic = pattern.replace(&record.topic, &replacement, 1).map_err(|why| {
                ConnectError::of_class("java.lang.IllegalArgumentException", why.to_string())
            })?;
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
fn checked(topic: String) -> Result<TopicName, ConnectError> {
    const MAX_LENGTH: usize = 1000;
    if topic.len() > MAX_LENGTH {
        return Err(ConnectError::data(format!("The new topic has a name of more than {MAX_LENGTH} bytes")));
    }
    Ok(TopicName(topic.into()))
}
