//! Converters, transforms and settings, each from the properties that people write.

mod converters;
mod routers;
mod settings;
mod transforms;

use std::task::Poll;

use bytes::Bytes;
use trial_connect_api::{ConnectError, Converter, ConverterRole, Data, Properties, Settings};
use trial_registry_client::Schemas;

/// Reads `NAME=VALUE` between white space.
fn properties(text: &str) -> Properties {
    let pairs = text.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Makes a value converter. Its settings follow its class, without their prefix.
fn converter(text: &str) -> Converter {
    let config = properties(&format!("value.converter={}", text.replace(' ', " value.converter.")));
    Settings::parse(&config, |settings| Converter::read(settings, ConverterRole::Value)).unwrap().unwrap()
}

fn ready<T>(poll: Poll<T>) -> T {
    let Poll::Ready(value) = poll else { panic!("it waits for the registry") };
    value
}

fn decode(text: &str, bytes: &[u8]) -> Result<Data, ConnectError> {
    ready(converter(text).decode("t", Some(&Bytes::copy_from_slice(bytes)), &mut Schemas::without_registry()))
}

fn encode(text: &str, data: &Data) -> Result<Option<Bytes>, ConnectError> {
    ready(converter(text).encode("t", data, &mut Schemas::without_registry()))
}

fn encoded_text(text: &str, data: &Data) -> String {
    let bytes = encode(text, data).unwrap();
    bytes.map_or("tombstone".to_owned(), |bytes| String::from_utf8(bytes.into()).unwrap())
}
