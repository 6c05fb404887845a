package promote

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

// This file finds out what the source's consumers and transactional producers are doing.

// transactionsShown bounds the transactions that a plan or an error names.
const transactionsShown = 10

// subscription is what a group's members consume. If they cannot be asked, it is any topic.
type subscription struct {
	topics []string
	any    bool
}

func (s subscription) has(topic string) bool { return s.any || slices.Contains(s.topics, topic) }

// subscriptions returns what the members of groups consume at the source. A group that has no members, or whose state
// is unknown, consumes nothing.
func (p *promotion) subscriptions(ctx context.Context, groups []site.Group) map[string]subscription {
	ctx, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	found := make(map[string]subscription)
	unresolved := make(map[string]bool)
	for _, g := range groups {
		if g.State != "Empty" && g.State != "Dead" {
			found[g.ID] = subscription{any: g.State != ""} // ListGroups has the state only since Kafka 2.6
			unresolved[g.ID] = true
		}
	}
	if len(unresolved) == 0 {
		return found
	}
	classic, _ := p.Client.DescribeGroups(ctx, slices.Collect(maps.Keys(unresolved))...) // it may have some despite an error
	for id, g := range classic {
		if g.Err != nil || g.State == "Dead" {
			continue
		}
		var s subscription
		for _, member := range g.Members {
			if joined, ok := member.Join.AsConsumer(); ok && len(joined.Topics) > 0 {
				s.topics = append(s.topics, joined.Topics...)
			} else {
				s.any = true // as during a rebalance
			}
		}
		found[id] = s
		delete(unresolved, id)
	}
	if len(unresolved) == 0 {
		return found
	}
	consumer, _ := p.Client.DescribeConsumerGroups(ctx, slices.Collect(maps.Keys(unresolved))...)
	for id, g := range consumer {
		var s subscription
		for _, member := range g.Members {
			s.topics = slices.Concat(s.topics, member.SubscribedTopics, member.Assignment.Topics(), member.TargetAssignment.Topics())
		}
		if g.Err == nil {
			found[id] = s
		}
	}
	return found
}

// consumedAtSource returns those of a lowered snapshot's offsets whose topic the group's members still consume.
func (p *promotion) consumedAtSource(ctx context.Context, s *snapshot) map[site.GroupTopic]bool {
	ids := groupsOf(maps.Keys(s.positions))
	subscribed := p.subscriptions(ctx, slices.DeleteFunc(slices.Clone(s.listed), func(g site.Group) bool {
		_, hasOffsets := slices.BinarySearch(ids, g.ID)
		return !hasOffsets
	}))
	consumed := make(map[site.GroupTopic]bool)
	for key := range s.positions {
		if subscribed[key.Group].has(key.Topic) {
			consumed[key] = true
		}
	}
	return consumed
}

// mayHideGroups reports whether the mirror is meant to copy any group, but its login may not describe any group. The
// source then omits groups from its list without an error.
func (p *promotion) mayHideGroups(ctx context.Context) bool {
	id := "chronik-mirror-" + rand.Text()
	if !p.Filter.Group(id) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	// Any broker checks the permission. Asking for the coordinator could create the source's offsets topic.
	for _, broker := range p.Source.DiscoveredBrokers() {
		resp, err := (&kmsg.DescribeGroupsRequest{Groups: []string{id}}).RequestWith(ctx, broker)
		if err == nil && len(resp.Groups) > 0 {
			return resp.Groups[0].ErrorCode == kerr.GroupAuthorizationFailed.Code
		}
	}
	return false
}

// openTransactions returns the source's open transactions that include one of topics, as far as the source tells.
func (p *promotion) openTransactions(ctx context.Context, topics map[string]bool) (open []kadm.DescribedTransaction) {
	ctx, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	listed, _ := p.Client.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
	if len(listed) == 0 {
		return nil
	}
	described, _ := p.Client.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	return slices.DeleteFunc(described.Sorted(), func(t kadm.DescribedTransaction) bool {
		return !slices.ContainsFunc(t.Topics.Topics(), func(name string) bool { return topics[name] })
	})
}

// splitTransactions returns a warning for each open transaction that writes to topics, and also to others that stay at
// the source. The promotion waits for its end, but its producer's next one cannot be atomic.
func (p *promotion) splitTransactions(ctx context.Context, topics []*meta.Topic) (warnings []mirrorjob.Condition) {
	moving := namesOf(topics)
	for _, t := range p.openTransactions(ctx, moving) {
		var moves, stays []string
		for _, name := range slices.Sorted(slices.Values(t.Topics.Topics())) {
			if moving[name] {
				moves = append(moves, name)
			} else if !strings.HasPrefix(name, "__") {
				stays = append(stays, name)
			}
		}
		if len(stays) > 0 && len(warnings) < transactionsShown {
			warnings = append(warnings, mirrorjob.Condition{Kind: "transaction", Text: fmt.Sprintf(
				"transaction %.250q writes to %.250s, and also to %.250s at the source; no transaction can span two clusters, "+
					"so promote these topics together", t.TxnID, strings.Join(moves, ", "), strings.Join(stays, ", "))})
		}
	}
	return warnings
}

// blockingTransactions returns a text that names the open transactions in the requested topics, for the end of a
// timeout's error, or "".
func (p *promotion) blockingTransactions(ctx context.Context) string {
	if len(p.request.Groups) > 0 {
		return ""
	}
	var text strings.Builder
	open := p.openTransactions(ctx, namesOf(p.selected(model.MirrorFollowing, model.MirrorHeld)))
	for _, t := range open[:min(len(open), transactionsShown)] {
		fmt.Fprintf(&text, "; transaction %.100q is open in %.200s", t.TxnID, strings.Join(slices.Sorted(slices.Values(t.Topics.Topics())), ", "))
	}
	return text.String()
}
