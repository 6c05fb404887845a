package groups

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Plan is the set of offset changes of a reset or an undo.
type Plan struct {
	Group *Summary
	Moves []Move // by topic and partition

	logs map[model.TopicPartition]logRange
}

// Move changes the offset of one partition. From and To are nil for no offset.
type Move struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	From      *model.Offset   `json:"from"`
	To        *model.Offset   `json:"to"`
	// Again and Skipped count the offsets still in the log that would be consumed again, or skipped. They are nil if unknown.
	Again   *int64 `json:"read_again"`
	Skipped *int64 `json:"skipped"`
	// Outside is set if To is out of the log's range, so that the consumer's auto.offset.reset decides.
	Outside bool `json:"out_of_range"`

	topicID     model.TopicID
	leaderEpoch model.LeaderEpoch
	metadata    string
}

// offsetOf returns the group's offset for a partition, or nil if it has none.
func (g *Summary) offsetOf(topic string, p model.Partition) *model.Offset {
	i, ok := slices.BinarySearchFunc(g.Lag, insight.PartitionLag{Topic: topic, Partition: p}, insight.PartitionLag.Compare)
	if ok && !g.Lag[i].Uncommitted() {
		return &g.Lag[i].Offset
	}
	return nil
}

// assess computes Again, Skipped and Outside.
func (m *Move) assess(log logRange) {
	m.Outside = m.To != nil && log.clamp(*m.To) != *m.To
	if m.From != nil && m.To != nil && !m.Outside {
		ahead := int64(*m.To - log.clamp(*m.From))
		m.Again, m.Skipped = new(max(-ahead, 0)), new(max(ahead, 0))
	}
}

func newPlan(g *Summary, moves []Move, logs map[model.TopicPartition]logRange) *Plan {
	slices.SortFunc(moves, func(a, b Move) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	p := &Plan{g, moves, logs}
	for i, m := range moves {
		moves[i].From = g.offsetOf(m.Topic, m.Partition)
		p.SetTarget(i, m.To)
	}
	return p
}

// SetTarget sets the target offset of the move at an index.
func (p *Plan) SetTarget(index int, to *model.Offset) {
	m := &p.Moves[index]
	m.To, m.Again, m.Skipped = to, nil, nil
	if log, ok := p.logs[model.TopicPartition{Topic: m.Topic, Partition: m.Partition}]; ok {
		m.assess(log)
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
