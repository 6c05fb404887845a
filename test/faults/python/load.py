"""Transactions of librdkafka, in the protocol before KIP-890: a producer, and a member of the copy job.

Says what they did and were told, as Load.java does. With the first line of standard input the producer finishes,
and with its end the copier. Arguments: bootstrap servers, partitions, group of those who copy.
"""

import faulthandler
import functools
import json
import os
import queue
import random
import signal
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

# As in package history.
SOURCE, TARGET = "source", "target"

ANSWER_S = 8  # how long a call of librdkafka may block before it times out
RETRIES_S = 20  # how long a call is retried before its client is replaced
TIMEOUT_MS = 12_000  # the transaction timeout
LOST_MAX_S = 0.02  # the longest delay before a client is dropped in the middle of a commit
RECORDS_MAX = 8
PAUSE_S = 0.02
DEADLOCK_S = 60  # no call takes this long, whatever the brokers do: each has a timeout of ANSWER_S, or of the session

output = threading.Lock()
called: dict[threading.Thread, float] = {}  # when each client's thread last began a call


def note_call():
    called[threading.current_thread()] = time.monotonic()


def end_on_deadlock():
    """Has SIGALRM end the process, with the threads' stacks in its log, once a call has not returned for DEADLOCK_S.
    librdkafka can deadlock when a broker leaves the metadata (its issue 5476). A call may then keep Python's global lock,
    and only a signal can end it."""
    while True:
        oldest = min((at for thread, at in called.copy().items() if thread.is_alive()), default=time.monotonic())
        signal.alarm(max(1, round(oldest + DEADLOCK_S - time.monotonic())))
        time.sleep(2)


class Stuck(Exception):
    """A call that does not return."""


def bounded(call, *args):
    """Makes a call, and abandons it if it ignores its timeout: send_offsets_to_transaction waits
    for ever if the group's coordinator goes at the wrong time (librdkafka's issues 5456 and 5511)."""
    done = queue.SimpleQueue()

    def run():
        try:
            done.put((call(*args), None))
        except KafkaException as e:
            done.put((None, e))

    threading.Thread(target=run, daemon=True).start()
    try:
        result, error = done.get(timeout=2 * ANSWER_S)
    except queue.Empty:
        raise Stuck(call.__name__) from None
    if error:
        raise error
    return result


def write(began, client, kind, **fields):
    line = json.dumps({"began": began, "ended": time.monotonic_ns(), "client": client, "kind": kind, **fields}, separators=(",", ":"))
    with output:
        print(line, flush=True)


def value_of(payload):
    """Returns the value in a payload. Anything else is returned whole, and so matches no sent value."""
    text = payload.decode(errors="replace")
    value, blank, rest = text.partition(" ")
    return value if blank and not rest.strip(".") else text


class Identity:
    """A transactional id, and its current client. Identity.java says more."""

    def __init__(self, bootstrap, name):
        self.name, self.transactions = name, 0
        self.settings = {"bootstrap.servers": bootstrap, "transactional.id": name, "transaction.timeout.ms": TIMEOUT_MS, "linger.ms": 2,
                         "message.timeout.ms": ANSWER_S * 1000, "socket.timeout.ms": 4000}
        self.renew()

    def renew(self):
        """Creates a new client, which gets the id once all earlier transactions have ended."""
        while True:
            self.producer = Producer(self.settings)
            try:
                self.again(self.producer.init_transactions)
                return
            except KafkaException as e:
                self.trouble(e)

    def trouble(self, e):
        write(time.monotonic_ns(), self.name, "trouble", note=str(e))

    @staticmethod
    def again(call, *args):
        """Retries the errors that librdkafka leaves to applications, but gives up one time in five, and after RETRIES_S.
        After a full outage a client may never connect to its coordinator again."""
        deadline = time.monotonic() + RETRIES_S
        while True:
            note_call()
            try:
                return call(*args, ANSWER_S)
            except KafkaException as e:
                if not e.args[0].retriable() or random.random() < 0.2 or time.monotonic() > deadline:
                    raise

    def transaction(self, body):
        """One transaction, which has ended when this returns, whatever went wrong. Returns whether it was committed."""
        note_call()
        began, asked, note = time.monotonic_ns(), False, {}
        self.transactions, self.writes = self.transactions + 1, []
        dice = random.randrange(40)
        try:
            self.producer.begin_transaction()
            body()
            if dice == 0:
                outcome = self.taken_over()
            elif dice < 5:
                self.again(self.producer.abort_transaction)
                outcome = "aborted"
            else:
                asked = True
                if dice == 5:  # the client dies while it commits, and nobody knows the outcome
                    self.producer.commit_transaction(random.uniform(0, LOST_MAX_S))
                self.again(self.producer.commit_transaction)
                outcome = "acked"
        except (KafkaException, Stuck) as e:
            note = {"note": repr(e)}
            outcome = "aborted" if self.abort(e) or not asked else "unknown"
        write(began, self.name, "transaction", sequence=self.transactions, outcome=outcome, writes=self.writes, **note)
        return outcome == "acked"

    def abort(self, why):
        """Returns whether the abort was confirmed. Either way the transaction has ended."""
        if isinstance(why, KafkaException) and why.args[0].txn_requires_abort():
            try:
                self.again(self.producer.abort_transaction)
                return True
            except KafkaException as e:
                self.trouble(e)
        self.renew()
        return False

    def taken_over(self):
        """Fences this client with another, and continues to use it. None of its records may become visible."""
        self.producer.flush(ANSWER_S)
        old = self.producer
        self.renew()
        current, self.producer = self.producer, old
        try:
            self.send(SOURCE, 0)
            old.commit_transaction(ANSWER_S)
            return "acked"  # the checker will report this as a violation
        except KafkaException:
            return "aborted"
        finally:
            self.producer = current

    def send(self, topic, partition, of=None):
        value = f"{self.name}.{self.transactions}.{len(self.writes)}" + (f"={of}" if of else "")
        self.writes.append({"t": topic, "p": partition, "v": value})
        self.producer.produce(topic, f"{value} {'.' * random.randrange(400)}", partition=partition)


