-- Each try has a new cluster without offsets, so it needs a new slot too.
\set ON_ERROR_STOP on
SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots WHERE active;
SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
DROP TABLE IF EXISTS orders;
CREATE TABLE orders (id integer PRIMARY KEY, amount integer NOT NULL);
