//! Writes and reads each type of field.

use bytes::Bytes;
use uuid::Uuid;

use crate::decode::Decoder;
use crate::encode::Encoder;
use crate::{BrokerId, DecodeError, GroupId, ProducerId, Shape, StrBytes, TopicName, TransactionalId};

/// The bytes of a length in versions that are not flexible.
const SHORT: usize = 2;
const LONG: usize = 4;
/// The elements for which an array gets room before any is read. Its count alone proves nothing.
const FIRST_ELEMENTS: usize = 16;

/// A message, or a part of one.
pub trait Field: Sized {
    /// The layout.
    const SHAPE: Shape;

    /// Writes the value.
    fn put(&self, out: &mut Encoder<'_>);

    /// Reads a value.
    fn get(from: &mut Decoder<'_>) -> Self;

    /// Writes a value that can be null. A structure has a byte in front for that.
    fn put_nullable(value: Option<&Self>, out: &mut Encoder<'_>) {
        out.bytes(&[if value.is_some() { 1 } else { 0xff }]);
        if let Some(value) = value {
            value.put(out);
        }
    }

    /// Reads a value that can be null.
    fn get_nullable(from: &mut Decoder<'_>) -> Option<Self> {
        (i8::get(from) >= 0).then(|| Self::get(from))
    }
}

impl<T: Field> Field for Option<T> {
    const SHAPE: Shape = Shape::Nullable(&T::SHAPE);

    fn put(&self, out: &mut Encoder<'_>) {
        T::put_nullable(self.as_ref(), out);
    }

    fn get(from: &mut Decoder<'_>) -> Self {
        T::get_nullable(from)
    }
}

impl<T: Field> Field for Box<T> {
    const SHAPE: Shape = T::SHAPE;

    fn put(&self, out: &mut Encoder<'_>) {
        T::put(self, out);
    }

    fn get(from: &mut Decoder<'_>) -> Self {
        Box::new(T::get(from))
    }
}

macro_rules! fixed {
    ($($type:ty: $size:literal, $put:expr, $get:expr;)*) => {$(
        impl Field for $type {
            const SHAPE: Shape = Shape::Fixed($size);

            fn put(&self, out: &mut Encoder<'_>) {
                out.bytes(&$put(*self));
            }

            fn get(from: &mut Decoder<'_>) -> Self {
                $get(from.fixed::<$size>())
            }
        }
    )*};
}

fixed! {
    bool: 1, |value| [u8::from(value)], |bytes| bytes != [0];
    i8: 1, i8::to_be_bytes, i8::from_be_bytes;
    i16: 2, i16::to_be_bytes, i16::from_be_bytes;
    u16: 2, u16::to_be_bytes, u16::from_be_bytes;
    i32: 4, i32::to_be_bytes, i32::from_be_bytes;
    i64: 8, i64::to_be_bytes, i64::from_be_bytes;
    f64: 8, f64::to_be_bytes, f64::from_be_bytes;
    Uuid: 16, Uuid::into_bytes, Uuid::from_bytes;
    BrokerId: 4, |id: BrokerId| id.to_be_bytes(), |bytes| BrokerId(i32::from_be_bytes(bytes));
    ProducerId: 8, |id: ProducerId| id.to_be_bytes(), |bytes| ProducerId(i64::from_be_bytes(bytes));
}

/// `put` and `get` for a type whose length also says whether it is null.
macro_rules! never_null {
    () => {
        fn put(&self, out: &mut Encoder<'_>) {
            Self::put_nullable(Some(self), out);
        }

        fn get(from: &mut Decoder<'_>) -> Self {
            let position = from.position();
            Self::get_nullable(from).unwrap_or_else(|| {
                from.impossible(position, -1);
                Self::default()
            })
        }
    };
}

impl Field for Bytes {
    const SHAPE: Shape = Shape::Bytes;
    never_null!();

    fn put_nullable(value: Option<&Self>, out: &mut Encoder<'_>) {
        out.length(value.map(Bytes::len), LONG);
        out.bytes(value.map_or(&[], |bytes| bytes));
    }

    fn get_nullable(from: &mut Decoder<'_>) -> Option<Self> {
        from.length(LONG).map(|size| from.bytes(size))
    }
}

impl Field for StrBytes {
    const SHAPE: Shape = Shape::Str;
    never_null!();

    fn put_nullable(value: Option<&Self>, out: &mut Encoder<'_>) {
        out.length(value.map(|text| text.len()), SHORT);
        out.bytes(value.map_or(&[], |text| text.as_bytes()));
    }

    fn get_nullable(from: &mut Decoder<'_>) -> Option<Self> {
        let size = from.length(SHORT)?;
        let position = from.position();
        StrBytes::from_utf8(from.bytes(size)).inspect_err(|_| from.fail(DecodeError::Utf8 { position })).ok()
    }
}

macro_rules! named_strings {
    ($($name:ident),*) => {$(
        impl Field for $name {
            const SHAPE: Shape = Shape::Str;
            never_null!();

            fn put_nullable(value: Option<&Self>, out: &mut Encoder<'_>) {
                StrBytes::put_nullable(value.map(|name| &name.0), out);
            }

            fn get_nullable(from: &mut Decoder<'_>) -> Option<Self> {
                StrBytes::get_nullable(from).map($name)
            }
        }
    )*};
}

named_strings!(GroupId, TopicName, TransactionalId);

impl<T: Field> Field for Vec<T> {
    const SHAPE: Shape = Shape::Array(&T::SHAPE);
    never_null!();

    fn put_nullable(value: Option<&Self>, out: &mut Encoder<'_>) {
        out.length(value.map(Vec::len), LONG);
        for element in value.map_or(&[][..], Vec::as_slice) {
            element.put(out);
        }
    }

    fn get_nullable(from: &mut Decoder<'_>) -> Option<Self> {
        let position = from.position();
        let count = from.length(LONG)?;
        let size = if let Shape::Fixed(size) = T::SHAPE { Some(size) } else { None };
        let count = from.claim(position, count, size);

        let mut elements = Vec::new();
        while elements.len() < count && !from.has_failed() {
            if elements.len() == elements.capacity() {
                elements.reserve_exact(elements.len().max(FIRST_ELEMENTS).min(count - elements.len()));
            }
            elements.push(T::get(from));
        }
        Some(elements)
    }
}
