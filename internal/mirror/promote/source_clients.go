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

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

// This file finds out what the source's consumers and transactional producers are doing.

// transactionsShown bounds the transactions that a plan or an error names.
const transactionsShown = 10

// subscriptions returns what the members of groups consume at the source. A group that has no members, or whose state
// is unknown, consumes nothing.
func (p *promotion) subscriptions(ctx context.Context, groups []site.Group) map[string]client.Subscription {
	ctx, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	states := make(map[string]string, len(groups))
	for _, g := range groups {
		states[g.ID] = g.State
	}
	found, _ := p.Client.Subscriptions(ctx, states)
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
		if subscribed[key.Group].Has(key.Topic) {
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
