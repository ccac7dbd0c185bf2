# Helpers for scripts that run `trial` against a real Kafka. Each case prints one line, ok or FAIL. Source this file.
# shellcheck shell=bash disable=SC2034 # the scripts that source this file read `failed`
trial=${TRIAL:-$here/../../target/release/trial}
jars=$("$here/kafka-jars") || exit 2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failed=0

# check WHAT FUNCTION...: runs a case in a scratch folder, and shows the end of its output if it fails.
check() {
  local what=$1 result=ok
  shift
  (cd "$work" && "$@") >"$work/log" 2>&1 || { result="FAIL: $(tail -n 12 "$work/log")"; failed=1; }
  printf '%-72s %s\n' "$what" "$result"
}

# ends CODE ARGUMENT...: runs trial on the cluster, keeps what it prints in `out`, and demands that exit code.
ends() {
  local code=$1
  shift
  "$trial" "$@" --bootstrap "$BOOTSTRAP" >out 2>&1
  local found=$?
  cat out
  [ $found = "$code" ] || { echo "exit code $found"; return 1; }
}

# tool CLASS ARGUMENT...: runs one of Kafka's tools, which moved from one package to another over the years.
tool() {
  local class=org.apache.kafka.tools.$1
  javap -cp "$jars" "$class" >/dev/null 2>&1 || class=kafka.admin.$1
  shift
  java -XX:TieredStopAtLevel=1 -cp "$jars" "$class" --bootstrap-server "$BOOTSTRAP" "$@"
}

nothing_is_left() {
  "$trial" import --bootstrap "$BOOTSTRAP" >left.toml && ! grep -E '(name|group) = "(trial-|top-tags)' left.toml &&
    tool TopicCommand --list >topics && ! grep -E '^(trial-|top-tags|_confluent)' topics
}
