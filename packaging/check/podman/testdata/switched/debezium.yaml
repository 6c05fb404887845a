# What files for Debezium's image do. Each broker here stands for a file, and the last three for a cluster.
x-image: &image {image: "chronik:0.8.0"}
x-member: &member
  CLUSTER_ID: oh-sxaDRTcyAr6pFRbXyzA
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9093,2@kafka2:9093,3@kafka3:9093
services:
  tutorial:
    <<: *image
    command: start
    volumes: ["data:/kafka/data"]
    environment: {ZOOKEEPER_CONNECT: "zookeeper:2181", CREATE_TOPICS: "history:2:1:compact"}
    healthcheck:
      test: test -e /kafka/data/1/meta.properties && /kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list
  kraft:
    <<: *image
    environment:
      CLUSTER_ID: my-cluster
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kraft:9093
      KAFKA_LISTENERS: PLAINTEXT://kraft:9092,CONTROLLER://kraft:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kraft:9092
  kafka1: {<<: *image, environment: {<<: *member, BROKER_ID: 1}}
  kafka2: {<<: *image, environment: {<<: *member, NODE_ID: 2, NODE_ROLE: combined, ADVERTISED_HOST_NAME: kafka2}}
  kafka3: {<<: *image, environment: {<<: *member, NODE_ID: 3, HOST_NAME: kafka3}}
  verify:
    <<: *image
    depends_on:
      tutorial: {condition: service_healthy}
    command:
      - bash
      - -exc
      - |
        kafka-topics --bootstrap-server tutorial:9092 --describe --topic history | grep 'PartitionCount: 2'
        cub kafka-ready -b kafka1:9092 3 60
        for node in tutorial kraft kafka2; do
          kafka-topics --bootstrap-server $$node:9092 --create --if-not-exists --topic changes --partitions 3
          echo sent | kafka-console-producer --bootstrap-server $$node:9092 --topic changes
          kafka-console-consumer --bootstrap-server $$node:9092 --topic changes --from-beginning --max-messages 1 | grep -x sent
        done
volumes:
  data:
