"""Runs one client of each kind with confluent-kafka (librdkafka). Arguments and output are those of java/Survivors.java."""
import itertools
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

broker, topic = sys.argv[1:3]
# Re-bootstrapping (KIP-899) throws the only broker's handle away, and 2.16.1 then waits for ever for its coordinator.
common = {"bootstrap.servers": broker, "reconnect.backoff.max.ms": 1000, "metadata.recovery.strategy": "none"}


def say(*words):
    os.write(1, (" ".join(words) + "\n").encode())


def send(producer, value):
    errors = []
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0]:
        raise KafkaException(errors[0])


def produce(role):
    producer = Producer({**common, "enable.idempotence": True})
    for n in itertools.count():
        send(producer, f"{role}{n}")
        say(role, "wrote", f"{role}{n}")
        time.sleep(0.1)


def transact(role):
    producer = Producer({**common, "transactional.id": topic})
    producer.init_transactions()
    for n in itertools.count():
        producer.begin_transaction()
        producer.produce(topic, f"{role}{n}")  # after an error it is only reported as purged, and the commit has the cause
        time.sleep(0.3)
        producer.commit_transaction()
        say(role, "wrote", f"{role}{n}")


def consume(role):
    settings = {**common, "group.id": f"{topic}-{role}", "auto.offset.reset": "earliest", "auto.commit.interval.ms": 500}
    if role == "alone":
        consumer = Consumer({**settings, "enable.auto.commit": False})
        consumer.assign([TopicPartition(topic, 0, 0)])
    else:
        consumer = Consumer({**settings, "group.protocol": role})
        consumer.subscribe([topic])
    while True:
        record = consumer.poll(0.2)
        if record is not None and record.error():
            raise KafkaException(record.error())
        if record is not None:
            say(role, "read", record.value().decode())


def run(role, client):
    try:
        client(role)
    except KafkaException as e:
        say(role, "failed", e.args[0].name(), e.args[0].str())
    except Exception as e:  # whatever it is, the test wants to read it
        say(role, "failed", type(e).__name__, str(e))


clients = {"idempotent": produce, "transactional": transact, "classic": consume, "consumer": consume, "alone": consume}
for pair in clients.items():
    threading.Thread(target=run, args=pair, daemon=True).start()
sys.stdin.buffer.read()
os._exit(0)
