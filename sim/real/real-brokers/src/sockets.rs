//! Connections that carry Kafka's frames or HTTP, and never block. They are on 127.0.0.1, or in the folders of servers that take turns.

use std::fmt::Display;
use std::io::{self, ErrorKind, Read, Write};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use mio::net::{TcpListener, TcpStream, UnixListener, UnixStream};
use mio::{Events, Interest, Poll, Token};
use trial_node::NodeId;
use trial_process::TurnFolder;
use trial_sorted::{Sort, SortedMap};
use trial_wire::frame::{self, FRAME_MAX};
use trial_wire::http;

use crate::ports::loopback;

/// A server that has sent less than this was not waiting for room in its socket.
const MAY_FILL_SOCKET: usize = 2048;

/// News from one socket.
#[derive(Debug)]
pub(crate) enum SocketEvent {
    /// The listener has accepted this connection.
    Accepted(Token),
    /// A frame has arrived. Its length is cut off.
    Frame(Bytes),
    /// A whole message of HTTP has arrived.
    Http(Bytes),
    /// The connection has ended or was refused.
    Closed,
}

pub(crate) struct Sockets {
    poll: Poll,
    ready: Events,
    listeners: SortedMap<Token, Listener>,
    folders: SortedMap<NodeId, TurnFolder>,
    /// The servers that need a turn, because one of their sockets has changed.
    pub stirred: Vec<NodeId>,
    connections: SortedMap<Token, Connection>,
    last_token: usize,
    buffer: Vec<u8>,
    events: Vec<(Token, SocketEvent)>,
}

enum Listener {
    Tcp(TcpListener),
    /// Only this server can reach it, so the order of its connections is no race.
    Unix(UnixListener, NodeId),
}

