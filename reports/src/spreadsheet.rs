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
