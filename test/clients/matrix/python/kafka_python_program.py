"""kafka-python's program in the client matrix."""

import logging
import threading

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.errors import KafkaError

import lines


class Producer:
    def __init__(self, options: lines.Options) -> None:
        settings: dict[str, object] = {
            "enable_idempotence": options.idempotent or None,
            "transactional_id": options.transactional_id,
            "transaction_timeout_ms": options.transaction_timeout_ms,
        }
        self.producer = KafkaProducer(bootstrap_servers=options.bootstrap, acks="all", **lines.given(settings))
        if options.transactional_id:
            try:
                self.producer.init_transactions()
            except KafkaError:
                self.producer.close(timeout=0)
                raise

    def send(self, topic: str, partition: int, key: str, value: str) -> None:
        outcome = self.producer.send(topic, value.encode(), key.encode(), partition=partition)
        outcome.add_callback(lambda _: lines.sent(value))
        outcome.add_errback(lambda failure: lines.sent(value, failure))

    def begin(self) -> None:
        self.producer.begin_transaction()

    def commit(self) -> None:
        self.producer.commit_transaction()

    def abort(self) -> None:
        self.producer.abort_transaction()

    def close(self) -> None:
        self.producer.close()


def consume(options: lines.Options, source: lines.Source, stop: threading.Event) -> None:
    settings = lines.given(
        {"group_id": source.group, "client_rack": options.rack, "isolation_level": options.isolation}
    )

    def poll(consumer: KafkaConsumer) -> None:
        for messages in consumer.poll(int(lines.POLL_SECONDS * 1000)).values():
            for message in messages:
                lines.record(message.partition, message.offset, message.value)

    def run() -> None:
        consumer = KafkaConsumer(bootstrap_servers=options.bootstrap, auto_offset_reset="earliest", **settings)
        if source.group:
            consumer.subscribe([source.topic])
        else:
            consumer.assign([TopicPartition(source.topic, source.partition)])
        lines.repeat(stop, KafkaError, lambda: poll(consumer))
        consumer.close()

    # The constructor fails while no broker answers.
    lines.repeat(stop, KafkaError, run)


if __name__ == "__main__":
    logging.basicConfig(level=logging.WARNING)
    lines.main(Producer, consume)
