"""Trial for pytest: `trial test` as an assertion, and a Kafka cluster to break. See docs/how-to/serve.md."""

from .binary import TrialError
from .cluster import Cluster, Fault
from .fixture import Trial
from .verdict import Try, Verdict

__all__ = ["Cluster", "Fault", "Trial", "TrialError", "Try", "Verdict"]
