package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// holdMax is the longest that coordinators wait for a cut. It normally takes three round trips between the nodes.
	holdMax = 250 * time.Millisecond
	// backlogBytesMax is how much of a log may be uncopied when it joins the cut. More would be uploaded twice, and delay
	// the point for all others.
	backlogBytesMax = 256 << 20
)

// Handle serves membership.KindRestorePoint. A nil Service is that of a node without a store.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	if s == nil {
		return nil, errors.New("it has no remote.storage.url")
	}
	r, err := decodeRequest(body)
	if err != nil {
		return nil, err
	}
	a, err := s.serve(ctx, r)
	return a.encode(), err
}

// serve carries out one step of a round for the partitions that this node leads.
func (s *Service) serve(ctx context.Context, r *request) (answer, error) {
	gate := s.Relay.Partitions.Gate()
	switch r.step {
	case stepSurvey:
		if _, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.index }); err != nil {
			return answer{}, fmt.Errorf("its metadata lags: %w", err)
		}
		return s.marks(r.tasks, survey), nil
	case stepHold:
		gate.Close(holdMax)
		return s.marks(r.tasks, logEnd), nil
	case stepRead:
		return s.marks(r.tasks, highWatermark), nil
	case stepRelease:
		held := s.marks(r.tasks, logEnd)
		gate.Open()
		return s.awaitCommitted(ctx, r.tasks, held), nil
	case stepUpload:
		return s.uploadTails(ctx, r), nil
	case stepReport:
		s.takeReport(r)
		return answer{}, nil
	}
	return answer{}, fmt.Errorf("step %d of a restore point is not known", r.step)
}

// marks asks each task's partition.
func (s *Service) marks(tasks []task, ask func(*partition.Partition, *task) (mark, error)) answer {
	a := answer{marks: make([]mark, len(tasks))}
	for i := range tasks {
		a.marks[i].offset = model.NoOffset
		a.fail(s.onPartition(&tasks[i], func(p *partition.Partition) error {
			m, err := ask(p, &tasks[i])
			if err == nil {
				a.marks[i] = m
			}
			return err
		}))
	}
	return a
}

// onPartition runs a function on a task's partition, and adds its name to an error.
func (s *Service) onPartition(t *task, do func(*partition.Partition) error) error {
	p := s.Relay.Partitions.Find(t.topic, t.partition)
	if p == nil {
		return fmt.Errorf("partition %d of the topic with the id %s is not open", t.partition, t.topic)
	}
	if err := do(p); err != nil {
		return fmt.Errorf("%s: %w", p.Name(), err)
	}
	return nil
}

func highWatermark(p *partition.Partition, t *task) (mark, error) {
	o, err := p.Visible(t.leaderEpoch)
	return mark{offset: o.HighWatermark}, err
}

func logEnd(p *partition.Partition, t *task) (mark, error) {
	o, err := p.Visible(t.leaderEpoch)
	return mark{offset: o.End}, err
}

// survey is highWatermark, and compares the log with what the store has. The result holds for the whole leader epoch.
func survey(p *partition.Partition, t *task) (mark, error) {
	m, err := highWatermark(p, t)
	if err != nil {
		return m, err
	}
	m.diverged = t.tailEpoch != model.NoLeaderEpoch && p.LocalEpochAt(t.from-1) != t.tailEpoch
	if t.to == model.NoOffset && t.from < m.offset {
		var backlog int64
		backlog, err = p.BytesFrom(t.from)
		m.behind = backlog > backlogBytesMax || p.LacksTombstonesFrom(t.from)
	}
	return m, err
}

// awaitCommitted withdraws the marks that do not get committed.
func (s *Service) awaitCommitted(ctx context.Context, tasks []task, a answer) answer {
	// The controller should hear which partition is late, and not only that the node is.
	ctx, cancel := context.WithTimeout(ctx, callTimeout/2)
	defer cancel()
	for i := range tasks {
		err := s.onPartition(&tasks[i], func(p *partition.Partition) error { return p.WaitCommitted(ctx, a.marks[i].offset) })
		if err != nil {
			a.marks[i].offset = model.NoOffset
			a.fail(fmt.Errorf("wait for a commit: %w", err))
		}
	}
	return a
}
