//! The `--junit` file of `trial run`.

use anyhow::{Context, Result};
use trial_campaign::JunitFile;
use trial_reports::{JunitCase, RunRecord};
use trial_scenarios::secret::Mask;
use trial_scenarios::{Scenario, Variant};

use crate::args::Run;
use crate::repeat::command;

/// Writes each result to the JUnit file, if there is one.
pub struct Suites<'a> {
    run: &'a Run,
    file: Option<JunitFile>,
    /// The scenario's name, the variant and the seed of the run in progress.
    under_way: Option<(String, Variant, u64)>,
    /// Hides the secrets in its command.
    mask: Mask,
}

impl Suites<'_> {
    /// Replaces the file with one that has no results.
    pub fn create(run: &Run) -> Result<Suites<'_>> {
        let file = run
            .junit
            .as_ref()
            .map(|path| JunitFile::create(path, &run.scenario).with_context(|| unwritten(path)));
        Ok(Suites { run, file: file.transpose()?, under_way: None, mask: Mask::default() })
    }

    /// Notes the run that any error from now on belongs to.
    pub fn begin(&mut self, scenario: &Scenario, variant: Variant, seed: u64) {
        self.under_way = Some((scenario.name.clone(), variant, seed));
        self.mask = scenario.mask();
    }

    /// The command that repeats the run in progress.
    pub fn repeat(&self) -> Option<String> {
        self.under_way.as_ref().map(|(_, variant, seed)| command(self.run, &self.mask, *variant, *seed))
    }

    /// Writes the result of the run in progress.
    pub fn end(&mut self, record: &RunRecord) -> Result<()> {
        self.add(&JunitCase::ended(format!("seed {}", record.seed), record))
    }

    /// Writes an error: that of the run in progress, or else of the input.
    pub fn abort(&mut self, error: &str) -> Result<()> {
        let error = &crate::out::masked(error);
        self.add(&match &self.under_way {
            Some((name, variant, seed)) => {
                JunitCase::aborted(format!("seed {seed}"), name, &variant.to_string(), error)
            }
            None => JunitCase::aborted("input".to_owned(), &self.run.scenario, "", error),
        })
    }

    /// Marks the file as complete, unless that has been done.
    pub fn finish(&mut self) -> Result<()> {
        self.file.take().map_or(Ok(()), |mut file| file.finish().with_context(|| unwritten(file.path())))
    }

    fn add(&mut self, case: &JunitCase) -> Result<()> {
        let repeat = self.repeat();
        self.under_way = None;
        let Some(file) = &mut self.file else { return Ok(()) };
        file.add(case, repeat.as_deref()).and_then(|()| file.update()).with_context(|| unwritten(file.path()))
    }
}

fn unwritten(path: &std::path::Path) -> String {
    format!("--junit {}: cannot be written", path.display())
}
