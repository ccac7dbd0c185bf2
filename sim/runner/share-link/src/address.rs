//! Writes a link as text, and reads it as mail and chat hand it on.
//!
//! A fragment has no character that a shell or a URL treats specially, so whatever was added on the way can be taken
//! off again. The version comes last, which shows that nothing is missing.

use std::io::{Read, Write};
use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::Compression;
use flate2::read::ZlibDecoder;
use flate2::write::ZlibEncoder;
use percent_encoding::percent_decode_str;

use crate::choices::is_default;
use crate::{Choices, Link, LinkError, TRACE_DIGITS, VERSION};

/// The longest link. Linux passes no argument above 128 KiB.
pub(crate) const CHARS_MAX: usize = 100_000;
pub(crate) const UNPACKED_BYTES_MAX: usize = 512 << 10;
pub(crate) const NAME_CHARS_MAX: usize = 60;
/// Each program that forwards a link may encode it once more.
const ENCODINGS_MAX: usize = 3;

/// Returns true if an argument is meant as a link, even a broken one.
pub fn is_link(text: &str) -> bool {
    let text = text.to_lowercase();
    let has_fragment =
        text.split_once('#').is_some_and(|(base, rest)| base.is_empty() || rest.contains("/seed-"));
    has_fragment || text.contains("://") || text.contains("%3a%2f%2f")
}

impl Link {
    /// Writes the link for the page at `base`.
    ///
    /// # Errors
    /// [`LinkError::TooLarge`].
    pub fn address(&self, base: &str) -> Result<String, LinkError> {
        let page = base.split('#').next().unwrap_or_default();
        let mut address = format!("{page}#{}/seed-{}", self.name, self.seed);
        if !is_default(&self.choices) {
            address += &format!("/with-{}", pack(&self.choices)?);
        }
        address.extend(self.trace.iter().map(|trace| format!("/trace-{trace}")));
        address += &format!("/v{}", self.version);

        if address.len() > CHARS_MAX { Err(LinkError::TooLarge) } else { Ok(address) }
    }
}

impl FromStr for Link {
    type Err = LinkError;

    fn from_str(text: &str) -> Result<Link, LinkError> {
        if text.len() > CHARS_MAX {
            return Err(LinkError::TooLarge);
        }
        let fragment = fragment(text).ok_or(LinkError::CutOff)?;
        let (parts, version) =
            fragment.rsplit_once("/v").filter(|(_, version)| is_version(version)).ok_or(LinkError::CutOff)?;

        read_parts(parts, version).map_err(|error| match error {
            LinkError::Damaged(_) if version != VERSION => LinkError::OtherVersion(version.to_owned()),
            error => error,
        })
    }
}

/// Finds the fragment, without line breaks, marks of quoting, a tracker's parameters and the end of a sentence.
fn fragment(text: &str) -> Option<String> {
    let mut text = text.to_owned();
    for _ in 0..ENCODINGS_MAX {
        text = percent_decode_str(&text).decode_utf8_lossy().into_owned();
        text.retain(|c| !c.is_whitespace() && !"=>\\\u{ad}\u{200b}\u{feff}".contains(c));
    }

    let (_, fragment) = text.rsplit_once('#')?;
    let fragment = fragment.split(['&', '?', '|']).next()?;
    Some(fragment.trim_end_matches(|c: char| !c.is_ascii_alphanumeric()).to_owned())
}

fn is_version(text: &str) -> bool {
    let numbers = Vec::from_iter(text.split('-').next().unwrap_or_default().split('.'));
    let is_printable = text.len() <= NAME_CHARS_MAX && text.chars().all(|c| is_plain(c) || c == '.');
    is_printable && numbers.len() == 3 && numbers.iter().all(|number| number.parse::<u32>().is_ok())
}

pub(crate) fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_".contains(c)
}

fn read_parts(parts: &str, version: &str) -> Result<Link, LinkError> {
    let mut parts = parts.split('/').peekable();
    let is_name = |name: &&str| (1..=NAME_CHARS_MAX).contains(&name.len()) && name.chars().all(is_plain);
    let name = parts.next().filter(is_name).ok_or(LinkError::Damaged("name"))?.to_owned();

    let mut take = |prefix: &str| parts.next_if(|part| part.starts_with(prefix))?.strip_prefix(prefix);
    let seed = take("seed-").and_then(|seed| seed.parse().ok()).ok_or(LinkError::Damaged("seed"))?;
    let choices = take("with-").map(unpack).transpose()?.unwrap_or_default();
    let trace = take("trace-").map(str::to_owned);

    let is_hash = |text: &str| text.len() == TRACE_DIGITS && text.chars().all(|c| c.is_ascii_hexdigit());
    if !trace.as_deref().is_none_or(is_hash) || parts.next().is_some() {
        return Err(LinkError::Damaged("last part"));
    }
    Ok(Link { name, seed, choices, trace, version: version.to_owned(), has_stand_ins: false })
}

fn pack(choices: &Choices) -> Result<String, LinkError> {
    let json = serde_json::to_vec(choices).expect("choices are plain data");
    if json.len() > UNPACKED_BYTES_MAX { Err(LinkError::TooLarge) } else { Ok(compress(&json)) }
}

pub(crate) fn compress(bytes: &[u8]) -> String {
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::best());
    let packed = encoder.write_all(bytes).and_then(|()| encoder.finish());
    URL_SAFE_NO_PAD.encode(packed.expect("it writes to memory"))
}

fn unpack(packed: &str) -> Result<Choices, LinkError> {
    const DAMAGED: LinkError = LinkError::Damaged("scenario");
    let bytes = URL_SAFE_NO_PAD.decode(packed).map_err(|_| DAMAGED)?;

    let mut json = Vec::new();
    ZlibDecoder::new(&bytes[..])
        .take(UNPACKED_BYTES_MAX as u64 + 1)
        .read_to_end(&mut json)
        .map_err(|_| DAMAGED)?;
    if json.len() > UNPACKED_BYTES_MAX {
        return Err(LinkError::TooLarge);
    }

    let choices: Choices = serde_json::from_slice(&json).map_err(|_| DAMAGED)?;
    choices.values()?;
    Ok(choices)
}
