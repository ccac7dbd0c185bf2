//! SQL's types and schemas.

use std::fmt;
use std::sync::Arc;

/// The type of a [`Value`](super::Value). Every type includes `NULL`. It displays as SQL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    /// The type of a bare `NULL`, or of a value whose type is not known.
    Null,
    /// `BOOLEAN`.
    Boolean,
    /// `INTEGER`.
    Int,
    /// `BIGINT`.
    BigInt,
    /// `DOUBLE`.
    Double,
    /// `DECIMAL(precision, scale)`.
    Decimal {
        /// Digits in all.
        precision: u8,
        /// Digits after the point.
        scale: u8,
    },
    /// `STRING` or `VARCHAR`.
    String,
    /// `BYTES`.
    Bytes,
    /// `TIMESTAMP`.
    Timestamp,
    /// `DATE`.
    Date,
    /// `TIME`.
    Time,
    /// `ARRAY<item>`.
    Array(Arc<Type>),
    /// `MAP<key, value>`.
    Map(Arc<Type>, Arc<Type>),
    /// `STRUCT<name type, ...>`.
    Struct(Arc<[RowColumn]>),
}

impl Type {
    /// Returns the type of arrays of this type.
    pub fn array(self) -> Type {
        Type::Array(Arc::new(self))
    }

    /// Returns the type of maps from this type to `value`.
    pub fn map_to(self, value: Type) -> Type {
        Type::Map(Arc::new(self), Arc::new(value))
    }

    /// Tells whether this is one of the four numeric types.
    pub fn is_number(&self) -> bool {
        matches!(self, Type::Int | Type::BigInt | Type::Double | Type::Decimal { .. })
    }

    /// Tells whether this is an array, map or struct.
    pub fn is_nested(&self) -> bool {
        matches!(self, Type::Array(_) | Type::Map(..) | Type::Struct(_))
    }

    /// Returns the type of an array's items or a map's values, or else [`Type::Null`].
    pub fn item(&self) -> &Type {
        if let Type::Array(item) | Type::Map(_, item) = self { item } else { &Type::Null }
    }

    /// Returns the fields of a struct. Other types have none.
    pub fn fields(&self) -> &[RowColumn] {
        if let Type::Struct(fields) = self { fields } else { &[] }
    }

    /// Tells whether this type, or one inside it, passes `test`.
    pub fn contains(&self, test: &mut dyn FnMut(&Type) -> bool) -> bool {
        test(self)
            || match self {
                Type::Array(item) => item.contains(test),
                Type::Map(key, value) => key.contains(test) || value.contains(test),
                _ => self.fields().iter().any(|field| field.ty.contains(test)),
            }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Null => f.write_str("NULL"),
            Type::Boolean => f.write_str("BOOLEAN"),
            Type::Int => f.write_str("INTEGER"),
            Type::BigInt => f.write_str("BIGINT"),
            Type::Double => f.write_str("DOUBLE"),
            Type::Decimal { precision, scale } => write!(f, "DECIMAL({precision}, {scale})"),
            Type::String => f.write_str("STRING"),
            Type::Bytes => f.write_str("BYTES"),
            Type::Timestamp => f.write_str("TIMESTAMP"),
            Type::Date => f.write_str("DATE"),
            Type::Time => f.write_str("TIME"),
            Type::Array(item) => write!(f, "ARRAY<{item}>"),
            Type::Map(key, value) => write!(f, "MAP<{key}, {value}>"),
            Type::Struct(fields) => {
                let fields: Vec<_> = fields.iter().map(RowColumn::to_string).collect();
                write!(f, "STRUCT<{}>", fields.join(", "))
            }
        }
    }
}

/// A column of a row, or a field of a struct.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowColumn {
    /// The name, in upper case unless the SQL quoted it.
    pub name: String,
    /// The type.
    pub ty: Type,
}

impl RowColumn {
    /// Creates a column.
    pub fn new(name: impl Into<String>, ty: Type) -> RowColumn {
        RowColumn { name: name.into(), ty }
    }
}

impl fmt::Display for RowColumn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.ty)
    }
}

/// The columns of a stream or table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schema {
    /// Columns in a record's key. One column is a bare value; several are a struct.
    pub key: Vec<RowColumn>,
    /// Columns in a record's value, which is always a struct.
    pub value: Vec<RowColumn>,
}

impl Schema {
    /// Iterates over the key columns, then the value columns.
    pub fn columns(&self) -> impl Iterator<Item = &RowColumn> {
        self.key.iter().chain(&self.value)
    }
}

impl fmt::Display for Schema {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self.key.iter().map(|column| format!("{column} KEY"));
        f.write_str(&keys.chain(self.value.iter().map(RowColumn::to_string)).collect::<Vec<_>>().join(", "))
    }
}
