"""librdkafka: transactions by confluent-kafka."""

import asyncio
import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

import lines


class Transactor:
    def __init__(self, broker):
        self.broker, self.producer = broker, None

    def open(self, name, timeout_ms):
        self.producer = Producer({"bootstrap.servers": self.broker, "transactional.id": name, "transaction.timeout.ms": timeout_ms, "linger.ms": 0})
        self.again(self.producer.init_transactions)

    @staticmethod
    def again(call, *args):
        """Calls until there is an error that is to be told: librdkafka leaves it to applications to try again."""
        while True:
            try:
                return call(*args)
            except KafkaException as e:
                if not e.args[0].retriable():
                    raise

    def begin(self):
        self.producer.begin_transaction()

    def send(self, topic, partition, first, last):
        self.produce(topic, [(partition, str(n)) for n in range(first, last + 1)])

    def produce(self, topic, records):
        errors = []
        for partition, value in records:
            self.producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: error and errors.append(error))
        self.producer.flush()
        if errors:
            raise KafkaException(errors[0])

    def commit(self):
        self.again(self.producer.commit_transaction)

    def abort(self):
        self.again(self.producer.abort_transaction)

    def consumer(self, **config):
        return Consumer({"bootstrap.servers": self.broker, "isolation.level": "read_committed", "auto.offset.reset": "earliest",
                         "enable.auto.commit": False, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500, **config})

    def copy(self, group, source, target, stand_still_at):
        consumer = self.consumer(**{"group.id": group})
        consumer.subscribe([source])
        transaction = 1
        while not lines.waiting():
            records = [r for r in consumer.consume(lines.RECORDS, 0.1) if r.error() is None]
            if not records:
                continue
            self.begin()
            self.produce(target, [(r.partition(), r.value()) for r in records])
            self.again(self.producer.send_offsets_to_transaction, consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
            if transaction == stand_still_at:
                lines.answer("ok")
                time.sleep(3600)
            if transaction % 3 == 0:
                self.abort()
                for p in consumer.committed(consumer.assignment()):
                    # Not OFFSET_BEGINNING: librdkafka 2.16 may keep a timer for that, and go there again later.
                    consumer.seek(TopicPartition(p.topic, p.partition, max(p.offset, 0)))
            else:
                self.commit()
            transaction += 1
        sys.stdin.readline()
        consumer.close()

    def read(self, topic, partitions):
        consumer = self.consumer(**{"group.id": "unused"})
        consumer.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in range(partitions)])
        values = [[] for _ in range(partitions)]
        while not all(v and v[-1] == "0" for v in values):
            for record in consumer.consume(1000, 0.1):
                if record.error():
                    raise KafkaException(record.error())
                values[record.partition()].append(record.value().decode())
        consumer.close()
        return lines.joined(values)


def fenced(error):
    return isinstance(error, KafkaException) and error.args[0].code() in (KafkaError._FENCED, KafkaError.PRODUCER_FENCED)


asyncio.run(lines.run(Transactor(sys.argv[1]), fenced))
