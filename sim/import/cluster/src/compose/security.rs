//! Reads the security of a broker's listeners, as its image sets it up: keys, mechanisms, users and the authorizer.
//!
//! Keys may be JKS, PKCS#12 or PEM. They come from `ssl.keystore.*`, from `KAFKA_SSL_KEYSTORE_FILENAME` with the
//! `_CREDENTIALS` files, or from Bitnami's `certs` folder. Users of PLAIN come from a listener's `sasl.jaas.config`,
//! the JAAS file that `KAFKA_OPTS` names, or Bitnami's `KAFKA_CLIENT_USERS`, and all listeners share them. Users of
//! SCRAM come from the scripts or that same variable. A client that does not authenticate is `User:ANONYMOUS`.
//!
//! Unlike Kafka, Trial refuses clients' certificates of X.509 v1, so `openssl x509 -req` needs an `-extfile`. With
//! `--data-dir`, SCRAM users and ACLs are created only in a new folder.

use trial_scenarios::ports::TlsStores;
use trial_scenarios::server_properties::Configs;
use trial_security::JaasEntry;

use super::listeners::Broker;
use crate::description::settings_note;
use crate::images::Maker;
use crate::wiring::Security;

const MECHANISMS: &str = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// The folder in which Apache's and Confluent's images look for the files that variables name.
const SECRETS: &str = "/etc/kafka/secrets";
const BITNAMI_FOLDERS: [&str; 3] =
    ["/opt/bitnami/kafka/config", "/bitnami/kafka/config", "/opt/bitnami/kafka/conf"];

pub(super) fn add_authorizer(broker: &Broker, security: &mut Security, notes: &mut Vec<String>) {
    for name in ["allow.everyone.if.no.acl.found", "sasl.server.max.receive.size", "super.users"] {
        let Some(value) = broker.get(name) else { continue };
        if security.config.entry(name.to_owned()).or_insert_with(|| value.to_owned()) != value {
            notes.push(format!("{name} differs between the nodes; all get the first value"));
            security.not_obeyed.insert(name.to_owned());
        }
    }

    let Some(class) = broker.get("authorizer.class.name") else { return };
    security.config.insert("authorizer.class.name".to_owned(), STANDARD_AUTHORIZER.to_owned());
    // ZooKeeper's two authorizers follow the same rules.
    if class != STANDARD_AUTHORIZER && !class.starts_with("kafka.security.") {
        security.not_obeyed.insert("authorizer.class.name".to_owned());
        notes.push(format!(
            "authorizer.class.name: Kafka's own authorizer, with its ACLs, runs in place of {class}"
        ));
    }
}

/// Adds the users of a listener, and returns its mechanisms, or the reason why nobody could log in.
pub(super) fn add_logins(
    broker: &Broker,
    listener: &str,
    security: &mut Security,
    notes: &mut Vec<String>,
) -> Result<Vec<String>, String> {
    let is_bitnami = broker.container.image().maker() == Maker::Bitnami;
    let given = broker.get_for(listener, "sasl.enabled.mechanisms").unwrap_or(if is_bitnami {
        MECHANISMS
    } else {
        "GSSAPI"
    });
    let given = given.split(',').map(|name| name.trim().to_ascii_uppercase()).filter(|name| !name.is_empty());
    let (mechanisms, others): (Vec<_>, Vec<_>) =
        given.partition(|name| MECHANISMS.split(',').any(|it| it == name));
    if mechanisms.is_empty() {
        return Err(format!(
            "its sasl.enabled.mechanisms is {}, and Trial has only {MECHANISMS}",
            others.join(",")
        ));
    }
    notes.extend(settings_note(&format!("sasl.enabled.mechanisms of {listener} that Trial lacks"), &others));
    security.mechanisms.extend(mechanisms.iter().cloned());

    let own = broker.only_for(listener, "plain.sasl.jaas.config").map(str::to_owned);
    let jaas = own.or_else(|| jaas_section(&jaas_file(broker)?, listener));
    if is_bitnami {
        add_bitnami_users(broker, jaas.is_none(), &mut security.users);
    }
    if mechanisms.iter().any(|it| it == "PLAIN") && (jaas.is_some() || !is_bitnami) {
        let users = plain_users(&jaas.unwrap_or_default());
        if users.is_empty() {
            notes.push(format!("found no JAAS config with users of PLAIN for {listener}"));
        } else if *security.plain_users.get_or_insert_with(|| users.clone()) != users {
            security.not_obeyed.insert("sasl.jaas.config".to_owned());
            notes.push("the listeners have different users of PLAIN; here each takes all of them".to_owned());
        }
        security.users.extend(users);
    }
    Ok(mechanisms)
}

