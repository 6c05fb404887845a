package controller

import (
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// EpochLead is the minimum distance by which a mirrored partition's leader epoch exceeds the source's. A client
	// ignores metadata with a lower epoch than it has seen, so it could not otherwise move here from the source. The
	// margin covers elections at the source that the mirror did not observe before a failover.
	EpochLead = 100
	// EpochJump is the distance after a raise. It is much larger than EpochLead, so that raises are rare. No
	// mirrored partition has a lower epoch.
	EpochJump = 1000
	// sourceEpochMax caps the source's epoch in this calculation, so that local elections cannot overflow an int32.
	sourceEpochMax = math.MaxInt32 - 1<<24
	// sourceEpochsMax is how many of its source's epochs a partition remembers.
	sourceEpochsMax = 256
)

// stayAhead raises log.Floor, and thereby the local leader epoch, if that epoch (ours) is less than EpochLead above the
// source's. For example, the local epoch 1000 suffices up to the source's epoch 900. At 901, Floor becomes 1901.
func stayAhead(log *model.MirroredLog, ours, source model.LeaderEpoch) {
	source = min(max(source, 0), sourceEpochMax)
	if ours < source+EpochLead {
		log.Floor = source + EpochJump
	}
}

// AlterMirroredLogs changes the mirror metadata of partitions of read-only topics. Each change succeeds or fails
// independently. The result is a TopicsMirrored.
type AlterMirroredLogs struct {
	// Node is the sender, which must lead each partition in the change's LeaderEpoch. model.NoNode skips that check.
	Node    model.NodeID
	Changes []MirroredLogChange
}

// MirroredLogChange changes one partition. Fields that are nil or zero change nothing.
type MirroredLogChange struct {
	Topic       model.TopicID
	Partition   model.Partition
	LeaderEpoch model.LeaderEpoch
	// Cut truncates the log to this offset, and begins a new leader epoch; see model.LogCut.
	// The partition leaves the mirror's checkpoint if that ends above the offset.
	Cut *model.Offset
	// Anew goes with a Cut after which the source's log is copied again. The source's epochs are forgotten, and a remote
	// log that reaches beyond the cut is dropped, unless it has the only copy of some records.
	Anew bool `json:",omitzero"`
	// Remote goes with a Cut below the end of the remote log. It is the next generation, without the records from the cut on.
	Remote *model.RemoteLog `json:",omitzero"`
	// Erased raises model.MirroredLog.Erased.
	Erased model.Offset `json:",omitzero"`
	// Start raises the log start offset, and clears the log's SkipGap. A log that ends below Start restarts there,
	// empty.
	Start model.Offset
	// Epochs are added to the recorded source epochs, after any truncation. Each replaces the entries that contradict
	// it.
	Epochs []model.EpochStart
	// SourceEpoch is the source's current leader epoch. The local epoch is kept ahead of SourceEpoch and of Epochs.
	SourceEpoch model.LeaderEpoch
	// Halt, Notice and SkipGap replace the fields of model.MirroredLog with the same names.
	Halt, Notice *string
	SkipGap      *bool
	// IfHalted makes the change void unless the partition is halted. An operator's permission must not outlast its halt.
	IfHalted bool `json:",omitzero"`
}

// Name implements Command.
func (AlterMirroredLogs) Name() string { return "AlterMirroredLogs" }

