"""Four applications of librdkafka that run without a break and report what they do; test/interop/adoption/clients.go describes them."""

import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor, wait

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

PARTITIONS, PATIENCE_MS, REST, HUNG = 3, 900_000, 0.05, 15

servers, user, name, protocol = sys.argv[1:]
login = {"bootstrap.servers": servers, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512",
         "sasl.username": user, "sasl.password": f"{user}-secret", "reconnect.backoff.max.ms": 1000}
stopped, served = threading.Event(), threading.Event()


def report(*words):
    os.write(1, (" ".join(map(str, words)).replace("\n", " ") + "\n").encode())


def again(call, *args):
    """Calls until there is an error that is to be told: librdkafka leaves it to applications to try again."""
    while True:
        try:
            return call(*args)
        except KafkaException as e:
            if not e.args[0].retriable():
                raise


def transactional(transactional_id):
    # After a new bootstrap, send_offsets_to_transaction hangs, also with Kafka (confluentinc/librdkafka#5511).
    producer = Producer({**login, "transactional.id": transactional_id, "transaction.timeout.ms": PATIENCE_MS,
                         "metadata.recovery.strategy": "none"})
    again(producer.init_transactions)
    return producer


def recover(producer, error):
    if not error.args[0].txn_requires_abort():
        raise error
    report("recovered", error)
    again(producer.abort_transaction)


def hangs(call):
    """Waits for a call, and gives up after HUNG seconds in which the cluster has served others."""
    seconds = 0
    while seconds < HUNG and not wait([call], 1).done:
        seconds += served.is_set()
        served.clear()
    return not call.done()


def delivered(error, n):
    served.set()
    report(*(("failed", error) if error else ("acked", n)))


def member(group, group_protocol, *topics):
    consumer = Consumer({**login, "group.id": group, "group.protocol": group_protocol, "isolation.level": "read_committed",
                         "auto.offset.reset": "earliest", "enable.auto.commit": False, "max.poll.interval.ms": PATIENCE_MS})
    consumer.subscribe(list(topics))
    return consumer


def batches(consumer):
    """Yields records, with the offsets that follow them."""
    while True:
        messages = consumer.consume(500, REST)
        for error in filter(None, (m.error() for m in messages)):
            report("failed" if error.fatal() else "recovered", error)
        if records := [m for m in messages if not m.error()]:
            last = {(r.topic(), r.partition()): r for r in records}
            yield records, [TopicPartition(*where, r.offset() + 1, leader_epoch=r.leader_epoch()) for where, r in last.items()]


def count():
    producer = Producer({**login, "enable.idempotence": True, "delivery.timeout.ms": PATIENCE_MS})
    n = 0
    while not stopped.wait(REST):
        n += 1
        producer.produce(f"{name}-plain", str(n), partition=n % PARTITIONS, on_delivery=lambda error, _, n=n: delivered(error, n))
        producer.poll(0)
    producer.flush()
    report("counted", n)


def transact():
    producer = transactional(f"{name}-txn")
    n = 0
    while not stopped.wait(REST):
        n += 1
        producer.begin_transaction()
        try:
            for partition in range(PARTITIONS):
                producer.produce(f"{name}-txn", str(n), partition=partition)
            producer.flush()
            again(producer.commit_transaction if n % 5 else producer.abort_transaction)
            report("committed" if n % 5 else "aborted", n)
        except KafkaException as e:
            recover(producer, e)
            report("aborted", n)
    report("transacted")


def copy():
    producer, consumer = transactional(f"{name}-copy"), member(f"{name}-copy", "classic", f"{name}-plain")
    for records, offsets in batches(consumer):
        # Whoever has joined again meanwhile must not commit what the earlier generation has read.
        generation = consumer.consumer_group_metadata()
        producer.begin_transaction()
        try:
            for record in records:
                producer.produce(f"{name}-copy", record.value(), partition=record.partition())
            # It also hangs, whatever its timeout, if the group's coordinator was missing from the metadata.
            sent = ThreadPoolExecutor().submit(again, producer.send_offsets_to_transaction, offsets, generation)
            if not hangs(sent):
                sent.result()
                again(producer.commit_transaction)
                continue
            report("recovered", "send_offsets_to_transaction hangs")
            producer = transactional(f"{name}-copy")
        except KafkaException as e:
            recover(producer, e)
        first = {r.partition(): r.offset() for r in reversed(records)}
        for held in consumer.assignment():
            if held.partition in first:
                consumer.seek(TopicPartition(held.topic, held.partition, first[held.partition]))


def read():
    consumer = member(f"{name}-read", protocol, f"{name}-txn", f"{name}-copy")
    for records, offsets in batches(consumer):
        for r in records:
            report("read", r.topic(), r.partition(), r.offset(), r.value().decode())
        try:
            errors = [p.error for p in consumer.commit(offsets=offsets, asynchronous=False) if p.error]
        except KafkaException as e:
            errors = [e]
        report("unstored" if errors else "stored", *errors)


threading.excepthook = lambda failure: report("failed", repr(failure.exc_value))
for application in (count, transact, copy, read):
    threading.Thread(target=application).start()
for _ in sys.stdin:
    stopped.set()
os._exit(0)  # the consumers never end
