package deadletter

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// ErrRefused means that dead letters cannot be written until an operator changes a setting, which the error names.
var ErrRefused = errors.New("dead letters are refused")

func refusef(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRefused, fmt.Sprintf(format, args...))
}

// Writer writes letters. It may be used concurrently.
type Writer struct {
	Relay *relay.Relay
	// Static holds the broker's settings from file, environment and flags.
	Static map[string]string
	// Settings is as in View.
	Settings meta.ClusterSettings
	// HeldBytesMax is record.Limits.HeldBytesMax for the records that are copied.
	HeldBytesMax int64
	// Create creates a topic with the default partition count and replication factor. A *wire.Error is a rejection by
	// the controller.
	Create func(ctx context.Context, topic string, configs map[string]string) error
}

// Write returns nil once the dead letters are committed, whichever nodes lead their topic. It waits for leaders until
// ctx ends. After any error but ErrRefused the caller retries later.
func (w *Writer) Write(ctx context.Context, rules settings.DeadLetter, letters []Letter) error {
	to, err := w.open(ctx, rules)
	if err != nil {
		return err
	}
	p := packer{destination: to, now: model.TimestampOf(time.Now())}
	p.send = func(number model.Partition, batch record.Batch) error { return w.send(ctx, to.topic, number, batch) }
	if rules.CopyRecord {
		p.originals = &originals{read: func(source model.TopicPartition, offset model.Offset) ([]byte, error) {
			return w.read(ctx, source, offset)
		}}
		p.originals.limits.HeldBytesMax = w.HeldBytesMax
		defer p.originals.close()
	}
	return p.pack(letters)
}

// open finds or creates the topic. ErrRefused drops the dead letters, so it is returned only after a look at the
// newest metadata.
func (w *Writer) open(ctx context.Context, rules settings.DeadLetter) (destination, error) {
	if to, _ := w.view(w.Relay.Image()).find(rules); to.topic != nil {
		return to, nil
	}
	image, err := w.Relay.Newest(ctx)
	if err != nil {
		return destination{}, fmt.Errorf("look for topic %s: %w", rules.Topic, err)
	}
	to, problem := w.view(image).find(rules)
	if problem != nil && problem.Cause == Missing && rules.Creates() {
		err := w.Create(ctx, rules.Topic, createdSettings())
		image = w.Relay.Image()
		if err != nil && image.Topics.ByName(rules.Topic) == nil {
			return destination{}, creationError(rules.Topic, err)
		}
		to, problem = w.view(image).find(rules)
	}
	if to.topic == nil {
		return destination{}, refusef("%s", problem.Reason)
	}
	return to, nil
}

func (w *Writer) view(image *meta.Image) View {
	return View{Image: image, Node: w.Relay.Node, Static: w.Static, Settings: w.Settings}
}

// ErrPolicy means that the dead-letter topic cannot be created until somebody acts. The dead letters wait for that.
var ErrPolicy = errors.New("a policy refuses the topic; create it with settings that the policy allows")

// creationError wraps the error of creating the topic. Only an invalid name is permanent; missing brokers may come
// back.
func creationError(topic string, err error) error {
	switch why, ok := errors.AsType[*wire.Error](err); {
	case ok && why.Code == wire.CodeOf(kerr.InvalidTopicException):
		return refusef("change errors.deadletterqueue.topic.name: %s", why.Message)
	case ok && why.Code == wire.CodeOf(kerr.PolicyViolation):
		return fmt.Errorf("%w: %s", ErrPolicy, why.Message)
	}
	return fmt.Errorf("create topic %s: %w", topic, err)
}

// read returns the batch at an offset.
func (w *Writer) read(ctx context.Context, source model.TopicPartition, offset model.Offset) ([]byte, error) {
	p := w.Relay.Partitions.Get(source)
	if p == nil {
		return nil, partition.ErrNotLeader
	}
	// The record was delivered, so it is committed, although a new leader may not know that yet.
	result, err := p.ReadWait(ctx, partition.Read{
		From: offset, MinOneBatch: true, Single: true, Isolation: partition.ReadLogEnd,
		Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch,
	})
	return result.Batches, err
}

func (w *Writer) send(ctx context.Context, topic *meta.Topic, p model.Partition, batch record.Batch) (err error) {
	var refused *relay.RefusedError
	w.Relay.Retry(ctx, func(image *meta.Image) (done bool) {
		err = w.Relay.Append(ctx, relay.TargetIn(image, topic.ID, p), batch)
		return err == nil || errors.As(err, &refused) || image.Topics.ByID(topic.ID) == nil
	})
	switch {
	case refused != nil:
		return refusef("topic %s: %v", topic.Name, refused)
	case err != nil:
		return fmt.Errorf("append to topic %s: %w", topic.Name, err)
	}
	return nil
}
