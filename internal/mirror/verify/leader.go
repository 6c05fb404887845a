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
	// roundTime is how long a leader keeps starting new reads in a round. After roundTimeout it cancels unfinished
	// reads.
	roundTime    = 2 * time.Second
	roundTimeout = 30 * time.Second
	// A leader compares partitionsAtOnce partitions, each with readBytes of both logs in memory.
	partitionsAtOnce = 4
	readBytes        = 4 << 20
)

// Service runs the verification job on the active controller, and the comparisons on the leaders. Its methods may be
// called concurrently.
type Service struct {
	Relay *relay.Relay
	// Connect returns the options for a mirror's source.
	Connect func(*meta.Mirror) (client.Options, error)
}

// task is the state of one partition's comparison. It travels to the leader and back in each round.
type task struct {
	mirrorjob.VerifiedPartition
	ID model.TopicID
	// End is where the comparison ends. The first leader that is asked lowers it to its high watermark.
	End       model.Offset
	Compacted bool
	// Failure is the error that ended the last round early. Unlike Error, it is not final: the next round retries.
	Failure string
}

func (t *task) done() bool { return t.To >= t.End || !t.Equal() }

// request is the body of a membership.KindMirrorVerify request, encoded with gob. The response is the updated Tasks.
type request struct {
	Index  uint64 // of the sender's metadata image; the receiver first waits for that image
	Mirror string
	// Bytes is the approximate limit on what the leader reads from the source in this round; 0 is unlimited.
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
		return fmt.Errorf("wait for the leader's metadata to catch up: %w", err)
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
	budgetSpent := func() bool { return r.Bytes > 0 && source.bytes.Load() >= r.Bytes }
	stop := func() bool { return time.Since(began) > roundTime || budgetSpent() }
	var next atomic.Int64
	var workers errgroup.Group
	for range partitionsAtOnce {
		workers.Go(func() error {
			for i := next.Add(1) - 1; i < int64(len(r.Tasks)); i = next.Add(1) - 1 {
				if i > 0 && stop() { // the first task always runs, so that every round can make progress
					break
				}
				if err := s.advance(ctx, source, &r.Tasks[i], stop); err != nil {
					r.Tasks[i].Failure = err.Error()
				}
			}
			return nil
		})
	}
	return workers.Wait()
}

// advance continues the comparison of a partition that this node leads. Once stop returns true, it only finishes the
// batches that it has already fetched.
func (s *Service) advance(ctx context.Context, source *source, t *task, stop func() bool) error {
	p := s.Relay.Partitions.Find(t.ID, t.Partition)
	if p == nil {
		return fmt.Errorf("the partition is not open on node %d", s.Relay.Node)
	}
	state := p.State()
	o, err := p.Visible(state.LeaderEpoch)
	if err != nil {
		return err
	}
	t.skipTo(o.Start)
	t.End = min(t.End, o.HighWatermark)
	t.Compacted = t.Compacted || p.Values().Compact
	c := comparison{VerifiedPartition: &t.VerifiedPartition, end: t.End, compacted: t.Compacted}
	c.local = logReader{name: "here", read: func(from model.Offset) ([]byte, error) {
		return read(ctx, p, state.LeaderEpoch, from)
	}}
	c.source = logReader{name: "at the source", read: func(from model.Offset) ([]byte, error) { return source.fetch(ctx, t, from) }}
	if err := c.run(func() bool { return len(c.source.rest) == 0 && stop() }); err != nil {
		return err
	}
	if t.Difference != "" && t.To < state.Mirrored.End && onlyMarkers(&c.local, t.To, state.Mirrored.End) {
		// A failover has written these markers to end open transactions, so the source is not expected to have them.
		t.Difference = ""
		t.End = t.To
	}
	return nil
}

// skipTo restarts the compared range at start, if one of the clusters has deleted the records that were to be compared
// next.
func (t *task) skipTo(start model.Offset) {
	if start > t.To {
		t.From = start
		t.To = start
	}
}

// read returns the local log's batches from an offset on.
func read(ctx context.Context, p *partition.Partition, epoch model.LeaderEpoch, from model.Offset) ([]byte, error) {
	result, err := p.ReadWait(ctx, partition.Read{
		From: from, MaxBytes: readBytes, MinOneBatch: true, Epoch: epoch, LastEpoch: model.NoLeaderEpoch,
	})
	if err == nil {
		err = p.CheckLeader(epoch) // a concurrent truncation changes the epoch, and must not count as a difference
	}
	return result.Batches, err
}

// onlyMarkers reports whether a log has a transaction marker at each offset of a range.
func onlyMarkers(s *logReader, from, end model.Offset) bool {
	for offset := from; offset < end; offset++ {
		if b, err := s.at(offset); err != nil || b == nil || b.BaseOffset() != offset || !b.Attributes().Control() {
			return false
		}
	}
	return true
}
