//! Names this build of Trial.

use std::sync::LazyLock;

use trial_runner::spec::Build;

/// The running build.
pub static BUILD: LazyLock<Build> =
    LazyLock::new(|| Build::new(env!("CARGO_PKG_VERSION"), env!("TRIAL_COMMIT"), true));
