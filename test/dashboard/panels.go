package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// row is a titled part of the dashboard. Its figures come before its graphs.
type row struct {
	title   string
	figures []figure
	graphs  []graph
	folded  bool // for a feature that many clusters do not use
}

// figure is a panel with the present value of a count.
type figure struct {
	title, description, expression string
	colors                         []string // of the values 0, 1 and so on; the last is also that of all higher ones
}

// graph is a panel with values over time.
type graph struct {
	title, description, unit string
	lines                    []line
}

// line is a query of a graph.
type line struct{ legend, expression string }

const (
	perNode, perTopic, perDir = "{{instance}}", "{{topic}}", "{{instance}} {{dir}}"
	recordsPerSecond          = "suffix: records/s"
	// needsAll ends the description of a panel that uses whole.
	needsAll = " There is no value while a serving node is not scraped, or there is no active controller."
)

func rows() []row {
	return []row{health(), throughput(), latency(), consumerLag(), disks(), processes(), tiering(), mirrors()}
}

func health() row {
	warning, critical := []string{"green", "orange"}, []string{"green", "red"}
	offline := ofController("offlinepartitionscount")
	underReplicated := ofLeaders(series("kafka_server_replicamanager_underreplicatedpartitions"), "")
	belowMinimum := ofLeaders(series("kafka_server_replicamanager_underminisrpartitioncount"), "")
	return row{title: "Health", figures: []figure{
		{"Active controllers", "There must be exactly one. Without it, no leader can be elected and most other figures are unknown.",
			"sum(" + activeController() + ")", []string{"red", "green", "red"}},
		{"Nodes serving", "Nodes that are registered and not fenced.", ofController("activebrokercount"), nil},
		{"Nodes fenced", "Nodes that the active controller considers dead. Run `chronik cluster health`.",
			ofController("fencedbrokercount"), warning},
		{"Nodes not scraped", "Nodes that are down, that Prometheus cannot read, or that are missing from its targets.",
			notScraped(), warning},
		{"Offline partitions", "Partitions without a leader. Nobody can write or read them.", offline, critical},
		{"Below minimum ISR", "Partitions that refuse producers with acks=all, because too few replicas are in sync." + needsAll,
			belowMinimum, critical},
		{"Under-replicated", "Partitions with a leader, and with a replica that is not in sync." + needsAll, underReplicated, warning},
		{"Storage alarms", "Damaged replicas, and slow or failing disks. `chronik cluster health` has the remedies." + needsAll,
			total(series("chronik_storage_alarms"), ""), critical},
	}, graphs: []graph{
		{"Partitions", "All partitions, including those of internal topics, and those with a problem." + needsAll, units.Short, []line{
			{"all", ofController("globalpartitioncount")}, {"offline", offline},
			{"below minimum ISR", belowMinimum}, {"under-replicated", underReplicated},
		}},
		{"Leaders by node", "Partitions that each node leads. `chronik cluster balance` evens them out.", units.Short,
			[]line{{perNode, aggregate("sum", current(series("kafka_server_replicamanager_leadercount")), "instance")}}},
	}}
}

func throughput() row {
	const allTopics = `topic=""`
	return row{title: "Throughput", graphs: []graph{
		{"Records produced", "Records that producers have appended. Replicas and mirrors do not count." + needsAll, recordsPerSecond,
			[]line{{perTopic, total(topicRate("messagesin", chosenTopics), "topic")}}},
		{"Bytes produced", "The size of those records as they were sent, so after compression." + needsAll, units.BytesPerSecondIEC,
			[]line{{perTopic, total(topicRate("bytesin", chosenTopics), "topic")}}},
		{"Bytes consumed", "What all consumers have fetched. Replication does not count." + needsAll, units.BytesPerSecondIEC,
			[]line{{perTopic, total(topicRate("bytesout", chosenTopics), "topic")}}},
		{"Bytes produced by node", "What each node has taken from producers, in all topics.", units.BytesPerSecondIEC,
			[]line{{perNode, aggregate("sum", topicRate("bytesin", allTopics), "instance")}}},
		{"Refused requests", "Requests that have failed, counted for each partition. A change of leader does not count." + needsAll,
			units.RequestsPerSecond, []line{
				{"produce", total(topicRate("failedproducerequests", allTopics), "")},
				{"fetch", total(topicRate("failedfetchrequests", allTopics), "")},
			}},
	}}
}

