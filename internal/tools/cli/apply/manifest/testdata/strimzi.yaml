apiVersion: v1
kind: List
items:
  - apiVersion: kafka.strimzi.io/v1beta2
    kind: KafkaTopic
    metadata:
      name: orders-1
      labels: &east {strimzi.io/cluster: east}
      finalizers: [strimzi.io/topic-operator]
    spec:
      topicName: Orders_1
      partitions: 3
      replicas: 2
      config: {retention.ms: 7200000, cleanup.policy: [compact, delete], min.cleanable.dirty.ratio: 0.05}
    status: {observedGeneration: 1}
  - {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: plain, labels: *east}}
  - {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: plain, labels: {strimzi.io/cluster: west}}}
  - {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: own, labels: *east, annotations: {strimzi.io/managed: "false"}}}
  - {apiVersion: kafka.strimzi.io/v1beta1, kind: KafkaTopic, metadata: {name: offsets, labels: *east}, spec: {topicName: __consumer_offsets}}
  - {apiVersion: v1, kind: Secret, metadata: {name: billing}, data: {password: Z2VuZXJhdGVk}}
---
apiVersion: kafka.strimzi.io/v1beta1
kind: KafkaUser
metadata: {name: billing, labels: {strimzi.io/cluster: east}}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: Orders_1}, operation: Read, host: "*"}
      - {resource: {type: topic, name: Orders_1, patternType: literal}, operations: [Read, Describe]}
      - {resource: {type: group, name: b-, patternType: prefix}, operations: [All], type: deny, host: 10.0.0.1}
      - {resource: {type: cluster}, operations: [IdempotentWrite]}
  quotas: {producerByteRate: 1048576, controllerMutationRate: 0.5}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: reports, labels: {strimzi.io/cluster: east}}
spec:
  authentication:
    type: scram-sha-512
    password: {valueFrom: {secretKeyRef: {name: logins, key: reports}}}
  template: {secret: {metadata: {labels: {team: reports}}}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: app, labels: {strimzi.io/cluster: east}}
spec:
  authentication: {type: tls}
  authorization: {type: simple, acls: [{resource: {type: transactionalId, name: "*"}, operations: [Write]}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: logins}, stringData: {reports: chosen}}
---
{apiVersion: kafka.strimzi.io/v1, kind: KafkaConnect, metadata: {name: connect}, spec: {replicas: 1}}
