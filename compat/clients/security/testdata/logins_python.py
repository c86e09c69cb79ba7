"""The jobs of package security with kafka-python."""
import logging
import re
import time

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.net.sasl.oauth import AbstractTokenProvider

import jobs


class FixedToken(AbstractTokenProvider):
    def __init__(self, text):
        self.text = text

    def token(self):
        return self.text


class Refusal(logging.Handler):
    """kafka-python logs why it was refused, and tries again until its time is up."""

    def __init__(self, job):
        super().__init__(logging.WARNING)
        self.job = job

    def emit(self, record):
        text = self.format(record)
        if re.search("SaslAuthenticationFailed|SSLError|SSLEOFError", text):
            jobs.finish(self.job, text[-500:])


def settings(job):
    s = dict(bootstrap_servers=job["Addr"], security_protocol=job["Protocol"], ssl_cafile="ca.crt")
    if job["Certificate"]:
        s.update(ssl_certfile=job["Certificate"] + ".crt", ssl_keyfile=job["Certificate"] + ".key")
    if job["Mechanism"]:
        s.update(sasl_mechanism=job["Mechanism"], sasl_plain_username=job["User"], sasl_plain_password=job["Password"],
                 sasl_oauth_token_provider=FixedToken(job["Token"]))
    return s


def produce(job):
    if job["Refused"]:
        logging.getLogger("kafka").addHandler(Refusal(job))
    producer = KafkaProducer(acks="all", bootstrap_timeout_ms=100000, **settings(job))
    for n in range(job["Records"]):
        producer.send(job["Topic"], jobs.value(n)).get()
        time.sleep(job["PauseMs"] / 1000)
    producer.close()


def consume(job):
    consumer = KafkaConsumer(auto_offset_reset="earliest", **settings(job))
    consumer.assign([TopicPartition(job["Topic"], 0)])
    for n in range(job["Records"]):
        jobs.check(n, next(consumer).value)
    consumer.close()


jobs.run(produce, consume)
