//! Prints what an import read, assumed and left out.

use trial_commands::out::{complain, length};
use trial_import::{FileAccount, Imported};
use trial_reports::layout::Length;
use trial_text::format::{count, counted};

/// The most files, notes and lines of an incident on the first screen.
const FILES_MAX: usize = 3;
const NOTES_MAX: usize = 8;
const TIMELINE_MAX: usize = 12;
/// The most letters of a note there. Some list hundreds of settings.
const LETTERS_MAX: usize = 240;

/// Prints everything.
pub fn print_notes(summary: &str, files: &[FileAccount], notes: &[String]) {
    complain!("imported {summary}");
    for file in files {
        complain!("{file}");
    }
    for note in notes {
        complain!("note: {note}");
    }
}

/// Prints one screen, or everything with `--details`. With `has_verdict`, the assumptions are left to the verdict.
pub fn print_import(imported: &Imported, has_verdict: bool) {
    if length() == Length::Full {
        print_notes(&imported.summary, &imported.files, &imported.notes);
        imported.timeline.iter().for_each(|line| complain!("{line}"));
    } else {
        brief(imported, has_verdict).iter().for_each(|line| complain!("{line}"));
    }

    let unknown = &imported.design.unknown;
    if !has_verdict && !unknown.is_empty() {
        for it in unknown {
            complain!("unknown: {}", it.what);
        }
        complain!(
            "a pass of this scenario is inconclusive until you settle each [[unknown]] in it, and delete that entry"
        );
    }
}

fn brief(imported: &Imported, has_verdict: bool) -> Vec<String> {
    let Imported { summary, files, timeline, design, .. } = imported;
    let mut lines = vec![format!("imported {summary}")];
    if files.len() <= FILES_MAX {
        lines.extend(files.iter().map(FileAccount::to_string));
    } else {
        let used = files.iter().filter(|it| it.format.is_some()).count();
        lines.push(format!(
            "read {} files, of which {} had a known format",
            count(files.len() as u64),
            count(used as u64)
        ));
    }

    // The assumptions come first, since a result rests on them.
    let is_told = |note: &&String| {
        design
            .made_up
            .iter()
            .chain(&design.profiles)
            .chain(design.defects.iter().map(|it| &it.what))
            .any(|it| note.contains(it))
    };
    let others = imported.notes.iter().filter(|note| design.unknown.iter().all(|it| it.what != **note));
    let (first, rest): (Vec<&String>, Vec<&String>) = others.partition(is_told);
    let (notes, room) = if has_verdict { (rest, NOTES_MAX / 2) } else { ([first, rest].concat(), NOTES_MAX) };
    let shown = Vec::from_iter(notes.iter().take(room).map(|note| format!("note: {}", shortened(note))));
    let is_cut = notes.len() > room || notes.iter().any(|note| note.chars().count() > LETTERS_MAX);
    lines.extend(shown);
    lines.extend(timeline.iter().take(TIMELINE_MAX).cloned());

    let hidden = [
        (notes.len() > room).then(|| counted((notes.len() - room) as u64, "more note")),
        (is_cut && notes.len() <= room).then(|| "the notes in full".to_owned()),
        (files.len() > FILES_MAX).then(|| "a line for each file".to_owned()),
        (timeline.len() > TIMELINE_MAX).then(|| {
            format!("{} of the incident", counted((timeline.len() - TIMELINE_MAX) as u64, "more line"))
        }),
    ];
    let hidden = Vec::from_iter(hidden.into_iter().flatten());
    lines.extend((!hidden.is_empty()).then(|| format!("more: --details prints {}", hidden.join(", and "))));
    lines
}

fn shortened(note: &str) -> String {
    match note.char_indices().nth(LETTERS_MAX) {
        Some((end, _)) => {
            format!("{} ...", note[..end].rsplit_once(' ').map_or(&note[..end], |(start, _)| start))
        }
        None => note.to_owned(),
    }
}
