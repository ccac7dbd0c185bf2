"""Prints the payments that to_sqlite.py has stored, for `trial test --result`."""

import os
import sqlite3
from pathlib import Path

database = sqlite3.connect(Path(os.environ["TRIAL_DIR"], "payments.db"))

# The application may not have created its table yet.
if database.execute("SELECT 1 FROM sqlite_master WHERE name = 'payments'").fetchall():
    for row in database.execute("SELECT id, amount FROM payments"):
        print(*row)
