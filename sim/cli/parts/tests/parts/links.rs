//! A link with a service is as sealed as any other.

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::Compression;
use flate2::write::ZlibEncoder;
use trial_share_link::Link;

const SMALL: &str =
    "duration = '10s'\n[[topic]]\nname = 'a'\npartitions = 1\nreplication_factor = 1\n[cluster]\nnodes = 1\n";

#[test]
fn a_link_reads_no_script() {
    trial_parts::install();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("any.sql");
    std::fs::write(&file, "-- nothing\n").unwrap();

    let choices = serde_json::json!({ "text": format!("{SMALL}[[query]]\nsql = '{}'", file.display()) });
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(choices.to_string().as_bytes()).unwrap();
    let packed = URL_SAFE_NO_PAD.encode(encoder.finish().unwrap());
    let address = format!("#a/seed-1/with-{packed}/v{}", env!("CARGO_PKG_VERSION"));

    let error = address.parse::<Link>().and_then(|link| link.spec()).unwrap_err().to_string();
    assert!(error.contains("cannot read the file"), "{error}");
}
