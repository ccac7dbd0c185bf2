"""Copies `in` to `out` with a worker thread. Its argument names a race, or something that the scheduler cannot hold."""

import os
import queue
import socket
import subprocess
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer

WAY = sys.argv[1]
SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
IS_RESTARTED = bool(os.listdir(os.environ["TRIAL_DIR"]))
os.makedirs(os.path.join(os.environ["TRIAL_DIR"], "started"), exist_ok=True)

if WAY == "spins-once" and IS_RESTARTED and not os.path.exists(sys.argv[2]):
    open(sys.argv[2], "w").close()
    while True:
        pass
if WAY == "reports-restart" and IS_RESTARTED:
    socket.socket(type=socket.SOCK_DGRAM).sendto(b"up", ("127.0.0.1", int(sys.argv[2])))
if WAY == "forks" and os.fork() == 0:
    threading.Event().wait()
print("on", subprocess.check_output(["uname"], text=True).strip())

producer = Producer(SERVERS | {"enable.idempotence": True})
consumer = Consumer(SERVERS | {"group.id": "threaded", "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["in"])
tasks = queue.Queue()


def work():
    while True:
        message = tasks.get()
        print("copying", message.value().decode())
        producer.produce("out", message.value(), message.key(), on_delivery=lambda error, _: error and os._exit(1))
        tasks.task_done()


threading.Thread(target=work, daemon=True).start()
while True:
    if batch := [message for message in consumer.consume(100, 0.2) if not message.error()]:
        for message in batch:
            tasks.put(message)
        # The worker needs far less than this, unless it stalls.
        threading.Event().wait(0.05) if WAY == "hopes" else tasks.join()
        producer.flush()
        try:
            consumer.commit(asynchronous=False)
        except KafkaException as error:
            print(error)
