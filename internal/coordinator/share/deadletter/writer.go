package deadletter

import (
	"context"
	"errors"
	"fmt"
	"strings"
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

// enableSetting is the topic setting that allows dead letters.
const enableSetting = "errors.deadletterqueue.group.enable"

// Writer writes letters. It may be used concurrently.
type Writer struct {
	Relay *relay.Relay
	// Static holds the broker's settings from file, environment and flags.
	Static map[string]string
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
	switch {
	case strings.HasPrefix(rules.Topic, "__"):
		return destination{}, refusef("errors.deadletterqueue.topic.name is %q, and must not begin with __", rules.Topic)
	case !strings.HasPrefix(rules.Topic, rules.Prefix):
		return destination{}, refusef("the name of topic %s does not begin with errors.deadletterqueue.topic.name.prefix, which is %q",
			rules.Topic, rules.Prefix)
	}
	if to, err := w.find(w.Relay.Image(), rules.Topic); err == nil {
		return to, nil
	}
	image, err := w.Relay.Newest(ctx)
	if err != nil {
		return destination{}, fmt.Errorf("look for topic %s: %w", rules.Topic, err)
	}
	if rules.AutoCreate && image.Topics.ByName(rules.Topic) == nil {
		// The brokers' default may be to compact, and most letters have no key.
		err := w.Create(ctx, rules.Topic, map[string]string{enableSetting: "true", "cleanup.policy": "delete"})
		image = w.Relay.Image()
		if err != nil && image.Topics.ByName(rules.Topic) == nil {
			return destination{}, creationError(rules.Topic, err)
		}
	}
	return w.find(image, rules.Topic)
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

func (w *Writer) find(image *meta.Image, name string) (destination, error) {
	topic := image.Topics.ByName(name)
	if topic == nil {
		return destination{}, refusef(
			"there is no topic %s: create it with %s=true, or set errors.deadletterqueue.auto.create.topics.enable", name, enableSetting)
	}
	values, err := image.TopicLayers(topic, w.Relay.Node, w.Static).TopicValues()
	switch {
	case err != nil:
		return destination{}, refusef("topic %s: %v", name, err)
	case !values.DeadLetters:
		return destination{}, refusef("topic %s needs %s=true", name, enableSetting)
	}
	return destination{topic: topic, values: values}, nil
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
		return refusef("%v: raise max.message.bytes of topic %s", refused, topic.Name)
	case err != nil:
		return fmt.Errorf("append to topic %s: %w", topic.Name, err)
	}
	return nil
}
