"""Prints payments until Ctrl+C. Each record has the id of its schema, which the registry supplies."""

import signal
from contextlib import closing, suppress

from confluent_kafka import Consumer, KafkaException
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext

from connection import settings
from registry import registry

deserialize = AvroDeserializer(registry())
signal.signal(signal.SIGTERM, signal.default_int_handler)  # Leave the group, as after Ctrl+C.
config = {**settings(), "group.id": "accounting", "auto.offset.reset": "earliest", "enable.auto.commit": False}
with closing(Consumer(config)) as consumer, suppress(KeyboardInterrupt):
    consumer.subscribe(["payments"])
    while True:
        if (record := consumer.poll(1)) is None:
            continue
        if record.error():
            raise KafkaException(record.error())
        print(deserialize(record.value(), SerializationContext("payments", MessageField.VALUE)), flush=True)
        consumer.commit(message=record, asynchronous=False)
