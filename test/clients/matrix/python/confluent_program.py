"""librdkafka's program in the client matrix, through confluent-kafka."""

import threading
from typing import Any

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException

import lines

# How long a producer that is being closed may go on delivering.
FLUSH_SECONDS = 10


def is_fatal(failure: KafkaError) -> bool:
    return failure.fatal() or failure.code() == KafkaError._FATAL


def report(failure: KafkaError) -> None:
    lines.say("fatal" if is_fatal(failure) else "error", failure)


def configure(options: lines.Options, settings: dict[str, object]) -> dict[str, Any]:
    return lines.given({"bootstrap.servers": options.bootstrap, "error_cb": report, **settings})


class Producer:
    def __init__(self, options: lines.Options) -> None:
        settings: dict[str, object] = {
            "enable.idempotence": options.idempotent or None,
            "transactional.id": options.transactional_id,
            "transaction.timeout.ms": options.transaction_timeout_ms,
        }
        self.producer = confluent_kafka.Producer(configure(options, settings))
        if options.transactional_id:
            self.producer.init_transactions()
        self.closed = threading.Event()
        self.poller = lines.start(self.serve_callbacks)

    def serve_callbacks(self) -> None:
        while not self.closed.is_set():
            try:
                self.producer.poll(lines.POLL_SECONDS)
            except KafkaException as failure:
                report(failure.args[0])

    def send(self, topic: str, partition: int, key: str, value: str) -> None:
        self.producer.produce(
            topic, value, key, partition=partition, on_delivery=lambda failure, _: lines.sent(value, failure)
        )

    def begin(self) -> None:
        self.producer.begin_transaction()

    def commit(self) -> None:
        self.producer.commit_transaction()

    def abort(self) -> None:
        self.producer.abort_transaction()

    def close(self) -> None:
        self.closed.set()
        self.poller.join()
        if self.producer.flush(FLUSH_SECONDS):
            self.producer.purge()
            self.producer.flush(FLUSH_SECONDS)


def consume(options: lines.Options, source: lines.Source, stop: threading.Event) -> None:
    settings: dict[str, object] = {
        "auto.offset.reset": "earliest",
        "client.rack": options.rack,
        "isolation.level": options.isolation,
    }
    if source.group:
        settings |= {"group.id": source.group, "group.protocol": options.protocol}
    else:
        # The library wants a group's name even from a consumer that never joins it.
        settings |= {"group.id": "unused", "enable.auto.commit": False}
    consumer = confluent_kafka.Consumer(configure(options, settings))
    if source.group and options.assigned_partitions:
        consumer.assign([confluent_kafka.TopicPartition(source.topic, p) for p in range(options.assigned_partitions)])
    elif source.group:
        consumer.subscribe([source.topic])
    else:
        start = confluent_kafka.TopicPartition(source.topic, source.partition, confluent_kafka.OFFSET_BEGINNING)
        consumer.assign([start])

    while not stop.is_set():
        try:
            message = consumer.poll(lines.POLL_SECONDS)
        except KafkaException as raised:
            report(raised.args[0])
            stop.wait(lines.PAUSE_SECONDS)
            continue
        if message is None:
            continue
        if failure := message.error():
            report(failure)
        else:
            lines.record(message.partition(), message.offset(), message.value())
    try:
        consumer.close()
    except KafkaException as raised:
        report(raised.args[0])


if __name__ == "__main__":
    lines.main(Producer, consume)
