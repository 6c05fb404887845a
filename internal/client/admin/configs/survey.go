package configs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// othersTimeout is how long AskAll waits for the other nodes once node first has answered.
const othersTimeout = 1500 * time.Millisecond

// AskAll asks all brokers that node first knows, concurrently, and merges their settings. If the resource is a broker,
// each is asked about itself. silent lists the nodes that failed to answer.
func AskAll(
	ctx context.Context, c *client.Cluster, first int32, resource kmsg.DescribeConfigsRequestResource,
) (_ []Setting, silent []int32, _ error) {
	ask := kmsg.NewPtrDescribeClusterRequest()
	ask.IncludeFencedBrokers = true
	cluster, err := ask.RequestWith(ctx, c.Broker(first))
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers, failures := make([][]Setting, len(cluster.Brokers)), make([]error, len(cluster.Brokers))
	var asking sync.WaitGroup
	for i, b := range cluster.Brokers {
		if b.IsFenced && b.NodeID != first {
			failures[i] = kerr.BrokerNotAvailable
			continue
		}
		own := resource
		if own.ResourceType == kmsg.ConfigResourceTypeBroker {
			own.ResourceName = fmt.Sprint(b.NodeID)
		}
		asking.Go(func() {
			answers[i], failures[i] = Ask(ctx, c, b.NodeID, own)
			if b.NodeID == first {
				time.AfterFunc(othersTimeout, cancel)
			}
		})
	}
	asking.Wait()
	silent = []int32{}
	for i, b := range cluster.Brokers {
		if failures[i] != nil {
			silent = append(silent, b.NodeID)
		}
		if b.NodeID == first {
			err = failures[i]
		}
	}
	if !slices.Contains(failures, nil) {
		return nil, nil, cmp.Or(err, errors.New("no node answers"))
	}
	return Merge(answers...), silent, nil
}
