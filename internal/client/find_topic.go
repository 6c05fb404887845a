package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// The pause before a retry doubles from retryPauseMin to retryPauseMax.
	retryPauseMin = 5 * time.Millisecond
	retryPauseMax = 250 * time.Millisecond
	// topicBytesMax is Kafka's limit for a name.
	topicBytesMax = 249
)

// Retry calls try until it says that it is done, or ctx ends. It returns the last error that says more than that.
func Retry(ctx context.Context, try func() (done bool, _ error)) (last error) {
	_ = retry.Backoff{Min: retryPauseMin, Max: retryPauseMax}.Until(ctx, func() bool {
		done, err := try()
		if err == nil || last == nil || ctx.Err() == nil {
			last = err
		}
		return done
	})
	return last
}

// IsRetriable reports whether a request to a broker may succeed if it is sent again.
func IsRetriable(err error) bool {
	code, refused := errors.AsType[*kerr.Error](err)
	return !refused || code.Retriable
}

// TopicMetadata is a topic's metadata, with its partitions in order.
type TopicMetadata = kmsg.MetadataResponseTopic

// FindTopic asks for a topic. With create, the cluster may create it as it does for any producer.
func (c *Cluster) FindTopic(ctx context.Context, name string, create bool) (found *TopicMetadata, _ error) {
	if len(name) > topicBytesMax {
		return nil, kerr.InvalidTopicException
	}
	err := Retry(ctx, func() (bool, error) {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics, request.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &name}}, create
		response, err := request.RequestWith(ctx, c)
		if err != nil {
			return true, err // kgo has retried
		} else if len(response.Topics) != 1 {
			return true, errors.New("the metadata has another topic")
		}
		found = &response.Topics[0]
		if err = kerr.ErrorForCode(found.ErrorCode); err == nil && len(found.Partitions) == 0 {
			err = kerr.LeaderNotAvailable
		}
		return !errors.Is(err, kerr.LeaderNotAvailable), err
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	return found, nil
}
