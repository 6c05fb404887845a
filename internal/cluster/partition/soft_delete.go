package partition

import (
	"maps"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// softDeletedLog is the log of a soft-deleted topic's partition (ADR 28), and its log directory.
type softDeletedLog struct {
	storage.SoftDeletedLog
	at *directory
}

// softDeletedLogs lists the soft-deleted logs of a node. The zero value has none.
type softDeletedLogs struct {
	mu      sync.Mutex // a leaf
	byTopic map[model.TopicID]map[model.Partition]softDeletedLog
}

func (l *softDeletedLogs) add(k softDeletedLog) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byTopic == nil {
		l.byTopic = make(map[model.TopicID]map[model.Partition]softDeletedLog)
	}
	if l.byTopic[k.Topic] == nil {
		l.byTopic[k.Topic] = make(map[model.Partition]softDeletedLog)
	}
	l.byTopic[k.Topic][k.Partition] = k
	k.at.softDeletedBytes.Add(k.Bytes)
}

func (l *softDeletedLogs) remove(k softDeletedLog) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.byTopic[k.Topic], k.Partition)
	if len(l.byTopic[k.Topic]) == 0 {
		delete(l.byTopic, k.Topic)
	}
	k.at.softDeletedBytes.Add(-k.Bytes)
}

// of returns a partition's log, or the zero value.
func (l *softDeletedLogs) of(id partitionID) softDeletedLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byTopic[id.topic][id.partition]
}

// except returns the logs of the topics that are not skipped.
func (l *softDeletedLogs) except(skip func(model.TopicID) bool) (all []softDeletedLog) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, logs := range l.byTopic {
		if !skip(id) {
			all = slices.AppendSeq(all, maps.Values(logs))
		}
	}
	return all
}

// SoftDeletedBytes returns the size of the soft-deleted logs in the log directory with that Name.
func (l *LogDirs) SoftDeletedBytes(dir string) int64 {
	if d := l.named(dir); d != nil {
		return d.softDeletedBytes.Load()
	}
	return 0
}

// OldestSoftDeletedOnFullDisk returns the oldest soft-deleted topic that has logs on a disk that is low on space, or nil. It first
// removes the files that wait for file.delete.delay.ms, which may free enough.
func (l *LogDirs) OldestSoftDeletedOnFullDisk(image *meta.Image) *meta.SoftDeletedTopic {
	short := l.lowOnSpace()
	if len(short) == 0 {
		return nil
	}
	for _, d := range short { // all of them before checking again: directories may share a volume
		d.Disk.RemoveDeleted()
	}
	short = l.lowOnSpace()
	for _, topic := range image.SoftDeleted.Sorted() {
		for _, number := range partitionNumbers(&topic.Topic) {
			if slices.Contains(short, l.softDeleted.of(partitionID{topic.ID, number}).at) {
				return topic
			}
		}
	}
	return nil
}

// missingSoftDeleted returns the soft-deleted partitions whose only replica should be on this node, and is gone.
func (l *LogDirs) missingSoftDeleted() (missing []controller.LostReplica) {
	for _, t := range l.image.Load().SoftDeleted.Sorted() {
		for _, number := range partitionNumbers(&t.Topic) {
			p, name := &t.Partitions[number], model.TopicPartition{Topic: t.Name, Partition: number}
			if p.ReplicaCount() == 1 && p.Trusts(l.node) && !l.hasSoftDeleted(name, t.ID) {
				missing = append(missing, controller.LostReplica{Topic: t.ID, Partition: number})
			}
		}
	}
	return missing
}

// hasSoftDeleted reports whether a soft-deleted partition has its log here. Apply may be renaming it, and then lists it as
// soft-deleted before it gives up the name.
func (l *LogDirs) hasSoftDeleted(name model.TopicPartition, topic model.TopicID) bool {
	for _, d := range l.table.entry(name).at {
		if id, err := storage.ReadTopicID(l.options.FS, d.dir(name)); err != nil || id == topic {
			return true
		}
	}
	k := l.softDeleted.of(partitionID{topic, name.Partition})
	return k.at != nil && k.at.Disk.Intact(k.SoftDeletedLog)
}
