# Three brokers that found each other through ZooKeeper, with the line that their refusal asks for.
x-node: &node
  image: chronik:0.8.0
  healthcheck:
    test: [CMD, kafka-broker-api-versions, --bootstrap-server, "localhost:19092"]
x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: zoo1:2181,zoo2:2181,zoo3:2181
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9192,2@kafka2:9192,3@kafka3:9192
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INNER:PLAINTEXT,OUTER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INNER
  KAFKA_CREATE_TOPICS: everywhere:1:3
services:
  kafka1:
    <<: *node
    environment: {<<: *settings, KAFKA_BROKER_ID: 1, KAFKA_ADVERTISED_LISTENERS: "INNER://kafka1:19092,OUTER://127.0.0.1:9092"}
  kafka2:
    <<: *node
    environment: {<<: *settings, KAFKA_BROKER_ID: 2, KAFKA_ADVERTISED_LISTENERS: "INNER://kafka2:19092,OUTER://127.0.0.1:9093"}
  kafka3:
    <<: *node
    environment: {<<: *settings, KAFKA_BROKER_ID: 3, KAFKA_ADVERTISED_LISTENERS: "INNER://kafka3:19092,OUTER://127.0.0.1:9094"}
  verify:
    image: chronik:0.8.0
    command:
      - bash
      - -exc
      - |
        cub kafka-ready -b kafka1:19092,kafka2:19092,kafka3:19092 3 240
        kafka-topics --create --if-not-exists --bootstrap-server kafka1:19092 --topic pairs --partitions 6 --replication-factor 2
        until kafka-topics --bootstrap-server kafka3:19092 --describe | grep 'everywhere.*ReplicationFactor: 3'; do sleep 1; done
        echo sent | kafka-console-producer --bootstrap-server kafka2:19092 --topic pairs
        kafka-console-consumer --bootstrap-server kafka3:19092 --topic pairs --from-beginning --max-messages 1 | grep -x sent
