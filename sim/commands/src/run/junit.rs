//! The `--junit` file of `trial run`.

use std::path::PathBuf;

use anyhow::{Context, Result};
use trial_campaign::JunitFile;
use trial_reports::{JunitCase, RunRecord};
use trial_runner::RunSpec;
use trial_scenarios::Scenario;
use trial_scenarios::secret::Mask;

use super::RunArgs;
use crate::out::junit::unwritten;
use crate::results::repeat;

/// Writes each result to the JUnit file, if there is one.
pub struct Suites<'a> {
    args: &'a RunArgs,
    file: Option<JunitFile>,
    under_way: Option<UnderWay>,
}

/// The run in progress.
struct UnderWay {
    scenario_name: String,
    spec: RunSpec,
    /// Hides the secrets in its command.
    mask: Mask,
}

impl Suites<'_> {
    /// Takes any earlier results out of the file.
    pub fn create(args: &RunArgs) -> Result<Suites<'_>> {
        let create =
            |path: &PathBuf| JunitFile::create(path, args.scenario.as_str()).with_context(|| unwritten(path));
        Ok(Suites { args, file: args.junit.as_ref().map(create).transpose()?, under_way: None })
    }

    /// Notes the run that any error from now on belongs to.
    pub fn begin(&mut self, scenario: &Scenario, spec: RunSpec) {
        self.under_way = Some(UnderWay { scenario_name: scenario.name.clone(), spec, mask: scenario.mask() });
    }

    /// The command that repeats the run in progress.
    pub fn repeat(&self) -> Option<String> {
        let UnderWay { spec, mask, .. } = self.under_way.as_ref()?;
        Some(repeat::command(spec, mask, self.args.report.as_deref()))
    }

    /// Writes the result of the run in progress.
    pub fn end(&mut self, record: &RunRecord) -> Result<()> {
        self.add(&JunitCase::ended(format!("seed {}", record.seed), record))
    }

    /// Writes the error of the run in progress.
    pub fn abort(&mut self, error: &str) -> Result<()> {
        self.add(&self.error_case(error))
    }

    /// Ends the file with the error that ends the command.
    pub fn fail(mut self, error: &str) {
        if let Some(file) = self.file.take() {
            file.abort(&self.error_case(error), self.repeat().as_deref());
        }
    }

    /// An error belongs to the run in progress, or else to the input.
    fn error_case(&self, error: &str) -> JunitCase {
        let error = &crate::out::masked(error);
        match &self.under_way {
            Some(UnderWay { scenario_name, spec, .. }) => JunitCase::aborted(
                format!("seed {}", spec.seed),
                scenario_name,
                &spec.variant.to_string(),
                error,
            ),
            None => JunitCase::aborted("input".to_owned(), self.args.scenario.as_str(), "", error),
        }
    }

    /// Writes the results so far, however many there are.
    pub fn flush(&mut self) -> Result<()> {
        self.file.as_mut().map_or(Ok(()), |file| file.flush().with_context(|| unwritten(file.path())))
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
