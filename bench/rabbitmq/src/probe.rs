//! Probes an address to find out whether RabbitMQ is listening, and which version.

use std::fmt;
use std::io::ErrorKind;
use std::time::Duration;

use lapin::protocol::connection::AMQPMethod;
use lapin::protocol::{AMQPClass, parse_class};
use lapin::types::AMQPValue;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use super::address::Address;
use super::error::RabbitError;

/// A running broker responds within this time.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// The AMQP 0-9-1 protocol header, which a client sends first.
const PROTOCOL_HEADER: &[u8; 8] = b"AMQP\0\0\x09\x01";
/// The method frame type, the frame header size, and the size limit for the server's greeting.
const METHOD: u8 = 1;
const HEAD: usize = 7;
const CONTENT_MAX: usize = 64 * 1_024;
/// The first version with quorum queues.
const QUORUM_QUEUES: [u32; 2] = [3, 8];

/// The product and version that a broker reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RabbitSoftware {
    /// `RabbitMQ`, or the name of another AMQP broker.
    pub product: String,
    /// For example `3.10.8`; empty if not reported.
    pub version: String,
}

impl RabbitSoftware {
    /// Returns true if the broker has quorum queues, which are replicated like Kafka partitions.
    pub fn has_quorum_queues(&self) -> bool {
        let mut numbers = self.version.split(['.', '-', '+']).map_while(|part| part.parse::<u32>().ok());
        let version = [numbers.next().unwrap_or(0), numbers.next().unwrap_or(0)];
        self.product == "RabbitMQ" && version >= QUORUM_QUEUES
    }
}

impl fmt::Display for RabbitSoftware {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.product, self.version)
    }
}

/// Identifies the server at `address`.
///
/// # Errors
/// Nothing is listening, the server is not RabbitMQ, or it has no quorum queues.
pub async fn probe(address: &Address) -> Result<RabbitSoftware, RabbitError> {
    let at = address.endpoint();
    let silent = || RabbitError::TimedOut { at: at.clone() };
    let host = address.uri.authority.host.as_str();
    let port = address.uri.authority.port;
    tracing::debug!("{host}:{port}: connecting to RabbitMQ");
    let found = timeout(RESPONSE_TIMEOUT, lookup_host((host, port))).await.map_err(|_| silent())?;
    let found: Vec<_> = found.map_err(|_| RabbitError::NoSuchHost { host: host.to_owned() })?.collect();
    let stream = timeout(RESPONSE_TIMEOUT, TcpStream::connect(&found[..])).await.map_err(|_| silent())?;
    let mut stream = stream.map_err(|error| match error.kind() {
        ErrorKind::ConnectionRefused => RabbitError::Refused { at: at.clone() },
        _ => RabbitError::Unreachable { at: at.clone(), error },
    })?;
    let answer = timeout(RESPONSE_TIMEOUT, greet(&mut stream)).await.map_err(|_| silent())?;
    let software = answer.ok().flatten().ok_or_else(|| RabbitError::NotAmqp { at: at.clone() })?;
    if software.has_quorum_queues() { Ok(software) } else { Err(RabbitError::NoQuorumQueues { software }) }
}

/// Sends the protocol header and reads the reply; `None` if the reply is not AMQP.
async fn greet(stream: &mut TcpStream) -> std::io::Result<Option<RabbitSoftware>> {
    stream.write_all(PROTOCOL_HEADER).await?;
    let mut head = [0; HEAD];
    stream.read_exact(&mut head).await?;
    let size = u32::from_be_bytes([head[3], head[4], head[5], head[6]]) as usize;
    if head[0] != METHOD || size > CONTENT_MAX {
        return Ok(None);
    }
    let mut content = vec![0; size];
    stream.read_exact(&mut content).await?;
    Ok(software(&content))
}

fn software(content: &[u8]) -> Option<RabbitSoftware> {
    let (_, method) = parse_class(content).ok()?;
    let AMQPClass::Connection(AMQPMethod::Start(start)) = method else { return None };
    let says = |name: &str| match start.server_properties.inner().get(name) {
        Some(AMQPValue::LongString(text)) => text.to_string(),
        _ => String::new(),
    };
    Some(RabbitSoftware { product: says("product"), version: says("version") })
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use super::*;

    /// Probes a server that replies with `answer` and returns the resulting message.
    fn probe_error(answer: &'static [u8]) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("localhost:{}", listener.local_addr().unwrap().port());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        std::thread::scope(|scope| {
            scope.spawn(move || {
                let (mut stream, _) = listener.accept().unwrap();
                stream.read_exact(&mut [0; 8]).unwrap();
                stream.write_all(answer).unwrap();
            });
            runtime.block_on(probe(&Address::parse(&address).unwrap())).unwrap_err().to_string()
        })
    }

    #[test]
    fn reports_a_non_amqp_server() {
        for answer in [
            &b"HTTP/1.1 400 Bad Request\r\n\r\n"[..],
            b"AMQP\0\0\x09\x01",
            b"",
            b"\x15\x03\x03\0\x02\x02\x46",
        ] {
            let server_message = probe_error(answer);
            assert!(server_message.contains("does not speak AMQP 0-9-1"), "{server_message}");
        }
    }

    #[test]
    fn reports_a_closed_port() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("127.0.0.1:{}", listener.local_addr().unwrap().port());
        drop(listener);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let error = runtime.block_on(probe(&Address::parse(&address).unwrap())).unwrap_err();
        assert!(matches!(error, RabbitError::Refused { at } if at == address));
    }

    #[test]
    fn quorum_queues_came_with_3_8() {
        let has = |product: &str, version: &str| {
            RabbitSoftware { product: product.to_owned(), version: version.to_owned() }.has_quorum_queues()
        };
        assert!(has("RabbitMQ", "3.8.0") && has("RabbitMQ", "3.10.8") && has("RabbitMQ", "4.1.0-rc.1"));
        assert!(!has("RabbitMQ", "3.7.28") && !has("RabbitMQ", "") && !has("LavinMQ", "4.0.0"));
    }
}
