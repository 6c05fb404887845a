"""The line protocol of the client matrix for programs in Python. ../README.md describes it."""

import os
import sys
import threading
import traceback
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Protocol

# The wait after a failed call, so that a call that fails at once does not spin.
PAUSE_SECONDS = 0.25
# How long a poll blocks, and so how soon a consumer notices `leave`.
POLL_SECONDS = 0.5

_output = threading.Lock()


@dataclass(frozen=True)
class Options:
    """A program's arguments."""

    bootstrap: str
    rack: str | None
    idempotent: bool
    transactional_id: str | None
    transaction_timeout_ms: int | None
    isolation: str | None
    protocol: str | None
    assigned_partitions: int


class Producer(Protocol):
    """A library's producer. `send` calls `sent` once the library knows the outcome."""

    def send(self, topic: str, partition: int, key: str, value: str) -> None: ...
    def begin(self) -> None: ...
    def commit(self) -> None: ...
    def abort(self) -> None: ...
    def close(self) -> None: ...


@dataclass(frozen=True)
class Source:
    """What a consumer reads: a topic as the member of a group, or else one of its partitions."""

    topic: str
    group: str | None = None
    partition: int = 0


# Runs a consumer until the event is set, and closes it.
Consume = Callable[[Options, Source, threading.Event], None]


def say(*words: object) -> None:
    line = " ".join(" ".join(map(str, words)).split())
    with _output:
        print(line, flush=True)


def sent(value: str, failure: object = None) -> None:
    if failure is None:
        say("acked", value)
    else:
        say("failed", value, repr(failure))


def record(partition: int | None, offset: int | None, value: bytes | None) -> None:
    say("record", partition, offset, (value or b"").decode())


def error(failure: object) -> None:
    say("error", repr(failure))


def given(settings: dict[str, object]) -> dict[str, object]:
    """Leaves out the settings that are None, so that the library's defaults apply."""
    return {name: value for name, value in settings.items() if value is not None}


def repeat(stop: threading.Event, expected: type[Exception], step: Callable[[], None]) -> None:
    """Calls step until stop is set, and reports the library's own exceptions."""
    while not stop.is_set():
        try:
            step()
        except expected as failure:
            error(failure)
            stop.wait(PAUSE_SECONDS)


def start(work: Callable[[], None]) -> threading.Thread:
    """Starts a thread whose uncaught exception ends the process, as it would in an application's main thread."""

    def run() -> None:
        try:
            work()
        except BaseException:
            traceback.print_exc()
            os._exit(1)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread


class _Program:
    """The state between commands."""

    def __init__(self, options: Options, new_producer: Callable[[Options], Producer], consume: Consume) -> None:
        self.options, self.new_producer, self.consume = options, new_producer, consume
        self.producer: Producer | None = None
        self.consumers: list[threading.Thread] = []
        self.stop = threading.Event()

    def run(self, words: list[str]) -> None:
        match words:
            case ["send", topic, partition, key, value]:
                try:
                    self.open().send(topic, int(partition), key, value)
                except Exception as failure:
                    sent(value, failure)
            case ["consume", topic, group]:
                self.start(Source(topic, group=group))
            case ["read", topic, partition]:
                self.start(Source(topic, partition=int(partition)))
            case ["leave"]:
                self.leave()
            case ["begin" | "commit" | "abort" as step]:
                self.transact(step)
            case ["reopen"]:
                self.reopen()
            case _:
                raise ValueError(f"unknown command {words}")

    def open(self) -> Producer:
        if self.producer is None:
            self.producer = self.new_producer(self.options)
        return self.producer

    def transact(self, step: str) -> None:
        try:
            producer = self.open()
            {"begin": producer.begin, "commit": producer.commit, "abort": producer.abort}[step]()
        except Exception as failure:
            say("refused", step, repr(failure))
        else:
            say("done", step)

    def reopen(self) -> None:
        old, self.producer = self.producer, None
        for step in [old.close, self.open] if old else [self.open]:
            try:
                step()
            except Exception as failure:
                error(failure)
        say("done reopen")

    def start(self, source: Source) -> None:
        self.consumers.append(start(partial(self.consume, self.options, source, self.stop)))

    def leave(self) -> None:
        self.stop.set()
        while self.consumers:
            self.consumers.pop().join()
        self.stop.clear()
        say("left")


def _parse(bootstrap: str, *arguments: str) -> Options:
    named = dict(argument.split("=", 1) for argument in arguments)
    timeout = named.pop("transaction.timeout.ms", None)
    options = Options(
        bootstrap=bootstrap,
        rack=named.pop("rack", None),
        idempotent=named.pop("idempotent", None) == "true",
        transactional_id=named.pop("transactional", None),
        transaction_timeout_ms=int(timeout) if timeout else None,
        isolation=named.pop("isolation", None),
        protocol=named.pop("protocol", None),
        assigned_partitions=int(named.pop("assign", "0")),
    )
    if named:
        raise ValueError(f"unknown options {named}")
    return options


def main(new_producer: Callable[[Options], Producer], consume: Consume) -> None:
    """Runs the commands of the standard input until it ends."""
    program = _Program(_parse(*sys.argv[1:]), new_producer, consume)
    say("ready")
    for line in sys.stdin:
        program.run(line.split())
    # The libraries' exit handlers would wait for brokers that may be gone.
    os._exit(0)
