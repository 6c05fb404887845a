package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// Subscription is what a group's members consume. If they cannot be asked, it is any topic.
type Subscription struct {
	topics []string
	any    bool
}

// HasMembers reports whether the group may have members that consume anything.
func (s Subscription) HasMembers() bool { return s.any || len(s.topics) > 0 }

// Has reports whether the members may consume a topic.
func (s Subscription) Has(topic string) bool { return s.any || slices.Contains(s.topics, topic) }

// Subscriptions returns what the members of groups consume. states has each group's state from ListGroups, which is "" before
// Kafka 2.6. The error is for such a group that cannot be described: it may have members, but has an empty subscription.
func (c *Cluster) Subscriptions(ctx context.Context, states map[string]string) (found map[string]Subscription, failure error) {
	found = make(map[string]Subscription)
	unresolved := maps.Clone(states)
	maps.DeleteFunc(unresolved, func(_, state string) bool { return state == "Empty" || state == "Dead" })
	if len(unresolved) == 0 {
		return found, nil
	}
	classic, err := c.DescribeGroups(ctx, slices.Collect(maps.Keys(unresolved))...) // it may have some despite an error
	for id, state := range unresolved {
		g, described := classic[id]
		switch {
		case described && g.Err == nil && g.State != "Dead":
			var s Subscription
			for _, member := range g.Members {
				if joined, ok := member.Join.AsConsumer(); ok && len(joined.Topics) > 0 {
					s.topics = append(s.topics, joined.Topics...)
				} else {
					s.any = true // as during a rebalance
				}
			}
			found[id] = s
			delete(unresolved, id)
		case state == "": // that Kafka has only classic groups
			failure = cmp.Or(failure, g.Err, err)
			delete(unresolved, id)
		default:
			found[id] = Subscription{any: true}
		}
	}
	if len(unresolved) == 0 {
		return found, failure
	}
	consumer, _ := c.DescribeConsumerGroups(ctx, slices.Collect(maps.Keys(unresolved))...)
	for id, g := range consumer {
		var s Subscription
		for _, member := range g.Members {
			s.topics = slices.Concat(s.topics, member.SubscribedTopics, member.Assignment.Topics(), member.TargetAssignment.Topics())
		}
		if g.Err == nil {
			found[id] = s
		}
	}
	return found, cmp.Or(failure, context.Cause(ctx))
}
