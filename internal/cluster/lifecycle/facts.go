package lifecycle

// Facts describe one replica on one node. A replica is identified by its topic's id and its partition number, so a topic that is
// created again has other replicas under the same names.
type Facts struct {
	// What the metadata says.

	Claim Claim
	// Trusted is set if the node is in the ISR and not lost, so that an election would rely on its log.
	Trusted bool
	// Led is set if the partition has a leader.
	Led bool
	// Undeleted is set if the topic was ever undeleted, and Unused if the replica has not been normal since.
	Undeleted, Unused bool
	// OnlyWithRemote is set for a partition's only replica, if the object store has some of its records.
	OnlyWithRemote bool
	// NameWanted is set if another topic's replica needs the name of the log's directory.
	NameWanted bool

	// What the disk has.

	Log  Log
	Kept Kept
	// HasEpoch is set if the node has stored a normal epoch. The replica has then had a log here, and may have acknowledged records.
	HasEpoch bool
	// Earlier is set if the log and the epoch are older than the topic. A mirror gives a topic the id that it has at the source,
	// so an id can come back after a purge.
	Earlier bool
	// DiskLost is set if an operator has declared a log directory lost.
	DiskLost bool

	// What this process has seen.

	// WasAssigned is set if it has applied metadata that assigns the replica to the node.
	WasAssigned bool
	Loss        Loss
	// LossEpochOver is set if a leader epoch has begun since the log last took part in one.
	LossEpochOver bool
}

// UndeleteNeedsLog reports whether the topic was undeleted in reliance on this replica's log, which nothing can bring back.
func (f *Facts) UndeleteNeedsLog() bool { return f.Unused && !f.OnlyWithRemote }

// Claim is what the metadata says about a replica.
type Claim uint8

// The values of Claim.
const (
	// Unknown means that the metadata has no such partition. It was deleted, or the metadata has lost it, or never had it.
	Unknown Claim = iota
	// Elsewhere means that all replicas of the partition are on other nodes.
	Elsewhere
	// SoftDeleted means that the topic can still be undeleted (ADR 28).
	SoftDeleted
	// Assigned means that the node should have the replica.
	Assigned
)

// Log is the state of the directory that has the partition's name.
type Log uint8

// The values of Log. The label of a directory is the topic id in its partition.metadata.
const (
	// NoLog means that there is no such directory.
	NoLog Log = iota
	// Blank is a directory with neither a label nor segments.
	Blank
	// Unlabelled is a directory that has segments and no label, and Mislabelled one that has segments and a damaged label.
	Unlabelled
	Mislabelled
	// Closed is a log that is not open.
	Closed
	// Open is a log in service.
	Open
	// Failed is a log that is still open, but was taken out of service after an error.
	Failed
)

// labelled reports whether the directory is known to be the replica's.
func (l Log) labelled() bool { return l >= Closed }

// Kept is the state of the replica's soft-deleted directory.
type Kept uint8

// The values of Kept.
const (
	NotKept Kept = iota
	KeptWhole
	// KeptBroken has lost its label or all its segments.
	KeptBroken
	// KeptEarlier belongs to an earlier copy of the topic; see Facts.Earlier.
	KeptEarlier
)

// Loss says how a replica lacks records. Of two losses of the replica's own, the greater one counts.
type Loss uint8

// The values of Loss.
const (
	NoLoss Loss = iota
	// Incomplete is a log that is missing or ends too early. It can go on from where it is.
	Incomplete
	// PartlyUnreadable is an open log with damage. It serves its other records until it can be replaced.
	PartlyUnreadable
	// Unusable is a log that cannot be opened, or cannot go on.
	Unusable
	// OfLeader is no loss of this replica: its leader lacks committed records.
	OfLeader
)
