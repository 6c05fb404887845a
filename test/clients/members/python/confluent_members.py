"""librdkafka: runs members of groups as the lines of its input say; test/interop/groups/members.go has the list."""

import os
import sys
import threading
import time
import traceback

from confluent_kafka import AcknowledgeType, Consumer, KafkaError, KafkaException, Producer, ShareConsumer, TopicPartition

TURN = 0.1  # seconds


def place(record):
    return f"{record.topic()}-{record.partition()} {record.offset()}"


class Member(threading.Thread):
    """A member of a group, which notes what happens to it in the group's journal."""

    def __init__(self, journal, name, settings):
        super().__init__(name=name)
        self.journal = os.open(journal, os.O_WRONLY | os.O_APPEND)
        self.settings = {"client.id": name, **dict(s.split("=", 1) for s in settings)}
        self.topics = self.settings.pop("topics").split(",")
        self.stalled, self.leaving = bool(self.settings.pop("stalled", False)), False

    def run(self):
        try:
            self.work()
            self.note("left")
        except Exception as e:
            traceback.print_exc()
            self.note(f"failed {e}".replace("\n", " "))

    def note(self, event):
        os.write(self.journal, f"{self.name} {event}\n".encode())

    def await_resume(self):
        while self.stalled and not self.leaving:
            time.sleep(TURN)


class ConsumerMember(Member):
    """A consumer of either protocol."""

    def work(self):
        target, self.uncopied = self.settings.pop("copy", None), []
        if target:
            producer = Producer({"bootstrap.servers": self.settings["bootstrap.servers"], "transactional.id": target + self.name})
            producer.init_transactions()
        with Consumer({"auto.offset.reset": "earliest", "enable.auto.commit": not target, "auto.commit.interval.ms": 500, **self.settings}) as consumer:
            consumer.subscribe(self.topics, on_assign=self.noting("assigned"), on_revoke=self.noting("revoked"), on_lost=self.noting("lost"))
            while not self.leaving:
                # One at a time: a batch may hold records of a partition that was revoked while it filled.
                record = consumer.poll(0 if self.uncopied else TURN)
                if record is None:
                    if self.uncopied:
                        self.copy(consumer, producer, target)
                elif not record.error():
                    self.note(f"read {place(record)}")
                    if target:
                        self.uncopied.append(record)
                elif record.error().code() == KafkaError._FATAL:
                    raise KafkaException(record.error())
                else:
                    print(self.name, record.error(), file=sys.stderr)
                self.await_resume()

    def noting(self, event):
        def callback(_, partitions):
            for p in partitions:
                self.note(f"{event} {p.topic}-{p.partition}")
                self.uncopied = [r for r in self.uncopied if r.partition() != p.partition]

        return callback

    def copy(self, consumer, producer, target):
        records, self.uncopied = self.uncopied, []
        producer.begin_transaction()
        try:
            for r in records:
                producer.produce(target, str(r.offset()), partition=r.partition())
            ends = {r.partition(): TopicPartition(r.topic(), r.partition(), r.offset() + 1) for r in records}
            producer.send_offsets_to_transaction(list(ends.values()), consumer.consumer_group_metadata())
            producer.commit_transaction()
        except KafkaException:
            traceback.print_exc()
            producer.abort_transaction()
            for first in {r.partition(): r for r in reversed(records)}.values():
                consumer.seek(TopicPartition(first.topic(), first.partition(), first.offset()))


class ShareMember(Member):
    """A share consumer, which does with each record what its value says."""

    def work(self):
        with ShareConsumer(self.settings) as consumer:
            consumer.subscribe(self.topics)
            while not self.leaving:
                verdicts = []
                for record in consumer.poll(TURN):
                    if record.error():
                        raise KafkaException(record.error())
                    self.note(f"delivered {place(record)} {record.delivery_count()}")
                    verdicts.append((record, record.value().decode().split(",")[:record.delivery_count()][-1]))
                if verdicts and self.settings["share.acknowledgement.mode"] == "explicit":
                    self.acknowledge(consumer, verdicts)

    def acknowledge(self, consumer, verdicts):
        self.await_resume()
        for record, verdict in verdicts:
            consumer.acknowledge(record, AcknowledgeType[verdict.upper()])
        errors = {(p.topic, p.partition): error for p, error in consumer.commit_sync().items()}
        for record, verdict in verdicts:
            error = errors[record.topic(), record.partition()]
            self.note(f"refused {place(record)} {error.args[0].name()}" if error else f"{verdict} {place(record)}")


def main():
    members = {}
    for line in sys.stdin:
        order, journal, name, *settings = line.split()
        if order == "leave":
            members[journal, name].leaving = True
        elif order in ("stall", "resume"):
            members[journal, name].stalled = order == "stall"
        else:
            members[journal, name] = {"consume": ConsumerMember, "share": ShareMember}[order](journal, name, settings)
            members[journal, name].start()
    os._exit(0)  # whatever members are left


main()
