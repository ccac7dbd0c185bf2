//! Compression codecs for record batches.

mod gzip;
mod lz4_frame;
mod snappy;
mod zstd_frame;

use std::io::{self, Read};

use bytes::Bytes;

/// The initial size of the decompression buffer, in bytes.
const FIRST_ALLOCATION: usize = 4096;

/// A compression codec. The discriminant is its id in the batch attributes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Compression {
    /// No compression.
    #[default]
    None = 0,
    /// gzip (RFC 1952).
    Gzip = 1,
    /// Snappy, in the framing of snappy-java (`\x82SNAPPY\0`), as Kafka's clients write it.
    Snappy = 2,
    /// LZ4 frames.
    Lz4 = 3,
    /// Zstandard (KIP-110).
    Zstd = 4,
}

/// An error while decompressing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CodecError {
    /// The input is not valid for the codec.
    #[error("{}: {what}", codec.title())]
    Corrupt {
        /// The codec.
        codec: Compression,
        /// The codec's error message.
        what: String,
    },
    /// The output would exceed the caller's limit.
    #[error("{}: expands to more than {limit} bytes", codec.title())]
    TooLarge {
        /// The codec.
        codec: Compression,
        /// The caller's limit.
        limit: usize,
    },
}

impl Compression {
    /// Looks up a codec by its id in the batch attributes.
    pub fn from_id(id: u8) -> Option<Compression> {
        Some(match id {
            0 => Compression::None,
            1 => Compression::Gzip,
            2 => Compression::Snappy,
            3 => Compression::Lz4,
            4 => Compression::Zstd,
            _ => return None,
        })
    }

    /// Parses a `compression.type` value.
    pub fn from_name(name: &str) -> Option<Compression> {
        Some(match name {
            "none" | "uncompressed" => Compression::None,
            "gzip" => Compression::Gzip,
            "snappy" => Compression::Snappy,
            "lz4" => Compression::Lz4,
            "zstd" => Compression::Zstd,
            _ => return None,
        })
    }

    /// Returns the name that error messages use. They can reach the trace hash.
    fn title(self) -> &'static str {
        match self {
            Compression::None => "None",
            Compression::Gzip => "Gzip",
            Compression::Snappy => "Snappy",
            Compression::Lz4 => "Lz4",
            Compression::Zstd => "Zstd",
        }
    }

    /// Returns the codec's `compression.type` name.
    pub fn name(self) -> &'static str {
        match self {
            Compression::None => "none",
            Compression::Gzip => "gzip",
            Compression::Snappy => "snappy",
            Compression::Lz4 => "lz4",
            Compression::Zstd => "zstd",
        }
    }

    /// Returns Kafka's default level (KIP-390), or 0 for codecs without levels.
    pub const fn default_level(self) -> i32 {
        match self {
            Compression::None | Compression::Snappy => 0,
            Compression::Gzip => -1,
            Compression::Lz4 => 9,
            Compression::Zstd => zstd_frame::LEVEL,
        }
    }

    /// Appends the compressed form of `input` to `out`.
    pub fn compress(self, input: &[u8], out: &mut Vec<u8>) {
        self.compress_at(self.default_level(), input, out);
    }

    /// Like [`Compression::compress`], with an explicit level. Out-of-range levels are clamped.
    ///
    /// - gzip: −1 (the library default) to 9.
    /// - LZ4: 1 to 17. Level 9 uses the fast compressor, and all others use high compression.
    /// - zstd: up to 22.
    pub fn compress_at(self, level: i32, input: &[u8], out: &mut Vec<u8>) {
        match self {
            Compression::None => out.extend_from_slice(input),
            Compression::Gzip => gzip::compress(level, input, out),
            Compression::Snappy => snappy::compress(input, out),
            Compression::Lz4 => lz4_frame::compress(level, input, out),
            Compression::Zstd => zstd_frame::compress(level, input, out),
        }
    }

    /// Decompresses `input`. Uncompressed input is shared, not copied.
    ///
    /// The output buffer grows only as data is decoded, and never beyond `limit` bytes. The codec's own state
    /// is extra: at most 4 MiB for LZ4, and the larger of `limit` and 8 MiB for zstd.
    ///
    /// # Errors
    /// See [`CodecError`].
    pub fn decompress(self, input: &Bytes, limit: usize) -> Result<Bytes, CodecError> {
        let slice: &[u8] = input;
        match self {
            Compression::None => Ok(input.clone()),
            Compression::Gzip => gzip::decompress(slice, limit),
            Compression::Snappy => snappy::decompress(slice, limit),
            Compression::Lz4 => lz4_frame::decompress(slice, limit),
            Compression::Zstd => zstd_frame::decompress(slice, limit),
        }
    }

    fn corrupt(self, what: impl ToString) -> CodecError {
        CodecError::Corrupt { codec: self, what: what.to_string() }
    }

    /// Reads `reader` to the end, doubling the buffer as needed up to `limit`.
    fn drain(self, reader: &mut impl Read, input_len: usize, limit: usize) -> Result<Bytes, CodecError> {
        let mut output = Vec::new();
        let mut filled = 0;
        loop {
            if filled == output.len() {
                if filled == limit {
                    let more = read(reader, &mut [0]).map_err(|error| self.corrupt(error))?;
                    if more > 0 {
                        return Err(CodecError::TooLarge { codec: self, limit });
                    }
                    break;
                }
                let target = filled.max(input_len).saturating_mul(2).max(FIRST_ALLOCATION).min(limit);
                output.reserve_exact(target - filled);
                output.resize(target, 0);
            }
            let n = read(reader, &mut output[filled..]).map_err(|error| self.corrupt(error))?;
            if n == 0 {
                break;
            }
            filled += n;
        }
        output.truncate(filled);
        Ok(Bytes::from(output))
    }
}

/// Reserves `more` bytes, doubling the capacity up to `limit`. The bytes must fit within `limit`.
fn make_room(output: &mut Vec<u8>, more: usize, limit: usize) {
    let length = output.len();
    if output.capacity() - length < more {
        output.reserve_exact(more.max(length).min(limit - length));
    }
}

fn read(reader: &mut impl Read, into: &mut [u8]) -> io::Result<usize> {
    loop {
        match reader.read(into) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

/// A codec with a compression level (KIP-390).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CodecLevel {
    /// The codec.
    pub codec: Compression,
    /// The level; see [`Compression::compress_at`].
    pub level: i32,
}

impl From<Compression> for CodecLevel {
    fn from(codec: Compression) -> CodecLevel {
        CodecLevel { codec, level: codec.default_level() }
    }
}

impl CodecLevel {
    /// Appends the compressed form of `input` to `out`.
    pub fn compress(self, input: &[u8], out: &mut Vec<u8>) {
        self.codec.compress_at(self.level, input, out);
    }
}

#[cfg(test)]
mod tests;
