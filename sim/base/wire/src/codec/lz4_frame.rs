//! The LZ4 codec.
//!
//! Kafka's clients write frames of independent 64 KiB blocks without checksums. This module encodes and
//! decodes those block by block, because the library's frame API sets up a large context for every frame.
//! Other frames go through the library.

use std::cell::RefCell;

use bytes::Bytes;
use lzzzz::{lz4, lz4_hc, lz4f};

use super::{CodecError, Compression, make_room};

/// Magic, flags (version 01, independent blocks, no checksums), block size (64 KiB), header checksum.
const HEADER: [u8; 7] = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];
/// The maximum uncompressed block size, in bytes.
const BLOCK: usize = 64 * 1024;
/// The bit in a block's length that marks it as uncompressed.
const STORED: u32 = 1 << 31;
/// The library's highest compression level.
const LEVEL_MAX: i32 = 12;

/// Compresses `input` as one frame and appends it to `out`.
pub(super) fn compress(level: i32, input: &[u8], out: &mut Vec<u8>) {
    // Kafka's clients use the fast compressor at the default level.
    let hc_level = (level != Compression::Lz4.default_level()).then(|| level.clamp(1, LEVEL_MAX));
    COMPRESSED.with_borrow_mut(|scratch| compress_with(scratch, hc_level, input, out));
}

fn compress_with(scratch: &mut Vec<u8>, hc_level: Option<i32>, input: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(&HEADER);
    for chunk in input.chunks(BLOCK) {
        let bound = lz4::max_compressed_size(chunk.len());
        if scratch.len() < bound {
            scratch.resize(bound, 0);
        }
        // Neither compressor clears its table per block. Clearing 16 KiB takes longer than compressing a
        // small batch.
        let length = match hc_level {
            None => lz4::compress(chunk, scratch, lz4::ACC_LEVEL_DEFAULT),
            Some(level) => lz4_hc::compress(chunk, scratch, level),
        };
        let length = length.expect("the buffer fits the worst-case compressed size");
        let (content, flag) = if length < chunk.len() { (&scratch[..length], 0) } else { (chunk, STORED) };
        let length = u32::try_from(content.len()).expect("a chunk is small") | flag;
        // Avoid excess capacity, because logs keep batches for a long time.
        out.reserve_exact(4 + content.len() + 4);
        out.extend_from_slice(&length.to_le_bytes());
        out.extend_from_slice(content);
    }
    out.extend_from_slice(&[0; 4]);
}

/// Decompresses one frame.
pub(super) fn decompress(input: &[u8], limit: usize) -> Result<Bytes, CodecError> {
    match input.strip_prefix(&HEADER) {
        Some(blocks) => decompress_blocks(blocks, limit),
        None => decompress_any(input, limit),
    }
}

thread_local! {
    /// Decompression buffer, reused because zeroing 64 KiB costs more than decoding most blocks. Stale
    /// content is never read.
    static SCRATCH: RefCell<Vec<u8>> = RefCell::new(vec![0; BLOCK]);
    /// Compression buffer, reused for the same reason.
    static COMPRESSED: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

fn decompress_blocks(rest: &[u8], limit: usize) -> Result<Bytes, CodecError> {
    SCRATCH.with_borrow_mut(|scratch| decompress_into(scratch, rest, limit))
}

fn decompress_into(scratch: &mut [u8], mut rest: &[u8], limit: usize) -> Result<Bytes, CodecError> {
    let codec = Compression::Lz4;
    let mut output = Vec::new();
    loop {
        let (length, after) =
            rest.split_first_chunk().ok_or_else(|| codec.corrupt("the frame has no end mark"))?;
        let length = u32::from_le_bytes(*length);
        if length == 0 {
            return Ok(Bytes::from(output));
        }

        let size = usize::try_from(length & !STORED).expect("a usize has at least 32 bits");
        if size > BLOCK {
            return Err(codec.corrupt("a block is larger than 64 KiB"));
        }
        let (block, after) =
            after.split_at_checked(size).ok_or_else(|| codec.corrupt("a block is cut off"))?;
        rest = after;

        let content = if length & STORED != 0 {
            block
        } else {
            let written = lz4::decompress(block, scratch).map_err(|error| codec.corrupt(error))?;
            &scratch[..written]
        };

        if content.len() > limit - output.len() {
            return Err(CodecError::TooLarge { codec, limit });
        }
        make_room(&mut output, content.len(), limit);
        output.extend_from_slice(content);
    }
}

fn decompress_any(input: &[u8], limit: usize) -> Result<Bytes, CodecError> {
    let codec = Compression::Lz4;
    // Find the frame's end ourselves: the library accepts truncated frames and reads past complete ones.
    let frame = first_frame(input).ok_or_else(|| codec.corrupt("the frame is cut off, or is none"))?;
    let mut decoder = lz4f::BufReadDecompressor::new(frame).map_err(|error| codec.corrupt(error))?;
    codec.drain(&mut decoder, input.len(), limit)
}

/// Returns the frame at the start of `input` if it is complete. Does not validate block content.
fn first_frame(input: &[u8]) -> Option<&[u8]> {
    let (&flags, mut rest) = input.strip_prefix(&HEADER[..4])?.split_first()?;
    let has = |flag: u8, size: usize| if flags & flag != 0 { size } else { 0 };
    let block_checksum = has(0x10, 4);
    let content_checksum = has(0x04, 4);
    // Skip the block size byte, the optional content size and dictionary id, and the header checksum.
    rest = rest.get(1 + has(0x08, 8) + has(0x01, 4) + 1..)?;
    loop {
        let (length, after) = rest.split_first_chunk()?;
        let length = u32::from_le_bytes(*length);
        if length == 0 {
            let after = after.get(content_checksum..)?;
            return Some(&input[..input.len() - after.len()]);
        }
        let size = usize::try_from(length & !STORED).expect("a usize has at least 32 bits");
        rest = after.get(size.checked_add(block_checksum)?..)?;
    }
}
