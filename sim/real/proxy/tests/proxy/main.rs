//! Tests of the public interface. They need no database.

#![allow(clippy::disallowed_methods, reason = "real sockets work in real time")]

mod address;
mod faults;
mod password_file;
mod readdress;
mod sockets;
mod stepped;
