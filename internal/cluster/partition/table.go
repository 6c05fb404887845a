package partition

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/kafka/model"
)

// entry is what this node has under one partition's name.
type entry struct {
	// topic is the one whose replica the applied metadata assigns to this node, or zero.
	topic model.TopicID
	// partition has that replica's log open, or is nil. It is in service unless offline is set.
	partition *Partition
	offline   error
	loss      loss
	// at has the log directories with a directory of that name. All but one belong to other topics. The slice is never changed.
	at []*directory
	// unclaimed is set if such a directory has a log that no topic claims.
	unclaimed bool
}

func (e *entry) serving() *Partition {
	if e.offline != nil {
		return nil
	}
	return e.partition
}

func (e *entry) troubled() bool {
	return e.offline != nil || e.loss.kind != lifecycle.NoLoss || e.unclaimed
}

// table has the entries of a node. Its lock is a leaf, so it may be used under a partition's.
type table struct {
	// lossDue and wentOffline have capacity 1. They signal that a loss has to be reported, and that a log could not be opened.
	lossDue, wentOffline chan struct{}

	mu      sync.RWMutex
	entries map[model.TopicPartition]*entry
	// byID indexes the partitions in service, and inTrouble the entries that are troubled. Only update changes them.
	byID      map[partitionID]*Partition
	inTrouble map[model.TopicPartition]*entry
}

func newTable() table {
	return table{
		lossDue: make(chan struct{}, 1), wentOffline: make(chan struct{}, 1), entries: make(map[model.TopicPartition]*entry),
		byID: make(map[partitionID]*Partition), inTrouble: make(map[model.TopicPartition]*entry),
	}
}

// update changes an entry. change must take no lock.
func (t *table) update(name model.TopicPartition, change func(*entry)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[name]
	if e == nil {
		e = new(entry)
		t.entries[name] = e
	}
	if p := e.serving(); p != nil {
		delete(t.byID, p.id())
	}
	change(e)
	if p := e.serving(); p != nil {
		t.byID[p.id()] = p
	}
	delete(t.inTrouble, name)
	switch {
	case e.topic == model.TopicID{} && len(e.at) == 0:
		delete(t.entries, name)
	case e.troubled():
		t.inTrouble[name] = e
	}
}

// entry returns a copy of an entry, or the zero value.
func (t *table) entry(name model.TopicPartition) entry {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if e := t.entries[name]; e != nil {
		return *e
	}
	return entry{}
}

// names returns the names of all entries.
func (t *table) names() []model.TopicPartition {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Keys(t.entries))
}

// troubled returns copies of the entries that are offline, have a loss or are unclaimed.
func (t *table) troubled() map[model.TopicPartition]entry {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := make(map[model.TopicPartition]entry, len(t.inTrouble))
	for name, e := range t.inTrouble {
		all[name] = *e
	}
	return all
}

func (t *table) get(name model.TopicPartition) *Partition {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if e := t.entries[name]; e != nil {
		return e.serving()
	}
	return nil
}

func (t *table) find(id partitionID) *Partition {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byID[id]
}

// all yields the partitions in service.
func (t *table) all() iter.Seq[*Partition] {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Values(slices.AppendSeq(make([]*Partition, 0, len(t.byID)), maps.Values(t.byID)))
}

// opened returns the partitions whose logs are open, in service or not.
func (t *table) opened() (all []*Partition) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, e := range t.entries {
		if e.partition != nil {
			all = append(all, e.partition)
		}
	}
	return all
}

// takeOffline takes a partition out of service, and reports whether it was in service. Another one may have its name by now.
func (t *table) takeOffline(p *Partition, why error) (was bool) {
	t.update(p.name, func(e *entry) {
		if was = e.serving() == p; was {
			e.offline = why
		}
	})
	return was
}

// noteLoss records a loss of an assigned replica, has it reported, and returns whether it is news.
func (t *table) noteLoss(name model.TopicPartition, found loss) (news bool) {
	t.update(name, func(e *entry) {
		own := e.loss.kind != lifecycle.NoLoss && e.loss.kind != lifecycle.OfLeader
		if news = e.topic == found.topic && (!own || e.loss.kind < found.kind && found.kind != lifecycle.OfLeader); news {
			e.loss, e.loss.due = found, true
			signal(t.lossDue)
		}
	})
	return news
}

// setLossDue says whether the controller has to be told of a loss, if that is still there.
func (t *table) setLossDue(name model.TopicPartition, due bool) {
	t.update(name, func(e *entry) { e.loss.due = due && e.loss.kind != lifecycle.NoLoss })
}

// addLocation records that a log directory has a directory with a partition's name.
func (t *table) addLocation(name model.TopicPartition, d *directory) {
	d.partitions.Add(1)
	t.update(name, func(e *entry) { e.at = append(slices.Clip(e.at), d) })
}

// removeLocation undoes addLocation.
func (t *table) removeLocation(name model.TopicPartition, d *directory) {
	d.partitions.Add(-1)
	t.update(name, func(e *entry) {
		if i := slices.Index(e.at, d); i >= 0 {
			e.at = slices.Delete(slices.Clone(e.at), i, i+1)
		}
	})
}
