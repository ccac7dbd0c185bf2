//! Connections on 127.0.0.1 that carry Kafka's frames and never block.

use std::io::{self, ErrorKind, Read, Write};
use std::net::Shutdown;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token};
use trial_sorted::SortedMap;
use trial_wire::frame::{self, FRAME_MAX};

use crate::ports::loopback;

/// News from one socket.
#[derive(Debug)]
pub(crate) enum SocketEvent {
    /// The listener has accepted this connection.
    Accepted(Token),
    /// A frame has arrived. Its length is cut off.
    Frame(Bytes),
    /// The connection has ended or was refused.
    Closed,
}

pub(crate) struct Sockets {
    poll: Poll,
    ready: Events,
    listeners: SortedMap<Token, TcpListener>,
    connections: SortedMap<Token, Connection>,
    last_token: usize,
    buffer: Vec<u8>,
    events: Vec<(Token, SocketEvent)>,
}

struct Connection {
    stream: TcpStream,
    received: BytesMut,
    unsent: BytesMut,
    is_established: bool,
    is_closing: bool,
}

impl Sockets {
    pub fn new() -> io::Result<Sockets> {
        Ok(Sockets {
            poll: Poll::new()?,
            ready: Events::with_capacity(256),
            listeners: SortedMap::new(),
            connections: SortedMap::new(),
            last_token: 0,
            buffer: vec![0; 64 << 10],
            events: Vec::new(),
        })
    }

    pub fn listen(&mut self, mut listener: TcpListener) -> io::Result<Token> {
        let token = self.next_token();
        self.poll.registry().register(&mut listener, token, Interest::READABLE)?;
        self.listeners.insert(token, listener);
        Ok(token)
    }

    pub fn connect(&mut self, port: u16) -> io::Result<Token> {
        match TcpStream::connect(loopback(port)) {
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => {
                let token = self.next_token();
                self.events.push((token, SocketEvent::Closed));
                Ok(token)
            }
            stream => self.add(stream?),
        }
    }

    /// Sends what `write` appends, unless the connection has ended.
    pub fn send<T>(&mut self, token: Token, write: impl FnOnce(&mut BytesMut) -> T) -> Option<T> {
        let connection = self.connections.get_mut(&token)?;
        let result = write(&mut connection.unsent);
        connection.flush();
        Some(result)
    }

    pub fn send_frame(&mut self, token: Token, frame: &[u8]) {
        self.send(token, |out| {
            out.put_u32(frame.len() as u32);
            out.put_slice(frame);
        });
    }

    /// Closes our direction after what has been sent. A reset could make the peer drop requests that it has not read.
    pub fn close(&mut self, token: Token) {
        if let Some(connection) = self.connections.get_mut(&token) {
            connection.is_closing = true;
            connection.flush();
        }
    }

    /// Waits at most `limit` for news.
    pub fn wait(&mut self, limit: Duration) -> io::Result<()> {
        let limit = if self.events.is_empty() { limit } else { Duration::ZERO };
        match self.poll.poll(&mut self.ready, Some(limit)) {
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(()),
            result => result?,
        }
        for token in Vec::from_iter(self.ready.iter().map(|event| event.token())) {
            self.accept(token)?;
            if !self.transfer(token) {
                self.connections.remove(&token);
                self.events.push((token, SocketEvent::Closed));
            }
        }
        Ok(())
    }

    pub fn take_events(&mut self) -> Vec<(Token, SocketEvent)> {
        std::mem::take(&mut self.events)
    }

    fn accept(&mut self, token: Token) -> io::Result<()> {
        while let Some(listener) = self.listeners.get(&token) {
            match listener.accept() {
                Ok((stream, _)) => {
                    let accepted = self.add(stream)?;
                    self.events.push((token, SocketEvent::Accepted(accepted)));
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::ConnectionAborted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Returns false if the connection has ended.
    fn transfer(&mut self, token: Token) -> bool {
        let Some(connection) = self.connections.get_mut(&token) else { return true };
        connection.is_established = true;
        connection.flush();
        loop {
            match connection.stream.read(&mut self.buffer) {
                Ok(0) => return false,
                Ok(count) => connection.received.extend_from_slice(&self.buffer[..count]),
                Err(error) => return error.kind() == ErrorKind::WouldBlock,
            }
            while let Some(frame) = frame::split(&mut connection.received, FRAME_MAX).transpose() {
                let Ok(frame) = frame else { return false };
                self.events.push((token, SocketEvent::Frame(frame)));
            }
        }
    }

    fn add(&mut self, mut stream: TcpStream) -> io::Result<Token> {
        let token = self.next_token();
        // This fails only on a connection that has ended, which the next read shows.
        stream.set_nodelay(true).ok();
        self.poll.registry().register(&mut stream, token, Interest::READABLE | Interest::WRITABLE)?;
        let connection = Connection {
            stream,
            received: BytesMut::new(),
            unsent: BytesMut::new(),
            is_established: false,
            is_closing: false,
        };
        self.connections.insert(token, connection);
        Ok(token)
    }

    fn next_token(&mut self) -> Token {
        self.last_token += 1;
        Token(self.last_token)
    }
}

impl Connection {
    /// Writes as much as fits. Errors show in the next read.
    fn flush(&mut self) {
        if !self.is_established {
            return;
        }
        while !self.unsent.is_empty() {
            let Ok(count @ 1..) = self.stream.write(&self.unsent) else { return };
            self.unsent.advance(count);
        }
        if std::mem::take(&mut self.is_closing) {
            self.stream.shutdown(Shutdown::Write).ok();
        }
    }
}
