//! Principals, which identify clients for authorization.

use std::fmt;

use trial_wire::StrBytes;

/// A client's identity: a type and a name, written as `User:alice`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KafkaPrincipal {
    text: StrBytes,
}

impl KafkaPrincipal {
    /// The type of all principals that authentication yields.
    pub const USER: &'static str = "User";

    /// Returns the principal `User:<name>`.
    pub fn user(name: &str) -> KafkaPrincipal {
        KafkaPrincipal { text: StrBytes::from_string(format!("{}:{name}", KafkaPrincipal::USER)) }
    }

    /// The principal for clients on listeners without authentication.
    pub fn anonymous() -> KafkaPrincipal {
        KafkaPrincipal { text: StrBytes::from_static_str("User:ANONYMOUS") }
    }

    /// Parses `<type>:<name>`. Returns `None` if either part is missing.
    pub fn parse(text: &StrBytes) -> Option<KafkaPrincipal> {
        let (kind, name) = text.split_once(':')?;
        (!kind.is_empty() && !name.is_empty()).then(|| KafkaPrincipal { text: text.clone() })
    }

    /// The principal as `<type>:<name>`.
    pub fn text(&self) -> &StrBytes {
        &self.text
    }
}

impl fmt::Display for KafkaPrincipal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_principal_is_a_type_and_a_name() {
        let parse = |text: &str| KafkaPrincipal::parse(&StrBytes::from(text.to_owned()));
        assert_eq!(parse("User:alice"), Some(KafkaPrincipal::user("alice")));
        assert_eq!(parse("User:CN=a:b").map(|who| who.to_string()).as_deref(), Some("User:CN=a:b"));
        for wrong in ["alice", ":alice", "User:", ""] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }
}
