//! The binary form of what instances tell each other and keep on disk.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub(crate) fn encode(value: &impl Serialize) -> Bytes {
    postcard::to_vec(value).expect("plain data can be written to memory").into()
}

pub(crate) fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    postcard::from_bytes(bytes).ok()
}
