package nodeinfo

// Alarm is a fault of a node or its storage that lasts until it is repaired or an operator acts. Health checks, the console
// and the metrics all show the same alarms.
type Alarm struct {
	Kind AlarmKind `json:"kind"`
	// Topic and Partition name the replica. Topic is empty if the alarm concerns a whole directory.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	// Path is the file or directory on the node, if there is one.
	Path string `json:"path,omitempty"`
	// Closed is set if a damaged replica serves none of its records.
	Closed bool `json:"closed,omitempty"`
	// Refilling is set while such a replica gets its records back from the object store, and nothing has failed.
	Refilling bool `json:"refilling,omitempty"`
	// Reason says what has happened, and Remedy what an operator can do. Each is one or more sentences.
	Reason string `json:"reason"`
	Remedy string `json:"remedy"`
}

// AlarmKind classifies alarms. It is a label of their metric.
type AlarmKind string

// The kinds of alarms.
const (
	// DamagedReplica is a replica that lacks records or has unreadable ones, and has not been repaired.
	DamagedReplica AlarmKind = "damaged_replica"
	// CommittedRecordsKept means that a leader lacks committed records which this node has, for no recorded reason.
	CommittedRecordsKept AlarmKind = "committed_records_kept"
	// RecordsSetAside tells of records that have left a log without a deletion, such as those that an unclean election has cut,
	// until they expire or are removed.
	RecordsSetAside AlarmKind = "records_set_aside"
	// DamagedCopyKept is the directory of a damaged replica or journal that has been replaced, until it expires or is removed.
	DamagedCopyKept AlarmKind = "damaged_copy_kept"
	// SlowDisk is a disk that is slow or hangs, so that the node leads no partition that another can lead.
	SlowDisk AlarmKind = "slow_disk"
	// CannotLead is a node that applies no metadata, is not reached by others, has a read that hangs, or is short of open files.
	CannotLead AlarmKind = "cannot_lead"
)

// StaleRemedy is the remedy for a node that applies no metadata.
const StaleRemedy = "Check that the active controller reaches its cluster port, and that it has free space, inodes and open files. " +
	"It recovers by itself once the cause has ended; otherwise restart it."

// AlarmKinds lists all kinds.
func AlarmKinds() []AlarmKind {
	return []AlarmKind{DamagedReplica, CommittedRecordsKept, RecordsSetAside, DamagedCopyKept, SlowDisk, CannotLead}
}

// Fault reports whether an alarm makes the cluster unhealthy. The others only tell of files that are kept. A kind from a
// newer release counts as a fault.
func (k AlarmKind) Fault() bool { return k != RecordsSetAside && k != DamagedCopyKept }
