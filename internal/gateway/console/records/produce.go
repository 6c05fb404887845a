package records

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/refusal"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/schema/serde"
)

const (
	// metadataMinAge replaces kgo's default of 5 s between metadata refreshes, so that a new leader is found quickly.
	metadataMinAge = 50 * time.Millisecond
	acknowledgeMax = 8 * time.Second
)

// produceRequest is the body of POST records/produce.
type produceRequest struct {
	Topic     string   `json:"topic"`
	Partition *int32   `json:"partition"` // null means the partition that the Java producer would choose
	Key       []byte   `json:"key"`
	Value     []byte   `json:"value"`
	Headers   []header `json:"headers"`
	// With a schema, the key or the value is to be encoded: JSON, or a string without quotes.
	KeySchema   *serde.Choice `json:"key_schema"`
	ValueSchema *serde.Choice `json:"value_schema"`
}

type place struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// produce writes one record to a topic that exists, with acks=all and idempotence.
func (s *service) produce(ctx context.Context, c endpoint.Call, d produceRequest) (place, error) {
	r := &kgo.Record{Topic: d.Topic, Partition: absent}
	var err error
	if r.Key, err = encode(ctx, c, "key", d.KeySchema, d.Key); err != nil {
		return place{}, err
	}
	if r.Value, err = encode(ctx, c, "value", d.ValueSchema, d.Value); err != nil {
		return place{}, err
	}
	for _, h := range d.Headers {
		// A schema id in a header, as from a copied record, would overrule the one that encoding has put into the payload.
		if name := string(h.Key); (d.KeySchema == nil || name != serde.HeaderName(true)) && (d.ValueSchema == nil || name != serde.HeaderName(false)) {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: h.Value})
		}
	}
	var refusals refusal.Watcher
	opts := append(refusals.Watch(c.Options).Kafka(), kgo.MetadataMinAge(metadataMinAge), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(batchBytesMax),
		kgo.WithHooks(throttleHook{&s.throttles, c.Principal}))
	if d.Partition != nil && *d.Partition != absent {
		r.Partition, opts = *d.Partition, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	if _, err := findTopic(ctx, c, d.Topic, int64(r.Partition)); err != nil {
		return place{}, err
	}
	if err := s.throttles.await(ctx, c.Principal); err != nil {
		return place{}, err
	}
	writer, err := kgo.NewClient(opts...)
	if err != nil {
		return place{}, err
	}
	defer writer.Close()
	ctx, cancel := context.WithTimeout(ctx, acknowledgeMax)
	defer cancel()
	answer := make(chan error, 1) // ProduceSync would outlast the context once the record is sent
	writer.Produce(ctx, r, func(_ *kgo.Record, err error) { answer <- err })
	select {
	case err = <-answer:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		refused, _ := refusals.Of(r.Partition)
		return place{}, explainProduce(err, refused.Text)
	}
	return place{r.Partition, r.Offset}, nil
}

// encode returns a key or a value as it is to be written. Without a schema, that is as it is.
func encode(ctx context.Context, c endpoint.Call, name string, by *serde.Choice, data []byte) ([]byte, error) {
	if by == nil || data == nil {
		return data, nil
	}
	if by.Subject == "" {
		return nil, endpoint.Invalid("Name the subject of the %s's schema.", name)
	}
	encoder, err := c.Memory.Resolver(c.Registry()).Encoder(ctx, *by)
	if errors.As(err, new(*serde.InvalidError)) {
		return nil, endpoint.Invalid("The %s's schema cannot be used: %w", name, err)
	} else if err != nil {
		return nil, fmt.Errorf("find the %s's schema: %w", name, err)
	}
	if late := c.Memory.Work(ctx, func() { data, err = encoder.AppendText(nil, data) }); late != nil {
		return nil, late
	} else if err != nil {
		return nil, endpoint.Invalid("The %s does not fit schema %d: %w", name, encoder.Schema.ID, err)
	}
	return data, c.Memory.Set(ctx, name, 2*len(data)) // also in a request
}

// explainProduce turns a producer error into a message for the user. reason is the broker's text, or "".
func explainProduce(err error, reason string) error {
	switch {
	case errors.Is(err, kerr.InvalidRecord) && reason != "":
		return endpoint.Invalid("The topic refuses the record: %s", reason)
	case errors.Is(err, kerr.PolicyViolation) && reason != "":
		return endpoint.Conflict("The topic takes no records: %s", reason)
	case errors.Is(err, context.DeadlineExceeded):
		return endpoint.Unavailable("The record was not acknowledged in time, but it may have been written. " +
			"Check that the partition has a leader and enough replicas in sync, and look for the record before you try again.")
	case errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed):
		return endpoint.Forbidden("You may not write to this topic. Ask an administrator for an ACL that allows Write on it.")
	case errors.Is(err, kerr.MessageTooLarge):
		return endpoint.Invalid("The record is larger than the topic's max.message.bytes.")
	case errors.Is(err, kerr.InvalidTopicException):
		return endpoint.Invalid("The topic is internal. Only the cluster writes to it.")
	}
	return fmt.Errorf("produce the record: %w", err)
}
