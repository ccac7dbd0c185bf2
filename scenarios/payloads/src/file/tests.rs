use std::io::Write as _;

use expect_test::expect;
use proptest::prelude::*;

use super::*;

fn folder(files: &[(&str, &[u8])]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("there is room");
    for (name, contents) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().expect("it is in the folder")).expect("there is room");
        fs::write(path, contents).expect("there is room");
    }
    folder
}

fn values(contents: &Contents) -> Vec<String> {
    let value = |i| String::from_utf8_lossy(contents.corpus.value(i)).into_owned();
    (0..contents.corpus.len() as u64).map(value).collect()
}

/// Writes a temporary file and reads it back as a corpus.
fn file(name: &str, contents: &[u8], value_bytes: Option<u32>) -> (String, Vec<String>) {
    let folder = folder(&[(name, contents)]);
    let contents = read(&folder.path().join(name), value_bytes).expect("it has records");
    assert!(!contents.made_up);
    (contents.about.clone(), values(&contents))
}

fn gzip(contents: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(contents).expect("in-memory writes cannot fail");
    encoder.finish().expect("in-memory writes cannot fail")
}

const ORDERS: &str = "{\"id\":1}\n{\"id\":22}\n{\"id\":333}\n";

#[test]
fn each_line_is_a_record_however_it_was_saved() {
    let utf16: Vec<u8> = format!("\u{feff}{ORDERS}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let zstd = zstd::bulk::compress(ORDERS.as_bytes(), 3).expect("in-memory I/O cannot fail");
    for (how, bytes) in [
        ("as it is", ORDERS.as_bytes().to_vec()),
        ("no last line break", ORDERS.trim_end().as_bytes().to_vec()),
        ("CRLF", ORDERS.replace('\n', "\r\n").into_bytes()),
        ("CR", ORDERS.replace('\n', "\r").into_bytes()),
        ("empty lines", format!("\n \n{}\r\n", ORDERS.replace('\n', "\n\n")).into_bytes()),
        ("a byte order mark", format!("\u{feff}{ORDERS}").into_bytes()),
        ("gzip", gzip(ORDERS.as_bytes())),
        ("UTF-16 in gzip", gzip(&utf16)),
        ("UTF-16", utf16),
        ("zstd", zstd),
    ] {
        let (about, values) = file("orders.jsonl", &bytes, None);
        assert_eq!(about, "3 JSON lines of orders.jsonl, 9 bytes on average", "{how}");
        assert_eq!(values, ["{\"id\":1}", "{\"id\":22}", "{\"id\":333}"], "{how}");
    }
}

#[test]
fn lines_that_are_not_json_are_lines() {
    let log = b"[INFO] started\n{not json}\n[INFO] stopped\n";
    let (about, values) = file("server.log", log, None);
    assert_eq!(about, "3 lines of server.log, 13 bytes on average");
    assert_eq!(values, ["[INFO] started", "{not json}", "[INFO] stopped"]);
}

#[test]
fn with_a_size_lines_are_joined_and_cut() {
    let text = "one\ntwo\n\nthree\n";
    let (about, values) = file("words", text.replace('\n', "\r\n").as_bytes(), Some(5));
    assert_eq!(about, "2 values of 5 bytes, cut from 3 lines of words");
    assert_eq!(values, ["one\nt", "wo\nth"]);
    // The record size limit does not apply to lines that get split.
    let long = "x".repeat(2_500_000);
    let (about, values) = file("long", format!("{long}\nlast").as_bytes(), Some(1_000_000));
    assert_eq!(about, "2 values of 1,000,000 bytes, cut from 2 lines of long");
    assert!(values.iter().all(|value| value.len() == 1_000_000));
}

#[test]
fn a_size_splits_text_evenly() {
    let text = bytes::Bytes::from("some words of a text\n".repeat(50));
    let before = Corpus::new(text.as_chunks::<64>().0.iter().map(|value| text.slice_ref(value)).collect());
    let (_, values) = file("text", &text, Some(64));
    let before: Vec<&[u8]> = (0..before.len() as u64).map(|i| before.value(i).as_ref()).collect();
    assert_eq!(values.iter().map(String::as_bytes).collect::<Vec<_>>(), before);
}

#[test]
fn each_file_of_a_folder_is_a_record() {
    let binary = [0xff, 0xfe, 0x00, 0xd8];
    let files: [(&str, &[u8]); 8] = [
        ("b/2.json", b"{\n  \"id\": 2\n}\n"),
        ("b/10.json.gz", &gzip(b"ten")),
        ("a.txt", b"first"),
        ("c.bin", &binary),
        ("d.txt", "\u{feff}marked".as_bytes()),
        ("empty", b""),
        ("empty.gz", &gzip(b"")),
        (".hidden", b"hidden"),
    ];
    let folder = folder(&files);
    let contents = read(folder.path(), None).expect("it has records");
    let records: Vec<_> =
        (0..contents.corpus.len() as u64).map(|i| contents.corpus.value(i).to_vec()).collect();
    assert_eq!(records, [&b"first"[..], b"ten", b"{\n  \"id\": 2\n}\n", &binary, b"marked"]);
    assert!(contents.about.starts_with("5 files of ") && contents.about.ends_with(", 6 bytes on average"));
    let cut = read(folder.path(), Some(8)).expect("it has records");
    assert_eq!(values(&cut)[0], "firstten");
    fs::write(folder.path().join("large"), vec![b'x'; 1_500_000]).expect("there is room");
    let cut = read(folder.path(), Some(1_000_000)).expect("it has records");
    assert!(cut.about.starts_with("1 value of 1,000,000 bytes, cut from 6 files of "), "{}", cut.about);
}

#[test]
fn a_large_file_is_sampled_over_all_of_its_length() {
    let text: String = (0..10_000).map(|i| format!("{i:08}\n")).collect();
    let folder = folder(&[("numbers", text.as_bytes())]);
    let contents = read_within(&folder.path().join("numbers"), None, 1_000 * 40).expect("it has records");
    expect!["625 of 10,000 lines of numbers, sampled evenly, 8 bytes on average"].assert_eq(&contents.about);
    let numbers: Vec<u32> = values(&contents).iter().map(|value| value.parse().expect("a number")).collect();
    assert!(numbers.is_sorted() && numbers[0] < 16 && numbers[624] >= 9_984);
}

#[test]
fn read_whole_returns_the_file_verbatim() {
    let folder = folder(&[("payload.data", b"\xef\xbb\xbfa\r\n\0\n")]);
    let contents = read_whole(&folder.path().join("payload.data")).expect("a record");
    assert_eq!(contents.about, "payload.data, 8 bytes, the same in every record");
    assert_eq!(contents.corpus.value(0).as_ref(), b"\xef\xbb\xbfa\r\n\0\n");
}

#[test]
fn read_text_accepts_what_editors_save() {
    let utf16: Vec<u8> = "\u{feff}name: é\r\n".encode_utf16().flat_map(u16::to_be_bytes).collect();
    let files: [(&str, &[u8]); 5] = [
        ("utf16", &utf16),
        ("unmarked", &utf16[2..]),
        ("latin1", b"a\ncaf\xe9"),
        ("empty", b""),
        ("large", &vec![b' '; 1_000_001]),
    ];
    let folder = folder(&files);
    let read = |name| read_text(&folder.path().join(name)).map_err(|error| error.what);
    assert_eq!(read("utf16").as_deref(), Ok("name: é\r\n"));
    assert_eq!(read("empty").as_deref(), Ok(""));
    assert_eq!(read("latin1").as_deref(), Ok("a\ncafé"));
    assert_eq!(read("unmarked").unwrap_err(), "contains NUL bytes; save it as UTF-8");
    assert!(read("large").unwrap_err().starts_with("is larger than 1 MB"));
    assert_eq!(read("").unwrap_err(), "is a folder; expected a file");
}

#[test]
fn unusable_files_are_rejected_with_a_fix() {
    let cut_off = gzip(ORDERS.repeat(100).as_bytes());
    let long = format!("short\n{}\n", "x".repeat(1_000_001));
    let large = vec![b'x'; 1_000_001];
    let wide = format!("[{}{{}}]", "{},".repeat(400_000));
    let files: [(&str, &[u8]); 11] = [
        ("empty", b""),
        ("mark", "\u{feff}".as_bytes()),
        ("blank", b"\n\r\n  \n"),
        ("binary", b"PAR1\0\0\x15"),
        ("cut-off.gz", &cut_off[..40]),
        ("long", long.as_bytes()),
        ("document.json", b"[\n  {\n    \"id\": 1\n  }\n]\n"),
        ("line.json", wide.as_bytes()),
        ("list.json", b"[{\"id\":1},{\"id\":2}]"),
        ("large/file", &large),
        ("hidden/.file", b"hidden"),
    ];
    let folder = folder(&files);
    let message = |(name, value_bytes): (&str, Option<u32>)| {
        let error = read(&folder.path().join(name), value_bytes).expect_err(name).to_string();
        error.replace(&folder.path().display().to_string(), "HERE") + "\n"
    };
    let messages: String = [
        ("empty", None),
        ("mark", None),
        ("blank", None),
        ("blank", Some(1)),
        ("binary", None),
        ("cut-off.gz", None),
        ("long", None),
        ("long", Some(2_000_000)),
        ("document.json", None),
        ("line.json", None),
        ("list.json", None),
        ("large", None),
        ("hidden", None),
        ("document.jsn", None),
        ("nowhere", None),
        ("nowhere/at/all", None),
        ("/dev/zero", None),
    ]
    .map(message)
    .concat();
    expect![[r#"
        HERE/empty: is empty; expected one record per line
        HERE/mark: is empty; expected one record per line
        HERE/blank: has only empty lines; expected one record per line
        HERE/blank: has only empty lines; expected one record per line
        HERE/binary: contains NUL bytes; use a text file, or a folder with one file per record
        HERE/cut-off.gz: compressed data is truncated; copy it again
        HERE/long: line 2 is over the record size limit (1,000,000 bytes); remove it, or set a record size to split it
        HERE/long: has 1,000,008 bytes, too few for one value of 2,000,000 bytes; choose a smaller size
        HERE/document.json: is a single JSON document; convert it to one record per line with `jq -c '.[]'`
        HERE/line.json: is a single JSON document; convert it to one record per line with `jq -c '.[]'`
        HERE/list.json: is a single JSON document; convert it to one record per line with `jq -c '.[]'`
        HERE/large/file: is over the record size limit (1,000,000 bytes); remove it, or set a record size to split it
        HERE/hidden: has no non-empty files; expected one file per record
        HERE/document.jsn: there is no such file or folder; did you mean "HERE/document.json"?
        HERE/nowhere: there is no such file or folder; check the contents of HERE
        HERE/nowhere/at/all: there is no such file or folder; there is no folder HERE/nowhere/at either
        /dev/zero: is a device or a pipe; save its data to a regular file first
    "#]].assert_eq(&messages);
    let whole = read_whole(&folder.path().join("hidden")).expect_err("a folder").to_string();
    assert!(whole.ends_with("is a folder; expected a file containing one record"), "{whole}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn arbitrary_bytes_are_read_or_rejected(
        start in prop::sample::select(vec![&b""[..], &[0x1f, 0x8b], &[0x28, 0xb5, 0x2f, 0xfd], &[0xff, 0xfe], b"[", b"{"]),
        rest in prop::collection::vec(any::<u8>(), 0..200),
        value_bytes in prop::option::of(0u32..100),
    ) {
        let folder = folder(&[("file", &[start, &rest].concat())]);
        for path in [folder.path().join("file"), folder.path().to_owned()] {
            if let Ok(contents) = read(&path, value_bytes) {
                let sizes = (0..contents.corpus.len() as u64).map(|i| contents.corpus.value(i).len());
                prop_assert!(sizes.clone().all(|size| size > 0));
                prop_assert!(value_bytes.is_none_or(|bytes| sizes.clone().all(|size| size == bytes.max(1) as usize)));
            }
        }
    }

    #[test]
    fn a_text_has_as_many_records_as_lines(lines in prop::collection::vec("[ -Z\\]-z|ä-ü]{0,30}", 1..20)) {
        let expected: Vec<&String> = lines.iter().filter(|line| !line.trim_ascii().is_empty()).collect();
        prop_assume!(!expected.is_empty());
        let (_, values) = file("text", lines.join("\r\n").as_bytes(), None);
        prop_assert_eq!(values.iter().collect::<Vec<_>>(), expected);
    }
}

#[test]
fn a_runs_corpus_keeps_every_record_whole() {
    let all: Vec<String> = (0..5_000).map(|n| format!("{{\"ü\":{n}}}")).collect();
    for text in
        [all.join("\n"), format!("\u{feff}{}\r\n", all.join("\r\n")), format!("[\n{}]", all.join(",\n"))]
    {
        let corpus = super::records("orders", &text.into(), 3).unwrap();
        assert!((0..corpus.len() as u64).map(|n| corpus.value(n)).eq(&all));
    }
}
