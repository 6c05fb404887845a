# Files with brokers that are no controllers. The first six nodes stand for one file, and the next two for another.
x-image: &image {image: "chronik:0.8.0"}
x-isolated: &isolated
  CLUSTER_ID: AAECAwQFBgcICQoLDA0ODw
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@c1:9093,2@c2:9093,3@c3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INNER:PLAINTEXT,OUTER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INNER
x-controller: &controller {<<: *isolated, KAFKA_PROCESS_ROLES: controller, KAFKA_LISTENERS: "CONTROLLER://:9093"}
x-broker: &broker {<<: *isolated, KAFKA_PROCESS_ROLES: broker, KAFKA_LISTENERS: "OUTER://:9092,INNER://:19092"}
x-pair: &pair {KAFKA_CONTROLLER_QUORUM_VOTERS: "1@first:9093", KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER}
services:
  c1: {<<: *image, environment: {<<: *controller, KAFKA_NODE_ID: 1}}
  c2: {<<: *image, environment: {<<: *controller, KAFKA_NODE_ID: 2}}
  c3: {<<: *image, environment: {<<: *controller, KAFKA_NODE_ID: 3}}
  b4: {<<: *image, environment: {<<: *broker, KAFKA_NODE_ID: 4, KAFKA_ADVERTISED_LISTENERS: "OUTER://localhost:29092,INNER://b4:19092"}}
  b5: {<<: *image, environment: {<<: *broker, KAFKA_NODE_ID: 5, KAFKA_ADVERTISED_LISTENERS: "OUTER://localhost:39092,INNER://b5:19092"}}
  b6: {<<: *image, environment: {<<: *broker, KAFKA_NODE_ID: 6, KAFKA_ADVERTISED_LISTENERS: "OUTER://localhost:49092,INNER://b6:19092"}}
  first:
    <<: *image
    environment:
      <<: *pair
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://first:9092
  second:
    <<: *image
    environment: {<<: *pair, KAFKA_NODE_ID: 2, KAFKA_PROCESS_ROLES: broker, KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://second:9092"}
  verify:
    <<: *image
    command:
      - bash
      - -exc
      - |
        cub kafka-ready -b b4:19092 3 120
        cub kafka-ready -b second:9092 2 120
        test "$$(kafka-broker-api-versions --bootstrap-server b4:19092 | grep -c '(id: ')" = 3
        for node in b4:19092 second:9092; do
          kafka-topics --bootstrap-server $$node --create --if-not-exists --topic pairs --partitions 6 --replication-factor 2
          echo sent | kafka-console-producer --bootstrap-server $$node --topic pairs
          kafka-console-consumer --bootstrap-server $$node --topic pairs --from-beginning --max-messages 1 | grep -x sent
          chronik --brokers $$node cluster health --wait 1m
        done
