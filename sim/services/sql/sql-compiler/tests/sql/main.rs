//! Tests of the SQL, from text to results.

mod catalog;
mod expressions;
mod formats;
mod mistakes;
mod partitions;
mod queries;
mod robustness;
mod schemas;
mod session;
mod warnings;
