//! Tests the core's binary by itself. `sim/cli/tests` has the tests of the commands, and of the hand-over.

mod core_alone;
mod modules;
