//! The algorithms of every TLS connection.

use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

/// Returns those of `ring`. They lack a post-quantum key exchange, but the alternative is a large C library that every user
/// would have to build.
#[expect(deprecated, reason = "rustls deprecates ring only for that lack")]
pub fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}
