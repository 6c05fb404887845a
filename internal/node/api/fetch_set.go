package api

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
)

// fetchKey identifies a partition in Fetch requests: by topic name or by topic id, depending on the request's version.
type fetchKey struct {
	topic     string        // v0–v12
	id        model.TopicID // v13+
	partition int32
}

// fetchPartition is one partition of a fetchSet.
type fetchPartition struct {
	key fetchKey
	// The next three fields change only under fetchSession.mu, so that clone can read them while a fetch uses the set.
	params   kmsg.FetchRequestTopicPartition // the client's latest entry for the partition: fetch offset and limits
	lastSent sentOffsets
	rank     uint64 // partitions are read in ascending order of rank

	fetchTarget
	// active is set while the partition is in fetchSet.active.
	active bool
	// watched is set if no change of the local replica can be missed: the replica will report its next change to
	// fetchSet.watch, or has reported a change that collectChanges has not processed yet.
	watched bool
	// caughtUp is set if the last read found no records for the client, and no change has been seen since. The fetch
	// then answers from offsets, without reading the replica again. It implies watched.
	caughtUp bool
	// atLogEnd is set once a read has found no records for the client. Later reads then try the log's write buffer first.
	atLogEnd bool
	// offsets are the replica's offsets as of the last read.
	offsets partition.Offsets
}

// sentOffsets is what the client was last sent, so that an incremental response can leave out partitions that have not
// changed.
type sentOffsets struct {
	known         bool
	highWatermark int64
	logStart      int64
}

// fetchSet holds the partitions of a fetch session (KIP-227), or of a single fetch without a session. Each partition is
// either active or idle. A fetch visits only the active partitions, so its cost depends on how many partitions have
// changed, and not on the size of the session.
//
// Invariant: an idle partition is caught up and watched, and the client has been sent its offsets.
//
// For example, a client fetches a partition at offset 50, which is the high watermark. The response has no records, and
// the partition becomes idle. When the high watermark advances to 53, the watch reports the change and the partition
// becomes active. It stays active until the client has fetched at offset 53 and found nothing new.
type fetchSet struct {
	byKey        map[fetchKey]*fetchPartition // all partitions, active or idle
	active       []*fetchPartition            // the partitions that a fetch visits
	nextRank     uint64                       // above the ranks of all partitions
	preallocated []fetchPartition             // unused entries for add, allocated in one block
	// idleByTopic counts the idle partitions of each topic, which the fetch metrics include.
	idleByTopic map[*topicCounts]int
	// conditions are the metadata, connection and request options of the last fetch. If they change, caught-up
	// partitions must be read again.
	conditions fetchConditions

	watch   *partition.Watch                         // collects the changes of local replicas; nil before startWatching
	byLocal map[*partition.Partition]*fetchPartition // finds the entry of a watched replica
	changed []*partition.Partition                   // a buffer that collectChanges reuses
}

func (s *fetchSet) len() int { return len(s.byKey) }

// newFetchSet returns a set with the partitions of a full (not incremental) fetch request. All are active.
func newFetchSet(r *kmsg.FetchRequest) fetchSet {
	var s fetchSet
	// Only a fetch without a session preallocates its entries. In a session, the block would keep the memory of
	// partitions that the client has removed.
	if r.SessionEpoch == finalSessionEpoch {
		named := 0
		for i := range r.Topics {
			named += len(r.Topics[i].Partitions)
		}
		s.byKey = make(map[fetchKey]*fetchPartition, named)
		s.active = make([]*fetchPartition, 0, named)
		s.preallocated = make([]fetchPartition, named)
	} else {
		s.byKey = make(map[fetchKey]*fetchPartition)
	}
	s.update(r)
	return s
}

// update removes a request's forgotten partitions, and adds or updates and activates those that the request names. If a
// partition is named twice, the last entry counts.
func (s *fetchSet) update(r *kmsg.FetchRequest) {
	s.forget(r.ForgottenTopics)
	for i := range r.Topics {
		t := &r.Topics[i]
		for j := range t.Partitions {
			key := fetchKey{topic: t.Topic, id: t.TopicID, partition: t.Partitions[j].Partition}
			p := s.byKey[key]
			if p == nil {
				p = s.add(key)
				s.moveToEnd(p)
			}
			p.params = t.Partitions[j]
			s.activate(p)
		}
	}
}

