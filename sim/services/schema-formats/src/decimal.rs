//! Decimals as text, as bytes, and at another scale.

use num_bigint::{BigInt, Sign};

use crate::{Datum, RecordError};

/// The most digits on either side of the point. Printing takes quadratic time.
pub(crate) const MAX_DIGITS: u32 = 1000;

/// Enough for twice [`MAX_DIGITS`].
const MAX_BYTES: usize = 832;

pub(crate) fn text(unscaled: &BigInt, scale: u32) -> String {
    if scale > MAX_DIGITS {
        return format!("{unscaled}e-{scale}");
    }

    let scale = scale as usize;
    let digits = format!("{:0>width$}", unscaled.magnitude().to_string(), width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let sign = if unscaled.sign() == Sign::Minus { "-" } else { "" };
    let point = if scale == 0 { "" } else { "." };
    format!("{sign}{whole}{point}{fraction}")
}

/// Reads a number as JSON writes it.
pub(crate) fn parse(text: &str) -> Option<Datum> {
    let (digits, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    if whole.len().max(fraction.len()) > MAX_DIGITS as usize || digits.contains('_') {
        return None;
    }

    let scale = fraction.len() as i64 - i64::from(exponent.parse::<i32>().ok()?);
    new(format!("{whole}{fraction}").parse().ok()?, scale)
}

/// Reads digits in two's complement, the highest byte first.
pub(crate) fn from_bytes(bytes: &[u8], scale: i64) -> Result<Datum, RecordError> {
    let read = (bytes.len() <= MAX_BYTES).then(|| new(BigInt::from_signed_bytes_be(bytes), scale));
    read.flatten()
        .ok_or_else(|| RecordError::damaged(format!("the decimal has more than {MAX_DIGITS} digits")))
}

fn new(unscaled: BigInt, scale: i64) -> Option<Datum> {
    let places = u32::try_from(scale.unsigned_abs()).ok().filter(|places| *places <= MAX_DIGITS)?;
    Some(if scale < 0 {
        Datum::Decimal { unscaled: unscaled * power(places), scale: 0 }
    } else {
        Datum::Decimal { unscaled, scale: places }
    })
}

/// Returns the digits of any number at the `wanted` scale, or else at its own. `None` if that would round it.
pub(crate) fn rescaled(number: &Datum, wanted: Option<u32>) -> Option<(BigInt, u32)> {
    let exact = match number {
        Datum::Decimal { .. } => number.clone(),
        Datum::Int(_) | Datum::UInt(_) | Datum::Float(_) | Datum::Double(_) | Datum::Text(_) => {
            parse(&number.as_key())?
        }
        _ => return None,
    };
    let Datum::Decimal { unscaled, scale } = exact else { return None };

    let wanted = wanted.unwrap_or(scale);
    if scale.max(wanted) > MAX_DIGITS {
        return None;
    }
    let factor = power(wanted.abs_diff(scale));
    if wanted >= scale {
        return Some((unscaled * factor, wanted));
    }
    ((&unscaled % &factor).sign() == Sign::NoSign).then(|| (unscaled / factor, wanted))
}

pub(crate) fn precision(unscaled: &BigInt) -> u32 {
    unscaled.magnitude().to_string().len() as u32
}

fn power(exponent: u32) -> BigInt {
    BigInt::from(10).pow(exponent)
}
