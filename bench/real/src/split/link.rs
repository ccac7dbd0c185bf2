//! A two-way channel between threads, or over TCP with one line of JSON per message.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// An idle side sends an empty line this often, so that the other notices a machine that has vanished.
const HEARTBEAT: Duration = Duration::from_secs(2);
/// The silence after which a connection counts as broken.
const SILENCE_MAX: Duration = Duration::from_secs(30);
const LINE_BYTES_MAX: u64 = 64 << 20;
/// The most messages that are decoded ahead. A histogram is far larger in memory than in the socket.
const DECODED_MAX: usize = 2;

/// One end of a channel. Sending never waits, so it cannot delay the clients.
pub struct Link<Out, In> {
    sender: Option<Sender<Out>>,
    pub receiver: Receiver<In>,
    writer: Option<JoinHandle<()>>,
}

/// A connection during its greeting.
pub struct Connection(BufReader<TcpStream>);

impl<Out, In> Link<Out, In> {
    /// Creates both ends, for two threads.
    pub fn pair() -> (Link<Out, In>, Link<In, Out>) {
        let (to_other, from_one) = mpsc::channel();
        let (to_one, from_other) = mpsc::channel();
        (
            Link { sender: Some(to_other), receiver: from_other, writer: None },
            Link { sender: Some(to_one), receiver: from_one, writer: None },
        )
    }

    /// Sends a message. If the other end is gone, the receiver tells.
    pub fn send(&self, message: Out) {
        if let Some(sender) = &self.sender {
            sender.send(message).ok();
        }
    }
}

impl<Out, In> Drop for Link<Out, In> {
    /// Waits until the last message is written, since the process may be about to exit.
    fn drop(&mut self) {
        self.sender = None;
        if let Some(writer) = self.writer.take() {
            writer.join().ok();
        }
    }
}

impl Connection {
    pub fn new(stream: TcpStream, read_timeout: Duration) -> io::Result<Connection> {
        // On macOS, an accepted socket inherits the listener's mode.
        stream.set_nonblocking(false)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(read_timeout))?;
        stream.set_write_timeout(Some(SILENCE_MAX))?;
        Ok(Connection(BufReader::new(stream)))
    }

    pub fn write(&mut self, message: &impl Serialize) -> io::Result<()> {
        write(self.0.get_ref(), message)
    }

    pub fn read<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        loop {
            let mut line = String::new();
            self.0.by_ref().take(LINE_BYTES_MAX).read_line(&mut line)?;
            match line.as_str() {
                "" => return Err(io::Error::other("it closed the connection")),
                "\n" => {}
                line => return Ok(serde_json::from_str(line)?),
            }
        }
    }

    /// Hands the connection to two threads, which also encode and decode.
    pub fn into_link<Out, In>(mut self) -> io::Result<Link<Out, In>>
    where
        Out: Serialize + Send + 'static,
        In: DeserializeOwned + Send + 'static,
    {
        let mut stream = self.0.get_ref().try_clone()?;
        stream.set_read_timeout(Some(SILENCE_MAX))?;

        let (sender, outgoing) = mpsc::channel::<Out>();
        let writer = Builder::new().spawn(move || {
            while match outgoing.recv_timeout(HEARTBEAT) {
                Ok(message) => write(&stream, &message).is_ok(),
                Err(RecvTimeoutError::Timeout) => stream.write_all(b"\n").is_ok(),
                Err(RecvTimeoutError::Disconnected) => false,
            } {}
            stream.shutdown(Shutdown::Write).ok();
        })?;

        let (incoming, receiver) = mpsc::sync_channel(DECODED_MAX);
        Builder::new()
            .spawn(move || while self.read().is_ok_and(|message| incoming.send(message).is_ok()) {})?;
        Ok(Link { sender: Some(sender), receiver, writer: Some(writer) })
    }
}

fn write(mut stream: &TcpStream, message: &impl Serialize) -> io::Result<()> {
    stream.write_all((serde_json::to_string(message)? + "\n").as_bytes())
}
