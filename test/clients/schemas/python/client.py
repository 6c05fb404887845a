"""Confluent's Python serializers and producer. test/interop/schemas/clients.go lists the commands."""

import json
import os
import sys
import traceback

from confluent_kafka import KafkaException, Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry import record_subject_name_strategy, topic_record_subject_name_strategy
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format, message_factory
from shop import order_pb2, parcel_pb2

import registry

URLS, BROKERS = sys.argv[1:]
HEADER = "__value_schema_id"
SHOP = os.path.join(os.path.dirname(__file__), "..", "shop")
producer = Producer({"bootstrap.servers": BROKERS, "enable.idempotence": True})


def connect(**more):
    """Returns a client with empty caches. It trusts a directory without certificates, since loading the system's is slow."""
    return SchemaRegistryClient({"url": URLS, "max.retries": 1, "retries.wait.ms": 20, "timeout": 60, "ssl.ca.location": SHOP, **more})


def order_schema(schema_type, suffix, **names):
    with open(os.path.join(SHOP, "order" + suffix), encoding="utf-8") as file:
        return Schema(file.read(), schema_type, [SchemaReference(name, f"shop/{to}{suffix}", 1) for to, name in names.items()])


def message_class(form):
    if form == "protobuf":
        return order_pb2.Order
    return message_factory.GetMessageClass(parcel_pb2.DESCRIPTOR.pool.FindMessageTypeByName(form))


def encode(form, topic, ways, text):
    client, value, ways = connect(), json.loads(text), ways.split("+")
    conf = {"auto.register.schemas": "auto" in ways, "use.latest.version": "latest" in ways, "normalize.schemas": "normalize" in ways}
    if "header" in ways:
        conf["schema.id.serializer"] = header_schema_id_serializer
    if "record" in ways:
        conf["subject.name.strategy"] = record_subject_name_strategy
    if "topicrecord" in ways:
        conf["subject.name.strategy"] = topic_record_subject_name_strategy
    if "id" in ways:
        conf["use.schema.id"] = connect().get_latest_version(topic + "-value").schema_id
    if form == "avro":
        serializer = AvroSerializer(client, order_schema("AVRO", ".avsc", address="shop.Address", customer="shop.Customer"), conf=conf)
    elif form == "json":
        serializer = JSONSerializer(order_schema("JSON", ".json", customer="customer.json"), client, conf=conf)
    else:
        message = message_class(form)
        serializer, value = ProtobufSerializer(message, client, conf), json_format.ParseDict(value, message())
    headers = {}
    data = serializer(value, SerializationContext(topic, MessageField.VALUE, headers))
    return data.hex() + "," + headers.get(HEADER, b"").hex()


def unpack(record):
    data, header = map(bytes.fromhex, record.split(","))
    return data, [(HEADER, header)] if header else []


def decode(form, topic, record):
    data, headers = unpack(record)
    context = SerializationContext(topic, MessageField.VALUE, headers)
    if form == "avro":
        return json.dumps(AvroDeserializer(connect())(data, context))
    if form == "json":
        return json.dumps(JSONDeserializer(None, schema_registry_client=connect())(data, context))
    deserializer = ProtobufDeserializer(message_class(form), schema_registry_client=connect())
    return json.dumps(json_format.MessageToDict(deserializer(data, context)))


def send(topic, record):
    (data, headers), errors = unpack(record), []
    producer.produce(topic, data, headers=headers, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        raise KafkaException(*errors)


def register(subject, text, client=connect()):
    return client.register_schema(subject, Schema(text))


def login(url, authority, user, subject):
    conf = {"url": url, "ssl.ca.location": authority, **({"basic.auth.user.info": user} if user else {})}
    return register(subject, '"string"', connect(**conf))


COMMANDS = {"encode": encode, "decode": decode, "send": send, "register": register, "login": login,
            "checks": lambda: "\t".join(registry.CHECKS), "check": lambda name: registry.CHECKS[name](connect)}

for line in sys.stdin:
    command, *arguments = line.rstrip("\n").split("\t")
    try:
        print("ok", COMMANDS[command](*arguments) or "", flush=True)
    except Exception:
        print("failed", " | ".join(traceback.format_exc().splitlines()[-12:]), flush=True)
