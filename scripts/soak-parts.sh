# The parts of scripts/soak, which sources this file and defines `needs`, `build_trial`, `whole`, `quick`, `sampled` and `amount`.
# A part is a line here and a function part_NAME.
# shellcheck disable=SC2034 # scripts/soak reads the lists
parts='tests           every Rust test on the debug build, with the slow ones and all cases of the property tests
catalog         every variant of every scenario for seeds 1 to 50, and its pinned trace hashes
engines         the catalog on turmoil for seeds 1 to 20, and two scenarios on real sockets
nemesis         800 runs in which all brokers lose power, and 5,000 runs under random faults that are spread over the catalog
promises        each sound design keeps its promise in 300 seeds, and each of its mistakes is red and named; the files of trial init pass, and fail with their mistakes; actionlint accepts all workflows
misses          a default campaign finds 95 of 100 generated mistakes that a long search shows to do damage, and passes 30 generated sound designs
tiered-seeds    1,000 runs with tiered storage under random faults
groups-seeds    5,000 runs with share groups and streams groups under random faults
causes          proved causes and fixes of every red scenario, and of 200 red seeds
known-bugs      a campaign must find each old bug of Kafka that Trial can put back
fault-versions  under each version of Kafka, the catalog meets exactly the bugs of that version, for seeds 1 to 20
instructions    three runs take less than 3 % more instructions than are pinned
sizing          the machine model against published measurements, nine questions of planners, 220 random ones and 20 lists of topics
regressions     on Apache Kafka, trial compare catches planted regressions, and stays quiet when nothing has changed
prometheus      trial import reads a known load, and weeks of history, from a real Prometheus
history         from the history of three real brokers, trial size predicts their CPU use under two other loads
kubernetes      campaigns and benchmarks under a real API server and Job controller, with a stand-in for the kubelet
compose         imports agree with docker compose config, and clients in other network namespaces reach the override of trial compose
precedence      trial import ranks the settings files of 1,000 random projects as Spring Boot and Quarkus do
projects        trial campaign observes the clients of ten sound projects and passes them, and fails a mistake in each
apps            trial test must pass each example application, and fail each of its mistakes
shelf           trial test must pass ten well-known programs with the settings for their guarantees, and fail them without
client-bugs     the search of trial test finds real bugs in old releases of five clients, and passes their fixes (about four hours)
java-versions   trial test must fail each mistake of the Java examples on Java 11, 17 and 21
web             the web page in Chromium: pinned trace hashes, links, a first visit, its size and its speed
packages        the wheel, the .deb, the tarball and cargo install each do the jobs of the README
dependencies    cargo deny accepts the licenses of all crates, and finds no advisory
junit           the JUnit extension, with a right and a wrong application
conformance     real clients on Apache Kafka and on Trial, and the differential test against 3.9.2, 4.1.1 and 4.4.0
registry        the schema registry with the clients of Python, JavaScript and Go
ksql            the ksqlDB port with its client for JavaScript, across a restart and a SIGKILL
debezium        a real Connect worker with Debezium and PostgreSQL under trial test
debezium-tasks  the real tasks of Debezium and ours through the same outages and restarts, and its routers beside ours
mirror          MirrorMaker 2 and the mirror of Trial on the same input
tiered          the same steps with tiered storage on Apache Kafka and on Trial
share           the share consumers of Java and Python, and kafka-share-groups, while brokers lose power
queues          the same jobs on a share group and a consumer group of Apache Kafka, and on RabbitMQ
connect         the REST API of Connect with a client from PyPI and beside a real worker, which also takes over our topics
real-cluster    Trial as a client of Apache Kafka: broker kills, restrictions, OAuth and log dumps
kafka-versions  every command with --bootstrap against each supported kind of Kafka
real-brokers    confirm, test --real, upgrade --real and their refusals, on brokers that Trial starts
real-repeats    twelve scenarios with every kind of fault, Connect and a mirror give the same run three times on Apache Kafka, some on other releases and Java 21
real-bugs       campaigns find six fixed bugs on old releases of Apache Kafka, and not on 4.4.0
real-catalog    the catalog in the simulator and on Apache Kafka; PART="K N" runs the Kth of N parts
incidents       trial import finds the faults of ten plans in the files of Kafka 3.9, 4.1 and 4.4, in three layouts
mechanisms      trial why names the causes of errors that Java and librdkafka log on Apache Kafka, for 13 staged mechanisms; ten others give their symptoms there
kafka-faults    the reproductions of the known bugs, on Apache Kafka 4.1.1
streams-groups  Kafka Streams with group.protocol=streams while brokers lose power, and under trial test
streams         random stream plans against Kafka Streams
schemas         random pairs of Avro schemas against the checker of Apache Avro
java-answers    the lists of patterns, dates and JSON that the tests use, against Java and Jackson
maven           the repositories that --real asks for jars, against Maven 3.10
mutants         only if named: the share of random mistakes in the broker that random faults find'

