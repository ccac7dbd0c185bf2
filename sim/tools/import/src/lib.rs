//! Writes a scenario from a running cluster or from the files that describe one.
//!
//! ```text
//! properties, compose, kubernetes, helm, terraform, live
//!    -> Description: the cluster as its source has it
//!    -> Layout: brokers, controllers, racks, one set of configs
//!    -> topics: those that fit in a run
//!    -> write: the scenario, with a load and a fault
//! ```
//!
//! Architecture invariant: a config's value reaches the output only if Trial acts on that config. Secrets stay
//! out without anyone having to recognize them.

mod compose;
mod description;
mod fields;
mod files;
mod foreign;
mod helm;
mod images;
mod kubernetes;
mod layout;
mod live;
mod options;
mod properties;
mod shell;
mod terraform;
mod tools;
mod topics;
mod write;

use std::path::PathBuf;

use trial_remote::Survey;
use trial_scenarios::Scenario;
use trial_scenarios::server_properties::LeftOut;

use description::Description;
use layout::Layout;

pub use options::{FailingPart, ImportOptions, PARTITIONS_DEFAULT};

/// A scenario that has been checked.
#[derive(Clone, Debug)]
pub struct Imported {
    /// The scenario file. It starts with the notes, as comments.
    pub toml: String,
    /// The cluster in one line.
    pub summary: String,
    /// Everything that was assumed, changed or left out, with reasons.
    pub notes: Vec<String>,
}

/// The reason why there is no scenario.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {what}")]
pub struct ImportError {
    /// The file and line, node, topic or flag at fault.
    pub place: String,
    /// The problem and how to fix it.
    pub what: String,
}

impl ImportError {
    fn new(place: impl ToString, what: impl ToString) -> ImportError {
        ImportError { place: place.to_string(), what: what.to_string() }
    }
}

/// Imports files and folders. `-` stands for standard input.
///
/// # Errors
/// [`ImportError`].
pub fn from_files(paths: &[PathBuf], options: &ImportOptions) -> Result<Imported, ImportError> {
    convert(files::describe(paths, options)?, options)
}

/// Imports a running cluster.
///
/// # Errors
/// [`ImportError`].
pub fn from_survey(survey: Survey, options: &ImportOptions) -> Result<Imported, ImportError> {
    convert(live::describe(survey), options)
}

fn convert(mut cluster: Description, options: &ImportOptions) -> Result<Imported, ImportError> {
    let mut left_out = LeftOut::default();
    let layout = Layout::new(&mut cluster, options, &mut left_out)?;
    topics::fit(&mut cluster, &layout, options, &mut left_out)?;
    let imported = write::scenario(cluster, &layout, options, &left_out)?;
    match Scenario::to_serve("", &imported.toml) {
        Ok(_) => Ok(imported),
        Err(error) => Err(ImportError::new("the cluster cannot run as described", error.what)),
    }
}
