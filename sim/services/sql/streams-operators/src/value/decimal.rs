//! Exact decimal numbers.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use num_bigint::{BigInt, Sign};

/// The most digits of a number that needs no allocation.
const NARROW_DIGITS: u32 = 38;

/// A number of up to [`Decimal::DIGITS_MAX`] digits. Operations return `None` if the result needs more.
/// `1.0` equals `1.00`.
#[derive(Clone, Debug)]
pub struct Decimal(Digits);

#[derive(Clone, Debug)]
enum Digits {
    /// The bytes of an `i128`, whose alignment would make every `Value` larger.
    Narrow { unscaled: [u8; 16], scale: u8 },
    /// More than [`NARROW_DIGITS`] digits.
    Wide { unscaled: Arc<BigInt>, scale: u8 },
}

/// A way to drop digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    /// Fails unless the digits are zeros.
    Exact,
    /// Towards zero.
    Down,
    /// Towards negative infinity.
    Floor,
    /// Towards positive infinity.
    Ceiling,
    /// To the nearest; ties go away from zero.
    HalfUp,
    /// To the nearest; ties go towards positive infinity.
    HalfCeiling,
}

impl Rounding {
    /// Returns the step from the truncated number, given the sign of the dropped part and its size against a half.
    fn step(self, sign: i8, against_half: Ordering) -> Option<i8> {
        let away = match self {
            Rounding::Exact if sign != 0 => return None,
            Rounding::Exact | Rounding::Down => false,
            Rounding::Floor => sign < 0,
            Rounding::Ceiling => sign > 0,
            Rounding::HalfUp => against_half.is_ge(),
            Rounding::HalfCeiling => against_half.is_gt() || (against_half.is_eq() && sign > 0),
        };
        Some(if away { sign } else { 0 })
    }
}

impl Decimal {
    /// The largest precision and scale: enough for a product of five `DECIMAL(38, 18)`.
    pub const DIGITS_MAX: u8 = 200;

    /// Creates `unscaled` times ten to the power of `-scale`.
    pub fn new(unscaled: i128, scale: i32) -> Option<Decimal> {
        match u8::try_from(scale) {
            Ok(scale @ ..=Self::DIGITS_MAX) if unscaled.unsigned_abs() < 10u128.pow(NARROW_DIGITS) => {
                Some(Decimal(Digits::Narrow { unscaled: unscaled.to_le_bytes(), scale }))
            }
            _ => Decimal::from_wide(unscaled.into(), scale),
        }
    }

    pub(crate) fn from_wide(unscaled: BigInt, scale: i32) -> Option<Decimal> {
        if scale.unsigned_abs() > Self::DIGITS_MAX.into() {
            return None;
        }
        let unscaled = unscaled * wide_power(scale.min(0).unsigned_abs());
        let scale = scale.max(0) as u8;

        match i128::try_from(&unscaled) {
            Ok(narrow) if narrow.unsigned_abs() < 10u128.pow(NARROW_DIGITS) => {
                Some(Decimal(Digits::Narrow { unscaled: narrow.to_le_bytes(), scale }))
            }
            _ => (unscaled.magnitude() < wide_power(Self::DIGITS_MAX.into()).magnitude())
                .then(|| Decimal(Digits::Wide { unscaled: Arc::new(unscaled), scale })),
        }
    }

    /// Parses text such as `-1.50` or `1.5e3`, keeping trailing zeros.
    pub fn parse(text: &str) -> Option<Decimal> {
        let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let unsigned = number.strip_prefix(['-', '+']).unwrap_or(number);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let digits = || whole.bytes().chain(fraction.bytes());
        if digits().next().is_none() || !digits().all(|digit| digit.is_ascii_digit()) {
            return None;
        }

        let scale = i32::try_from(fraction.len()).ok()?.checked_sub(exponent.parse().ok()?)?;
        let sign = if number.starts_with('-') { -1 } else { 1 };
        let significant = digits().skip_while(|digit| *digit == b'0').map(|digit| digit - b'0');
        let count = significant.clone().count();
        if count <= NARROW_DIGITS as usize {
            Decimal::new(significant.fold(0, |n, digit| n * 10 + i128::from(digit)) * sign, scale)
        } else if count <= Self::DIGITS_MAX.into() {
            Decimal::from_wide(significant.fold(BigInt::ZERO, |n, digit| n * 10 + digit) * sign, scale)
        } else {
            None
        }
    }

