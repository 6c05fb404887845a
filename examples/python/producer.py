"""Writes three orders."""

from confluent_kafka import KafkaError, KafkaException, Message, Producer

from connection import settings


def report(error: KafkaError | None, record: Message) -> None:
    if error:
        raise KafkaException(error)  # It comes out of flush().
    print(f"partition {record.partition()}, offset {record.offset()}")


producer = Producer(
    {
        **settings(),
        "enable.idempotence": True,  # A retry makes no duplicate.
        "partitioner": "murmur2_random",  # Java's choice of partition for a key
        "delivery.timeout.ms": 30_000,
    }
)
for key, value in [("bob", "new"), ("carol", "new"), ("bob", "paid")]:
    producer.produce("orders", key=key, value=value, on_delivery=report)
producer.flush()
