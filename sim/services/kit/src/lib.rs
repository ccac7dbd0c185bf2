//! The parts that services share.
