//! `trial init`: writes a file to start from, its schema, and on request a workflow.

mod workflow;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, ValueEnum};
use trial_campaign::command::program;
use trial_reports::words::shell_word;
use trial_user_files::fresh::{self, NewFile};

use crate::flags::app::SETTINGS_FILE;
use crate::input::{Named, Outline};
use crate::out::say;
use crate::schema::Schema;

/// The settings of a test are a scenario too, so all kinds have one schema.
const SCHEMA_FILE: &str = "trial.schema.json";

/// `trial init`.
#[derive(Debug, Args)]
#[command(after_help = "\
Kinds:
  topic      a durable topic, with a producer and a consumer group
  pipeline   an exactly-once pipeline from one topic to another
  sql        a query in ksqlDB's SQL
  cdc        a copy of a table through Debezium and Kafka Connect
  mirror     a copy of a topic in a second cluster, by MirrorMaker 2
  queue      workers in a share group
  test       the settings of `trial test`, for your own application

Examples:
  trial init pipeline            writes pipeline.toml, and a schema for your editor
  trial init cdc orders.toml     chooses the file's name
  trial init --ci orders.toml    adds a GitHub workflow for a file that you have

It overwrites nothing.")]
pub struct InitArgs {
    /// One of the kinds below. [default: topic]
    kind: Option<String>,
    /// The file to write. [default: KIND.toml, or trial.toml for `test`]
    file: Option<String>,
    /// Also write a GitHub workflow that runs the file. If the file exists, write only the workflow.
    #[arg(long)]
    ci: bool,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
enum Kind {
    Topic,
    Pipeline,
    Sql,
    Cdc,
    Mirror,
    Queue,
    Test,
}

/// Writes all files or none, and prints the next command.
pub fn init(args: &InitArgs) -> Result<bool> {
    let (kind, file) = args.choice()?;
    let path = Path::new(&file);

    let is_kept = args.ci && path.is_file();
    let (mut files, is_test) = if is_kept {
        (Vec::new(), Outline::of(&Named::new(&file).text()?).has_app())
    } else {
        (kind.files(path), kind == Kind::Test)
    };
    if args.ci {
        files.push(workflow::for_file(path, is_test)?);
    }

    if let Some(taken) = files.iter().find(|it| fresh::is_taken(&it.path)) {
        let advice = if taken.path == path {
            format!("choose another name, as in `trial init {} NAME.toml`", kind.name())
        } else {
            "rename it, or leave out --ci".to_owned()
        };
        bail!("{} is in the way, so nothing was written; {advice}", taken.path.display());
    }
    fresh::create_all(&files).context("nothing was written")?;

    if is_kept {
        say!("kept   {file}");
    }
    for new in &files {
        say!("wrote  {}", new.path.display());
    }
    if args.kind.is_none() && !is_kept {
        say!("kind   a durable topic; `trial init KIND` takes {}", Kind::names());
    }
    if args.ci {
        say!("to do  add Trial's repository as the submodule `trial`, which the workflow expects");
    }
    if is_test && !is_kept {
        say!("to do  set `command`, `in` and `out` in {file}");
    }
    say!("next   {} {} {}", program(), if is_test { "test" } else { "campaign" }, shell_word(&file));
    Ok(true)
}

impl InitArgs {
    /// Returns the kind, and the file as a command can name it.
    fn choice(&self) -> Result<(Kind, String)> {
        let (kind, file) = match (&self.kind, &self.file) {
            (None, _) => (Kind::Topic, None),
            (Some(file), None) if file.contains('.') => {
                // After a typo, the job would test a sound template in place of the user's design.
                ensure!(
                    !self.ci || Path::new(file).is_file(),
                    "{file} does not exist; to write it, name its kind, as in `trial init topic {file} --ci`"
                );
                (Kind::Topic, Some(file))
            }
            (Some(word), file) => {
                let unknown = |_| anyhow!("there is no kind {word:?}; choose one of {}", Kind::names());
                (Kind::from_str(word, true).map_err(unknown)?, file.as_ref())
            }
        };

        let file = match file {
            Some(file) if file.starts_with('-') => format!("./{file}"),
            Some(file) => file.clone(),
            None if kind == Kind::Test => SETTINGS_FILE.to_owned(),
            None => format!("{}.toml", kind.name()),
        };
        ensure!(file.ends_with(".toml"), "{file}: the file's name must end in .toml");
        Ok((kind, file))
    }
}

impl Kind {
    fn name(self) -> String {
        self.to_possible_value().expect("no kind is hidden").get_name().to_owned()
    }

    fn names() -> String {
        Vec::from_iter(Kind::value_variants().iter().map(|kind| kind.name())).join(", ")
    }

    fn template(self) -> &'static str {
        match self {
            Kind::Topic => include_str!("templates/topic.toml"),
            Kind::Pipeline => include_str!("templates/pipeline.toml"),
            Kind::Sql => include_str!("templates/sql.toml"),
            Kind::Cdc => include_str!("templates/cdc.toml"),
            Kind::Mirror => include_str!("templates/mirror.toml"),
            Kind::Queue => include_str!("templates/queue.toml"),
            Kind::Test => include_str!("templates/test.toml"),
        }
    }

    /// Returns the file, and its schema unless the folder has one.
    fn files(self, path: &Path) -> Vec<NewFile> {
        // Tombi reads the first line only if an empty one follows.
        let text = format!("#:schema ./{SCHEMA_FILE}\n\n{}", self.template());
        let mut files = vec![NewFile { path: PathBuf::from(path), text }];
        let beside = path.with_file_name(SCHEMA_FILE);
        if !fresh::is_taken(&beside) {
            files.push(NewFile { path: beside, text: Schema::Scenario.text().to_owned() });
        }
        files
    }
}
