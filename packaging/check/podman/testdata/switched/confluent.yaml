# What files for cp-kafka and cp-server do: names without .sh, cub, folded lists, and a command that edits the start scripts.
x-image: &image {image: "chronik:0.8.0"}
services:
  broker:
    <<: *image
    hostname: broker
    ulimits: {nofile: 4096, nproc: 4096}
    command:
      - bash
      - -ec
      - |
        sed -i /ZOOKEEPER/d /etc/confluent/docker/configure /etc/confluent/docker/ensure
        echo "kafka-storage format -t $$(kafka-storage random-uuid) -c /etc/kafka/kafka.properties" >>/etc/confluent/docker/ensure
        /etc/confluent/docker/run
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_NODE_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: left-over:2181
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:29093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: >
        PLAINTEXT://broker:29092,
        OUTER://0.0.0.0:9092,
        CONTROLLER://broker:29093
      KAFKA_ADVERTISED_LISTENERS: >
        PLAINTEXT://broker:29092,
        OUTER://broker:9092,
        CONTROLLER://broker:29093
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: >
        PLAINTEXT:PLAINTEXT,
        OUTER:PLAINTEXT,
        CONTROLLER:PLAINTEXT
      KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
      KAFKA_JMX_PORT: 9101
      KAFKA_JMX_HOSTNAME: broker
      KAFKA_JMX_OPTS: -Dcom.sun.management.jmxremote=true
      KAFKA_METRIC_REPORTERS: io.confluent.metrics.reporter.ConfluentMetricsReporter
      KAFKA_CONFLUENT_BALANCER_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_CONFLUENT_SCHEMA_REGISTRY_URL: http://registry:8081
      CONFLUENT_METRICS_ENABLE: "true"
    healthcheck:
      test: [CMD, /usr/bin/kafka-broker-api-versions, --bootstrap-server, "localhost:9092"]
  seed:
    <<: *image
    command: >
      bash -c 'cub kafka-ready -b broker:29092 1 120 &&
      kafka-topics --create --if-not-exists --bootstrap-server broker:29092 --topic shop.Orders --partitions 4 --replication-factor 1
      --config retention.ms=60000 --config segment.ms=30000 &&
      /bin/kafka-console-producer --broker-list broker:29092 -topic shop.Orders </etc/chronik-image'
  verify:
    <<: *image
    depends_on:
      broker: {condition: service_healthy}
      seed: {condition: service_completed_successfully}
    entrypoint: /bin/sh
    command:
      - -exc
      - |
        kafka-topics --bootstrap-server broker:9092 --describe --topic shop.Orders | grep 'PartitionCount: 4.*retention.ms=60000'
        kafka-console-consumer --bootstrap-server broker:9092 --topic shop.Orders --from-beginning --max-messages 1 | grep 'This file'
