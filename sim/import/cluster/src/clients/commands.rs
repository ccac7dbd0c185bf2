//! Finds the command-line clients in scripts and manifests, and the commands that create topics out of the readers' sight.
//!
//! It looks at words alone, and follows no script. Help texts, health checks and smoke tests do not count. Nor does a
//! consumer that has no group and only shows records, since no guarantee is checked for such a reader.

use std::path::Path;

use trial_import_inputs::files::extension;

use super::unread::{is_comment, letters};

/// The parts of the names of checks and of help texts, in lower case and without `-`, `_` or spaces.
const OF_CHECKS: &str = "smoke healthcheck liveness readiness probe: waitfor description: usage()";
/// The words in a file's name that show a script for people or for CI.
const OF_ASIDES: &str = "ci debug demo example pipelines probe sample";
/// The programs after which a consumer's records are only looked at.
const VIEWERS: &str = "cat grep head jq less more sort tail tee uniq wc";
/// The clients whose subcommands are `produce` and `consume`.
const WITH_SUBCOMMANDS: &str = "confluent kaf kafkactl kcl rpk";

/// The effect of a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Produce,
    Consume,
    CreateTopic,
}

/// Lists the commands that could decide the guarantee, each with its line.
pub(super) fn find(path: &Path, text: &str) -> Vec<(usize, Action)> {
    if is_aside(path) {
        return Vec::new();
    }

    // The readers follow `kafka-topics` in Compose files, and in the shell scripts that these may mount.
    let is_compose = is_compose(path, text);
    let is_followed = matches!(&*extension(path), "sh" | "");
    let creates = !is_followed && text.contains("--create");

    let mut found = Vec::new();
    for (line, command) in commands(text) {
        let action = if creates && command.contains("kafka-topics") && !command.contains("--list") {
            Some(Action::CreateTopic)
        } else {
            action(&command)
        };
        match action {
            Some(Action::CreateTopic) if is_compose => {}
            Some(action) => found.push((line, action)),
            None => {}
        }
    }
    found
}

fn stem(path: &Path) -> String {
    path.file_stem().unwrap_or_default().to_string_lossy().to_lowercase()
}

/// Returns true if a file's name shows a check, or a script for people or for CI.
pub(super) fn is_aside(path: &Path) -> bool {
    let stem = stem(path);
    stem.split(['-', '_', '.']).any(|word| is_among(OF_ASIDES, word)) || stem == "health" || is_check(&stem)
}

pub(super) fn is_compose(path: &Path, text: &str) -> bool {
    stem(path).contains("compose") || text.lines().any(|line| line.starts_with("services:"))
}

fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

fn is_check(text: &str) -> bool {
    let text = text.to_lowercase().replace(['-', '_', ' '], "");
    OF_CHECKS.split(' ').any(|it| text.contains(it))
}

/// Joins continued lines, and drops those that belong to a check or a help text.
pub(super) fn commands(text: &str) -> Vec<(usize, String)> {
    let mut commands = Vec::new();
    // The indentation of the key, function or condition that opens a check.
    let mut check_depth = None;
    let mut is_under_comment = false;
    let mut lines = (1..).zip(text.lines());
    while let Some((number, line)) = lines.next() {
        let mut command = line.trim().to_owned();
        if command.is_empty() || is_comment(line) {
            is_under_comment =
                !command.is_empty() && (is_under_comment || letters(line).contains("smoketest"));
            continue;
        }
        while command.ends_with('\\')
            && let Some((_, next)) = lines.next()
        {
            command.pop();
            command.push_str(next);
        }

        if let Some(mark) = command.strip_prefix("cat <<")
            && !mark.contains('|')
        {
            let mark = letters(mark.split('>').next().unwrap_or_default());
            lines.find(|(_, line)| letters(line) == mark);
            continue;
        }

        let depth = line.len() - line.trim_start().len();
        if check_depth.is_none_or(|opening| depth <= opening) {
            check_depth = is_check(&command).then_some(depth);
        }
        if check_depth.is_none() && !is_under_comment {
            commands.push((number, command));
        }
    }
    commands
}

/// Returns the effect of the first client on a line.
fn action(line: &str) -> Option<Action> {
    let line = line.split(" #").next().unwrap_or_default().replace("||", ";").replace("&&", ";");
    line.split(';').find_map(|pipeline| {
        let stages = Vec::from_iter(pipeline.split('|').map(words));
        let is_fed = |index| index > 0 || pipeline.contains('<');
        let (index, action) = stages
            .iter()
            .enumerate()
            .find_map(|(index, it)| Some((index, stage_action(it, is_fed(index))?)))?;

        let has_group = stages[index].iter().any(|it| ["-G", "-g"].contains(it) || it.contains("group"));
        let is_piped =
            stages[index + 1..].iter().any(|it| it.first().is_some_and(|it| !is_among(VIEWERS, it)));
        let is_saved = pipeline.contains(" >") && !pipeline.contains("/dev/null");
        (action != Action::Consume || has_group || is_piped || is_saved).then_some(action)
    })
}

fn words(stage: &str) -> Vec<&str> {
    stage
        .split(|it: char| it.is_whitespace() || "\"'`,[]()".contains(it))
        .filter(|it| !it.is_empty())
        .collect()
}

fn stage_action(words: &[&str], is_fed: bool) -> Option<Action> {
    let has = |names: &str| words.iter().any(|word| is_among(names, word));
    if is_among("alias chmod command echo ln printf type which", words.first()?) || has("--help --version") {
        return None;
    }

    words.iter().find_map(|word| {
        // A path or an image may stand for the program.
        let program = word.rsplit(['/', '\\']).next()?.split(['.', ':']).next()?;
        let is_kcat = is_among("kcat kafkacat", program) && has("-t -G") && !has("-L -Q");
        let has_subcommands = is_among(WITH_SUBCOMMANDS, program);
        let is_console = |end: &str| program.starts_with("kafka-") && program.ends_with(end);

        if is_console("console-producer")
            || (has_subcommands && has("produce"))
            || (is_kcat && (has("-P") || (is_fed && !has("-C -G"))))
        {
            Some(Action::Produce)
        } else if is_console("console-consumer") || is_kcat || (has_subcommands && has("consume")) {
            Some(Action::Consume)
        } else if has_subcommands && has("topic") && has("create") {
            Some(Action::CreateTopic)
        } else {
            None
        }
    })
}
