"""The plain cluster, with a real client."""

import os
import select
import subprocess
import sys

import pytest
from confluent_kafka import Consumer, Producer

from pytest_trial import TrialError, binary

pytestmark = pytest.mark.trial_cluster(topics={"orders": 2}, brokers=3)


def produce(cluster, value):
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "enable.idempotence": True})
    errors = []
    producer.produce("orders", value, partition=0, on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    assert errors == [None]


def hosts(cluster):
    return {host["name"]: host["state"] for host in cluster.state()["hosts"]}


@pytest.mark.parametrize("brokers", [1, 3])
def test_a_group_reads_what_a_transaction_wrote(trial, brokers):
    server = {"bootstrap.servers": trial.cluster(topics=["orders"], brokers=brokers).bootstrap_servers}
    producer = Producer(server | {"transactional.id": "writer"})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("orders", b"one")
    producer.commit_transaction(60)

    consumer = Consumer(server | {"group.id": "readers", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    assert consumer.poll(60).value() == b"one"
    consumer.close()


@pytest.mark.trial_cluster(brokers=2)
def test_markers_add_up(trial_cluster):
    assert trial_cluster.topics() == {"orders": 2}
    assert len(trial_cluster.bootstrap_servers.split(",")) == 2


def test_a_scenario_and_flags_are_passed_on(trial, tmp_path):
    scenario = tmp_path / "mine.toml"
    scenario.write_text('duration = "6s"\ntopic = []\ncluster = { nodes = 3 }\n')

    state = trial.cluster(scenario=scenario, seed=7).state()
    assert (state["scenario"], state["seed"]) == ("mine", 7)


def test_a_restart_that_starts_nothing_warns(trial_cluster):
    kill = trial_cluster.fault(kill="broker-1")
    with pytest.warns(UserWarning, match=f"broker-1 stays down until fault {kill.id} ends"):
        trial_cluster.fault(restart="broker-1")


def test_faults_strike_and_heal(trial_cluster):
    with trial_cluster.fault(pause="broker-1") as fault:
        assert (hosts(trial_cluster)["broker-1"], fault.fired) == ("paused", 1)
    assert hosts(trial_cluster)["broker-1"] == "running"
    fault.heal()

    trial_cluster.fault(pause="broker-2", for_="1h")
    [active] = trial_cluster.state()["faults"]
    assert active["heals_ns"] - active["since_ns"] == 3600 * 10**9
    trial_cluster.heal()
    assert hosts(trial_cluster)["broker-2"] == "running"


def test_an_aimed_fault_says_whether_it_fired(trial_cluster):
    missed = trial_cluster.fault(when={"before": "EndTxn"}, close_connection=True)
    fault = trial_cluster.fault(when={"before": "Produce", "topic": "orders"}, answer_error="NOT_ENOUGH_REPLICAS")
    assert fault.fired == 0

    produce(trial_cluster, b"one")
    assert (fault.fired, missed.fired) == (1, 0)

    fault.heal()
    assert fault.fired == 1


def test_a_healed_aimed_fault_never_fires(trial_cluster):
    fault = trial_cluster.fault(when={"before": "Produce"}, close_connection=True)
    fault.heal()
    produce(trial_cluster, b"one")
    assert fault.fired == 0


def test_bad_input_gets_the_message_of_the_binary(trial, trial_cluster):
    with pytest.raises(TrialError, match="broker-9"):
        trial_cluster.fault(kill="broker-9")
    with pytest.raises(TrialError, match="(?s)did not start.*min.insync.replicas"):
        trial.cluster(config={"min.insync.replica": 1})
    with pytest.raises(TrialError, match="move them into it"):
        trial.cluster(scenario="leader-crash", topics=["orders"])

    trial_cluster.stop()
    with pytest.raises(TrialError, match="has ended"):
        trial_cluster.state()


def test_only_failed_tests_keep_their_recording(pytester):
    pytester.makepyfile("""
        import pytest

        @pytest.fixture
        def client(trial_cluster):
            yield
            raise OSError

        def test_green(trial_cluster): pass
        def test_teardown(client): pass
        def test_red(trial_cluster):
            trial_cluster.fault(kill="broker-1")
            assert False
    """)
    result = pytester.runpytest("-p", "pytest_trial.plugin", "--trial-report=kept", "--junitxml=junit.xml")
    result.assert_outcomes(passed=2, failed=1, errors=1)

    recordings = sorted(pytester.path.glob("kept/*/*/session.trial"))
    assert [path.parents[1].name.split("-")[0] for path in recordings] == ["test_red", "test_teardown"]
    for recording in recordings:
        assert f"trial replay {recording}" in result.stdout.str()
        assert f"trial replay {recording}" in (pytester.path / "junit.xml").read_text()

    replay = subprocess.run([binary.find(), "replay", recordings[0]], capture_output=True, text=True, check=True)
    assert "identical to the recording" in replay.stdout


def test_a_loss_or_an_inconclusive_verdict_is_printed_and_fails_no_test(pytester):
    pytester.makepyfile("""
        import time
        import pytest
        from confluent_kafka import Producer

        def write(cluster, records):
            producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "acks": "1", "log_level": 0})
            for _ in range(records):
                producer.produce("orders", b"x")
            assert producer.flush(60) == 0

        @pytest.mark.trial_cluster(topics=["orders"], config={"broker.session.timeout.ms": 4000})
        def test_loss(trial_cluster):
            leader = lambda: trial_cluster.state()["partitions"][0]["leader"]
            first = leader()
            trial_cluster.fault(partition={"between": [{"leader_of": "orders-0"}, {"followers_of": "orders-0"}]})
            write(trial_cluster, 20)
            while leader() == first:
                time.sleep(0.1)
            assert trial_cluster.stop()

        def test_late_fault(trial, tmp_path):
            late = "duration = '6m'\\ntopic = []\\ncluster.nodes = 3\\nfault = [{ at = '5m', restart = 'broker-1' }]"
            (tmp_path / "late.toml").write_text(late)
            write(trial.cluster(scenario=tmp_path / "late.toml"), 1)
    """)
    result = pytester.runpytest("-p", "pytest_trial.plugin", "-W", "error::UserWarning")
    result.assert_outcomes(passed=2)
    result.stdout.fnmatch_lines(["*test_loss: FAIL: the cluster lost 20 *trial replay *", "*test_late_fault: INCONCLUSIVE: *"])


def test_a_violation_still_warns(trial):
    cluster = trial.cluster(topics=["orders"], brokers=1)
    produce(cluster, b"one")
    cluster.fault(power_off="broker-1")
    assert not cluster.stop()

    with pytest.warns(UserWarning, match="found a violation"):
        trial._stop_clusters()
    trial._clusters.clear()


def test_no_cluster_outlives_a_killed_test_run(tmp_path):
    # The server inherits the pipe, which therefore closes when it ends.
    ended, held = os.pipe()
    script = f"""
import functools, os, subprocess, pytest_trial
subprocess.Popen = functools.partial(subprocess.Popen, pass_fds=[{held}])
cluster = pytest_trial.Cluster({str(tmp_path)!r}, exit_after="5m")
os.kill(os.getpid(), 9)
"""
    killed = subprocess.run([sys.executable, "-c", script], pass_fds=[held], check=False)
    os.close(held)

    assert killed.returncode == -9
    assert select.select([ended], [], [], 60)[0] == [ended]
    os.close(ended)
