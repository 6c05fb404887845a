package promote

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// pollsPerIdle is how often the source is polled within the time for which it must be idle.
	pollsPerIdle = 5
	retryPause   = 50 * time.Millisecond
)

// retriableError wraps an error whose cause may go away before the promotion times out.
type retriableError struct{ error }

// retriable wraps err in a retriableError. It returns nil, and errors that no retry can cure, unchanged.
func retriable(err error) error {
	if err == nil || site.Refused(err) || errors.Is(err, site.ErrOtherCluster) {
		return err
	}
	return retriableError{err}
}

// retry calls try until its result is not a retriableError, or ctx ends. It keeps waitReason up to date.
func (p *promotion) retry(ctx context.Context, try func() error) (err error) {
	// If ctx ends, the last attempt's error is more useful than the context's.
	_ = retry.Every(retryPause).Until(ctx, func() bool {
		err = try()
		wrapped, isRetriable := errors.AsType[retriableError](err)
		if isRetriable {
			err = wrapped.error
		}
		if ctx.Err() == nil {
			p.waitReason = wrapped.error // nil unless isRetriable
		}
		return !isRetriable
	})
	return err
}

// snapshot has the source's log end offsets and committed offsets.
type snapshot struct {
	ends   map[model.TopicPartition]site.Position
	groups follow.SourceGroups
	// unlisted is the source's refusal to list its groups, or nil.
	unlisted error
	listed   []site.Group
	// positions is set by lower. It has the groups' positions from before.
	positions site.OffsetSums
}

// lower lowers the groups' offsets to the logs' ends.
func (s *snapshot) lower() {
	s.positions = site.SumsOf(s.groups.Offsets, s.groups.ShareStarts, s.groups.Moved)
	s.groups.Clamp(func(name model.TopicPartition) (model.Offset, bool) {
		end, ok := s.ends[name]
		return end.Offset, ok
	})
}

// observe returns a snapshot of topics and their groups at the source, read while no transaction was open in them. It
// fails if a partition's last stable offset differs from its log end offset, which means an open transaction, or a
// write between the two requests.
func (p *promotion) observe(ctx context.Context, topics []*meta.Topic) (*snapshot, error) {
	partitions := site.Partitions(topics)
	stable, err := p.Offsets(ctx, partitions, site.Stable)
	if err != nil {
		return nil, err
	}
	ends, err := p.Positions(ctx, partitions, site.End)
	if err != nil {
		return nil, err
	}
	for _, name := range partitions {
		if stable[name] != ends[name].Offset {
			return nil, fmt.Errorf("%s is being written at the source, or has an open transaction from offset %d on; %s",
				name, stable[name], stopProducersAdvice)
		}
	}
	s, err := p.readGroups(ctx, topics, partitions)
	if err == nil {
		s.ends = ends
	}
	return s, err
}

const stopProducersAdvice = "stop its producers, or use --fence"

// readGroups returns a snapshot without ends. It has the source's offsets in topics: those of the requested groups, or else of
// all. If last has the topics' partitions, it fails while an open transaction has such an offset.
func (p *promotion) readGroups(ctx context.Context, topics []*meta.Topic, last []model.TopicPartition) (*snapshot, error) {
	s := new(snapshot)
	if len(topics) == 0 {
		return s, nil
	}
	s.listed, s.unlisted = p.ListGroups(ctx)
	if s.unlisted != nil && !site.Refused(s.unlisted) {
		return nil, s.unlisted
	}
	if len(p.request.Groups) > 0 {
		s.listed, s.unlisted = pickGroups(s.listed, p.request.Groups), nil
	}
	names := namesOf(topics)
	s.groups = follow.FetchGroups(ctx, p.Mirror, s.listed, func(topic string) bool { return names[topic] }, last...)
	for id, err := range s.groups.Failed {
		unstable := errors.Is(err, kerr.UnstableOffsetCommit)
		switch {
		case unstable && len(last) == 0:
		case slices.Contains(p.request.Accept, loss.KindGroup+":"+id): // a wider consent is no reason not to wait
			s.groups.Refused[id] = err
		case unstable || len(p.request.Groups) > 0:
			return nil, fmt.Errorf("fetch the last offsets of group %q from the source: %w", id, err)
		default:
			return nil, fmt.Errorf("fetch the last offsets of group %q from the source: %w; %s goes on without them",
				id, err, printable.Command("--accept %s:%s", loss.KindGroup, id))
		}
	}
	return s, nil
}

