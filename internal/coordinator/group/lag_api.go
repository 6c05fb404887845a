package group

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/relay"
)

// Leaders is the node's relay.Relay.
type Leaders interface {
	Bounds(ctx context.Context, readers []relay.Position) []relay.Bounds
}

const (
	// lagWaitMax bounds the wait for share groups' states, and then that for the leaders. Prometheus
	// gives a scrape ten seconds.
	lagWaitMax = time.Second
	// lagStatesMax is how many share groups' states are asked for at a time.
	lagStatesMax = 64
)

// Standing is a group with its lag.
type Standing struct {
	Summary
	Lag insight.Lag
}

// whereabouts are how far a group has got. An offset is a state with nothing but a start.
type whereabouts struct {
	Summary
	states []sharestate.Result
	err    error // the states are not known
}

// Standings measures the named groups, or all, as far as this node coordinates them. They are in
// the order of their ids. What no node has told in time is left unknown. Each measurement is also
// a sample for Trend.
func (c *Coordinator) Standings(ctx context.Context, ids ...string) []Standing {
	image := c.image()
	var groups []whereabouts
	c.runtime.Inspect(func(m *machine) {
		wanted := slices.Values(ids)
		if len(ids) == 0 {
			wanted = maps.Keys(m.groups)
		}
		for id := range wanted {
			if g := m.groups[id]; g != nil {
				groups = append(groups, whereabouts{Summary: m.summaryOf(g), states: g.offsets.asStates(image)})
			}
		}
	})
	slices.SortFunc(groups, func(a, b whereabouts) int { return strings.Compare(a.ID, b.ID) })
	c.addShareStates(ctx, groups)
	logs := c.askLeaders(ctx, image, groups)
	list, now := make([]Standing, len(groups)), time.Now()
	for i, g := range groups {
		if list[i].Summary = g.Summary; g.err == nil {
			list[i].Lag = lagOf(now, image, g.states, logs[:len(g.states)])
		}
		if ctx.Err() == nil { // an asker who has left must not cause a gap
			c.trends.Add(now, g.ID, list[i].Lag)
		}
		logs = logs[len(g.states):]
	}
	return list
}

// WatchLag has all groups measured regularly, for some hours from now.
func (c *Coordinator) WatchLag() { c.sampler.Want() }

// Trend returns the lag that this node has measured of a group, in the topics that are shown.
func (c *Coordinator) Trend(id string, shown func(topic string) bool) insight.Trend {
	return c.trends.Of(time.Now(), id, shown)
}

func (o offsets) asStates(image *meta.Image) (states []sharestate.Result) {
	for name, partitions := range o {
		t := image.Topics.ByName(name)
		for p, one := range partitions {
			if t != nil && one.isOf(t.ID) {
				states = append(states, sharestate.Result{State: sharestate.State{Key: sharestate.Key{Topic: t.ID, Partition: p}, Start: one.offset}})
			}
		}
	}
	return states
}

func (c *Coordinator) addShareStates(ctx context.Context, groups []whereabouts) {
	ctx, cancel := context.WithTimeout(ctx, lagWaitMax)
	defer cancel()
	var asking sync.WaitGroup
	turns := make(chan struct{}, lagStatesMax)
	for i := range groups {
		if g := &groups[i]; g.Type == Share {
			turns <- struct{}{}
			asking.Go(func() {
				g.states, g.err = c.shareStates.Describe(ctx, g.ID)
				<-turns
			})
		}
	}
	asking.Wait()
}

// askLeaders returns the bounds for all states of all groups, in their order.
func (c *Coordinator) askLeaders(ctx context.Context, image *meta.Image, groups []whereabouts) []relay.Bounds {
	var readers []relay.Position
	for _, g := range groups {
		for _, s := range g.states {
			readers = append(readers, relay.Position{Target: relay.TargetIn(image, s.Topic, s.Partition), Offset: s.Start})
		}
	}
	if len(readers) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lagWaitMax)
	defer cancel()
	return c.leaders.Bounds(ctx, readers)
}

func lagOf(now time.Time, image *meta.Image, states []sharestate.Result, logs []relay.Bounds) insight.Lag {
	lag := make(insight.Lag, 0, len(states))
	for i, s := range states {
		t, log := image.Topics.ByID(s.Topic), logs[i]
		if t == nil || s.Start < 0 {
			continue
		}
		p := insight.PartitionLag{Topic: t.Name, Partition: s.Partition, Offset: s.Start}
		if log.End != model.NoOffset {
			// The leader leaves out markers, and the state what was acknowledged out of order.
			p.End, p.Records = new(log.End), new(min(log.Unread, s.Lag(log)))
			if *p.Records == 0 {
				p.Seconds = new(0.0)
			} else if log.Since >= 0 {
				p.Seconds = new(float64(max(model.TimestampOf(now)-log.Since, 0)) / 1000)
			}
		}
		lag = append(lag, p)
	}
	slices.SortFunc(lag, insight.PartitionLag.Compare)
	return lag
}
