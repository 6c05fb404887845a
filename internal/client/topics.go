package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// spreadMax is how long a change is given to reach all brokers. One that is down must not hold a command up.
	spreadMax   = time.Second
	spreadPause = 5 * time.Millisecond
)

// ExistingTopics describes topics that must all exist. Without names it describes all but the internal ones.
func (c *Cluster) ExistingTopics(ctx context.Context, names ...string) (kadm.TopicDetails, error) {
	topics, err := c.ListTopics(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("look up topics: %w", err)
	}
	for _, t := range topics.Sorted() {
		if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			return nil, Explain(t.Err, fmt.Sprintf("there is no topic %q", t.Topic))
		}
		if t.Err != nil {
			return nil, fmt.Errorf("topic %q: %w", t.Topic, t.Err)
		}
	}
	return topics, nil
}

// TopicSettings are all settings of a topic, in order of their names.
func (c *Cluster) TopicSettings(ctx context.Context, topic string) ([]kadm.Config, error) {
	all, err := c.DescribeTopicConfigs(ctx, topic)
	var found kadm.ResourceConfig
	if err == nil {
		found, err = all.On(topic, func(r *kadm.ResourceConfig) error { return Explain(r.Err, r.ErrMessage) })
	}
	if err != nil {
		return nil, fmt.Errorf("settings of topic %s: %w", topic, err)
	}
	slices.SortFunc(found.Configs, func(a, b kadm.Config) int { return cmp.Compare(a.Key, b.Key) })
	return found.Configs, nil
}

// AwaitPartitions waits a little until every broker shows the topics with so many partitions, 0 for
// a deleted one. The next command may ask any broker, and should see what this one has changed.
func (c *Cluster) AwaitPartitions(ctx context.Context, want map[string]int32) {
	ctx, cancel := context.WithTimeout(ctx, spreadMax)
	defer cancel()
	brokers, err := c.ListBrokers(ctx)
	if err != nil || len(want) == 0 {
		return
	}
	request := kmsg.NewPtrMetadataRequest()
	for name := range want {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	lags := func(t kmsg.MetadataResponseTopic) bool {
		return t.Topic != nil && len(t.Partitions) != int(want[*t.Topic])
	}
	for len(brokers) > 0 && ctx.Err() == nil {
		if answer, err := request.RequestWith(ctx, c.Broker(brokers[0].NodeID)); err == nil && slices.ContainsFunc(answer.Topics, lags) {
			<-time.After(spreadPause)
		} else {
			brokers = brokers[1:]
		}
	}
}

// Explain is the broker's own message for an error, if it has given one.
func Explain(err error, message string) error {
	if err != nil && message != "" {
		return explainedError{err, message}
	}
	return err
}

// explainedError has other words for an error, which errors.Is still finds.
type explainedError struct {
	cause   error
	message string
}

func (e explainedError) Error() string { return e.message }
func (e explainedError) Unwrap() error { return e.cause }
