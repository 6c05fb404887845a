"""The clients' settings, taken from the environment."""

import os
from pathlib import Path


def settings() -> dict[str, str]:
    """Returns the address of the cluster, and a certificate or a password if there is one."""
    config = {"bootstrap.servers": "localhost:9092"}
    if folder := os.getenv("EXAMPLE_USER_DIR"):
        for line in Path(folder, "librdkafka.properties").read_text(encoding="utf-8").splitlines():
            if line and not line.startswith("#"):
                name, value = line.split("=", 1)
                config[name] = value
    elif user := os.getenv("EXAMPLE_USER"):
        config |= {
            "bootstrap.servers": "localhost:9292",  # The port for passwords
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": os.environ["EXAMPLE_CA_FILE"],
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": user,
            "sasl.password": os.environ["EXAMPLE_PASSWORD"],
        }
    if brokers := os.getenv("EXAMPLE_BROKERS"):
        config["bootstrap.servers"] = brokers
    return config
