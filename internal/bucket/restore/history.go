package restore

import (
	"context"
	"slices"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// history is what the transaction coordinators have done between a point and its base; see held_back.go.
type history struct {
	logs  point.LogReader
	point *point.Point
	// base is the point itself if that has none.
	base *point.Base
	held map[model.TopicPartition]bool
	// committing has the producers whose transactions the point is committing.
	committing   []model.ProducerID
	coordinators map[model.ProducerID]model.Partition
	// touching has the producers that have committed a transaction with a held partition since the base.
	touching map[model.ProducerID]bool
	// untold has the coordinators of which records are missing. Any of their transactions may touch a held partition.
	untold []model.Partition
}

// goesBack reports whether a producer's transactions after the base are aborted.
func (h *history) goesBack(producer model.ProducerID) bool {
	coordinator, known := h.coordinators[producer]
	return h.touching[producer] || len(h.untold) > 0 && (!known || slices.Contains(h.untold, coordinator))
}

// mayGoBack reports whether such a producer may have written to a topic.
func (h *history) mayGoBack(topic string) bool {
	return len(h.untold) > 0 || len(h.touching) > 0 && slices.Contains(h.base.Topics, topic)
}

func readHistory(ctx context.Context, storeOf func(string) objstore.Store, p *point.Point) (*history, error) {
	logs := point.LogReader{Remote: logReader(storeOf), StoreOf: storeOf}
	c, err := logs.Coordinators(ctx, p)
	if err != nil {
		return nil, err
	}
	h := &history{
		logs: logs, point: p, base: p.Base, committing: c.Committing(), coordinators: c.Of,
		held: make(map[model.TopicPartition]bool), touching: make(map[model.ProducerID]bool),
	}
	if h.base == nil {
		h.base = p.AsBase(c)
	}
	h.untold = slices.Clone(h.base.Untold)
	for _, held := range p.HeldBack {
		t := p.Image.Topics.ByID(held.Topic)
		if t == nil { // it is left out
			continue
		}
		h.held[model.TopicPartition{Topic: t.Name, Partition: held.Partition}] = true
		if t.Name == point.TransactionTopic {
			h.untold = append(h.untold, held.Partition)
		}
		for _, producers := range held.Producers {
			for _, producer := range producers {
				h.touching[producer] = true
			}
		}
	}
	return h, nil
}

// readBase returns the base's own point, or nil if it has expired or is lost.
func (h *history) readBase(ctx context.Context) (*point.Point, error) {
	p, err := point.Read(ctx, h.logs.StoreOf(h.base.Key), h.base.Key)
	if point.IsDamage(err) {
		return nil, nil
	}
	return p, err
}
