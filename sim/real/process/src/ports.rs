//! Trial's side of `preload/ports.c`, which lets many commands use the same port and each reach a server of its own.

use std::io;
use std::path::Path;

use crate::Launch;
use crate::clock::SharedFile;

const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/ports.so"));

/// Leads a command's connections to ports of this machine to other ports on 127.0.0.1.
///
/// # Limits
///
/// It sees only calls of libc's `connect`. So it misses Go programs and static binaries.
pub struct PortRoutes {
    library: SharedFile,
    routes: String,
}

impl PortRoutes {
    /// The end of a route on which connections are refused.
    pub const REFUSED: u16 = 0;

    /// Takes each port with the one that it leads to. The first route of a port counts. Returns `None` if there is
    /// no route, or no library for this system.
    pub fn create(folder: &Path, routes: &[(u16, u16)]) -> io::Result<Option<PortRoutes>> {
        if LIBRARY.is_empty() || routes.is_empty() {
            return Ok(None);
        }

        let library = SharedFile::create(&std::path::absolute(folder)?, "so", LIBRARY)?;
        let routes = routes.iter().map(|(from, to)| format!(" {from} {to}")).collect();
        Ok(Some(PortRoutes { library, routes }))
    }

    /// Makes `launch` follow the routes.
    pub fn attach(&self, launch: &mut Launch) {
        launch.preload(&self.library.loadable_path());
        launch.env.push(("TRIAL_PORTS".into(), self.routes.clone().into()));
    }
}
