package sim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// admission is the time in which the transactions' coordinator is asked for a producer.
type admission struct {
	producer model.ProducerID
	ended    bool // the producer's marker has come: the answer is of the past
}

// decideIn is decide for an event whose records are part of a producer's transaction, once that is
// admitted: coordinator.Runtime's DoInTransaction.
func (s *shard[M]) decideIn(add transaction.Add, connection int64, e decision[M], answer func(any)) {
	if s == nil {
		answer(kerr.NotCoordinator)
		return
	}
	tries := 0
	var try func()
	try = func() {
		if tries++; tries > admissionsMax {
			answer(kerr.CoordinatorNotAvailable)
			return
		}
		a := &admission{producer: add.Producer.ID}
		s.admissions[a] = struct{}{}
		s.p.admit(add, func(txn storage.TxnID, err error) {
			delete(s.admissions, a)
			if err == nil && add.VerifyOnly {
				err = s.p.offsetConnections.Use(add.Producer, connection)
			}
			switch {
			case err != nil:
				answer(err)
			case a.ended:
				try()
			default:
				s.admitted[add.Producer.ID] = txn
				s.decide(e, answer)
			}
		})
	}
	try()
}

// endTransaction writes a marker into the shard's log, in order with its own records.
func (s *shard[M]) endTransaction(m transaction.Markers, to ledPartition, done func(written bool)) {
	switch {
	case s.refusal() != nil:
		done(false)
		return
	case m.Txn.Before(s.admitted[m.Producer.ID]):
		s.p.await(s.h, s.written, done) // late: another transaction is open
		return
	}
	end, written := s.p.appendMarker(m, to, done)
	if !written {
		return
	}
	s.written = end
	s.transactional().End(m.Producer.ID, m.Commit)
	delete(s.admitted, m.Producer.ID)
	for a := range s.admissions {
		a.ended = a.ended || a.producer == m.Producer.ID
	}
	s.arm()
}

// inputTopic is what transactional clients say that they read. Their position in it is the number of
// a transaction.
const inputTopic = "input"

// commitOffset takes the position of a client as part of its transaction.
func (p *process) commitOffset(add transaction.Add, connection int64, number int, answer func(any)) {
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.Version, r.Group, r.ProducerID, r.ProducerEpoch = 3, add.ID, int64(add.Producer.ID), int16(add.Producer.Epoch)
	t := kmsg.NewTxnOffsetCommitRequestTopic()
	t.Topic, t.Partitions = inputTopic, []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: int64(number)}}
	r.Topics = append(r.Topics, t)
	p.groups.decideIn(add, connection, func(m *group.Groups, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
		return m.CommitTxnOffsets(now, w, r)
	}, func(got any) {
		if resp, ok := got.(*kmsg.TxnOffsetCommitResponse); ok {
			got = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		answer(got)
	})
}

// fetchOffset looks a client's position up, where no transaction is about to change it.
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
			if got = one.Offset; one.ErrorCode != 0 {
				got = kerr.ErrorForCode(one.ErrorCode)
			}
		}
		answer(got)
	})
}
