//! Puts the clients that were seen to run in place of those that the files and the code only suggest.
//!
//! Each observed client is paired with the one that is built at its place, or has its topics. `weigh` then
//! gives it production's values.

use std::path::Path;

use trial_client::properties::ClientKind;
use trial_import_inputs::files::shown;

use super::{FILE_NAME, Library, Observed, Owner, Role};
use crate::Place;
use crate::clients::client::{Client, Offsets, Origin, STORE, Spelling, is_safety, is_valid, safety_names};
use crate::clients::tree::{Module, Tree};
use crate::clients::values::Stated;
use crate::clients::{Clients, role};
use crate::notes::Gap;

/// The repository, as far as a merge needs it.
pub(in crate::clients) struct Evidence<'a> {
    pub tree: &'a Tree,
    /// The folder at which the paths of a description start.
    pub root: &'a Path,
    /// The lines of production that give a deciding setting a value.
    pub stated: &'a [Stated],
    pub observed: &'a [Observed],
}

/// One observed client, with all that is known beside it.
pub(super) struct Pairing<'a> {
    pub evidence: &'a Evidence<'a>,
    pub seen: &'a Observed,
    pub built_at: Vec<Place>,
    pub module: Option<&'a Module>,
}

/// A client that has taken an observation.
struct Merged {
    /// The index of the client that it replaces.
    partner: Option<usize>,
    client: Client,
    /// The phrases for the values that stay unknown. Each can follow "assumed".
    doubts: Vec<String>,
}

impl Evidence<'_> {
    fn place(&self, inner: &str, line: usize) -> Place {
        Place::new(&shown(&self.root.join(inner)), line)
    }

    pub(super) fn pairing<'a>(&'a self, seen: &'a Observed) -> Pairing<'a> {
        let built_at = Vec::from_iter(seen.built_at.iter().map(|it| self.place(&it.file, it.line)));
        let inner =
            seen.listener.as_ref().or(seen.built_at.first().map(|it| &it.file)).or(seen.folder.as_ref());
        let around = |path: &String| {
            let path = self.root.join(path);
            self.tree
                .modules
                .iter()
                .filter(|it| path.starts_with(&it.folder))
                .max_by_key(|it| it.folder.as_os_str().len())
        };
        Pairing { evidence: self, seen, built_at, module: inner.and_then(around) }
    }
}

impl Clients {
    /// Replaces the clients that were observed, and notes those that were not.
    pub(in crate::clients) fn take_observed(&mut self, evidence: &Evidence<'_>) {
        let mut all: Vec<Merged> = Vec::new();
        let mut has_changed = false;
        for seen in evidence.observed {
            let pairing = evidence.pairing(seen);
            let partners = pairing.partners(&self.all, &all);
            // An exact reading cannot go stale, unless the observation has overruled it.
            let is_exact = |index: &usize| {
                self.all[*index].unseen_at.is_none()
                    && pairing.merged(Some(*index), self).client.config == self.all[*index].config
            };
            let needs_digest = seen.log.is_none() && (partners.is_empty() || !partners.iter().all(is_exact));
            if needs_digest && seen.digest != evidence.digest(seen, self) {
                has_changed = true;
            } else if !partners.is_empty() {
                all.extend(partners.into_iter().map(|index| pairing.merged(Some(index), self)));
            } else if pairing.stands_alone(self) {
                all.push(pairing.merged(None, self));
            }
        }

        // A test that passes its own values says nothing against another that has seen production's.
        let settled = Vec::from_iter(
            all.iter().filter(|it| it.doubts.is_empty()).map(|it| (it.partner, it.client.risks())),
        );
        let is_covered = |it: &Merged| {
            settled.iter().any(|(partner, risks)| {
                partner.is_some()
                    && *partner == it.partner
                    && it.client.risks().iter().all(|own| risks.contains(own))
            })
        };
        all.retain(|it| it.doubts.is_empty() || !is_covered(it));
        self.note_unobserved(&all, evidence, has_changed);
        self.replace_with(all, evidence);
    }

    fn note_unobserved(&mut self, all: &[Merged], evidence: &Evidence<'_>, has_changed: bool) {
        if has_changed {
            let note = format!(
                "the code or the settings of a client have changed since {FILE_NAME} was written; run `{}` again",
                self.command
            );
            return self.notes.add(Gap::Setting, note);
        }

        let has_tests = evidence.observed.iter().any(|it| it.log.is_none()) || evidence.observed.is_empty();
        let (lacking, remedy) = if has_tests {
            ("the tests never used", "observe a test that does")
        } else {
            ("the log does not show", "add the log of its start")
        };
        for (index, client) in self.all.iter().enumerate() {
            if all.iter().all(|it| it.partner != Some(index)) {
                self.notes.add(
                    Gap::Client,
                    format!("{lacking} the {} of {}; {remedy}", role(client.kind), client.place()),
                );
            }
        }
    }