# These compile a variant of Trial, or examples of its crates, so --quick leaves them out.
with_own_build='tests known-bugs web packages streams schemas mutants'

tools() { needs "the tools of scripts/setup $*" . scripts/setup "$@"; }

from_conda() { # FOLDER PROGRAM ARGUMENT...
  [ -x "$1/bin/$2" ] || needs "micromamba, to install ${*: -1}" micromamba create -q -y -p "$(realpath -m "$1")" -c conda-forge "${@:3}"
}

# Sets `home` to that of a JDK.
jdk() { # VERSION
  # GitHub's runners set these variables.
  local variable=JAVA_HOME_$1_X64
  home=${!variable:-$PWD/target/jdk/$1}
  from_conda "$home" java "openjdk=$1"
}

part_tests() {
  tools python curl promtool
  # The parts sizing, mechanisms and apps have these. Most would take hours without optimization.
  local elsewhere=(twenty_random_questions hundred_questions a_strongest_cluster for_every_user real_go)
  env -u TRIAL cargo test --workspace --locked --features trial/known-bugs --no-fail-fast -- --include-ignored "${elsewhere[@]/#/--skip=}"
  env -u TRIAL cargo test --workspace --locked --features trial/known-bugs --no-fail-fast --test cli -- --include-ignored
}

part_catalog() {
  whole scripts/check/hashes
  # scripts/test has seed 2.
  scripts/check/catalog "$(amount 1-50 3-3)"
}

part_engines() {
  whole scripts/check/engines 1-20 --variants
  whole scripts/check/engines 1-20 --plain
  quick scripts/check/engines 2-2 leader-crash bank-transfers connect-late-commit streams-top-tags

  "$TRIAL" run pipeline-broker-kill --engine tcp
  whole "$TRIAL" run leader-crash --engine tcp
}

part_nemesis() {
  local blackout=(run scenarios/regressions/transactions-lose-all-power.toml --seeds "1-$(amount 200 3)" --every-variant --no-reruns)
  "$TRIAL" "${blackout[@]}" --allow power-loss
  "$TRIAL" "${blackout[@]}" --set log.flush.interval.messages=1
  sampled scripts/check/nemesis -- 100 1000 --no-shrink
}

part_promises() {
  tools python
  scripts/check/promises "$(amount 300 20)"
  scenarios/apps/build python
  sampled scripts/check/templates -- topic cdc
}

part_misses() {
  tools python
  sampled scripts/measure/misses -- --sound 2 --mistakes 6 --budget 2
}

part_tiered-seeds() {
  "$TRIAL" campaign tiered-random-faults --seeds "$(amount 1000 20)" --fresh
}

