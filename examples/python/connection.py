"""The clients' settings, taken from the environment."""

import os
from pathlib import Path


def settings() -> dict[str, str]:
    """Returns the address of the cluster, and a certificate or a password if there is one."""
    config = {"bootstrap.servers": "localhost:9092"}
    if folder := os.getenv("KAFKA_USER_DIR"):
        for line in Path(folder, "librdkafka.properties").read_text(encoding="utf-8").splitlines():
            if line and not line.startswith("#"):
                name, value = line.split("=", 1)
                config[name] = value
    elif user := os.getenv("KAFKA_USER"):
        config |= {
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": os.environ["KAFKA_CA_FILE"],
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": user,
            "sasl.password": os.environ["KAFKA_PASSWORD"],
        }
    if brokers := os.getenv("KAFKA_BROKERS"):
        config["bootstrap.servers"] = brokers
    return config
