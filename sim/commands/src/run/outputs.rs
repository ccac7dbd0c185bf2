//! The report, the history and the metrics of one run.

use std::cell::Cell;
use std::path::Path;

use anyhow::Result;
use trial_scenarios::Scenario;

use super::RunArgs;
use crate::out::file::FlagFile;
use crate::results::report::{self, HistoryFile};

/// The places of one run's results.
pub struct Outputs<'a> {
    /// The folder of the report.
    pub folder: Option<&'a Path>,
    pub(super) history: Option<HistoryFile<'a>>,
    pub(super) metrics: Option<FlagFile<'a>>,
    has_begun: Cell<bool>,
}

impl<'a> Outputs<'a> {
    /// Checks the outputs, since one that cannot be written should not cost a whole run. It changes nothing.
    pub fn check(
        args: &'a RunArgs,
        folder: Option<&'a Path>,
        scenario: &Scenario,
        has_recipe: bool,
    ) -> Result<Outputs<'a>> {
        let metrics = args.metrics.as_deref().map(|file| FlagFile::check("--metrics", file)).transpose()?;
        let history = args.history.as_deref().map(HistoryFile::check).transpose()?;
        folder.map(|folder| report::check_run(folder, scenario, has_recipe)).transpose()?;
        Ok(Outputs { folder, history, metrics, has_begun: Cell::new(false) })
    }

    /// Removes the earlier results, unless that has been done. Call it when the engine has accepted the scenario.
    pub fn begin(&self) -> Result<()> {
        if !self.has_begun.get() {
            self.history.iter().map(|it| it.file).chain(self.metrics).try_for_each(FlagFile::empty)?;
            self.folder.map(report::begin).transpose()?;
            self.has_begun.set(true);
        }
        Ok(())
    }
}
