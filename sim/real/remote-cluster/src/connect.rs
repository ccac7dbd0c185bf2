//! Connects to a broker: DNS lookup, TCP connect and TLS handshake.

use std::io::ErrorKind;
use std::time::Duration;

use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use trial_node::Endpoint;
use trial_sockets::stream::Stream;

use crate::error::{ConnectFailure, classify_tls_error};
use crate::tls::ClientTls;

/// Connects to a broker. The time limit includes the TLS handshake.
///
/// # Errors
/// The reason the connection failed.
pub(super) async fn connect(
    to: &Endpoint,
    tls: Option<&ClientTls>,
    time_limit: Duration,
) -> Result<Stream, ConnectFailure> {
    let set_up = async { secure(to, reach(to, time_limit).await?, tls).await };
    timeout(time_limit, set_up).await.unwrap_or(Err(ConnectFailure::TimedOut(time_limit)))
}

/// Performs the TLS handshake, if TLS is configured.
pub(super) async fn secure(
    to: &Endpoint,
    stream: TcpStream,
    tls: Option<&ClientTls>,
) -> Result<Stream, ConnectFailure> {
    let Some(tls) = tls else { return Ok(Stream::Plain(stream)) };
    tracing::debug!("{to}: starting the TLS handshake");
    match tls.connect(&to.host, stream).await {
        Ok(stream) => Ok(Stream::Tls(Box::new(stream.into()))),
        Err(error) => Err(classify_tls_error(&error, tls.has_certificate()).unwrap_or(ConnectFailure::NoTls)),
    }
}

/// Resolves the host and tries each address in order.
pub(super) async fn reach(to: &Endpoint, time_limit: Duration) -> Result<TcpStream, ConnectFailure> {
    tracing::debug!("{to}: connecting");
    let addresses = match timeout(time_limit, lookup_host((to.host.as_str(), to.port))).await {
        Ok(Ok(addresses)) => addresses.collect::<Vec<_>>(),
        Ok(Err(error)) => return Err(ConnectFailure::UnknownHost(error.to_string())),
        Err(_) => return Err(ConnectFailure::UnknownHost("DNS lookup timed out".to_owned())),
    };
    // Split the timeout so that one unresponsive address cannot use all of it.
    let each = time_limit / addresses.len().max(1) as u32;
    let mut cause = ConnectFailure::UnknownHost("no addresses found".to_owned());
    for address in addresses {
        cause = match timeout(each, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => {
                stream.set_nodelay(true).map_err(|error| ConnectFailure::Io(error.to_string()))?;
                tracing::debug!("{to}: connected to {address}");
                return Ok(stream);
            }
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => ConnectFailure::Refused,
            Ok(Err(error)) => ConnectFailure::Io(error.to_string()),
            Err(_) => ConnectFailure::TimedOut(each),
        };
        tracing::debug!("{to}: cannot connect to {address}: {cause}");
    }
    Err(cause)
}
