"""Prints orders until Ctrl+C."""

import signal
from contextlib import closing, suppress

from confluent_kafka import Consumer, KafkaException

from connection import settings

signal.signal(signal.SIGTERM, signal.default_int_handler)  # Leave the group, as after Ctrl+C.
config = {**settings(), "group.id": "shop", "auto.offset.reset": "earliest", "enable.auto.commit": False}
with closing(Consumer(config)) as consumer, suppress(KeyboardInterrupt):
    consumer.subscribe(["orders"])
    while True:
        if (record := consumer.poll(1)) is None:
            continue
        if record.error():
            raise KafkaException(record.error())
        print((record.key() or b"").decode(), (record.value() or b"").decode(), flush=True)
        consumer.commit(message=record, asynchronous=False)
