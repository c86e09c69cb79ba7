"""One member of a share group with confluent-kafka (librdkafka); arguments and output are those of java/ShareWorker.java."""
import sys
import threading

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer

broker, group, topic = sys.argv[1:4]
stopped = threading.Event()


def say(*words):
    sys.stdout.write(" ".join(str(w) for w in words) + "\n")
    sys.stdout.flush()


def wait_for_end():
    sys.stdin.buffer.read()
    stopped.set()


def work(consumer):
    processed = []
    for m in consumer.poll(timeout=0.2):
        if m.error():
            say("failed", m.error())
            continue
        value = int(m.value())
        say("delivered", m.partition(), m.offset(), m.delivery_count())
        if value % 10 == 3 and m.delivery_count() == 1:
            consumer.acknowledge(m, AcknowledgeType.RELEASE)
            continue
        say("record", m.partition(), m.offset(), value)
        consumer.acknowledge(m, AcknowledgeType.REJECT if value % 100 == 7 else AcknowledgeType.ACCEPT)
        processed.append(m)
    for partition, error in consumer.commit_sync().items():
        if error:
            say("failed", error)
            continue
        for m in processed:
            if m.partition() == partition.partition:
                say("settled", m.partition(), m.offset(), m.delivery_count())


threading.Thread(target=wait_for_end, daemon=True).start()
config = {"bootstrap.servers": broker, "group.id": group, "share.acknowledgement.mode": "explicit", "fetch.wait.max.ms": 200}
with ShareConsumer(config) as consumer:
    consumer.subscribe([topic])
    while not stopped.is_set():
        try:
            work(consumer)
        except KafkaException as e:
            say("failed", e)
