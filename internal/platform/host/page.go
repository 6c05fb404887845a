// Package host collects what only a node can know about itself and its machine, for the admin listener's page
// /debug/host. It reports facts and evaluates none, so that a newer doctor can check an older node. It starts no
// goroutine.
package host

import "time"

// Path is where the admin listener has the Page.
const Path = "/debug/host"

// Page is the content of /debug/host. A size or limit is 0 if the operating system does not report it.
type Page struct {
	Node      int32     `json:"node"`
	ClusterID string    `json:"cluster_id"`
	Version   string    `json:"version"`
	Time      time.Time `json:"time"`
	// InImage is set if the node runs in chronik's container image.
	InImage bool `json:"in_image,omitempty"`

	Directories []Directory `json:"directories"`
	Syncs       Syncs       `json:"syncs"`
	Commits     *Commits    `json:"commits,omitempty"` // nil for a machine without a node
	Files       Files       `json:"files"`
	Memory      Memory      `json:"memory"`

	// Warnings are what the node has logged about its settings when it started.
	Warnings     []string      `json:"warnings,omitempty"`
	Certificates []Certificate `json:"certificates,omitempty"`
	// Unapplied says which dynamic settings the node cannot apply, and why.
	Unapplied []string `json:"unapplied,omitempty"`
	// KeytabErrors say why listeners with GSSAPI cannot use their keytabs now.
	KeytabErrors []string `json:"keytab_errors,omitempty"`
	// Dropouts and Controllers are the latest that this run has seen: nodes that were fenced, and
	// nodes that were elected to lead the metadata quorum.
	Dropouts    []Event `json:"dropouts,omitempty"`
	Controllers []Event `json:"controllers,omitempty"`
	// OldestVersions has the oldest version that this run has served of each API, by its name.
	OldestVersions map[string]int16 `json:"oldest_versions,omitempty"`
	Unserved       []Unserved       `json:"unserved,omitempty"`
}

// Directory is a data directory or a log directory.
type Directory struct {
	Path       string `json:"path"`
	FileSystem string `json:"file_system"` // empty: not known
	// NoFlush is the mount option that keeps fsync from reaching the disk, if there is one. Other options are not
	// shown, since those of network file systems name users and servers.
	NoFlush    string `json:"no_flush,omitempty"`
	TotalBytes int64  `json:"total_bytes"`
	FreeBytes  int64  `json:"free_bytes"`
	Full       bool   `json:"full"` // producers are refused
	Failure    string `json:"failure,omitempty"`
	Device     Device `json:"device,omitzero"`
	// KafkaFiles is set while an adoption keeps Kafka's files here.
	KafkaFiles bool `json:"kafka_files,omitempty"`
}

// Syncs has the fsync latency of all directories together.
type Syncs struct {
	Count  int64         `json:"count"`
	Median time.Duration `json:"median_ns"`
	P99    time.Duration `json:"p99_ns"`
}

// Commits counts the group commits of all directories since the node started. Two readings give rates.
type Commits struct {
	Bytes int64 `json:"bytes"`
	// Delayed counts those for which an append has waited long (storage.CommitDelays). Waited is the sum of their waits, and
	// DelayedFor the time in which at least one of them was waited for.
	Delayed     int64         `json:"delayed"`
	Waited      time.Duration `json:"waited_ns"`
	DelayedFor  time.Duration `json:"delayed_for_ns"`
	LastDelayed time.Time     `json:"last_delayed,omitzero"`
	// Spacing is the greatest distance that a directory keeps between its commits now, because its disk limits their number.
	Spacing time.Duration `json:"spacing_ns,omitempty"`
	Journal *Journal      `json:"journal,omitempty"` // nil if it is not in use
}

// Journal counts what was written to the journals of all directories.
type Journal struct {
	Bytes int64 `json:"bytes"`
	// Overflows counts the appends that found no room.
	Overflows    int64     `json:"overflows"`
	LastOverflow time.Time `json:"last_overflow,omitzero"`
}

// Files are the open files of the process, connections among them.
type Files struct {
	Open    int64 `json:"open"`
	OpenMax int64 `json:"open_max"`
	// Logs is the number of replicas, and LogsMax is max.replicas.per.user.
	Logs    int64 `json:"logs"`
	LogsMax int64 `json:"logs_max"`
	// LogFilesMax is how many files the logs may keep open, and Reopened how often one had to open its file again.
	LogFilesMax int64 `json:"log_files_max,omitzero"`
	Reopened    int64 `json:"reopened,omitzero"`
}

// Memory is that of the process and its machine.
type Memory struct {
	LimitBytes     int64 `json:"limit_bytes"`     // the container's, or else the machine's
	AvailableBytes int64 `json:"available_bytes"` // on the machine, with what the page cache would give up
	UsedBytes      int64 `json:"used_bytes"`      // by the process, without mapped files
	SwappedBytes   int64 `json:"swapped_bytes"`   // of the process
	// ProducerBytes is what the states of all producers take, and ProducerUserLimitBytes what one user may hold.
	ProducerBytes          int64 `json:"producer_bytes,omitempty"`
	ProducerUserLimitBytes int64 `json:"producer_user_limit_bytes,omitempty"`
}

// Unserved is a client's latest request of an API, a version or a message format that the node does not serve.
type Unserved struct {
	API      string    `json:"api"`
	Version  int16     `json:"version"`
	ClientID string    `json:"client_id"`
	Host     string    `json:"host"`
	Time     time.Time `json:"time"`
	Software string    `json:"software,omitempty"`
	Advice   string    `json:"advice,omitempty"` // how to fix the client
}
