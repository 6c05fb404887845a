package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CommitRemoteLogs records what a node has copied to the object store of the partitions that it leads (ADR 34). A change
// is skipped if its leader epoch has ended, or if it was not made from the current remote log. Its objects are then
// garbage, which is all that a stale leader can cause.
type CommitRemoteLogs struct {
	Node    model.NodeID
	Changes []RemoteLogChange
}

// RemoteLogChange is one partition's next remote log. Its LocalStart is ignored. Without a manifest it drops the remote
// log. If that would delete records which are only there, the topic's settings have to call for it.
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
	if err := checkRemoteLogs(image); err != nil {
		return nil, nil, err
	}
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

func (c *RemoteLogChange) records(image *meta.Image, t *meta.Topic) []meta.Record {
	current, next := t.RemoteOf(c.Partition), c.Log
	next.LocalStart = current.LocalStart
	switch {
	case next.Generation != current.Generation+1:
		return nil
	case !next.Exists() && t.HasRemoteOnly(c.Partition) && !discards(topicLayers(image, t)):
		return nil // tiering is on again, and what was evicted since then must stay
	case !next.Exists():
		return dropRemoteLog(t, c.Partition)
	case !meta.RemoteLogFits(&next, t.StartOf(c.Partition)):
		return nil
	}
	return []meta.Record{&meta.RemoteLogRecord{Topic: t.ID, Index: c.Partition, Log: next}}
}

// dropRemoteLog returns the records that end a partition's remote log. The log then starts where every replica has it.
func dropRemoteLog(t *meta.Topic, p model.Partition) (records []meta.Record) {
	current := t.RemoteOf(p)
	if t.HasRemoteOnly(p) {
		records = append(records, &meta.LogStartRecord{Topic: t.ID, Index: p, Start: current.LocalStart})
	}
	return append(records, &meta.RemoteLogRecord{Topic: t.ID, Index: p, Log: model.RemoteLog{Generation: current.Generation + 1}})
}

// remoteLogAfterUncleanElection returns the records that keep the store and the new leader's log from disagreeing, since
// that log may lack records that were copied. The store wins: all that it has is read from there, and the leader continues
// after it. Only a compacted log, which has to be whole on disk, is copied anew instead.
func remoteLogAfterUncleanElection(image *meta.Image, t *meta.Topic, p model.Partition) []meta.Record {
	next := *t.RemoteOf(p)
	switch {
	case !next.Exists():
		return nil
	case (next.Compacted || compacts(topicLayers(image, t))) && !t.HasRemoteOnly(p):
		return dropRemoteLog(t, p)
	}
	next.Generation, next.LocalStart = next.Generation+1, next.End
	return []meta.Record{&meta.RemoteLogRecord{Topic: t.ID, Index: p, Log: next}}
}

// AdvanceLocalStarts lets the replicas of partitions remove records that are in the object store. Any node may ask, for
// local retention or because its disk is full: a local start never passes the end of the remote log.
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

// UpdateBucket replaces the image's Bucket, unless that has changed since Next was made from it.
type UpdateBucket struct{ Next meta.Bucket }

// Name implements Command.
func (UpdateBucket) Name() string { return "UpdateBucket" }

// Decide implements Command.
func (c UpdateBucket) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	if err := checkRemoteLogs(image); err != nil {
		return nil, nil, err
	}
	if was := &image.Bucket; c.Next.Generation != was.Generation+1 || was.ID != "" && c.Next.ID != was.ID {
		return nil, RemoteLogsChanged{}, nil
	}
	return []meta.Record{&meta.BucketRecord{Bucket: c.Next}}, RemoteLogsChanged{}, nil
}

func checkRemoteLogs(image *meta.Image) *wire.Error {
	if image.Version.HasRemoteLogs() {
		return nil
	}
	return wire.Errorf(kerr.UnsupportedVersion, "tiered storage: %s", &meta.VersionNeededError{Needed: meta.Version4, InForce: image.Version})
}

// checkTieringChange rejects new settings of a topic that would lose records which are in the object store.
func checkTieringChange(image *meta.Image, t *meta.Topic, settingsAfter map[string]string) *wire.Error {
	before := topicLayers(image, t)
	after := before
	after.Topic = settingsAfter
	if isOn(before, "remote.storage.enable") && !isOn(after, "remote.storage.enable") && !isOn(after, "remote.log.delete.on.disable") {
		return wire.Errorf(kerr.InvalidConfig, "It is invalid to disable remote storage without deleting remote data. To keep the data "+
			"and stop copying, set remote.log.copy.disable=true. To delete it, set remote.storage.enable=false,remote.log.delete.on.disable=true.")
	}
	if compacts(before) || !compacts(after) {
		return nil
	}
	for p := range model.Partition(len(t.Partitions)) {
		if t.HasRemoteOnly(p) {
			return wire.Errorf(kerr.InvalidConfig, "The topic cannot be compacted, since the records of partition %d below offset %d "+
				"are only in the object store. Delete those records first, or copy the topic into a compacted one.", p, t.RemoteOf(p).LocalStart)
		}
	}
	return nil
}

// topicLayers returns the sources of a topic's settings that hold on every node.
func topicLayers(image *meta.Image, t *meta.Topic) settings.Layers {
	return image.TopicLayers(t, model.NoNode, nil)
}

func isOn(layers settings.Layers, name string) bool {
	e, _ := layers.TopicSetting(name)
	return e.Value == "true"
}

func discards(layers settings.Layers) bool {
	return !isOn(layers, "remote.storage.enable") && isOn(layers, "remote.log.delete.on.disable")
}

func compacts(layers settings.Layers) bool {
	e, _ := layers.TopicSetting("cleanup.policy")
	return slices.Contains(settings.SplitList(e.Value), "compact")
}
