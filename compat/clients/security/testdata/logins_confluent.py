"""The jobs of package security with confluent-kafka, whose librdkafka fetches tokens and re-authenticates."""
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

import jobs


def settings(job):
    s = {"bootstrap.servers": job["Addr"], "security.protocol": job["Protocol"], "ssl.ca.location": "ca.crt"}
    if job["Certificate"]:
        s.update({"ssl.certificate.location": job["Certificate"] + ".crt", "ssl.key.location": job["Certificate"] + ".key"})
    if job["Mechanism"]:
        s["sasl.mechanism"] = job["Mechanism"]
    if job["TokenURL"]:
        s.update({"sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.token.endpoint.url": job["TokenURL"],
                  "sasl.oauthbearer.client.id": job["User"], "sasl.oauthbearer.client.secret": job["Password"]})
    elif job["Mechanism"] == "OAUTHBEARER":
        s.update({"enable.sasl.oauthbearer.unsecure.jwt": True,
                  "sasl.oauthbearer.config": "principal=%s scope=%s" % (job["User"], job["Password"])})
    elif job["Mechanism"]:
        s.update({"sasl.username": job["User"], "sasl.password": job["Password"]})
    return s


def produce(job):
    outcomes = []
    # librdkafka never gives up on a broker, and reports a refusal only to error_cb.
    producer = Producer({**settings(job), "error_cb": lambda error: job["Refused"] and jobs.finish(job, error)})
    for n in range(job["Records"]):
        producer.produce(job["Topic"], jobs.value(n), on_delivery=lambda error, _: outcomes.append(error))
        while not outcomes:
            producer.poll(0.1)
        if error := outcomes.pop(0):
            raise KafkaException(error)
        time.sleep(job["PauseMs"] / 1000)


def consume(job):
    consumer = Consumer({**settings(job), "group.id": job["Topic"], "enable.auto.commit": False})
    consumer.assign([TopicPartition(job["Topic"], 0, 0)])
    for n in range(job["Records"]):
        message = consumer.poll()
        if message.error():
            raise KafkaException(message.error())
        jobs.check(n, message.value())
    consumer.close()


jobs.run(produce, consume)
