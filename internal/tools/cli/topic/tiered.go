package topic

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/trim"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/tools/cli"
)

// noStore is the reason why records wait on a leader without remote.storage.url. It does not count their bytes.
const noStore = "no-store"

// isTiered reports whether a topic is tiered. That is false for Kafka.
func isTiered(ctx context.Context, c *client.Cluster, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, figuresWaitMax)
	defer cancel()
	r := nodeinfo.Request{Layout: true, Topic: name}.Report(ctx, c)
	return r != nil && r.Layout != nil && slices.ContainsFunc(r.Layout.Topics, func(t nodeinfo.Topic) bool { return t.Tiered })
}

// remoteParts fetches the state of a topic's remote logs from the leaders, by partition. It omits partitions that are
// not tiered, or whose leader does not respond.
func remoteParts(ctx context.Context, c *client.Cluster, t kadm.TopicDetail) map[int32]*nodeinfo.Remote {
	var asking sync.WaitGroup
	reports := map[int32]**nodeinfo.Report{}
	for _, p := range t.Partitions {
		if p.Leader >= 0 && reports[p.Leader] == nil {
			report := new(*nodeinfo.Report)
			reports[p.Leader] = report
			asking.Go(func() {
				*report = nodeinfo.Request{Logs: true, Store: true, Topic: t.Topic}.Report(ctx, c.Broker(p.Leader))
			})
		}
	}
	asking.Wait()
	parts := map[int32]*nodeinfo.Remote{}
	for leader, report := range reports {
		if *report == nil {
			continue
		}
		for _, log := range (*report).Logs {
			if log.Remote != nil && t.Partitions[log.Partition].Leader == leader {
				if store := (*report).Store; store != nil && store.URL == "" {
					log.Remote.WaitingBytes, log.Remote.Reason = -1, noStore
				}
				parts[log.Partition] = log.Remote
			}
		}
	}
	return parts
}

// noteRemoteRead tells the user how many offsets of a read come from the object store, which is slower and may cost money.
func noteRemoteRead(ctx context.Context, env *cli.Env, topic string, ranges []scan.Range) {
	ctx, cancel := context.WithTimeout(ctx, figuresWaitMax)
	defer cancel()
	c, topics, err := find(ctx, env, topic)
	if err != nil {
		return
	}
	if !isTiered(ctx, c, topic) {
		return
	}
	var remote int64
	parts := remoteParts(ctx, c, topics[topic])
	for _, r := range ranges {
		if part := parts[r.Partition]; part != nil {
			remote += max(0, min(r.To, part.LocalStart)-r.From)
		}
	}
	if remote > 0 {
		env.Notef("%d of the %d offsets are read from the object store; -o reads fewer.", remote, scan.Offsets(ranges))
	}
}

// noteKeptInStore tells the user how long deleted records stay in the object store, and reports whether any of the topics
// is tiered. from is the phrase after the duration, and says when that time starts.
func noteKeptInStore(ctx context.Context, env *cli.Env, c *client.Cluster, from string, topics ...string) (tiered bool) {
	ctx, cancel := context.WithTimeout(ctx, figuresWaitMax)
	defer cancel()
	erasure := survey.AskErasure(ctx, c, topics...)
	for _, sentence := range erasure.Sentences(from) {
		env.Notef("%s", sentence)
	}
	return len(erasure.Tiered) > 0
}

// noteSplitBatches names the trimmed records that are not erased, because batches are stored whole. That takes a read of
// the batch at each new start. Without one, it states the rule.
func noteSplitBatches(ctx context.Context, env *cli.Env, c *client.Cluster, plan *trim.Plan) {
	ctx, cancel := context.WithTimeout(ctx, figuresWaitMax)
	defer cancel()
	var starts []scan.Range
	for _, p := range plan.Partitions {
		if p.SplitsLog() {
			starts = append(starts, scan.Range{Topic: plan.Topic, Partition: p.Partition, From: p.To, To: p.To + 1})
		}
	}
	var split []string
	reader := scan.Reader{Cluster: c, Uncommitted: true, PartitionBytes: 1}
	err := reader.Read(ctx, starts, scan.Visitor{Batch: func(r scan.Range, b record.Batch) error {
		if int64(b.BaseOffset()) < r.From && r.From <= int64(b.LastOffset()) {
			split = append(split, fmt.Sprintf("offsets %d to %d of partition %d (--before %d erases them)",
				b.BaseOffset(), r.From-1, r.Partition, b.LastOffset()+1))
		}
		return nil
	}})
	slices.Sort(split)
	if err != nil {
		env.Notef("%s.", trim.SharedBatches)
	} else if len(split) > 0 {
		env.Notef("%s: %s.", trim.SharedBatches, survey.Some(split))
	}
}

// storeWatch tells a group's member why it gets no records. Its client retries a failing object store silently.
type storeWatch struct {
	env   *cli.Env
	empty atomic.Int32 // fetches that the store has left empty since the last record
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (w *storeWatch) OnBrokerThrottle(_ kgo.BrokerMetadata, wait time.Duration, _ bool) {
	if wait == scan.StoreThrottle && w.empty.Add(1) == int32(scan.StoreWaitMax/groupFetchWait) {
		w.env.Notef("Still trying to read: %v", scan.StoreError{})
	}
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (w *storeWatch) OnFetchBatchRead(kgo.BrokerMetadata, string, int32, kgo.FetchBatchMetrics) {
	w.empty.Store(0)
}
