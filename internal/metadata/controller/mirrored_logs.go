package controller

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// A client ignores metadata with a lower leader epoch than it has seen. So a mirrored partition's epoch stays at least
// EpochLead above its source's, which covers the elections that a lost source has had unseen. It rises by epochJump at a
// time, so that this is rare.
const (
	EpochLead = 100
	epochJump = 1000
	// sourceEpochMax leaves room for our own elections above a source's epoch.
	sourceEpochMax = math.MaxInt32 - 1<<24
	// sourceEpochsMax is how many of its source's epochs a partition remembers.
	sourceEpochsMax = 256
)

// stayAhead raises a log's Floor if our leader epoch is not far enough above the source's.
func stayAhead(log *model.MirroredLog, ours, source model.LeaderEpoch) {
	source = min(max(source, 0), sourceEpochMax)
	if ours < source+EpochLead {
		log.Floor = source + epochJump
	}
}

// AlterMirroredLogs changes partitions of read-only topics, each independently. The result is a TopicsMirrored.
type AlterMirroredLogs struct {
	// Node is the partitions' leader, in each change's LeaderEpoch. NoNode skips that check.
	Node    model.NodeID
	Changes []MirroredLogChange
}

// MirroredLogChange changes one partition. Fields that are nil or zero change nothing.
type MirroredLogChange struct {
	Topic       model.TopicID
	Partition   model.Partition
	LeaderEpoch model.LeaderEpoch
	// Cut voids the records from an offset on, and begins a new leader epoch.
	Cut *model.Offset
	// Start raises the log start offset. A log that ends below it starts over there. That uses up SkipGap.
	Start model.Offset
	// Epochs are added to the source's epochs, after the cut. Each replaces those that do not precede it.
	Epochs []model.EpochStart
	// SourceEpoch is the source's present leader epoch; ours stays ahead of it, and of Epochs.
	SourceEpoch  model.LeaderEpoch
	Halt, Notice *string
	SkipGap      *bool
}

// Name implements Command.
func (AlterMirroredLogs) Name() string { return "AlterMirroredLogs" }

// Decide implements Command.
func (c AlterMirroredLogs) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	result := TopicsMirrored{Errors: make([]*wire.Error, len(c.Changes))}
	decided := make(map[partitionKey]bool, len(c.Changes))
	var records []meta.Record
	for i := range c.Changes {
		change := &c.Changes[i]
		key := partitionKey{change.Topic, change.Partition}
		t, p := image.Topics.ByID(change.Topic), findPartition(image, key)
		switch {
		case p == nil || !t.ReadOnly() || decided[key]:
			result.Errors[i] = wire.Errorf(kerr.UnknownTopicOrPartition, "the partition is not mirrored, or is named twice")
		case c.Node != model.NoNode && (p.Leader != c.Node || p.LeaderEpoch != change.LeaderEpoch):
			result.Errors[i] = wire.Errorf(kerr.NotLeaderForPartition, "%s-%d has another leader or epoch", t.Name, change.Partition)
		default:
			var of []meta.Record
			of, result.Errors[i] = change.records(t, p)
			records, decided[key] = append(records, of...), true
		}
	}
	return records, result, nil
}

func (c *MirroredLogChange) records(t *meta.Topic, p *meta.Partition) (records []meta.Record, _ *wire.Error) {
	was, start := t.MirroredOf(c.Partition), t.StartOf(c.Partition)
	log := *was
	log.Epochs = slices.Clone(was.Epochs)
	if c.Cut != nil {
		floor := start
		if remote := t.RemoteOf(c.Partition); remote.Exists() {
			floor = max(floor, remote.End)
		}
		if *c.Cut < floor {
			return nil, wire.Errorf(kerr.OffsetOutOfRange, "%s-%d cannot be cut at %d: its records below %d are deleted, or in the object store",
				t.Name, c.Partition, *c.Cut, floor)
		}
		log.Cut = model.LogCut{Offset: *c.Cut, Epoch: p.LeaderEpoch + 1}
		log.Epochs = slices.DeleteFunc(log.Epochs, func(e model.EpochStart) bool { return e.Start >= *c.Cut })
	}
	if c.Start > start {
		start, log.SkipGap = c.Start, false
		records = append(records, &meta.LogStartRecord{Topic: t.ID, Index: c.Partition, Start: start})
	}
	source := c.SourceEpoch
	for _, e := range c.Epochs {
		log.Epochs, source = addSourceEpoch(log.Epochs, e), max(source, e.Epoch)
	}
	for len(log.Epochs) > sourceEpochsMax || len(log.Epochs) > 1 && log.Epochs[1].Start <= start {
		log.Epochs = log.Epochs[1:]
	}
	stayAhead(&log, p.LeaderEpoch, source)
	setIfGiven(&log.Halt, c.Halt)
	setIfGiven(&log.Notice, c.Notice)
	setIfGiven(&log.SkipGap, c.SkipGap)
	if !log.Equal(was) {
		records = append(records, &meta.MirroredLogRecord{Topic: t.ID, Index: c.Partition, Log: log})
	}
	return records, nil
}

// addSourceEpoch appends an epoch after removing those that contradict it. An epoch that is known keeps its earlier start.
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
