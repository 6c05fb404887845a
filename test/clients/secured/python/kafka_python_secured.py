"""kafka-python with a login."""

import logging
import os

from kafka import KafkaConsumer, KafkaProducer

from errand import errand, report, run, values


class EndAtRefusal(logging.StreamHandler):
    """kafka-python logs a refused password, and would try it again for half a minute."""

    def emit(self, record):
        super().emit(record)
        if any(sign in record.getMessage() for sign in ("SaslAuthenticationFailed", "socket disconnected")):
            os._exit(1)


logging.basicConfig(level=logging.ERROR, handlers=[EndAtRefusal()])
settings = dict(bootstrap_servers=errand.brokers, security_protocol="SASL_SSL", ssl_cafile=errand.ca,
                sasl_mechanism=errand.mechanism, sasl_plain_username=errand.user, sasl_plain_password=errand.password)


def produce():
    producer = KafkaProducer(**settings)
    for sent in [producer.send(errand.topic, value, value) for value in values]:
        sent.get()
    producer.close()


def consume():
    consumer = KafkaConsumer(errand.topic, group_id=errand.group, auto_offset_reset="earliest", enable_auto_commit=False,
                             fetch_max_wait_ms=50, **settings)
    for _ in values:
        report(next(consumer).value)
    consumer.commit()
    consumer.close()


run(produce, consume)
