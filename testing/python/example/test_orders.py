import pytest
from chroniktest import Cluster
from confluent_kafka import Consumer, Producer, TopicPartition


@pytest.mark.chronik(nodes=3)
def test_orders_survive_the_leader(chronik: Cluster) -> None:
    chronik.create_topic("orders")
    producer = Producer({"bootstrap.servers": chronik.bootstrap, "enable.idempotence": True})
    producer.produce("orders", b"new")
    assert producer.flush(30) == 0

    chronik.kill(chronik.leader("orders"))
    producer.produce("orders", b"paid")
    assert producer.flush(30) == 0

    with Consumer({"bootstrap.servers": chronik.bootstrap, "group.id": "test"}) as consumer:
        consumer.assign([TopicPartition("orders", 0, 0)])
        assert [record.value() for record in consumer.consume(2, 30)] == [b"new", b"paid"]
