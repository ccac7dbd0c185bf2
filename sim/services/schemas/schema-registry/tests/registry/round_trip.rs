//! A schema in any form that the registry serves can be sent back, and nothing changes.

use proptest::prelude::*;
use proptest::sample::subsequence;

use super::*;

/// A schema whose `@` stands for any choice of members, and the schema that it refers to.
struct Family {
    schema_type: &'static str,
    frame: &'static str,
    separator: &'static str,
    members: &'static [&'static str],
    reference: (&'static str, &'static str),
}

static FAMILIES: [Family; 4] = [
    Family {
        schema_type: "AVRO",
        frame: "{'z':1e-5,'name':'shop.Order','aliases':['b.B','A'],'type':'record','fields':[@]}",
        separator: ",",
        members: &[
            "{'name':'price','type':'money.Money'}",
            "{'name':'fees','type':{'type':'map','values':['null','money.Money']},'default':{}}",
            "{'name':'unit','type':'money.Unit','default':'EUR'}",
            "{'name':'next','type':['null','Order'],'default':null,'doc':'é'}",
            "{'name':'rate','type':'double','default':0.0001,'y':{'b':1,'a':2}}",
            "{'name':'id','type':{'type':'fixed','name':'Id','namespace':'','size':4},'order':'ignore'}",
            "{'name':'at','type':{'logicalType':'timestamp-millis','type':'long'},'aliases':['t','s']}",
        ],
        reference: (
            "money.Money",
            "{'type':'record','name':'money.Money','fields':[\
                {'name':'unit','type':{'type':'enum','name':'Unit','symbols':['EUR']}}]}",
        ),
    },
    Family {
        schema_type: "JSON",
        frame: "{ 'type': 'object', 'properties': {@} }",
        separator: ",",
        members: &[
            "'price': {'$ref':'money.json'}",
            "'next': {'oneOf':[{'type':'null'},{'$ref':'#'}]}",
            "'rate': {'type':'number','minimum':1.0E-4,'maximum':1.50,'default':1}",
            "'é': {'enum':[{'b':1,'a':2},null]}",
        ],
        reference: ("money.json", "{'type':'number'}"),
    },
    Family {
        schema_type: "PROTOBUF",
        frame: "syntax = 'proto3'; package io.confluent.shop; import 'money.proto'; import 'confluent/meta.proto';\
            option java_package = 'x'; message Order { @ } service S { rpc F (Order) returns (stream Order) {} }",
        separator: " ",
        members: &[
            "Money unit_price = 1;",
            "map<string, Order> parts = 2;",
            "optional int32 count = 3 [deprecated = true, json_name = 'N'];",
            "oneof how { string card = 5; int32 voucher = 4; }",
            "string name = 6 [(confluent.field_meta) = { tags: ['PII'] params: { key: 'a' value: 'b' } }];",
            "string mail = 9 [(.confluent.field_meta).tags = 'PII'];",
            "int32 own = 7 [(my.option) = 3];",
            "enum State { NEW = 0; OLD = -1; } State state = 8;",
            "message Line { repeated int32 n = 1 [packed = false]; } reserved 20 to 22, 10;",
        ],
        reference: ("money.proto", "syntax = 'proto3'; message Money { int64 cents = 1; }"),
    },
    Family {
        schema_type: "PROTOBUF",
        frame: "syntax = 'proto2'; import public 'money.proto'; message Order { @ }",
        separator: " ",
        members: &[
            "required Money price = 1;",
            "optional double rate = 2 [default = 1e-5];",
            "optional bytes key = 3 [default = '\\xff\\n'];",
            "repeated group Line = 4 { optional string note = 1 [default = 'é']; }",
            "extensions 100 to max; extend Order { optional int32 extra = 100; }",
        ],
        reference: ("money.proto", "message Money { optional int64 cents = 1; }"),
    },
];

fn schemas() -> impl Strategy<Value = (usize, Vec<&'static str>)> {
    (0..FAMILIES.len()).prop_flat_map(|index| {
        let members = FAMILIES[index].members;
        (Just(index), subsequence(members, 0..=members.len()).prop_shuffle())
    })
}

proptest! {
    // Each case fills four registries.
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn a_served_schema_is_the_version_that_it_came_from((family, members) in schemas()) {
        for release in Release::ALL {
            for normalize in [false, true] {
                assert_is_taken_back(Registry::of(release), &FAMILIES[family], &members, normalize);
            }
        }
    }
}

#[test]
fn the_fullest_schema_of_each_family_is_taken_back() {
    for family in &FAMILIES {
        assert_is_taken_back(Registry::of(Release::default()), family, family.members, false);
    }
}

fn assert_is_taken_back(mut registry: Registry, family: &Family, members: &[&str], normalize: bool) {
    let Family { schema_type, frame, separator, reference: (name, referenced), .. } = *family;
    let body = |text: &str| json!({ "schemaType": schema_type, "schema": text.replace('\'', "\"") });
    let references = json!([{ "name": name, "subject": "money", "version": 1 }]);
    let original = with(body(&frame.replace('@', &members.join(separator))), "references", references);

    registry.send("PUT /config", json!({ "normalize": normalize }));
    assert_eq!(registry.register("money", body(referenced)), 1);
    assert_eq!(registry.register("a", original), 2);

    for format in ["", "serialized", "resolved"] {
        let mut served = registry.ask(&format!("GET /schemas/ids/2?format={format}"));
        if format == "resolved" && schema_type == "AVRO" {
            // Avro 1.11 lets no type be defined both in a reference and in the schema.
            served["references"].take();
        }

        let records = registry.topic.len();
        assert_eq!(registry.register("a", served.clone()), 2, "{served}");
        assert_eq!(registry.send("POST /subjects/a", served.clone())["version"], 1, "{served}");
        let tested = registry.send("POST /compatibility/subjects/a/versions/1", served.clone());
        assert_eq!((&tested["is_compatible"], registry.topic.len()), (&json!(true), records), "{served}");

        // A copy in another subject is served in the same way.
        let copy = registry.register(&format!("copy-{format}"), served.clone());
        let again = registry.ask(&format!("GET /schemas/ids/{copy}?format={format}"));
        assert_eq!(again["schema"], served["schema"]);
    }
}
