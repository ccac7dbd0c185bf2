//! The Zstandard codec.

use std::cell::RefCell;

use bytes::Bytes;
use zstd::zstd_safe::{CCtx, DCtx, compress_bound, get_error_name, get_frame_content_size};

use super::{CodecError, Compression};

/// The level at which Kafka's clients compress by default.
pub(super) const LEVEL: i32 = 3;
/// Log2 of the window size that is always allowed, however small the caller's limit. At levels up to 19,
/// encoders may declare a window this large even for small content.
const WINDOW_LOG_MIN: u32 = 23;
/// Log2 of the largest allowed window. This is zstd's own default.
const WINDOW_LOG_MAX: u32 = 27;
/// Frames that claim a higher expansion ratio are streamed, instead of allocating the declared size up front.
const PLAUSIBLE_EXPANSION: usize = 100;

thread_local! {
    /// Reused because a new context queries CPU features, which takes microseconds on a virtual machine. Each
    /// use starts a new frame, so no state carries over.
    static CONTEXTS: RefCell<(CCtx<'static>, DCtx<'static>)> = RefCell::new((CCtx::create(), DCtx::create()));
}

/// Compresses `input` as one frame and appends it to `out`.
pub(super) fn compress(level: i32, input: &[u8], out: &mut Vec<u8>) {
    let start = out.len();
    out.resize(start + compress_bound(input.len()), 0);
    let written = CONTEXTS.with_borrow_mut(|(context, _)| context.compress(&mut out[start..], input, level));
    out.truncate(
        start + written.map_err(get_error_name).expect("the buffer fits the worst-case compressed size"),
    );
}

/// Decompresses one or more frames.
pub(super) fn decompress(input: &[u8], limit: usize) -> Result<Bytes, CodecError> {
    let codec = Compression::Zstd;
    if let Some(size) = plausible_size(input)
        && size <= limit
    {
        let mut output = vec![0; size];
        let written = CONTEXTS.with_borrow_mut(|(_, context)| context.decompress(&mut output[..], input));
        if written == Ok(size) {
            return Ok(Bytes::from(output));
        }
        // The input has several frames or is corrupt. The streaming decoder handles both.
    }
    let mut decoder = zstd::Decoder::with_buffer(input).map_err(|error| codec.corrupt(error))?;
    let window_log = (usize::BITS - limit.leading_zeros()).clamp(WINDOW_LOG_MIN, WINDOW_LOG_MAX);
    decoder.window_log_max(window_log).map_err(|error| codec.corrupt(error))?;
    codec.drain(&mut decoder, input.len(), limit)
}

/// Returns the first frame's declared content size, unless it is missing or suggests a decompression bomb.
fn plausible_size(input: &[u8]) -> Option<usize> {
    let size = usize::try_from(get_frame_content_size(input).ok()??).ok()?;
    (size <= input.len().saturating_mul(PLAUSIBLE_EXPANSION)).then_some(size)
}
