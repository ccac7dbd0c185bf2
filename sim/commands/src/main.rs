//! `trial-core`, which `scripts/trial` builds first. It is never installed or packaged.

use std::process::ExitCode;

use trial_allocator as _;
use trial_commands::{handover, start};

fn main() -> ExitCode {
    handover::enable();
    start::main()
}
