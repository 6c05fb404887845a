image:
  # Required: where you have pushed the image.
  repository: ""
  # Empty: the chart's version.
  tag: ""
  pullSecrets: []

# How many nodes there are. Drain and remove a node before you lower this.
replicas: 3
# How many of them begin the cluster and vote. It cannot be changed later.
voters: 3

# What clients speak at port 9092: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
protocol: PLAINTEXT
# Lines of server.properties, such as num.partitions: 6. A change restarts the nodes in turn.
settings: {}
# A Secret whose files appear in /etc/kafka/secrets.
secretName: ""
# More variables, such as KAFKA_SSL_KEY_PASSWORD from a Secret. They win over settings.
env: []

storage:
  size: 20Gi
  # Empty: the default class.
  className: ""

# Lets only the nodes reach the port that they use among themselves.
networkPolicy: true
clusterDomain: cluster.local

resources:
  requests:
    cpu: 250m
    memory: 512Mi
podAnnotations: {}
nodeSelector: {}
tolerations: []
# Empty: nodes prefer machines of their own.
affinity: {}
