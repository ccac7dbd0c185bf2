# Sourced by the scripts next to it. Builds both sides, and defines `ours EXAMPLE ...` and `kafka CLASS ...`.
# Needs: Java 25, mvn. EXAMPLES names a directory with the examples of trial-streams-operators, if they are already built.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
if [ -z "${EXAMPLES:-}" ]; then
  cargo build --quiet --release --manifest-path "$root/Cargo.toml" -p trial-streams-operators --examples
  EXAMPLES=${CARGO_TARGET_DIR:-$root/target}/release/examples
fi
jars=$("$root/scripts/conformance/kafka-jars" kafka-streams-test-utils)
# Kafka's driver writes a checkpoint file after every record, so a disk would slow it down.
work=$(mktemp -d -p /dev/shm 2>/dev/null || mktemp -d)
trap 'rm -rf "$work"' EXIT
javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$jars" -d "$work" "$root"/scripts/real/streams/*.java

ours() { "$EXAMPLES/$1" "${@:2}"; }
kafka() { java -XX:+UseSerialGC -Djava.io.tmpdir="$work" -cp "$work:$jars" "$@"; }
