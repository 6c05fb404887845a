package topic

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/tools/cli"
)

// tieredAmong returns the named topics that are tiered, and the store's state if the client is authorized to see it.
// Both are nil for Kafka and older chronik nodes.
func tieredAmong(ctx context.Context, c *client.Cluster, names ...string) (tiered []string, store *nodeinfo.Store) {
	ctx, cancel := context.WithTimeout(ctx, figuresWaitMax)
	defer cancel()
	q := nodeinfo.Request{Layout: true, Store: true}
	if len(names) == 1 {
		q.Topic = names[0]
	}
	r := q.Report(ctx, c)
	if r == nil || r.Layout == nil {
		return nil, nil
	}
	for _, t := range r.Layout.Topics {
		if t.Tiered && slices.Contains(names, t.Name) {
			tiered = append(tiered, t.Name)
		}
	}
	return tiered, r.Store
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
			asking.Go(func() { *report = nodeinfo.Request{Logs: true, Topic: t.Topic}.Report(ctx, c.Broker(p.Leader)) })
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
	if tiered, _ := tieredAmong(ctx, c, topic); len(tiered) == 0 {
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

// noteKeptInStore tells the user how long deleted records stay in the object store, if any of the topics is tiered.
// from is the phrase after the duration, and says when that time starts.
func noteKeptInStore(ctx context.Context, env *cli.Env, c *client.Cluster, from string, topics ...string) {
	tiered, store := tieredAmong(ctx, c, topics...)
	if len(tiered) == 0 {
		return
	}
	if store == nil {
		env.Notef("Deleted records of %s stay in the object store for a while. Seeing how long needs DESCRIBE on the cluster.",
			survey.Some(tiered))
		return
	}
	env.Notef("Deleted records of %s leave the object store within %s %s.",
		survey.Some(tiered), roundUpDuration(store.DeletionMillis), from)
	for _, url := range store.Borrowed {
		env.Notef("What was restored from %s stays there until this cluster takes it over.", url)
	}
}

// roundUpDuration formats milliseconds as whole days, hours or minutes, rounded up, and as at least "2 minutes".
func roundUpDuration(millis int64) string {
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "days"}, {time.Hour, "hours"}, {time.Minute, "minutes"}} {
		if each := unit.length.Milliseconds(); millis > 2*each {
			return fmt.Sprintf("%d %s", (millis-1)/each+1, unit.name)
		}
	}
	return "2 minutes"
}
