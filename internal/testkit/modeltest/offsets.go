package modeltest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// group is the model of a group and its committed offsets.
type group struct {
	name     string
	protocol protocol // nil: it has no members
	member   member
	moved    bool                           // it commits to the mirror in all topics
	movedIn  []*topic                       // or in these
	commits  map[*partition][]*offsetCommit // in the order in which they were sent
}

// offsetCommit is an offset commit that was sent. Each has a unique offset.
type offsetCommit struct {
	group        *group
	partition    *partition
	offset       int64 // unknown: the offset was deleted
	after        int64 // the partition's committed end when it was sent
	acknowledged bool
	lowered      bool         // a mirror may have lowered it to the end of a log that has lost records
	withCopy     bool         // not a commit, but the deletion of a moved group's offset along with the mirror's copy of the topic
	restoredAs   *int64       // the end of a partition that a point did not cover, to which its restore may have lowered the offset
	txn          *transaction // nil: none
}

func (c *offsetCommit) String() string {
	if c.txn != nil {
		return fmt.Sprintf("%d (acknowledged: %t, %s)", c.offset, c.acknowledged, c.txn.outcome)
	}
	return fmt.Sprintf("%d (acknowledged: %t)", c.offset, c.acknowledged)
}

func newGroups() []*group {
	return []*group{
		newGroup("simple", nil), newGroup("classic", classicHeartbeat),
		newGroup("consumer", consumerHeartbeat), newGroup("streams", streamsHeartbeat),
	}
}

func newGroup(name string, p protocol) *group {
	return &group{name: name, protocol: p, member: member{id: "bWVtYmVyLW9mLWEtZ3JvdQ"}, commits: map[*partition][]*offsetCommit{}}
}

// hasMoved reports whether the mirror owns the group's offsets in a topic.
func (g *group) hasMoved(t *topic) bool { return g.moved || slices.Contains(g.movedIn, t) }

func (w *world) group(a arguments) *group { return w.groups[a["group"]%len(w.groups)] }

func (w *world) newCommit(g *group, p *partition, t *transaction) *offsetCommit {
	c := &offsetCommit{group: g, partition: p, offset: int64(w.nextNumber()), after: p.end, txn: t}
	g.commits[p], w.commits[c.offset] = append(g.commits[p], c), c
	return c
}

// topicDeleted records that the group may lose its offsets of a topic. withCopy says that only the mirror's copy was deleted.
func (g *group) topicDeleted(t *topic, withCopy bool) {
	for _, p := range t.partitions {
		if len(g.commits[p]) > 0 {
			g.commits[p] = append(g.commits[p], &offsetCommit{offset: unknown, withCopy: withCopy})
		}
	}
}

func (w *world) commitOffset(a arguments) bool {
	g, p := w.group(a), w.partition(a)
	if p == nil {
		return false
	}
	c := w.newCommit(g, p, nil)
	if g.hasMoved(p.topic) {
		return w.commitMoved(c)
	}
	c.acknowledged = w.try(func() error {
		if err := w.heartbeat(g); err != nil {
			return err
		}
		return w.sendCommit(g, g.member, p, c.offset)
	})
	return c.acknowledged
}

func (w *world) sendCommit(g *group, m member, p *partition, offset int64) error {
	if g.protocol == nil {
		m = member{epoch: -1}
	}
	position, metadata := w.encodeCommit(offset)
	resp, err := ask[*kmsg.OffsetCommitResponse](w, w.coordinator(groupKey, g.name), 10, &kmsg.OffsetCommitRequest{
		Group: g.name, MemberID: m.id, Generation: m.epoch, Topics: []kmsg.OffsetCommitRequestTopic{{
			TopicID:    p.topic.id,
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p.number, Offset: position, LeaderEpoch: -1, Metadata: metadata}},
		}},
	})
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	w.tracef("    group %s commits %d for %s: %v", g.name, offset, p, err)
	return err
}

