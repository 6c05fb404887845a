# Two brokers of one ZooKeeper whose settings do not say that there is another. Only the one with id 1 may start.
services:
  kafka:
    image: chronik:0.8.0
    environment: {KAFKA_BROKER_ID: 1, KAFKA_ZOOKEEPER_CONNECT: "zookeeper:2181", KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:9092"}
    healthcheck:
      test: [CMD, chronik, cluster, health]
  verify:
    image: chronik:0.8.0
    depends_on:
      kafka: {condition: service_healthy}
    environment: {KAFKA_ZOOKEEPER_CONNECT: "zookeeper:2181", KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://verify:9092"}
    command: [bash, -exc, "timeout 60 /etc/kafka/docker/run 2>&1 | grep 'add KAFKA_CONTROLLER_QUORUM_VOTERS='"]
