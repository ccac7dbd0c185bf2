# Builds librdkafka with TLS, and on it the program `$cache/target/release/load`. Sourced by the scripts that compare Trial with it.
# Needs: a C compiler, make, and the headers of zlib and OpenSSL
cache=${CONFORMANCE_CACHE:-$HOME/.cache/trial-conformance}/rdkafka-tls

build_load() {
  mkdir -p "$cache/package"
  cp -pr "$(dirname "${BASH_SOURCE[0]}")"/../conformance/rdkafka/{Cargo.toml,src} "$cache/package/"
  cargo build -q --release --bin load --features rdkafka/ssl --manifest-path "$cache/package/Cargo.toml" --target-dir "$cache/target" >&2
}
