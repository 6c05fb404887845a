package service

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

// Leaders asks partition leaders how much of their logs is left after a position. relay.Relay implements it.
type Leaders interface {
	Bounds(ctx context.Context, positions []relay.Position) []relay.Bounds
}

const (
	// lagWaitMax bounds the wait for share group states, and separately the wait for the leaders.
	// Prometheus allows a scrape ten seconds.
	lagWaitMax = time.Second
	// lagStatesMax is how many share groups' states are requested at a time.
	lagStatesMax = 64
	// uncommittedMax bounds the partitions without an offset in one measurement, for one tenant. Nothing else does: they take no
	// memory, and every group may subscribe to every topic.
	uncommittedMax = 200_000
)

var errTooManyUncommitted = errors.New("too many partitions have no offset")

// MeasureLag measures the lag of the named groups, or of all, that this node coordinates, and returns them sorted by id.
// Lag that no node has reported in time is left unknown. Each measurement is also recorded for Trend.
func (c *Coordinator) MeasureLag(ctx context.Context, ids ...string) []group.LagSummary {
	image := c.image()
	var groups []group.Progress
	c.runtime.Inspect(func(m *machine) { groups = m.AppendProgress(groups, image, ids) })
	slices.SortFunc(groups, func(a, b group.Progress) int { return strings.Compare(a.ID, b.ID) })
	errs := c.addShareStates(ctx, groups)
	addUncommitted(groups, errs, uncommittedMax, image.ACLs)
	logs := c.askLeaders(ctx, image, groups)
	list, now := make([]group.LagSummary, len(groups)), time.Now()
	for i, g := range groups {
		list[i].Summary = g.Summary
		if errs[i] == nil {
			list[i].Lag = lagOf(now, image, &g, logs[:len(g.States)])
			list[i].Lag.LeaveOutChangelogs(subscriptionOf(&g, image))
		}
		if ctx.Err() == nil { // a cancelled request must not put a gap into the trend
			c.trends.Add(now, g.ID, list[i].Lag)
		}
		logs = logs[len(g.States):]
	}
	return list
}

func subscriptionOf(g *group.Progress, image *meta.Image) insight.Subscription {
	return insight.Subscription{
		Group: g.ID,
		Has:   func(topic string) bool { return slices.Contains(g.Consumed, image.Topics.ByName(topic)) },
		CleanupPolicy: func(topic string) string {
			return image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: topic})["cleanup.policy"]
		},
	}
}

// WatchLag has the lag of all groups measured periodically for the next hours.
func (c *Coordinator) WatchLag() { c.sampler.Want() }

// Trend returns the lag that this node has measured for a group, summed over the topics that shown accepts.
func (c *Coordinator) Trend(id string, shown func(topic string) bool) insight.Trend {
	return c.trends.Of(time.Now(), id, shown)
}

// addShareStates fills in the states of the share groups. It returns one error for each group.
func (c *Coordinator) addShareStates(ctx context.Context, groups []group.Progress) []error {
	ctx, cancel := context.WithTimeout(ctx, lagWaitMax)
	defer cancel()
	var requests sync.WaitGroup
	errs, slots := make([]error, len(groups)), make(chan struct{}, lagStatesMax)
	for i := range groups {
		if g := &groups[i]; g.Type == group.Share {
			slots <- struct{}{}
			requests.Go(func() {
				g.States, errs[i] = c.shareStates.Describe(ctx, g.ID)
				<-slots
			})
		}
	}
	requests.Wait()
	return errs
}

// uncommitted is the Start of a partition that is consumed and has no offset. Other negative values have no lag: they are
// sharestate.NoStart, or what a client has committed.
const uncommitted model.Offset = math.MinInt64

