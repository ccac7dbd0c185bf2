//! Joins several `[[app]]` into the description of one test.

use toml::Spanned;

use super::{AppEntry, AppInput};

/// Returns an entry with all inputs and outputs, and with the settings for the whole test. Also
/// returns each key that contradicts an earlier one, with the index of its application.
pub(super) fn joined(apps: &[Spanned<AppEntry>]) -> (AppEntry, Vec<(usize, &'static str)>) {
    let mut conflicts = Vec::new();
    let [first, others @ ..] = apps else { return (AppEntry::default(), conflicts) };
    if others.is_empty() {
        return (first.get_ref().clone(), conflicts);
    }

    let mut whole = with_described_stream(first.get_ref());
    whole.parts = apps.iter().map(|app| app.get_ref().clone()).collect();
    for (index, other) in (1..).zip(others) {
        let keys = absorb(&mut whole, with_described_stream(other.get_ref()));
        conflicts.extend(keys.into_iter().map(|key| (index, key)));
    }

    for inputs in [&mut whole.streams, &mut whole.tables] {
        let links = inputs.extract_if(.., |input| whole.output_topics.contains(&input.topic));
        whole.links.extend(links.map(|input| input.topic));
    }
    whole.output_topics.retain(|topic| !whole.links.contains(topic));
    (whole, conflicts)
}

/// Moves the keys that describe an application's only stream into that stream, since the test may have more.
fn with_described_stream(app: &AppEntry) -> AppEntry {
    let [stream] = &app.streams[..] else { return app.clone() };
    AppEntry {
        streams: vec![app.completed(stream)],
        input: None,
        records: None,
        schema: None,
        message: None,
        key_schema: None,
        in_id: None,
        ..app.clone()
    }
}

/// Returns the keys on which the two disagree.
fn absorb(whole: &mut AppEntry, other: AppEntry) -> Vec<&'static str> {
    let mut conflicts = Vec::new();
    macro_rules! agree {
        ($($key:ident)*) => {$(
            if other.$key.is_some() && whole.$key.is_some() && whole.$key != other.$key {
                conflicts.push(stringify!($key).trim_start_matches("search_"));
            } else if other.$key.is_some() {
                whole.$key = other.$key;
            }
        )*};
    }
    agree!(http send input records schema message key_schema in_id id id_header partitions promise compare result reset);
    agree!(start_timeout max_delay min_downtime max_downtime max_stall search_for jobs speed report junit);
    agree!(cleanup database);

    whole.id_key |= other.id_key;
    whole.ordered |= other.ordered;
    whole.own_folder |= other.own_folder;
    whole.resend |= other.resend;
    whole.fail_fast |= other.fail_fast;
    whole.strict |= other.strict;
    whole.headers.extend(other.headers);
    whole.output_topics.extend(other.output_topics);
    whole.other_topics.extend(other.other_topics);
    whole.allow.extend(other.allow);
    whole.only.extend(other.only);
    whole.skip.extend(other.skip);

    for (name, url) in other.proxy {
        if *whole.proxy.entry(name).or_insert(url.clone()) != url {
            conflicts.push("proxy");
        }
    }

    // Several may read one topic, and one of them says what is in it.
    for (key, known, more) in
        [("in", &mut whole.streams, other.streams), ("table", &mut whole.tables, other.tables)]
    {
        for input in more {
            let bare = AppInput::named(&input.topic);
            match known.iter_mut().find(|it| it.topic == input.topic) {
                None => known.push(input),
                Some(same) if *same == bare => *same = input,
                Some(same) if *same != input && input != bare => conflicts.push(key),
                Some(_) => {}
            }
        }
    }
    conflicts
}
