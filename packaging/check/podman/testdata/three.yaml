# Three nodes as compose files for apache/kafka have them, with each of the usual health checks. In a container,
# localhost:9092 and localhost:9093 are its own ports, and not those that nodes 1 and 2 advertise.
x-node: &node
  image: chronik:0.8.0
  stop_grace_period: 1m # podman 4.3 takes 0 without it
x-settings: &settings
  CLUSTER_ID: MkU3OEVBNTcwNTJENDM2Qk
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: INNER://:19092,CONTROLLER://:9093,HOST://:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INNER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INNER
  KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
services:
  kafka-1:
    <<: *node
    ports: ["127.0.0.1:9092:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INNER://kafka-1:19092,HOST://localhost:9092
    healthcheck:
      test: nc -z localhost 9092 || exit 1
  kafka-2:
    <<: *node
    ports: ["127.0.0.1:9093:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INNER://kafka-2:19092,HOST://localhost:9093
    healthcheck:
      test: [CMD, chronik, cluster, health]
  kafka-3:
    <<: *node
    ports: ["127.0.0.1:9094:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INNER://kafka-3:19092,HOST://localhost:9094
    healthcheck:
      test: [CMD, nc, -vz, localhost, "9092"]