fn add_bitnami_users(broker: &Broker, has_default: bool, users: &mut Configs) {
    let pairs = [
        ("KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", None),
        ("KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", has_default.then_some("user")),
    ];
    for (names, passwords, default) in pairs {
        let Some(names) = broker.container.variable(names).or(default) else { continue };
        let passwords = broker.container.variable(passwords).unwrap_or("bitnami");
        let list =
            |text: &str| Vec::from_iter(text.replace([',', ';'], " ").split_whitespace().map(str::to_owned));
        users.extend(list(names).into_iter().zip(list(passwords)));
    }
}

/// Reads the file that a variable with options of the JVM names. Its other options are not obeyed, so it keeps its note.
fn jaas_file(broker: &Broker) -> Option<String> {
    let container = broker.container;
    let named = container.exported().iter().find_map(|(name, options)| {
        let (_, rest) = options.split_once("-Djava.security.auth.login.config=")?;
        let text = container.read(rest.split_whitespace().next()?.trim_matches(['"', '\'']))?;
        if options.split_whitespace().count() == 1 {
            container.variable(name);
        }
        Some(text)
    });
    named.or_else(|| {
        BITNAMI_FOLDERS.iter().find_map(|folder| container.read(&format!("{folder}/kafka_jaas.conf")))
    })
}

/// Returns the login modules of a listener's own section, or else of the brokers'.
fn jaas_section(file: &str, listener: &str) -> Option<String> {
    let sections = split_jaas(file, '}');
    let section = |name: &str| {
        let mut parts = sections.iter().filter_map(|section| section.split_once('{'));
        parts.find(|(head, _)| head.replace(';', "").trim() == name).map(|(_, modules)| modules.to_owned())
    };
    section(&format!("{}.KafkaServer", listener.to_ascii_lowercase())).or_else(|| section("KafkaServer"))
}

/// Returns the `user_NAME` options as entries of `cluster.users`.
fn plain_users(modules: &str) -> Configs {
    // A variable may have the line continuations of a properties file.
    let modules = split_jaas(&modules.replace("\\\n", " ").replace(" \\ ", " "), ';');
    let entries = modules.iter().filter_map(|module| JaasEntry::parse(&format!("{module};")).ok());
    let options = entries.filter(|entry| entry.class() == "PlainLoginModule").flat_map(|entry| entry.options);
    options
        .filter_map(|(name, password)| Some((format!("PLAIN:{}", name.strip_prefix("user_")?), password)))
        .collect()
}

/// Splits at a separator outside of quotes, and drops comments.
fn split_jaas(mut text: &str, separator: char) -> Vec<String> {
    let mut parts = Vec::new();
    let mut part = String::new();
    let mut quote = None;
    let mut is_escaped = false;
    while let Some(first) = text.chars().next() {
        let comment = [("//", "\n"), ("/*", "*/")]
            .into_iter()
            .find(|(start, _)| quote.is_none() && text.starts_with(start));
        if let Some((_, end)) = comment {
            text = text.split_once(end).map_or("", |(_, rest)| rest);
            part.push(' ');
            continue;
        }

        text = &text[first.len_utf8()..];
        match quote {
            None if first == separator => {
                parts.push(std::mem::take(&mut part));
                continue;
            }
            None if matches!(first, '"' | '\'') => quote = Some(first),
            Some(open) if open == first && !is_escaped => quote = None,
            _ => {}
        }
        is_escaped = first == '\\' && !is_escaped;
        part.push(first);
    }

    parts.push(part);
    parts
}

