//! A place in the core for a part that stands beside it, such as the services or the socket engines.
//!
//! The core declares a [`Slot`] next to the interface that it needs, and a program fills its slots as it starts. The
//! whole binary fills all of them. The core's own binary fills none, and uses [`when_missing`] to hand a command over to
//! the whole one.
//!
//! Architecture invariant: a slot chooses which code is linked, and never what a run does. So the core may not work
//! around an empty slot: [`Slot::get`] gives the part, or does not return.
//!
//! To add a part beside the core, declare an interface and a `Slot` where the core needs it, and fill it in
//! `sim/cli/parts/src/lib.rs` or `sim/cli/src/commands.rs`. Ask for the part before the run starts.
//!
//! A slot is a static and not an argument, because scenarios are read in many places, also inside `Deserialize`.

use std::sync::OnceLock;

/// Ends a program that lacks the part of this name.
pub type OnMissing = fn(&'static str) -> !;

static ON_MISSING: OnceLock<OnMissing> = OnceLock::new();

/// A part that is passed in from the top, once per process.
pub struct Slot<T> {
    name: &'static str,
    part: OnceLock<T>,
}

impl<T> Slot<T> {
    /// Declares an empty slot. Users read its name in a sentence such as "this needs real brokers".
    pub const fn new(name: &'static str) -> Slot<T> {
        Slot { name, part: OnceLock::new() }
    }

    /// Puts the part in. The first one stays, so that each test of a program can fill the slots that it needs.
    pub fn fill(&self, part: T) {
        self.part.get_or_init(|| part);
    }

    /// Returns the part, or else calls [`missing`].
    pub fn get(&self) -> &T {
        self.part.get().unwrap_or_else(|| missing(self.name))
    }

    /// Returns the part if it is there, for a caller that has a stand-in which calls [`missing`] when it is used.
    pub fn filled(&self) -> Option<&T> {
        self.part.get()
    }
}

/// Says what the program does when it needs a part that it lacks.
pub fn when_missing(action: OnMissing) {
    ON_MISSING.get_or_init(|| action);
}

/// Gives up on work that needs the part of this name.
///
/// # Panics
/// Unless [`when_missing`] was called.
pub fn missing(name: &'static str) -> ! {
    match ON_MISSING.get() {
        Some(action) => action(name),
        None => panic!("this needs {name}, which nobody has passed in; call `trial_parts::install` first"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_part_stays() {
        let slot = Slot::new("a number");
        assert_eq!(slot.filled(), None);

        slot.fill(1);
        slot.fill(2);
        assert_eq!((slot.get(), slot.filled()), (&1, Some(&1)));
    }

    #[test]
    #[should_panic(expected = "this needs a number")]
    fn an_empty_slot_names_its_part() {
        Slot::<u8>::new("a number").get();
    }
}
