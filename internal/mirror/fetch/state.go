package fetch

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// ID names a partition by the id that its topic has here.
type ID struct {
	Topic     model.TopicID
	Partition model.Partition
}

// State is what a leader knows of a mirrored partition. Offsets that are not known are model.NoOffset.
type State struct {
	// Led is false if no leader has answered. Only Error is set then.
	Led bool
	// Phase is the one that the leader has applied.
	Phase                                 model.MirrorPhase
	Start, LastStable, HighWatermark, End model.Offset
	// CutMin is the lowest offset to which the log can go back without lacking a record that the source had then. The source's
	// compaction counts only if Settled is set, and the node's own is left to CheckCuts.
	CutMin model.Offset
	// SourceEnd and SourceStable are the source's high watermark and last stable offset, as of its last answer.
	SourceEnd, SourceStable model.Offset
	// Settled is set while the log is known to be a prefix of the source's, as that was in its leader epoch SourceEpoch.
	Settled     bool
	SourceEpoch model.LeaderEpoch
	// Lag is how long ago the source had nothing that is missing here; 0 if it has nothing now.
	Lag time.Duration
	// Bytes counts what this node has copied since it became the leader.
	Bytes int64
	// Error says why the partition is not copied at the moment; the leader keeps trying. See also model.MirroredLog.Halt.
	Error string
}

// unled returns the state of a partition whose leader has not answered.
func unled(why string) State {
	const none = model.NoOffset
	return State{
		Start: none, LastStable: none, HighWatermark: none, End: none, CutMin: none, SourceEnd: none, SourceStable: none,
		SourceEpoch: model.NoLeaderEpoch, Error: why,
	}
}

// Behind returns how many offsets of the source are not committed here; 0 if that is not known.
func (s *State) Behind() int64 { return max(int64(s.SourceEnd-s.HighWatermark), 0) }

// LocalState is the State of a partition that this node leads.
type LocalState struct {
	State
	Mirror string
	Name   model.TopicPartition
	Halted bool
}

// Truncation says what a leader has cut off.
type Truncation struct {
	// From and To are equal if there was nothing, also because an earlier call has cut it.
	From, To model.Offset
	// File has the batches, on Node; "" if there were none.
	Node model.NodeID
	File string
}

// Goal is a state of a source's partition.
type Goal struct {
	End model.Offset
	// SourceEpoch is the source's leader epoch when it had End, or model.NoLeaderEpoch. It keeps a log that has diverged,
	// and is as long, from passing for a copy.
	SourceEpoch model.LeaderEpoch
}
