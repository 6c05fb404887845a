"""An idempotent producer and a member of a group, of librdkafka, which do what the lines of the input say.

test/interop/mirroring/clients.go has the list. Arguments: bootstrap servers, and the name of topic and group.
"""

import sys

from confluent_kafka import Consumer, KafkaException, Producer

servers, topic = sys.argv[1:]
producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
consumer = Consumer({"bootstrap.servers": servers, "group.id": topic, "auto.offset.reset": "earliest",
                     "enable.auto.commit": False, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500})
consumer.subscribe([topic])
reports = []


def send(first, last):
    for n in range(int(first), int(last) + 1):
        producer.produce(topic, str(n), on_delivery=lambda error, _: reports.append(error))


def flush():
    producer.flush()
    for error in filter(None, reports):
        raise KafkaException(error)


def read(last):
    values, newest = [], None
    while True:
        message = consumer.poll(0.1)
        if message is not None and message.error():
            print(message.error(), file=sys.stderr)
        elif message is not None:
            values.append(message.value().decode())
            newest = message
        if values[-1:] == [last]:
            try:
                consumer.commit(newest, asynchronous=False)
                return " ".join(values)
            except KafkaException as e:
                print(e, file=sys.stderr)  # the next poll joins again


for line in sys.stdin:
    verb, *arguments = line.split()
    try:
        print("ok", {"send": send, "flush": flush, "read": read, "leave": consumer.close}[verb](*arguments) or "")
    except KafkaException as e:
        print("failed", e)
