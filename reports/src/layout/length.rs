//! The two lengths of a result in the terminal.

/// The amount of a result that a command prints. Reports, JSON and JUnit files always have all of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Length {
    /// About one screen. It folds repeats, but leaves out no warning and no kind of failure.
    Brief,
    /// Everything, as `--details` asks.
    Full,
}
