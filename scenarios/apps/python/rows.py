"""Prints the payments that to_sqlite.py or outbox.py has stored, for `trial test --result`."""

import os
import sqlite3
import sys
from pathlib import Path

database = sqlite3.connect(Path(sys.argv[1] if sys.argv[1:] else os.environ["TRIAL_DIR"], "payments.db"))

# The application may not have created its table yet.
if database.execute("SELECT 1 FROM sqlite_master WHERE name = 'payments'").fetchall():
    for row in database.execute("SELECT id, amount FROM payments"):
        print(*row)
