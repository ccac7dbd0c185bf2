//! `trial run LINK` and `trial run --link`.

use anyhow::{Result, ensure};
use clap::Args;
use trial_reports::RunRecord;
use trial_runner::RunSpec;
use trial_runner::spec::EngineKind;
use trial_share_link::Link;

use super::RunArgs;
use crate::input::{Kind, Named};
use crate::out::{complain, say, try_complaint};

/// The address of `scripts/site/build --serve`.
const BASE_DEFAULT: &str = "http://127.0.0.1:8000/";

/// The flags that ask for a link.
#[derive(Debug, Args)]
pub struct LinkArgs {
    /// Also print a link that opens this run in Trial's web page. With --json, it goes to standard error.
    #[arg(long, conflicts_with = "seeds")]
    link: bool,
    /// The address of that page; implies --link. [default: TRIAL_LINK_BASE, or else port 8000 of 127.0.0.1]
    #[arg(long, value_name = "URL", conflicts_with = "seeds")]
    link_base: Option<String>,
    /// The link that was given in place of a scenario.
    #[arg(skip)]
    pub(super) opened: Option<Box<Link>>,
}

/// A link that only lacks its run's trace hash.
pub struct PendingLink {
    link: Link,
    base: String,
}

/// Replaces a link among the arguments by the scenario and the flags that it stands for. The user's own flags win.
pub fn open(args: &mut RunArgs) -> Result<()> {
    if *args.scenario.kind() != Kind::Link {
        return Ok(());
    }
    // A JUnit file names its suite after the argument, even if that is refused.
    let link: Link = std::mem::replace(&mut args.scenario, Named::new("link")).as_str().parse()?;
    ensure!(
        !args.allow_apps && !args.guest.is_real() && args.options.engine != EngineKind::Tcp,
        "a link never starts a program or reaches a network; remove --allow-apps, --bootstrap, --command-config and \
         --engine tcp"
    );
    if let Some(note) = link.version_note() {
        complain!("note: {note}");
    }

    let mut spec = link.spec()?;
    args.scenario = Named::of_source(&spec.source);

    args.seed = args.seed.or(Some(spec.seed));
    spec.add_options(&args.options).map_err(anyhow::Error::msg)?;
    *args.options.0 = spec;
    args.link.opened = Some(Box::new(link));
    Ok(())
}

impl LinkArgs {
    /// Returns true if a link is to be printed.
    pub fn is_wanted(&self) -> bool {
        self.link || self.link_base.is_some()
    }

    /// Makes the link before the run, so that a refusal costs no time.
    pub fn prepare(&self, spec: &RunSpec) -> Result<Option<PendingLink>> {
        if !self.is_wanted() {
            return Ok(None);
        }
        Ok(Some(PendingLink { base: self.base()?, link: Link::of(spec)? }))
    }

    /// Says if a link gave another run than its author's, although no flag has changed it.
    pub fn note_if_other_run(&self, spec: &RunSpec, record: &RunRecord) {
        let Some(link) = &self.opened else { return };
        let Some(note) = link.trace_note(&record.trace_hash) else { return };

        if link.spec().and_then(|own| Link::of(&own)).ok() == Link::of(spec).ok() {
            complain!("note: {note}");
        }
    }

    fn base(&self) -> Result<String> {
        let variable = std::env::var_os("TRIAL_LINK_BASE").and_then(|value| value.into_string().ok());
        let given = self.link_base.clone().or(variable.filter(|value| !value.is_empty()));
        let base = given.as_deref().unwrap_or(BASE_DEFAULT).trim();

        let rest = ["http://", "https://"].iter().find_map(|scheme| base.strip_prefix(scheme));
        let host = rest.and_then(|rest| rest.split('/').next()).unwrap_or_default();
        ensure!(
            !host.is_empty() && !host.contains('@') && !base.contains(char::is_whitespace),
            "--link-base or TRIAL_LINK_BASE: expected the page's address without a login or spaces, such as \
             https://example.org/trial/"
        );
        Ok(base.to_owned())
    }
}

impl PendingLink {
    /// Prints the link as the summary's last line, or else to standard error.
    pub fn print(self, record: &RunRecord, has_summary: bool) -> Result<()> {
        if let Some(note) = self.link.stand_in_note() {
            complain!("note: {note}");
        }

        let address = self.link.with_trace(&record.trace_hash).address(&self.base)?;
        if has_summary {
            say!("  link          {address}");
        } else {
            try_complaint(&address);
        }
        Ok(())
    }
}
