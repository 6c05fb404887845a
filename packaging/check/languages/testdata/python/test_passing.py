import asyncio
import os
import signal
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from chroniktest import Cluster, ClusterError
from confluent_kafka.aio import AIOProducer


@pytest.mark.chronik(nodes=3, settings={"auto.create.topics.enable": False}, on_disk=True)
def test_operations(chronik: Cluster) -> None:
    assert chronik.bootstrap.split(",") == chronik.brokers
    assert urllib.request.urlopen(chronik.registry + "/subjects").read().strip() == b"[]"
    chronik.create_topic("orders", 2)
    first = chronik.leader("orders", 1)
    chronik.partition(first)
    while chronik.leader("orders", 1) == first:
        pass
    chronik.heal()
    chronik.kill(1, 2)
    chronik.restart(1, 2)
    assert chronik.warnings()
    with pytest.raises(ClusterError, match="7"):
        chronik.kill(7)
    chronik.close()
    with pytest.raises(ClusterError, match="closed"):
        chronik.heal()


@pytest.mark.asyncio
async def test_async(chronik: Cluster) -> None:
    assert len(chronik.brokers) == 1
    await asyncio.to_thread(chronik.create_topic, "orders")
    async with AIOProducer({"bootstrap.servers": chronik.bootstrap}, batch_size=1) as producer:
        assert (await (await producer.produce("orders", b"new"))).offset() == 0


@pytest.mark.parametrize("topic", ["a", "b", "c"])
def test_session(chronik_session: Cluster, topic: str) -> None:
    chronik_session.create_topic(topic)
    assert chronik_session.leader(topic) == 1


def test_a_fork_does_not_delay_the_end(chronik: Cluster) -> None:
    reader, writer = os.pipe()
    if (child := os.fork()) == 0:
        os.read(reader, 1)
        os._exit(0)
    chronik.close()
    os.write(writer, b".")
    os.waitpid(child, 0)


@pytest.mark.skipif(threading.current_thread() is not threading.main_thread(), reason="needs signals")
def test_an_interrupted_request_leaves_no_answer_behind(chronik: Cluster) -> None:
    server = chronik._process
    server.send_signal(signal.SIGSTOP)
    os.waitpid(server.pid, os.WUNTRACED)
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    with pytest.raises(KeyboardInterrupt):
        signal.alarm(1)
        chronik.create_topic("orders")
    server.send_signal(signal.SIGCONT)
    assert chronik.leader("orders") == 1


@pytest.mark.chronik(2, settings={"num.partitions": "many", "log.retention.bytes": 1e6})
class TestMarkers:
    @pytest.mark.chronik(settings={"num.partitions": 2.0})
    def test_the_closest_wins(self, chronik: Cluster) -> None:
        assert len(chronik.brokers) == 2
        assert "log.retention.bytes=1000000" in str(chronik._process.args)


def test_the_warnings_end_the_wait_of_another_thread(chronik: Cluster) -> None:
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(chronik.leader, "typo")
        while not waiting.done():
            chronik.warnings()
        assert "ended the wait" in str(waiting.exception())


def test_twenty() -> None:
    with ThreadPoolExecutor(20) as pool:
        clusters = list(pool.map(Cluster, [3] * 20))
        list(pool.map(lambda cluster: cluster.create_topic("orders"), clusters))
        assert len({broker for cluster in clusters for broker in cluster.brokers}) == 60
        list(pool.map(Cluster.close, clusters))
