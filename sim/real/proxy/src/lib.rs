//! A fault proxy between an application and its PostgreSQL, MySQL, MariaDB or HTTP/1.1 service.
//!
//! A [`Proxy`] forwards to an [`Address`], counts commits, and springs a [`Trap`] at one of them. It never logs in itself.
//! A *commit* is the exchange that makes a write durable: the COMMIT of a transaction that wrote, or a writing
//! statement in autocommit. Every HTTP request is a commit. A trap can also aim at a *statement*, which is a write that
//! the server would still roll back; see [`Aim`].
//!
//! A [`Stepper`] serves the same proxy without threads, for an application that takes turns.
//!
//! # Libraries
//!
//! `httparse` reads HTTP; the framing of `trial-wire` has no chunks. `postgres-protocol` and `mysql_common` serve clients:
//! they bring the cryptography of logins, and leave the order of messages, which is the work here, to their caller.
//! `sqlparser` is slow to build, and we need only verbs, also of statements that it cannot parse. `url` splits a raw
//! password at `/` or `#`, and changes the user's spelling.
//!
//! # Limits
//!
//! - A write is known by its verb. An UPDATE of no rows counts. A SELECT of a function that writes does not.
//! - Changes of the schema are not writes, so `CREATE TABLE IF NOT EXISTS` at a start does not shift the count.
//! - Several commits in one query text, or before one Sync, count as one. So do several statements, and statements that
//!   travel with their commit count only as that commit.
//! - A use of the database's clock is known by the statement's own words. One in a view, a function, a trigger or a
//!   string (`'now'`, the body of a DO) is missed. So is a stored stamp that the application compares by itself.
//! - Only `Location` and `Content-Location` are led back to the proxy. An absolute link to the server in a body or in
//!   another header leads around it.
//! - A request that signs its `Host` keeps the proxy's address there, so the server must accept any name. A signature in
//!   a private scheme or in the body is not recognized, and breaks if it covers the host.
//! - A first login to MySQL 8 needs a driver that fetches the server's public key. JDBC URLs of the proxy allow that.
//! - PostgreSQL's password file is searched only for the URL's own user and database. A service file is not read.
//! - There is no TLS and no HTTP/2. The offer to upgrade to HTTP/2 is removed, so such a client stays with HTTP/1.1.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "real sockets work in real time")]

mod address;
mod follow;
mod head;
mod link;
mod proxy;
mod readdress;
mod side;
mod state;
mod stepped;
mod trouble;

pub use address::{Address, AddressError, Protocol};
pub use proxy::Proxy;
pub use state::{Action, Aim, Trap};
pub use stepped::{Call, Stepper, Waits};
pub use trouble::Trouble;
