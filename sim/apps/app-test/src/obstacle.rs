//! The things that keep Trial from judging an application.

use std::fmt;

use trial_reports::ReservationKind;
use trial_reports::app::OutputLine;

use crate::printed::LastLines;

/// Something that keeps Trial from judging. The message names the cause and the fix, and ends with the
/// application's last lines.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{what}{}", LastLines(output))]
pub struct Obstacle {
    pub(crate) what: String,
    pub(crate) output: Vec<OutputLine>,
    /// True if the application has run, but Trial cannot learn its results. Anything else counts as bad input.
    pub(crate) is_inconclusive: bool,
    /// Set if a try in turns has shown something that a pass without the scheduler does not rule out.
    pub(crate) doubt: Option<ReservationKind>,
}

impl Obstacle {
    pub(crate) fn new(what: impl fmt::Display) -> Obstacle {
        Obstacle { what: what.to_string(), output: Vec::new(), is_inconclusive: false, doubt: None }
    }

    pub(crate) fn inconclusive(what: impl fmt::Display) -> Obstacle {
        Obstacle { is_inconclusive: true, ..Obstacle::new(what) }
    }

    pub(crate) fn leaving(self, doubt: ReservationKind) -> Obstacle {
        Obstacle { doubt: Some(doubt), ..self }
    }

    pub(crate) fn with_output(self, output: &[OutputLine]) -> Obstacle {
        Obstacle { output: output.to_vec(), ..self }
    }
}

/// The reason why a try ends early.
#[derive(Debug)]
pub(crate) enum Halt {
    /// The user asked to stop, or the sweep starts again on the real clock.
    Stopped,
    /// The application has stalled for as long as the sweep cares to wait.
    Stalled,
    /// The try cannot go on.
    Blocked(Obstacle),
}

impl Halt {
    pub fn because(what: impl fmt::Display) -> Halt {
        Halt::Blocked(Obstacle::new(what))
    }
}
