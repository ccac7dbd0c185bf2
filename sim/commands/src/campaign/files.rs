//! A campaign on a repository or on other files that Trial imports: its flags, and its answer in the files' lines.
//!
//! A line `change` is the best fix as an edit, including each count of replicas that has to grow with added brokers. A
//! line `setting` is a suspected setting that the fix leaves alone. The campaign starts over by itself when the files
//! have changed, unless the user gives `--report`. `merge` and `attach` do not have the files, and so name lines only
//! for settings with which Kafka refuses to start.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::{Result, ensure};
use clap::{Args, value_parser};
use trial_campaign::campaign::{CampaignSummary, FileAdvice, ImportFacts, Origins};
use trial_node::Promise;
use trial_reports::layout::Length;
use trial_reports::promise::Survive;
use trial_slot::Slot;
use trial_text::format::counted;
use trial_user_files::OutputFolder;

use super::CampaignArgs;
use crate::input::{Kind, Named};
use crate::out;
use crate::results::shrunk::print_lines;

const HEADING: &str = "A repository or files to import";
/// The lines under one label on the first screen.
const LINES_MAX: usize = 12;

/// Imports the paths, and prints the notes.
pub static IMPORT: Slot<Import> = Slot::new("the importer");
type Import = fn(&[PathBuf], &FileArgs, Asked) -> Result<ImportedDesign>;

/// The parts of a campaign's question that change how the files are read.
#[derive(Clone, Copy, Debug)]
pub struct Asked {
    /// The guarantee, if there is one.
    pub promise: Option<Promise>,
    /// The number of brokers that may fail at once, if the user gives it.
    pub failing_brokers: Option<u32>,
    /// True if `--set` gives the consumers an `auto.offset.reset`.
    pub chooses_reset: bool,
}

/// The flags that say how to read a repository.
#[derive(Debug, Default, Args)]
pub struct FileArgs {
    /// More files and folders to import, such as the Compose file to take or a log from production.
    #[arg(value_name = "FILE")]
    more: Vec<PathBuf>,
    /// The command that runs the repository's tests. Trial runs it there in place of their Kafka, and observes the clients.
    #[arg(last = true, value_name = "COMMAND")]
    pub command: Vec<String>,
    /// The profiles or environments of applications. [default: those that each takes by itself, or production]
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', help_heading = HEADING)]
    pub app_profile: Vec<String>,
    /// Leave out the brokers that the files describe, and assume a sound cluster.
    #[arg(long, conflicts_with_all = ["cluster", "profile", "env_file"], help_heading = HEADING)]
    pub clients_only: bool,
    /// The number of brokers, if the files do not show them all or you want to try another.
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=99), help_heading = HEADING)]
    pub brokers: Option<u32>,
    /// Take only these topics; * stands for any text.
    #[arg(long, alias = "topics", value_name = "PATTERN,...", value_delimiter = ',', help_heading = HEADING)]
    pub topic: Vec<String>,
    /// The cluster to take if the files describe several. [default: the first]
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    pub cluster: Option<String>,
    /// The profiles to switch on in Compose files; * stands for all. [default: COMPOSE_PROFILES]
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', help_heading = HEADING)]
    pub profile: Vec<String>,
    /// Take Compose files' variables from this file instead of .env; can be repeated. [default: COMPOSE_ENV_FILES]
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub env_file: Vec<PathBuf>,
    /// The result, once the command has asked for it.
    #[arg(skip)]
    imported: OnceLock<ImportedDesign>,
}

/// A scenario with its relation to the files.
#[derive(Debug)]
pub struct ImportedDesign {
    /// The scenario's text.
    pub scenario: String,
    /// True if the files have producers or consumers.
    pub has_clients: bool,
    /// The number of brokers, if the files describe them.
    pub brokers: Option<usize>,
    /// The assumptions and the defects.
    pub facts: ImportFacts,
    /// The name and the text of the file that describes the clients, if the tests have run.
    pub description: Option<(&'static str, String)>,
    /// The sources of the settings.
    pub origins: Box<dyn Origins>,
}

impl FileArgs {
    /// Returns the import, if the campaign has made one.
    pub(super) fn imported(&self) -> Option<&ImportedDesign> {
        self.imported.get()
    }