    fn replace_with(&mut self, all: Vec<Merged>, evidence: &Evidence<'_>) {
        for (index, client) in std::mem::take(&mut self.all).into_iter().enumerate() {
            // One that was not observed has its note already.
            if all.iter().all(|it| it.partner != Some(index)) {
                self.all.push(Client { unseen_at: None, ..client });
            }
        }

        let alone = Vec::from_iter(all.iter().filter(|it| it.partner.is_none()).map(|it| &it.client));
        self.signs.retain(|(owner, sign)| {
            let has = |kind: Option<&ClientKind>| {
                all.iter()
                    .any(|it| it.client.owner == *owner && kind.is_none_or(|kind| it.client.kind == *kind))
            };
            let is_seen =
                if sign.kinds.is_empty() { has(None) } else { alone.iter().any(|it| it.owner == *owner) };
            !(is_seen && sign.kinds.iter().all(|kind| has(Some(kind))))
        });

        for Merged { client, doubts, .. } in all {
            doubts.into_iter().for_each(|doubt| self.assume(Gap::Setting, doubt));
            let taken = client.config.values().filter_map(|it| {
                if let Origin::Set(setting) = &it.origin { Some(&setting.place) } else { None }
            });
            self.understood.extend(taken.cloned());
            // A line with this very value is explained, even if Trial cannot say that it is the one which counts.
            let explained =
                evidence.stated.iter().filter(|it| it.value.is_some() && client.value(it.name) == it.value);
            self.understood.extend(explained.map(|it| it.place.clone()));

            if !self.all.iter().any(|known| known.is_like(&client)) {
                self.has_application = true;
                self.add(client);
            }
        }
    }
}

