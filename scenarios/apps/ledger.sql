-- The tables of the three ledger services, for PostgreSQL and MariaDB.
CREATE TABLE seen (id BIGINT PRIMARY KEY);
CREATE TABLE entries (id BIGINT NOT NULL, amount BIGINT NOT NULL);