// add inserts a new, active partition.
func (s *fetchSet) add(key fetchKey) *fetchPartition {
	if len(s.preallocated) == 0 {
		s.preallocated = make([]fetchPartition, 1)
	}
	p := &s.preallocated[0]
	p.key = key
	p.active = true
	s.preallocated = s.preallocated[1:]
	s.byKey[key] = p
	s.active = append(s.active, p)
	return p
}

// forget removes partitions from the set.
func (s *fetchSet) forget(topics []kmsg.FetchRequestForgottenTopic) {
	before := s.len()
	for i := range topics {
		for _, number := range topics[i].Partitions {
			key := fetchKey{topic: topics[i].Topic, id: topics[i].TopicID, partition: number}
			if p := s.byKey[key]; p != nil {
				s.activate(p) // so that it is no longer counted as idle
				s.unwatch(p)
				p.active = false
				delete(s.byKey, key)
			}
		}
	}
	if s.len() < before {
		s.active = slices.DeleteFunc(s.active, func(p *fetchPartition) bool { return !p.active })
	}
}

// clone returns a set with the same partitions, all of them active and unwatched.
func (s *fetchSet) clone() fetchSet {
	c := fetchSet{byKey: make(map[fetchKey]*fetchPartition, s.len()), nextRank: s.nextRank}
	for key, p := range s.byKey {
		copied := c.add(key)
		copied.params = p.params
		copied.lastSent = p.lastSent
		copied.rank = p.rank
	}
	return c
}

// moveToEnd puts a partition last in the read order. A partition that has returned records is moved there, so that one
// busy partition does not starve the others.
func (s *fetchSet) moveToEnd(p *fetchPartition) {
	p.rank = s.nextRank
	s.nextRank++
}

// activate marks a partition to be read again.
func (s *fetchSet) activate(p *fetchPartition) {
	p.caughtUp = false
	if p.active {
		return
	}
	p.active = true
	s.active = append(s.active, p)
	s.idleByTopic[p.counts]--
	if s.idleByTopic[p.counts] == 0 {
		delete(s.idleByTopic, p.counts)
	}
}

func (s *fetchSet) activateAll() {
	for _, p := range s.byKey {
		s.activate(p)
	}
}

// deactivateCaughtUp makes the caught-up partitions idle. It is called once the client has been sent their offsets.
func (s *fetchSet) deactivateCaughtUp() {
	if s.idleByTopic == nil {
		s.idleByTopic = make(map[*topicCounts]int)
	}
	s.active = slices.DeleteFunc(s.active, func(p *fetchPartition) bool {
		if p.caughtUp {
			p.active = false
			s.idleByTopic[p.counts]++
		}
		return p.caughtUp
	})
}

// collectChanges activates the partitions whose replicas have reported a change, and sorts the active ones by rank.
func (s *fetchSet) collectChanges() {
	if s.watch == nil {
		return // a fetch without a session that has not waited yet: all are active, in order
	}
	s.changed = s.watch.Changed(s.changed)
	for _, local := range s.changed {
		if p := s.byLocal[local]; p != nil {
			p.watched = false
			s.activate(p)
		}
	}
	slices.SortFunc(s.active, func(a, b *fetchPartition) int { return cmp.Compare(a.rank, b.rank) })
}

// startWatching enables change notifications. Each partition subscribes at its next read. A fetch without a session
// needs notifications only if it waits for records.
func (s *fetchSet) startWatching() {
	if s.watch == nil {
		s.watch = partition.NewWatch()
		s.byLocal = make(map[*partition.Partition]*fetchPartition, s.len())
	}
}

// maybeWatch subscribes to the next change of a partition's replica, if notifications are enabled. It must be called
// before the replica is read, or a change right after the read could be missed.
func (s *fetchSet) maybeWatch(p *fetchPartition) {
	if s.watch != nil && !p.watched {
		p.watched = true
		s.byLocal[p.local] = p
		p.local.Watch(s.watch)
	}
}

func (s *fetchSet) unwatch(p *fetchPartition) {
	p.watched = false
	if s.byLocal[p.local] == p {
		delete(s.byLocal, p.local)
		p.local.Unwatch(s.watch)
	}
}

// unwatchAll cancels all subscriptions. The set must not be used afterwards.
func (s *fetchSet) unwatchAll() {
	for local := range s.byLocal {
		local.Unwatch(s.watch)
	}
}
