//! Strings, and the types that keep ids and names of different things apart.

use std::borrow::Borrow;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::str::Utf8Error;

use bytes::Bytes;
use bytestring::ByteString;

/// A string that is cheap to clone, and can share the buffer that it was decoded from.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct StrBytes(ByteString);

impl StrBytes {
    /// Returns the empty string.
    #[inline]
    pub const fn new() -> StrBytes {
        StrBytes(ByteString::new())
    }

    /// Takes over `bytes`.
    ///
    /// # Errors
    /// If they are not UTF-8.
    pub fn from_utf8(bytes: Bytes) -> Result<StrBytes, Utf8Error> {
        ByteString::try_from(bytes).map(StrBytes)
    }

    /// Refers to a constant, without allocating.
    #[inline]
    pub const fn from_static_str(text: &'static str) -> StrBytes {
        StrBytes(ByteString::from_static(text))
    }

    /// Takes over `text`.
    pub fn from_string(text: String) -> StrBytes {
        StrBytes(text.into())
    }

    /// Returns the text.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the bytes, without copying them.
    #[inline]
    pub fn into_bytes(self) -> Bytes {
        self.0.into_bytes()
    }
}

impl From<String> for StrBytes {
    fn from(text: String) -> StrBytes {
        StrBytes::from_string(text)
    }
}

impl From<&'static str> for StrBytes {
    fn from(text: &'static str) -> StrBytes {
        StrBytes::from_static_str(text)
    }
}

impl From<StrBytes> for Bytes {
    fn from(text: StrBytes) -> Bytes {
        text.into_bytes()
    }
}

impl Deref for StrBytes {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl PartialEq<str> for StrBytes {
    #[inline]
    fn eq(&self, other: &str) -> bool {
        self.as_str() == other
    }
}

/// Maps with these keys are searched by bytes, so the hash is that of the bytes too.
impl Borrow<[u8]> for StrBytes {
    #[inline]
    fn borrow(&self) -> &[u8] {
        self.as_bytes()
    }
}

impl Hash for StrBytes {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.as_bytes().hash(state);
    }
}

impl fmt::Debug for StrBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl fmt::Display for StrBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self.as_str(), f)
    }
}

macro_rules! names {
    ($($(#[$attribute:meta])* $name:ident($inner:ty);)*) => {$(
        $(#[$attribute])*
        #[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub $inner);

        impl From<$inner> for $name {
            #[inline]
            fn from(inner: $inner) -> $name {
                $name(inner)
            }
        }

        impl From<$name> for $inner {
            #[inline]
            fn from(name: $name) -> $inner {
                name.0
            }
        }

        impl Borrow<$inner> for $name {
            #[inline]
            fn borrow(&self) -> &$inner {
                &self.0
            }
        }

        impl Deref for $name {
            type Target = $inner;

            #[inline]
            fn deref(&self) -> &$inner {
                &self.0
            }
        }

        impl PartialEq<$inner> for $name {
            #[inline]
            fn eq(&self, other: &$inner) -> bool {
                self.0 == *other
            }
        }

        impl PartialEq<$name> for $inner {
            #[inline]
            fn eq(&self, other: &$name) -> bool {
                *self == other.0
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(&self.0, f)
            }
        }
    )*};
}

names! {
    /// The node id of a broker or controller.
    #[derive(Copy)]
    BrokerId(i32);
    /// The id of an idempotent or transactional producer.
    #[derive(Copy)]
    ProducerId(i64);
    /// The name of a group.
    GroupId(StrBytes);
    /// The name of a topic.
    TopicName(StrBytes);
    /// The name of a transactional producer.
    TransactionalId(StrBytes);
}
