# What files for Redpanda's image do with one broker. Each broker here stands for a file.
x-image: &image {image: "chronik:0.8.0"}
services:
  redpanda:
    <<: *image
    volumes: ["data:/var/lib/redpanda/data"]
    command:
      - redpanda
      - start
      - --kafka-addr internal://0.0.0.0:9092,external://0.0.0.0:19092
      - --advertise-kafka-addr internal://redpanda:9092,external://localhost:19092
      - --pandaproxy-addr internal://0.0.0.0:8082,external://0.0.0.0:18082
      - --schema-registry-addr internal://0.0.0.0:8081,external://0.0.0.0:18081
      - --rpc-addr redpanda:33145
      - --advertise-rpc-addr redpanda:33145
      - --mode dev-container
      - --smp 1
      - --default-log-level=info
    healthcheck:
      test: [CMD-SHELL, "rpk cluster health | grep -E 'Healthy:.+true' && test -e /var/lib/redpanda/data/meta.properties"]
  joined:
    <<: *image
    command:
      - redpanda start
      - --overprovisioned
      - --node-id 7
      - --kafka-addr PLAINTEXT://0.0.0.0:29092,OUTSIDE://0.0.0.0:9092
      - --advertise-kafka-addr PLAINTEXT://joined:29092,OUTSIDE://localhost:9092
      - --set redpanda.default_topic_partitions=5
    healthcheck:
      test: [CMD, curl, -f, "http://localhost:9644/v1/status/ready"]
  direct:
    <<: *image
    entrypoint: /usr/bin/rpk redpanda start --memory 1G --check=false --advertise-kafka-addr direct
    healthcheck:
      test: [CMD, rpk, cluster, info, "--brokers=localhost:9092"]
  plain:
    <<: *image
    healthcheck:
      test: rpk cluster health
  init:
    <<: *image
    command: topic create orders payments -p3 --if-not-exists -c cleanup.policy=compact -X brokers=redpanda:9092
    depends_on:
      redpanda: {condition: service_healthy}
  verify:
    <<: *image
    depends_on:
      init: {condition: service_completed_successfully}
      joined: {condition: service_healthy}
      direct: {condition: service_healthy}
      plain: {condition: service_healthy}
    environment: {RPK_BROKERS: "joined:29092"}
    entrypoint: [/bin/bash, -exc]
    command:
      - |
        rpk topic list --brokers redpanda | grep -E '^payments +3 +1'
        rpk topic describe five || rpk topic create five
        rpk topic describe five | grep -E 'PARTITIONS +5'
        rpk cluster info | grep -E '^7\* +joined +29092'
        rpk cluster health --exit-when-healthy -X admin.hosts=direct:9644
        for port in 8081 18081; do curl -fsS redpanda:$$port/subjects; done
        curl -fsS redpanda:18082/topics/orders/partitions/0/records
        curl -s http://joined:9644/v1/cluster/health_overview | grep '"is_healthy":true'
        if curl -sfo /dev/null joined:9644/v1/none || curl -X POST joined:9644 || rpk cluster health -X admin.hosts=localhost; then exit 1; fi
        /entrypoint.sh start '--set redpanda.enable_sasl=true' 2>&1 | grep 'asks for security'
volumes:
  data:
