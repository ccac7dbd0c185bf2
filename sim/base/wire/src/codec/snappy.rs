//! The Snappy codec. Writes snappy-java framing, as Kafka's clients do, and also reads the raw Snappy that
//! some clients send.

use bytes::Bytes;

use super::{CodecError, Compression, make_room};

/// The snappy-java stream header: magic, version and minimum compatible version.
pub(super) const HEADER: &[u8; 16] = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";
/// The prefix that distinguishes framed from raw Snappy.
const MAGIC: &[u8] = HEADER.first_chunk::<8>().expect("the header contains the magic").as_slice();
/// Input bytes per chunk. This is snappy-java's default.
const CHUNK: usize = 32 * 1024;
/// Snappy's maximum expansion ratio: a three-byte instruction copies at most 64 bytes.
const EXPANSION_MAX: usize = 22;

/// Appends the framed form of `input` to `out`.
pub(super) fn compress(input: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(HEADER);
    let mut encoder = snap::raw::Encoder::new();
    for chunk in input.chunks(CHUNK) {
        let start = out.len() + 4;
        out.resize(start + snap::raw::max_compress_len(chunk.len()), 0);
        let written = encoder
            .compress(chunk, &mut out[start..])
            .expect("the buffer fits the worst-case compressed size");
        out.truncate(start + written);
        let length = u32::try_from(written).expect("a chunk is small");
        out[start - 4..start].copy_from_slice(&length.to_be_bytes());
    }
}

/// Decompresses framed or raw Snappy.
pub(super) fn decompress(input: &[u8], limit: usize) -> Result<Bytes, CodecError> {
    let mut decoder = snap::raw::Decoder::new();
    let mut output = Vec::new();
    if !input.starts_with(MAGIC) {
        unsnap(&mut decoder, input, &mut output, limit)?;
        return Ok(Bytes::from(output));
    }
    let corrupt = |what| Compression::Snappy.corrupt(what);
    let mut rest = input;
    while !rest.is_empty() {
        // Streams may be concatenated, each with its own header.
        if rest.starts_with(MAGIC) {
            let header = rest.get(..HEADER.len()).ok_or_else(|| corrupt("the header is cut off"))?;
            if header[12..] != HEADER[12..] {
                return Err(corrupt("its framing needs a newer version than 1"));
            }
            rest = &rest[HEADER.len()..];
            continue;
        }
        let (length, after) =
            rest.split_first_chunk().ok_or_else(|| corrupt("a chunk's length is cut off"))?;
        let length = usize::try_from(u32::from_be_bytes(*length)).unwrap_or(usize::MAX);
        let (chunk, after) = after.split_at_checked(length).ok_or_else(|| corrupt("a chunk is cut off"))?;
        unsnap(&mut decoder, chunk, &mut output, limit)?;
        rest = after;
    }
    Ok(Bytes::from(output))
}

/// Appends one raw snappy block's content to `output`, which must not grow beyond `limit`.
fn unsnap(
    decoder: &mut snap::raw::Decoder,
    block: &[u8],
    output: &mut Vec<u8>,
    limit: usize,
) -> Result<(), CodecError> {
    let codec = Compression::Snappy;
    let length = snap::raw::decompress_len(block).map_err(|error| codec.corrupt(error))?;
    if length > limit - output.len() {
        return Err(CodecError::TooLarge { codec, limit });
    }
    if length > block.len().saturating_mul(EXPANSION_MAX) {
        return Err(codec.corrupt("it claims more content than it can hold"));
    }
    let start = output.len();
    make_room(output, length, limit);
    output.resize(start + length, 0);
    let written = decoder.decompress(block, &mut output[start..]).map_err(|error| codec.corrupt(error))?;
    output.truncate(start + written);
    Ok(())
}