// addUncommitted adds a state for each consumed partition without an offset, first to the groups that have members.
// Tenants share the room by the rule of quota.Pool. A group for which there is none gets an error.
func addUncommitted(groups []group.Progress, errs []error, room int64, acls acl.Set) {
	pool, tenantOf := quota.NewPool[string](room), acls.Tenants(acl.Group, acl.Read)
	for _, active := range []bool{true, false} {
		for i := range groups {
			if g := &groups[i]; len(g.Consumed) > 0 && (g.Members > 0) == active {
				tenant := tenantOf(g.ID)
				missing, ok := uncommittedOf(g, func(count int) bool { return count <= 0 || pool.Admits(tenant, int64(count), 0) })
				if !ok {
					errs[i] = errTooManyUncommitted
				}
				g.States = append(g.States, missing...)
				pool.Add(tenant, int64(len(missing)))
			}
		}
	}
}

// uncommittedOf returns the states that a group lacks, or false if they are more than room.
func uncommittedOf(g *group.Progress, fits func(count int) bool) (missing []sharestate.Result, ok bool) {
	has, wanted := make(map[sharestate.Key]bool, len(g.States)), 0
	for _, s := range g.States {
		has[s.Key] = true
	}
	for _, t := range g.Consumed {
		wanted += len(t.Partitions)
	}
	if !fits(wanted - len(has)) {
		return nil, false
	}
	for _, t := range g.Consumed {
		for p := range t.Partitions {
			if key := (sharestate.Key{Topic: t.ID, Partition: model.Partition(p)}); !has[key] {
				missing = append(missing, sharestate.Result{Key: key, Start: uncommitted})
			}
		}
	}
	return missing, true
}

// askLeaders returns the log bounds for every state of every group, in that order. It asks once for groups that are at the
// same position.
func (c *Coordinator) askLeaders(ctx context.Context, image *meta.Image, groups []group.Progress) []relay.Bounds {
	var positions []relay.Position
	var order []int
	indexOf := make(map[relay.Position]int)
	for _, g := range groups {
		for _, s := range g.States {
			at := relay.Position{Target: relay.TargetIn(image, s.Topic, s.Partition), Offset: s.Start}
			if s.Start == uncommitted {
				at.Offset = 0 // the leader counts from the start of its log
			}
			if _, asked := indexOf[at]; !asked {
				indexOf[at], positions = len(positions), append(positions, at)
			}
			order = append(order, indexOf[at])
		}
	}
	if len(positions) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lagWaitMax)
	defer cancel()
	answers, logs := c.leaders.Bounds(ctx, positions), make([]relay.Bounds, len(order))
	for i, at := range order {
		logs[i] = answers[at]
	}
	return logs
}

func lagOf(now time.Time, image *meta.Image, g *group.Progress, logs []relay.Bounds) insight.Lag {
	lag := make(insight.Lag, 0, len(g.States))
	subscribed := make(map[*meta.Topic]bool, len(g.Subscribed))
	for _, t := range g.Subscribed {
		subscribed[t] = true
	}
	for i, s := range g.States {
		t, log := image.Topics.ByID(s.Topic), logs[i]
		if t == nil || s.Start < 0 && s.Start != uncommitted {
			continue
		}
		p := insight.PartitionLag{Topic: t.Name, Partition: s.Partition, Offset: s.Start, Waiting: s.Waiting}
		if s.Start == uncommitted {
			p.Offset, s.Start = model.NoOffset, log.Start
		}
		if log.End != model.NoOffset {
			// The leader's count leaves out transaction markers. The state's count leaves out records that were
			// acknowledged out of order.
			p.End, p.Records = new(log.End), new(min(log.Unread, s.Lag(log)))
			// Behind a record that waits for a retry, most offsets may be finished.
			unfinished := log.End - s.Start - model.Offset(s.Complete)
			p.Deleted, p.Blocked = int64(max(min(log.Start-s.Start, unfinished), 0)), log.Blocked
			p.Waiting = min(p.Waiting, *p.Records)
			if *p.Records == 0 {
				p.Seconds = new(0.0)
			} else if log.Since >= 0 {
				p.Seconds = new(float64(max(model.TimestampOf(now)-log.Since, 0)) / 1000)
			}
			if len(subscribed) == 0 || subscribed[t] { // the offsets of a topic that is no longer read stand still for good
				p.Pace = paceOf(now, g, s, log, p)
			}
		}
		lag = append(lag, p)
	}
	slices.SortFunc(lag, insight.PartitionLag.Compare)
	return lag
}
