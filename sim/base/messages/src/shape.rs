//! The layout of messages as data, from which tests make samples of every message and version.

/// The layout of a value on the wire.
#[derive(Debug)]
pub enum Shape {
    /// A fixed number of bytes: a number, a boolean or a UUID.
    Fixed(usize),
    /// A string.
    Str,
    /// Bytes or records.
    Bytes,
    /// An array.
    Array(&'static Shape),
    /// A structure, with its fields in the order of their definition.
    Struct(&'static [(Place, Shape)]),
    /// A value that can be null.
    Nullable(&'static Shape),
}

/// The place of a field in its structure.
#[derive(Clone, Copy, Debug)]
pub struct Place {
    /// The first version that has the field.
    pub first: i16,
    /// The last version that has the field.
    pub last: i16,
    /// The tag, if it is a tagged field.
    pub tag: Option<u32>,
}
