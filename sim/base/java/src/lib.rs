//! Java's regular expressions, date patterns and JSON.
