package sim

import (
	"reflect"
	"time"
)

// Stats counts what happened in a run. It shows that the faults have an effect. All fields are integers.
type Stats struct {
	Virtual time.Duration
	Events  int

	Acked, Compared, Reads int // batches acknowledged; acknowledgements and reads checked
	Transactions           int // begun
	Committed, Aborted     int // as clients were told
	Elections              int // of partition leaders
	Controllers            int
	Fenced                 int
	Backed                 int // answers to clients without the controller's lease
	HeldAnswers            int // in elections, for a promise
	Yields                 int // of leaders that were not fit
	Truncations            int // that removed batches
	Proposals, ISRChanges  int
	LostMembers            int
	Readmitted             int
	Crashes                int
	AckedByLeader          int // batches acknowledged with acks=1, in runs with only planned work
	CatchUps               int // requested of leaders, before a handover
	CleanStops             int
	LostBatches            int // in power losses
	EmptiedDisks           int
	DiskErrors             int
	CorruptBatches         int
	CorruptFound           int
	MemberChanges          int
	Moves                  int // completed reassignments
	Throttled              int // sends that a throttle delayed
	UncleanElections       int
	UncleanlyLost          int // committed batches lost in unclean elections
	Faults                 int
	Ambushes               int
	LostMessages           int
	BrokenStreams          int

	// In runs with a group.
	Assignments    int
	FencedMembers  int
	Upgrades       int // of classic groups with members
	Downgrades     int
	Standbys       int // and warm-ups
	OffsetCommits  int
	RefusedCommits int
	Deliveries     int // of records to share consumers
	Redeliveries   int
	ShareAcks      int // accepts and rejects confirmed to share consumers
	DeadLetters    int

	// In runs with an object store.
	FailedCalls   int
	Manifests     int // committed
	Evictions     int // local starts raised
	Skips         int // leaders that started over after the remote log
	RestorePoints int
	Swept         int // objects
}

// Add adds each counter of o to s.
func (s *Stats) Add(o Stats) {
	sum, more := reflect.ValueOf(s).Elem(), reflect.ValueOf(o)
	for i := range sum.NumField() {
		sum.Field(i).SetInt(sum.Field(i).Int() + more.Field(i).Int())
	}
}