// Decide implements Command.
func (c AlterMirroredLogs) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	result := TopicsMirrored{Errors: make([]*wire.Error, len(c.Changes))}
	decided := make(map[partitionKey]bool, len(c.Changes))
	checkpoints := mirrorCheckpointCuts{}
	var records []meta.Record
	for i := range c.Changes {
		change := &c.Changes[i]
		key := partitionKey{change.Topic, change.Partition}
		t := image.Topics.ByID(change.Topic)
		p := findPartition(image, key)
		fromLeader := p != nil && p.Leader == c.Node && p.LeaderEpoch == change.LeaderEpoch
		switch {
		case p == nil || !t.ReadOnly() || decided[key]:
			result.Errors[i] = wire.Errorf(kerr.UnknownTopicOrPartition, "the partition is not mirrored, or is named twice")
		case c.Node != model.NoNode && !fromLeader:
			result.Errors[i] = wire.Errorf(kerr.NotLeaderForPartition, "%s-%d has another leader or epoch",
				t.Name, change.Partition)
		case change.IfHalted && t.MirroredOf(change.Partition).Halt == "":
		default:
			var of []meta.Record
			of, result.Errors[i] = change.records(t, p)
			records = append(records, of...)
			decided[key] = true
			if change.Cut != nil && result.Errors[i] == nil {
				checkpoints.add(image.Mirrors.ByName(t.Mirror.Name), key, *change.Cut)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(checkpoints)) {
		records = append(records, &meta.MirrorCheckpointRecord{Mirror: name, Checkpoint: checkpoints[name]})
	}
	return records, result, nil
}

// mirrorCheckpointCuts has the checkpoints that a command's truncations change, by the mirror's name.
type mirrorCheckpointCuts map[string]*model.MirrorCheckpoint

// add takes a partition out of its mirror's checkpoint if it is cut below its end there. Whatever is copied to those
// offsets later is not the state that the checkpoint describes.
func (c mirrorCheckpointCuts) add(m *meta.Mirror, key partitionKey, cut model.Offset) {
	if m == nil {
		return
	}
	if _, end, ok := m.Checkpoint.Bounds(key.topic, key.partition); !ok || end <= cut {
		return
	}
	if c[m.Name] == nil {
		own := *m.Checkpoint
		own.Topics = maps.Clone(own.Topics)
		c[m.Name] = &own
	}
	t := c[m.Name].Topics[key.topic]
	t.Starts, t.Ends = slices.Clone(t.Starts), slices.Clone(t.Ends)
	t.Starts[key.partition], t.Ends[key.partition] = model.NoOffset, model.NoOffset
	c[m.Name].Topics[key.topic] = t
}

// checkCut returns the records that have to precede the change's truncation, or the reason why it is impossible.
func (c *MirroredLogChange) checkCut(t *meta.Topic) (records []meta.Record, _ *wire.Error) {
	// The operator's decision is in the halt. It may have been withdrawn, or a failover may be keeping the records.
	if c.Halt != nil && (t.Mirror.Phase != model.MirrorFollowing || t.MirroredOf(c.Partition).Halt == "") {
		return nil, wire.Errorf(kerr.InvalidRequest, "%s-%d no longer waits for a truncation", t.Name, c.Partition)
	}
	floor := t.StartOf(c.Partition)
	switch remote := t.RemoteOf(c.Partition); {
	case c.Remote != nil:
		next := *c.Remote
		next.LocalStart = min(remote.LocalStart, next.End)
		keepsEvicted := max(next.End, floor) >= min(remote.LocalStart, *c.Cut)
		if next.Generation != remote.Generation+1 || !keepsEvicted || !meta.RemoteLogFits(&next, floor) {
			return nil, wire.Errorf(kerr.OffsetOutOfRange, "the copy of %s-%d in the object store has changed meanwhile", t.Name, c.Partition)
		}
		records = []meta.Record{&meta.RemoteLogRecord{Topic: t.ID, Index: c.Partition, Log: next}}
		floor = max(floor, next.End)
	case !remote.Exists() || remote.End <= *c.Cut:
	case c.Anew && !t.HasRemoteOnly(c.Partition):
		records = dropRemoteLog(t, c.Partition)
	default:
		floor = max(floor, remote.End)
	}
	if *c.Cut < floor {
		return nil, wire.Errorf(kerr.OffsetOutOfRange,
			"%s-%d cannot be truncated to %d: its records below %d are deleted, or in the object store",
			t.Name, c.Partition, *c.Cut, floor)
	}
	return records, nil
}

// records returns the metadata records that apply the change to partition p of topic t.
func (c *MirroredLogChange) records(t *meta.Topic, p *meta.Partition) (records []meta.Record, _ *wire.Error) {
	was := t.MirroredOf(c.Partition)
	start := t.StartOf(c.Partition)
	log := *was
	log.Epochs = slices.Clone(was.Epochs)
	if c.Cut != nil {
		var refused *wire.Error
		records, refused = c.checkCut(t)
		if refused != nil {
			return nil, refused
		}
		log.Cut = model.LogCut{Offset: *c.Cut, Epoch: p.LeaderEpoch + 1}
		log.Epochs = slices.DeleteFunc(log.Epochs, func(e model.EpochStart) bool { return c.Anew || e.Start >= *c.Cut })
	}
	if c.Start > start {
		start = c.Start
		log.SkipGap = false
		records = append(records, &meta.LogStartRecord{Topic: t.ID, Index: c.Partition, Start: start})
	}
	source := c.SourceEpoch
	for _, e := range c.Epochs {
		log.Epochs = addSourceEpoch(log.Epochs, e)
		source = max(source, e.Epoch)
	}
	log.Epochs = log.Epochs[max(len(log.Epochs)-sourceEpochsMax, 0):]
	for len(log.Epochs) > 1 && log.Epochs[1].Start <= start { // all records of the oldest epoch are deleted
		log.Epochs = log.Epochs[1:]
	}
	stayAhead(&log, p.LeaderEpoch, source)
	log.Erased = max(log.Erased, c.Erased)
	setIfGiven(&log.Halt, c.Halt)
	setIfGiven(&log.Notice, c.Notice)
	setIfGiven(&log.SkipGap, c.SkipGap)
	if !log.Equal(was) {
		records = append(records, &meta.MirroredLogRecord{Topic: t.ID, Index: c.Partition, Log: log})
	}
	return records, nil
}

// lowerPromotedEnd returns the record that moves a partition's end at its promotion down to where an unclean election leaves
// the log. What is written from there on would otherwise count as the source's records. logEnd may be nil.
func lowerPromotedEnd(t *meta.Topic, p model.Partition, logEnd *model.Offset) []meta.Record {
	if logEnd == nil {
		return nil
	}
	log := *t.MirroredOf(p)
	end := max(*logEnd, t.StartOf(p), t.RemoteOf(p).End)
	if end >= log.End {
		return nil
	}
	log.End = end
	log.Epochs = slices.DeleteFunc(slices.Clone(log.Epochs), func(e model.EpochStart) bool { return e.Start >= end })
	return []meta.Record{&meta.MirroredLogRecord{Topic: t.ID, Index: p, Log: log}}
}

// addSourceEpoch appends e, after removing the entries that start at or after e.Start or have a higher epoch. If e's
// epoch is recorded with an earlier start, that entry stays instead.
func addSourceEpoch(epochs []model.EpochStart, e model.EpochStart) []model.EpochStart {
	epochs = slices.DeleteFunc(epochs, func(old model.EpochStart) bool { return old.Start >= e.Start || old.Epoch > e.Epoch })
	if n := len(epochs); n > 0 && epochs[n-1].Epoch == e.Epoch {
		return epochs
	}
	return append(epochs, e)
}

func setIfGiven[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}
