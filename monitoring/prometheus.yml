# Prometheus for the three nodes of "chronik-server dev", with the alerts. See docs/operate/monitoring.md.
# chronik's own dashboard needs only the targets. The parameter, the labels and the relabelling are for
# Strimzi's and kafka_exporter's dashboards, which docs/reference/metrics.md describes.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: chronik
    params:
      names: [strimzi] # "reporter" for the dashboards of Strimzi's Metrics Reporter
    static_configs:
      - targets: ["localhost:19092", "localhost:19093", "localhost:19094"] # the admin listeners
        labels:
          namespace: default
          container: kafka
          strimzi_io_cluster: chronik
          strimzi_io_name: chronik-kafka # the cluster's name and "-kafka"
    relabel_configs:
      - source_labels: [__address__]
        target_label: kubernetes_pod_name
        replacement: chronik-$1 # the cluster's name, "-" and anything
    # kafka_exporter is one process for a whole cluster, and its dashboard shows one instance. Here each node
    # has a part of its series, so these rules replace the labels of the node with one instance, JOB/NAMESPACE.
    metric_relabel_configs:
      - source_labels: [__name__, job, namespace]
        separator: /
        regex: kafka_(?:brokers|topic_\w+|consumergroup_\w+)/(.+)
        target_label: instance
      - source_labels: [__name__]
        regex: kafka_(brokers|topic_\w+|consumergroup_\w+)
        target_label: kubernetes_pod_name # "pod" with the Prometheus Operator
        replacement: ""
