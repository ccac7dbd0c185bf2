//! Parses a RabbitMQ address, including the client settings in its query string.

use std::fmt;

use lapin::uri::{AMQPScheme, AMQPUri};
use trial_text::nearest;

/// The address format, for error messages.
const FORM: &str = "amqp://user:password@host:5672/vhost";
/// Trial's client settings: name, default and maximum.
const CLIENT_SETTINGS: [(&str, u32, u32); 2] = [("prefetch", 300, 65_535), ("unconfirmed", 1_000, 1_000_000)];
/// Connection settings, named as in RabbitMQ's own clients.
const CONNECTION_SETTINGS: [&str; 5] =
    ["auth_mechanism", "channel_max", "connection_timeout", "frame_max", "heartbeat"];

/// A RabbitMQ broker's address and credentials. `Display` omits the password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    pub(super) uri: AMQPUri,
    /// Maximum unacknowledged messages per consumer.
    pub prefetch: AddressOption,
    /// Maximum unconfirmed messages per producer.
    pub unconfirmed: AddressOption,
}

/// A client setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AddressOption {
    /// The effective value.
    pub value: u32,
    /// True if set in the address, false if defaulted.
    pub given: bool,
}

/// An invalid RabbitMQ address. Messages do not quote the address because it may contain a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// The address is an HTTP URL, presumably of the management UI.
    #[error("this looks like RabbitMQ's management UI; use {FORM} with the AMQP port")]
    ManagementUi,
    /// The address requires TLS.
    #[error("amqps: is not supported; use {FORM} with the non-TLS AMQP port")]
    Tls,
    /// The address lists several hosts.
    #[error("give only one address; any node of a RabbitMQ cluster can reach all queues")]
    Several,
    /// The address is malformed.
    #[error(
        "{what}; expected {FORM}; in the user, password and vhost, write %40 for @, %3A for :, %2F for /, %23 for #, %25 for %"
    )]
    Form {
        /// The parser's message.
        what: String,
    },
    /// A setting is unknown.
    #[error("unknown setting {name:?}{}", hint(.name))]
    Unknown {
        /// The setting's name.
        name: String,
    },
    /// A setting has an invalid value.
    #[error("{name} must be a number from 1 to {most}, not {value:?}")]
    Value {
        /// The setting.
        name: &'static str,
        /// The maximum allowed.
        most: u32,
        /// The value given.
        value: String,
    },
}

fn hint(name: &str) -> String {
    let names = || CLIENT_SETTINGS.iter().map(|(name, ..)| *name).chain(CONNECTION_SETTINGS);
    match nearest(name, names()) {
        Some(near) => format!("; did you mean {near}?"),
        None => format!("; expected one of {}", names().collect::<Vec<_>>().join(", ")),
    }
}

impl Address {
    /// Parses an address. Missing parts take RabbitMQ's defaults, so `localhost` means
    /// `amqp://guest:guest@localhost:5672/%2F`. Settings go in the query string:
    /// `?prefetch=100&unconfirmed=5000`.
    ///
    /// # Errors
    /// [`AddressError`].
    pub fn parse(text: &str) -> Result<Address, AddressError> {
        let text = text.trim().trim_matches(['"', '\'']);
        let scheme = text.split_once("://").map(|(scheme, _)| scheme.to_lowercase());
        let text = match scheme.as_deref() {
            Some("http" | "https") => return Err(AddressError::ManagementUi),
            Some("amqps") => return Err(AddressError::Tls),
            Some(_) => text.to_owned(),
            None => format!("amqp://{text}"),
        };

        // Check only the host: the credentials may contain an unescaped comma.
        let authority = text.split_once("://").map_or("", |(_, rest)| rest).split(['/', '?']).next();
        if authority.and_then(|authority| authority.rsplit('@').next()).is_some_and(|host| host.contains(','))
        {
            return Err(AddressError::Several);
        }

        let mut uri: AMQPUri = text.parse().map_err(|what| AddressError::Form { what })?;
        if uri.scheme != AMQPScheme::AMQP {
            return Err(AddressError::Tls);
        }
        // An empty virtual host is legal, but almost always just a stray trailing slash.
        if uri.vhost.is_empty() {
            uri.vhost = "/".to_owned();
        }

        let mut ours = CLIENT_SETTINGS.map(|(_, value, _)| AddressOption { value, given: false });
        let query = text.split_once('?').map_or("", |(_, query)| query);
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let name = name.trim().to_lowercase();
            let Some(place) = CLIENT_SETTINGS.iter().position(|(ours, ..)| *ours == name) else {
                if CONNECTION_SETTINGS.contains(&name.as_str()) {
                    continue;
                }
                return Err(AddressError::Unknown { name });
            };

            let (name, _, most) = CLIENT_SETTINGS[place];
            let number = value.trim().replace([',', '_'], "").parse().ok();
            let number = number.filter(|number| (1..=most).contains(number));
            let value = number.ok_or_else(|| AddressError::Value { name, most, value: value.to_owned() })?;
            ours[place] = AddressOption { value, given: true };
        }

