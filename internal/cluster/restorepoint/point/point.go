package point

import (
	"github.com/chronik/chronik/internal/cluster/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Point is a restore point: a cluster's metadata, and a consistent cut through its partitions.
type Point struct {
	Name
	// Image is the metadata. That of a point that was read has no users and no tokens: see WithSecrets.
	Image *meta.Image
	// Partitions has an entry for each partition of each live topic of Image.
	Partitions map[model.TopicID][]Partition
	// Tails has the objects that the partitions' runs name, by ascending sequence number.
	Tails []Tail
	// History ends with this point.
	History rules.History

	secrets []byte // as stored
}

// Coverage says which records of a partition a restore point has. The numbers are stored.
type Coverage int8

// The values of Coverage. Transactions are whole among the partitions that are Covered.
const (
	// Covered: all records below the cut.
	Covered Coverage = iota
	// Untiered: none, since remote.storage.enable is off.
	Untiered
	// Delayed: only those of the remote log, since copying is delayed or disabled.
	Delayed
	// FirstCopy: only those of the remote log, since the first copy has not caught up.
	FirstCopy
)

func (c Coverage) String() string {
	return [...]string{"covered", "not tiered", "copying is delayed or disabled", "the first copy is not complete"}[c]
}

// Partition is a partition in a restore point. Invariant: From ≤ Cut.
type Partition struct {
	Coverage Coverage
	// From is where the tail begins: at the end of the remote log, or at the log start if that is higher.
	From model.Offset
	// Cut is the end (exclusive) of the committed records. For a partition that is not covered and had no leader, it
	// is the last that was known.
	Cut model.Offset
	// Runs says where the tail is, in the order of the offsets. Only a covered partition has any.
	Runs []Run
	// Epoch is the leader epoch of the last offset in Runs. A leader whose log has another one there has other records.
	Epoch model.LeaderEpoch
}

// Uploaded returns the end of the part of the tail that Runs has.
func (p *Partition) Uploaded() model.Offset {
	if len(p.Runs) == 0 {
		return p.From
	}
	return p.Runs[len(p.Runs)-1].End
}
