//! Renews the login of a connection on behalf of the client that uses it.
//!
//! The relay passes frames both ways. When a renewal is due, it holds back the client's next request and logs
//! in again. Responses to earlier requests keep flowing, and its own are taken out by their correlation id.

use std::future::pending;
use std::io::{self, ErrorKind};

use bytes::{Bytes, BytesMut};
use tokio::io::{
    AsyncBufRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, BufWriter, DuplexStream, WriteHalf,
    copy_buf, duplex, split,
};
use tokio::select;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use trial_sockets::stream::Stream;
use trial_wire::frame::{decode_response_frame, encode_request_frame};
use trial_wire::message::request_api;
use trial_wire::{ApiKey, RequestKind, ResponseKind};

use super::{Broker, SaslSession};
use crate::channel::{CLIENT_ID, Channel};
use crate::error::ConnectFailure;

/// The correlation id of the relay's requests. Java reserves the highest ids for SASL too.
const CORRELATION_ID: i32 = i32::MAX;
/// Size of each buffer between the client and the socket.
const BUFFER: usize = 64 << 10;

/// Hands a logged-in connection to a client. If the login must be renewed, this spawns a local task, which
/// calls `failed` if a renewal fails and ends when the client closes its stream.
pub(crate) fn hand_over(
    channel: Channel,
    failed: impl FnOnce(ConnectFailure) + 'static,
) -> Result<Stream, ConnectFailure> {
    let handshake_version = channel.version(ApiKey::SaslHandshake)?;
    let authenticate_version = channel.version(ApiKey::SaslAuthenticate)?;
    let (stream, session) = channel.into_parts();
    let Some(session) = session else { return Ok(stream) };

    let (near, far) = duplex(4 * BUFFER);
    let (from_client, mut to_client) = split(far);
    let (from_broker, to_broker) = split(stream);
    let (taken_out, responses) = unbounded_channel();
    let socket = BufWriter::new(to_broker);
    let upstream = Upstream { socket, responses, handshake_version, authenticate_version };

    let downstream = async move {
        // However the broker's side ends, the client sees its stream close, and then closes its own side.
        drop(pass_responses(BufReader::with_capacity(BUFFER, from_broker), &mut to_client, taken_out).await);
        drop(to_client.shutdown().await);
        pending().await
    };
    tokio::task::spawn_local(async move {
        let requests = BufReader::with_capacity(BUFFER, from_client);
        let ended = select! {
            ended = upstream.pass_requests(requests, session) => ended,
            never = downstream => never,
        };
        ended.unwrap_or_else(failed);
    });
    Ok(Stream::Relayed(near))
}

/// The direction from the client to the broker.
struct Upstream {
    socket: BufWriter<WriteHalf<Stream>>,
    responses: UnboundedReceiver<Bytes>,
    handshake_version: i16,
    authenticate_version: i16,
}

impl Upstream {
    /// Runs until either side closes. Only a failed renewal is an error.
    async fn pass_requests(
        mut self,
        mut client: impl AsyncBufRead + Unpin,
        session: SaslSession,
    ) -> Result<(), ConnectFailure> {
        let mut session = Some(session);
        while let Ok(length) = client.read_u32().await {
            if let Some(due) = session.take_if(|session| session.is_due()) {
                session = due.renew(&mut self).await?;
            }
            if pass(&length.to_be_bytes(), length, &mut client, &mut self.socket).await.is_err() {
                break;
            }
        }
        drop(self.socket.shutdown().await);
        Ok(())
    }
}

impl Broker for Upstream {
    /// There is no timeout, since the response may queue behind a long poll. The client has its own.
    async fn request(&mut self, body: &RequestKind) -> Result<ResponseKind, ConnectFailure> {
        let api = request_api(body);
        let version =
            if api == ApiKey::SaslHandshake { self.handshake_version } else { self.authenticate_version };
        let mut frame = BytesMut::new();
        encode_request_frame(CORRELATION_ID, version, CLIENT_ID, body, &mut frame)
            .map_err(|error| ConnectFailure::Io(error.to_string()))?;

        let closed = || ConnectFailure::Io("the connection closed while its login was renewed".to_owned());
        self.socket.write_all(&frame).await.map_err(|_| closed())?;
        self.socket.flush().await.map_err(|_| closed())?;

        let response = self.responses.recv().await.ok_or_else(closed)?;
        let decoded = decode_response_frame(api, version, response);
        decoded.map(|(_, body)| body).map_err(|error| ConnectFailure::Io(error.to_string()))
    }
}

async fn pass_responses(
    mut broker: impl AsyncBufRead + Unpin,
    client: &mut WriteHalf<DuplexStream>,
    taken_out: UnboundedSender<Bytes>,
) -> io::Result<()> {
    loop {
        let mut head = [0; 8];
        broker.read_exact(&mut head).await?;
        let (length, correlation_id) = head.split_at(4);
        let length = u32::from_be_bytes(length.try_into().expect("four bytes"));
        let rest = length.checked_sub(4).ok_or(ErrorKind::InvalidData)?;

        if correlation_id != CORRELATION_ID.to_be_bytes() {
            pass(&head, rest, &mut broker, client).await?;
        } else if rest as usize <= BUFFER {
            let mut frame = Vec::new();
            pass(correlation_id, rest, &mut broker, &mut frame).await?;
            taken_out.send(frame.into()).map_err(|_| ErrorKind::BrokenPipe)?;
        } else {
            return Err(ErrorKind::InvalidData.into());
        }
    }
}

/// Writes `head`, copies the `rest` bytes that follow it, and flushes.
async fn pass(
    head: &[u8],
    rest: u32,
    from: &mut (impl AsyncBufRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
) -> io::Result<()> {
    to.write_all(head).await?;
    let copied = copy_buf(&mut from.take(rest.into()), to).await?;
    if copied == u64::from(rest) { Ok(()) } else { Err(ErrorKind::UnexpectedEof.into()) }
}