// pickGroups returns the groups with the given ids. One that is not listed may still exist.
func pickGroups(listed []site.Group, ids []string) []site.Group {
	groups := make([]site.Group, len(ids))
	for i, id := range ids {
		groups[i].ID = id
		if at := slices.IndexFunc(listed, func(g site.Group) bool { return g.ID == id }); at >= 0 {
			groups[i] = listed[at]
		}
	}
	return groups
}

// compare returns an error that describes a difference between s and a later snapshot, or nil if the source was idle.
func (s *snapshot) compare(later *snapshot) error {
	for name, at := range later.ends {
		if was := s.ends[name]; at.Offset != was.Offset {
			return fmt.Errorf("%s is being written at the source; %s", name, stopProducersAdvice)
		} else if at.Epoch != was.Epoch {
			return fmt.Errorf("%s keeps changing its leader at the source", name)
		}
	}
	for _, pair := range [][2]site.GroupOffsets{{s.groups.Offsets, later.groups.Offsets}, {s.groups.ShareStarts, later.groups.ShareStarts}} {
		for id, offsets := range pair[1] {
			if !maps.EqualFunc(offsets, pair[0][id], func(a, b site.Committed) bool { return a.Offset == b.Offset }) {
				return fmt.Errorf("group %q still commits new offsets at the source; let it catch up, or stop it", id)
			}
		}
	}
	return nil
}

// awaitIdle polls observe until the snapshot has stayed the same for p.idle, and returns that snapshot. Any change or
// error restarts the idle period.
func (p *promotion) awaitIdle(ctx context.Context, observe func() (*snapshot, error)) (*snapshot, error) {
	p.progress(mirrorjob.Progress{Step: "waiting until the source is idle"})
	var baseline *snapshot
	var since time.Time
	for {
		polled := time.Now()
		current, err := observe()
		if err == nil && baseline != nil {
			if err = baseline.compare(current); err == nil && polled.Sub(since) >= p.idle {
				p.waitReason = nil
				return current, nil
			}
		}
		if site.Refused(err) {
			return nil, err
		}
		if err != nil && ctx.Err() == nil {
			p.waitReason = err
		}
		if err != nil || baseline == nil {
			baseline = current
			since = time.Now()
			if !p.request.Fence {
				p.pausedSince = since
			}
		}
		if retry.Sleep(ctx, min(p.idle/pollsPerIdle, p.idle-time.Since(since))) != nil {
			return nil, fmt.Errorf("the source has not been idle for %s yet", p.idle)
		}
	}
}

// compareTopics fails if the promotion would miss data: if one of topics has another partition count or id at the
// source, or if the source has a matching topic that before lacks.
func (p *promotion) compareTopics(ctx context.Context, before *site.Description, topics []*meta.Topic) error {
	now, err := p.DescribeOwn(ctx)
	if err != nil {
		return err
	}
	for _, t := range topics {
		atSource := now.Topics[t.Name]
		recreated := !t.Mirror.SourceID.IsZero() && atSource.ID != t.Mirror.SourceID
		if atSource.Partitions != len(t.Partitions) || recreated {
			return fmt.Errorf("topic %s has a different partition count or id at the source; see %s",
				t.Name, printable.Command("chronik mirror status %s", p.Name))
		}
	}
	for name, t := range now.Topics {
		if _, known := before.Topics[name]; !known && p.selects(name) && p.Filter.Topic(t) {
			return fmt.Errorf("topics are still being created at the source, such as %s", name)
		}
	}
	return nil
}

// The rest of this file finds out what the source's consumers and transactional producers are doing.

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
	ids := groupsOf(s.positions)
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
