use trial_workloads::SchemaFile;

use super::*;

const AVRO: &str = r#"{"type": "record", "name": "A", "fields": [{"name": "blob", "type": "bytes"},
    {"name": "order", "type": ["null", {"type": "record", "name": "B", "fields": [{"name": "id", "type": ["null", "long"]}]}]}]}"#;
const PROTOBUF: &str = "syntax = 'proto3'; message A { B order = 1; } message B { string id = 1; }";
const JSON: &str = r#"{"type": "object", "required": ["order"], "properties": {"unset": {"type": "number"}, "order":
    {"type": "object", "required": ["id"], "properties": {"id": {"type": "integer"}}}}}"#;

fn schema(text: &str) -> UserSchema {
    trial_serdes::install();
    SchemaFile { path: Some("a.file".to_owned()), text: text.to_owned(), ..SchemaFile::default() }
        .try_into()
        .unwrap()
}

/// Returns the ids of the seventh generated record, and of its aborted copy.
fn ids(source: &IdSource, encoders: &Encoders<'_>) -> [String; 2] {
    let record = encoders.fill(generated(source, 5..8), source, 5).unwrap().pop().unwrap();
    let input = Prepared { record, input: 0, partition: 0, timestamp: 0 };
    [&input, &to_abort(&input, source, encoders)].map(|input| encoders.id_of(&input.record, source).unwrap())
}

#[test]
fn generated_and_aborted_records_have_their_ids_where_the_user_looks() {
    let fields = ["id", "order.id", "a\"b"].map(|path| IdSource::Field(path.to_owned()));
    for source in fields.into_iter().chain([IdSource::Key, IdSource::Header("event".to_owned())]) {
        assert_eq!(ids(&source, &Encoders::default()), ["7", "1000007"], "{source}");
    }
}

#[test]
fn so_does_an_aborted_record_whose_id_is_in_a_string() {
    let source = IdSource::Field("message.id".to_owned());
    let record =
        InputRecord { value: Some(r#"{"message": "{\"id\": 7}"}"#.into()), ..InputRecord::default() };
    let copy =
        to_abort(&Prepared { record, input: 0, partition: 0, timestamp: 0 }, &source, &Encoders::default());

    assert_eq!(Encoders::default().id_of(&copy.record, &source).as_deref(), Some("1000007"));
}

#[test]
fn so_do_the_records_of_a_schema() {
    let key = schema(r#""string""#);
    for text in [AVRO, PROTOBUF, JSON] {
        let value = schema(text);
        let encoders = Encoders { key: Some(Encoder::new(&key)), value: Some(Encoder::new(&value)) };
        for source in [IdSource::Field("order.id".to_owned()), IdSource::Key] {
            assert_eq!(ids(&source, &encoders), ["7", "1000007"], "{source} of {text}");
        }
    }
}

#[test]
fn given_records_are_encoded_or_named() {
    let [key, value] = [r#""string""#, AVRO].map(schema);
    let encoders = Encoders { key: Some(Encoder::new(&key)), value: Some(Encoder::new(&value)) };
    let record = |value: &'static str| InputRecord {
        key: Some("7".into()),
        value: Some(value.into()),
        headers: Vec::new(),
    };

    let tagged = record(r#"{"blob": "", "order": {"B": {"id": {"long": 3}}}}"#);
    let encoded = encoders.encode(vec![tagged.clone(), record("")]).unwrap();
    assert_eq!(encoded[0].key.as_deref(), Some(&b"\0\0\0\0\x01\x027"[..]));
    assert_eq!(encoders.id_of(&encoded[0], &IdSource::Field("order.id".to_owned())).as_deref(), Some("3"));
    assert_eq!(encoded[1].value, None);

    let error = encoders.encode(vec![tagged, record(r#"{"blob": 1}"#)]).unwrap_err().to_string();
    assert!(
        error.starts_with("the value of input 2 does not fit a.file") && error.contains("blob"),
        "{error}"
    );
}
