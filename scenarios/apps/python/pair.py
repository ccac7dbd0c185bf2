"""Two services, which trial.toml starts: `pricing` turns `orders` into `priced`, and `billing` turns those into `invoices`."""

import json
import os
import sys

from stage import Stage


def main(service: str) -> None:
    if service == "pricing":
        stage, topic, field = Stage(service, ["orders"]), "priced", "price"
    else:
        isolation = "read_uncommitted" if os.environ.get("MISTAKE") == "read-uncommitted" else "read_committed"
        stage, topic, field = Stage(service, ["priced"], isolation), "invoices", "total"

    for batch in filter(None, stage.batches()):
        orders = [(message.key(), json.loads(message.value())) for message in batch]
        stage.write([(topic, key, json.dumps(order | {field: order["amount"] * 100}).encode()) for key, order in orders], batch)


if __name__ == "__main__":
    main(sys.argv[1])
