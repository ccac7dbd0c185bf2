//! Gives each deciding setting of an observed client the value that it has in production.
//!
//! - The files of a framework are exact, and the tests may have their own. So the files win.
//! - A value that the code or the files state wins if the tests have only replaced it, or if it is less safe and comes from a
//!   variable or a file.
//! - A value that only the tests state, or that production contradicts, is unknown, and a pass is inconclusive.
//! - So is a safe value that the code works out in a way that Trial cannot follow.
//! - Any other value is the one that was seen. So is any value from production's log, unless the files have become less safe.

use std::path::Path;

use trial_import_inputs::files::shown;
use trial_text::folded;

use super::merge::Pairing;
use super::{Library, Owner};
use crate::Place;
use crate::clients::client::{AUTO_COMMIT, Client, InForce, Origin, STORE, Spelling, risk};
use crate::clients::settings::Setting;
use crate::clients::tree::is_code;
use crate::clients::values::{Stated, line_naming};

impl Pairing<'_> {
    pub(super) fn as_seen(&self, name: &str, value: &str) -> InForce {
        let origin = Origin::Seen { log: self.seen.log.clone(), is_given: self.is_given(name) };
        InForce { value: value.to_owned(), origin }
    }

    fn is_given(&self, name: &str) -> bool {
        self.seen.given.as_ref().is_none_or(|given| given.contains(name))
    }

    /// Overrules an exact reading of the files where the client has shown that something else decides.
    pub(super) fn correct(&self, name: &str, client: &mut Client) {
        let seen = self.seen;
        let Some(value) = seen.settings.get(name).filter(|it| client.effective(name) != Some(it)) else {
            return;
        };
        let origin = client.config.get(name).map(|it| &it.origin);
        let is_less_safe = risk(name, value) > client.effective(name).and_then(|own| risk(name, own));

        let overrules = if seen.log.is_some() {
            is_less_safe || !matches!(origin, Some(Origin::Set(_)))
        } else if seen.also_in_tests.contains(name) || seen.owner == Owner::Unknown {
            false
        } else if seen.from_spring_boot && client.spelling == Spelling::SpringBoot && self.is_given(name) {
            // Something has changed Spring Boot's map, such as a starter of the company's.
            is_less_safe || name != AUTO_COMMIT
        } else {
            is_less_safe && matches!(origin, None | Some(Origin::Default(_)))
        };
        if overrules {
            client.config.insert(name.to_owned(), self.as_seen(name, value));
            client.is_partial = true;
        }
    }

    /// Gives a setting of a client that code builds its value in production, or says why that is unknown.
    pub(super) fn settle(
        &self,
        name: &str,
        suggested: Option<&Client>,
        client: &mut Client,
    ) -> Result<(), String> {
        let seen = self.seen;
        let is_of_boot = client.spelling == Spelling::SpringBoot && !self.is_given(name);
        let is_of_files = client
            .config
            .get(name)
            .is_some_and(|it| matches!(it.origin, Origin::Set(_) | Origin::Unknown(_)));
        let in_code =
            suggested.iter().flat_map(|it| &it.stated).filter(|(own, _)| own == name).map(|(_, it)| it);
        let (variables, mut stated): (Vec<&InForce>, Vec<&InForce>) =
            in_code.partition(|it| matches!(it.origin, Origin::Unknown(_)));
        let is_on_stack = |it: &&InForce| matches!(&it.origin, Origin::Set(own) if self.built_at.iter().any(|place| place.file == own.place.file));
        if stated.iter().any(is_on_stack) {
            let is_of_file =
                |it: &InForce| matches!(&it.origin, Origin::Set(own) if !is_code(Path::new(&own.place.file)));
            stated.retain(|it| is_on_stack(it) || is_of_file(it));
        }

        if let Some(variable) = variables.first().filter(|_| seen.log.is_none() && stated.is_empty()) {
            client.config.insert(name.to_owned(), InForce::clone(variable));
            return Ok(());
        }
        if is_of_boot && (is_of_files || !seen.settings.contains_key(name)) && stated.is_empty() {
            return Ok(());
        }
        let knows_defaults = seen.given.is_some() && (seen.library.is_librdkafka() || is_of_boot);
        let default = client.effective(name).filter(|_| knows_defaults).map(str::to_owned);
        let Some(value) = seen.settings.get(name).cloned().or(default) else {
            // Only librdkafka's offsets depend on a setting that no request shows. The other libraries leave that to the code.
            let is_needed = match name {
                STORE => {
                    client.library == Library::Librdkafka
                        && seen.settings.get(AUTO_COMMIT).is_none_or(|it| it == "true")
                }
                _ => name != AUTO_COMMIT && client.is_judged(),
            };
            let hint =
                if client.library == Library::Librdkafka { " (a log with debug=conf does)" } else { "" };
            return if is_needed {
                Err(seen.log.as_ref().map_or(format!("its requests did not show that{hint}"), |log| {
                    format!("the dump at {log} is incomplete")
                }))
            } else {
                Ok(())
            };
        };

        let in_force = self.in_production(name, &value, stated)?;
        if seen.settings.contains_key(name) || !matches!(in_force.origin, Origin::Seen { .. }) {
            client.config.insert(name.to_owned(), in_force);
        }
        Ok(())
    }

    /// Finds a line that names a setting which this client may have been given, if none of the `same_lines` can be the source of its value.
    /// Without such a line, a framework gave it.
    fn unfollowed_line(&self, name: &str, same_lines: &[&Stated]) -> Option<Place> {
        if !self.is_given(name) {
            return None;
        }

        // A file that builds only other clients says nothing about this one.
        let evidence = self.evidence;
        let builders =
            evidence.observed.iter().filter_map(|it| evidence.pairing(it).built_at.into_iter().next());
        let mut of_others = Vec::from_iter(builders.map(|place| place.file));
        of_others.retain(|file| self.built_at.iter().all(|own| own.file != *file));

        if same_lines.iter().any(|line| !of_others.contains(&line.place.file)) {
            return None;
        }
        line_naming(name, evidence.tree.texts.iter().filter(|(path, _)| !of_others.contains(&shown(path))))
    }

    /// Weighs the `value` that was seen against those that the client's own code has `stated`, and against all other lines.
    fn in_production(&self, name: &str, value: &str, mut stated: Vec<&InForce>) -> Result<InForce, String> {
        let seen = self.seen;
        let is_given = self.is_given(name);
        let same = stated.iter().find(|it| is_given && it.value == value).copied();

        let lines = self.evidence.stated.iter().filter(|it| it.name == name);
        let (of_tests, lines): (Vec<&Stated>, Vec<&Stated>) = lines.partition(|it| it.is_for_tests);
        let (same_lines, others): (Vec<&Stated>, Vec<&Stated>) =
            lines.into_iter().partition(|it| it.value == Some(value));
        let is_of_tests = is_given
            && (seen.also_in_tests.contains(name) || of_tests.iter().any(|it| it.value == Some(value)));
        let is_risky = risk(name, value).is_some();

        // A value that another client has is not this one's.
        let is_explained = |other: &str| {
            self.evidence.observed.iter().any(|it| it.settings.get(name).is_some_and(|own| own == other))
        };
        stated.retain(|it| it.value != value && !is_explained(&it.value));
        let worst = stated.into_iter().max_by_key(|it| risk(name, &it.value));
        if let Some(worst @ InForce { origin: Origin::Set(own), .. }) = worst {
            let is_worse = risk(name, &worst.value) > risk(name, value);
            // A literal may be overwritten or ignored, or lie on a branch that only production takes.
            let is_literal = is_code(Path::new(&own.place.file))
                && folded(&own.key).contains(&folded(name))
                && !own.key.contains(' ');
            if (is_of_tests && same.is_none()) || (is_worse && !is_literal) {
                return Ok(worst.clone());
            }
            let is_overwritten =
                same.is_some() || seen.log.is_some() || (is_risky && is_given && !same_lines.is_empty());
            if is_worse || !is_overwritten {
                return Err(format!("it ran with {value}, but {} has {}", own.place, worst.value));
            }
        }
        if let Some(same) = same {
            return Ok(same.clone());
        }

        let contrary = others.iter().find(|it| it.value.is_some_and(|own| !is_explained(own)));
        match (&same_lines[..], contrary) {
            _ if seen.log.is_some() => Ok(self.as_seen(name, value)),
            _ if seen.owner == Owner::Unknown && is_risky => {
                Err(format!("the one with {value} may be a test's own"))
            }
            ([], _) if is_of_tests => {
                Err(format!("only the tests have {value}, and no line of production sets it"))
            }
            ([], Some(line)) if is_risky && seen.called_by_test => Err(format!(
                "a test ran it with {value}, but production may give it the value of {}",
                line.place
            )),
            _ if !is_risky && let Some(line) = self.unfollowed_line(name, &same_lines) => Err(format!(
                "it ran with {value}, but Trial cannot follow the value that {line} gives it in production"
            )),
            ([only], _) if seen.given.is_some() && is_given => {
                let setting =
                    Setting { key: only.key.clone(), value: value.to_owned(), place: only.place.clone() };
                Ok(InForce { value: value.to_owned(), origin: Origin::Set(setting) })
            }
            _ => Ok(self.as_seen(name, value)),
        }
    }
}
