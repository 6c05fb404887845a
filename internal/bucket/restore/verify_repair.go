package restore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// leaderWait limits the wait for a node that is asked or told about damage. Its own scrub does not depend on either.
	leaderWait = 3 * time.Second
	// A request to accept a loss is sent up to acceptAttempts times, acceptPause apart.
	acceptAttempts = 20
	acceptPause    = 500 * time.Millisecond
)

// askLeaders returns the offsets that the leaders know to be damaged, and has the leaders check them again.
func (s *Service) askLeaders(ctx context.Context, image *meta.Image) map[partitionID][]tiering.Range {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	damaged := map[partitionID][]tiering.Range{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for b := range image.Brokers.All() {
		if b.Fenced {
			continue
		}
		asking.Go(func() {
			known, _ := s.Copier().KnownDamage(ctx, b.ID)
			mu.Lock()
			defer mu.Unlock()
			for _, k := range known {
				damaged[partitionID{k.Topic, k.Partition}] = k.Ranges
			}
		})
	}
	asking.Wait()
	return damaged
}

// tellLeader has a partition's leader repair damage.
func (s *Service) tellLeader(ctx context.Context, topic model.TopicID, n model.Partition, found []tier.Damage) {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	_ = s.requestRepair(ctx, tiering.RepairRequest{Topic: topic, Partition: n, Ranges: tiering.RangesOf(found...)})
}

func (s *Service) requestRepair(ctx context.Context, r tiering.RepairRequest) error {
	return s.Copier().RequestRepair(ctx, relay.TargetIn(s.Relay.Image(), r.Topic, r.Partition).Leader, r)
}

// acceptLoss has the leaders give up what is lost within some offsets, and returns once that is committed. Records that can
// be read or repaired stay, so the call can be repeated. An empty range only has the manifests repaired.
func (s *Service) acceptLoss(ctx context.Context, progress *jobs.Tracker, losses []bucketjob.Loss) error {
	image := s.Relay.Image()
	var requests []tiering.RepairRequest
	indexes := make(map[partitionID]int)
	for _, l := range losses {
		t := image.Topics.ByName(l.Topic)
		if t == nil || l.Partition < 0 || int(l.Partition) >= len(t.Partitions) || l.From > l.End {
			return fmt.Errorf("there is no %.300s; run the command again", l.Offsets())
		}
		id := partitionID{t.ID, model.Partition(l.Partition)}
		if _, ok := indexes[id]; !ok {
			indexes[id], requests = len(requests), append(requests, tiering.RepairRequest{Topic: t.ID, Partition: id.partition, AcceptLoss: true})
		}
		r := &requests[indexes[id]]
		r.Ranges = append(r.Ranges, gap{From: model.Offset(l.From), End: model.Offset(l.End)})
	}
	progress.Set("giving up lost records", 0, int64(len(requests)))
	for _, r := range requests {
		for attempt := 1; ; attempt++ {
			err := s.requestRepair(ctx, r)
			if err == nil {
				break
			}
			if attempt == acceptAttempts || errors.Is(err, tiering.ErrOtherLoss) || retry.Sleep(ctx, acceptPause) != nil {
				return fmt.Errorf("give up the lost records of %s-%d: %w", image.Topics.ByID(r.Topic).Name, r.Partition, err)
			}
		}
		progress.Add(1)
	}
	return nil
}
