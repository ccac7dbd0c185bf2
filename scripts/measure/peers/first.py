"""A first client on librdkafka, for ./compare."""

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

PATIENCE_S = 60

usual = {"bootstrap.servers": input("waiting\n")}
admin = AdminClient(usual)
admin.create_topics([NewTopic("t", 1, 1)])["t"].result(PATIENCE_S)
producer = Producer(usual)
producer.produce("t", b"x")
producer.flush(PATIENCE_S)

consumer = Consumer(usual | {"group.id": "g", "auto.offset.reset": "earliest"})
consumer.subscribe(["t"])
record = consumer.poll(PATIENCE_S)
if record is None or record.error():
    raise SystemExit("no record came")
print("read", flush=True)

writer = Producer(usual | {"transactional.id": "w"})
writer.init_transactions(PATIENCE_S)
writer.begin_transaction()
writer.produce("t", b"y")
writer.commit_transaction(PATIENCE_S)
print("committed", flush=True)

consumer.close()
del admin, producer, writer
print("closed", flush=True)
