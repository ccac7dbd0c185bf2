//! The ways in which one JSON Schema can refuse values that another allows.

use super::BOUNDS;

/// A rule for JSON Schema that two schemas break.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum JsonProblem {
    #[error("the reader's `{reader}` cannot read the writer's `{writer}`")]
    TypeChanged { reader: &'static str, writer: &'static str },
    #[error("the reader's `integer` cannot read the writer's `number`")]
    TypeNarrowed,
    #[error("the reader has `{keyword}`, and the writer does not")]
    KeywordAdded { keyword: &'static str },
    #[error("the reader's `{keyword}` is {reader}, and the writer's is {writer}")]
    KeywordChanged { keyword: &'static str, reader: String, writer: String },
    #[error("the reader does not allow the writer's {}", values.join(", "))]
    ValuesRemoved { values: Vec<String>, has_new_values: bool },
    #[error("the reader's `not` excludes values that the writer's does not")]
    NotExtended,
    #[error("the reader combines its schemas with `{reader}`, and the writer with `{writer}`")]
    CombinatorChanged { reader: &'static str, writer: &'static str },
    #[error("the reader's `allOf` has more conditions than the writer's")]
    ConditionsAdded,
    #[error("the reader has fewer alternatives than the writer")]
    AlternativesRemoved,
    #[error("the parts of the reader's `{combinator}` do not read those of the writer")]
    PartsChanged { combinator: &'static str },
    #[error("the reader requires this property and has no default for it, but the writer may leave it out")]
    NowRequired { is_new: bool },
    #[error(
        "the reader adds this {member}, but the writer's content model is open and allows any value there"
    )]
    AddedToOpenModel { member: Member },
    #[error("the reader lacks this {member}, and its content model is closed")]
    RemovedFromClosedModel { member: Member },
    #[error("the reader adds this {member}, and cannot read all that the writer allows there")]
    AddedNotCovered { member: Member },
    #[error("the reader lacks this {member}, and its rule for unlisted ones cannot read it")]
    RemovedNotCovered { member: Member },
    #[error("the writer allows an unlisted {member}, and the reader does not")]
    ModelClosed { member: Member },
    #[error("the writer allows any unlisted {member}, and the reader only some")]
    ModelNarrowed { member: Member },
    #[error("the reader makes this property depend on others that the writer does not require")]
    DependencyAdded,
}

/// A part of an object or of an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Member {
    /// A property of an object.
    Property,
    /// An item of a tuple.
    Item,
}

impl std::fmt::Display for Member {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.pick("property", "item"))
    }
}

impl Member {
    fn pick(self, property: &'static str, item: &'static str) -> &'static str {
        if self == Member::Property { property } else { item }
    }
}

impl JsonProblem {
    pub(crate) fn code(&self) -> &'static str {
        let bound = |keyword| BOUNDS.iter().find(|bound| bound.keyword == keyword);
        match *self {
            Self::TypeChanged { .. } => "TYPE_CHANGED",
            Self::TypeNarrowed => "TYPE_NARROWED",
            Self::KeywordAdded { keyword: "pattern" } => "PATTERN_ADDED",
            Self::KeywordAdded { keyword: "multipleOf" } => "MULTIPLE_OF_ADDED",
            Self::KeywordAdded { keyword: "uniqueItems" } => "UNIQUE_ITEMS_ADDED",
            Self::KeywordAdded { keyword } => {
                bound(keyword).map_or("SCHEMA_ADDED", |bound| bound.code_if_added)
            }
            Self::KeywordChanged { keyword: "multipleOf", .. } => "MULTIPLE_OF_CHANGED",
            Self::KeywordChanged { keyword, .. } => {
                bound(keyword).map_or("PATTERN_CHANGED", |bound| bound.code_if_tightened)
            }
            Self::ValuesRemoved { has_new_values: true, .. } => "ENUM_ARRAY_CHANGED",
            Self::ValuesRemoved { has_new_values: false, .. } => "ENUM_ARRAY_NARROWED",
            Self::NotExtended => "NOT_TYPE_EXTENDED",
            Self::CombinatorChanged { .. } => "COMBINED_TYPE_CHANGED",
            Self::ConditionsAdded => "PRODUCT_TYPE_EXTENDED",
            Self::AlternativesRemoved => "SUM_TYPE_NARROWED",
            Self::PartsChanged { .. } => "COMBINED_TYPE_SUBSCHEMAS_CHANGED",
            Self::NowRequired { is_new: true } => "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL",
            Self::NowRequired { is_new: false } => "REQUIRED_ATTRIBUTE_ADDED",
            Self::AddedToOpenModel { member } => {
                member.pick("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL")
            }
            Self::RemovedFromClosedModel { member } => member
                .pick("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL"),
            Self::AddedNotCovered { member } => member.pick(
                "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
            ),
            Self::RemovedNotCovered { member } => member.pick(
                "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
            ),
            Self::ModelClosed { member } => {
                member.pick("ADDITIONAL_PROPERTIES_REMOVED", "ADDITIONAL_ITEMS_REMOVED")
            }
            Self::ModelNarrowed { member } => {
                member.pick("ADDITIONAL_PROPERTIES_NARROWED", "ADDITIONAL_ITEMS_NARROWED")
            }
            Self::DependencyAdded => "DEPENDENCY_ARRAY_ADDED",
        }
    }
}
