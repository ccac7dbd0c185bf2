//! The notes of an import, each with what it means for a verdict.

use trial_import_inputs::walk::Skipped;
use trial_run_record::{Reservation, ReservationKind};

/// The bearing of something that an import left out or made up. All but the first make a pass inconclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Gap {
    /// It cannot turn a failure into a pass, or the verdict learns of it through the scenario's `unsupported`.
    Harmless,
    /// A file that Trial did not read may describe a client, a topic or the cluster.
    Files,
    /// A producer or consumer has no workload.
    Client,
    /// A setting that can decide the guarantee has a value of Trial's choice.
    Setting,
}

impl Gap {
    /// Returns this gap if it `can_decide` the guarantee, and else a harmless one.
    pub fn only_if(self, can_decide: bool) -> Gap {
        if can_decide { self } else { Gap::Harmless }
    }

    fn kind(self) -> Option<ReservationKind> {
        match self {
            Gap::Harmless => None,
            Gap::Files => Some(ReservationKind::FilesSkipped),
            Gap::Client => Some(ReservationKind::ClientSkipped),
            Gap::Setting => Some(ReservationKind::SettingGuessed),
        }
    }
}

/// A list that takes no note without its [`Gap`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Notes {
    lines: Vec<String>,
    unknown: Vec<Reservation>,
}

impl Notes {
    pub fn add(&mut self, gap: Gap, note: String) {
        let note = note.replace(char::is_control, " ");
        if let Some(kind) = gap.kind()
            && self.unknown.iter().all(|known| known.what != note)
        {
            self.unknown.push(kind.because(note.clone()));
        }
        self.lines.push(note);
    }

    /// Notes a file or folder that could not be read. Several readers may meet it.
    pub fn skip(&mut self, skipped: &Skipped) {
        let note = skipped.to_string().replace(char::is_control, " ");
        if self.unknown.iter().all(|known| known.what != note) {
            self.add(Gap::Files, note);
        }
    }

    /// Returns the list to which notes are added that cannot change a verdict.
    pub fn harmless(&mut self) -> &mut Vec<String> {
        &mut self.lines
    }

    pub fn append(&mut self, mut later: Notes) {
        later.unknown.retain(|new| !self.unknown.contains(new));
        self.lines.append(&mut later.lines);
        self.unknown.append(&mut later.unknown);
    }

    /// Starts each note with the name of its subject.
    pub fn about(mut self, subject: &str) -> Notes {
        let opening = format!("{}: ", subject.replace(char::is_control, " "));
        for note in self.lines.iter_mut().chain(self.unknown.iter_mut().map(|it| &mut it.what)) {
            note.insert_str(0, &opening);
        }
        self
    }

    pub fn lines(&self) -> &[String] {
        &self.lines
    }

    /// Lists the other notes, for an answer that is no verdict on a design.
    pub fn harmless_lines(&self) -> impl Iterator<Item = &String> {
        self.lines.iter().filter(|line| self.unknown.iter().all(|it| it.what != **line))
    }

    /// Lists the notes that make a pass inconclusive.
    pub fn unknown(&self) -> &[Reservation] {
        &self.unknown
    }
}