    /// Converts the shortest text that identifies `x`, cut to the largest scale.
    pub fn from_f64(x: f64) -> Option<Decimal> {
        Decimal::parse(&format!("{x:e}"))
            .or_else(|| Decimal::parse(&format!("{x:.*}", usize::from(Self::DIGITS_MAX))))
    }

    /// Returns the nearest double.
    pub fn to_f64(&self) -> f64 {
        match self.narrow() {
            // Both operands are exact up to here, so the division rounds correctly.
            Some(unscaled) if self.precision() <= 15 => {
                unscaled as f64 / 10i64.pow(self.scale().into()) as f64
            }
            _ => self.to_string().parse().unwrap_or(f64::NAN),
        }
    }

    /// Returns the number of digits after the point.
    pub fn scale(&self) -> u8 {
        let (Digits::Narrow { scale, .. } | Digits::Wide { scale, .. }) = self.0;
        scale
    }

    /// Returns the smallest precision of a type that holds this number at its scale.
    pub fn precision(&self) -> u8 {
        let digits = match self.narrow() {
            Some(unscaled) => unscaled.unsigned_abs().max(1).ilog10() as u8 + 1,
            None => self.wide().magnitude().to_string().len() as u8,
        };
        digits.max(self.scale())
    }

    /// Returns the part before the point. Like Java, it keeps the low bits of one that is too large.
    pub fn whole(&self) -> i128 {
        if let Some((unscaled, unit)) = self.narrow().zip(power(self.scale().into())) {
            return unscaled / unit;
        }
        let low_bits = (self.wide() / wide_power(self.scale().into())) & BigInt::from(u128::MAX);
        u128::try_from(low_bits).expect("the mask has 128 bits").cast_signed()
    }

    /// Drops the sign.
    pub fn abs(&self) -> Decimal {
        let scale = self.scale();
        Decimal(match self.narrow() {
            Some(unscaled) => Digits::Narrow { unscaled: unscaled.abs().to_le_bytes(), scale },
            None => Digits::Wide { unscaled: Arc::new(BigInt::from(self.wide().into_parts().1)), scale },
        })
    }

    /// Changes the scale. A negative one rounds to tens, hundreds and so on.
    pub fn round(&self, scale: i32, rounding: Rounding) -> Option<Decimal> {
        if scale > Self::DIGITS_MAX.into() {
            return None;
        }
        let scale = scale.max(-i32::from(Self::DIGITS_MAX));
        if let Ok(larger) = u8::try_from(scale)
            && larger >= self.scale()
        {
            return match self.narrow_at(larger) {
                Some(unscaled) => Decimal::new(unscaled, scale),
                None => Decimal::from_wide(self.wide_at(larger), scale),
            };
        }

        let dropped = scale.abs_diff(self.scale().into());
        if let Some((unscaled, factor)) = self.narrow().zip(power(dropped)) {
            let rest = unscaled % factor;
            let step = rounding.step(rest.signum() as i8, rest.abs().cmp(&(factor / 2)))?;
            return Decimal::new(unscaled / factor + i128::from(step), scale);
        }
        let factor = wide_power(dropped);
        let rest = self.wide() % &factor;
        let step =
            rounding.step(rest.cmp(&BigInt::ZERO) as i8, (rest.magnitude() * 2u8).cmp(factor.magnitude()))?;
        Decimal::from_wide(self.wide() / factor + step, scale)
    }

    /// Converts to `DECIMAL(precision, scale)`.
    pub fn fit(&self, precision: u8, scale: u8, rounding: Rounding) -> Option<Decimal> {
        self.round(scale.into(), rounding).filter(|rounded| rounded.precision() <= precision)
    }

    /// Adds, at the larger scale.
    pub fn plus(&self, other: &Decimal) -> Option<Decimal> {
        self.combine(other, i128::checked_add, |a, b| a + b)
    }

    /// Subtracts, at the larger scale.
    pub fn minus(&self, other: &Decimal) -> Option<Decimal> {
        self.combine(other, i128::checked_sub, |a, b| a - b)
    }

    /// Returns the remainder, at the larger scale. Fails for a divisor of zero.
    pub fn modulo(&self, other: &Decimal) -> Option<Decimal> {
        if other.narrow() == Some(0) { None } else { self.combine(other, i128::checked_rem, |a, b| a % b) }
    }

