# promtool test rules monitoring/alerts_test.yml
# In each test all is well for ten minutes. The alert is silent a minute before it is due, and then fires.
rule_files: [alerts.yml]

tests:
  # The targets of j are gone from service discovery. One node of k is left.
  - interval: 1m
    input_series:
      - {series: 'chronik_build_info{job="j", instance="a"}', values: 1x9 stale}
      - {series: 'chronik_build_info{job="k", instance="b"}', values: 1x9 stale}
      - {series: 'chronik_build_info{job="k", instance="c"}', values: 1x60}
    alert_rule_test:
      - {alertname: ChronikClusterDown, eval_time: 10m}
      - alertname: ChronikClusterDown
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: j}
            exp_annotations: {summary: 'No node of the cluster runs, or none can be scraped.', description: 'Start the nodes, or read their logs.'}

  # The targets stay, and have been down for more than a day: only the alert of a minute ago says that they are chronik's.
  - interval: 1m
    input_series:
      - {series: 'up{job="j", instance="a"}', values: 0x90}
      - {series: 'ALERTS{alertname="ChronikNodeDown", job="j", instance="a"}', values: 1 stale}
    alert_rule_test:
      - alertname: ChronikClusterDown
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: critical, job: j}
            exp_annotations: {summary: 'No node of the cluster runs, or none can be scraped.', description: 'Start the nodes, or read their logs.'}

  - interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="j", instance="a"}', values: 0x9 600 stale 720 stale 840 stale}
      - {series: 'chronik_build_info{job="j", instance="a"}', values: 1x9 1 stale 1 stale 1 stale}
    alert_rule_test:
      - {alertname: ChronikNodeRestarts, eval_time: 13m}
      - alertname: ChronikNodeRestarts
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'a has restarted three times or more in half an hour.'
              description: 'Read its log, and look for the out-of-memory killer in that of its host.'

  - interval: 1m
    input_series:
      - {series: 'up{job="j", instance="a"}', values: 1x9 0x50}
      - {series: 'chronik_build_info{job="j", instance="a"}', values: 1x9 stale}
      - {series: 'up{job="j", instance="no-chronik"}', values: 0x60}
    alert_rule_test:
      - {alertname: ChronikNodeDown, eval_time: 11m}
      - alertname: ChronikNodeDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: 'a is down, or cannot be scraped.', description: 'Start the node, or read its log. "chronik cluster health" lists the effects.'}

  # A node joins each cluster, and is no target. A node of k is cut off at that time: it is scraped, but does not serve.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{job="j", instance="a"}', values: 1x9 2x50}
      - {series: 'chronik_build_info{job="j", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="j", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="k", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{job="k", instance="a"}', values: 2x60}
      - {series: 'chronik_build_info{job="k", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="k", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="k", instance="b"}', values: 1x9 -1x50}
    alert_rule_test:
      - {alertname: ChronikNodeNotScraped, eval_time: 14m}
      - alertname: ChronikNodeNotScraped
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j}
            exp_annotations:
              summary: 'A node serves clients, but is not scraped. Alerts about its disks, partitions and groups cannot fire.'
              description: 'Compare "chronik node list" with the targets of Prometheus, and add or repair the one that is missing.'
          - exp_labels: {severity: warning, job: k}
            exp_annotations:
              summary: 'A node serves clients, but is not scraped. Alerts about its disks, partitions and groups cannot fire.'
              description: 'Compare "chronik node list" with the targets of Prometheus, and add or repair the one that is missing.'

  # The look-alikes, each named by its job. The controller notices a minute late that a node has gone.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="down", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{job="down", instance="a"}', values: 2x10 1x49}
      - {series: 'chronik_build_info{job="down", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="down", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="down", instance="b"}', values: 1x9 stale}
      - {series: 'up{job="down", instance="b"}', values: 1x9 0x50}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="restarting", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{job="restarting", instance="a"}', values: 2x60}
      - {series: 'chronik_build_info{job="restarting", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="restarting", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="restarting", instance="b"}', values: 1x9 stale _ -1 1x47}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="removed", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{job="removed", instance="a"}', values: 2x10 1x49}
      - {series: 'chronik_build_info{job="removed", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="removed", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="removed", instance="b"}', values: 1x9 stale}
      # A node that is cut off keeps its old count.
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="cut-off", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{job="cut-off", instance="a"}', values: 2x10 1x49}
      - {series: 'chronik_build_info{job="cut-off", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="cut-off", instance="a"}', values: 1x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="cut-off", instance="b"}', values: 1x9 -1x50}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{job="cut-off", instance="b"}', values: 2x60}
      - {series: 'chronik_build_info{job="cut-off", instance="b"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="apache-kafka", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activebrokercount{job="apache-kafka", instance="a"}', values: 3x60}
      - {series: 'kafka_server_raftmetrics_current_leader{job="apache-kafka", instance="a"}', values: 1x60}
    alert_rule_test:
      - {alertname: ChronikNodeNotScraped, eval_time: 12m}
      - {alertname: ChronikNodeNotScraped, eval_time: 15m}
      - {alertname: ChronikNodeNotScraped, eval_time: 30m}

  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", instance="a"}', values: 1x9 0x50}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", instance="b"}', values: 0x60}
    alert_rule_test:
      - {alertname: ChronikNoController, eval_time: 10m}
      - alertname: ChronikNoController
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: j}
            exp_annotations: {summary: 'There is no active controller, so the metadata cannot change, and no leader is replaced.', description: 'Start the voters that are down, or repair the network between them.'}

  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", instance="a"}', values: 0x9 1x50}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", instance="b"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikNodeFenced, eval_time: 14m}
      - alertname: ChronikNodeFenced
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j}
            exp_annotations: {summary: 'A broker is fenced, and serves no clients.', description: 'Run "chronik cluster health".'}

  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{job="j", instance="a"}', values: 0x9 2x50}
    alert_rule_test:
      - {alertname: ChronikPartitionsOffline, eval_time: 10m}
      - alertname: ChronikPartitionsOffline
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: j}
            exp_annotations: {summary: 'Partitions are offline: they have no leader.', description: 'Run "chronik cluster health", and start the nodes that it names.'}

  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_underminisrpartitioncount{job="j", instance="a"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikUnderMinInsync, eval_time: 10m}
      - alertname: ChronikUnderMinInsync
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a}
            exp_annotations: {summary: 'a refuses producers with acks=all.', description: 'An ISR is below min.insync.replicas, or in one rack. Run "chronik cluster health", and stop no other node.'}

  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", instance="a"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikUnderReplicated, eval_time: 19m}
      - alertname: ChronikUnderReplicated
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: 'a leads under-replicated partitions.', description: 'Run "chronik cluster health".'}

  - interval: 1m
    input_series:
      - {series: 'chronik_replication_stalled_replicas{job="j", instance="a"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikReplicaStalled, eval_time: 11m}
      - alertname: ChronikReplicaStalled
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'a leads partitions with a follower that makes no progress.'
              description: 'Run "chronik doctor", and read the log of the node that it names.'

  - interval: 1m
    input_series:
      - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{job="j", instance="a"}', values: 3x9 4x50}
    alert_rule_test:
      - {alertname: ChronikUncleanElection, eval_time: 9m}
      - alertname: ChronikUncleanElection
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a}
            exp_annotations: {summary: 'An unclean leader election may have lost committed records.', description: 'The log of a names the partition.'}

  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_offlinereplicacount{job="j", instance="a"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikReplicaOffline, eval_time: 10m}
      - alertname: ChronikReplicaOffline
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: 'a cannot open the log of a partition.', description: 'Run "chronik cluster health". Leave the directory of the partition in place.'}

  - interval: 1m
    input_series:
      - {series: 'kafka_log_logmanager_offlinelogdirectorycount{job="j", instance="a"}', values: 0x9 1 stale} # the process exits
    alert_rule_test:
      - {alertname: ChronikDiskFailed, eval_time: 9m}
      - alertname: ChronikDiskFailed
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a}
            exp_annotations: {summary: 'A write or fsync has failed on a.', description: 'Check the disk, and start the node again with its data. Replace it only if the disk is gone for good.'}

  - interval: 1m
    input_series:
      - {series: 'chronik_log_dir_full{job="j", instance="a", dir="/d"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikDiskFull, eval_time: 9m}
      - alertname: ChronikDiskFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a, dir: /d}
            exp_annotations: {summary: 'a refuses producers for lack of space in /d.', description: 'Add space. Lowering retention.bytes or retention.ms helps too, but deletes records.'}

  - interval: 1m
    input_series:
      - {series: 'chronik_log_dir_free_bytes{job="j", instance="a", dir="/d"}', values: 11x9 9x50}
      - {series: 'chronik_log_dir_size_bytes{job="j", instance="a", dir="/d"}', values: 100x60}
    alert_rule_test:
      - {alertname: ChronikDiskLow, eval_time: 19m}
      - alertname: ChronikDiskLow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a, dir: /d}
            exp_annotations: {summary: 'Less than 10% of /d is free on a.', description: 'Add space. Lowering retention.bytes or retention.ms helps too, but deletes records.'}

  - interval: 1m
    input_series:
      - {series: 'chronik_group_commit_duration_seconds_sum{job="j", instance="a"}', values: 0+9x9 101+20x50}
      - {series: 'chronik_group_commit_duration_seconds_count{job="j", instance="a"}', values: 0+100x60}
    alert_rule_test:
      - {alertname: ChronikDiskSlow, eval_time: 19m}
      - alertname: ChronikDiskSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: 'The mean fsync latency is above 100 ms on a.', description: 'Run "chronik doctor".'}

  - interval: 1m
    input_series:
      - {series: 'chronik_group_commit_delayed_seconds_total{job="j", instance="a"}', values: 0+29x9 321+60x50}
    alert_rule_test:
      - {alertname: ChronikDiskAtLimit, eval_time: 19m}
      - alertname: ChronikDiskAtLimit
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'Producers wait for the disk of a most of the time.'
              description: 'Run "chronik doctor" for its writes and bytes a second.'

  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_partitioncount{job="j", instance="a"}', values: 79x9 81x50}
      - {series: 'chronik_replicas_user_limit{job="j", instance="a"}', values: 100x60}
    alert_rule_test:
      - {alertname: ChronikReplicasNearLimit, eval_time: 14m}
      - alertname: ChronikReplicasNearLimit
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'a has nearly as many replicas as one user may have.'
              description: 'Delete topics, add nodes, or raise max.replicas.per.user.'

  - interval: 1m
    input_series:
      - {series: 'process_open_fds{job="j", instance="a"}', values: 89x9 91x50}
      - {series: 'process_max_fds{job="j", instance="a"}', values: 100x60}
      - {series: 'chronik_build_info{job="j", instance="a"}', values: 1x60}
    alert_rule_test:
      - {alertname: ChronikFilesRunOut, eval_time: 14m}
      - alertname: ChronikFilesRunOut
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: 'a uses more than 90% of its file descriptors.', description: 'Raise its limit (LimitNOFILE, ulimit -n).'}

  - interval: 1m
    input_series:
      - {series: 'kafka_log_logcleanermanager_uncleanable_partitions_count{job="j", instance="a"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikCompactionFails, eval_time: 24m}
      - alertname: ChronikCompactionFails
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: 'a has a partition whose compaction fails.', description: 'Its log has the reason.'}

  - interval: 1m
    input_series:
      - {series: 'kafka_server_replicamanager_partitionswithlatetransactionscount{job="j", instance="a"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikTransactionHangs, eval_time: 14m}
      - alertname: ChronikTransactionHangs
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: 'A hanging transaction blocks consumers with read_committed.', description: 'The log of a names it.'}

  - interval: 1m
    input_series:
      - {series: 'chronik_group_lag_seconds{job="j", instance="a", group="g"}', values: 599x9 601x4 stale}
      - {series: 'chronik_group_lag_seconds{job="j", instance="b", group="g"}', values: _x15 601x40}
    alert_rule_test:
      - {alertname: ChronikGroupLags, eval_time: 19m}
      - alertname: ChronikGroupLags
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, group: g}
            exp_annotations: {summary: 'Group g has a consumer lag of more than ten minutes.', description: 'Run "chronik group describe".'}

  - interval: 1m
    input_series:
      - {series: 'chronik_group_standstill_seconds_total{job="j", instance="a", cause="c"}', values: 0+5x9 75+30x50}
    alert_rule_test:
      - {alertname: ChronikGroupsStandStill, eval_time: 24m}
      - alertname: ChronikGroupsStandStill
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, cause: c}
            exp_annotations: {summary: 'Consumers lose time to rebalances.', description: 'Run "chronik group history".'}

  - interval: 1m
    input_series:
      - {series: 'chronik_share_dead_letters_dropped_total{job="j", instance="a"}', values: 3x9 4x50}
    alert_rule_test:
      - {alertname: ChronikDeadLettersDropped, eval_time: 9m}
      - alertname: ChronikDeadLettersDropped
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: 'A dead-letter topic refuses the records of a share group.', description: 'The log of a says why.'}

  - interval: 1m
    input_series:
      - {series: 'chronik_audit_events_total{job="j", instance="a", outcome="dropped"}', values: 3x9 4x50}
      - {series: 'chronik_audit_events_total{job="j", instance="a", outcome="written"}', values: 0+5x60}
    alert_rule_test:
      - {alertname: ChronikAuditEventsDropped, eval_time: 9m}
      - alertname: ChronikAuditEventsDropped
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a, outcome: dropped}
            exp_annotations: {summary: 'The audit log of a has lost events.', description: 'Check the file or topic that it writes to.'}

  # The node has counted before its first scrape.
  - interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="j", instance="a"}', values: _x10 570x50}
      - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{job="j", instance="a"}', values: _x10 1x50}
      - {series: 'chronik_share_dead_letters_dropped_total{job="j", instance="a"}', values: _x10 1x50}
      - {series: 'chronik_audit_events_total{job="j", instance="a", outcome="dropped"}', values: _x10 1x50}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="ChronikUncleanElection"}', value: 1}
          - {labels: '{alertname="ChronikDeadLettersDropped"}', value: 1}
          - {labels: '{alertname="ChronikAuditEventsDropped"}', value: 1}
      - {expr: ALERTS, eval_time: 26m}

  - interval: 1m
    input_series:
      - {series: 'chronik_group_commit_stalled_seconds{job="j", instance="a"}', values: 0.1x9 40+60x50}
    alert_rule_test:
      - {alertname: ChronikDiskHangs, eval_time: 9m}
      - alertname: ChronikDiskHangs
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a}
            exp_annotations: {summary: 'An fsync does not return on a.', description: 'Check the disk. Other nodes take over the partitions that they have in sync.'}

  # The metadata has a disk of its own.
  - interval: 1m
    input_series:
      - {series: 'chronik_data_dir_free_bytes{job="j", instance="a"}', values: 11x9 9x50}
      - {series: 'chronik_data_dir_size_bytes{job="j", instance="a"}', values: 100x60}
    alert_rule_test:
      - alertname: ChronikDiskLow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a, dir: the data directory}
            exp_annotations:
              summary: 'Less than 10% of the data directory is free on a.'
              description: 'Add space. Lowering retention.bytes or retention.ms helps too, but deletes records.'

  - interval: 1m
    input_series:
      - {series: 'chronik_connections_closed_total{job="j", instance="a", reason="too few open files allowed"}', values: 0x9 1+1x50}
      - {series: 'chronik_connections_closed_total{job="j", instance="a", reason="idle"}', values: 0+1x60}
    alert_rule_test:
      - {alertname: ChronikConnectionsRefused, eval_time: 19m}
      - alertname: ChronikConnectionsRefused
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a, reason: too few open files allowed}
            exp_annotations:
              summary: 'a refuses clients: too few open files allowed.'
              description: 'Raise that limit, or find the clients that keep connections open.'

  # A certificate of two years has 30 days left after 9.5 minutes.
  - interval: 1m
    input_series:
      - {series: 'chronik_certificate_not_after_timestamp_seconds{job="j", instance="a", use="u", role="own", subject="s"}', values: 2592570x60}
      - {series: 'chronik_certificate_not_before_timestamp_seconds{job="j", instance="a", use="u", role="own", subject="s"}', values: -60000000x60}
    alert_rule_test:
      - {alertname: ChronikCertificateExpiresSoon, eval_time: 9m}
      - {alertname: ChronikCertificateExpires, eval_time: 60m}
      - alertname: ChronikCertificateExpiresSoon
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a, use: u, role: own, subject: s}
            exp_annotations: {summary: 'The certificate s of u on a expires soon.', description: 'Run "chronik doctor".'}

  # A certificate of 100 minutes has a tenth left after 9.5 minutes. An optional CA is never critical.
  - interval: 1m
    input_series:
      - {series: 'chronik_certificate_not_after_timestamp_seconds{job="j", instance="a", use="u", role="own", subject="s"}', values: 1170x60}
      - {series: 'chronik_certificate_not_before_timestamp_seconds{job="j", instance="a", use="u", role="own", subject="s"}', values: -4830x60}
      - {series: 'chronik_certificate_not_after_timestamp_seconds{job="j", instance="a", role="optional"}', values: 0x60}
      - {series: 'chronik_certificate_not_before_timestamp_seconds{job="j", instance="a", role="optional"}', values: -4830x60}
    alert_rule_test:
      - {alertname: ChronikCertificateExpires, eval_time: 9m}
      - alertname: ChronikCertificateExpires
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a, use: u, role: own, subject: s}
            exp_annotations:
              summary: 'The certificate s of u on a is about to expire, or is not valid.'
              description: 'Replace it now. "chronik doctor" says how.'

  - interval: 1m
    input_series:
      - {series: 'chronik_coordinator_memory_bytes{job="j", instance="a"}', values: 79x9 81x50}
      - {series: 'chronik_coordinator_memory_user_limit_bytes{job="j", instance="a"}', values: 100x60}
    alert_rule_test:
      - {alertname: ChronikCoordinatorMemoryLow, eval_time: 14m}
      - alertname: ChronikCoordinatorMemoryLow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'Groups, offsets and transactional ids are near their memory limit on a.'
              description: 'Delete unused groups, shorten their retention, or raise coordinator.max.bytes.per.user.'

  - interval: 1m
    input_series:
      - {series: 'chronik_producer_memory_bytes{job="j", instance="a"}', values: 79x9 81x50}
      - {series: 'chronik_producer_memory_user_limit_bytes{job="j", instance="a"}', values: 100x60}
    alert_rule_test:
      - {alertname: ChronikProducerMemoryLow, eval_time: 14m}
      - alertname: ChronikProducerMemoryLow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'The state of producers is near its memory limit on a.'
              description: 'Reuse producers, shorten producer.id.expiration.ms, or raise producer.state.max.bytes.per.user.'

  - interval: 1m
    input_series:
      - {series: 'chronik_remote_failing_seconds{job="j", instance="a"}', values: 0x9 0+60x50}
    alert_rule_test:
      - {alertname: ChronikStoreFails, eval_time: 15m}
      - alertname: ChronikStoreFails
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a}
            exp_annotations:
              summary: 'a cannot use the object store: old records cannot be read, and its disk fills.'
              description: 'Run "chronik doctor" for the error, and for what waits.'

  # The cluster k has no store at all.
  - interval: 1m
    input_series:
      - {series: 'chronik_build_info{job="j", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", instance="b"}', values: 1x60}
      - {series: 'chronik_build_info{job="k", instance="c"}', values: 1x60}
      - {series: 'chronik_remote_failing_seconds{job="j", instance="b"}', values: _x10 0x50}
    alert_rule_test:
      - {alertname: ChronikStoreMissing, eval_time: 39m}
      - alertname: ChronikStoreMissing
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'a has no object store, and other nodes have one.'
              description: 'Restart it with their remote.storage.url.'

  - interval: 1m
    input_series:
      - {series: 'chronik_remote_copy_overdue_seconds{job="j", instance="a"}', values: 0x9 0+60x50}
    alert_rule_test:
      - {alertname: ChronikStoreCopyLags, eval_time: 25m}
      - alertname: ChronikStoreCopyLags
        eval_time: 26m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'a is more than 15 minutes behind with copying to the object store.'
              description: 'Run "chronik doctor".'

  - interval: 1m
    input_series:
      - {series: 'chronik_remote_damaged_reads_total{job="j", instance="a"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikStoreDamaged, eval_time: 9m}
      - alertname: ChronikStoreDamaged
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a}
            exp_annotations:
              summary: 'The object store has returned wrong bytes to a.'
              description: 'Run "chronik cluster verify".'

  - interval: 1m
    input_series:
      - {series: 'chronik_remote_sweep_failing_seconds{job="j", instance="a"}', values: 0x9 0+60x130}
    alert_rule_test:
      - {alertname: ChronikStoreSweepFails, eval_time: 130m}
      - alertname: ChronikStoreSweepFails
        eval_time: 131m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'Deleted records stay in the object store, because the sweep fails.'
              description: 'Run "chronik doctor" for the error.'

  - interval: 1m
    input_series:
      - {series: 'chronik_restore_unfinished_seconds{job="j", instance="a"}', values: 0x9 0+60x70}
    alert_rule_test:
      - {alertname: ChronikRestoreUnfinished, eval_time: 70m}
      - alertname: ChronikRestoreUnfinished
        eval_time: 71m
        exp_alerts:
          - exp_labels: {severity: warning, job: j}
            exp_annotations:
              summary: 'A restore has not finished for an hour, and no topic can be created.'
              description: 'Repeat "chronik cluster restore" to follow or resume it.'

  - interval: 1m
    input_series:
      - {series: 'chronik_remote_doubt_seconds{job="j", instance="a"}', values: 0x9 0+60x10}
    alert_rule_test:
      - {alertname: ChronikStoreInDoubt, eval_time: 15m}
      - alertname: ChronikStoreInDoubt
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a}
            exp_annotations:
              summary: 'a keeps all records on disk, because it cannot rely on the object store.'
              description: 'Run "chronik doctor" for the cause.'

  - interval: 1m
    input_series:
      - {series: 'chronik_remote_damaged_objects{job="j", instance="a"}', values: 0x9 1x20}
    alert_rule_test:
      - {alertname: ChronikStoreNotRepaired, eval_time: 24m}
      - alertname: ChronikStoreNotRepaired
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations:
              summary: 'a has not repaired missing or damaged objects in the object store.'
              description: 'Run "chronik cluster verify".'

  - interval: 1m
    input_series:
      - {series: 'chronik_remote_lost_offsets{job="j", instance="a"}', values: 0x9 5x5}
    alert_rule_test:
      - {alertname: ChronikStoreRecordsLost, eval_time: 9m}
      - alertname: ChronikStoreRecordsLost
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a}
            exp_annotations:
              summary: 'The object store has lost records that a no longer has on disk.'
              description: 'Run "chronik cluster verify" for the offsets.'

  # Another node becomes the leader meanwhile.
  - interval: 1m
    input_series:
      - {series: 'chronik_restore_point_lag_seconds{job="j", instance="a"}', values: 30x9 90 150 stale}
      - {series: 'chronik_restore_point_lag_max_seconds{job="j", instance="a"}', values: 60x11 stale}
      - {series: 'chronik_restore_point_lag_seconds{job="j", instance="b"}', values: _x12 210+60x40}
      - {series: 'chronik_restore_point_lag_max_seconds{job="j", instance="b"}', values: _x12 60x40}
    alert_rule_test:
      - {alertname: ChronikRestorePointOld, eval_time: 14m}
      - alertname: ChronikRestorePointOld
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j}
            exp_annotations:
              summary: 'A restore from the object store would lose more than remote.storage.lag.max.ms.'
              description: 'Run "chronik doctor".'

  - interval: 1m
    input_series:
      - {series: 'chronik_mirror_halted_partitions{job="j", instance="a", mirror="m", topic="t"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikMirrorHalted, eval_time: 9m}
      - alertname: ChronikMirrorHalted
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, mirror: m}
            exp_annotations:
              summary: 'Mirror m has stopped copying some partitions, which would diverge from the source.'
              description: 'Run "chronik mirror status m".'

  - interval: 1m
    input_series:
      - {series: 'chronik_mirror_left_out_topics{job="j", instance="a", mirror="m"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikMirrorOmitsTopic, eval_time: 14m}
      - alertname: ChronikMirrorOmitsTopic
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, mirror: m}
            exp_annotations:
              summary: 'Mirror m does not copy some topics that it selects.'
              description: 'Run "chronik mirror status m".'

  - interval: 1m
    input_series:
      - {series: 'chronik_mirror_lag_seconds{job="j", instance="a", mirror="m", topic="t"}', values: 1x9 90x50}
      - {series: 'chronik_mirror_paused{job="j", instance="b", mirror="m"}', values: 0x29 1x30}
    alert_rule_test:
      - {alertname: ChronikMirrorLags, eval_time: 19m}
      - {alertname: ChronikMirrorLags, eval_time: 30m}
      - alertname: ChronikMirrorLags
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, mirror: m}
            exp_annotations:
              summary: 'Mirror m is more than a minute behind its source.'
              description: 'That is normal during the first copy. Run "chronik mirror status m".'

  - interval: 1m
    input_series:
      - {series: 'chronik_mirror_errors{job="j", instance="a", mirror="m"}', values: 0x9 1x50}
      - {series: 'chronik_mirror_paused{job="j", instance="b", mirror="m"}', values: 0x29 1x30}
    alert_rule_test:
      - {alertname: ChronikMirrorFails, eval_time: 14m}
      - {alertname: ChronikMirrorFails, eval_time: 30m}
      - alertname: ChronikMirrorFails
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, mirror: m}
            exp_annotations:
              summary: 'Mirror m cannot copy some records, groups or settings, or take a checkpoint.'
              description: 'Run "chronik mirror status m".'

  - interval: 1m
    input_series:
      - {series: 'chronik_mirror_warnings{job="j", instance="a", mirror="m"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikMirrorNeedsAttention, eval_time: 14m}
      - alertname: ChronikMirrorNeedsAttention
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, mirror: m}
            exp_annotations:
              summary: 'Mirror m has a warning, such as a fence that was left at its source.'
              description: 'Run "chronik mirror status m".'

  - interval: 1m
    input_series:
      - {series: 'chronik_mirror_written_at_source_records{job="j", instance="a", mirror="m"}', values: 0x9 3x50}
    alert_rule_test:
      - {alertname: ChronikMirrorSourceWritten, eval_time: 9m}
      - alertname: ChronikMirrorSourceWritten
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, mirror: m}
            exp_annotations:
              summary: 'Somebody has written to the source of mirror m since its promotion. Those records are not copied.'
              description: 'Run "chronik mirror status m", and move the producer.'

  - interval: 1m
    input_series:
      - {series: 'chronik_raft_voter_silent_seconds{job="j", instance="a", voter="3"}', values: 0x9 60x50}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", instance="a"}', values: 1x60}
    alert_rule_test:
      - {alertname: ChronikVoterUnheard, eval_time: 14m}
      - alertname: ChronikVoterUnheard
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a, voter: '3'}
            exp_annotations:
              summary: 'The leader of the metadata quorum does not hear from voter 3.'
              description: 'Start that node, or repair the network.'

  - interval: 1m
    input_series:
      - {series: 'kafka_server_raft_metrics_number_of_voters{job="j", instance="a"}', values: 3x9 2x50}
      - {series: 'kafka_server_raft_metrics_number_of_observers{job="j", instance="a"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", instance="a"}', values: 1x60}
    alert_rule_test:
      - {alertname: ChronikVoterMissing, eval_time: 24m}
      - alertname: ChronikVoterMissing
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: j}
            exp_annotations:
              summary: 'A voter of the metadata quorum is missing.'
              description: 'Run "chronik cluster health" for the command that adds one.'

  - interval: 1m
    input_series:
      - {series: 'chronik_cluster_lost_replicas{job="j", instance="a"}', values: 0x9 2x50}
    alert_rule_test:
      - {alertname: ChronikReplicaLost, eval_time: 14m}
      - alertname: ChronikReplicaLost
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j}
            exp_annotations:
              summary: 'Replicas may have lost records, and have not caught up.'
              description: 'Run "chronik cluster health". Stop no other node until they have.'

  - interval: 1m
    input_series:
      - {series: 'chronik_storage_alarms{job="j", instance="a", kind="damaged_replica"}', values: 0x9 1x50}
      - {series: 'chronik_storage_alarms{job="j", instance="a", kind="damaged_copy_kept"}', values: 1x60}
    alert_rule_test:
      - {alertname: ChronikReplicaDamaged, eval_time: 10m}
      - alertname: ChronikReplicaDamaged
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a, kind: damaged_replica}
            exp_annotations:
              summary: 'a has a damaged replica that has not been replaced.'
              description: 'Run "chronik cluster health" for the remedy. Leave its files in place.'

  - interval: 1m
    input_series:
      - {series: 'chronik_storage_alarms{job="j", instance="a", kind="committed_records_kept"}', values: 0x9 1x50}
      - {series: 'chronik_storage_alarms{job="j", instance="a", kind="damaged_copy_kept"}', values: 1x60}
    alert_rule_test:
      - {alertname: ChronikLeaderLacksRecords, eval_time: 9m}
      - alertname: ChronikLeaderLacksRecords
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: j, instance: a, kind: committed_records_kept}
            exp_annotations:
              summary: 'a has committed records that their leader lacks.'
              description: 'Run "chronik cluster health" for the remedy. Leave the files of this node in place.'

  - interval: 1m
    input_series:
      - {series: 'chronik_storage_alarms{job="j", instance="a", kind="slow_disk"}', values: 0x9 1x50}
      - {series: 'chronik_storage_alarms{job="j", instance="a", kind="damaged_copy_kept"}', values: 1x60}
    alert_rule_test:
      - {alertname: ChronikDiskSlowNodeYields, eval_time: 10m}
      - alertname: ChronikDiskSlowNodeYields
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a, kind: slow_disk}
            exp_annotations:
              summary: 'a gives up its leaders, because its disk is slow or hangs.'
              description: 'Check the disk. The leaders come back by themselves once it has recovered.'

  - interval: 1m
    input_series:
      - {series: 'chronik_storage_alarms{job="j", instance="a", kind="cannot_lead"}', values: 0x9 1x50}
    alert_rule_test:
      - {alertname: ChronikNodeCannotLead, eval_time: 10m}
      - alertname: ChronikNodeCannotLead
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a, kind: cannot_lead}
            exp_annotations:
              summary: 'a runs, but cannot lead partitions.'
              description: 'Run "chronik cluster health" for the cause. The leaders come back by themselves once it has ended.'

  # Node 3 of three clusters fails, each in another way. A node that hangs looks like a dead one. Each starts one alert.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", namespace="dead", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="dead", instance="a"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="dead", instance="a", node_id="1"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", namespace="dead", instance="a"}', values: 0x9 1x50}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="dead", instance="a", node_id="3"}', values: 0x9 1x50}
      - {series: 'chronik_raft_voter_silent_seconds{job="j", namespace="dead", instance="a", voter="3"}', values: 0x9 60x50}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", namespace="dead", instance="a"}', values: 0x9 4x50}
      - {series: 'chronik_replication_node_down_partitions{job="j", namespace="dead", instance="a"}', values: 0x9 4x50}
      - {series: 'up{job="j", namespace="dead", instance="c"}', values: 1x9 0x50}
      - {series: 'chronik_build_info{job="j", namespace="dead", instance="c"}', values: 1x9 stale}
      - {series: 'chronik_node_info{job="j", namespace="dead", instance="c", node_id="3"}', values: 1x9 stale}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", namespace="cut-off", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="cut-off", instance="a"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="cut-off", instance="a", node_id="1"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", namespace="cut-off", instance="a"}', values: 0x9 1x50}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="cut-off", instance="a", node_id="3"}', values: 0x9 1x50}
      - {series: 'chronik_raft_voter_silent_seconds{job="j", namespace="cut-off", instance="a", voter="3"}', values: 0x9 60x50}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", namespace="cut-off", instance="a"}', values: 0x9 4x50}
      - {series: 'chronik_replication_node_down_partitions{job="j", namespace="cut-off", instance="a"}', values: 0x9 4x50}
      - {series: 'up{job="j", namespace="cut-off", instance="c"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="cut-off", instance="c"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="cut-off", instance="c", node_id="3"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", namespace="no-target", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="no-target", instance="a"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="no-target", instance="a", node_id="1"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", namespace="no-target", instance="a"}', values: 0x9 1x50}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="no-target", instance="a", node_id="3"}', values: 0x9 1x50}
      - {series: 'chronik_raft_voter_silent_seconds{job="j", namespace="no-target", instance="a", voter="3"}', values: 0x9 60x50}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", namespace="no-target", instance="a"}', values: 0x9 4x50}
      - {series: 'chronik_replication_node_down_partitions{job="j", namespace="no-target", instance="a"}', values: 0x9 4x50}
      - {series: 'up{job="j", namespace="no-target", instance="c"}', values: 1x9 stale}
      - {series: 'chronik_build_info{job="j", namespace="no-target", instance="c"}', values: 1x9 stale}
      - {series: 'chronik_node_info{job="j", namespace="no-target", instance="c", node_id="3"}', values: 1x9 stale}
    promql_expr_test:
      - expr: count by (alertname, namespace) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="ChronikNodeDown", namespace="dead"}', value: 1}
          - {labels: '{alertname="ChronikNodeFenced", namespace="cut-off"}', value: 1}
          - {labels: '{alertname="ChronikNodeFenced", namespace="no-target"}', value: 1}
    alert_rule_test:
      - {alertname: ChronikNodeFenced, eval_time: 14m}
      - alertname: ChronikNodeFenced
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: j, namespace: cut-off, node_id: '3'}
            exp_annotations: {summary: 'Node 3 is fenced, and serves no clients.', description: 'Run "chronik cluster health".'}
          - exp_labels: {severity: warning, job: j, namespace: no-target, node_id: '3'}
            exp_annotations: {summary: 'Node 3 is fenced, and serves no clients.', description: 'Run "chronik cluster health".'}

  # A dead node hides nothing else: a follower that lags, a voter that is up and unheard, and partitions that refuse clients.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", namespace="n", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="n", instance="a"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="n", instance="a", node_id="1"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", namespace="n", instance="a"}', values: 0x9 1x50}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="n", instance="a", node_id="3"}', values: 0x9 1x50}
      - {series: 'chronik_raft_voter_silent_seconds{job="j", namespace="n", instance="a", voter="3"}', values: 0x9 60x50}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", namespace="n", instance="a"}', values: 0x9 4x50}
      - {series: 'chronik_replication_node_down_partitions{job="j", namespace="n", instance="a"}', values: 0x9 3x50}
      - {series: 'up{job="j", namespace="n", instance="c"}', values: 1x9 0x50}
      - {series: 'chronik_build_info{job="j", namespace="n", instance="c"}', values: 1x9 stale}
      - {series: 'chronik_node_info{job="j", namespace="n", instance="c", node_id="3"}', values: 1x9 stale}
      - {series: 'chronik_raft_voter_silent_seconds{job="j", namespace="n", instance="a", voter="2"}', values: 0x9 60x50}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="n", instance="a", node_id="2"}', values: 0x60}
      - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{job="j", namespace="n", instance="a"}', values: 0x9 1x50}
      - {series: 'kafka_server_replicamanager_underminisrpartitioncount{job="j", namespace="n", instance="a"}', values: 0x9 1x50}
    promql_expr_test:
      - expr: count by (alertname, namespace) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="ChronikNodeDown", namespace="n"}', value: 1}
          - {labels: '{alertname="ChronikUnderReplicated", namespace="n"}', value: 1}
          - {labels: '{alertname="ChronikVoterUnheard", namespace="n"}', value: 1}
          - {labels: '{alertname="ChronikPartitionsOffline", namespace="n"}', value: 1}
          - {labels: '{alertname="ChronikUnderMinInsync", namespace="n"}', value: 1}

  # The node that cannot be scraped is not the fenced one. In "moved", node 3 has a new address, and its old target stays.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", namespace="other", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="other", instance="a"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="other", instance="a", node_id="1"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", namespace="other", instance="a"}', values: 0x9 1x50}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="other", instance="a", node_id="3"}', values: 0x9 1x50}
      - {series: 'chronik_raft_voter_silent_seconds{job="j", namespace="other", instance="a", voter="3"}', values: 0x9 60x50}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", namespace="other", instance="a"}', values: 0x9 4x50}
      - {series: 'chronik_replication_node_down_partitions{job="j", namespace="other", instance="a"}', values: 0x9 4x50}
      - {series: 'up{job="j", namespace="other", instance="b"}', values: 1x9 0x50}
      - {series: 'chronik_build_info{job="j", namespace="other", instance="b"}', values: 1x9 stale}
      - {series: 'chronik_node_info{job="j", namespace="other", instance="b", node_id="2"}', values: 1x9 stale}
      - {series: 'up{job="j", namespace="other", instance="c"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="other", instance="c"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="other", instance="c", node_id="3"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", namespace="moved", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="moved", instance="a"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="moved", instance="a", node_id="1"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", namespace="moved", instance="a"}', values: 0x9 1x50}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="moved", instance="a", node_id="3"}', values: 0x9 1x50}
      - {series: 'chronik_raft_voter_silent_seconds{job="j", namespace="moved", instance="a", voter="3"}', values: 0x9 60x50}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", namespace="moved", instance="a"}', values: 0x9 4x50}
      - {series: 'chronik_replication_node_down_partitions{job="j", namespace="moved", instance="a"}', values: 0x9 4x50}
      - {series: 'up{job="j", namespace="moved", instance="c"}', values: 1x9 0x50}
      - {series: 'chronik_build_info{job="j", namespace="moved", instance="c"}', values: 1x9 stale}
      - {series: 'chronik_node_info{job="j", namespace="moved", instance="c", node_id="3"}', values: 1x9 stale}
      - {series: 'chronik_node_info{job="j", namespace="moved", instance="d", node_id="3"}', values: _x11 1x49}
    promql_expr_test:
      - expr: count by (alertname, namespace) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="ChronikNodeDown", namespace="other"}', value: 1}
          - {labels: '{alertname="ChronikNodeFenced", namespace="other"}', value: 1}
          - {labels: '{alertname="ChronikNodeDown", namespace="moved"}', value: 1}
          - {labels: '{alertname="ChronikNodeFenced", namespace="moved"}', value: 1}

  # Faults that come and go do not silence each other. The scrapes of one node fail now and then, and another is fenced now and then.
  - interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="j", namespace="scrapes", instance="a"}', values: 1x60}
      - {series: 'chronik_build_info{job="j", namespace="scrapes", instance="a"}', values: 1x60}
      - {series: 'chronik_node_info{job="j", namespace="scrapes", instance="a", node_id="1"}', values: 1x60}
      - {series: 'kafka_controller_kafkacontroller_fencedbrokercount{job="j", namespace="scrapes", instance="a"}', values: 0x9 1x50}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="scrapes", instance="a", node_id="3"}', values: 0x9 1x50}
      - {series: 'chronik_raft_voter_silent_seconds{job="j", namespace="scrapes", instance="a", voter="3"}', values: 0x9 60x50}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", namespace="scrapes", instance="a"}', values: 0x9 4x50}
      - {series: 'chronik_replication_node_down_partitions{job="j", namespace="scrapes", instance="a"}', values: 0x9 4x50}
      - {series: 'up{job="j", namespace="scrapes", instance="c"}', values: 1x9 0 1x2 0 1x2 0 1x2 0 1x2 0 1x2}
      - {series: 'chronik_build_info{job="j", namespace="scrapes", instance="c"}', values: 1x9 stale 1x2 stale 1x2 stale 1x2 stale 1x2 stale 1x2}
      - {series: 'chronik_node_info{job="j", namespace="scrapes", instance="c", node_id="3"}', values: 1x9 stale 1x2 stale 1x2 stale 1x2 stale 1x2 stale 1x2}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="fenced", instance="a", node_id="3"}', values: 0x9 1x2 0 1x2 0 1x2 0 1x2 0 1x2 0}
      - {series: 'kafka_server_replicamanager_underreplicatedpartitions{job="j", namespace="fenced", instance="a"}', values: 0x9 4x50}
      - {series: 'chronik_replication_node_down_partitions{job="j", namespace="fenced", instance="a"}', values: 0x9 4x2 0 4x2 0 4x2 0 4x2 0 4x2 0}
    promql_expr_test:
      - expr: count by (alertname, namespace) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 29m
        exp_samples:
          - {labels: '{alertname="ChronikNodeFenced", namespace="scrapes"}', value: 1}
          - {labels: '{alertname="ChronikUnderReplicated", namespace="fenced"}', value: 1}

  # The node has been dead for more than a day: only the rules' own results of a minute ago know its id.
  - interval: 1m
    input_series:
      - {series: 'up{job="j", namespace="n", instance="c"}', values: 0x90}
      - {series: 'ALERTS{job="j", namespace="n", instance="c", alertname="ChronikNodeDown"}', values: 1 stale}
      - {series: 'chronik:node_down{job="j", namespace="n", instance="c", node_id="3"}', values: 1 stale}
      - {series: 'chronik_build_info{job="j", namespace="n", instance="a"}', values: 1x90}
      - {series: 'chronik_cluster_node_fenced{job="j", namespace="n", instance="a", node_id="3"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, namespace) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="ChronikNodeDown", namespace="n"}', value: 1}
