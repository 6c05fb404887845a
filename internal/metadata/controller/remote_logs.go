package controller

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CommitRemoteLogs commits new remote logs for partitions that Node leads (ADR 34). A change is skipped without an
// error if its leader epoch has ended, or if it is not based on the current generation. So a stale leader can only
// leave unreferenced objects in the store.
type CommitRemoteLogs struct {
	Node    model.NodeID
	Changes []RemoteLogChange
}

// RemoteLogChange is one partition's next remote log. Log.LocalStart is ignored. A Log without a manifest drops the
// remote log. If some records exist only in the store, a drop requires remote.storage.enable=false and
// remote.log.delete.on.disable=true.
type RemoteLogChange struct {
	Topic       model.TopicID
	Partition   model.Partition
	LeaderEpoch model.LeaderEpoch
	Log         model.RemoteLog
}

// RemoteLogsChanged is the result of the commands of tiered storage. The image shows which changes were made.
type RemoteLogsChanged struct{}

// Name implements Command.
func (CommitRemoteLogs) Name() string { return "CommitRemoteLogs" }

// Decide implements Command.
func (c CommitRemoteLogs) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	var records []meta.Record
	decided := make(map[partitionKey]bool, len(c.Changes))
	for i := range c.Changes {
		change := &c.Changes[i]
		key := partitionKey{change.Topic, change.Partition}
		p := findPartition(image, key)
		if p == nil || decided[key] || p.Leader != c.Node || p.LeaderEpoch != change.LeaderEpoch {
			continue
		}
		decided[key] = true
		records = append(records, change.records(image, image.Topics.ByID(change.Topic))...)
	}
	return records, RemoteLogsChanged{}, nil
}

// records returns the metadata records that apply the change, or nil if the change is stale or would lose records.
func (c *RemoteLogChange) records(image *meta.Image, t *meta.Topic) []meta.Record {
	current := t.RemoteOf(c.Partition)
	next := c.Log
	next.LocalStart = current.LocalStart
	switch {
	case next.Generation != current.Generation+1:
		return nil
	case !next.Exists() && t.HasRemoteOnly(c.Partition) && !discards(topicLayers(image, t)):
		return nil // tiering was enabled again, so the records that are only in the store must be kept
	case !next.Exists():
		return dropRemoteLog(t, c.Partition)
	case !meta.RemoteLogFits(&next, t.StartOf(c.Partition)):
		return nil
	}
	return []meta.Record{&meta.RemoteLogRecord{Topic: t.ID, Index: c.Partition, Log: next}}
}

// dropRemoteLog returns the metadata records that remove a partition's remote log. If some records exist only in the
// store, the log start offset moves up to the local start.
func dropRemoteLog(t *meta.Topic, p model.Partition) (records []meta.Record) {
	current := t.RemoteOf(p)
	if t.HasRemoteOnly(p) {
		records = append(records, &meta.LogStartRecord{Topic: t.ID, Index: p, Start: current.LocalStart})
	}
	return append(records, &meta.RemoteLogRecord{
		Topic: t.ID, Index: p, Log: model.RemoteLog{Generation: current.Generation + 1},
	})
}

// AdvanceLocalStarts raises the local starts of partitions, which lets their replicas delete copied records from disk.
// Any node may submit it, for local retention or because a disk is full. That is safe because a local start is capped
// at the end of the remote log.
type AdvanceLocalStarts struct{ Changes []LocalStartChange }

// LocalStartChange is one partition's new local start.
type LocalStartChange struct {
	Topic      model.TopicID
	Partition  model.Partition
	LocalStart model.Offset
}

// Name implements Command.
func (AdvanceLocalStarts) Name() string { return "AdvanceLocalStarts" }

// Decide implements Command.
func (c AdvanceLocalStarts) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	var records []meta.Record
	decided := make(map[partitionKey]model.Offset, len(c.Changes))
	for _, change := range c.Changes {
		key := partitionKey{change.Topic, change.Partition}
		if findPartition(image, key) == nil {
			continue
		}
		t := image.Topics.ByID(change.Topic)
		remote := t.RemoteOf(change.Partition)
		start := min(change.LocalStart, remote.End)
		if remote.Compacted || compacts(topicLayers(image, t)) || start <= max(remote.LocalStart, decided[key]) {
			continue
		}
		decided[key] = start
		records = append(records, &meta.LocalStartRecord{Topic: change.Topic, Index: change.Partition, LocalStart: start})
	}
	return records, RemoteLogsChanged{}, nil
}

// UpdateBucket is a compare-and-swap of the image's Bucket. It has no effect, and returns no error, unless Next has the
// next generation and keeps the ID once that is set.
type UpdateBucket struct{ Next meta.Bucket }

// Name implements Command.
func (UpdateBucket) Name() string { return "UpdateBucket" }

// Decide implements Command.
func (c UpdateBucket) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	current := &image.Bucket
	changesID := current.ID != "" && c.Next.ID != current.ID
	if c.Next.Generation != current.Generation+1 || changesID {
		return nil, RemoteLogsChanged{}, nil
	}
	return []meta.Record{&meta.BucketRecord{Bucket: c.Next}}, RemoteLogsChanged{}, nil
}
