package consumers

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/model"
)

// Plan is what a reset or an undo is about to do.
type Plan struct {
	Group *Summary
	Moves []Move // by topic and partition

	logs map[model.TopicPartition]extent
}

// Move changes the offset of one partition. From and To are nil for no offset.
type Move struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	From      *model.Offset   `json:"from"`
	To        *model.Offset   `json:"to"`
	// Again and Skipped count offsets that the log still has. They are nil where that is not known.
	Again   *int64 `json:"read_again"`
	Skipped *int64 `json:"skipped"`
	// Outside: the log does not have To, so the consumer's auto.offset.reset decides.
	Outside bool `json:"out_of_range"`

	topicID     model.TopicID
	leaderEpoch model.LeaderEpoch
	metadata    string
}

// offsetOf is nil where the group has none.
func (g *Summary) offsetOf(topic string, p model.Partition) *model.Offset {
	if i, ok := slices.BinarySearchFunc(g.Lag, insight.PartitionLag{Topic: topic, Partition: p}, insight.PartitionLag.Compare); ok {
		return &g.Lag[i].Offset
	}
	return nil
}

// weigh works out what a move means for the reader of a log.
func (m *Move) weigh(log extent) {
	m.Outside = m.To != nil && log.clamp(*m.To) != *m.To
	if m.From != nil && m.To != nil && !m.Outside {
		ahead := int64(*m.To - log.clamp(*m.From))
		m.Again, m.Skipped = new(max(-ahead, 0)), new(max(ahead, 0))
	}
}

func newPlan(g *Summary, moves []Move, logs map[model.TopicPartition]extent) *Plan {
	slices.SortFunc(moves, func(a, b Move) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	p := &Plan{g, moves, logs}
	for i, m := range moves {
		moves[i].From = g.offsetOf(m.Topic, m.Partition)
		p.Aim(i, m.To)
	}
	return p
}

// Aim gives the move at an index its target.
func (p *Plan) Aim(index int, to *model.Offset) {
	m := &p.Moves[index]
	m.To, m.Again, m.Skipped = to, nil, nil
	if log, ok := p.logs[model.TopicPartition{Topic: m.Topic, Partition: m.Partition}]; ok {
		m.weigh(log)
	}
}

// Changes reports whether any offset would differ afterwards.
func (p *Plan) Changes() bool {
	return slices.ContainsFunc(p.Moves, func(m Move) bool { return orNone(m.From) != orNone(m.To) })
}

// Digest is the same for two plans that move the same partitions from and to the same offsets.
func (p *Plan) Digest() string {
	sum := sha256.New()
	for _, m := range p.Moves {
		sum.Write(fmt.Appendln(nil, p.Group.Type == Share, m.topicID, m.Partition, orNone(m.From), orNone(m.To), m.Outside))
	}
	return hex.EncodeToString(sum.Sum(nil))
}

func orNone(o *model.Offset) model.Offset { return *cmp.Or(o, new(model.NoOffset)) }
