//! Connects to RabbitMQ, and creates and deletes the benchmark's exchanges and queues.

use lapin::options::{
    ExchangeDeclareOptions, ExchangeDeleteOptions, QueueBindOptions, QueueDeclareOptions, QueueDeleteOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Connection, ConnectionProperties, ExchangeKind};
use tokio::time::timeout;
use trial_bench::session::ProgressListener;
use trial_node::Span;

use super::address::Address;
use super::error::RabbitError;
use super::probe::RESPONSE_TIMEOUT;
use super::topology::{Queue, Topology};

/// Opens a connection that RabbitMQ lists under `name`.
pub(super) async fn connect(address: &Address, name: &str) -> Result<Connection, RabbitError> {
    let properties = ConnectionProperties::default().with_connection_name(name.into());
    let connecting = Connection::connect_uri(address.uri.clone(), properties);
    let connected = timeout(RESPONSE_TIMEOUT, connecting).await;
    let connected = connected.map_err(|_| RabbitError::TimedOut { at: address.endpoint() })?;
    connected.map_err(|error| RabbitError::of(address, error))
}

/// Creates the exchanges and queues. A failure can leave some behind; [`delete`] removes them.
pub(super) async fn declare(
    address: &Address,
    connection: &Connection,
    topology: &Topology,
    planned: Span,
    progress: &dyn ProgressListener,
) -> Result<(), RabbitError> {
    let of = |error| RabbitError::of(address, error);
    let channel = connection.create_channel().await.map_err(of)?;

    for exchange in &topology.exchanges {
        // The exchange is deleted with its last queue.
        let options = ExchangeDeclareOptions { auto_delete: true, ..ExchangeDeclareOptions::default() };
        let name = exchange.name.as_str().into();
        let declared =
            channel.exchange_declare(name, ExchangeKind::Direct, options, FieldTable::default()).await;
        declared.map_err(of)?;
    }

    for queue in &topology.queues {
        if progress.is_interrupted() {
            return Err(RabbitError::Interrupted);
        }

        let options = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
        let arguments = arguments(queue, planned);
        channel.queue_declare(queue.name.as_str().into(), options, arguments).await.map_err(of)?;

        let exchange = topology.exchanges[queue.exchange].name.as_str().into();
        let name = queue.name.as_str().into();
        let key = queue.partition.to_string().into();
        let bound =
            channel.queue_bind(name, exchange, key, QueueBindOptions::default(), FieldTable::default()).await;
        bound.map_err(of)?;
    }
    Ok(())
}

fn arguments(queue: &Queue, planned: Span) -> FieldTable {
    let mut arguments = FieldTable::default();
    let mut put = |name: &str, value: AMQPValue| {
        arguments.insert(name.into(), value);
    };
    put("x-queue-type", AMQPValue::LongString("quorum".into()));
    put("x-quorum-initial-group-size", AMQPValue::LongLongInt(queue.replicas.into()));
    put("x-expires", AMQPValue::LongLongInt(queue.expires(planned).as_millis() as i64));
    if let Some(bytes) = queue.bytes_max() {
        put("x-max-length-bytes", AMQPValue::LongLongInt(bytes));
    }
    arguments
}

/// Deletes the benchmark's exchanges and queues, reconnecting if necessary.
pub(super) async fn delete(
    address: &Address,
    connection: &Connection,
    topology: &Topology,
) -> Result<(), RabbitError> {
    let of = |error| RabbitError::of(address, error);
    let renewed;
    let connection = if connection.status().connected() {
        connection
    } else {
        renewed = connect(address, "trial-bench-tidy").await?;
        &renewed
    };
    let channel: Channel = connection.create_channel().await.map_err(of)?;
    for queue in &topology.queues {
        let name = queue.name.as_str().into();
        channel.queue_delete(name, QueueDeleteOptions::default()).await.map_err(of)?;
    }
    for exchange in &topology.exchanges {
        let name = exchange.name.as_str().into();
        channel.exchange_delete(name, ExchangeDeleteOptions::default()).await.map_err(of)?;
    }
    Ok(())
}