struct Connection {
    /// May be a Unix socket, which is read, written and shut down by the same calls.
    stream: TcpStream,
    /// The server at the other end, if it takes turns.
    server: Option<NodeId>,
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
            folders: SortedMap::new(),
            stirred: Vec::new(),
            connections: SortedMap::new(),
            last_token: 0,
            buffer: vec![0; 64 << 10],
            events: Vec::new(),
        })
    }

    pub fn listen(&mut self, mut listener: TcpListener) -> io::Result<Token> {
        let token = self.next_token();
        self.poll.registry().register(&mut listener, token, Interest::READABLE)?;
        self.listeners.insert(token, Listener::Tcp(listener));
        Ok(token)
    }

    /// Moves a server's ports into its folder.
    pub fn add_folder(&mut self, server: NodeId, folder: TurnFolder) {
        self.folders.insert(server, folder);
    }

    /// Listens for the connections that a server with a folder makes to a port.
    pub fn listen_to(&mut self, server: NodeId, port: impl Display) -> io::Result<Token> {
        let token = self.next_token();
        let mut listener = UnixListener::from_std(self.folders[&server].listen(port)?);
        self.poll.registry().register(&mut listener, token, Interest::READABLE)?;
        self.listeners.insert(token, Listener::Unix(listener, server));
        Ok(token)
    }

    pub fn connect(&mut self, server: NodeId, port: u16) -> io::Result<Token> {
        use ErrorKind::{ConnectionRefused, NotFound, WouldBlock};

        let connected = match self.folders.get(&server) {
            Some(folder) => {
                self.stirred.push(server);
                UnixStream::connect(folder.path(port)).map(|stream| (stream.into(), Some(server)))
            }
            None => TcpStream::connect(loopback(port)).map(|stream| (stream.into(), None)),
        };
        match connected.and_then(|(socket, server)| self.add(socket, server)) {
            Err(error) if matches!(error.kind(), ConnectionRefused | NotFound | WouldBlock) => {
                let token = self.next_token();
                self.events.push((token, SocketEvent::Closed));
                Ok(token)
            }
            token => token,
        }
    }

    /// Sends what `write` appends, unless the connection has ended.
    pub fn send<T>(&mut self, token: Token, write: impl FnOnce(&mut BytesMut) -> T) -> Option<T> {
        let connection = self.connections.get_mut(&token)?;
        let result = write(&mut connection.unsent);
        connection.flush(&mut self.stirred);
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
            connection.flush(&mut self.stirred);
        }
    }

    /// Waits at most `limit` for news.
    pub fn wait(&mut self, limit: Duration) -> io::Result<()> {
        let mut limit = if self.events.is_empty() { limit } else { Duration::ZERO };
        let mut tokens = Vec::new();
        loop {
            match self.poll.poll(&mut self.ready, Some(std::mem::take(&mut limit))) {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                result => result?,
            }
            let before = tokens.len();
            tokens.extend(self.ready.iter().map(|event| event.token()));
            if tokens.len() - before < self.ready.capacity() {
                break;
            }
        }

        // Servers have their turns at once, so the kernel's order is a race.
        tokens.stable_sort();
        for token in tokens {
            self.accept(token)?;
            self.serve(token);
        }
        Ok(())
    }

    pub fn has_events(&self) -> bool {
        !self.events.is_empty()
    }

    pub fn take_events(&mut self) -> Vec<(Token, SocketEvent)> {
        std::mem::take(&mut self.events)
    }

    fn accept(&mut self, token: Token) -> io::Result<()> {
        while let Some(listener) = self.listeners.get(&token) {
            let accepted = match listener {
                Listener::Tcp(listener) => listener.accept().map(|(stream, _)| (stream.into(), None)),
                Listener::Unix(listener, server) => {
                    listener.accept().map(|(stream, _)| (stream.into(), Some(*server)))
                }
            };
            match accepted {
                Ok((socket, server)) => {
                    let accepted = self.add(socket, server)?;
                    self.events.push((token, SocketEvent::Accepted(accepted)));
                    self.serve(accepted);
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::ConnectionAborted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn serve(&mut self, token: Token) {
        if !self.transfer(token) {
            self.connections.remove(&token);
            self.events.push((token, SocketEvent::Closed));
        }
    }

    /// Returns false if the connection has ended.
    fn transfer(&mut self, token: Token) -> bool {
        let Some(connection) = self.connections.get_mut(&token) else { return true };
        connection.is_established = true;
        connection.flush(&mut self.stirred);
        loop {
            match connection.stream.read(&mut self.buffer) {
                Ok(0) => return false,
                Ok(count) => {
                    connection.received.extend_from_slice(&self.buffer[..count]);
                    self.stirred.extend(connection.server.filter(|_| count >= MAY_FILL_SOCKET));
                }
                Err(error) => return error.kind() == ErrorKind::WouldBlock,
            }
            while let Some(event) = connection.next_message() {
                if let SocketEvent::Closed = event {
                    return false;
                }
                self.events.push((token, event));
            }
        }
    }

    fn add(&mut self, socket: OwnedFd, server: Option<NodeId>) -> io::Result<Token> {
        let mut stream = TcpStream::from(socket);
        let token = self.next_token();
        // This fails only on a Unix socket, or on a connection that has ended, which the next read shows.
        stream.set_nodelay(true).ok();
        self.poll.registry().register(&mut stream, token, Interest::READABLE | Interest::WRITABLE)?;
        let connection = Connection {
            stream,
            server,
            received: BytesMut::new(),
            unsent: BytesMut::new(),
            is_established: server.is_some(),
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
    /// Takes a whole message. Garbage closes the connection.
    fn next_message(&mut self) -> Option<SocketEvent> {
        Some(match http::starts_message(&self.received) {
            true => {
                http::split(&mut self.received).transpose()?.map_or(SocketEvent::Closed, SocketEvent::Http)
            }
            false => frame::split(&mut self.received, FRAME_MAX)
                .transpose()?
                .map_or(SocketEvent::Closed, SocketEvent::Frame),
        })
    }

    /// Writes as much as fits. Errors show in the next read.
    fn flush(&mut self, stirred: &mut Vec<NodeId>) {
        if !self.is_established {
            return;
        }
        while !self.unsent.is_empty() {
            let Ok(count @ 1..) = self.stream.write(&self.unsent) else { return };
            self.unsent.advance(count);
            stirred.extend(self.server);
        }
        if std::mem::take(&mut self.is_closing) {
            self.stream.shutdown(Shutdown::Write).ok();
            stirred.extend(self.server);
        }
    }
}