    /// Names a flag or a file that was given.
    fn first_given(&self) -> Option<String> {
        let flags = [
            ("--app-profile", !self.app_profile.is_empty()),
            ("--clients-only", self.clients_only),
            ("--brokers", self.brokers.is_some()),
            ("--topic", !self.topic.is_empty()),
            ("--cluster", self.cluster.is_some()),
            ("--profile", !self.profile.is_empty()),
            ("--env-file", !self.env_file.is_empty()),
        ];
        let flag = flags.into_iter().find(|(_, is_given)| *is_given).map(|(flag, _)| flag.to_owned());
        flag.or_else(|| self.more.first().map(|file| format!("a second file ({})", file.display())))
    }
}

/// Imports what the user named, unless that is a scenario. Returns the scenario in either case.
pub(super) fn scenario(args: &CampaignArgs, named: &Named) -> Result<Named> {
    let flags = &args.files;
    ensure!(
        flags.command.is_empty() || *named.kind() == Kind::Folder,
        "a command after -- runs the tests of a repository, and {named} is no folder; try `trial campaign . -- COMMAND`"
    );
    if !matches!(named.kind(), Kind::Folder | Kind::Deployment) {
        let given = flags.first_given();
        ensure!(
            given.is_none(),
            "{} applies only to an import, and {named} is none",
            given.unwrap_or_default()
        );
        return Ok(named.clone());
    }

    let changes = &args.choices.options.changes;
    let asked = Asked {
        promise: changes.promise.map_or(Some(Promise::AtLeastOnce), |it| it.delivery),
        failing_brokers: changes
            .survive
            .and_then(|it| if let Survive::Brokers(count) = it { Some(count) } else { None }),
        chooses_reset: changes.set.iter().any(|it| it.to_string().contains("auto.offset.reset")),
    };
    let mut design = IMPORT.get()(&[&[named.path().to_owned()], &flags.more[..]].concat(), flags, asked)?;
    if design.has_clients && changes.promise.is_none() {
        design.scenario.insert_str(0, "promise = \"at-least-once\"\n");
        design.facts.assumed.insert(0, "the guarantee at-least-once (--promise sets another)".to_owned());
    }
    if !design.has_clients && changes.promise.is_none() {
        let hint = "Trial read no clients, so it assumed no guarantee, and seeds vary the number of brokers. \
                    --promise at-least-once tests the cluster as it is.";
        design.facts.hint = Some(hint.to_owned());
    }
    if design.has_clients && design.brokers == Some(1) && changes.survive.is_none() {
        let hint = "The files have one broker. If that is only for development, --clients-only tests the clients on a \
                    sound cluster, and --survive none lets no broker fail.";
        design.facts.hint = Some(hint.to_owned());
    }

    let text = flags.imported.get_or_init(|| design).scenario.clone();
    Ok(named.imported_as(text))
}

/// Writes the description of the clients into the campaign's folder, if the tests have run. Returns its path.
pub(super) fn save_description(flags: &FileArgs, folder: &Path) -> Result<Option<PathBuf>> {
    let Some((name, text)) = flags.imported().and_then(|it| it.description.as_ref()) else { return Ok(None) };
    Ok(Some(OutputFolder::at(folder).put(name, text.as_bytes())?))
}

/// Prints lines on the user's files under one label. Each stays whole, so that editors can follow it.
pub(super) fn print(label: &str, lines: &[String]) {
    let shown =
        if out::length() == Length::Full || lines.len() <= LINES_MAX + 1 { lines.len() } else { LINES_MAX };
    print_lines(label, &lines[..shown]);
    if shown < lines.len() {
        print_lines(
            "",
            &[format!("and {}; --details lists them", counted((lines.len() - shown) as u64, "other line"))],
        );
    }
}

/// Prints the findings as annotations, if this is a job of GitHub Actions. Its runner reads both outputs.
#[allow(clippy::disallowed_methods, reason = "it changes only what is printed")]
pub(super) fn annotate(summary: &CampaignSummary, has_json: bool) {
    let Some(facts) = summary.import.as_ref() else { return };
    if !out::is_on_github() {
        return;
    }

    let mut findings = Vec::from_iter(facts.defects.iter().map(|it| (it.what.clone(), it.changes.clone())));
    for group in &summary.groups {
        let cause = group.finding().0.and_then(|it| it.cause()).unwrap_or_default();
        let what = format!("{} {cause}", group.happened(summary.runs));
        findings.push((what.trim_end().to_owned(), [&group.changes[..], &group.settings_in_files].concat()));
    }

    let workspace = std::env::var("GITHUB_WORKSPACE").ok();
    let mut seen: Vec<&FileAdvice> = Vec::new();
    for (what, advice) in &findings {
        let mut lines = Vec::from_iter(advice.is_empty().then(|| annotation(what, None, None)));
        for advice in advice.iter().filter(|it| !seen.contains(it)) {
            lines.push(annotation(what, Some(advice), workspace.as_deref().map(Path::new)));
        }
        seen.extend(advice);

        lines.iter().for_each(|line| out::workflow_command(line, has_json));
    }
}

/// Writes one of GitHub's workflow commands, whose paths start at the top of the workspace.
fn annotation(what: &str, advice: Option<&FileAdvice>, workspace: Option<&Path>) -> String {
    let escaped = |text: &str| text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A");
    let place = advice.and_then(|it| it.file.as_ref().zip(it.line)).map(|(file, line)| {
        let whole = Path::new(file).canonicalize().ok().zip(workspace.and_then(|it| it.canonicalize().ok()));
        let inside = whole.and_then(|(file, top)| Some(file.strip_prefix(top).ok()?.display().to_string()));
        let file = escaped(inside.as_ref().unwrap_or(file)).replace(':', "%3A").replace(',', "%2C");
        format!("file={file},line={line},")
    });

    let here =
        advice.map(|it| format!("\n{}: {}", if it.file.is_some() { "Here" } else { "To do" }, it.text));
    format!(
        "error {}title=Trial::{}",
        place.unwrap_or_default(),
        escaped(&format!("{what}{}", here.unwrap_or_default()))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_users_text_cannot_end_an_annotation() {
        let advice =
            FileAdvice { file: Some("a,b:c.yml".to_owned()), line: Some(3), text: "5%\n::stop".to_owned() };
        assert_eq!(
            annotation("Lost.", Some(&advice), None),
            "error file=a%2Cb%3Ac.yml,line=3,title=Trial::Lost.%0AHere: 5%25%0A::stop"
        );
    }
}