part_groups-seeds() {
  local code=0
  for campaign in share-random-faults:2500 share-long-random-faults:1000 streams-group-random-faults:1500; do
    "$TRIAL" campaign "${campaign%:*}" --seeds "$(amount "${campaign#*:}" 15)" --fresh || code=1
  done
  return $code
}

part_causes() {
  tools python
  sampled scripts/check/causes -- --seeds 4 --first-seed 100 --catalog 'mirror-retention-gap|kafka-late-marker'
}

part_known-bugs() {
  tools python
  # A folder of its own keeps the bugs out of target/release/trial.
  cargo build --release --locked --features known-bugs --target-dir target/known-bugs
  TRIAL=$PWD/target/known-bugs/release/trial scripts/check/known-bugs
}

part_fault-versions() {
  tools python
  sampled scripts/check/faults-by-version "$(amount 1-20 2-2)" -- last-epoch sixth-batch zombie-rejoins latest-not-stored
}

part_instructions() {
  tools valgrind
  scripts/check/instructions
}

part_sizing() {
  tools python
  whole scripts/measure/accuracy --check
  whole cargo test --release --locked -p trial-sizing --lib -- --ignored cheaper_after_the_runs
  sampled scripts/check/sizing-questions -- abf
  sampled scripts/check/sizing-mixes -- 1 3
  whole cargo test --release --locked -p trial-sizing --lib -- --ignored --nocapture twenty_random_questions
  whole cargo test --release --locked -p trial-sizing --lib -- --ignored --nocapture the_rules_hold a_strongest_cluster
}

part_regressions() {
  tools python java
  rm -rf "${folder:?}/regressions"
  sampled scripts/real/kafka scripts/measure/regressions "$folder/regressions" -- 1
}

part_prometheus() {
  tools python promtool prometheus
  sampled scripts/real/prometheus -- weeks names gaps cpu
}

part_history() {
  tools python java prometheus
  # A shorter history would be too little for the fit, so there is no sample.
  scripts/real/history/run
  whole scripts/real/kafka scripts/measure/observed-cpu
}

part_kubernetes() {
  tools python java
  command -v kube-apiserver >/dev/null || needs 'micromamba, to install Kubernetes' command -v micromamba
  SEEDS=$(amount 2000 200) sampled scripts/real/kubernetes/run -- -k 'four_parts_equal or three_parts_equal or an_empty_folder'
}

part_compose() {
  tools python curl kcat
  from_conda target/compose docker-compose docker-compose=5.5.1
  local as_root=()
  [ "$(id -u)" = 0 ] || as_root=(sudo --preserve-env=TRIAL)
  needs 'the right to make network namespaces' "${as_root[@]}" unshare --net true
  "${as_root[@]}" env "PATH=$PWD/target/compose/bin:$PATH:/usr/sbin" python3 -B scripts/real/compose/run
}

part_precedence() {
  tools python java
  # The Rust tests have seed 1.
  scripts/real/precedence/compare --seed 2 --count "$(amount 1000 100)"
}

part_projects() {
  tools python java go node
  sampled scripts/real/projects -- boot-factory kafka-python kafkajs
}

part_apps() {
  tools python java go postgresql mariadb
  whole cargo test --locked -p trial-process --test process real_go -- --ignored
  sampled scenarios/apps/build -- python go
  sampled scripts/check/apps --report target/apps/reports -- --once --fail-fast go/ledger/{right,two-transactions} python/outbox/dual-write
}

part_shelf() {
  tools python java go node postgresql mariadb
  local home
  jdk 17
  sampled scenarios/apps/shelf/install -- quix-streams
  sampled scripts/check/apps --shelf --java "$home" --once --fail-fast --report target/apps/reports -- 'quix-streams/*'
}

part_client-bugs() {
  tools python node go
  sampled scripts/measure/client-bugs -- --for 0 --release bad sarama-2619
}

part_java-versions() {
  tools python java
  scenarios/apps/build java
  local version home homes=()
  for version in 11 17 21; do
    jdk $version
    homes+=(--java "$home")
  done
  scripts/check/apps --once --aimed "${homes[@]}" "$(amount 'java/*' java/running-total/totals-in-memory)"
}

part_web() {
  tools python chromium
  build_trial
  scripts/site/build
  cargo clippy --locked -p trial-web-bind -- -D warnings
  scripts/check/web-page
  scripts/check/web-hashes
  scripts/check/web-speed
}

part_packages() {
  scripts/package
  scripts/check/cargo-install
}

part_dependencies() {
  scripts/check/dependencies licenses
  needs "a way to RustSec's advisories" git ls-remote https://github.com/RustSec/advisory-db HEAD
  scripts/check/dependencies advisories
}

part_junit() {
  tools java
  scripts/check/plugins junit
}

part_conformance() {
  tools python curl java kcat go
  sampled scripts/conformance/all -- confluent-kafka
  sampled scripts/conformance/differential/run --kafka 4.4.0 -- Produce Fetch EndTxn ShareFetch
  whole scripts/conformance/differential/run --kafka 3.9.2

  scripts/conformance/fault-and-replay
  whole scripts/conformance/hints
  whole scripts/conformance/security
  whole scripts/conformance/python-client confluent-kafka offset_store.py
  whole scripts/real/addresses/idle
}

part_registry() {
  tools python node go
  sampled scripts/conformance/registry/run -- python node
}

part_ksql() {
  tools node
  scripts/conformance/ksql/run
}

part_debezium() {
  tools java postgresql
  sampled scripts/conformance/debezium/run -- --promise at-least-once --only kill-before:OffsetCommit
}

part_debezium-tasks() {
  tools python java postgresql mysql
  scripts/conformance/debezium/routers
  sampled scripts/conformance/debezium/tasks -- validate task-crash
}

part_mirror() {
  tools java
  scripts/conformance/mirror/readers
  scripts/conformance/mirror/run
}

part_tiered() {
  tools java
  scripts/conformance/tiered/run
}

part_share() {
  tools python java
  sampled scripts/conformance/share/run -- serve
  whole scripts/real/share/idle-workers
}

part_queues() {
  tools python java rabbitmq
  scripts/conformance/queues
}

part_connect() {
  tools python java
  scripts/conformance/connect/run
}

part_real-cluster() {
  tools python curl java kcat node
  sampled scripts/conformance/real-cluster/run -- acks-1
  whole scripts/conformance/restrictions
  whole scripts/conformance/oauth/run
  whole scripts/conformance/log-dump
}

part_kafka-versions() {
  tools python java
  sampled scripts/conformance/versions -- 2.8.2
}

part_real-brokers() {
  tools python java
  whole scenarios/apps/build python java
  sampled scripts/real/uses -- chain
  whole scripts/measure/real-run
  whole scripts/measure/real-campaign
}

part_real-repeats() {
  tools python java
  local home
  jdk 21
  sampled scripts/real/repeats --java21 "$home" -- --skip busy disk-error-java21
}

part_real-bugs() {
  tools python java
  # A finished campaign would not run again.
  rm -rf target/fixed-bugs
  PLANS=$(amount 24 1) sampled scripts/real/fixed-bugs target/fixed-bugs -- KAFKA-18106
}

part_real-catalog() {
  tools python java
  local part
  read -ra part <<<"${PART:-1 1}"
  whole scripts/real/catalog --all --part "${part[@]}" --jobs "$(nproc)"
  quick scripts/real/catalog --jobs 2 pipeline-broker-kill kafka-late-marker
}

part_incidents() {
  tools python java
  sampled scripts/real/incidents/run -- --kafka 4.4 power-loss
}

part_mechanisms() {
  tools python java
  whole cargo test --release --locked -p trial-diagnosis --test mechanisms -- --ignored
  sampled scripts/real/mechanisms/run -- no-common-assignor no-key-in-compacted-topic
  sampled scripts/real/mechanisms/symptoms.py -- clients-hash-differently new-group-starts-at-the-end
}

part_kafka-faults() {
  tools python java
  sampled scripts/real/found-in-kafka --again 4.1.1 -- --only last-epoch,sixth-batch
}

part_streams-groups() {
  tools java
  sampled scripts/conformance/streams-groups/run -- serve
}

part_streams() {
  tools java
  scripts/real/streams/differential
}

part_schemas() {
  tools python java
  scripts/real/schemas/avro-verdicts
}

part_java-answers() {
  tools java
  scripts/real/java/answers
}

part_maven() {
  tools python java
  scripts/real/java/maven "$(command -v mvn)"
}

part_mutants() {
  tools python
  python3 -m venv target/python
  target/python/bin/pip install -q --disable-pip-version-check tree-sitter==0.27.0 tree-sitter-rust==0.24.2
  target/python/bin/python scripts/measure/mutants
}
