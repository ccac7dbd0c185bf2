//! Trial as a WebAssembly module, for the page in `page/`.
//!
//! The page's workers call these functions with JSON, and get JSON or a report's HTML back. `page/types.d.ts` has
//! the same shapes. A failure is thrown as a [`Refusal`].
//!
//! - `form` reads what the editor holds; `sources` fills it from the catalog, a link or dropped files.
//! - [`PageRun`] runs a scenario and proves its causes.
//! - [`LiveCluster`] is the cluster behind the live page and the SQL prompt.
//!
//! Architecture invariant: this crate decides nothing about a run, and draws nothing. The runner and the reports do,
//! as for the command line.
//!
//! Each run gets a worker of its own, because only ending a worker stops a run or frees its memory. In this
//! build, `sockets`, `observer`, `runner`, `import` and `sql-repl` leave out their sockets, and `memory-budget` reads the module's
//! size.
//!
//! The browser must support WebAssembly with SIMD. A run may take 1 GB of memory and an estimated 2 minutes; beyond
//! that, the page gives the command for it. `buffer.memory` must be below 4 GiB. Dropped files may have 8 MB, and no
//! folders. The page uses one core. At its SQL prompt, a push query or `PRINT` ends after one simulated minute.

mod form;
mod host;
mod live;
mod proof;
mod refusal;
mod run;
mod sources;

pub use form::check;
pub use host::start;
pub use live::LiveCluster;
pub use refusal::Refusal;
pub use run::PageRun;
pub use sources::{Dropped, catalog, open_link};