    /// Multiplies, with `scale` digits after the point. Fails unless that is exact.
    pub fn times(&self, other: &Decimal, scale: u8) -> Option<Decimal> {
        let own_scale = i32::from(self.scale()) + i32::from(other.scale());
        match self.narrow().zip(other.narrow()).and_then(|(a, b)| a.checked_mul(b)) {
            Some(product) if own_scale == i32::from(scale) => Decimal::new(product, own_scale),
            _ => exact_quotient(
                self.wide() * other.wide(),
                BigInt::from(1),
                i32::from(scale) - own_scale,
                scale,
            ),
        }
    }

    /// Divides, with `scale` digits after the point. Fails unless that is exact.
    pub fn divided_by(&self, other: &Decimal, scale: u8) -> Option<Decimal> {
        let shift = i32::from(scale) - i32::from(self.scale()) + i32::from(other.scale());
        let dividend = || self.narrow()?.checked_mul(power(shift.try_into().ok()?)?);
        match (dividend(), other.narrow()) {
            (_, Some(0)) => None,
            (Some(a), Some(b)) => (a % b == 0).then(|| Decimal::new(a / b, scale.into()))?,
            _ => exact_quotient(self.wide(), other.wide(), shift, scale),
        }
    }

    /// Returns the digits without the point, unless there are more than [`NARROW_DIGITS`].
    pub(super) fn narrow(&self) -> Option<i128> {
        if let Digits::Narrow { unscaled, .. } = self.0 { Some(i128::from_le_bytes(unscaled)) } else { None }
    }

    /// Returns the digits without the point.
    pub(crate) fn wide(&self) -> BigInt {
        match &self.0 {
            Digits::Narrow { unscaled, .. } => i128::from_le_bytes(*unscaled).into(),
            Digits::Wide { unscaled, .. } => BigInt::clone(unscaled),
        }
    }

    fn narrow_at(&self, larger_scale: u8) -> Option<i128> {
        self.narrow()?.checked_mul(power((larger_scale - self.scale()).into())?)
    }

    fn wide_at(&self, larger_scale: u8) -> BigInt {
        self.wide() * wide_power((larger_scale - self.scale()).into())
    }

    fn combine(
        &self,
        other: &Decimal,
        narrow: fn(i128, i128) -> Option<i128>,
        wide: fn(BigInt, BigInt) -> BigInt,
    ) -> Option<Decimal> {
        let scale = self.scale().max(other.scale());
        match self.narrow_at(scale).zip(other.narrow_at(scale)).and_then(|(a, b)| narrow(a, b)) {
            Some(unscaled) => Decimal::new(unscaled, scale.into()),
            None => Decimal::from_wide(wide(self.wide_at(scale), other.wide_at(scale)), scale.into()),
        }
    }
}

fn power(exponent: u32) -> Option<i128> {
    10i128.checked_pow(exponent)
}

fn wide_power(exponent: u32) -> BigInt {
    BigInt::from(10).pow(exponent)
}

/// Returns the number whose digits are `dividend / divisor` times ten to the power of `shift`, if that is whole.
fn exact_quotient(dividend: BigInt, divisor: BigInt, shift: i32, scale: u8) -> Option<Decimal> {
    let dividend = dividend * wide_power(shift.max(0).unsigned_abs());
    let divisor = divisor * wide_power(shift.min(0).unsigned_abs());
    (&dividend % &divisor == BigInt::ZERO).then(|| Decimal::from_wide(dividend / divisor, scale.into()))?
}

impl From<i64> for Decimal {
    fn from(n: i64) -> Decimal {
        Decimal(Digits::Narrow { unscaled: i128::from(n).to_le_bytes(), scale: 0 })
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        let scale = self.scale().max(other.scale());
        match self.narrow_at(scale).zip(other.narrow_at(scale)) {
            Some((a, b)) => a.cmp(&b),
            None => self.wide_at(scale).cmp(&other.wide_at(scale)),
        }
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Decimal {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Decimal {}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = usize::from(self.scale());
        let mut write = |is_negative: bool, whole: &dyn fmt::Display, fraction: &dyn fmt::Display| {
            write!(f, "{}{whole}", if is_negative { "-" } else { "" })?;
            if width == 0 { Ok(()) } else { write!(f, ".{fraction:0width$}") }
        };

        if let Some((unscaled, unit)) = self.narrow().zip(power(self.scale().into())) {
            return write(unscaled < 0, &(unscaled.abs() / unit), &(unscaled.abs() % unit));
        }
        let (sign, size) = self.wide().into_parts();
        let unit = wide_power(self.scale().into());
        write(sign == Sign::Minus, &(&size / unit.magnitude()), &(&size % unit.magnitude()))
    }
}
