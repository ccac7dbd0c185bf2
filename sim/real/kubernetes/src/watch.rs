//! Decides from logs and pods whether a Job is done, still working, or stuck. Time is an argument.

#[cfg(test)]
mod tests;

use std::mem::{Discriminant, discriminant};
use std::time::Duration;

use crate::log::{Event, Line};
use crate::{Coupling, KubernetesError, Obstacle};

/// Receives the news of a Job.
pub trait JobListener {
    /// Takes a part's results. A part that starts over sends them again.
    ///
    /// # Errors
    /// The reason why they cannot be used.
    fn data(&mut self, data: String) -> Result<(), String>;
    /// Returns true if no result of a part, counted from 1, is missing.
    fn has_all_of(&self, _part: u32) -> bool {
        false
    }
    /// Shows how many parts are at work, and the latest words of the first.
    fn progress(&mut self, parts: &str, of_first: &str);
    /// Prints a line for the user.
    fn tell(&mut self, line: &str);
    /// Returns true if the Job should stop.
    fn is_interrupted(&self) -> bool;
}

/// The progress of all parts. Times count from the Job's creation.
pub(crate) struct Watch {
    coupling: Coupling,
    timeout: Duration,
    parts: Vec<Part>,
    /// The latest words of the first part.
    pub of_first: String,
    /// The kinds of obstacles that the user has been told of.
    told: Vec<Discriminant<Obstacle>>,
}

#[derive(Clone, Default)]
struct Part {
    /// The time of its last line, or of another reason to wait anew.
    waits_since: Duration,
    /// The time since which its obstacle has had a [`Obstacle::patience`].
    lasting_since: Option<Duration>,
    has_reported: bool,
    has_ended: bool,
}

impl Watch {
    pub fn new(parts: u32, coupling: Coupling, timeout: Duration) -> Watch {
        let parts = vec![Part::default(); parts as usize];
        Watch { coupling, timeout, parts, of_first: String::new(), told: Vec::new() }
    }

    /// Lists the indexes of the parts that have not ended.
    pub fn unfinished(&self) -> Vec<usize> {
        (0..self.parts.len()).filter(|index| !self.parts[*index].has_ended).collect()
    }

    pub fn is_done(&self) -> bool {
        self.unfinished().is_empty() || (self.coupling == Coupling::Led && self.parts[0].has_ended)
    }

    /// Gives all parts their whole time again.
    pub fn wait_anew(&mut self, now: Duration) {
        for part in &mut self.parts {
            part.waits_since = now;
        }
    }

    /// Notes the end of a part, counted from 1, without its log. Returns true if that is news.
    pub fn end(&mut self, part: u32) -> bool {
        let part = self.parts.get_mut((part as usize).wrapping_sub(1));
        part.is_some_and(|part| !std::mem::replace(&mut part.has_ended, true))
    }

    /// Takes a new line of a log.
    pub fn take(
        &mut self,
        line: Line,
        now: Duration,
        listener: &mut dyn JobListener,
    ) -> Result<(), KubernetesError> {
        let Some(part) = self.parts.get_mut((line.part as usize).wrapping_sub(1)) else { return Ok(()) };
        part.waits_since = now;
        if std::mem::replace(&mut part.has_reported, true) && line.number == 1 {
            listener.tell(&format!("note: part {} starts over in a new pod", line.part));
        }

        match line.event {
            Event::Progress(words) if line.part == 1 => self.of_first = words,
            Event::Progress(_) => {}
            Event::Data(data) => listener.data(data).map_err(KubernetesError::Refused)?,
            Event::Failed(why) => return Err(KubernetesError::Part(line.part, why)),
            Event::Ended => {
                part.has_ended = true;
                // Its room is free for a part that waits.
                self.wait_anew(now);
            }
        }
        Ok(())
    }

    /// Fails if the Job is stuck. `obstacles` has the cause that each unfinished part would have if it were late.
    pub fn judge(
        &mut self,
        obstacles: &[(usize, Obstacle)],
        now: Duration,
        listener: &mut dyn JobListener,
    ) -> Result<(), KubernetesError> {
        let is_led = self.coupling == Coupling::Led;
        let has_any_reported = self.parts.iter().any(|part| part.has_reported);
        let mut stuck = Vec::new();
        let mut late = Vec::new();
        for (index, obstacle) in obstacles {
            let part = &mut self.parts[*index];
            part.lasting_since = part.lasting_since.or(Some(now)).filter(|_| obstacle.patience().is_some());
            let has_lasted = part
                .lasting_since
                .zip(obstacle.patience())
                .is_some_and(|(since, patience)| now >= since + patience);

            // A quota that admits some independent parts admits the others later.
            let has_worked = if is_led { part.has_reported } else { has_any_reported };
            let is_stuck = now >= part.waits_since + self.timeout || (has_lasted && !has_worked);
            stuck.extend(is_stuck.then_some((*index as u32 + 1, obstacle)));
            late.extend((is_stuck || has_lasted).then_some((index + 1, obstacle)));
        }

        if let Some((part, obstacle)) = stuck.first().filter(|_| is_led || stuck.len() == obstacles.len()) {
            return Err(KubernetesError::Blocked(*part, (*obstacle).clone()));
        }
        for (part, obstacle) in late.into_iter().filter(|_| has_any_reported) {
            if !self.told.contains(&discriminant(obstacle)) {
                self.told.push(discriminant(obstacle));
                listener.tell(&format!("note: while the others go on, part {part} {obstacle}"));
            }
        }
        Ok(())
    }
}