        let [prefetch, unconfirmed] = ours;
        Ok(Address { uri, prefetch, unconfirmed })
    }

    /// The host and port.
    pub fn endpoint(&self) -> String {
        let authority = &self.uri.authority;
        if authority.host.contains(':') {
            format!("[{}]:{}", authority.host, authority.port)
        } else {
            format!("{}:{}", authority.host, authority.port)
        }
    }

    /// The user name.
    pub fn user(&self) -> &str {
        &self.uri.authority.userinfo.username
    }

    /// The virtual host.
    pub fn vhost(&self) -> &str {
        &self.uri.vhost
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.endpoint())?;
        if self.vhost() == "/" { Ok(()) } else { write!(f, ", virtual host {}", self.vhost()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(text: &str) -> (String, String, String) {
        let address = Address::parse(text).expect(text);
        (address.endpoint(), address.user().to_owned(), address.vhost().to_owned())
    }

    fn refused(text: &str) -> String {
        Address::parse(text).expect_err(text).to_string()
    }

    #[test]
    fn missing_parts_use_defaults() {
        let local = ("localhost:5672".to_owned(), "guest".to_owned(), "/".to_owned());
        for text in ["localhost", "amqp://localhost", " AMQP://localhost:5672/ ", "\"amqp://localhost/%2f\""]
        {
            assert_eq!(parts(text), local, "{text}");
        }
        let full = ("rabbit.example:5673".to_owned(), "a@b".to_owned(), "orders".to_owned());
        assert_eq!(parts("amqp://a%40b:p%2Fw@rabbit.example:5673/orders"), full);
        assert_eq!(parts("amqp://[::1]").0, "[::1]:5672");
    }

    #[test]
    fn settings_follow_a_question_mark() {
        let address = Address::parse("amqp://localhost?Prefetch=1,000&heartbeat=10").unwrap();
        assert_eq!(address.prefetch, AddressOption { value: 1_000, given: true });
        assert_eq!(address.unconfirmed, AddressOption { value: 1_000, given: false });
        assert_eq!(refused("localhost?prefetsh=3"), "unknown setting \"prefetsh\"; did you mean prefetch?");
        assert_eq!(refused("localhost?prefetch=0"), "prefetch must be a number from 1 to 65535, not \"0\"");
    }

    #[test]
    fn errors_suggest_a_fix_and_hide_the_password() {
        assert!(refused("http://localhost:15672/#/queues").contains("management UI"));
        assert!(refused("amqps://localhost").contains("non-TLS"));
        assert!(refused("a:5672,b:5672").contains("one address"));
        for text in ["amqp://me:sec/ret@host", "amqp://me:sec#ret@host/", "amqp://me:secret@host:port"] {
            let error = refused(text);
            assert!(error.contains("%2F for /") && !error.contains("ret"), "{error}");
        }
    }
}
