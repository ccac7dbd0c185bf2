-- trial sql --test scenarios/sql/orders --partitions 3 --faults

--@test: totals add up
RUN SCRIPT 'orders.sql';

INSERT INTO orders VALUES (1, 'ada', 30);
INSERT INTO orders VALUES (2, 'bob', 5);
INSERT INTO orders VALUES (3, 'ada', 12);

ASSERT VALUES totals (customer, total) VALUES ('ada', 30);
ASSERT VALUES totals (customer, total) VALUES ('bob', 5);
ASSERT VALUES totals (customer, total) VALUES ('ada', 42);

--@test: only large orders are listed
RUN SCRIPT 'orders.sql';
ASSERT STREAM large (id INT KEY, customer STRING, amount INT) WITH (KAFKA_TOPIC='LARGE', VALUE_FORMAT='JSON');

INSERT INTO orders (ROWTIME, id, amount) VALUES (1000, 1, 99);
INSERT INTO orders (ROWTIME, id, amount) VALUES (2000, 2, 100);
INSERT INTO orders (ROWTIME, id, amount) VALUES (3000, 3, 250);

ASSERT VALUES large (ROWTIME, id) VALUES (2000, 2);
ASSERT VALUES large (ROWTIME, id) VALUES (3000, 3);

--@test: orders cannot be dropped while queries read it
--@expected.error: io.confluent.ksql.util.KsqlException
--@trial.message: is in use
RUN SCRIPT 'orders.sql';
DROP STREAM orders;
