//! The entities and values stored in client quota records (KIP-546).

use std::fmt;

use trial_wire::StrBytes;

/// One part of a quota's entity.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum QuotaName {
    /// The default, for clients without a specific quota.
    Default,
    /// A specific user, client id or IP address.
    Named(StrBytes),
}

impl QuotaName {
    /// Converts from the wire format, where null means the default.
    pub fn from_wire(name: Option<StrBytes>) -> QuotaName {
        name.map_or(QuotaName::Default, QuotaName::Named)
    }

    /// The name on the wire.
    pub fn to_wire(&self) -> Option<StrBytes> {
        match self {
            QuotaName::Default => None,
            QuotaName::Named(name) => Some(name.clone()),
        }
    }
}

/// The clients a quota applies to. A missing part matches any client.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QuotaEntity {
    /// The user.
    pub user: Option<QuotaName>,
    /// The client id.
    pub client_id: Option<QuotaName>,
    /// The client's address.
    pub ip: Option<QuotaName>,
}

impl QuotaEntity {
    /// The entity type `user` on the wire.
    pub const USER: &str = "user";
    /// The entity type `client-id` on the wire.
    pub const CLIENT_ID: &str = "client-id";
    /// The entity type `ip` on the wire.
    pub const IP: &str = "ip";

    /// Returns the part for a wire entity type, or `None` if the type is unknown.
    pub fn part_mut(&mut self, entity_type: &str) -> Option<&mut Option<QuotaName>> {
        match entity_type {
            QuotaEntity::USER => Some(&mut self.user),
            QuotaEntity::CLIENT_ID => Some(&mut self.client_id),
            QuotaEntity::IP => Some(&mut self.ip),
            _ => None,
        }
    }

    /// Yields each part that is set, with its wire entity type.
    pub fn parts(&self) -> impl Iterator<Item = (&'static str, &QuotaName)> {
        let parts = [
            (QuotaEntity::CLIENT_ID, &self.client_id),
            (QuotaEntity::IP, &self.ip),
            (QuotaEntity::USER, &self.user),
        ];
        parts.into_iter().filter_map(|(entity_type, name)| Some((entity_type, name.as_ref()?)))
    }
}

impl fmt::Display for QuotaEntity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, (entity_type, name)) in self.parts().enumerate() {
            let comma = if i > 0 { ", " } else { "" };
            match name {
                QuotaName::Default => write!(f, "{comma}default {entity_type}")?,
                QuotaName::Named(name) => write!(f, "{comma}{entity_type} {}", name.as_str())?,
            }
        }
        Ok(())
    }
}

/// A quota limit, in bytes or mutations per second.
///
/// Kafka's log and protocol use a float. It is stored bit for bit and converted to an integer before use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaValue(u64);

impl QuotaValue {
    /// Wraps a wire value.
    pub fn from_wire(value: f64) -> QuotaValue {
        QuotaValue(value.to_bits())
    }

    /// The number on the wire.
    pub fn to_wire(self) -> f64 {
        f64::from_bits(self.0)
    }

    /// The value in millionths, at least 1.
    pub fn millionths(self) -> u64 {
        // The cast saturates. NaN, which the controller rejects, would cast to 0.
        ((self.to_wire() * 1e6) as u64).max(1)
    }
}
