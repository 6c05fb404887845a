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
	// holdMax limits how long the coordinators' appends are blocked for a consistent cut. The cut normally takes three
	// round trips between the nodes.
	holdMax = 250 * time.Millisecond
	// backlogBytesMax is the largest uncopied backlog with which a partition may join the cut. A tail is uploaded a
	// second time by the copier, and a large tail would delay the point for all partitions.
	backlogBytesMax = 256 << 20
)

// Handle serves a membership.KindRestorePoint request from the active controller. s is nil on a node without a store.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	if s == nil {
		return nil, errors.New("the node has no remote.storage.url")
	}
	return s.peerCall().Handle(ctx, body)
}

// serve carries out one step of a round for the partitions that this node leads.
func (s *Service) serve(ctx context.Context, r *request) (response, error) {
	gate := s.Relay.Partitions.Gate()
	switch r.step {
	case stepSurvey:
		if _, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.index }); err != nil {
			return response{}, fmt.Errorf("the node's metadata lags behind the controller's: %w", err)
		}
		storeErr := s.recheckStore(ctx)
		resp := s.reportOffsets(r.tasks, func(p *partition.Partition, t *task) (offsetReport, error) {
			m, err := survey(p, t)
			if err == nil && t.from < m.offset {
				err = storeErr
			}
			return m, err
		})
		if storeErr != nil && resp.problem != "" { // it concerns all partitions, and not only the first
			resp.problem = storeErr.Error()
		}
		return resp, nil
	case stepHold:
		gate.Close(holdMax)
		return s.reportOffsets(r.tasks, logEnd), nil
	case stepRead:
		return s.reportOffsets(r.tasks, highWatermark), nil
	case stepRelease:
		held := s.reportOffsets(r.tasks, logEnd)
		gate.Open()
		return s.awaitCommitted(ctx, r.tasks, held), nil
	case stepUpload:
		resp := s.uploadTails(ctx, r)
		s.uploadFailed.Store(resp.problem != "")
		return resp, nil
	case stepUploadKept:
		return s.uploadKeptTails(ctx, r), nil
	case stepCopyAhead:
		s.copyAhead(ctx)
		return response{}, nil
	case stepReport:
		s.applyReport(r)
		return response{}, nil
	}
	return response{}, fmt.Errorf("unknown restore point step %d", r.step)
}

// recheckStore returns an error if this node's last upload has failed, and its store still does not respond. Otherwise a store
// that hangs for one node would delay every point.
func (s *Service) recheckStore(ctx context.Context) error {
	if !s.uploadFailed.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout/2)
	defer cancel()
	err := s.Owner.CheckMarker(ctx)
	s.uploadFailed.Store(err != nil)
	return err
}

// reportOffsets calls query on each task's partition. A partition that fails is reported with model.NoOffset.
func (s *Service) reportOffsets(tasks []task, query func(*partition.Partition, *task) (offsetReport, error)) response {
	resp := response{offsets: make([]offsetReport, len(tasks))}
	for i := range tasks {
		resp.offsets[i].offset = model.NoOffset
		resp.fail(s.onPartition(&tasks[i], func(p *partition.Partition) error {
			m, err := query(p, &tasks[i])
			if err == nil {
				resp.offsets[i] = m
			}
			return err
		}))
	}
	return resp
}

// onPartition calls do with a task's partition, and prefixes any error with the partition's name.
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

func highWatermark(p *partition.Partition, t *task) (offsetReport, error) {
	o, err := p.Visible(t.leaderEpoch)
	return offsetReport{offset: o.HighWatermark}, err
}

func logEnd(p *partition.Partition, t *task) (offsetReport, error) {
	o, err := p.Visible(t.leaderEpoch)
	return offsetReport{offset: o.End}, err
}

// survey reports a partition's high watermark, whether its log has diverged from the uploaded tail, and whether the
// partition is too far behind to join the cut. A log cannot diverge later within the same leader epoch.
func survey(p *partition.Partition, t *task) (offsetReport, error) {
	m, err := highWatermark(p, t)
	if err != nil {
		return m, err
	}
	m.diverged = t.tailEpoch != model.NoLeaderEpoch && p.Source().LocalEpochAt(t.from-1) != t.tailEpoch
	if t.to == model.NoOffset && t.from < m.offset {
		var backlog int64
		backlog, err = p.Source().BytesFrom(t.from)
		m.behind = backlog > backlogBytesMax || p.Source().LacksTombstonesFrom(t.from)
	}
	return m, err
}

// awaitCommitted waits until each reported log end is committed. An offset that is not committed in time is replaced by
// model.NoOffset.
func (s *Service) awaitCommitted(ctx context.Context, tasks []task, resp response) response {
	// Time out before the controller's call does, so that the error names the slow partition and not only the node.
	ctx, cancel := context.WithTimeout(ctx, callTimeout/2)
	defer cancel()
	for i := range tasks {
		err := s.onPartition(&tasks[i], func(p *partition.Partition) error {
			return p.WaitCommitted(ctx, resp.offsets[i].offset)
		})
		if err != nil {
			resp.offsets[i].offset = model.NoOffset
			resp.fail(fmt.Errorf("wait for a commit: %w", err))
		}
	}
	return resp
}
