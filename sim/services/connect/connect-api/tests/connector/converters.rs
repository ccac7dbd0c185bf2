//! Bytes in, bytes out.

use bytes::Bytes;
use trial_connect_api::{Converter, ConverterRole, Data, Settings};
use trial_registry_client::Schemas;
use trial_schema_formats::Datum;

use crate::{decode, encode, encoded_text, properties, ready};

const PLAIN: &str = "JsonConverter schemas.enable=false";

const ENVELOPE: &str = concat!(
    r#"{"schema":{"type":"struct","fields":[{"type":"int32","optional":false,"field":"id"},"#,
    r#"{"type":"string","optional":true,"default":"new","field":"state"},"#,
    r#"{"type":"bytes","optional":false,"name":"org.apache.kafka.connect.data.Decimal","version":1,"#,
    r#""parameters":{"scale":"2"},"field":"price"},"#,
    r#"{"type":"int64","optional":true,"name":"org.apache.kafka.connect.data.Timestamp","version":1,"field":"at"},"#,
    r#"{"type":"map","keys":{"type":"int8","optional":false},"values":{"type":"array","#,
    r#""items":{"type":"double","optional":false},"optional":false},"optional":false,"field":"m"}],"#,
    r#""optional":false,"name":"order"},"#,
    r#""payload":{"id":7,"state":"a\"b","price":"BNI=","at":1700000000000,"m":[[1,[0.5,1.0E10]]]}}"#
);

#[test]
fn an_envelope_comes_back_byte_for_byte() {
    let data = decode("JsonConverter", ENVELOPE.as_bytes()).unwrap();
    assert_eq!(
        data.datum().unwrap().field("price"),
        Some(&Datum::Decimal { unscaled: 1234.into(), scale: 2 })
    );
    assert_eq!(encoded_text("org.apache.kafka.connect.json.JsonConverter", &data), ENVELOPE);
    assert!(encoded_text(&format!("{PLAIN} decimal.format=numeric"), &data).contains(r#""price":12.34,"#));
}

#[test]
fn a_missing_field_gets_its_default_or_fails() {
    let without = |member: &str| decode("Json", ENVELOPE.replace(member, "").as_bytes());
    let data = without(r#""state":"a\"b","#).unwrap();
    assert_eq!(data.datum().unwrap().field("state"), Some(&Datum::Text("new".to_owned())));
    assert_eq!(
        without(r#""id":7,"#).unwrap_err().message,
        "Invalid null value for a required field, in \"id\""
    );
}

#[test]
fn plain_json_needs_schemas_turned_off() {
    let json = r#"{"z":1,"a":[true,null,"é"]}"#;
    assert!(decode("Json", json.as_bytes()).unwrap_err().message.contains("set schemas.enable=false"));

    let data = decode(PLAIN, json.as_bytes()).unwrap();
    assert_eq!(encoded_text(PLAIN, &data), json);
    assert_eq!(encoded_text("Json", &data), format!(r#"{{"schema":null,"payload":{json}}}"#));
    assert_eq!(encoded_text("Json", &Data::Null), "tombstone");
}

#[test]
fn no_damage_to_an_envelope_panics() {
    for (index, _) in ENVELOPE.char_indices() {
        assert!(index == 0 || decode("Json", &ENVELOPE.as_bytes()[..index]).is_err());
        for byte in [b'9', b'"', b'-', 0xff] {
            let mut damaged = ENVELOPE.as_bytes().to_vec();
            damaged[index] = byte;
            if let Ok(data) = decode("Json", &damaged) {
                encode("Json", &data).unwrap();
            }
        }
    }
    assert!(decode(PLAIN, "[".repeat(100_000).as_bytes()).is_err());
}

#[test]
fn strings_have_javas_form() {
    let data = decode("Json", ENVELOPE.replace("1700000000000", "null").as_bytes()).unwrap();
    assert_eq!(encoded_text("String", &data), r#"Struct{id=7,state=a"b,price=12.34,m={1=[0.5, 1.0E10]}}"#);
    assert_eq!(encoded_text("String", &decode(PLAIN, br#"{"a":null,"b":"x"}"#).unwrap()), "{a=null, b=x}");
}

#[test]
fn bytes_and_numbers_take_only_their_own_type() {
    let bytes = Bytes::from_static(b"\x00\x00\x01\x00");
    let passed = encode("ByteArray", &Data::Bytes(bytes.clone())).unwrap().unwrap();
    assert_eq!(passed.as_ptr(), bytes.as_ptr());
    assert_eq!(
        encode("ByteArray", &Data::text("x")).unwrap_err().message,
        "Invalid schema type for ByteArrayConverter: STRING"
    );

    let number = decode("Integer", &bytes).unwrap();
    assert_eq!(
        (number.to_string(), encode("Integer", &number).unwrap()),
        ("256".to_owned(), Some(bytes.clone()))
    );
    assert!(decode("Long", &bytes).is_err());
}

#[test]
fn headers_get_the_narrowest_type() {
    let (mut converter, mut schemas) = (Converter::default_for(ConverterRole::Header), Schemas::default());
    for (text, type_name) in [("true", "BOOLEAN"), ("300", "INT64"), ("1.5", "FLOAT64"), ("1e5x", "STRING")] {
        let data = ready(converter.decode("t", Some(&Bytes::from(text)), &mut schemas)).unwrap();
        assert_eq!(data.type_name(), type_name);
        assert_eq!(ready(converter.encode("t", &data, &mut schemas)).unwrap().unwrap(), text);
    }
}

#[test]
fn a_registry_converter_names_what_it_lacks() {
    const AVRO: &str = "AvroConverter schema.registry.url=http://registry:8081";
    assert!(decode(AVRO, b"{}").unwrap_err().message.contains("Unknown magic byte!"));
    assert!(decode(AVRO, &[0, 0, 0, 0, 1]).unwrap_err().message.ends_with("add [registry] to the scenario"));
    assert!(encode(AVRO, &decode(PLAIN, b"{}").unwrap()).unwrap_err().message.ends_with("has no schema"));

    let errors = |text| {
        let config = properties(text);
        Settings::validate(&config, |settings| Converter::read(settings, ConverterRole::Key)).errors
    };
    assert!(errors("key.converter=AvroConverter").contains_key("key.converter.schema.registry.url"));
    assert!(
        errors("key.converter=org.apache.kafka.connect.storage.JsonConverter")["key.converter"][0]
            .ends_with("Did you mean org.apache.kafka.connect.json.JsonConverter?")
    );
    assert!(errors("key.converter=Xml")["key.converter"][0].contains("Class Xml could not be found"));
}

#[test]
fn another_vendors_converter_reads_its_own_records_and_passes_on_all_others() {
    const OTHER: &str = "io.apicurio.registry.utils.converter.AvroConverter";
    let written = encode(OTHER, &Data::text("a")).unwrap().unwrap();
    assert_eq!(decode(OTHER, &written).unwrap(), Data::text("a"));
    assert_eq!(decode(OTHER, b"\0\x01").unwrap(), Data::Bytes(b"\0\x01"[..].into()));
}
