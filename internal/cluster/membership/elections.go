package membership

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Partitions finds the partitions that this node holds.
type Partitions interface {
	// Find returns nil if this node has no replica of the partition.
	Find(topic model.TopicID, number model.Partition) *partition.Partition
}

// electionAnswers batches the replicas' answers to the controller's election questions. All answers that are ready
// at one moment are sent as one message. An answer is held back while this node backs the partition's former leader.
type electionAnswers struct {
	wake chan struct{} // capacity 1
	mu   struct {
		sync.Mutex
		asker model.NodeID // the controller that has asked last
		items []controller.AnswerItem
	}
	promised struct {
		sync.Mutex
		replica.Promises
	}
	probing atomic.Bool // probeFenced is in progress
}

// answerLoop sends the answers until ctx ends.
func (m *Member) answerLoop(ctx context.Context) {
	a := &m.answers
	var held []controller.AnswerItem
	var due <-chan time.Time
	var probes sync.WaitGroup
	defer probes.Wait()
	for {
		select {
		case <-a.wake:
		case <-due:
		case <-ctx.Done():
			return
		}
		a.mu.Lock()
		asker, items, fresh := a.mu.asker, slices.Concat(held, a.mu.items), len(a.mu.items) > 0
		a.mu.items = nil
		a.mu.Unlock()
		image := m.o.Quorum.Applied()
		if items, held, due = a.holdBack(items, image); len(items) > 0 {
			m.sendAnswers(asker, items)
		}
		if fresh && len(held) > 0 && a.probing.CompareAndSwap(false, true) {
			probes.Go(func() { m.probeFenced(ctx, image) })
		}
	}
}

// probeFenced ends the promises to the fenced brokers whose processes are gone, so that no election waits for a dead leader.
func (m *Member) probeFenced(ctx context.Context, image *meta.Image) {
	defer m.answers.probing.Store(false)
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var probes sync.WaitGroup
	for b := range image.Brokers.WithoutControllers().All() {
		if b.ID == m.o.Node || !b.Fenced {
			continue
		}
		probes.Go(func() {
			if errors.Is(m.o.Network.Probe(ctx, b.ID), peer.ErrRefused) {
				m.answers.promised.Lock()
				m.answers.promised.Gone(b.ID, b.Epoch)
				m.answers.promised.Unlock()
				signal(m.answers.wake)
			}
		})
	}
	probes.Wait()
}

// holdBack splits answers into those that may be sent and those that a promise holds back. due fires when the first of those may go.
func (a *electionAnswers) holdBack(items []controller.AnswerItem, image *meta.Image) (free, held []controller.AnswerItem, due <-chan time.Time) {
	a.promised.Lock()
	defer a.promised.Unlock()
	now, soonest := time.Now(), time.Duration(math.MaxInt64)
	for _, item := range items {
		wait := a.promised.HeldUntil(replica.Leadership{Topic: item.Topic, Partition: item.Partition, Epoch: item.LeaderEpoch}, image).Sub(now)
		if wait <= 0 {
			free = append(free, item)
			continue
		}
		held, soonest = append(held, item), min(soonest, wait)
	}
	if len(held) > 0 {
		due = time.After(soonest)
	}
	return free, held, due
}

// Ask passes the controller's election questions to the local replicas.
func (m *Member) Ask(from model.NodeID, q controller.Question) {
	m.mu.Lock()
	own := m.mu.epoch
	m.mu.Unlock()
	if q.BrokerEpoch != own {
		return // meant for an earlier incarnation, or this one has not seen its registration yet
	}
	m.answers.mu.Lock()
	m.answers.mu.asker = from
	m.answers.mu.Unlock()
	for _, item := range q.Items {
		switch p := m.o.Partitions.Find(item.Topic, item.Partition); {
		case p == nil:
		case item.CatchUp:
			partition.CatchUp(p, item.LeaderEpoch, item.Successor)
		default:
			p.Ask(item.LeaderEpoch)
		}
	}
}

// HandleQuestion serves KindQuestion.
func (m *Member) HandleQuestion(from model.NodeID, body []byte) error {
	q, err := decode[controller.Question](body)
	if err == nil {
		m.Ask(from, q)
	}
	return err
}

// HandleAnswer serves KindAnswer on the controller.
func (m *Member) HandleAnswer(from model.NodeID, body []byte) error {
	a, err := decode[controller.Answer](body)
	if err == nil && a.Node == from {
		m.o.Controller.Answer(a)
	}
	return err
}

// Answer implements partition.Controller.
func (m *Member) Answer(topic model.TopicID, number model.Partition, a replica.Answer) {
	m.answers.mu.Lock()
	m.answers.mu.items = append(m.answers.mu.items, controller.AnswerItem{
		Topic: topic, Partition: number, LeaderEpoch: a.LeaderEpoch,
		NormalEpoch: a.NormalEpoch, LogEnd: a.End, HighWatermark: a.HighWatermark, LastEpoch: a.LastEpoch, Unconfirmed: a.Unconfirmed,
		LedEpoch: a.LedEpoch, Acknowledged: a.Acknowledged,
	})
	m.answers.mu.Unlock()
	signal(m.answers.wake)
}

func (m *Member) sendAnswers(asker model.NodeID, items []controller.AnswerItem) {
	m.mu.Lock()
	a := controller.Answer{Node: m.o.Node, BrokerEpoch: m.mu.epoch, Items: items}
	m.mu.Unlock()
	if asker == m.o.Node {
		m.o.Controller.Answer(a)
		return
	}
	m.o.Network.Send(asker, KindAnswer, encode(a))
}
