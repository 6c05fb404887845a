"""The client of the schema registry, with the same login as the Kafka clients."""

import os

from confluent_kafka.schema_registry import SchemaRegistryClient

from connection import settings


def registry() -> SchemaRegistryClient:
    """Returns a client of the registry at SCHEMA_REGISTRY_URL."""
    kafka = settings()
    config = {name: value for name, value in kafka.items() if name.startswith("ssl.")}
    if user := kafka.get("sasl.username"):
        config["basic.auth.user.info"] = f"{user}:{kafka['sasl.password']}"
    return SchemaRegistryClient({**config, "url": os.getenv("SCHEMA_REGISTRY_URL", "http://localhost:8081")})
