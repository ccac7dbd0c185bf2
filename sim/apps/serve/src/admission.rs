//! Gives each real port its own rule for logins, although the simulated brokers have one listener for clients.

use std::sync::Arc;

use trial_wire::{RequestKind, ResponseKind, StrBytes};

/// The way in which a port's clients say who they are.
#[derive(Clone, Debug)]
pub(crate) enum Admission {
    /// With a certificate, or else with SASL if the brokers ask for it.
    AsCluster,
    /// With a certificate, or not at all.
    WithoutSasl,
    /// With one of these mechanisms. A certificate only secures the connection.
    Sasl(Arc<[String]>),
}

impl Admission {
    /// Returns the name under which the server logs a client in, given its certificate's subject.
    pub fn principal(&self, subject: Option<String>) -> Option<String> {
        match self {
            Admission::AsCluster => subject,
            Admission::WithoutSasl => subject.or_else(|| Some("ANONYMOUS".to_owned())),
            Admission::Sasl(_) => None,
        }
    }

    /// Blanks a mechanism that only other ports offer, so that the broker refuses it. Returns true if it did.
    pub fn restrict_request(&self, request: &mut RequestKind) -> bool {
        match request {
            RequestKind::SaslHandshake(handshake) if self.hides(&handshake.mechanism) => {
                handshake.mechanism = StrBytes::default();
                true
            }
            _ => false,
        }
    }

    /// Removes the mechanisms that only other ports offer.
    pub fn restrict_response(&self, response: &mut ResponseKind) {
        if let ResponseKind::SaslHandshake(handshake) = response {
            handshake.mechanisms.retain(|mechanism| !self.hides(mechanism));
        }
    }

    fn hides(&self, mechanism: &str) -> bool {
        match self {
            Admission::AsCluster => false,
            Admission::WithoutSasl => true,
            Admission::Sasl(offered) => !offered.iter().any(|it| it == mechanism),
        }
    }
}
