# Two clusters of Redpanda's image. In one, two nodes join the first. In the other, three seeds begin together.
x-image: &image {image: "chronik:0.8.0"}
x-seed: &seed
  <<: *image
  entrypoint: [sh, -c, "exec rpk redpanda start --seeds seed1,seed2,seed3 --advertise-rpc-addr $$NAME --advertise-kafka-addr $$NAME"]
services:
  redpanda-0:
    <<: *image
    depends_on: [redpanda-1]
    command: redpanda start --advertise-kafka-addr redpanda-0:9092 --rpc-addr redpanda-0:33145 --advertise-rpc-addr redpanda-0:33145
  redpanda-1:
    <<: *image
    command: redpanda start --advertise-kafka-addr redpanda-1:9092 --rpc-addr redpanda-1:33145 --seeds redpanda-0:33145
  redpanda-2:
    <<: *image
    command: >-
      redpanda start --advertise-kafka-addr redpanda-2:9092 --rpc-addr 0.0.0.0:33145 --advertise-rpc-addr redpanda-2:33145
      --seeds redpanda-0:33145,redpanda-1:33145,redpanda-2:33145
  seed1: {<<: *seed, environment: {NAME: seed1}}
  seed2: {<<: *seed, environment: {NAME: seed2}}
  seed3: {<<: *seed, environment: {NAME: seed3}}
  verify:
    <<: *image
    command:
      - bash
      - -exc
      - |
        for node in redpanda-2 seed3; do
          cub kafka-ready -b $$node:9092 3 60
          rpk topic create everywhere --replicas 3 --if-not-exists --brokers $$node:9092
          rpk cluster health --exit-when-healthy --brokers $$node:9092 | grep -E 'All nodes: +\[. . .\]'
        done
