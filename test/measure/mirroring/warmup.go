package mirroring

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/test/measure/harness"
)

// The topics of the warm-up, and of MirrorMaker's figures. It copies farTopic through the proxy.
const nearTopic, farTopic, liveTopic = "near", "far", "live"

// A round of the warm-up has two backlogs of at most roundBytes, and follows a producer for roundLength.
const (
	roundBytes  = 96 * harness.MiB
	roundLength = 4 * time.Second
)

// warm warms the source and MirrorMaker's target, MirrorMaker included, on short forms of the measured loads. If the target is
// nil, a consumer reads from the source instead.
func (s *source) warm(ctx context.Context, t *target) error {
	clusters := []*harness.Cluster{s.node}
	if t != nil {
		clusters = append(clusters, t.Cluster)
		s.env.Logf("waiting for MirrorMaker to create its topics")
		for _, topic := range []string{nearTopic, farTopic, liveTopic} {
			if err := awaitRecords(ctx, t.admin, topic, partitions, 0); err != nil {
				return err
			}
		}
	}
	records := min(s.records, int64(roundBytes/s.RecordBytes))
	curve, err := s.env.Warm(ctx, func(ctx context.Context) (float64, error) {
		began := time.Now()
		for _, topic := range []string{nearTopic, farTopic} {
			if err := s.transfer(ctx, t, topic, records); err != nil {
				return 0, err
			}
		}
		rate := float64(2*records) / time.Since(began).Seconds()
		if _, err := s.follow(ctx, clusters[len(clusters)-1], s.live(liveTopic, roundLength)); err != nil {
			return 0, err
		}
		return rate, s.purge(ctx, t, nearTopic, farTopic, liveTopic)
	}, clusters...)
	s.results.Notef("The JVMs' warm-up: %s", curve)
	return err
}

// transfer writes records, and waits until the target has them. If the target is nil, it reads them.
func (s *source) transfer(ctx context.Context, t *target, topic string, records int64) error {
	if err := s.fill(ctx, topic, records); err != nil {
		return err
	}
	if t == nil {
		_, err := readDigest(ctx, s.node, topic)
		return err
	}
	end, err := reach(ctx, s.node.Admin, topic, partitions, 0)
	if err != nil {
		return err
	}
	return awaitRecords(ctx, t.admin, topic, partitions, end)
}

// purge empties topics at the source, and at the target unless that is nil.
func (s *source) purge(ctx context.Context, t *target, topics ...string) error {
	var both errgroup.Group
	both.Go(func() error { return s.node.Purge(ctx, topics...) })
	if t != nil {
		both.Go(func() error { return t.Purge(ctx, topics...) })
	}
	return both.Wait()
}
