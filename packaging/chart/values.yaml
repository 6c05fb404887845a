# docs/deploy/kubernetes.md explains these values, and docs/operate/monitoring.md those for Prometheus and Grafana.
image:
  # Required: where you have pushed the image.
  repository: ""
  # Empty: the chart's version.
  tag: ""
  pullSecrets: []

# The number of nodes. Drain a node before you lower this.
replicas: 3
# How many of them are voters of the metadata quorum. It cannot be changed later.
voters: 3

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager makes it. It turns TLS on for all ports.
  secretName: ""
sasl:
  # A Secret with the key "password", for the super user "admin". It turns on logins, ACLs, the audit log and
  # hourly re-authentication. Its optional keys "cluster.secret", "cluster.previous.secret", "mirror.secret.key" and
  # "remote.restore.secret.key" become those settings.
  secretName: ""

http:
  # Serves the Schema Registry and records over HTTP, at port 8081. With logins it needs TLS.
  enabled: false

# A Job runs chronik apply after each install and upgrade.
apply:
  # The texts of the files by their names, such as team.yaml, and of the schemas that they name.
  files: {}
  # A Secret with the password of each user, under the user's name.
  secretName: ""
  # Further flags, such as --allow-data-loss.
  flags: []
  # The Job's login, if it is not that of tls and sasl: a file of client settings below /etc/kafka/secrets.
  commandConfig: ""

# An address for each pod, for clients outside Kubernetes.
external:
  # LoadBalancer, NodePort, or TLSRoute for one port of a Gateway. Empty: no access from outside.
  type: ""
  # The name that clients use, such as kafka-{id}.example.com. Empty: the load balancer's or the machine's address.
  # TLSRoute needs it, and clients bootstrap at the name with "bootstrap" for {id}.
  host: ""
  # For TLSRoute: an existing Gateway with a TLS listener in the mode Passthrough.
  gateway:
    name: ""
    # Empty: the release's.
    namespace: ""
    # The listener's name. Empty: all listeners that accept the routes.
    sectionName: ""
    # Required: the port at which clients reach that listener.
    port: 0
  # Annotations of the Services. {id} is the node's id, or "bootstrap".
  annotations: {}
  # The networks that a load balancer accepts. Empty: all.
  sourceRanges: []
  # The bootstrap Service's node port; the nodes have the following ones. 0: Kubernetes chooses.
  nodePort: 0
  # The Services' externalTrafficPolicy, for LoadBalancer and NodePort. Local keeps a client's address. Empty: Cluster.
  trafficPolicy: ""
  # The addresses and networks of the proxies that send the PROXY protocol. Empty: the external listener does not take it.
  trustedProxies: []
  # The peers of the NetworkPolicy that may reach the external listener, such as a gateway's pods. Empty: all.
  from: []
  # Allows this for a cluster whose clients need not authenticate.
  allowAnonymous: false

# The label of Kubernetes nodes that becomes broker.rack, such as topology.kubernetes.io/zone.
rackLabel: ""

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  # The labels by which your Prometheus selects ServiceMonitors.
  labels: {}
  # Additional fields of the endpoint, such as interval or authorization.
  endpoint: {}
# chronik's alert rules, for the Prometheus Operator. They cover all clusters, so one release for each Prometheus is enough.
prometheusRule:
  enabled: false
  # The labels by which your Prometheus selects PrometheusRules.
  labels: {}
# chronik's dashboard, in a ConfigMap for Grafana's sidecar. It shows all clusters, so one release for each Grafana is enough.
dashboard:
  enabled: false
  # The labels by which the sidecar selects ConfigMaps. Empty: grafana_dashboard: "1".
  labels: {}
  # Annotations of the ConfigMap, such as the one that names a folder.
  annotations: {}

# Lines of server.properties, such as num.partitions: 6. A change causes a rolling restart.
settings: {}
# The security protocol, if settings provide its keys or users: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
# tls and sasl add their part by themselves.
protocol: PLAINTEXT
# A Secret whose files appear in /etc/kafka/secrets.
secretName: ""
# Additional environment variables, such as KAFKA_SSL_KEY_PASSWORD from a Secret. They override settings.
env: []
# Skips the Job that checks image, settings and Secrets before an upgrade.
skipCheck: false

storage:
  size: 20Gi
  # Empty: the default class.
  className: ""

# Lets only the nodes reach the cluster port, 9192.
networkPolicy: true
clusterDomain: cluster.local
# An existing service account for the pods, to which the chart binds its roles. Empty: the chart creates one.
serviceAccountName: ""

resources:
  requests:
    cpu: 250m
    memory: 512Mi
# Fields that replace the chart's, such as runAsUser and fsGroup. OpenShift needs none.
podSecurityContext: {}
podAnnotations: {}
# Additional labels of the pods, such as azure.workload.identity/use: "true".
podLabels: {}
nodeSelector: {}
tolerations: []
# Empty: the pods prefer separate Kubernetes nodes.
affinity: {}