func (w *world) commitInTransaction(a arguments) bool {
	producer, g, p := w.transactional(a), w.group(a), w.partition(a)
	if p == nil || g.hasMoved(p.topic) {
		return false
	}
	t := w.openTransaction(producer, p.topic)
	if t == nil || !producer.kip890 && !w.inTransaction(producer, "adding offsets", func() error { return w.addOffsets(producer, g) }) {
		return false
	}
	c := w.newCommit(g, p, t)
	position, metadata := w.encodeCommit(c.offset)
	c.acknowledged = w.inTransaction(producer, fmt.Sprintf("offset %d of %s for %s", c.offset, g.name, p), func() error {
		n := w.coordinator(groupKey, g.name)
		resp, err := ask[*kmsg.TxnOffsetCommitResponse](w, n, producer.version(4, 5), &kmsg.TxnOffsetCommitRequest{
			TransactionalID: producer.transactionalID, ProducerID: producer.id, ProducerEpoch: producer.epoch,
			Group: g.name, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{
				Topic: p.topic.name,
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{
					Partition: p.number, Offset: position, LeaderEpoch: -1, Metadata: metadata,
				}},
			}},
		})
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	if !c.acknowledged {
		producer.abandon() // a client does not commit without its offsets
	}
	return c.acknowledged
}

func (w *world) addOffsets(p *producer, g *group) error {
	_, err := ask[*kmsg.AddOffsetsToTxnResponse](w, w.coordinator(transactionKey, p.transactionalID), 3,
		&kmsg.AddOffsetsToTxnRequest{TransactionalID: p.transactionalID, ProducerID: p.id, ProducerEpoch: p.epoch, Group: g.name})
	return err
}

// fetchOffset fetches a group's offset. With stable, a pending transactional commit is an error.
func (w *world) fetchOffset(g *group, p *partition, stable bool) (int64, error) {
	position, metadata, err := w.fetchPosition(g, p, stable)
	return w.decodeCommit(position, metadata), err
}

// fetchPosition is fetchOffset without decodeCommit.
func (w *world) fetchPosition(g *group, p *partition, stable bool) (position int64, metadata *string, _ error) {
	resp, err := ask[*kmsg.OffsetFetchResponse](w, w.coordinator(groupKey, g.name), 7, &kmsg.OffsetFetchRequest{
		Group: g.name, RequireStable: stable, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: p.topic.name, Partitions: []int32{p.number}}},
	})
	if err != nil {
		return 0, nil, err
	}
	answer := resp.Topics[0].Partitions[0]
	return answer.Offset, answer.Metadata, kerr.ErrorForCode(answer.ErrorCode)
}

// checkOffsets compares the committed offsets of the cluster's groups with the model.
func (w *world) checkOffsets() {
	for _, g := range w.groups {
		w.checkGroup(g, false)
	}
}

// checkGroup checks a group's offsets in the topics in which it has moved, or in the others.
func (w *world) checkGroup(g *group, moved bool) {
	for _, p := range w.partitions() {
		if len(g.commits[p]) == 0 || g.hasMoved(p.topic) != moved {
			continue
		}
		pending := slices.ContainsFunc(g.commits[p], func(c *offsetCommit) bool { return c.txn != nil && c.txn.outcome == open })
		var offset int64
		w.must("fetch the offsets of "+g.name, func() (err error) {
			offset, err = w.fetchOffset(g, p, !pending)
			if errors.Is(err, kerr.UnstableOffsetCommit) {
				w.fail(kindOffsets, "group %s waits for a transaction in %s, and none is open: %v", g.name, p, g.commits[p])
			}
			return err
		})
		w.learnOffset(g, p, offset)
	}
}

// learnOffset checks an offset that a coordinator has returned. It must be the last commit known to have succeeded, or
// a later one that may have. From then on that commit is known to have succeeded.
func (w *world) learnOffset(g *group, p *partition, offset int64) {
	all, kind := g.commits[p], kindOffsets
	for i, c := range slices.Backward(append([]*offsetCommit{{offset: unknown, acknowledged: true}}, all...)) {
		state := committed
		if c.txn != nil {
			state = c.txn.outcome
		}
		// A group whose offsets were deleted in the mirror has no longer moved, and may get the source's again, even those of a member
		// that was left behind.
		if sent := w.commits[offset]; c.withCopy && sent != nil && sent.group == g && sent.partition == p &&
			(sent.txn == nil || sent.txn.outcome == committed) {
			c.offset = offset
		}
		if (c.offset == offset || c.restoredAs != nil && *c.restoredAs == offset) && (state == committed || state == undecided) {
			c.offset, c.acknowledged = offset, true
			if c.txn != nil {
				c.txn.outcome = committed
			}
			later := slices.DeleteFunc(slices.Clone(all[i:]), func(c *offsetCommit) bool { return c.txn == nil })
			g.commits[p] = slices.Concat(all[:i], later)
			return
		}
		if c.acknowledged && state == committed {
			kind = c.txn.kindOr(kind)
			break
		}
	}
	w.report(kind, "group %s has offset %d for %s after the commits %v", g.name, offset, p, all)
}
