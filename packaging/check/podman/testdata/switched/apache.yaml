# What files for apache/kafka do: full paths with .sh, and init containers that wait in a loop or in their first call.
x-image: &image {image: "chronik:0.8.0"}
services:
  queue:
    <<: *image
    container_name: shared-queue
    mem_limit: 512m
    volumes: ["data:/var/lib/kafka/data"]
    environment:
      CLUSTER_ID: not-an-id-of-kafka
      KAFKA_NODE_ID: 1001
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1001@shared-queue:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: HOST://0.0.0.0:9092,INNER://:29092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INNER://shared-queue:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INNER
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_HEAP_OPTS: -Xmx256m
      KAFKA_LOG4J_ROOT_LOGLEVEL: WARN
      KAFKA_MAX_REQUEST_SIZE: 50000000 # a producer's setting
    healthcheck:
      test: >-
        /opt/kafka/bin/kafka-topics.sh --list --bootstrap-server localhost:9092 >/dev/null 2>&1 &&
        /opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server 127.0.0.1:9092 &&
        bash -c '</dev/tcp/localhost/9092' || exit 1
  started-by-hand:
    <<: *image
    working_dir: /opt/kafka
    command:
      - /__cacert_entrypoint.sh
      - sh
      - -ec
      - |
        bin/kafka-storage.sh format -t "$$(bin/kafka-storage.sh random-uuid)" -c config/kraft/server.properties
        exec bin/kafka-server-start.sh config/kraft/server.properties --override advertised.listeners=PLAINTEXT://started-by-hand:9092
  topics:
    <<: *image
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        until /opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server shared-queue:29092; do sleep 1; done
        /opt/kafka/bin/kafka-topics.sh --bootstrap-server shared-queue:29092 --create --if-not-exists --topic parcels --partitions 2 --replication-factor 1
  verify:
    <<: *image
    depends_on:
      queue: {condition: service_healthy}
      topics: {condition: service_completed_successfully}
    command:
      - /usr/bin/bash
      - -exc
      - |
        cd $$KAFKA_HOME/bin
        ./kafka-topics.sh --bootstrap-server started-by-hand:9092 --list
        echo sent | ./kafka-console-producer.sh --bootstrap-server shared-queue:29092 --topic parcels
        ./kafka-console-consumer.sh --bootstrap-server shared-queue:29092 --topic parcels --from-beginning --max-messages 1 | grep -x sent
        kafka-storage random-uuid | grep -Ex '[A-Za-z0-9_][A-Za-z0-9_-]{21}'
        if kafka-storage format --add-scram 'SCRAM-SHA-256=[name=a,password=b]'; then exit 1; fi
        kafka-server-start /etc/kafka/mistyped.properties 2>&1 | grep mistyped
        kafka-server-start -daemon /etc/kafka/server.properties
        cub kafka-ready -b localhost:9092 1 120
volumes:
  data:
