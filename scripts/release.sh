# Names this checkout's release for this machine: `version`, Rust's `target`, and the tarball's `name`.
# The scripts that make, check and download a release all source it, so that they agree.
# shellcheck disable=SC2034
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' "$(dirname "${BASH_SOURCE[0]}")/../Cargo.toml")
case $(uname -s) in
  Darwin) target=$(uname -m | sed s/arm64/aarch64/)-apple-darwin ;;
  Linux) target=$(uname -m)-unknown-linux-musl ;;
  *) echo "error: Trial runs on Linux and macOS; on Windows, use WSL" >&2; exit 2 ;;
esac
name=trial-$version-$target
