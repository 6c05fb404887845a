package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/model"
)

// plan is what seek or undo is about to do.
type plan struct {
	Group  string `json:"group"`
	DryRun bool   `json:"dry_run"`
	Moves  []move `json:"moves"`
}

// move changes the offset of one partition. From and To are nil for no offset.
type move struct {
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
func (g *summary) offsetOf(topic string, p model.Partition) *model.Offset {
	if i, ok := slices.BinarySearchFunc(g.lag, insight.PartitionLag{Topic: topic, Partition: p}, insight.PartitionLag.Compare); ok {
		return &g.lag[i].Offset
	}
	return nil
}

// weigh works out what a move means for the reader of a log.
func (m *move) weigh(log extent) {
	m.Outside = m.To != nil && log.clamp(*m.To) != *m.To
	if m.From != nil && m.To != nil && !m.Outside {
		ahead := int64(*m.To - log.clamp(*m.From))
		m.Again, m.Skipped = new(max(-ahead, 0)), new(max(ahead, 0))
	}
}

// carryOut shows moves, and makes them if the user agrees.
func (s session) carryOut(ctx context.Context, g *summary, moves []move, logs map[model.TopicPartition]extent, dryRun bool) error {
	slices.SortFunc(moves, func(a, b move) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for i := range moves {
		m := &moves[i]
		m.From = g.offsetOf(m.Topic, m.Partition)
		if log, ok := logs[model.TopicPartition{Topic: m.Topic, Partition: m.Partition}]; ok {
			m.weigh(log)
		}
	}
	p := plan{g.Group, dryRun, moves}
	if err := s.env.Print(p, p.page); err != nil || dryRun {
		return err
	}
	if err := g.checkEmpty(); err != nil {
		return err
	}
	undoing, err := s.confirm(ctx, g.Group, fmt.Sprintf("Move the offsets of group %q?", g.Group))
	if err != nil {
		return err
	}
	if err := s.write(ctx, g, moves); err != nil {
		return fmt.Errorf("move the offsets of group %q: %w", g.Group, err)
	}
	if !slices.ContainsFunc(moves, func(m move) bool { return orDash(m.From) != orDash(m.To) }) {
		s.env.Notef("The offsets are as they were.")
		return nil
	}
	s.env.Notef("The offsets are moved.%s", undoing)
	return nil
}

// confirm warns where a change cannot be taken back. Elsewhere it returns a sentence that says how.
func (s session) confirm(ctx context.Context, id, question string) (undoing string, err error) {
	switch past, err := s.past(ctx, id); {
	case err != nil && !errors.Is(err, errNoPast):
		return "", err
	case past.Keeps:
		undoing = " `chronik group undo` takes that back, for seven days."
	default:
		s.env.Notef("This cluster does not keep the old offsets, so there is no undo.")
	}
	return undoing, s.env.Confirm(question)
}

func (p plan) page(page *cli.Page) {
	rows := page.Table("topic", "partition", "from", "to", "again", "skipped")
	var again, skipped int64
	counted, reset := 0, 0
	for _, m := range p.Moves {
		rows.Row(m.Topic, m.Partition, orDash(m.From), orDash(m.To), orDash(m.Again), orDash(m.Skipped))
		if m.Again != nil {
			again, skipped, counted = again+*m.Again, skipped+*m.Skipped, counted+1
		}
		if m.Outside || m.To == nil {
			reset++
		}
	}
	if counted > 0 {
		page.Line("Records read again: %d. Records skipped: %d.", again, skipped)
	}
	if reset > 0 {
		page.Line("In %s of the partitions auto.offset.reset will decide: there is no offset, or the log does not have it.", cli.Warn(strconv.Itoa(reset)))
	}
}
