# What files for bitnami/kafka do: KAFKA_CFG_, ids from 0, listeners without a host, names on the PATH, entry points and users.
x-node: &node
  image: chronik:0.8.0
  healthcheck:
    test: [CMD, kafka-topics.sh, --bootstrap-server, "localhost:9092", --list]
x-settings: &settings
  ALLOW_PLAINTEXT_LISTENER: "yes"
  KAFKA_ENABLE_KRAFT: "yes"
  KAFKA_KRAFT_CLUSTER_ID: 7mZs0kQ1Rb2uVt4xYwEo9g
  KAFKA_CFG_PROCESS_ROLES: controller,broker
  KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@red:9093,1@green:9093,2@blue:9093
  KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CFG_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
  KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR: 2
  KAFKA_CREATE_TOPICS: everywhere:2:3
services:
  red:
    <<: *node
    volumes: ["red:/bitnami/kafka"]
    environment: {<<: *settings, KAFKA_CFG_NODE_ID: 0, KAFKA_CFG_ADVERTISED_LISTENERS: "PLAINTEXT://:9092"}
  green:
    <<: *node
    entrypoint: /opt/bitnami/scripts/kafka/entrypoint.sh
    command: /opt/bitnami/scripts/kafka/run.sh
    environment: {<<: *settings, KAFKA_CFG_BROKER_ID: 1}
  blue:
    <<: *node
    command: [sh, -c, "/opt/bitnami/scripts/kafka/setup.sh && /entrypoint.sh /run.sh"]
    environment: {<<: *settings, KAFKA_CFG_NODE_ID: 2, KAFKA_CFG_ADVERTISED_LISTENERS: "PLAINTEXT://blue:9092"}
  secured:
    image: chronik:0.8.0
    environment:
      KAFKA_CFG_ADVERTISED_LISTENERS: SASL_PLAINTEXT://secured:9092
      KAFKA_CLIENT_USERS: ann,bob
      KAFKA_CLIENT_PASSWORDS: first-secret,second-secret
      KAFKA_CREATE_TOPICS: guarded:1:1
  elsewhere:
    image: chronik:0.8.0
    read_only: true
    environment:
      KAFKA_CFG_LISTENERS: CLIENT://:9000
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CLIENT:PLAINTEXT
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: CLIENT
    healthcheck:
      test: [CMD, chronik, cluster, health]
  verify:
    image: chronik:0.8.0
    depends_on:
      red: {condition: service_healthy}
      green: {condition: service_healthy}
      blue: {condition: service_healthy}
      elsewhere: {condition: service_healthy}
    command:
      - bash
      - -exc
      - |
        until /opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server red:9092 --describe | grep 'everywhere.*ReplicationFactor: 3'; do sleep 1; done
        for login in PLAIN:plain.Plain SCRAM-SHA-512:scram.Scram; do
          printf '%s\n' security.protocol=SASL_PLAINTEXT "sasl.mechanism=$${login%:*}" >/tmp/bob \
            "sasl.jaas.config=org.apache.kafka.common.security.$${login#*:}LoginModule required username=\"bob\" password=\"second-secret\";"
          kafka-topics.sh --bootstrap-server secured:9092 --command-config /tmp/bob --list | grep -x guarded
        done
volumes:
  red:
