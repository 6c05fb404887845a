package group

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/model"
)

// Offsets that are part of a transaction are pending until it ends. What counts then is their place
// in the log, as it would after compaction: an offset that was committed later stays, and one that
// was deleted since does not come back.

// place is where a group has an offset.
type place struct {
	group string
	model.TopicPartition
}

// txnCommitGroupNotFound is the version of TxnOffsetCommit from which a group that is not there has
// its own error (KIP-1319).
const txnCommitGroupNotFound = 6

// CommitTxnOffsets keeps offsets until the producer's transaction ends. The topics are known to
// exist, with their ids, and the transaction to have begun.
func (s *Groups) CommitTxnOffsets(now time.Time, w *waiter, r *kmsg.TxnOffsetCommitRequest) outcome {
	if code := s.checkTxnCommit(s.groups[r.Group], r); code != nil {
		return answer(w, txnCommitError(r, code))
	}
	out := outcome{Transaction: &coordinator.Producer{ID: model.ProducerID(r.ProducerID), Epoch: model.ProducerEpoch(r.ProducerEpoch)}}
	resp := txnCommitResponse(r, func(t *kmsg.TxnOffsetCommitRequestTopic, p *kmsg.TxnOffsetCommitRequestTopicPartition) *kerr.Error {
		if s.tooMuchMetadata(text(p.Metadata)) {
			return kerr.OffsetMetadataTooLarge
		}
		out.Records = append(out.Records, offsetRecord(r.Group, t.Topic, model.Partition(p.Partition), offset{
			offset: model.Offset(p.Offset), leaderEpoch: model.LeaderEpoch(p.LeaderEpoch), metadata: text(p.Metadata),
			committed: model.TimestampOf(now), expires: never, topicID: t.TopicID,
		}))
		return nil
	})
	return out.Join(answer(w, resp))
}

// checkTxnCommit leaves it to the group's protocol who may commit.
func (s *Groups) checkTxnCommit(g *group, r *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	switch {
	case r.Group == "" || len(r.Group) > stringBytesMax:
		return kerr.InvalidGroupID
	case g != nil:
		return g.checkTxnCommit(r)
	case r.Generation < 0 && len(s.groups) >= groupsMax:
		return kerr.PolicyViolation
	case r.Generation < 0:
		return nil // somebody in no group, who keeps offsets here
	case r.Version >= txnCommitGroupNotFound:
		return kerr.GroupIDNotFound
	}
	return kerr.IllegalGeneration
}

// txnCommitResponse has a code for each partition of a request.
func txnCommitResponse(r *kmsg.TxnOffsetCommitRequest, each func(*kmsg.TxnOffsetCommitRequestTopic, *kmsg.TxnOffsetCommitRequestTopicPartition) *kerr.Error) *kmsg.TxnOffsetCommitResponse {
	resp := r.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	for i := range r.Topics {
		t := &r.Topics[i]
		answered := kmsg.NewTxnOffsetCommitResponseTopic()
		answered.Topic, answered.TopicID = t.Topic, t.TopicID
		for j := range t.Partitions {
			one := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			one.Partition, one.ErrorCode = t.Partitions[j].Partition, numberOf(each(t, &t.Partitions[j]))
			answered.Partitions = append(answered.Partitions, one)
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return resp
}

// txnCommitError is the response of a request that is refused as a whole.
func txnCommitError(r *kmsg.TxnOffsetCommitRequest, code *kerr.Error) *kmsg.TxnOffsetCommitResponse {
	return txnCommitResponse(r, func(*kmsg.TxnOffsetCommitRequestTopic, *kmsg.TxnOffsetCommitRequestTopicPartition) *kerr.Error {
		return code
	})
}

// Hold implements coordinator.Transactional.
func (s *Groups) Hold(producer model.ProducerID, r coordinator.Record) error {
	kind, err := kindOf(r)
	if err != nil {
		return err
	}
	if kind > offsetKey {
		return fmt.Errorf("record of kind %d in a transaction", kind)
	}
	at, o, err := readOffset(r)
	if err != nil {
		return err
	}
	if o == nil {
		return fmt.Errorf("offset of group %q: deleted in a transaction", at.group)
	}
	if s.held[producer] == nil {
		s.held[producer] = make(map[place]offset)
	}
	if _, again := s.held[producer][at]; !again {
		s.keeper(at.group).pending[at.TopicPartition]++
	}
	s.held[producer][at] = *o
	return nil
}

// End implements coordinator.Transactional.
func (s *Groups) End(producer model.ProducerID, commit bool) {
	for at, o := range s.held[producer] {
		g := s.groups[at.group]
		if g.pending[at.TopicPartition]--; g.pending[at.TopicPartition] == 0 {
			delete(g.pending, at.TopicPartition)
		}
		if last, ok := g.offsets[at.Topic][at.Partition]; commit && (!ok || last.at < o.at) {
			g.offsets.set(at.Topic, at.Partition, o)
		}
	}
	delete(s.held, producer)
}

// unhold drops what transactions would put at a place.
func (s *Groups) unhold(g *group, at place) {
	if g.pending[at.TopicPartition] == 0 {
		return
	}
	for producer, held := range s.held {
		if delete(held, at); len(held) == 0 {
			delete(s.held, producer)
		}
	}
	delete(g.pending, at.TopicPartition)
}