impl Pairing<'_> {
    /// Finds the clients of the files that this one is. `merged` has those that are taken.
    fn partners(&self, clients: &[Client], merged: &[Merged]) -> Vec<usize> {
        let seen = self.seen;
        let among = |is_meant: &dyn Fn(&Client) -> bool| {
            Vec::from_iter(
                (0..clients.len())
                    .filter(|at| clients[*at].kind == seen.kind.kind() && is_meant(&clients[*at])),
            )
        };
        let shares_topic = |it: &Client| it.topics.iter().any(|topic| seen.topics.contains(topic));
        let is_in_module = |it: &Client| self.module.is_none_or(|module| module.name == it.owner);
        let nearest = self.built_at.iter().find_map(|own| {
            let places =
                clients.iter().filter(|it| it.kind == seen.kind.kind()).filter_map(|it| it.built_at.as_ref());
            places.filter(|it| it.file == own.file).min_by_key(|it| it.line.abs_diff(own.line))
        });

        let mut candidates = Vec::new();
        if let Some(listener) = &seen.listener {
            let file = self.evidence.place(listener, 1).file;
            candidates = among(&|it| it.listens_at.as_ref().is_some_and(|own| own.file == file));
        }
        if candidates.is_empty() && nearest.is_some() {
            candidates = among(&|it| it.built_at.as_ref() == nearest);
        } else if candidates.is_empty() && (seen.given.is_none() || seen.log.is_some()) {
            // Tests may choose their own topics, but production's log has the real ones.
            let may_fit = |it: &Client| {
                seen.log.is_none() || seen.topics.is_empty() || it.topics.is_empty() || shares_topic(it)
            };
            candidates = among(&|it| it.library.may_be(seen.library) && may_fit(it));
        } else if candidates.is_empty() && (self.built_at.is_empty() || seen.from_spring_boot) {
            candidates = among(&|it| it.built_at.is_none() && is_in_module(it));
        } else if candidates.is_empty() {
            // Old releases of Spring do not show a consumer's listener.
            candidates = among(&|it| it.listens_at.is_some() && is_in_module(it) && shares_topic(it));
        }

        let narrowed = |is_meant: &dyn Fn(&Client) -> bool| {
            Some(Vec::from_iter(candidates.iter().copied().filter(|at| is_meant(&clients[*at]))))
                .filter(|it| !it.is_empty())
        };
        let shares_group = |it: &Client| it.group.is_some() && it.group == seen.group;
        let mut fitting = narrowed(&|it| shares_topic(it) && shares_group(it))
            .or_else(|| narrowed(&shares_topic))
            .or_else(|| narrowed(&shares_group))
            .unwrap_or(candidates.clone());

        // One factory serves all producers of a framework. Any other client shows only itself.
        let is_shared = |at: &usize| {
            clients[*at].kind == ClientKind::Producer && clients[*at].spelling == Spelling::SpringBoot
        };
        if nearest.is_some() && seen.listener.is_none() {
            return fitting;
        }
        if fitting.iter().all(is_shared) && self.module.is_some() {
            return candidates.into_iter().filter(is_shared).collect();
        }
        // One client that is tested twice must not stand for another that never ran.
        let is_blind = seen.given.is_none() && seen.log.is_none();
        let first_free = fitting.iter().position(|at| merged.iter().all(|it| it.partner != Some(*at)));
        fitting.rotate_left(first_free.filter(|_| !is_blind).unwrap_or(0));
        fitting.truncate(1);
        fitting
    }

    /// Returns true if it counts although no file or code suggests it.
    fn stands_alone(&self, clients: &Clients) -> bool {
        let has_sign = clients.signs.iter().any(|(owner, _)| self.module.is_none_or(|it| it.name == *owner));
        // Java's frameworks build a producer only to use it, and the requests of an original broker's clients are not seen.
        let is_lazy = self.seen.library == Library::Java
            && (self.seen.kind == Role::Producer || self.seen.group.is_some());
        let has_worked = !self.seen.topics.is_empty() || self.seen.log.is_some() || is_lazy;
        has_worked && (self.seen.owner == Owner::Application || has_sign)
    }

    fn merged(&self, partner: Option<usize>, clients: &Clients) -> Merged {
        let seen = self.seen;
        let suggested = partner.map(|index| &clients.all[index]);
        let is_exact = suggested.is_some_and(|it| it.unseen_at.is_none());
        let mut client = match suggested {
            Some(exact) if is_exact => exact.clone(),
            _ => self.start(suggested, clients),
        };
        if client.topics.is_empty() {
            client.topics = seen.topics.iter().cloned().collect();
        }
        client.group = client.group.or(seen.group.clone());
        if !is_exact || client.kind == ClientKind::Consumer || seen.log.is_some() {
            client.is_transactional |= seen.transactional;
        }

        let mut merged = Merged { partner, client, doubts: Vec::new() };
        for (name, value) in seen.settings.iter().filter(|(name, _)| !is_safety(name)) {
            let is_set = merged.client.config.get(name).is_some_and(|it| matches!(it.origin, Origin::Set(_)));
            if let Some((name, value)) = merged.client.translated(name, value)
                && is_valid(&name, &value)
                && (!is_set && !is_exact || seen.log.is_some())
            {
                merged.client.config.insert(name.clone(), self.as_seen(&name, &value));
                merged.client.is_partial = true;
            }
        }
        for name in safety_names(merged.client.kind) {
            if is_exact {
                self.correct(name, &mut merged.client);
            } else if let Err(why) = self.settle(name, suggested, &mut merged.client) {
                merged.client.make_unseen(name);
                let value = merged.client.value(name).unwrap_or_default();
                merged.doubts.push(format!(
                    "{name}={value} for the {} of {}, since {why}",
                    role(merged.client.kind),
                    merged.client.home
                ));
            }
        }

        let is_cut_off = |name| name != STORE && !seen.settings.contains_key(name);
        if let Some(log) = seen
            .log
            .as_ref()
            .filter(|_| is_exact && seen.given.is_none() && safety_names(merged.client.kind).any(is_cut_off))
        {
            merged
                .doubts
                .push(format!("the files' settings for the client of {log}, since that dump is incomplete"));
        }
        if merged.client.library == Library::Aiokafka {
            merged.client.commit_ahead();
        }
        if seen.owner == Owner::Unknown && !is_exact {
            merged.doubts.push(format!(
                "that a {} of the tests' run is the application's, though the tests build one too (in {FILE_NAME}, delete \
                 their clients, and give the others owner = \"application\")",
                role(merged.client.kind)
            ));
        }
        merged
    }

    /// Starts a client whose settings only the observation shows.
    fn start(&self, suggested: Option<&Client>, clients: &Clients) -> Client {
        let seen = self.seen;
        let kind = seen.kind.kind();
        let sign = clients.signs.iter().find(|(owner, _)| self.module.is_none_or(|it| it.name == *owner));
        let owner =
            suggested.map(|it| &it.owner).or(self.module.map(|it| &it.name)).or(sign.map(|(owner, _)| owner));
        let owner = owner.map_or("the application", String::as_str);

        let of_boot =
            clients.of_boot.iter().find(|it| seen.from_spring_boot && it.owner == owner && it.kind == kind);
        let mut client = of_boot.cloned().unwrap_or_else(|| {
            let places = [
                self.built_at.first(),
                suggested.map(|it| &it.home),
                sign.map(|(_, it)| &it.place),
                seen.log.as_ref(),
            ];
            let home =
                places.into_iter().flatten().next().cloned().unwrap_or(self.evidence.place(FILE_NAME, 1));
            let spelling = suggested.map(|it| &it.spelling).filter(|it| **it == Spelling::DotNet);
            let mut client = Client::new(owner, kind, home, spelling.cloned().unwrap_or(Spelling::Code));
            let library = suggested.map(|it| it.library).filter(|_| seen.library == Library::Other);
            client.default_to_library(library.unwrap_or(seen.library), None);
            client
        });

        client.is_partial = true;
        client.is_transactional = false;
        client.built_at = self.built_at.first().cloned();
        if let Some(suggested) = suggested {
            client.topics.clone_from(&suggested.topics);
            client.group.clone_from(&suggested.group);
            client.link.clone_from(&suggested.link);
            client.count = suggested.count;
            client.offsets = suggested.offsets;
        }
        // Without a group, the position is the code's own affair.
        if kind == ClientKind::Consumer && seen.group.is_none() {
            client.offsets = Offsets::Anonymous;
        }
        client
    }
}
