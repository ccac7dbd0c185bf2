-- Adds up each customer's orders, and lists the large ones. orders-test.sql tests it.
SET 'processing.guarantee' = 'exactly_once_v2';

CREATE STREAM orders (id INT KEY, customer STRING, amount INT)
  WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=3);

CREATE STREAM large AS SELECT * FROM orders WHERE amount >= 100;

CREATE TABLE totals AS SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer;
