//! Counts the application's writes to databases, files and HTTP services, and holds it at one of them.
//!
//! On Linux, a preloaded library counts them. A `database` write is a transaction of SQLite, or a message on any
//! connection that is not HTTP, so a query counts too. An `http` write is a request or a part of one, on a connection
//! that begins with an HTTP method or with TLS. A `file` write is any other write to a file, or a rename. Behind a
//! proxy, one write is one commit or one request, and no library is needed.
//!
//! The library sees no writes of Go programs, static binaries, C's `fwrite`, `io_uring` or mapped files. A thread that
//! polls the database shifts the count, so a repeated try may hit a neighboring write. A kill loses nothing that was
//! written but not synced.

use trial_process::{WriteAim, WriteKind, WriteWatch};
use trial_proxy::{Action, Aim, Trap};

use super::Rig;
use crate::obstacle::Halt;

impl Rig<'_> {
    /// Notes the writes of the running processes in [`Seen::writes`](super::Seen::writes).
    pub fn count_writes(&mut self) {
        for app in 0..self.plan.apps.len() {
            let mut all = Vec::from_iter(self.watches(app).map(|(_, watch)| watch.counts()));
            for (_, service) in self.proxies(app) {
                all.push(
                    WriteKind::ALL
                        .map(|kind| if kind == service.kind() { service.proxy.commits() } else { 0 }),
                );
            }

            for (kind, count) in self.seen.writes[app].iter_mut().enumerate() {
                // The counts of a process end with it.
                *count = all.iter().map(|counts| counts[kind]).sum::<u32>().max(*count);
            }
        }
    }

    /// Lets each instance of the target stand still when it reaches a write.
    pub fn hold_at_write(&self, aim: WriteAim) -> Result<(), Halt> {
        for (_, service) in self.proxies(self.target).filter(|(_, service)| service.kind() == aim.kind) {
            service.proxy.arm(Trap {
                aim: Aim::Commit,
                nth: aim.nth,
                is_after: aim.is_after,
                action: Action::Hold,
            });
        }
        self.watches(self.target).try_for_each(|(_, watch)| watch.hold_at(aim)).map_err(unusable)
    }

    /// Returns an instance that has reached it, and the file or port.
    pub fn held_at_write(&self) -> Option<(u32, String)> {
        let proxied = self.proxies(self.target).find(|(_, service)| service.proxy.has_struck());
        let proxied =
            proxied.map(|(instance, service)| (instance, format!("port {}", service.address.port())));
        proxied.or_else(|| {
            self.watches(self.target).find_map(|(instance, watch)| Some((instance, watch.held_at()?)))
        })
    }

    pub fn release_writes(&self) -> Result<(), Halt> {
        self.proxies(self.target).for_each(|(_, service)| service.proxy.release());
        self.watches(self.target).try_for_each(|(_, watch)| watch.release()).map_err(unusable)
    }

    fn watches(&self, app: usize) -> impl Iterator<Item = (u32, &WriteWatch)> {
        let watch = |instance: u32| self.instances[instance as usize].running.as_ref()?.writes.as_ref();
        self.plan.instances_of(app).filter_map(move |instance| Some((instance, watch(instance)?)))
    }
}

pub(super) fn unusable(error: std::io::Error) -> Halt {
    Halt::because(format!("cannot watch the application's writes: {error}; check TMPDIR"))
}