/// Reads the keys of a listener, or says which are missing.
pub(super) fn stores(broker: &Broker, listener: &str, has_sasl: bool) -> Result<TlsStores, String> {
    let container = broker.container;
    let is_bitnami = container.image().maker() == Maker::Bitnami;
    let of_image = |variable: &str| is_bitnami.then(|| container.variable(variable)).flatten();
    // A listener with SASL asks for certificates only if it has a setting of its own (KIP-684).
    let general = || {
        let given = of_image("KAFKA_TLS_CLIENT_AUTH").or_else(|| broker.get("ssl.client.auth"));
        given.or(is_bitnami.then_some("required")).filter(|_| !has_sasl)
    };
    let own = of_image(&format!("KAFKA_TLS_{listener}_CLIENT_AUTH"))
        .or_else(|| broker.only_for(listener, "ssl.client.auth"));
    let client_auth = own.or_else(general).unwrap_or("none").to_ascii_lowercase();
    let asks = matches!(client_auth.as_str(), "required" | "requested");

    let password = |part: &str| {
        let in_file = container.variable(&format!("KAFKA_SSL_{}_CREDENTIALS", part.to_ascii_uppercase()));
        let in_file = in_file.and_then(|name| container.read(&format!("{SECRETS}/{name}")));
        let name = format!("ssl.{part}.password");
        let given =
            broker.only_for(listener, &name).or(in_file.as_deref().map(str::trim_end)).or(broker.get(&name));
        given.or(container.variable("KAFKA_CERTIFICATE_PASSWORD")).map(str::to_owned)
    };
    let truststore = store(broker, listener, "truststore", &["certificates"]);
    Ok(TlsStores {
        keystore: store(broker, listener, "keystore", &["key", "certificate.chain"])?,
        keystore_password: password("keystore"),
        key_password: password("key"),
        truststore: asks.then_some(truststore).transpose()?,
        truststore_password: password("truststore"),
        requires_certificate: client_auth == "required",
        principal_rules: broker
            .get_for(listener, "ssl.principal.mapping.rules")
            .filter(|_| !has_sasl)
            .map(str::to_owned),
    })
}

/// Finds a store: as PEM in the `inline` properties, at its location, or where Bitnami's image looks.
fn store(broker: &Broker, listener: &str, kind: &str, inline: &[&str]) -> Result<Vec<u8>, String> {
    let container = broker.container;
    // The contents tell the type.
    broker.get_for(listener, &format!("ssl.{kind}.type"));
    let pem = Vec::from_iter(
        inline.iter().filter_map(|part| broker.get_for(listener, &format!("ssl.{kind}.{part}"))),
    );
    if !pem.is_empty() {
        return Ok(pem.join("\n").replace("\\n", "\n").replace('\\', "").into_bytes());
    }

    let property = format!("ssl.{kind}.location");
    let named = container.variable(&format!("KAFKA_SSL_{}_FILENAME", kind.to_ascii_uppercase()));
    let of_image =
        || container.variable(&format!("KAFKA_TLS_{}_FILE", kind.to_ascii_uppercase())).map(str::to_owned);
    let named = named.map(|name| format!("{SECRETS}/{name}")).or_else(of_image);
    let path = broker.only_for(listener, &property).or(named.as_deref()).or(broker.get(&property));

    let of_bitnami = |ending: &str| {
        BITNAMI_FOLDERS
            .iter()
            .find_map(|folder| container.mounts.bytes(&format!("{folder}/certs/kafka.{kind}.{ending}")))
    };
    let found = path.and_then(|path| container.mounts.bytes(path)).or_else(|| of_bitnami("jks"));
    let found =
        found.or_else(|| Some([of_bitnami("pem")?, of_bitnami("key").unwrap_or_default()].join(&b'\n')));
    found.ok_or_else(|| match path {
        Some(path) => {
            format!("its {kind} {path} is not among the mounted files; if a script makes it, run that first")
        }
        None => format!("it has no {property}"),
    })
}
