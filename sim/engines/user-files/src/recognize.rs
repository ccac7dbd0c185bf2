//! Knows Trial's files by their contents: in a folder without a ledger, and while a file is still growing.
//!
//! Releases before 0.5.0 kept no `.trial-files`, and an uploaded artifact may lack hidden files. Trial then knows its
//! files by their contents. It compares a scenario, a fault schedule and `node-pools.yaml` with their copies in the
//! report, so edits to these are safe. If their report is gone, the user must delete them. It knows other files by
//! their first lines, and does not notice an edit further down. The same holds in any folder for files that were still
//! growing when a command ended: a campaign's `setup.json`, `runs.ndjson`, `campaign.json` and `junit.xml`, and the
//! logs and recordings of a killed command.

use std::fs::{self, File};
use std::io::Read;
use std::path::Path;

use serde_json::Value;

use self::Sign::{Has, Schema, Starts};
use crate::pattern;

/// A mark near the start of a file that shows it to be Trial's.
#[derive(Clone, Copy)]
enum Sign {
    Starts(&'static str),
    Has(&'static str),
    /// JSON with a `schema` of Trial's.
    Schema,
    /// A line after the seconds of a run, as in `  12.50 INFO`.
    Stamped,
    /// Nothing; only its witness can tell.
    Nothing,
}

/// Asks the other files of a folder whether the named one is theirs. Files that users also write, copy or edit need that.
type Witness = fn(&Path, &str) -> bool;

const HEAD_BYTES: u64 = 16 << 10;
const PAGE: Sign = Has("--paper: #ffffff; --ink: #1c2024; --label: #60666d;");
const SESSION: Sign = Starts("TRIALSES");
const PLAN: Sign = Starts("# Run with --seed ");

const FILES: &[(&str, Sign, Option<Witness>)] = &[
    // Runs and tests.
    ("record.json", Schema, None),
    ("test.json", Schema, None),
    ("report.html", PAGE, None),
    ("trial-summary.md", Starts("<!-- Written by Trial. -->\n"), None),
    ("recipe.json", Starts("{\n  \"scenario\": \""), Some(is_recipe)),
    ("partitions.csv", Starts("run,name,workload,topic,partition,"), None),
    ("series.csv", Starts("from_ns,to_ns,sent_records,"), None),
    ("latency.csv", Starts("distribution,quantile_millionths,ns"), None),
    ("timeline.csv", Starts("at_ns,host,kind,what"), None),
    ("fault-plan.toml", Sign::Nothing, Some(is_fault_plan)),
    ("scenario.toml", Sign::Nothing, Some(|folder, name| is_in_record(folder, name, "drawn_scenario"))),
    ("tries/*.trial", SESSION, Some(is_try)),
    ("brokers/*.log", Sign::Stamped, Some(is_numbered)),
    ("brokers/*.properties", Has("/trial-real-"), Some(is_numbered)),
    (".recordings/*", Has("{\"schema\":\"trial.run/"), None),
    // Benchmarks and sizing.
    ("bench.json", Schema, None),
    ("queue.json", Schema, None),
    ("size.json", Schema, None),
    ("runs.csv", Starts("run,name,workload,state,"), None),
    ("groups.csv", Starts("run,name,workload,group,read_records,"), None),
    ("series.csv", Starts("run,name,workload,from_ns,"), None),
    ("latency.csv", Starts("run,name,workload,latency,group,"), None),
    ("hlog/run-*.hlog", Has("\n#[Timestamps are seconds from the start of the run]"), None),
    ("openmessaging/*.json", Starts("{\n  \"aggregated"), None),
    ("node-pools.yaml", Starts("apiVersion: kafka.strimzi.io/"), Some(is_on_page)),
    // Campaigns.
    ("setup.json", Has("\"build\":"), Some(is_in_campaign)),
    ("campaign.json", Has("\"finished\":"), Some(is_in_campaign)),
    ("campaign.html", PAGE, None),
    ("runs.ndjson", Starts("{\""), Some(is_in_campaign)),
    (
        "runs.ndjson",
        Sign::Nothing,
        Some(|folder, name| is_in_campaign(folder, name) && is_empty(folder, name)),
    ),
    ("junit.xml", Has("<testsuites name=\"trial\""), None),
    (
        "plans/seed-*.toml",
        PLAN,
        Some(|folder, name| is_numbered(folder, name) && is_in_campaign(folder, name)),
    ),
    ("origin.json", Has("\"job\":"), Some(is_in_campaign)),
    ("example.toml", PLAN, Some(is_in_failure)),
    ("shrunk.json", Has("\"seed\":"), Some(is_in_failure)),
    // Shrunk cases.
    ("unfinished.toml", Starts("# Run or shrink with --seed "), None),
    ("scenario.toml", Has("# Run with --seed "), Some(is_unedited_case)),
    ("command.txt", Has("/scenario.toml"), Some(is_in_case)),
    ("command.txt", Has("/session.trial"), Some(is_in_case)),
    ("summary.txt", Has("(seed "), Some(is_in_case)),
    ("session.trial", SESSION, Some(is_session_of_case)),
    // Man pages.
    ("trial*.1", Has(".el .ds Aq '\n.TH trial"), None),
];

/// Lists the files that Trial has written into `folder`, judging by their contents.
pub(crate) fn files_in(folder: &Path) -> impl Iterator<Item = String> {
    FILES.iter().flat_map(move |(pattern, sign, witness)| {
        pattern::expand(folder, pattern).into_iter().filter(move |name| {
            let has_sign = matches!(sign, Sign::Nothing) || sign.is_in(&folder.join(name));
            has_sign && witness.is_none_or(|confirms| confirms(folder, name))
        })
    })
}

/// Returns true if both the page and the record of a report are Trial's, but not the ones that it `has_recorded`.
/// An edit changes one of them. An earlier release or a restored copy replaces both.
pub(crate) fn has_other_report(folder: &Path, has_recorded: &dyn Fn(&str) -> bool) -> bool {
    let is_other = |name: &str| starts_right(&folder.join(name), name) && !has_recorded(name);
    is_other("report.html") && FILES.iter().any(|(name, sign, _)| matches!(sign, Schema) && is_other(name))
}

/// Returns true if the file starts as Trial's files of this name do.
pub(crate) fn starts_right(path: &Path, name: &str) -> bool {
    FILES.iter().any(|(pattern, sign, _)| trial_text::wildcard::matches(pattern, name) && sign.is_in(path))
}

impl Sign {
    fn is_in(self, path: &Path) -> bool {
        let mut head = Vec::new();
        if !path.is_file()
            || File::open(path).and_then(|it| it.take(HEAD_BYTES).read_to_end(&mut head)).is_err()
        {
            return false;
        }

        let head = String::from_utf8_lossy(&head);
        match self {
            Starts(text) => head.starts_with(text),
            Has(text) => head.contains(text),
            Schema => head.starts_with("{\n  \"schema\": \"trial."),
            Sign::Stamped => head
                .get(..8)
                .is_some_and(|stamp| stamp.trim().parse().is_ok_and(|at: f64| stamp == format!("{at:7.2} "))),
            Sign::Nothing => false,
        }
    }
}

fn is_recipe(folder: &Path, name: &str) -> bool {
    json(folder, name)["turmoil"].is_boolean()
}

fn is_in_record(folder: &Path, name: &str, key: &str) -> bool {
    text(folder, name).is_some_and(|text| json(folder, "record.json")[key] == text.as_str())
}

/// An interrupted run of an earlier release has removed the record from its default folder, and left the plan.
/// A redirect has emptied the record, and then only the page can tell.
fn is_fault_plan(folder: &Path, name: &str) -> bool {
    let is_left_over = folder.parent().is_some_and(|it| it.ends_with("trial-report"))
        && !folder.join("record.json").exists()
        && Starts("[[fault]]\n").is_in(&folder.join(name));
    is_left_over
        || is_empty(folder, name)
        || is_in_record(folder, name, "fault_plan")
        || is_on_page(folder, name)
}

/// Returns true for a name such as `broker-1` or `seed-9-from-2`, and false for the user's `seed-9-fixed`.
fn is_numbered(_: &Path, name: &str) -> bool {
    let stem = Path::new(name).file_stem().unwrap_or_default().to_string_lossy();
    stem.split('-')
        .all(|word| ["broker", "controller", "seed", "from"].contains(&word) || word.parse::<u64>().is_ok())
}

/// Tries have numbers. A session that the user keeps among them has none.
fn is_try(_: &Path, name: &str) -> bool {
    let number = name.trim_start_matches("tries/").split_once('-').map(|(number, _)| number);
    number.is_some_and(|it| (2..=3).contains(&it.len()) && it.parse::<u32>().is_ok())
}

/// A page may have an apostrophe as it is, or as an entity.
fn is_on_page(folder: &Path, name: &str) -> bool {
    let escapes = [('&', "&amp;"), ('<', "&lt;"), ('>', "&gt;"), ('"', "&quot;")];
    let escaped =
        |text: String| escapes.iter().fold(text, |text, (plain, escape)| text.replace(*plain, escape));
    let page = text(folder, "report.html").map(|page| page.replace("&#39;", "'"));
    page.zip(text(folder, name).map(escaped)).is_some_and(|(page, file)| {
        [file.as_str(), file.trim_end()].iter().any(|code| page.contains(&format!("<pre>{code}</pre>")))
    })
}

fn is_in_campaign(folder: &Path, _: &str) -> bool {
    let setup = json(folder, "setup.json");
    setup["first_seed"].is_u64() && setup["scenario"].is_string()
}

fn is_in_failure(folder: &Path, name: &str) -> bool {
    is_in_campaign(&folder.join("../.."), name)
}

fn is_in_case(folder: &Path, _: &str) -> bool {
    Has("A shrunk failure (").is_in(&folder.join("scenario.toml"))
        && [" run ", " replay "].iter().any(|command| Has(command).is_in(&folder.join("command.txt")))
}

fn is_session_of_case(folder: &Path, name: &str) -> bool {
    is_in_case(folder, name) && Has("/session.trial").is_in(&folder.join("command.txt"))
}

/// The recipe of the case's report has its scenario once more, unless it is a session's or there is no report.
fn is_unedited_case(folder: &Path, name: &str) -> bool {
    let text = text(folder, name).unwrap_or_default();
    let has_comment = text.lines().skip(2).any(|line| line.starts_with('#'));

    let recipe = json(folder, "recipe.json");
    let reported = recipe["scenario"].as_str().filter(|_| recipe["session"].is_null());
    let is_same = reported.is_none_or(|it| it.parse::<toml::Table>() == text.parse());
    is_in_case(folder, name) && !has_comment && is_same
}

fn is_empty(folder: &Path, name: &str) -> bool {
    folder.join(name).metadata().is_ok_and(|it| it.len() == 0)
}

fn text(folder: &Path, name: &str) -> Option<String> {
    Some(folder.join(name)).filter(|path| path.is_file()).and_then(|path| fs::read_to_string(path).ok())
}

fn json(folder: &Path, name: &str) -> Value {
    text(folder, name).and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}
