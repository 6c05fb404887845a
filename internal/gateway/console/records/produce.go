package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/producer"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/schema/serde"
)

const (
	acknowledgeMax = 8 * time.Second
	// producedPartitionsMax is how many partitions' producer ids the console keeps.
	producedPartitionsMax = 4096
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
	r := &producer.Record{Timestamp: model.TimestampOf(time.Now())}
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
			r.Headers = append(r.Headers, record.Header{Key: name, Value: h.Value})
		}
	}
	partition := *cmp.Or(d.Partition, new(int32(absent)))
	if partition != absent {
		r.Partition = &partition
	}
	if _, err := findTopic(ctx, c, d.Topic, int64(partition)); err != nil {
		return place{}, err
	}
	if err := s.throttles.await(ctx, c.Principal); err != nil {
		return place{}, err
	}
	if err := s.write(ctx, c, d.Topic, r); err != nil {
		return place{}, explainProduce(err)
	}
	return place{*r.Partition, r.Offset}, nil
}

// write writes a record with a client of its own, because a broker holds back the connection that it has throttled.
func (s *service) write(ctx context.Context, c endpoint.Call, topic string, r *producer.Record) error {
	c.Options.Tuning = append(slices.Clip(c.Options.Tuning), kgo.WithHooks(throttleHook{&s.throttles, c.Principal}))
	cluster, err := client.New(c.Options)
	if err != nil {
		return err
	}
	defer cluster.Close()
	ctx, cancel := context.WithTimeout(ctx, acknowledgeMax)
	defer cancel()
	t, err := cluster.FindTopic(ctx, topic, false)
	if err != nil {
		return err
	}
	s.producers.Produce(ctx, cluster, t, []*producer.Record{r}, rand.Int())
	if r.Err != nil && ctx.Err() != nil { // it was retried until the end
		return ctx.Err()
	}
	return r.Err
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

// explainProduce turns a producer error into a message for the user.
func explainProduce(err error) error {
	switch {
	case errors.Is(err, kerr.InvalidRecord):
		return endpoint.Invalid("The topic refuses the record: %v", err)
	case errors.Is(err, kerr.PolicyViolation):
		return endpoint.Conflict("The topic takes no records: %v", err)
	case errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(producer.UncertainError)):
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
