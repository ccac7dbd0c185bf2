"""Sends requests to the control API of `trial serve`. The wheel `trial-swap` carries this file too."""

import http.client
import json
from typing import Any

from .binary import TrialError

# Only a hung process takes this long; a busy machine must not fail a test.
PATIENCE_SECONDS = 120


class NoAnswer(TrialError):
    """The cluster has ended, or it hangs."""


def ask(address: str, method: str, path: str, body: object = None) -> dict[str, Any]:
    """Returns the answer of the API at HOST:PORT. Raises `TrialError` if it refuses the request."""
    # Unlike urllib, this never goes through the environment's proxy.
    connection = http.client.HTTPConnection(address, timeout=PATIENCE_SECONDS)
    try:
        connection.request(method, path, None if body is None else json.dumps(body))
        response = connection.getresponse()
        answer: dict[str, Any] = json.load(response)
    except (OSError, http.client.HTTPException) as error:
        raise NoAnswer(f"the cluster does not answer {method} {path}: {error}") from None
    finally:
        connection.close()

    if response.status != http.client.OK:
        raise TrialError(answer["error"])
    return answer