def transact(bootstrap, partitions, writing):
    identity = Identity(bootstrap, "transactor-librdkafka")

    def body():
        for _ in range(random.randint(1, RECORDS_MAX)):
            identity.send(random.choice((SOURCE, TARGET)), random.randrange(partitions))

    while writing.is_set():
        identity.transaction(body)
        time.sleep(PAUSE_S)


def copy(bootstrap, group, copying):
    """Copies what it consumes, in transactions that include its offsets."""
    identity = Identity(bootstrap, "copier-librdkafka")
    while copying.is_set():
        consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "isolation.level": "read_committed", "auto.offset.reset": "earliest",
                             "enable.auto.commit": False, "session.timeout.ms": 6000, "heartbeat.interval.ms": 1000, "partition.assignment.strategy": "range"})
        # With callbacks, partitions only come and go while records are asked for, and not in a transaction.
        consumer.subscribe([SOURCE], on_assign=lambda *_: None, on_revoke=lambda *_: None)
        try:
            while copying.is_set():
                copy_some(consumer, identity)
        except KafkaException as e:
            identity.trouble(e)  # a new client resumes at the committed offsets
        consumer.close()


def copy_some(consumer, identity):
    note_call()
    records = [r for r in consumer.consume(50, 0.2) if r.error() is None]
    if not records:
        return
    offsets = {r.partition(): TopicPartition(SOURCE, r.partition(), r.offset() + 1) for r in records}

    def body():
        for r in records:
            identity.send(TARGET, r.partition(), value_of(r.value()))
        send = functools.partial(bounded, identity.producer.send_offsets_to_transaction)
        identity.again(send, list(offsets.values()), consumer.consumer_group_metadata())

    if not identity.transaction(body):
        for p in consumer.committed(consumer.assignment(), ANSWER_S):
            if p.error:
                raise KafkaException(p.error)
            # Not OFFSET_BEGINNING: librdkafka 2.16 may keep a timer for that, and go there again later.
            consumer.seek(TopicPartition(p.topic, p.partition, max(p.offset, 0)))


def main():
    bootstrap, partitions, group = sys.argv[1], int(sys.argv[2]), sys.argv[3]
    writing, copying = threading.Event(), threading.Event()
    writing.set()
    copying.set()
    transactor = threading.Thread(target=transact, args=(bootstrap, partitions, writing))
    copier = threading.Thread(target=copy, args=(bootstrap, group, copying))
    faulthandler.register(signal.SIGALRM, chain=True)
    threading.Thread(target=end_on_deadlock, daemon=True).start()
    transactor.start()
    copier.start()
    sys.stdin.readline()
    writing.clear()
    transactor.join()
    write(time.monotonic_ns(), "librdkafka", "finished")
    sys.stdin.read()
    copying.clear()
    copier.join()
    os._exit(0)  # do not wait for stuck threads


main()
