//! The groups of flags that several commands take. Each converts to a part of a [`trial_runner::RunSpec`].

mod causes;
mod changes;
mod monitoring;
mod past_run;
mod proof;
mod search;
mod strict;
mod values;
mod variant;

pub use causes::CauseArgs;
pub use changes::ChangeArgs;
pub use monitoring::{AlertArgs, LabelArgs};
pub use past_run::PastRunArgs;
pub use proof::ProofArgs;
pub use search::{EffortArgs, SearchArgs};
pub use strict::StrictArgs;
pub use values::{Choice, Range, jobs, one_of, range, real_time, seed};
pub use variant::{VariantArgs, group_protocol};
