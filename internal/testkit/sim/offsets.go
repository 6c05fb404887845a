package sim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// verification is a pending request to the transaction coordinator about a producer.
type verification struct {
	producer model.ProducerID
	ended    bool // the producer's marker has arrived meanwhile, so the response is stale
}

// decideInTransaction is decide for an event whose records belong to a producer's transaction. It verifies the
// transaction first, as coordinator.Runtime's DoInTransaction does.
func (s *shard[M]) decideInTransaction(add transaction.Add, connection int64, e decision[M], answer func(any)) {
	if s == nil {
		answer(kerr.NotCoordinator)
		return
	}
	tries := 0
	var try func()
	try = func() {
		tries++
		if tries > verificationAttemptsMax {
			answer(kerr.CoordinatorNotAvailable)
			return
		}
		a := &verification{producer: add.Producer.ID}
		s.verifications[a] = struct{}{}
		s.p.verifyTransaction(add, func(txn producers.TxnID, err error) {
			delete(s.verifications, a)
			if err == nil && add.VerifyOnly {
				err = s.p.offsetConnections.Use(add.Producer, connection)
			}
			switch {
			case err != nil:
				answer(err)
			case a.ended:
				try()
			default:
				s.verified[add.Producer.ID] = txn
				s.decide(e, answer)
			}
		})
	}
	try()
}

// endTransaction writes a marker into the shard's log, in order with its own records.
func (s *shard[M]) endTransaction(m transaction.Markers, to markerTarget, done func(written bool)) {
	switch {
	case s.unavailable() != nil:
		done(false)
		return
	case m.Txn.Before(s.verified[m.Producer.ID]):
		s.p.await(s.h, s.written, done) // stale: a later transaction is open
		return
	}
	end, written := s.p.appendMarker(m, to, done)
	if !written {
		return
	}
	s.written = end
	s.transactional().End(m.Producer.ID, m.Commit)
	delete(s.verified, m.Producer.ID)
	for a := range s.verifications {
		a.ended = a.ended || a.producer == m.Producer.ID
	}
	s.arm()
}

// inputTopic is the topic for which transactional producers commit offsets. The offset is the transaction's number.
const inputTopic = "input"

// commitOffset serves TxnOffsetCommit.
func (p *process) commitOffset(add transaction.Add, connection int64, number int, answer func(any)) {
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.Version, r.Group, r.ProducerID, r.ProducerEpoch = 3, add.ID, int64(add.Producer.ID), int16(add.Producer.Epoch)
	t := kmsg.NewTxnOffsetCommitRequestTopic()
	t.Topic, t.Partitions = inputTopic, []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: int64(number)}}
	r.Topics = append(r.Topics, t)
	p.groups.decideInTransaction(add, connection, func(m *group.Groups, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
		return m.CommitTxnOffsets(now, w, r)
	}, func(got any) {
		if resp, ok := got.(*kmsg.TxnOffsetCommitResponse); ok {
			got = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		answer(got)
	})
}

// fetchOffset serves OffsetFetch with require_stable.
func (p *process) fetchOffset(id string, answer func(any)) {
	r := kmsg.NewOffsetFetchRequestGroup()
	r.Group = id
	t := kmsg.NewOffsetFetchRequestGroupTopic()
	t.Topic, t.Partitions = inputTopic, []int32{0}
	r.Topics = append(r.Topics, t)
	p.groups.decide(func(m *group.Groups, _ time.Time, w *coordinator.Waiter) coordinator.Outcome {
		return m.FetchOffsets(w, r, true)
	}, func(got any) {
		if resp, ok := got.(kmsg.OffsetFetchResponseGroup); ok {
			one := resp.Topics[0].Partitions[0]
			got = one.Offset
			if one.ErrorCode != 0 {
				got = kerr.ErrorForCode(one.ErrorCode)
			}
		}
		answer(got)
	})
}
