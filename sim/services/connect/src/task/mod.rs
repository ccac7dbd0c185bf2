//! Runs one task of a connector.
