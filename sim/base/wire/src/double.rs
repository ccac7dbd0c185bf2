//! Prints floating-point numbers as Kafka does.

/// Formats a number like Java's `Double.toString`.
pub fn java_double(number: f64) -> String {
    if number == 0.0 || !number.is_finite() || (1e-3..1e7).contains(&number.abs()) {
        return format!("{number:?}").replace("inf", "Infinity");
    }
    let text = format!("{number:E}");
    if text.contains('.') { text } else { text.replace('E', ".0E") }
}

#[cfg(test)]
mod tests {
    #[test]
    fn large_and_small_numbers_get_an_exponent() {
        assert_eq!(
            [0.0, 0.001, 1e-4, 9_999_999.0, 1e7, -10_485_760.0].map(super::java_double),
            ["0.0", "0.001", "1.0E-4", "9999999.0", "1.0E7", "-1.048576E7"]
        );
    }
}
