package verify

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// roundTime is after how long a leader begins no further read, and roundTimeout when it gives up those under way.
	roundTime    = 2 * time.Second
	roundTimeout = 30 * time.Second
	// A leader compares partitionsAtOnce partitions, each with readBytes of both logs in memory.
	partitionsAtOnce = 4
	readBytes        = 4 << 20
)

// Service runs the job, and a leader's part of it. Its methods may be called concurrently.
type Service struct {
	Relay *relay.Relay
	// Connect returns the options for a mirror's source.
	Connect func(*meta.Mirror) (client.Options, error)
}

// task is the comparison of one partition.
type task struct {
	mirrorjob.VerifiedPartition
	ID model.TopicID
	// End is where the comparison ends. The first leader that is asked lowers it to its high watermark.
	End       model.Offset
	Compacted bool
	// Failure says why the last round has stopped early. The next one tries again.
	Failure string
}

func (t *task) done() bool { return t.To >= t.End || !t.Equal() }

// request and its tasks, advanced, are the bodies of KindMirrorVerify, encoded with gob.
type request struct {
	Index  uint64 // of the sender's image
	Mirror string
	// Bytes is about how much may be read from the source; 0 is unlimited.
	Bytes int64
	Tasks []task
}

// Handle serves membership.KindMirrorVerify.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	var r request
	if err := gob.NewDecoder(bytes.NewReader(body)).Decode(&r); err != nil {
		return nil, fmt.Errorf("read a request to verify: %w", err)
	}
	if err := s.serve(ctx, &r); err != nil {
		return nil, err
	}
	var answer bytes.Buffer
	err := gob.NewEncoder(&answer).Encode(r.Tasks)
	return answer.Bytes(), err
}

// serve advances the request's tasks for one round.
func (s *Service) serve(ctx context.Context, r *request) error {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	image, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.Index })
	if err != nil {
		return fmt.Errorf("its metadata lags: %w", err)
	}
	mirror := image.Mirrors.ByName(r.Mirror)
	if mirror == nil {
		return errors.New("the mirror has been deleted")
	}
	source, err := s.openSource(ctx, mirror, r.Tasks)
	if err != nil {
		return err
	}
	defer source.Close()
	began := time.Now()
	stop := func() bool { return time.Since(began) > roundTime || r.Bytes > 0 && source.bytes.Load() >= r.Bytes }
	var next atomic.Int64
	var workers errgroup.Group
	for range partitionsAtOnce {
		workers.Go(func() error {
			for i := next.Add(1) - 1; i < int64(len(r.Tasks)) && (i == 0 || !stop()); i = next.Add(1) - 1 {
				if err := s.advance(ctx, source, &r.Tasks[i], stop); err != nil {
					r.Tasks[i].Failure = err.Error()
				}
			}
			return nil
		})
	}
	return workers.Wait()
}

// advance compares a partition that this node leads.
func (s *Service) advance(ctx context.Context, source *source, t *task, stop func() bool) error {
	p := s.Relay.Partitions.Find(t.ID, t.Partition)
	if p == nil {
		return fmt.Errorf("it is not open on node %d", s.Relay.Node)
	}
	state := p.State()
	o, err := p.Visible(state.LeaderEpoch)
	if err != nil {
		return err
	}
	t.skipTo(o.Start)
	t.End, t.Compacted = min(t.End, o.HighWatermark), t.Compacted || p.Values().Compact
	c := comparison{VerifiedPartition: &t.VerifiedPartition, end: t.End, compacted: t.Compacted}
	c.ours = side{name: "here", read: func(from model.Offset) ([]byte, error) { return read(ctx, p, state.LeaderEpoch, from) }}
	c.theirs = side{name: "at the source", read: func(from model.Offset) ([]byte, error) { return source.fetch(ctx, t, from) }}
	if err := c.run(func() bool { return len(c.theirs.rest) == 0 && stop() }); err != nil {
		return err
	}
	if t.Difference != "" && t.To < state.Mirrored.End && onlyMarkers(&c.ours, t.To, state.Mirrored.End) {
		t.Difference, t.End = "", t.To // a failover has ended the open transactions itself
	}
	return nil
}

// skipTo passes records that one side has deleted.
func (t *task) skipTo(start model.Offset) {
	if start > t.To {
		t.From, t.To = start, start
	}
}

func read(ctx context.Context, p *partition.Partition, epoch model.LeaderEpoch, from model.Offset) ([]byte, error) {
	result, err := p.ReadWait(ctx, partition.Read{From: from, MaxBytes: readBytes, MinOneBatch: true, Epoch: epoch, LastEpoch: model.NoLeaderEpoch})
	if err == nil {
		err = p.CheckLeader(epoch) // a cut meanwhile is no difference
	}
	return result.Batches, err
}

// onlyMarkers reports whether a log has a transaction marker at each offset of a range.
func onlyMarkers(s *side, from, end model.Offset) bool {
	for offset := from; offset < end; offset++ {
		if b, err := s.at(offset); err != nil || b == nil || b.BaseOffset() != offset || !b.Attributes().Control() {
			return false
		}
	}
	return true
}
