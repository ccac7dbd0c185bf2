//! The questions of `trial-registry-client` against the API.

use serde_json::json;
use trial_registry_client::{Answer, NewSchema, Reference, RegistryError, Schemas};
use trial_schema_formats::{SchemaId, SchemaType};
use trial_wire::http::{HttpResponse, StatusCode};

use crate::{Registry, invoice, order};

struct Session {
    registry: Registry,
    schemas: Schemas,
    requests: usize,
}

impl Session {
    fn new() -> Session {
        Session { registry: Registry::new(), schemas: Schemas::default(), requests: 0 }
    }

    fn ask<T>(&mut self, question: impl FnMut(&mut Schemas) -> Answer<T>) -> Result<T, RegistryError> {
        self.schemas.wait(question, |request| {
            self.requests += 1;
            request.encode(&mut Default::default()).unwrap();
            Ok(self.registry.respond(&request))
        })
    }
}

fn new_schema(schema_type: SchemaType, text: &str) -> NewSchema {
    NewSchema { schema_type, text: text.into(), references: Vec::new(), normalize: false }
}

pub fn new_order(fields: &str) -> NewSchema {
    new_schema(SchemaType::Avro, order(fields)["schema"].as_str().unwrap())
}

#[test]
fn a_subject_is_registered_read_and_deleted() {
    let mut session = Session::new();
    let subject = "é/x y?-value";
    let (first, breaking) = (new_order("a"), new_order("a b"));
    assert_eq!(session.ask(|it| it.register(subject, &first)), Ok(1));
    assert_eq!(session.registry.ask("GET /subjects"), json!([subject]));

    session.schemas.refresh();
    let refusal = session.ask(|it| it.register(subject, &breaking));
    assert!(
        matches!(&refusal, Err(RegistryError::Incompatible { message }) if message.contains("Order.b")),
        "{refusal:?}"
    );

    let found = session.ask(|it| it.look_up(subject, &first)).unwrap();
    assert_eq!((found.version, found.id, found.schema.canonical()), (1, 1, &*first.text));

    assert_eq!(session.ask(|it| it.delete_subject(subject, false)), Ok(()));
    assert!(matches!(
        session.ask(|it| it.look_up(subject, &first)),
        Err(RegistryError::NotFound { code: 40401, .. })
    ));
    assert_eq!(session.ask(|it| it.register(subject, &first)), Ok(1));
    assert_eq!(session.ask(|it| it.latest(subject)).unwrap().version, 2);
}

#[test]
fn only_answers_that_can_change_are_asked_for_again() {
    let mut session = Session::new();
    assert!(matches!(
        session.ask(|it| it.by_id(1.into(), "")),
        Err(RegistryError::NotFound { code: 40403, .. })
    ));
    session.registry.register("s", order("a"));
    session.ask(|it| it.by_id(1.into(), "")).unwrap();
    assert_eq!(session.ask(|it| it.latest("s")).unwrap().version, 1);

    session.registry.register("s", order("a b?"));
    assert_eq!(session.ask(|it| it.latest("s")).unwrap().version, 1);
    session.schemas.refresh();
    assert_eq!(session.ask(|it| it.latest("s")).unwrap().version, 2);
    session.ask(|it| it.by_id(1.into(), "")).unwrap();
    assert_eq!(session.requests, 4);
}

#[test]
fn references_are_followed_from_an_id_or_a_guid() {
    let mut session = Session::new();
    session.registry.register("order", order("a"));
    session.registry.register("invoice", invoice("order", 1));
    let references = vec![Reference { name: "Invoice".into(), subject: "invoice".into(), version: 1 }];
    let list =
        NewSchema { references, ..new_schema(SchemaType::Avro, r#"{"type":"array","items":"Invoice"}"#) };
    assert_eq!(session.ask(|it| it.register("list", &list)), Ok(3));

    let guid = session.registry.ask("GET /schemas/ids/3")["guid"].as_str().unwrap().replace('-', "");
    for id in [SchemaId::Number(3), SchemaId::Guid(u128::from_str_radix(&guid, 16).unwrap().to_be_bytes())] {
        let schema = session.ask(|it| it.by_id(id, "")).unwrap();
        assert_eq!(schema.validate(&json!([{ "order": { "a": 1 } }])), Ok(()));
    }
    assert_eq!(session.requests, 5);
}

#[test]
fn normalizing_makes_two_spellings_one_schema() {
    let mut session = Session::new();
    let ids = [r#"{"type":"string","title":"a"}"#, r#"{"title":"a","type":"string"}"#].map(|text| {
        session
            .ask(|it| it.register("s", &NewSchema { normalize: true, ..new_schema(SchemaType::Json, text) }))
    });
    assert_eq!(ids, [Ok(1), Ok(1)]);
}

#[test]
fn odd_servers_get_a_clear_error() {
    let error = |status, body: &dyn Fn(usize) -> String| {
        let mut count = 0..;
        let send = |_| Ok(HttpResponse::new(status, body(count.next().unwrap())));
        Schemas::default().wait(|it| it.by_id(1.into(), ""), send).unwrap_err().to_string()
    };
    assert!(
        error(StatusCode::OK, &|_| invoice("a", 1).to_string())
            .ends_with("in a circle through the subject `a`")
    );
    assert!(
        error(StatusCode::OK, &|n| invoice(&n.to_string(), 1).to_string())
            .ends_with("more than 100 in a chain")
    );
    assert!(
        error(StatusCode::OK, &|_| "<html>".into())
            .starts_with("the answer is not that of a schema registry")
    );
    assert!(error(StatusCode::OK, &|_| "{}".into()).ends_with("`schema` is missing"));
    assert!(error(StatusCode::UNAUTHORIZED, &|_| String::new()).ends_with("401 Unauthorized"));
}
