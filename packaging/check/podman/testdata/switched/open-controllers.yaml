# Clusters with TLS or SASL between brokers, and neither at the controller listener. The certificate is for no node's host.
# Each letter stands for a file: a and b have TLS, c and d have SASL; a and c have a dedicated controller.
# That has no credentials, so a and c need a secret. b and d start as they are.
x-image: &image
  image: chronik:0.8.0
  volumes: ["../../../../../internal/security/certificate/testdata/stores:/etc/kafka/secrets:ro"]
x-node: &node {KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER, KAFKA_INTER_BROKER_LISTENER_NAME: INNER}
x-tls: &tls
  <<: *node
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INNER:SSL,CHECK:PLAINTEXT
  KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/keystore.jks
  KAFKA_SSL_KEYSTORE_PASSWORD: store-secret
  KAFKA_SSL_KEY_PASSWORD: key-sécret
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/truststore.p12
  KAFKA_SSL_TRUSTSTORE_PASSWORD: store-secret
  KAFKA_SSL_CLIENT_AUTH: required
  KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: ""
x-sasl: &sasl
  <<: *node
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INNER:SASL_PLAINTEXT,CHECK:PLAINTEXT
  KAFKA_SASL_ENABLED_MECHANISMS: PLAIN
  KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
  KAFKA_LISTENER_NAME_INNER_PLAIN_SASL_JAAS_CONFIG: org.apache.kafka.common.security.plain.PlainLoginModule required username="shop" password="one" user_shop="one";
x-controller: &controller
  {KAFKA_NODE_ID: 0, KAFKA_PROCESS_ROLES: controller, KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER, KAFKA_LISTENERS: "CONTROLLER://:9093"}
x-broker: &broker {KAFKA_PROCESS_ROLES: broker, KAFKA_LISTENERS: "INNER://:19092,CHECK://:9092"}
x-both: &both {KAFKA_PROCESS_ROLES: "broker,controller", KAFKA_LISTENERS: "INNER://:19092,CHECK://:9092,CONTROLLER://:9093"}
x-voters:
  - &a {KAFKA_CONTROLLER_QUORUM_VOTERS: "0@a0:9093", CHRONIK_CLUSTER_SECRET: known to the nodes of a}
  - &b {KAFKA_CONTROLLER_QUORUM_VOTERS: "1@b1:9093,2@b2:9093"}
  - &c {KAFKA_CONTROLLER_QUORUM_VOTERS: "0@c0:9093", CHRONIK_CLUSTER_SECRET: known to the nodes of c}
  - &d {KAFKA_CONTROLLER_QUORUM_VOTERS: "1@d1:9093,2@d2:9093"}
services:
  a0: {<<: *image, environment: {<<: [*controller, *a]}}
  a1: {<<: *image, hostname: a1, environment: {<<: [*broker, *tls, *a], KAFKA_NODE_ID: 1}}
  a2: {<<: *image, hostname: a2, environment: {<<: [*broker, *tls, *a], KAFKA_NODE_ID: 2}}
  b1: {<<: *image, hostname: b1, environment: {<<: [*both, *tls, *b], KAFKA_NODE_ID: 1}}
  b2: {<<: *image, hostname: b2, environment: {<<: [*both, *tls, *b], KAFKA_NODE_ID: 2}}
  c0: {<<: *image, environment: {<<: [*controller, *c]}}
  c1: {<<: *image, hostname: c1, environment: {<<: [*broker, *sasl, *c], KAFKA_NODE_ID: 1}}
  c2: {<<: *image, hostname: c2, environment: {<<: [*broker, *sasl, *c], KAFKA_NODE_ID: 2}}
  d1: {<<: *image, hostname: d1, environment: {<<: [*both, *sasl, *d], KAFKA_NODE_ID: 1}}
  d2: {<<: *image, hostname: d2, environment: {<<: [*both, *sasl, *d], KAFKA_NODE_ID: 2}}
  verify:
    <<: *image
    command:
      - bash
      - -exc
      - |
        for file in a b c d; do
          cub kafka-ready -b $${file}1:9092 2 120
          kafka-topics --bootstrap-server $${file}1:9092 --create --if-not-exists --topic pairs --partitions 2 --replication-factor 2
          echo sent | kafka-console-producer --bootstrap-server $${file}1:9092 --topic pairs
          kafka-console-consumer --bootstrap-server $${file}2:9092 --topic pairs --from-beginning --max-messages 1 | grep -x sent
          chronik --brokers $${file}1:9092 cluster health --wait 1m
        done
