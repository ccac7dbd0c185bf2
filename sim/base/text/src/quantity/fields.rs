//! Types for `#[serde(with = "...")]` on a field that a file has as text with a unit.
//!
//! They are types, and not modules, so that the same attribute gives the field its JSON Schema.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::*;

macro_rules! as_text {
    (
        $(#[$doc:meta])*
        $name:ident, $optional:ident: $type:ty, $parse:ident, $format:ident, $wanted:ident, $title:literal, $json:expr
    ) => {
        $(#[$doc])*
        #[derive(Debug)]
        #[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
        #[cfg_attr(feature = "schemars", schemars(with = "String", title = $title, description = $wanted))]
        #[cfg_attr(feature = "schemars", schemars(extend("type" = $json)))]
        pub struct $name;

        impl $name {
            /// Writes the quantity as text.
            ///
            /// # Errors
            /// Fails if the serializer does.
            pub fn serialize<S: Serializer>(value: &$type, serializer: S) -> Result<S::Ok, S::Error> {
                $format(*value).serialize(serializer)
            }

            /// Reads the quantity from text.
            ///
            /// # Errors
            /// Fails if the deserializer does or the text is not a valid quantity.
            pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<$type, D::Error> {
                deserializer.deserialize_str($name)
            }
        }

        impl de::Visitor<'_> for $name {
            type Value = $type;

            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str($wanted)
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<$type, E> {
                $parse(text).map_err(E::custom)
            }
        }

        #[doc = concat!("[`", stringify!($name), "`] for an `Option`, which also needs `#[serde(default)]`.")]
        #[derive(Debug)]
        #[cfg_attr(feature = "schemars", derive(schemars::JsonSchema), schemars(inline, description = ""))]
        pub struct $optional(pub Option<$name>);

        impl $optional {
            /// Writes the quantity as text.
            ///
            /// # Errors
            /// Fails if the serializer does.
            pub fn serialize<S: Serializer>(value: &Option<$type>, serializer: S) -> Result<S::Ok, S::Error> {
                value.map($format).serialize(serializer)
            }

            /// Reads the quantity from text.
            ///
            /// # Errors
            /// Fails if the deserializer does or the text is not a valid quantity.
            pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<$type>, D::Error> {
                use $name as Text;

                #[derive(Deserialize)]
                struct Quantity(#[serde(with = "Text")] $type);

                Ok(Option::<Quantity>::deserialize(deserializer)?.map(|quantity| quantity.0))
            }
        }
    };
}

as_text! {
    /// For a [`Span`].
    SpanText, OptionalSpanText: Span, parse_span, format_span, SPAN, "duration", "string"
}
as_text! {
    /// For an `i64` of nanoseconds.
    SignedSpanText, OptionalSignedSpanText: i64, parse_signed_span, format_signed_span, SIGNED_SPAN, "duration", "string"
}
as_text! {
    /// For a `u64` of bytes per second.
    BandwidthText, OptionalBandwidthText: u64, parse_bandwidth, format_bandwidth, BANDWIDTH, "bandwidth", "string"
}
as_text! {
    /// For a `u64` of bytes.
    BytesText, OptionalBytesText: u64, parse_bytes, format_bytes, BYTES, "size", ["string", "integer"]
}
