"""reader.py FUNCTION BROKER TOPIC:OFFSET... runs one of the functions below for each topic; see ../doc.go."""
import asyncio
import os
import sys
import threading

function, broker = sys.argv[1:3]
importing = threading.Lock()


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def kafka_python(topic, start):
    with importing:
        try:  # the copy of six in kafka-python 2.0.2 does not load from Python 3.12 on
            import six
            sys.modules["kafka.vendor.six.moves"] = six.moves
        except ImportError:
            pass
        from kafka import KafkaConsumer, TopicPartition
    consumer, partition = KafkaConsumer(bootstrap_servers=broker), TopicPartition(topic, 0)
    consumer.assign([partition])
    consumer.seek(partition, start)
    end = consumer.end_offsets([partition])[partition]
    while True:
        for record in consumer.poll(timeout_ms=200).get(partition, []):
            say("record", topic, record.offset)
        if end is not None and consumer.position(partition) >= end:
            say("end", topic)
            end = None


def aiokafka(topic, start):
    with importing:
        from aiokafka import AIOKafkaConsumer, TopicPartition

    async def read():
        consumer, partition = AIOKafkaConsumer(bootstrap_servers=broker), TopicPartition(topic, 0)
        await consumer.start()
        consumer.assign([partition])
        consumer.seek(partition, start)
        end = (await consumer.end_offsets([partition]))[partition]
        while True:
            for record in (await consumer.getmany(timeout_ms=200)).get(partition, []):
                say("record", topic, record.offset)
            if end is not None and await consumer.position(partition) >= end:
                say("end", topic)
                end = None

    asyncio.run(read())


def confluent(topic, start):
    with importing:
        from confluent_kafka import Consumer, TopicPartition
    consumer = Consumer({"bootstrap.servers": broker, "group.id": topic})
    consumer.assign([TopicPartition(topic, 0, start)])
    while True:
        for record in consumer.consume(timeout=1):
            say(record.error() or "record", topic, record.offset())


def confluent_worker(topic, _):
    with importing:
        from confluent_kafka import ShareConsumer
    consumer = ShareConsumer({"bootstrap.servers": broker, "group.id": topic})
    consumer.subscribe([topic])
    while True:
        for record in consumer.poll(timeout=1):
            say(record.error() or "record", topic, record.offset())


threading.excepthook = lambda failure: say("failed", failure.thread.name, repr(failure.exc_value))
for arg in sys.argv[3:]:
    name, offset = arg.split(":")
    threading.Thread(target=globals()[function], name=name, args=(name, int(offset))).start()
threading.Event().wait()
