"""Registers the schema in payment.avsc, and writes a payment with it."""

from pathlib import Path

from confluent_kafka import KafkaError, KafkaException, Message, Producer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from connection import settings
from registry import registry


def report(error: KafkaError | None, record: Message) -> None:
    if error:
        raise KafkaException(error)  # It comes out of flush().
    print(f"partition {record.partition()}, offset {record.offset()}")


serialize = AvroSerializer(registry(), Path("payment.avsc").read_text(encoding="utf-8"))
value = serialize({"customer": "alice", "cents": 1999}, SerializationContext("payments", MessageField.VALUE))

producer = Producer({**settings(), "enable.idempotence": True, "delivery.timeout.ms": 30_000})
producer.produce("payments", value=value, on_delivery=report)
producer.flush()
