package mirroring

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/tools/bench/load"
)

const wideTopic = "wide"

// measurePromotion promotes with a fence while a client writes to all partitions, and moves the client when that is done.
func (s *source) measurePromotion(ctx context.Context) error {
	s.env.Logf("chronik promotes %d partitions", s.Promoted)
	if err := s.create(ctx, s.Promoted, wideTopic); err != nil {
		return err
	}
	before, err := newProducer(s.node, wideTopic)
	if err != nil {
		return err
	}
	defer before.Close()
	if err := s.writeToAll(ctx, before); err != nil {
		return err
	}
	return s.copying(ctx, mirror{s}, s.node.Bootstrap(), []string{wideTopic}, func(t *target) error {
		after, err := newProducer(t.Cluster, wideTopic)
		if err != nil {
			return err
		}
		defer after.Close()
		if err := awaitRecords(ctx, t.admin, wideTopic, s.Promoted, int64(s.Promoted)); err != nil {
			return err
		}
		writing, stop := context.WithCancel(ctx)
		defer stop()
		lastWrite := make(chan time.Time, 1)
		go func() {
			last := time.Now()
			for s.writeToAll(writing, before) == nil {
				last = time.Now()
			}
			lastWrite <- last
		}()
		question := mirrorjob.Request{Mirror: mirrorName, Promote: &mirrorjob.Promote{Fence: true}}
		if _, err := (mirrors.Client{Cluster: t.client}).Run(ctx, question); err != nil {
			return fmt.Errorf("promote: %w", err)
		}
		if err := s.writeToAll(ctx, after); err != nil {
			return fmt.Errorf("write after the promotion: %w", err)
		}
		resumed := time.Now()
		stop()
		pause := resumed.Sub(<-lastWrite)
		s.record(mirror{}, fmt.Sprintf("pause at a promotion of %d partitions, s", s.Promoted), "≤ 2", pause.Seconds())
		return s.verifyPromoted(ctx, t)
	})
}

// writeToAll writes one record to each partition.
func (s *source) writeToAll(ctx context.Context, c *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	_, err := load.Send(ctx, c, s.Promoted, 1, load.Hooks{Prepare: func(i int, r *kgo.Record) {
		r.Partition = int32(i)
		r.Value = wideValue()
	}})
	return err
}

func wideValue() []byte { return []byte("a record for each partition") }

// verifyPromoted checks that each partition has the source's records, and one more.
func (s *source) verifyPromoted(ctx context.Context, t *target) error {
	want, err := readDigest(ctx, s.node, wideTopic)
	for p := range s.Promoted {
		want.add(int32(p), wideValue())
	}
	return errors.Join(err, t.checkCopy(ctx, wideTopic, want))
}
