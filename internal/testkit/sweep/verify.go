package sweep

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// errLost marks a failure in which something acknowledged is missing, and nothing wrong is served.
var errLost = errors.New("lost")

// errWrong marks a failure in which a record is served that must not be.
var errWrong = errors.New("serves a record that was aborted, deleted, or not written there")

// verify reads all topics, the group's offset and the transactional id, and compares them with what was acknowledged.
func (h *history) verify(c *cluster) error {
	var lost error
	for _, topic := range []string{plain, compacted, transactional} {
		served, err := readCommitted(c, topic)
		if err == nil {
			err = h.compare(topic, served)
		}
		if err != nil && !errors.Is(err, errLost) {
			return fmt.Errorf("%s: %w", topic, err)
		}
		lost = errors.Join(lost, err)
	}
	return errors.Join(lost, c.withClient(h.verifyProducerID), c.withClient(func(ctx context.Context, client *kgo.Client) error {
		offsets, err := kadm.NewClient(client).FetchOffsets(ctx, group)
		if got, _ := offsets.Lookup(plain, 0); err == nil && got.At != h.groupOffset && len(h.named[offsetsTopic]) == 0 {
			return fmt.Errorf("%w: the group's offset is %d, not %d", errLost, got.At, h.groupOffset)
		}
		return err
	}))
}

// verifyProducerID checks that the coordinator still knows the transactional id.
func (h *history) verifyProducerID(ctx context.Context, client *kgo.Client) error {
	if h.producerID < 0 {
		return nil
	}
	described, err := kadm.NewClient(client).DescribeTransactions(ctx, transactionalID)
	if got := described[transactionalID]; err == nil && (got.Err != nil || got.ProducerID != h.producerID) {
		return fmt.Errorf("%w: the transactional id had the producer id %d, and is now %+v", errLost, h.producerID, got)
	}
	return err
}

// compare checks the records that a topic serves. Compaction may have removed those whose key has a later record.
func (h *history) compare(topic string, served []entry) error {
	expected := slices.DeleteFunc(slices.Clone(h.committed), func(e entry) bool {
		return e.topic != topic || topic == plain && e.offset < h.start
	})
	for i, e := range served {
		if !slices.Contains(expected, e) || i > 0 && e.offset <= served[i-1].offset {
			return fmt.Errorf("%w: %+v", errWrong, e)
		}
	}
	for i, e := range expected {
		superseded := topic == compacted && slices.ContainsFunc(expected[i+1:], func(later entry) bool { return later.key == e.key })
		if !superseded && !slices.Contains(served, e) && !h.givenUp(e) {
			return fmt.Errorf("%w: %+v", errLost, e)
		}
	}
	return nil
}

// readCommitted returns what a topic serves to a consumer with read_committed, up to its end.
func readCommitted(c *cluster, topic string) (served []entry, err error) {
	err = c.withClient(func(ctx context.Context, client *kgo.Client) error {
		var end kadm.ListedOffset
		if err := c.await("list the end", func() error {
			ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
			end, _ = ends.Lookup(topic, 0)
			return errors.Join(err, ends.Error())
		}); err != nil {
			return err
		}
		for next := int64(0); next < end.Offset; {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("read from offset %d to %d: %w", next, end.Offset, err)
			}
			for r := range fetches.RecordsAll() {
				next = r.Offset + 1
				if !r.Attrs.IsControl() {
					served = append(served, entryOf(r))
				}
			}
		}
		return nil
	}, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	return served, err
}