func latency() row {
	const requests, produce = "chronik_request_duration_seconds", `request="Produce"`
	return row{title: "Latency", graphs: []graph{
		{"Produce latency", "From a request's last byte to its response, including fsync and replication. It has gaps while nobody produces." +
			needsAll, units.Seconds, []line{
			{"median", whole(quantile(0.5, requests, "", produce))}, {"99th percentile", whole(quantile(0.99, requests, "", produce))},
		}},
		{"Produce latency by node", "The 99th percentile of each node.", units.Seconds,
			[]line{{perNode, quantile(0.99, requests, "instance", produce)}}},
		{"Fsync latency by node", "The 99th percentile of each node's disks. Producers with acks=all wait for it.", units.Seconds,
			[]line{{perNode, quantile(0.99, "chronik_group_commit_duration_seconds", "instance")}}},
	}}
}

// consumerLag takes the maximum, because two nodes' last scrapes can both have a group whose coordinator has moved.
// Only its coordinator reports a group, so the list of groups needs all nodes.
func consumerLag() row {
	ofGroups := func(name string) []line {
		return []line{{"{{group}}", whole(aggregate("max", current(series(name)), "group"))}}
	}
	return row{title: "Consumer lag", graphs: []graph{
		{"Lag in records", "Records that a group has not consumed, in all its topics. It has a gap while one of its partitions is offline." +
			needsAll, units.Short, ofGroups("chronik_group_lag_records")},
		{"Lag in time", "The age of the oldest record that a group has not consumed." + needsAll, units.Seconds,
			ofGroups("chronik_group_lag_seconds")},
	}}
}

func disks() row {
	free, size := series("chronik_log_dir_free_bytes"), series("chronik_log_dir_size_bytes")
	return row{title: "Disks", graphs: []graph{
		{"Disk used", "How full the file system of each log directory is, including other programs' files.", units.PercentUnit,
			[]line{{perDir, aggregate("max", "1 - "+free+" / "+size, "instance, dir")}}},
		{"Disk free", "A node refuses producers when only log.dir.reserve.bytes are left.", units.BytesIEC,
			[]line{{perDir, aggregate("max", free, "instance, dir")}}},
		{"Bytes on disk", "The size of a topic on the running nodes. Each replica counts." + needsAll, units.BytesIEC,
			[]line{{perTopic, total(series("kafka_log_log_size", chosenTopics), "topic")}}},
	}}
}

func processes() row {
	return row{title: "Processes", graphs: []graph{
		{"CPU", "The CPU time of each node. 100% is one core.", units.PercentUnit,
			[]line{{perNode, aggregate("sum", rate("process_cpu_seconds_total"), "instance")}}},
		{"Memory (resident)", "The memory of each node as top shows it: with the program's code, but without the page cache. " +
			"The console shows anonymous memory, which leaves out the code and so is some tens of MiB less.", units.BytesIEC,
			[]line{{perNode, aggregate("sum", series("process_resident_memory_bytes"), "instance")}}},
	}}
}

func tiering() row {
	ofTopics := func(name string) []line {
		return []line{{perTopic, ofLeaders(series("kafka_server_brokertopicmetrics_"+name, chosenTopics), "topic")}}
	}
	return row{title: "Tiered storage", folded: true, graphs: []graph{
		{"Bytes in the object store", "The size of a tiered topic's one copy, without offline partitions." + needsAll, units.BytesIEC,
			ofTopics("remotelogsizebytes")},
		{"Bytes waiting to be copied", "Records wait until they fill an object, for up to remote.log.copy.interval.ms." + needsAll,
			units.BytesIEC, ofTopics("remotecopylagbytes")},
		{"Restore point lag", "What a restore from the object store would lose now. Up to remote.storage.lag.max.ms is normal." + needsAll,
			units.Seconds, []line{{"lag", whole("max(" + current(series("chronik_restore_point_lag_seconds")) + ")")}}},
		{"Object store failing", "For how long a node has been unable to use the object store. Run `chronik doctor`.", units.Seconds,
			[]line{{perNode, aggregate("max", series("chronik_remote_failing_seconds"), "instance")}}},
	}}
}

func mirrors() row {
	const perMirror = "{{mirror}}"
	return row{title: "Mirrors", folded: true, graphs: []graph{
		{"Mirror lag in records", "Records that the source had at its last answer, and that are not copied yet." + needsAll, units.Short,
			[]line{{perMirror, ofLeaders(series("chronik_mirror_lag_records"), "mirror")}}},
		{"Mirror lag in time", "How long ago a mirror last had all records. It also grows while the source does not answer. " +
			"A new leader counts from 0 until it has copied something." + needsAll,
			units.Seconds, []line{{perMirror, whole(aggregate("max", current(series("chronik_mirror_lag_seconds")), "mirror"))}}},
		{"Partitions not copied", "A failing partition is retried. A halted one needs you: run `chronik mirror status`." + needsAll,
			units.Short, []line{
				{perMirror + " failing", ofLeaders(series("chronik_mirror_failing_partitions"), "mirror")},
				{perMirror + " halted", ofLeaders(series("chronik_mirror_halted_partitions"), "mirror")},
			}},
	}}
}
