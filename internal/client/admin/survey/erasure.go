package survey

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// Erasure says when the deleted records of some topics leave the object store.
type Erasure struct {
	// Tiered are the topics that are copied or have a remote log. The others have had one.
	Tiered, others []string
	millis         int64 // 0: unknown, or there is no store
	obstacles      []string
	// url is the cluster's remote.storage.url, and borrowed is nodeinfo.Store.Borrowed.
	url      string
	borrowed []string
}

// AskErasure asks all nodes: their settings may differ, and only the controller knows whether the sweep works. The result
// is empty for Kafka.
func AskErasure(ctx context.Context, c *client.Cluster, topics ...string) Erasure {
	q := nodeinfo.Request{Layout: true, Store: true}
	if len(topics) == 1 {
		q.Topic = topics[0]
	}
	first := q.Report(ctx, c)
	if first == nil || first.Layout == nil {
		return Erasure{}
	}
	reports := []*nodeinfo.Report{first}
	if first.Store != nil {
		brokers, err := c.ListBrokers(ctx)
		ids := slices.DeleteFunc(brokers.NodeIDs(), func(id int32) bool { return id == first.Node })
		others := make([]*nodeinfo.Report, len(ids))
		var asking sync.WaitGroup
		for i, id := range ids {
			asking.Go(func() { others[i] = nodeinfo.Request{Store: true}.Report(ctx, c.Broker(id)) })
		}
		asking.Wait()
		reports = append(reports, others...)
		if err != nil {
			reports = append(reports, nil)
		}
	}
	return erasureOf(reports, topics)
}

// erasureOf sums up reports, of which the first has the layout. nil stands for a node that has not answered.
func erasureOf(reports []*nodeinfo.Report, topics []string) (e Erasure) {
	for _, t := range reports[0].Layout.Topics {
		switch {
		case !slices.Contains(topics, t.Name):
		case t.Tiered:
			e.Tiered = append(e.Tiered, t.Name)
		case t.WasTiered:
			e.others = append(e.others, t.Name)
		}
	}
	if reports[0].Store == nil {
		return e
	}
	e.url, e.borrowed = reports[0].Store.URL, reports[0].Store.Borrowed
	for _, r := range reports {
		if r != nil && r.Store != nil {
			e.millis = max(e.millis, r.Store.DeletionMillis)
		}
		if what := obstacleIn(r); what != "" && !slices.Contains(e.obstacles, what) {
			e.obstacles = append(e.obstacles, what)
		}
	}
	return e
}

// obstacleIn returns why a node may keep deleted records in the store, or "".
func obstacleIn(r *nodeinfo.Report) string {
	if r == nil {
		return "a node does not answer"
	}
	switch s := r.Store; {
	case s == nil || s.URL == "":
		return "a node has no remote.storage.url"
	case s.Doubt != nil:
		return "a node cannot rely on the store"
	case s.Failure != nil:
		return "the store fails"
	case s.PointFailure != nil && time.Since(time.UnixMilli(s.PointFailure.Since)).Milliseconds() > s.LagMax:
		return "restore points fail"
	case s.SweepFailure != nil:
		return "the sweep leaves objects behind"
	case s.Damaged != nil || s.Unrecoverable != nil:
		return "objects are missing or damaged"
	case s.DueSince > 0 && time.Since(time.UnixMilli(s.DueSince)) > dueTooLong:
		return "copying is behind"
	}
	return ""
}

// Sentences describes the erasure. from follows a duration, and says when that starts.
func (e Erasure) Sentences(from string) (all []string) {
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	within := roundUpDuration(e.millis)
	switch {
	case len(e.Tiered) == 0:
	case e.millis == 0:
		say("Deleted records of %s stay in the object store for a while. Seeing how long needs DESCRIBE on the cluster.", Some(e.Tiered))
	case len(e.obstacles) > 0:
		say("Deleted records of %s stay in the object store for an unknown time, because %s (see chronik cluster health). "+
			"Otherwise they need up to %s.", Some(e.Tiered), Some(e.obstacles), within)
	default:
		say("Deleted records of %s leave the object store within %s %s, unless the cluster or the store is down, or the bucket "+
			"locks objects or keeps old versions.", Some(e.Tiered), within, from)
	}
	if len(e.others) > 0 {
		say("Tiering is off for %s. What was copied earlier stays in the object store until the restore points of that time expire.",
			Some(e.others))
	}
	for _, url := range e.borrowed {
		if url == e.url {
			say("What was restored from %s stays there until this cluster takes it over.", url)
		} else {
			say("What was restored from %s stays there until you delete it, since this cluster deletes only at its own "+
				"remote.storage.url. chronik doctor shows what to do first.", url)
		}
	}
	return all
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
