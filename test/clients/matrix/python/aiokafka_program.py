"""aiokafka's program in the client matrix. All clients share one event loop, which has a thread of its own."""

import asyncio
import logging
import threading
from collections.abc import Coroutine
from functools import partial
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError

import lines


def wait[T](loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, T]) -> T:
    return asyncio.run_coroutine_threadsafe(work, loop).result()


async def start(client: AIOKafkaProducer | AIOKafkaConsumer) -> None:
    try:
        await client.start()
    except KafkaError:
        await client.stop()
        raise


async def new_producer(options: lines.Options) -> AIOKafkaProducer:
    settings: dict[str, object] = {
        "enable_idempotence": options.idempotent or None,
        "transactional_id": options.transactional_id,
        "transaction_timeout_ms": options.transaction_timeout_ms,
    }
    producer = AIOKafkaProducer(bootstrap_servers=options.bootstrap, acks="all", **lines.given(settings))
    await start(producer)
    return producer


class Producer:
    def __init__(self, loop: asyncio.AbstractEventLoop, options: lines.Options) -> None:
        self.loop = loop
        self.producer = wait(loop, new_producer(options))

    def send(self, topic: str, partition: int, key: str, value: str) -> None:
        async def enqueue() -> None:
            outcome = await self.producer.send(topic, value.encode(), key.encode(), partition=partition)
            outcome.add_done_callback(lambda done: lines.sent(value, done.exception()))

        wait(self.loop, enqueue())

    def begin(self) -> None:
        wait(self.loop, self.producer.begin_transaction())

    def commit(self) -> None:
        wait(self.loop, self.producer.commit_transaction())

    def abort(self) -> None:
        wait(self.loop, self.producer.abort_transaction())

    def close(self) -> None:
        wait(self.loop, self.producer.stop())


async def new_consumer(options: lines.Options, source: lines.Source) -> AIOKafkaConsumer:
    settings = lines.given(
        {"group_id": source.group, "client_rack": options.rack, "isolation_level": options.isolation}
    )
    topics = [source.topic] if source.group else []
    consumer = AIOKafkaConsumer(*topics, bootstrap_servers=options.bootstrap, auto_offset_reset="earliest", **settings)
    await start(consumer)
    if not source.group:
        consumer.assign([TopicPartition(source.topic, source.partition)])
    return consumer


async def poll(consumer: AIOKafkaConsumer) -> None:
    for messages in (await consumer.getmany(timeout_ms=int(lines.POLL_SECONDS * 1000))).values():
        for message in messages:
            lines.record(message.partition, message.offset, message.value)


def consume(
    loop: asyncio.AbstractEventLoop, options: lines.Options, source: lines.Source, stop: threading.Event
) -> None:
    def run() -> None:
        consumer = wait(loop, new_consumer(options, source))
        lines.repeat(stop, KafkaError, lambda: wait(loop, poll(consumer)))
        wait(loop, consumer.stop())

    # A consumer cannot start while no broker answers.
    lines.repeat(stop, KafkaError, run)


def main() -> None:
    logging.basicConfig(level=logging.WARNING)
    loop = asyncio.new_event_loop()
    lines.start(loop.run_forever)
    lines.main(partial(Producer, loop), partial(consume, loop))


if __name__ == "__main__":
    main()
