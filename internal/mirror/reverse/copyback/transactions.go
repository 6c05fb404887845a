package copyback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
)

const (
	// fillersMax is how many transactions run at once, and so how many consecutive offsets are filled at once.
	fillersMax      = 16
	fillerTimeoutMs = 60_000
)

// filler is a transactional producer that uses up offsets at Kafka without writing records. Each of its transactions
// appends one marker to every partition that was added to it, whether it commits or aborts.
type filler struct {
	name string // the transactional id
	producer
}

// addFillers initializes a team's fillers until there are n. InitProducerId first ends any open transaction of the same
// id.
func (c *Copier) addFillers(ctx context.Context, team, n int) error {
	group, ctx := errgroup.WithContext(ctx)
	for i := len(c.fillers[team]); i < n; i++ {
		f := &filler{name: c.Journal + "." + strconv.Itoa(i*len(c.fillers)+team)}
		c.fillers[team] = append(c.fillers[team], f)
		group.Go(func() (err error) {
			f.producer, err = c.initProducer(ctx, &f.name)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("initialize the transactional ids %s.* at Kafka, which are needed to keep offsets: %w; "+
			"grant WRITE on them, or use --translate", c.Journal, err)
	}
	return nil
}

// resetFillers initializes all journaled fillers again. That ends the transactions which an interrupted run or a failed
// request has left open, and whose markers would otherwise take an offset at an unpredictable time.
func (c *Copier) resetFillers(ctx context.Context) error {
	for team := range c.fillers {
		c.fillers[team] = nil
		if err := c.addFillers(ctx, team, (c.journaledFillers+1)/len(c.fillers)); err != nil {
			return err
		}
	}
	return nil
}

// canFill reports whether markers are to take the partition's log at Kafka up to its target. Gaps of more than gapsMax
// offsets are not filled.
func (p *partition) canFill() bool {
	return p.fillsGaps && p.kafkaEnd < p.target && p.target-p.kafkaEnd <= gapsMax
}

// fillersFor returns how many fillers the next round takes.
func fillersFor(behind []*partition) (n int) {
	for _, p := range behind {
		n = max(n, int(min(p.target-p.kafkaEnd, fillersMax)))
	}
	return n
}

// prepareFill returns the partitions that need markers to reach their targets. It lifts their fences, and enters the
// fillers for them into the journal.
func (c *Copier) prepareFill(ctx context.Context, partitions []*partition) ([]*partition, error) {
	behind := where(partitions, (*partition).canFill)
	if needed := len(c.fillers) * fillersFor(behind); needed > c.journaledFillers {
		if err := c.appendJournal(ctx, entry{Fillers: needed}); err != nil {
			return nil, err
		}
		c.journaledFillers = needed
	}
	return behind, c.unfence(ctx, behind)
}

// fill appends markers until each partition that prepareFill has returned ends at its target. It does not use the journal.
func (c *Copier) fill(ctx context.Context, behind []*partition) error {
	for failures := 0; len(behind) > 0; {
		if failure := c.fillOnce(ctx, behind); failure != nil {
			failures++
			if failures > fillersMax || errors.Is(failure, kerr.TopicAuthorizationFailed) || ctx.Err() != nil {
				return fmt.Errorf("write transaction markers to %s at Kafka: %w", behind[0], failure)
			}
			if err := c.resetFillers(ctx); err != nil {
				return err
			}
			if err := c.refreshEnds(ctx, behind); err != nil {
				return err
			}
		}
		behind = slices.DeleteFunc(behind, func(p *partition) bool { return p.kafkaEnd >= p.target })
	}
	return nil
}

// fillOnce fills up to fillersMax offsets in each partition, with one transaction per filler, and waits for the
// markers. Filler i writes to the partitions that lack more than i offsets. For example, if A must grow from 102 to 105
// and B from 40 to 41, filler 0 writes to A and B, and fillers 1 and 2 only to A.
//
// Two teams of fillers take turns, because Kafka refuses a filler's next transaction until it has logged the end of the
// previous one, which it does after the markers.
func (c *Copier) fillOnce(ctx context.Context, behind []*partition) error {
	needed, team := fillersFor(behind), c.fillRounds%len(c.fillers)
	c.fillRounds++
	if err := c.addFillers(ctx, team, needed); err != nil {
		return err
	}
	var group errgroup.Group
	for i, f := range c.fillers[team][:needed] {
		partitions := where(behind, func(p *partition) bool { return p.kafkaEnd+int64(i) < p.target })
		group.Go(func() error { return c.commitEmptyTransaction(ctx, f, partitions) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	expected := map[*partition]int64{}
	for _, p := range behind {
		expected[p] = min(p.target, p.kafkaEnd+fillersMax)
		p.ownEnd += expected[p] - p.kafkaEnd
	}
	return withRetries(ctx, func() error {
		err := c.refreshEnds(ctx, behind)
		if err == nil && slices.ContainsFunc(behind, func(p *partition) bool { return p.kafkaEnd < expected[p] }) {
			return errors.New("the markers of committed transactions have not appeared in the log")
		}
		return err
	})
}

// commitEmptyTransaction commits a transaction that includes partitions, but no records. Kafka writes the markers
// asynchronously, after it has responded.
func (c *Copier) commitEmptyTransaction(ctx context.Context, f *filler, partitions []*partition) error {
	byTopic := map[string][]int32{}
	for _, p := range partitions {
		byTopic[p.topic] = append(byTopic[p.topic], p.index)
	}
	add := &kmsg.AddPartitionsToTxnRequest{TransactionalID: f.name, ProducerID: f.ID, ProducerEpoch: f.Epoch}
	for topic, indexes := range byTopic {
		add.Topics = append(add.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: indexes})
	}
	err := ask(ctx, c.kafka, add.RequestWith, func(response *kmsg.AddPartitionsToTxnResponse) error {
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 && p.ErrorCode != kerr.OperationNotAttempted.Code {
					return c.retriableIfFenced(kerr.ErrorForCode(p.ErrorCode))
				}
			}
		}
		return kerr.ErrorForCode(response.ErrorCode)
	})
	if err != nil {
		return err
	}
	return c.endTransaction(ctx, f, true)
}

func (c *Copier) endTransaction(ctx context.Context, f *filler, commit bool) error {
	end := &kmsg.EndTxnRequest{TransactionalID: f.name, ProducerID: f.ID, ProducerEpoch: f.Epoch, Commit: commit}
	return ask(ctx, c.kafka, end.RequestWith, func(r *kmsg.EndTxnResponse) error { return kerr.ErrorForCode(r.ErrorCode) })
}

// subscriptionOf returns what a group's members consume in a cluster.
func subscriptionOf(ctx context.Context, c *client.Cluster, listed kadm.ListedGroups, id string) (client.Subscription, error) {
	states := map[string]string{}
	if g, exists := listed[id]; exists {
		states[id] = g.State
	}
	found, err := c.Subscriptions(ctx, states)
	return found[id], err
}

// commit commits offsets at Kafka, unless the group's members there consume one of their topics.
func (c *Copier) commit(ctx context.Context, g *groupPlan, offsets kadm.Offsets) error {
	group := g.id
	if len(offsets) == 0 {
		return nil
	} else if g.share {
		return client.SetShareStarts(ctx, c.kafka, group, offsets)
	}
	committed, err := c.kafka.CommitOffsets(ctx, group, offsets)
	err = cmp.Or(err, committed.Error())
	if !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.RebalanceInProgress) {
		return err
	}
	c.committing.Lock()
	defer c.committing.Unlock()
	consumed, err := subscriptionOf(ctx, c.kafka, kadm.ListedGroups{group: {State: "Stable"}}, group)
	if err != nil {
		return err
	}
	for topic := range offsets {
		if consumed.Has(topic) {
			return fmt.Errorf("it has members at Kafka that consume %s: %w", topic, kerr.NonEmptyGroup)
		}
	}
	return c.commitBesideMembers(ctx, group, offsets)
}

// commitBesideMembers commits offsets in a transaction, since only that way Kafka takes them from outside a group that
// has members. InitProducerId aborts the transaction that an interrupted run may have left.
func (c *Copier) commitBesideMembers(ctx context.Context, group string, offsets kadm.Offsets) error {
	id := c.Journal + ".offsets"
	p, err := c.initProducer(ctx, &id)
	if err != nil {
		return fmt.Errorf("initialize the transactional id %s at Kafka: %w", id, err)
	}
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: p.ID, ProducerEpoch: p.Epoch, Group: group}
	err = ask(ctx, c.kafka, add.RequestWith, func(r *kmsg.AddOffsetsToTxnResponse) error { return kerr.ErrorForCode(r.ErrorCode) })
	if err != nil {
		return err
	}
	request := kmsg.NewPtrTxnOffsetCommitRequest()
	request.TransactionalID, request.ProducerID, request.ProducerEpoch, request.Group = id, p.ID, p.Epoch, group
	for topic, partitions := range offsets {
		t := kmsg.TxnOffsetCommitRequestTopic{Topic: topic}
		for index, o := range partitions {
			t.Partitions = append(t.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{
				Partition: index, Offset: o.At, LeaderEpoch: o.LeaderEpoch, Metadata: &o.Metadata,
			})
		}
		request.Topics = append(request.Topics, t)
	}
	response, failure := request.RequestWith(ctx, c.kafka)
	if failure != nil {
		return failure
	}
	for _, t := range response.Topics {
		for _, result := range t.Partitions {
			failure = cmp.Or(kerr.ErrorForCode(result.ErrorCode), failure)
		}
	}
	if err := c.endTransaction(ctx, &filler{id, p}, failure == nil); err != nil || failure != nil {
		return errors.Join(failure, err)
	}
	return withRetries(ctx, func() error { // the offsets take effect with the marker
		_, err := fetchOffsets(kadm.RequireStable(ctx), c.kafka, &groupPlan{id: group}, func(key partitionKey) bool { return offsets[key.topic] != nil })
		return err
	})
}
