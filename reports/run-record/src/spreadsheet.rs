//! Makes text safe for the cell of a spreadsheet.

/// Escapes untrusted text. A leading apostrophe keeps spreadsheets from evaluating it as a formula.
pub fn spreadsheet_text(text: &str) -> String {
    let formula = |c: char| "=+-@\t\r\n＝＋－＠".contains(c);
    let begins = text.trim_start_matches(' ').starts_with(formula);
    if begins { format!("'{text}") } else { text.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_cell_is_a_formula() {
        for text in ["=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "  =1", "＝1"] {
            assert_eq!(spreadsheet_text(text), format!("'{text}"));
        }
        assert_eq!([spreadsheet_text("batch.size=1"), spreadsheet_text("")], ["batch.size=1", ""]);
    }
}
