use trial_schema_formats::Schema;
use trial_schema_formats::SchemaType::Protobuf;

use crate::{codes, parsed, problems, refusal};

fn proto3(body: &str) -> Schema {
    parsed(Protobuf, &format!("syntax = \"proto3\"; package shop; {body}"))
}

fn order(members: &str) -> Schema {
    proto3(&format!("message Order {{ {members} }} message A {{}} message B {{}} enum E {{ ZERO = 0; }}"))
}

/// Checks rows of a reader's members, a writer's members and the codes of their problems.
fn check(rows: &[(&str, &str, &str)]) {
    for (reader, writer, expected) in rows {
        assert_eq!(codes(&order(reader), &order(writer)), *expected, "{reader} reads {writer}");
    }
}

const ORDER: &str = r#"syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";
import "confluent/meta.proto";

option java_package = "com.\"shop\"";

message Order {
  reserved 9 to 11;
  reserved "old";

  map<string, Item> items = 2;
  optional string card = 1 [(confluent.field_meta) = { tags : [ "PII" ] }];
  google.protobuf.Timestamp at = 3;

  oneof payer {
    string name = 5;
    int64 account = 4;
  }

  message Item {}
}
enum State {
  NEW = 0;
}

service Orders {
  rpc Watch (Order) returns (stream Order);
}
"#;

#[test]
fn the_canonical_text_has_no_comments_and_one_layout() {
    let cramped = ORDER.replace('\n', " /* why */ ");
    assert_eq!(parsed(Protobuf, &cramped).canonical(), ORDER);
}

#[test]
fn proto2_keeps_its_groups_defaults_and_extensions() {
    let text = r#"syntax = "proto2";

message Old {
  required bytes key = 1 [default = "\000\377"];
  repeated group Line = 2 {
    optional string note = 3 [
      deprecated = true,
      default = "a\n"
    ];
  }

  extensions 100 to max;
}

extend Old {
  optional double rate = 100 [default = -inf];
}
"#;
    let schema = parsed(Protobuf, text);
    assert_eq!(schema.canonical(), text);
    assert_eq!(parsed(Protobuf, schema.serialized()).can_read(&schema), []);
}

