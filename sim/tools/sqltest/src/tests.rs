//! Files in, verdicts out.
