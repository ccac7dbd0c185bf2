//! Faults of names and addresses. Hosts and links are healthy, but connections do not lead where they should.

use serde::{Deserialize, Serialize};
use trial_node::Span;
use trial_text::quantity;

use crate::fault::Links;
use crate::words::{Victims, links};

/// A fault in the way from a name to a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AddressFault<T> {
    /// Names do not resolve.
    DnsFailure(DnsFailure<T>),
    /// Hosts keep their names and get new addresses. Nothing answers at the old ones.
    NewAddress(T),
    /// The addresses in the cluster's metadata are wrong.
    WrongListener(WrongListener<T>),
    /// A load balancer or NAT forgets idle connections.
    IdleTimeout(IdleTimeout<T>),
}

/// Names that do not resolve.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DnsFailure<T> {
    /// The hosts whose names do not resolve.
    pub of: T,
    /// The hosts that cannot resolve them; by default all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<T>,
}

/// An advertised listener that does not lead to its broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct WrongListener<T> {
    /// The brokers that advertise a wrong address.
    pub of: T,
    /// The hosts for which it is wrong; by default all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<T>,
    /// The brokers that take the connections, in turn. Without any, connections fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leads_to: Option<T>,
    /// True if connections get no answer, instead of being refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub silent: bool,
}

/// A load balancer or NAT that forgets idle connections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct IdleTimeout<T> {
    /// The links, from the host that connects to the one that accepts.
    pub on: Links<T>,
    /// The time without traffic after which a connection is forgotten.
    #[serde(with = "quantity::SpanText")]
    pub after: Span,
    /// True if later data is answered with a reset, and not dropped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reset: bool,
}

impl<T> AddressFault<T> {
    pub(crate) fn map<U, E>(&self, f: &mut dyn FnMut(&T) -> Result<U, E>) -> Result<AddressFault<U>, E> {
        Ok(match self {
            AddressFault::DnsFailure(DnsFailure { of, from }) => {
                AddressFault::DnsFailure(DnsFailure { of: f(of)?, from: from.as_ref().map(f).transpose()? })
            }
            AddressFault::NewAddress(of) => AddressFault::NewAddress(f(of)?),
            AddressFault::WrongListener(it) => AddressFault::WrongListener(WrongListener {
                of: f(&it.of)?,
                from: it.from.as_ref().map(&mut *f).transpose()?,
                leads_to: it.leads_to.as_ref().map(f).transpose()?,
                silent: it.silent,
            }),
            AddressFault::IdleTimeout(IdleTimeout { on, after, reset }) => {
                AddressFault::IdleTimeout(IdleTimeout {
                    on: on.map(&mut |it| f(it))?,
                    after: *after,
                    reset: *reset,
                })
            }
        })
    }

    /// Describes the fault as an order, and as a clause about the past.
    fn phrases(&self, name: &dyn Fn(&T) -> String, links: &dyn Fn(&Links<T>) -> String) -> [String; 2] {
        let only = |word, from: &Option<T>| {
            from.as_ref().map(|it| format!(" {word} {}", name(it))).unwrap_or_default()
        };
        match self {
            AddressFault::DnsFailure(DnsFailure { of, from }) => {
                let lookups = format!("DNS lookups of {}{}", name(of), only("by", from));
                [format!("fail {lookups}"), format!("{lookups} began to fail")]
            }
            AddressFault::NewAddress(of) => {
                [format!("give {} a new address", name(of)), format!("{} got a new address", name(of))]
            }
            AddressFault::WrongListener(WrongListener { of, from, leads_to, silent }) => {
                let end = match leads_to {
                    Some(others) => format!("leads to {}", name(others)),
                    None if *silent => "does not answer".to_owned(),
                    None => "refuses connections".to_owned(),
                };
                let deed = format!("advertise{} a listener that {end}", only("to", from));
                [format!("make {} {deed}", name(of)), format!("{} began to {deed}", name(of))]
            }
            AddressFault::IdleTimeout(IdleTimeout { on, after, reset }) => {
                let verb = if *reset { "reset" } else { "silently drop" };
                let deed = format!("{verb} connections {} that are idle for {}", links(on), after.in_words());
                [deed.clone(), format!("a load balancer or NAT began to {deed}")]
            }
        }
    }
}

impl<T: Victims> AddressFault<T> {
    pub(crate) fn in_words(&self) -> String {
        let [order, _] = self.phrases(&T::in_words, &links);
        order
    }

    pub(crate) fn in_past_tense(&self) -> String {
        let [_, past] = self.phrases(&T::in_words, &links);
        past
    }
}

impl<T: std::fmt::Display> std::fmt::Display for AddressFault<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let [order, _] = self.phrases(&T::to_string, &Links::to_string);
        f.write_str(&order)
    }
}
