package nodeinfo

import "github.com/chronik/chronik/internal/platform/host"

// Report is one node's answer. It names no topic or group that the client may not describe.
type Report struct {
	Node int32 `json:"node"`
	Time int64 `json:"time"`
	// Index is how far the node has applied the metadata log. Led is set if the node hears the active controller.
	Index uint64 `json:"index"`
	Led   bool   `json:"led"`
	// Watching is the time since which the node has followed the cluster without a break; 0 while it is fenced.
	Watching int64 `json:"watching"`
	// Limited is set for a client without DESCRIBE on the cluster. It gets no Machine, Traffic, Load, Throttle,
	// Changes, Stalls, Store, Connections or Quorum, and no sizes, followers or moves.
	Limited bool `json:"limited,omitempty"`
	// NoMirrors is set if the cluster has no mirror, which spares a client the question.
	NoMirrors bool `json:"no_mirrors,omitempty"`
	// Uncoordinated counts the partitions without a leader in the topics of the group and transaction coordinators, by topic.
	// Every client gets it, since it says whether a list of groups or transactions is complete.
	Uncoordinated map[string]int `json:"uncoordinated,omitempty"`

	Layout  *Layout  `json:"layout,omitempty"`
	Logs    []Log    `json:"logs,omitempty"`
	Machine *Machine `json:"machine,omitempty"`
	Traffic *Traffic `json:"traffic,omitempty"`
	Changes []Change `json:"changes,omitempty"` // the newest first
	Stalls  []Stall  `json:"stalls,omitempty"`
	Store   *Store   `json:"store,omitempty"`
	Load    *Load    `json:"load,omitempty"`
	// Throttle is nil if there is none, or the client lacks DESCRIBE_CONFIGS on the cluster.
	Throttle *Throttle `json:"throttle,omitempty"`

	// Host also needs DESCRIBE_CONFIGS on the cluster.
	Host *host.Page `json:"host,omitempty"`

	Connections *Connections        `json:"connections,omitempty"`
	DeadLetters []DeadLetterProblem `json:"dead_letters,omitempty"`
	Rights      *Rights             `json:"rights,omitempty"`
	// Discards comes with Machine.
	Discards []Discards `json:"discards,omitempty"`
}

// Throttle is a limit on replication, by Kafka's settings: some node has a rate, and some topic lists replicas for it.
type Throttle struct {
	// BytesPerSecond is the lowest rate of any node.
	BytesPerSecond int64 `json:"bytes_per_second"`
	// Topics counts those that list replicas.
	Topics int `json:"topics"`
}

// Discards counts the records that have reached the delivery limit on a node, in a share group that has neither back-off
// nor dead letters.
type Discards struct {
	Group   string `json:"group"`
	Records int64  `json:"records"`
	Last    int64  `json:"last"` // when the latest did
}

// Stall is a replica that is up and out of sync, and has made no progress for replica.lag.time.max.ms. The partition's
// leader reports it.
type Stall struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Node      int32  `json:"node"`
	Since     int64  `json:"since"`
}

// Log describes a partition's log on its leader.
type Log struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Epoch     int32  `json:"epoch"`
	Start     int64  `json:"start"`
	// End is the high watermark.
	End int64 `json:"end"`
	// Bytes is the size on the leader's disk, which is what a new replica copies.
	Bytes *int64 `json:"bytes"`
	// Remote is nil if the partition is not tiered.
	Remote *Remote `json:"remote,omitempty"`
	// Lag is how many records each follower is behind, if the leader knows.
	Lag map[int32]int64 `json:"lag,omitempty"`
}

// LackedSettings names settings that a node needs in its own file, such as secrets, and in which it differs from the brokers.
type LackedSettings struct {
	Node  int32    `json:"node"`
	Names []string `json:"names"`
}

// Machine is a node's process and its disks.
type Machine struct {
	// Unserved has, by topic, the partitions that the node leads but does not serve, since it has neither a lease nor their backing.
	Unserved  map[string][]int32 `json:"unserved,omitempty"`
	Version   string             `json:"version"`
	Started   int64              `json:"started"`
	Disks     []Disk             `json:"disks"`
	StartedBy Starter            `json:"started_by,omitempty"`
	// Unopened counts the replicas whose logs cannot be opened.
	Unopened int `json:"unopened"`
	// Journal is nil if the node does not use one.
	Journal *Journal `json:"journal,omitempty"`
	// Renewals lists the certificates that expire soon, or are not valid.
	Renewals []Renewal `json:"renewals,omitempty"`
	// Lacked lists the nodes of the cluster that lack some of the brokers' settings. A dedicated controller cannot report that itself.
	Lacked []LackedSettings `json:"lacked_settings,omitempty"`
	// Alarms lists the faults of its storage. It is never nil, which the command line of release 0.7 would call unchecked.
	Alarms []Alarm `json:"alarms"`
	// HungNodes are fenced because their disks hang, so they cannot say that themselves. Only the active controller lists them.
	HungNodes []int32 `json:"hung_nodes,omitempty"`
	// StaleNodes are likewise fenced because they have stopped applying the metadata.
	StaleNodes []int32 `json:"stale_nodes,omitempty"`
}

// Renewal is a certificate that has to be replaced.
type Renewal struct {
	Reason string `json:"reason"`
	Remedy string `json:"remedy"`
	// Overdue is set if TLS handshakes fail already.
	Overdue bool `json:"overdue,omitempty"`
}

// Journal counts what a node has written to its journals since it started.
type Journal struct {
	Bytes int64 `json:"bytes"`
	// Overflows counts the appends that found no room.
	Overflows int64 `json:"overflows"`
}

// Disk is a directory of a node, and the file system that it is on.
type Disk struct {
	Path string `json:"path"`
	// TotalBytes is 0 if the file system does not report its size.
	TotalBytes int64 `json:"total_bytes"`
	FreeBytes  int64 `json:"free_bytes"`
	LogBytes   int64 `json:"log_bytes"`
	// Full is set if producers are refused.
	Full bool `json:"full"`
	// KafkaFiles is set while an adoption keeps Kafka's files here.
	KafkaFiles bool `json:"kafka_files,omitempty"`
}

// Traffic is what clients have written and read since the node started.
type Traffic struct {
	// Started is the node's start time. It distinguishes the counts of one run from those of another.
	Started int64    `json:"started"`
	Total   Counts   `json:"total"`
	Topics  []Counts `json:"topics"`
	// History has the totals of the last minutes, the oldest first, if the request has asked for them.
	History []Sample `json:"history,omitempty"`
}

// Sample is the total traffic up to a time.
type Sample struct {
	Time  int64  `json:"time"`
	Total Counts `json:"total"`
}

// Counts is the traffic of one topic, or of all topics.
type Counts struct {
	Topic     string `json:"topic,omitempty"`
	RecordsIn int64  `json:"records_in"`
	BytesIn   int64  `json:"bytes_in"`
	BytesOut  int64  `json:"bytes_out"`
}

// Change is an administrative change that a client has made through a node.
type Change struct {
	Node  int32  `json:"node"`
	Time  int64  `json:"time"`
	What  string `json:"what"`
	Facts []Fact `json:"facts"`
	// Principal is empty for a client that has not logged in.
	Principal string `json:"principal"`
	Client    string `json:"client"`
	Address   string `json:"address"`
}

// Fact is a detail of a change. The first one names what was changed.
type Fact struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}