#[test]
fn a_descriptor_in_base64_is_the_same_schema() {
    let from_text = parsed(Protobuf, ORDER);
    let from_descriptor = parsed(Protobuf, from_text.serialized());

    // An entry stays a nested message, because clients count it in a record's indexes.
    assert!(from_descriptor.canonical().contains("repeated .shop.Order.ItemsEntry items = 2"));
    assert!(from_descriptor.canonical().contains(r#"(confluent.field_meta) = { tags : [ "PII" ] }"#));
    assert!(from_descriptor.normalized().canonical().contains("map<string, .shop.Order.Item> items = 2"));
    assert_eq!(from_descriptor.serialized(), from_text.serialized());
    assert_eq!(codes(&from_descriptor, &from_text) + &codes(&from_text, &from_descriptor), "");
}

#[test]
fn normalization_sorts_fields_and_spells_out_types() {
    let one =
        order("A a = 2; oneof x { int32 d = 4; int32 c = 3; } E e = 1 [json_name = 'e', deprecated = true];");
    let other = order(
        "shop.E e = 1 [deprecated = true, json_name = 'e']; .shop.A a = 2; oneof x { int32 c = 3; int32 d = 4; }",
    );
    assert_ne!(one.canonical(), other.canonical());
    assert_eq!(one.normalized().canonical(), other.normalized().canonical());
}

#[test]
fn a_refusal_says_what_is_wrong() {
    assert!(
        refusal(Protobuf, "syntax = \"proto3\";\nmessage A { int32 a = ; }")
            .starts_with("line 2, column 23: ")
    );
    assert!(refusal(Protobuf, "message A { optional B b = 1; }").contains("'B' is not defined"));
    assert!(refusal(Protobuf, "message A { option map_entry = true; }").contains("needs a key"));
    assert!(refusal(Protobuf, "nonsense").contains("neither a .proto file nor"));
}

#[test]
fn a_field_keeps_its_encoding() {
    check(&[
        ("int64 b = 1; string new = 2;", "uint32 a = 1; string old = 3;", ""),
        ("E a = 1; bytes b = 2;", "bool a = 1; repeated string b = 2;", ""),
        ("sint32 a = 1;", "int32 a = 1;", "FIELD_SCALAR_KIND_CHANGED"),
        ("A a = 1;", "bytes a = 1;", "FIELD_KIND_CHANGED"),
        ("A a = 1;", "B a = 1;", "FIELD_NAMED_TYPE_CHANGED"),
        ("repeated int32 a = 1;", "optional int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED"),
        ("map<int64, A> b = 1;", "map<int32, A> a = 1;", ""),
        ("map<string, B> a = 1;", "map<string, A> a = 1;", "FIELD_NAMED_TYPE_CHANGED"),
        ("", "map<string, A> a = 1; message Inner {}", "MESSAGE_REMOVED"),
    ]);
}

#[test]
fn a_oneof_may_not_join_fields_that_were_independent() {
    let (plain, both) = ("int32 a = 1; optional int32 b = 2;", "oneof x { int32 a = 1; int32 b = 2; }");
    let one = "oneof x { int32 a = 1; } int32 b = 2;";
    check(&[
        (one, plain, ""),
        (both, plain, "MULTIPLE_FIELDS_MOVED_TO_ONEOF"),
        (both, one, "FIELD_MOVED_TO_EXISTING_ONEOF"),
        (plain, both, ""),
        ("oneof renamed { int32 a = 1; int32 b = 2; int32 c = 3; }", both, ""),
        ("oneof x { int32 a = 1; }", both, "ONEOF_FIELD_REMOVED"),
        (one, both, "ONEOF_FIELD_REMOVED"),
        ("oneof x { int32 a = 1; } oneof y { int32 b = 2; }", both, "ONEOF_FIELD_REMOVED"),
        ("", both, ""),
        // Confluent's releases miss these.
        ("oneof renamed { string a = 1; }", both, ""),
        (both, "oneof x { int32 a = 1; } oneof y { int32 b = 2; }", ""),
    ]);
}

#[test]
fn required_fields_and_the_package_stay() {
    let (without, with) =
        (parsed(Protobuf, "message A {}"), parsed(Protobuf, "message A { required int32 a = 1; }"));
    assert_eq!(codes(&with, &without), "REQUIRED_FIELD_ADDED");
    let in_oneof = parsed(Protobuf, "message A { oneof x { int32 a = 1; } }");
    assert_eq!(codes(&with, &in_oneof), "REQUIRED_FIELD_ADDED");
    assert_eq!(codes(&without, &with), "REQUIRED_FIELD_REMOVED");
    assert_eq!(codes(&proto3("message A {}"), &without), "PACKAGE_CHANGED");
}

#[test]
fn a_change_in_a_reference_names_its_field() {
    let with_units = |units: &str| {
        let money = proto3(&format!("message Money {{ {units} units = 1; }}"));
        let text = "syntax = 'proto3'; import 'money.proto'; message Order { shop.Money price = 1; }";
        Schema::parse(Protobuf, text, &[("money.proto".into(), money)]).unwrap()
    };
    assert_eq!(codes(&with_units("int64"), &with_units("int32")), "");
    assert_eq!(
        problems(&with_units("double"), &with_units("int32")),
        ["`Money.units`: the reader's `double` is encoded differently from the writer's `int32`"]
    );
}

#[test]
fn well_known_files_need_no_reference() {
    let google = "calendar_period color date datetime dayofweek decimal expr fraction interval latlng money month \
                  phone_number postal_address quaternion timeofday";
    let files = google.split(' ').map(|name| format!("google/type/{name}"));
    let others =
        ["confluent/type/decimal", "confluent/type/variant", "google/protobuf/api"].map(String::from);
    let imports: String = files.chain(others).map(|file| format!("import '{file}.proto';")).collect();

    let schema =
        proto3(&format!("{imports} message A {{ google.type.Money a = 1; confluent.type.Decimal b = 2; }}"));
    assert_eq!(schema.canonical().matches("import").count(), 19);
}
