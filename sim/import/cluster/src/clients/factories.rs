//! Finds the files in which a Spring application builds its own clients, and the settings that reach each.
//!
//! In Spring, only code that builds or changes a factory counts. The factory has the settings of `spring.kafka` only if
//! the code passes them on. If it copies a map that cannot be followed, it gets safe values, and a pass is
//! inconclusive. Each file with a producer factory gives a producer. A listener takes the factory in the file that
//! defines its `containerFactory`, or else the least safe one.

use std::path::Path;

use trial_client::properties::ClientKind;

use super::client::is_deciding;
use super::code::{Scope, Source};
use super::tokens::{Kind, Token};
use super::{Application, Clients, plain};
use crate::notes::Gap;

const ADDRESSES: [&str; 2] = ["BOOTSTRAP_SERVERS", "bootstrap.servers"];
/// The calls that copy a map.
const COPIES: &str = "putAll HashMap LinkedHashMap TreeMap ConcurrentHashMap";

/// A file that builds a factory, or changes Spring Boot's.
#[derive(Clone, Copy)]
pub(super) struct Factory<'a> {
    pub scope: Scope<'a>,
    /// Another class from which it gets its settings.
    pub helper: Option<Scope<'a>>,
    /// The number of factories that the file builds.
    pub count: usize,
    /// True if it starts from the settings below `spring.kafka`.
    pub has_boots_settings: bool,
    /// True if it gets settings that Trial cannot follow.
    pub is_incomplete: bool,
}

/// Lists an application's factories. `clients` learns of the other files that have settings.
pub(super) fn find<'a>(app: &Application<'a>, kind: ClientKind, clients: &mut Clients) -> Vec<Factory<'a>> {
    let factories = Vec::from_iter(app.scopes().filter_map(|scope| Factory::read(app, scope, kind)));

    for scope in app.scopes() {
        let is_used =
            factories.iter().flat_map(Factory::code).any(|it| std::ptr::eq(it.source, scope.source));
        let is_of_others = plain::constructs(scope.source, kind).is_some()
            || scope.source.mention(&["StreamsConfig", "@KafkaListener"]).is_some();
        let has_settings =
            scope.settings(kind).iter().any(|it| !ADDRESSES.iter().any(|own| it.name.contains(own)));
        if has_settings && !is_used && !is_of_others {
            let file = &scope.source.file;
            // The search for stray values finds those that are written out.
            let is_open =
                scope.settings(kind).iter().any(|it| is_deciding(&it.name) && !it.setting.is_known());
            clients.assume(
                Gap::Setting.only_if(is_open),
                format!("that the settings in {file} reach no client, since it builds no factory"),
            );
        }
    }
    factories
}

impl<'a> Factory<'a> {
    fn read(app: &Application<'a>, scope: Scope<'a>, kind: ClientKind) -> Option<Factory<'a>> {
        let source = scope.source;
        let (class, options) = match kind {
            ClientKind::Producer => ("DefaultKafkaProducerFactory", "SenderOptions"),
            _ => ("DefaultKafkaConsumerFactory", "ReceiverOptions"),
        };
        let count = source.calls(class).count().max(source.mention(&[options]).is_some().into());
        if count == 0 {
            let changes = source.mention(&[class, "updateConfigs", "setKafkaConsumerProperties"]).is_some()
                || (kind == ClientKind::Producer
                    && source.calls("KafkaTemplate").any(|it| it.arguments.len() > 1));
            let factory =
                Factory { scope, helper: None, count, has_boots_settings: true, is_incomplete: false };
            return (changes && scope.home(kind).is_some()).then_some(factory);
        }

        // No client starts without an address, so the file that has it shows where the settings begin.
        let begins = |source: &Source| source.mention(&ADDRESSES).is_some() || takes_boots(source, kind);
        let is_helper = |other: &Scope<'_>| {
            let class = Path::new(&other.source.file).file_stem().and_then(|it| it.to_str());
            !begins(source) && begins(other.source) && class.is_some_and(|it| source.mention(&[it]).is_some())
        };
        let helper = app.scopes().find(is_helper);
        let first = helper.unwrap_or(scope).source;

        let is_incomplete = !begins(first) || copies_unseen(first);
        Some(Factory { scope, helper, count, has_boots_settings: takes_boots(first, kind), is_incomplete })
    }

    /// Lists the files with its settings, in rising precedence.
    pub fn code(&self) -> impl Iterator<Item = Scope<'a>> + use<'a> {
        self.helper.into_iter().chain([self.scope])
    }
}

fn takes_boots(source: &Source, kind: ClientKind) -> bool {
    let (whole, part) = match kind {
        ClientKind::Producer => ("buildProducerProperties", ["getProducer", "producer.buildProperties"]),
        _ => ("buildConsumerProperties", ["getConsumer", "consumer.buildProperties"]),
    };
    source.mention(&[whole, "getConfigurationProperties"]).is_some()
        || (source.mention(&["buildProperties"]).is_some() && source.mention(&part).is_some())
}

/// Returns true if the file copies a map that neither it nor Spring Boot has filled.
fn copies_unseen(source: &Source) -> bool {
    let is_builder = |it: &Token| {
        it.name() == "getConfigurationProperties"
            || (it.name().starts_with("build") && it.name().ends_with("Properties"))
    };
    let is_in_sight = |argument: &[Token]| {
        let first = &argument[0];
        let is_own_method = !first.text.contains('.')
            && source.calls(&first.text).any(|it| it.after.first().is_some_and(|it| it.is("{:=")));
        let is_size = first.kind == Kind::Word && first.text.starts_with(|it: char| it.is_ascii_digit());
        is_size
            || is_own_method
            || ["of", "ofEntries", "mapOf"].contains(&first.name())
            || argument.iter().any(is_builder)
    };
    source.calls(COPIES).any(|call| call.arguments.first().is_some_and(|it| !is_in_sight(it)))
}
