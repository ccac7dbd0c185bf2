//! Parses bootstrap server lists.

use trial_node::Endpoint;
use trial_wire::StrBytes;

/// Kafka's default port.
const PORT: u16 = 9092;

/// Parses broker addresses separated by commas, semicolons or whitespace. Accepts `host`, `host:port` and
/// `[::1]:9092`, optionally prefixed with a scheme or listener name (`kafka://`, `PLAINTEXT://`). The port
/// defaults to 9092.
///
/// # Errors
/// A message that names the invalid address and the expected format.
pub fn bootstrap(list: &str) -> Result<Vec<Endpoint>, String> {
    let parts = list.split(|c: char| c == ',' || c == ';' || c.is_whitespace());
    let parts = parts.map(|part| part.trim_matches(['"', '\'', '\u{feff}'])).filter(|part| !part.is_empty());
    let mut brokers: Vec<Endpoint> = Vec::new();
    for part in parts {
        let broker =
            endpoint(part).map_err(|what| format!("{part:?} is not a valid broker address: {what}"))?;
        if !brokers.contains(&broker) {
            brokers.push(broker);
        }
    }
    if brokers.is_empty() {
        return Err("no brokers given; use a comma-separated list of HOST:PORT".to_owned());
    }
    Ok(brokers)
}

fn endpoint(text: &str) -> Result<Endpoint, String> {
    let address = text.split_once("://").map_or(text, |(_, address)| address).trim_end_matches('/');
    let (host, port) = match address.strip_prefix('[') {
        Some(rest) => {
            let (host, port) = rest.split_once(']').ok_or("the ] after the IPv6 address is missing")?;
            (host, port.strip_prefix(':').or(port.is_empty().then_some("")).ok_or("expected :PORT after ]")?)
        }
        // More than one colon: an IPv6 address without brackets, which cannot have a port.
        None if address.matches(':').count() > 1 => {
            if address.parse::<std::net::Ipv6Addr>().is_err() {
                return Err(
                    "it has more than one colon; write HOST:PORT, or [ADDRESS]:PORT for IPv6".to_owned()
                );
            }
            (address, "")
        }
        None => address.split_once(':').unwrap_or((address, "")),
    };

    if host.is_empty() {
        return Err("the host is missing; write HOST:PORT".to_owned());
    }
    if let Some(odd) = host.chars().find(|c| !c.is_alphanumeric() && !"-._:%".contains(*c)) {
        return Err(format!("a host name cannot contain {odd:?}"));
    }

    let port = match port {
        "" => PORT,
        port => match port.parse() {
            Ok(port) if port > 0 => port,
            _ => return Err(format!("{port:?} is not a valid port; use a number from 1 to 65535")),
        },
    };
    Ok(Endpoint { host: StrBytes::from_string(host.to_owned()), port })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(list: &str) -> Vec<String> {
        bootstrap(list).expect("it is a list").iter().map(ToString::to_string).collect()
    }

    #[test]
    fn parses_common_list_formats() {
        assert_eq!(read("kafka-1"), ["kafka-1:9092"]);
        assert_eq!(read(" a:1, b:2 ,,c:3\n d ; a:1,"), ["a:1", "b:2", "c:3", "d:9092"]);
        assert_eq!(read("[::1]:9093,::1,[fe80::1%eth0]"), ["::1:9093", "::1:9092", "fe80::1%eth0:9092"]);
        assert_eq!(read("kafka://a,PLAINTEXT://b:9093/,SASL_SSL://[::1]:9"), ["a:9092", "b:9093", "::1:9"]);
        assert_eq!(read("\"a:1\",'b:2'"), ["a:1", "b:2"]);
    }

    #[test]
    fn invalid_addresses_are_reported() {
        let wrong = |list: &str| bootstrap(list).expect_err("the input is invalid");
        assert_eq!(wrong(" , "), "no brokers given; use a comma-separated list of HOST:PORT");
        assert_eq!(
            wrong("a:1,b:port"),
            "\"b:port\" is not a valid broker address: \"port\" is not a valid port; use a number from 1 to 65535"
        );
        assert!(wrong("a:0").ends_with("\"0\" is not a valid port; use a number from 1 to 65535"));
        assert!(wrong("a:65536").contains("\"65536\" is not a valid port"));
        assert!(wrong(":9092").ends_with("the host is missing; write HOST:PORT"));
        assert!(wrong("a:1:2").contains("more than one colon"));
        assert!(wrong("[::1").contains("] after the IPv6"));
        assert!(wrong("user@host:1").ends_with("a host name cannot contain '@'"));
    }
}
