# Alerts for chronik. They work with every value of /metrics?names=.
# The nodes of a cluster are those with the same labels job and namespace.
# Each finding that makes "chronik cluster health" fail has a rule here.
# critical: clients are refused, or records are at risk. warning: it can wait until working hours.
# A node that fails starts one alert: ChronikNodeDown if its scrapes fail, and otherwise ChronikNodeFenced. The warnings about
# its vote and its replicas are left out. The critical alerts, which say that clients are harmed, are never left out.
# A node that has ended exports nothing, so the rules about that look back. A counter may have counted before its first
# scrape, so the rules with increase() also take its value in a node's first 15 minutes.
groups:
  - name: chronik
    rules:
      # If the targets are gone from service discovery too, it ends after a day.
      - alert: ChronikClusterDown
        expr: >
          group by (job, namespace) (last_over_time(chronik_build_info[1d]) or ALERTS{alertname="ChronikNodeDown"})
          unless on (job, namespace) chronik_build_info
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No node of the cluster runs, or none can be scraped.'
          description: 'Start the nodes, or read their logs.'

      # It refers to itself, so that it lasts for more than a day.
      - alert: ChronikNodeDown
        expr: >
          up == 0 and on (job, instance)
          (last_over_time(chronik_build_info[1d]) or last_over_time(ALERTS{alertname="ChronikNodeDown"}[1h]))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is down, or cannot be scraped.'
          description: 'Start the node, or read its log. "chronik cluster health" lists the effects.'

      # The ids of the nodes for which ChronikNodeDown fires. A node that is scraped at another address by now is not among them.
      - record: chronik:node_down
        expr: >
          group by (job, namespace, instance, node_id) (last_over_time(chronik_node_info[1d]) or last_over_time(chronik:node_down[1h]))
          and on (job, namespace, instance) ALERTS{alertname="ChronikNodeDown", alertstate="firing"}
          unless on (job, namespace, node_id) chronik_node_info

      # ChronikNodeDown knows only the nodes that were scraped once. The dashboard hides its totals by the same comparison.
      - alert: ChronikNodeNotScraped
        expr: >
          max by (job, namespace) (
            kafka_controller_kafkacontroller_activebrokercount
            and on (job, instance) kafka_controller_kafkacontroller_activecontrollercount == 1
            and on (job, instance) chronik_build_info)
          > count by (job, namespace) ({__name__=~"kafka_server_raft_?metrics_current_leader"} >= 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A node serves clients, but is not scraped. Alerts about its disks, partitions and groups cannot fire.'
          description: 'Compare "chronik node list" with the targets of Prometheus, and add or repair the one that is missing.'

      - alert: ChronikNodeRestarts
        expr: changes(process_start_time_seconds[30m]) > 2 and on (job, instance) last_over_time(chronik_build_info[30m])
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has restarted three times or more in half an hour.'
          description: 'Read its log, and look for the out-of-memory killer in that of its host.'

      - alert: ChronikNoController
        expr: sum by (job, namespace) (kafka_controller_kafkacontroller_activecontrollercount) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'There is no active controller, so the metadata cannot change, and no leader is replaced.'
          description: 'Start the voters that are down, or repair the network between them.'

      # A voter that is fenced has an alert of its own.
      - alert: ChronikVoterUnheard
        expr: >
          chronik_raft_voter_silent_seconds > 10
          and on (job, instance) kafka_controller_kafkacontroller_activecontrollercount == 1
          unless on (job, namespace, voter) label_replace(chronik_cluster_node_fenced == 1, "voter", "$1", "node_id", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The leader of the metadata quorum does not hear from voter {{ $labels.voter }}.'
          description: 'Start that node, or repair the network.'

      # An even number of voters, while another node could vote: one has been demoted, or a change was left half done.
      - alert: ChronikVoterMissing
        expr: >
          group by (job, namespace) (
            {__name__=~"kafka_server_raft_?metrics_number_of_voters"} % 2 == 0
            and on (job, instance) {__name__=~"kafka_server_raft_?metrics_number_of_observers"} > 0
            and on (job, instance) kafka_controller_kafkacontroller_activecontrollercount == 1
            and on (job, instance) chronik_build_info)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'A voter of the metadata quorum is missing.'
          description: 'Run "chronik cluster health" for the command that adds one.'

      # The part after "or" is for Apache Kafka and releases before 0.7, which only count the fenced nodes.
      - alert: ChronikNodeFenced
        expr: >
          max by (job, namespace, node_id) (chronik_cluster_node_fenced) > 0 unless on (job, namespace, node_id) chronik:node_down
          or
          max by (job, namespace) (
            kafka_controller_kafkacontroller_fencedbrokercount unless on (job, namespace, instance) chronik_node_info) > 0
          unless on (job, namespace) chronik_cluster_node_fenced
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ with $labels.node_id }}Node {{ . }}{{ else }}A broker{{ end }} is fenced, and serves no clients.'
          description: 'Run "chronik cluster health".'

      - alert: ChronikPartitionsOffline
        expr: max by (job, namespace) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Partitions are offline: they have no leader.'
          description: 'Run "chronik cluster health", and start the nodes that it names.'

      - alert: ChronikUnderMinInsync
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} refuses producers with acks=all.'
          description: 'An ISR is below min.insync.replicas, or in one rack. Run "chronik cluster health", and stop no other node.'

      # It is left out only while a node's alert fires, so that a node that keeps coming and going is still reported.
      - alert: ChronikUnderReplicated
        expr: >
          kafka_server_replicamanager_underreplicatedpartitions > 0 unless (
            kafka_server_replicamanager_underreplicatedpartitions == chronik_replication_node_down_partitions
            and on (job, namespace) ALERTS{alertname=~"ChronikNodeDown|ChronikNodeFenced", alertstate="firing"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} leads under-replicated partitions.'
          description: 'Run "chronik cluster health".'

      # Such a replica stays in the ISR, so ChronikUnderReplicated does not see it.
      - alert: ChronikReplicaLost
        expr: max by (job, namespace) (chronik_cluster_lost_replicas) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Replicas may have lost records, and have not caught up.'
          description: 'Run "chronik cluster health". Stop no other node until they have.'

      - alert: ChronikReplicaStalled
        expr: chronik_replication_stalled_replicas > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} leads partitions with a follower that makes no progress.'
          description: 'Run "chronik doctor", and read the log of the node that it names.'

      - alert: ChronikUncleanElection
        expr: >
          increase({__name__=~"kafka_controller_controllerstats_uncleanleaderelections(persec)?_total"}[15m]) > 0 or
          {__name__=~"kafka_controller_controllerstats_uncleanleaderelections(persec)?_total"} > 0
          and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: critical}
        annotations:
          summary: 'An unclean leader election may have lost committed records.'
          description: 'The log of {{ $labels.instance }} names the partition.'

      - alert: ChronikReplicaOffline
        expr: kafka_server_replicamanager_offlinereplicacount > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot open the log of a partition.'
          description: 'Run "chronik cluster health". Leave the directory of the partition in place.'

      - alert: ChronikReplicaDamaged
        expr: chronik_storage_alarms{kind="damaged_replica"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has a damaged replica that has not been replaced.'
          description: 'Run "chronik cluster health" for the remedy. Leave its files in place.'

      - alert: ChronikLeaderLacksRecords
        expr: chronik_storage_alarms{kind="committed_records_kept"} > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has committed records that their leader lacks.'
          description: 'Run "chronik cluster health" for the remedy. Leave the files of this node in place.'

      - alert: ChronikDiskSlowNodeYields
        expr: chronik_storage_alarms{kind="slow_disk"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} gives up its leaders, because its disk is slow or hangs.'
          description: 'Check the disk. The leaders come back by themselves once it has recovered.'

      - alert: ChronikNodeCannotLead
        expr: chronik_storage_alarms{kind="cannot_lead"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} runs, but cannot lead partitions.'
          description: 'Run "chronik cluster health" for the cause. The leaders come back by themselves once it has ended.'

      - alert: ChronikDiskFailed
        expr: max_over_time(kafka_log_logmanager_offlinelogdirectorycount[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: 'A write or fsync has failed on {{ $labels.instance }}.'
          description: 'Check the disk, and start the node again with its data. Replace it only if the disk is gone for good.'

      - alert: ChronikDiskHangs
        expr: chronik_group_commit_stalled_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: 'An fsync does not return on {{ $labels.instance }}.'
          description: 'Check the disk. Other nodes take over the partitions that they have in sync.'

      - alert: ChronikDiskFull
        expr: chronik_log_dir_full > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} refuses producers for lack of space in {{ $labels.dir }}.'
          description: 'Add space. Lowering retention.bytes or retention.ms helps too, but deletes records.'

      - alert: ChronikDiskLow
        expr: >
          chronik_log_dir_free_bytes / chronik_log_dir_size_bytes < 0.1 or on (job, instance)
          label_replace(chronik_data_dir_free_bytes / chronik_data_dir_size_bytes < 0.1, "dir", "the data directory", "", "")
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Less than 10% of {{ $labels.dir }} is free on {{ $labels.instance }}.'
          description: 'Add space. Lowering retention.bytes or retention.ms helps too, but deletes records.'

      - alert: ChronikDiskSlow
        expr: rate(chronik_group_commit_duration_seconds_sum[5m]) / rate(chronik_group_commit_duration_seconds_count[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The mean fsync latency is above 100 ms on {{ $labels.instance }}.'
          description: 'Run "chronik doctor".'

      - alert: ChronikDiskAtLimit
        expr: rate(chronik_group_commit_delayed_seconds_total[5m]) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Producers wait for the disk of {{ $labels.instance }} most of the time.'
          description: 'Run "chronik doctor" for its writes and bytes a second.'

      - alert: ChronikFilesRunOut
        expr: process_open_fds / process_max_fds > 0.9 and on (job, instance) chronik_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses more than 90% of its file descriptors.'
          description: 'Raise its limit (LimitNOFILE, ulimit -n).'

      - alert: ChronikReplicasNearLimit
        expr: kafka_server_replicamanager_partitioncount > 0.8 * chronik_replicas_user_limit
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has nearly as many replicas as one user may have.'
          description: 'Delete topics, add nodes, or raise max.replicas.per.user.'

      # A node keeps file descriptors for its logs, and so refuses clients before ChronikFilesRunOut fires.
      - alert: ChronikConnectionsRefused
        expr: increase(chronik_connections_closed_total{reason=~"too few open files allowed|too little memory for more connections|max.connections reached"}[5m]) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} refuses clients: {{ $labels.reason }}.'
          description: 'Raise that limit, or find the clients that keep connections open.'

      # Short-lived certificates are renewed at two thirds of their lifetime, so only its last quarter counts.
      - alert: ChronikCertificateExpiresSoon
        expr: >
          chronik_certificate_not_after_timestamp_seconds - time() <
          clamp_max((chronik_certificate_not_after_timestamp_seconds - chronik_certificate_not_before_timestamp_seconds) / 4, 30 * 86400)
        labels: {severity: warning}
        annotations:
          summary: 'The certificate {{ $labels.subject }} of {{ $labels.use }} on {{ $labels.instance }} expires soon.'
          description: 'Run "chronik doctor".'

      - alert: ChronikCertificateExpires
        expr: >
          chronik_certificate_not_after_timestamp_seconds{role!="optional"} - time() <
          clamp_max((chronik_certificate_not_after_timestamp_seconds - chronik_certificate_not_before_timestamp_seconds) / 10, 7 * 86400)
          or chronik_certificate_not_before_timestamp_seconds{role!="optional"} > time()
        labels: {severity: critical}
        annotations:
          summary: 'The certificate {{ $labels.subject }} of {{ $labels.use }} on {{ $labels.instance }} is about to expire, or is not valid.'
          description: 'Replace it now. "chronik doctor" says how.'

      - alert: ChronikCompactionFails
        expr: kafka_log_logcleanermanager_uncleanable_partitions_count > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has a partition whose compaction fails.'
          description: 'Its log has the reason.'

      - alert: ChronikTransactionHangs
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A hanging transaction blocks consumers with read_committed.'
          description: 'The log of {{ $labels.instance }} names it.'

      - alert: ChronikGroupLags
        expr: max by (job, namespace, group) (chronik_group_lag_seconds) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Group {{ $labels.group }} has a consumer lag of more than ten minutes.'
          description: 'Run "chronik group describe".'

      - alert: ChronikGroupsStandStill
        expr: sum by (job, namespace, cause) (rate(chronik_group_standstill_seconds_total[10m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Consumers lose time to rebalances.'
          description: 'Run "chronik group history".'

      - alert: ChronikDeadLettersDropped
        expr: >
          increase(chronik_share_dead_letters_dropped_total[15m]) > 0 or
          chronik_share_dead_letters_dropped_total > 0 and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: warning}
        annotations:
          summary: 'A dead-letter topic refuses the records of a share group.'
          description: 'The log of {{ $labels.instance }} says why.'

      - alert: ChronikAuditEventsDropped
        expr: >
          increase(chronik_audit_events_total{outcome="dropped"}[15m]) > 0 or
          chronik_audit_events_total{outcome="dropped"} > 0 and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: warning}
        annotations:
          summary: 'The audit log of {{ $labels.instance }} has lost events.'
          description: 'Check the file or topic that it writes to.'

      - alert: ChronikCoordinatorMemoryLow
        expr: chronik_coordinator_memory_bytes > 0.8 * chronik_coordinator_memory_user_limit_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Groups, offsets and transactional ids are near their memory limit on {{ $labels.instance }}.'
          description: 'Delete unused groups, shorten their retention, or raise coordinator.max.bytes.per.user.'

      - alert: ChronikProducerMemoryLow
        expr: chronik_producer_memory_bytes > 0.8 * chronik_producer_memory_user_limit_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The state of producers is near its memory limit on {{ $labels.instance }}.'
          description: 'Reuse producers, shorten producer.id.expiration.ms, or raise producer.state.max.bytes.per.user.'

      - alert: ChronikStoreFails
        expr: chronik_remote_failing_seconds > 300
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} cannot use the object store: old records cannot be read, and its disk fills.'
          description: 'Run "chronik doctor" for the error, and for what waits.'

      # It waits for longer than the rolling restart that adds a store.
      - alert: ChronikStoreMissing
        expr: >
          (group by (job, namespace, instance) (chronik_build_info) unless on (job, instance) chronik_remote_failing_seconds)
          and on (job, namespace) chronik_remote_failing_seconds
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has no object store, and other nodes have one.'
          description: 'Restart it with their remote.storage.url.'

      - alert: ChronikStoreCopyLags
        expr: chronik_remote_copy_overdue_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is more than 15 minutes behind with copying to the object store.'
          description: 'Run "chronik doctor".'

      - alert: ChronikStoreDamaged
        expr: >
          increase(chronik_remote_damaged_reads_total[15m]) > 0 or
          chronik_remote_damaged_reads_total > 0 and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: critical}
        annotations:
          summary: 'The object store has returned wrong bytes to {{ $labels.instance }}.'
          description: 'Run "chronik cluster verify".'

      - alert: ChronikStoreInDoubt
        expr: chronik_remote_doubt_seconds > 300
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} keeps all records on disk, because it cannot rely on the object store.'
          description: 'Run "chronik doctor" for the cause.'

      - alert: ChronikStoreNotRepaired
        expr: chronik_remote_damaged_objects > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has not repaired missing or damaged objects in the object store.'
          description: 'Run "chronik cluster verify".'

      - alert: ChronikStoreRecordsLost
        expr: chronik_remote_lost_offsets > 0
        labels: {severity: critical}
        annotations:
          summary: 'The object store has lost records that {{ $labels.instance }} no longer has on disk.'
          description: 'Run "chronik cluster verify" for the offsets.'

      - alert: ChronikStoreSweepFails
        expr: chronik_remote_sweep_failing_seconds > 7200
        labels: {severity: warning}
        annotations:
          summary: 'Deleted records stay in the object store, because the sweep fails.'
          description: 'Run "chronik doctor" for the error.'

      - alert: ChronikRestoreUnfinished
        expr: max by (job, namespace) (chronik_restore_unfinished_seconds) > 3600
        labels: {severity: warning}
        annotations:
          summary: 'A restore has not finished for an hour, and no topic can be created.'
          description: 'Repeat "chronik cluster restore" to follow or resume it.'

      - alert: ChronikRestorePointOld
        expr: max by (job, namespace) (chronik_restore_point_lag_seconds - chronik_restore_point_lag_max_seconds) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A restore from the object store would lose more than remote.storage.lag.max.ms.'
          description: 'Run "chronik doctor".'

      - alert: ChronikMirrorHalted
        expr: sum by (job, namespace, mirror) (chronik_mirror_halted_partitions) > 0
        labels: {severity: critical}
        annotations:
          summary: 'Mirror {{ $labels.mirror }} has stopped copying some partitions, which would diverge from the source.'
          description: 'Run "chronik mirror status {{ $labels.mirror }}".'

      - alert: ChronikMirrorOmitsTopic
        expr: max by (job, namespace, mirror) (chronik_mirror_left_out_topics) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Mirror {{ $labels.mirror }} does not copy some topics that it selects.'
          description: 'Run "chronik mirror status {{ $labels.mirror }}".'

      - alert: ChronikMirrorLags
        expr: >
          max by (job, namespace, mirror) (chronik_mirror_lag_seconds) > 60
          unless on (job, namespace, mirror) chronik_mirror_paused == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Mirror {{ $labels.mirror }} is more than a minute behind its source.'
          description: 'That is normal during the first copy. Run "chronik mirror status {{ $labels.mirror }}".'

      - alert: ChronikMirrorFails
        expr: >
          sum by (job, namespace, mirror) (chronik_mirror_failing_partitions or chronik_mirror_errors) > 0
          unless on (job, namespace, mirror) chronik_mirror_paused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Mirror {{ $labels.mirror }} cannot copy some records, groups or settings, or take a checkpoint.'
          description: 'Run "chronik mirror status {{ $labels.mirror }}".'

      - alert: ChronikMirrorNeedsAttention
        expr: max by (job, namespace, mirror) (chronik_mirror_warnings) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Mirror {{ $labels.mirror }} has a warning, such as a fence that was left at its source.'
          description: 'Run "chronik mirror status {{ $labels.mirror }}".'

      - alert: ChronikMirrorSourceWritten
        expr: max by (job, namespace, mirror) (chronik_mirror_written_at_source_records) > 0
        labels: {severity: critical}
        annotations:
          summary: 'Somebody has written to the source of mirror {{ $labels.mirror }} since its promotion. Those records are not copied.'
          description: 'Run "chronik mirror status {{ $labels.mirror }}", and move the producer.'
