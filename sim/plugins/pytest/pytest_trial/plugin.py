"""The hooks and fixtures that pytest loads."""

import re
import zlib
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any

import pytest

from .cluster import Cluster
from .fixture import Trial

# Pytest loads this module wherever the wheel is installed, so it uses nothing that old releases lack, such as the stash.
ATTRIBUTE = "_pytest_trial"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("trial").addoption(
        "--trial-report",
        default="trial-report",
        metavar="DIR",
        help="folder for Trial's reports and recordings of failed tests (default: trial-report)",
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "trial_cluster(topics, brokers, config, scenario, ...): sets up the fixture trial_cluster")


@pytest.fixture
def trial(request: pytest.FixtureRequest) -> Iterator[Trial]:
    """Puts an application on trial with `trial.test(command, in_topic=..., out_topic=...)`, and starts clusters."""
    reports = Path(request.config.invocation_params.dir, request.config.getoption("--trial-report"))
    fixture = Trial(reports / _folder_name(request.node))
    setattr(request.node, ATTRIBUTE, fixture)
    yield fixture
    fixture._stop_clusters()


@pytest.fixture
def trial_cluster(request: pytest.FixtureRequest, trial: Trial) -> Cluster:
    """A Kafka cluster for this test alone, at `trial_cluster.bootstrap_servers`. The marker of the same name sets it up."""
    options: dict[str, Any] = {}
    # The test's own marker comes first, and overrides those of its class and module.
    for marker in request.node.iter_markers("trial_cluster"):
        if marker.args:
            pytest.fail('the marker trial_cluster takes only keywords, as in topics=["orders"]', pytrace=False)
        options = {**marker.kwargs, **options}
    return trial.cluster(**options)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any]:
    report = (yield).get_result()
    fixture: Trial | None = getattr(item, ATTRIBUTE, None)
    if fixture is None:
        return

    if report.failed and (notes := fixture._keep()):
        # Unlike the report's sections, those of a traceback also reach --junitxml.
        if hasattr(report.longrepr, "addsection"):
            report.longrepr.addsection("Trial", notes)
        else:
            report.sections.append(("Trial", notes))

    # Only now is it known whether the teardown of another fixture has failed.
    if report.when == "teardown":
        fixture._tidy()
        # An attribute of the report also reaches the main process of pytest-xdist.
        report.trial_remarks = fixture._remarks


def pytest_terminal_summary(terminalreporter: Any) -> None:
    reports = [report for reports in terminalreporter.stats.values() for report in reports]
    lines = [f"{report.nodeid}: {remark}" for report in reports for remark in getattr(report, "trial_remarks", ())]
    if lines:
        terminalreporter.section("Trial's verdicts on clusters, which fail no test")
        for line in lines:
            terminalreporter.line(line)


def _folder_name(item: pytest.Item) -> str:
    """The checksum keeps tests of the same name apart."""
    readable = re.sub(r"[^\w-]+", "-", item.name, flags=re.ASCII)[:80].strip("-")
    return f"{readable}-{zlib.crc32(item.nodeid.encode(errors='replace')):08x}"
