package audit

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// writeTimeout is how long one write waits for the controller and the ISR. It is long, because each retry would append
// the lines again to a leader that only waits for its followers.
const writeTimeout = 30 * time.Second

// TopicSink appends lines to the first partition of TopicName, a record each.
type TopicSink struct {
	Image func() *meta.Image
	// Create makes the topic, and returns when Image has it.
	Create func(ctx context.Context) error
	// Append has the leader of the first partition append a batch. It returns when that is committed.
	Append func(ctx context.Context, topic *meta.Topic, batch record.Batch) error
}

// Write implements Sink.
func (s TopicSink) Write(ctx context.Context, lines [][]byte) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if s.Image().Topics.ByName(TopicName) == nil {
		if err := s.Create(ctx); err != nil {
			return fmt.Errorf("create topic %s: %w", TopicName, err)
		}
	}
	topic := s.Image().Topics.ByName(TopicName)
	if topic == nil || len(topic.Partitions) == 0 || topic.Partitions[0].Leader == model.NoNode {
		return fmt.Errorf("topic %s has no leader", TopicName)
	}
	batch, now := record.NewBuilder(record.BuildOptions{}), model.TimestampOf(time.Now())
	for _, line := range lines {
		batch.Append(now, nil, line)
	}
	if err := s.Append(ctx, topic, batch.Build()); err != nil {
		return fmt.Errorf("append to topic %s: %w", TopicName, err)
	}
	return nil
}
