//! Transforms of headers (KIP-145).

use std::sync::Arc;

use bytes::Bytes;

use super::object::Object;
use super::{Apply, Side};
use crate::convert::parse_header;
use crate::{ConnectError, Data, Header, Settings};

pub(super) fn insert_header(settings: &mut Settings<'_>, _: Side) -> Apply {
    let name = Bytes::from(settings.required("header").to_owned());
    let header = Header { name, value: parse_header(settings.required("value.literal")) };

    Arc::new(move |record, _| {
        record.headers.push(header.clone());
        Ok(true)
    })
}

pub(super) fn drop_headers(settings: &mut Settings<'_>, _: Side) -> Apply {
    let names = settings.required_list("headers");

    Arc::new(move |record, _| {
        record.headers.retain(|header| names.iter().all(|name| header.name != name.as_bytes()));
        Ok(true)
    })
}

pub(super) fn header_from(settings: &mut Settings<'_>, side: Side) -> Apply {
    let (fields, headers) = (settings.required_list("fields"), settings.required_list("headers"));
    if fields.len() != headers.len() {
        settings
            .error("headers", "'fields' config must have the same number of elements as 'headers' config.");
    }
    settings.required("operation");
    let moves = settings.choice("operation", &[("copy", false), ("move", true)]);

    Arc::new(move |record, _| {
        let data = std::mem::take(side.of(record));
        let mut object = Object::open(if data.is_null() { Data::Null } else { data }, "header from")?;
        for (field, name) in fields.iter().zip(&headers) {
            let value = match object.get(field) {
                Some(member) => member.clone().into_data(),
                None if object.has_schema() => {
                    return Err(ConnectError::data(format!("{field} is not a valid field name")));
                }
                None => Data::Null,
            };
            record.headers.push(Header { name: name.clone().into(), value });
        }

        object.members.retain(|member| !moves || fields.iter().all(|field| **field != *member.field.name));
        *side.of(record) = object.close();
        Ok(true)
    })
}
