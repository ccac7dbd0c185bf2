//! A socket that never blocks, with its buffers.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use bytes::{Buf, BytesMut};
use rustix::event::{PollFd, PollFlags};

/// The bytes that one turn reads, and that may wait for a slow application.
pub(crate) const WINDOW: usize = 1 << 20;

pub(crate) struct Side {
    /// May be a Unix socket, which is read, written and shut down by the same calls.
    pub socket: Arc<TcpStream>,
    pub input: BytesMut,
    pub output: BytesMut,
    /// The peer sends nothing more.
    pub has_ended: bool,
    /// The peer takes nothing more.
    pub is_broken: bool,
    /// The number of bytes that have been read or written.
    pub moved: usize,
}

impl Side {
    pub fn new(socket: Arc<TcpStream>) -> io::Result<Side> {
        // This fails on a Unix socket, which never delays.
        socket.set_nodelay(true).ok();
        socket.set_nonblocking(true)?;
        Ok(Side {
            socket,
            input: BytesMut::new(),
            output: BytesMut::new(),
            has_ended: false,
            is_broken: false,
            moved: 0,
        })
    }

    /// Returns true if nothing is left to read for now.
    pub fn read(&mut self) -> bool {
        let mut chunk = [0; 16 << 10];
        let limit = self.input.len() + WINDOW;
        while !self.has_ended && self.input.len() < limit {
            match (&*self.socket).read(&mut chunk) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return true,
                Ok(0) | Err(_) => self.has_ended = true,
                Ok(count) => {
                    self.input.extend_from_slice(&chunk[..count]);
                    self.moved += count;
                }
            }
        }
        self.has_ended
    }

    pub fn write(&mut self) {
        while !self.output.is_empty() {
            match (&*self.socket).write(&self.output) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Ok(0) | Err(_) => {
                    self.is_broken = true;
                    self.output.clear();
                }
                Ok(count) => {
                    self.output.advance(count);
                    self.moved += count;
                }
            }
        }
    }

    /// A socket with nothing to wait for is left out, since `poll` would report its hang-up again and again.
    pub fn interest(&self, wants_input: bool) -> Option<PollFd<'_>> {
        let mut flags = PollFlags::empty();
        flags.set(PollFlags::IN, wants_input && !self.has_ended);
        flags.set(PollFlags::OUT, !self.output.is_empty());
        (!flags.is_empty()).then(|| PollFd::new(&self.socket, flags))
    }
}
