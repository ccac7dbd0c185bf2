//! User-facing errors of a RabbitMQ benchmark.

use trial_node::Span;

use super::address::Address;
use super::probe::RabbitSoftware;
use super::question::UnsupportedQuestion;
use super::topology::UnsupportedLoad;

/// Permission pattern that matches the benchmark's queues and exchanges.
const NAME_PATTERN: &str = "^trial-bench-";
/// AMQP reply codes.
const ACCESS_REFUSED: u16 = 403;
const NOT_ALLOWED: u16 = 530;

/// The reason a RabbitMQ benchmark cannot start or continue.
#[derive(Debug, thiserror::Error)]
pub enum RabbitError {
    /// The load cannot run on RabbitMQ.
    #[error(transparent)]
    Load(#[from] UnsupportedLoad),
    /// The question is not supported on RabbitMQ.
    #[error(transparent)]
    BenchQuestion(#[from] UnsupportedQuestion),
    /// The runtime's threads could not be started.
    #[error("cannot start threads: {0}")]
    Threads(std::io::Error),
    /// The user interrupted before anything was measured.
    #[error("interrupted before anything was measured")]
    Interrupted,
    /// The host name does not resolve.
    #[error("cannot resolve {host}; check the host name")]
    NoSuchHost {
        /// The host name.
        host: String,
    },
    /// The connection was refused.
    #[error(
        "nothing is listening at {at}; start RabbitMQ, or find its AMQP port with `rabbitmq-diagnostics listeners`"
    )]
    Refused {
        /// The address.
        at: String,
    },
    /// The host is unreachable.
    #[error("{at} cannot be reached: {error}")]
    Unreachable {
        /// The address.
        at: String,
        /// The OS error.
        error: std::io::Error,
    },
    /// The server did not respond in time.
    #[error("{at} is not responding; check the host, the port and any firewall")]
    TimedOut {
        /// The address.
        at: String,
    },
    /// The server does not speak AMQP 0-9-1.
    #[error(
        "the server at {at} does not speak AMQP 0-9-1; RabbitMQ uses port 5672 for AMQP (5671 is TLS, 15672 is the management UI)"
    )]
    NotAmqp {
        /// The address.
        at: String,
    },
    /// The broker does not support quorum queues.
    #[error(
        "{software} has no quorum queues, which stand in for Kafka's partitions; use RabbitMQ 3.8 or later"
    )]
    NoQuorumQueues {
        /// The broker's product and version.
        software: RabbitSoftware,
    },
    /// The user or the password is wrong.
    #[error("RabbitMQ refused the login for {user}; check the user name and password{}", guest(.user))]
    Login {
        /// The user.
        user: String,
    },
    /// The virtual host does not exist.
    #[error("there is no virtual host {vhost:?}; list them with `rabbitmqctl list_vhosts`")]
    NoSuchVhost {
        /// The virtual host.
        vhost: String,
    },
    /// The user lacks a permission on the virtual host.
    #[error(
        "permission denied for {user}: {server_message}; grant it with: rabbitmqctl set_permissions -p {} {} '{NAME_PATTERN}' '{NAME_PATTERN}' '{NAME_PATTERN}'",
        quoted(.vhost),
        quoted(.user)
    )]
    Forbidden {
        /// The user.
        user: String,
        /// The virtual host.
        vhost: String,
        /// RabbitMQ's error message.
        server_message: String,
    },
    /// A memory or disk alarm is blocking publishers.
    #[error(
        "RabbitMQ is blocking publishers because it is low on memory or disk; see `rabbitmq-diagnostics alarms`"
    )]
    Blocked,
    /// No message was confirmed during warm-up.
    #[error("RabbitMQ confirmed nothing within {waited}; check its log")]
    Unconfirmed {
        /// The time spent waiting.
        waited: Span,
    },
    /// A queue was deleted during the benchmark.
    #[error("a queue was deleted during the measurement; run the benchmark again")]
    QueueGone,
    /// RabbitMQ closed the connection or rejected an operation.
    #[error("RabbitMQ: {}", server_message(.0))]
    Broken(lapin::Error),
}

/// Quotes `text` as one shell word.
fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// Returns RabbitMQ's own error message if there is one, or else the client's.
fn server_message(error: &lapin::Error) -> String {
    match error.kind() {
        lapin::ErrorKind::ProtocolError(refusal) => refusal.get_message().to_string(),
        _ => error.to_string(),
    }
}

fn guest(user: &str) -> &'static str {
    if user == "guest" { "; by default, guest can only connect from localhost" } else { "" }
}

impl RabbitError {
    /// Translates an AMQP client error into one that the user can act on.
    pub(super) fn of(address: &Address, error: lapin::Error) -> RabbitError {
        let lapin::ErrorKind::ProtocolError(refusal) = error.kind() else {
            return RabbitError::Broken(error);
        };
        let user = address.user().to_owned();
        let vhost = address.vhost().to_owned();
        let server_message = refusal.get_message().to_string();
        match refusal.get_id() {
            ACCESS_REFUSED if server_message.contains("Login was refused") => RabbitError::Login { user },
            ACCESS_REFUSED => RabbitError::Forbidden { user, vhost, server_message },
            NOT_ALLOWED if server_message.contains("not found") => RabbitError::NoSuchVhost { vhost },
            NOT_ALLOWED if server_message.contains("refused") => {
                RabbitError::Forbidden { user, vhost, server_message }
            }
            _ => RabbitError::Broken(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use lapin::ErrorKind;
    use lapin::protocol::AMQPError;

    use super::*;

    /// Translates an AMQP error. The tests use the wording of RabbitMQ 3.10.
    fn of(code: u16, server_message: &str) -> String {
        let address = Address::parse("amqp://o'neil:secret@localhost/orders").unwrap();
        let error = AMQPError::from_id(code, server_message.into()).unwrap();
        RabbitError::of(&address, ErrorKind::ProtocolError(error).into()).to_string()
    }

    #[test]
    fn refusals_become_advice() {
        let login = "ACCESS_REFUSED - Login was refused using authentication mechanism PLAIN. For details see the broker logfile.";
        assert_eq!(of(403, login), "RabbitMQ refused the login for o'neil; check the user name and password");
        let vhost = of(530, "NOT_ALLOWED - vhost orders not found");
        assert!(vhost.starts_with("there is no virtual host \"orders\""), "{vhost}");
        let forbidden =
            of(403, "ACCESS_REFUSED - access to queue 'x' in vhost 'orders' refused for user 'o'neil'");
        assert!(
            forbidden.ends_with(
                r"set_permissions -p 'orders' 'o'\''neil' '^trial-bench-' '^trial-bench-' '^trial-bench-'"
            ),
            "{forbidden}"
        );
        assert!(
            of(320, "CONNECTION_FORCED - broker forced connection closure").contains("CONNECTION_FORCED")
        );
    }
}
