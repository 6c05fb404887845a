package profile

import (
	"context"
	"errors"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/test/measure/harness"
)

// fillLength is how long records are produced for the consume shape.
const fillLength = 3 * time.Second

// traffic is a load on a cluster.
type traffic struct {
	nodes *harness.Cluster
	shape comparison.Shape
}

// prepare creates the topic, and fills it if it is to be read.
func (t *traffic) prepare(ctx context.Context) error {
	topic := harness.Topic{Name: t.shape.Topic, Partitions: t.shape.Partitions, Configs: map[string]string{}}
	for _, setting := range t.shape.TopicConfig {
		name, value, _ := strings.Cut(setting, "=")
		topic.Configs[name] = value
	}
	if err := t.nodes.CreateTopic(ctx, topic); err != nil || !t.shape.Reads {
		return err
	}
	t.shape.WarmUp = 0
	_, err := t.nodes.Run(ctx, comparison.Shape{Topic: topic.Name, RecordBytes: t.shape.RecordBytes, Length: fillLength})
	return err
}

// during starts the load, calls do after the warm-up, and ends the load. It returns what the clients measured meanwhile. A consumer
// starts over when it reaches the end, so it has no result. A failed record is an error, because the costs would include those of failures.
func (t *traffic) during(ctx context.Context, do func() error) (result.Result, error) {
	if !t.shape.Reads {
		return t.nodes.Beside(ctx, t.shape, do)
	}
	reading, stop := context.WithCancel(ctx)
	var reader errgroup.Group
	reader.Go(func() error {
		for reading.Err() == nil {
			if _, err := t.nodes.Run(reading, t.shape); err != nil && reading.Err() == nil {
				return err
			}
		}
		return nil
	})
	err := retry.Sleep(ctx, warmUp)
	if err == nil {
		err = do()
	}
	stop()
	return result.Result{}, errors.Join(err, reader.Wait())
}
