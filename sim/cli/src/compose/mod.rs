//! `trial compose`: prints an override file that puts Trial's image in place of a project's Kafka.

mod mounts;
pub mod relay;
mod text;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use clap::Args;
use clap::error::ContextKind;
use trial_commands::args::Arguments;
use trial_commands::input::Named;
use trial_commands::out::{complain, say};
use trial_import::{ContainerOptions, Replacement, ServeOptions};
use trial_reports::words::shell_word;

use self::mounts::Mounts;
use self::text::Override;
use crate::importer;
use crate::project::ProjectArgs;

const USUAL_NAME: &str = "compose.trial.yaml";

/// `trial compose`.
#[derive(Debug, Args)]
#[command(mut_args = |flag| flag.requires(clap::builder::Resettable::Reset), after_help = "\
Examples:
  trial compose > compose.trial.yaml
  docker compose -f compose.yaml -f compose.trial.yaml up
  trial compose stack.yml -- --kafka 4.4 > compose.trial.yaml

The services keep their names, networks and ports, so the project's other containers need no change.
To serve clients on this machine without Docker, use `trial serve compose.yaml`.")]
pub struct ComposeArgs {
    /// A Compose file, or the folder in which you run `docker compose`.
    #[arg(default_value = ".", value_name = "PROJECT")]
    path: String,
    /// The image with this version of trial. A released binary knows its own.
    #[arg(long, value_name = "IMAGE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    image: Option<String>,
    /// Keep the real schema registry and REST proxy.
    #[arg(long)]
    brokers_only: bool,
    #[command(flatten)]
    project: ProjectArgs,
    /// More flags for `trial serve` in the container.
    #[arg(last = true, value_name = "FLAGS")]
    flags: Vec<String>,
}

/// Prints the override, and its notes to standard error.
pub fn compose(args: &ComposeArgs) -> Result<bool> {
    let plan = plan(args)?;
    let mounts = Mounts::of(&plan)?;
    let command = command(args, &plan, &mounts)?;

    let image = args.image.as_deref().or(option_env!("TRIAL_IMAGE")).filter(|image| !image.is_empty());
    if image.is_none() {
        complain!(
            "note: this build has no published image; name one with --image, or run this in Trial's source: \
             docker build -f sim/plugins/container/Containerfile -t trial ."
        );
    }
    if let Some(path) = &mounts.private {
        complain!(
            "note: {} runs as root, since not every user may read {}",
            plan.services[0].name,
            path.display()
        );
    }

    complain!("Save the output as {USUAL_NAME}, and {}", next_step(args, &plan)?);
    say!("{}", Override { plan: &plan, mounts: &mounts, command, image }.text());
    Ok(true)
}

fn plan(args: &ComposeArgs) -> Result<Replacement> {
    let containers = Some(ContainerOptions { brokers_only: args.brokers_only, signature: None });
    let mut options = args.project.options(Some(ServeOptions { containers, ..ServeOptions::default() }));
    options.no_load = true;

    // Then a path is absolute only if the project writes it so, and the override fits every checkout.
    let path = mounts::relative(Path::new(&args.path), Path::new("."))?;
    path.metadata().with_context(|| format!("{}: cannot be read", args.path))?;
    let plan = importer::in_place_of_scenario(&Named::new(&path.to_string_lossy()), options)?
        .and_then(|it| it.replacement);
    plan.with_context(|| format!("{}: expected a Compose file with a Kafka broker, or its folder", args.path))
}

/// Says how to start the project with the override.
fn next_step(args: &ComposeArgs, plan: &Replacement) -> Result<String> {
    // With -f, Compose would no longer read the `.env` of the working folder.
    let named = Path::new(&args.path);
    if named.is_dir() && mounts::relative(&plan.compose_files[0], named)?.parent() != Some(Path::new(".")) {
        return Ok("add it to the end of COMPOSE_FILE.".to_owned());
    }

    let word = |path: &PathBuf| shell_word(&path.strip_prefix(".").unwrap_or(path).to_string_lossy());
    let mut flags =
        String::from_iter(args.project.env_file.iter().map(|path| format!(" --env-file {}", word(path))));
    flags.extend(plan.profiles.iter().map(|name| format!(" --profile {}", shell_word(name))));
    flags.extend(plan.compose_files.iter().map(|path| format!(" -f {}", word(path))));
    Ok(format!("run: docker compose{flags} -f {USUAL_NAME} up"))
}

/// Returns the arguments of `trial` in the cluster's container.
fn command(args: &ComposeArgs, plan: &Replacement, mounts: &Mounts) -> Result<Vec<String>> {
    let mut words = vec![
        "serve".to_owned(),
        mounts.folder.display().to_string(),
        format!("--in-place-of={}", plan.signature()),
        format!("--control=127.0.0.1:{}", plan.control_port),
    ];
    words.extend(args.brokers_only.then(|| "--brokers-only".to_owned()));
    words.extend(args.project.cluster.iter().map(|name| format!("--cluster={name}")));
    words.extend(args.flags.iter().cloned());

    Arguments::from_words(&words).map_err(|mut error| {
        // Clap would advise a `--`, which the user has typed already, and show the flags that were added here.
        error.remove(ContextKind::Suggested);
        error.remove(ContextKind::Usage);
        anyhow!("the flags after -- go to `trial serve`, which refuses them; `trial serve --help` lists its flags\n{error}")
    })?;
    Ok(words)
}
