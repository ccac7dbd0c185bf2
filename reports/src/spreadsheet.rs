//! Writes CSV (RFC 4180) that a spreadsheet can open safely.

pub(crate) fn table(header: &[&str], rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(header).expect("writing to a Vec cannot fail");
    for row in rows {
        writer.write_record(&row).expect("every row has as many fields as the header");
    }
    let bytes = writer.into_inner().expect("writing to a Vec cannot fail");
    String::from_utf8(bytes).expect("the fields are UTF-8")
}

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
