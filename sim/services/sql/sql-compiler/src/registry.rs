//! The questions that a statement has for a schema registry, and their answers.
//!
//! Both can be stored beside the statement. It then compiles to the same columns and ids without a registry.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use trial_schema_formats::{Checks, Schema, SchemaType};

/// Something that a registry must tell or do before a statement can succeed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SchemaRequest {
    /// Asks for the latest version of a subject.
    Latest {
        /// The subject.
        subject: String,
    },
    /// Asks for a schema by its id.
    ById {
        /// The id.
        id: u32,
        /// The subject that chooses its context, or nothing.
        #[serde(default)]
        subject: String,
    },
    /// Asks whether any version of a subject is this schema. Only `ASSERT SCHEMA` does.
    LookUp {
        /// The subject.
        subject: String,
        /// The schema.
        schema: StoredSchema,
    },
    /// Adds a schema to a subject.
    Register {
        /// The subject.
        subject: String,
        /// The schema.
        schema: StoredSchema,
    },
    /// Deletes a subject, but not permanently.
    Delete {
        /// The subject.
        subject: String,
    },
}

/// The outcome of a [`SchemaRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SchemaAnswer {
    /// The schema that was asked for.
    Found {
        /// Its id, unless it is yet to be registered.
        id: Option<u32>,
        /// The schema.
        schema: StoredSchema,
    },
    /// The subject has the schema now.
    Registered {
        /// Its id.
        id: u32,
    },
    /// The subject is gone.
    Deleted,
    /// There is no such subject or id.
    Missing,
    /// The registry's reason for not doing it.
    Refused(String),
    /// There is no registry. The text says how to get one.
    NoRegistry(String),
    /// The registry does not run yet, so the writer of the records will register the schema.
    Later,
}

/// A schema that can be compared and serialized with its references.
#[derive(Clone, Debug)]
pub struct StoredSchema(pub Schema);

#[derive(PartialEq, Serialize, Deserialize)]
struct Texts {
    schema_type: String,
    text: String,
    /// Names and texts, each after those that it needs.
    references: Vec<(String, String)>,
}

impl StoredSchema {
    fn texts(&self) -> Texts {
        let references = self.0.references().iter();
        Texts {
            schema_type: self.0.schema_type().name().into(),
            text: self.0.canonical().into(),
            references: references.map(|(name, schema)| (name.clone(), schema.canonical().into())).collect(),
        }
    }
}

impl PartialEq for StoredSchema {
    fn eq(&self, other: &StoredSchema) -> bool {
        self.texts() == other.texts()
    }
}

impl Eq for StoredSchema {}

impl Serialize for StoredSchema {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.texts().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for StoredSchema {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<StoredSchema, D::Error> {
        let texts = Texts::deserialize(deserializer)?;
        let schema_type =
            SchemaType::named(&texts.schema_type).ok_or_else(|| D::Error::custom("unknown schema type"))?;

        let mut references = Vec::new();
        for (name, text) in texts.references {
            let schema = Schema::parse_with(Checks::STORED, schema_type, &text, &references)
                .map_err(D::Error::custom)?;
            references.push((name, schema));
        }
        Schema::parse_with(Checks::STORED, schema_type, &texts.text, &references)
            .map(StoredSchema)
            .map_err(D::Error::custom)
    }
}
