package stress

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/test/measure/harness"
)

// roundLength is how long a round of the warm-up produces at most.
const roundLength = 10 * time.Second

// warm warms Kafka on traffic and its read-back, unless that has been done. It empties the traffic's topic after each round.
func (s *env) warm(what string, t traffic) error {
	key := fmt.Sprint(t.topic, t.plan, t.secured != nil)
	if s.Target != "kafka" || slices.Contains(s.warmed, key) {
		return nil
	}
	s.warmed = append(s.warmed, key)
	t.plan.WarmUp = 0
	t.plan.Duration = roundLength
	curve, err := s.shared.Warm(s.ctx, s.cluster.PIDs(), func(ctx context.Context) (float64, error) {
		m, err := s.runTraffic(t.until(harness.GiB))
		if err != nil {
			return 0, err
		}
		if m.side(0).Records > 0 { // a cold JVM may need longer than a round for its first
			if _, err := s.readBack(&m); err != nil {
				return 0, err
			}
		}
		return m.rate(), s.step("purge "+t.topic, func() error { return s.cluster.Purge(ctx, t.topic) })
	})
	s.say("%s: Kafka's warm-up: %s", what, curve)
	return err
}

// warm warms Kafka on tiered storage. Each round has a topic of its own, which is deleted afterwards.
func (t *trial) warm() error {
	curve, err := t.shared.Warm(t.ctx, t.kafka.cluster.PIDs(), func(context.Context) (rate float64, err error) {
		err = t.cluster(true, nil, func(s *tieredEnv) (err error) {
			rate, err = s.warmUpRound()
			return err
		})
		return rate, err
	})
	t.figures.Notef("Kafka's warm-up: %s", curve)
	return err
}

// warmUpRound is a short form of the parts produce and read. It returns how many records a second are written and read back.
func (s *tieredEnv) warmUpRound() (float64, error) {
	bytes := min(s.GiB, 0.25) * harness.GiB
	if err := s.createTopic(bytes/8, s.Partitions, nil); err != nil {
		return 0, err
	}
	if _, _, err := s.write(s.steady(roundLength / 3)); err != nil {
		return 0, err
	}
	written, _, err := s.write(s.flood(bytes))
	if err != nil {
		return 0, err
	}
	if _, err := s.evict(1, 0.75); err != nil {
		return 0, err
	}
	began := time.Now()
	if _, _, err := s.probe(written.Started, written.usage.Took); err != nil {
		return 0, err
	}
	_, err = s.readBack(&written)
	return float64(written.Ledger.Acknowledged()) / (written.Seconds + time.Since(began).Seconds()), err
}
