# What files with ZooKeeper and one broker do, for Confluent's and wurstmeister's images. Each broker here stands for a file.
x-image: &image {image: "chronik:0.8.0"}
services:
  zookeeper:
    <<: *image
    command: [/opt/kafka/bin/zookeeper-server-start.sh, /opt/kafka/config/zookeeper.properties]
    healthcheck:
      test: nc -z localhost 2181 || exit -1
  confluent:
    <<: *image
    depends_on:
      zookeeper: {condition: service_healthy}
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://confluent:29092,OUTER://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,OUTER:PLAINTEXT
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
    healthcheck:
      test: kafka-topics --bootstrap-server confluent:29092 --list
  wurstmeister:
    <<: *image
    volumes: ["logs:/kafka"]
    environment:
      KAFKA_VERSION: 2.1.1
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181/wurstmeister
      KAFKA_ADVERTISED_HOST_NAME: wurstmeister
      KAFKA_ADVERTISED_PORT: 9092
      KAFKA_CREATE_TOPICS: "clicks:3:1,users:1:1:compact"
    healthcheck:
      test: test -e /kafka/kafka-logs/meta.properties && kafka-topics.sh --bootstrap-server localhost:9092 --list | grep users
  commands:
    <<: *image
    command: start-kafka.sh
    environment:
      HOSTNAME_COMMAND: echo commands
      BROKER_ID_COMMAND: echo kafka-1 | cut -d- -f2
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181/commands
      KAFKA_LISTENERS: INSIDE://0.0.0.0:9093,OUTSIDE://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: INSIDE://_{HOSTNAME_COMMAND}:9093,OUTSIDE://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  verify:
    <<: *image
    depends_on:
      confluent: {condition: service_healthy}
      wurstmeister: {condition: service_healthy}
    command:
      - bash
      - -exc
      - |
        kafka-broker-api-versions --bootstrap-server confluent:29092 | grep '^confluent:29092 (id: 1 '
        kafka-broker-api-versions --bootstrap-server commands:9093 | grep '^commands:9093 (id: 1 '
        kafka-broker-api-versions --bootstrap-server wurstmeister:9092 | grep '^wurstmeister:9092 '
        kafka-topics --bootstrap-server wurstmeister:9092 --describe --topic clicks | grep 'PartitionCount: 3'
        kafka-topics --bootstrap-server wurstmeister:9092 --describe --topic users | grep cleanup.policy=compact
volumes:
  logs:
