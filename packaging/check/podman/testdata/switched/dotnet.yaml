# What the KafkaBuilder of Testcontainers for .NET gives a container, for each vendor and protocol, and the lines that it waits for.
x-image: &image
  image: chronik:0.8.0
  entrypoint: [/bin/sh, -c]
x-settings: &settings
  KAFKA_LISTENERS: PLAINTEXT://:9092,BROKER://:9093,CONTROLLER://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: BROKER
  KAFKA_BROKER_ID: 1
  KAFKA_NODE_ID: 1
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9094
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
  KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: "9223372036854775807"
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  CLUSTER_ID: 4L6g3nShT-eMCtK--X86sw
x-kraft: &kraft
  <<: *settings
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_PROCESS_ROLES: broker,controller
x-running: &running {test: "grep 'Transitioning from RECOVERY to RUNNING' /tmp/log"}
services:
  apache:
    <<: *image
    environment: *kraft
    healthcheck: *running
    command: ["export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://apache:9092,BROKER://$$(hostname -i):9093,; exec /etc/kafka/docker/run &>/tmp/log"]
  confluent:
    <<: *image
    environment:
      <<: *kraft
      KAFKA_LISTENERS: PLAINTEXT://:9092,BROKER://:9093,CONTROLLER://:9094,TC-0://confluent:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,TC-0:PLAINTEXT
    healthcheck: *running
    command:
      - |
        export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://confluent:9092,BROKER://$$(hostname -i):9093,TC-0://confluent:19092
        exec /etc/confluent/docker/run &>/tmp/log
  zookeeper:
    <<: *image
    environment: {<<: *settings, KAFKA_ZOOKEEPER_CONNECT: "localhost:2181"}
    healthcheck: {test: "grep -E '\\[KafkaServer id=[0-9]+\\] started' /tmp/log"}
    command:
      - |
        echo '' > /etc/confluent/docker/ensure
        echo 'clientPort=2181' > zookeeper.properties
        zookeeper-server-start zookeeper.properties &
        export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://zookeeper:9092,BROKER://$$(hostname -i):9093,
        exec /etc/confluent/docker/run &>/tmp/log
  verify:
    <<: *image
    depends_on:
      apache: {condition: service_healthy}
      confluent: {condition: service_healthy}
      zookeeper: {condition: service_healthy}
    command:
      - |
        set -ex
        for node in apache:9092 confluent:19092 zookeeper:9092; do
          echo sent | kafka-console-producer --bootstrap-server $$node --topic tests
          kafka-console-consumer --bootstrap-server $$node --topic tests --from-beginning --max-messages 1 | grep -x sent
        done
