//! Tells whether a description still holds. It leaves out the rest of the code, so that a team need not observe after each commit.

use std::path::Path;

use trial_import_inputs::files::shown;
use xxhash_rust::xxh3::xxh3_64;

use super::Observed;
use super::merge::{Evidence, Pairing};
use crate::Place;
use crate::clients::Clients;
use crate::clients::client::{AUTO_COMMIT, is_safety};
use crate::clients::tree::small_text;
use crate::clients::values::may_set;

impl Evidence<'_> {
    /// Hashes what may decide a client's settings and is not read exactly: its code, stated values, and the libraries' versions.
    pub fn digest(&self, seen: &Observed, clients: &Clients) -> String {
        let Pairing { built_at, module, .. } = self.pairing(seen);
        let modules = Vec::from_iter(
            self.tree.modules.iter().filter(|it| module.is_none_or(|own| own.folder == it.folder)),
        );
        let is_near = |file: &str| {
            module.is_none_or(|it| {
                Path::new(file).starts_with(it.folder.strip_prefix(".").unwrap_or(&it.folder))
            })
        };

        let open = clients
            .all
            .iter()
            .filter(|it| built_at.is_empty() && it.kind == seen.kind.kind())
            .filter_map(|it| it.unseen_at.as_ref());
        let signs = clients.signs.iter().filter(|_| built_at.is_empty()).map(|(_, sign)| &sign.place);
        let mut text = String::new();
        for place in
            built_at.iter().chain(open).chain(signs).filter(|it| built_at.contains(it) || is_near(&it.file))
        {
            text.extend(
                small_text(Path::new(&place.file)).lines().map(|line| format!("{}\n", line.trim_end())),
            );
        }
        for (path, own) in
            self.tree.texts.iter().filter(|(path, _)| is_near(&Place::new(&shown(path), 1).file))
        {
            let lines = (1..).zip(own.lines()).filter(|(_, line)| may_set(line) || line.contains("etries"));
            let unread =
                lines.filter(|(number, _)| !clients.is_read_exactly(&Place::new(&shown(path), *number)));
            text.extend(unread.map(|(_, line)| line.trim()));
        }
        for client in
            clients.all.iter().filter(|it| it.unseen_at.as_ref().is_some_and(|place| is_near(&place.file)))
        {
            text.extend(client.stated.iter().map(|(name, it)| format!("{name}={}", it.value)));
        }

        // A value that none of the application's code gave may come from any dependency.
        let is_of_library =
            built_at.is_empty() && seen.given.iter().flatten().any(|it| is_safety(it) && it != AUTO_COMMIT);
        for module in modules {
            let lines = module.build.lines().chain(module.parent_builds.lines());
            let counts = |line: &&str| {
                is_of_library || ["kafka", "sarama", "franz"].iter().any(|it| line.contains(it))
            };
            text.extend(lines.filter(counts).map(str::trim));
        }
        format!("{:016x}", xxh3_64(text.as_bytes()))
    }
}
