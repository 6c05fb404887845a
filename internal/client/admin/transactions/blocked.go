package transactions

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/printable"
)

// OpenTransaction is a transaction that has records, but no marker yet, in one partition. Consumers with read_committed
// cannot read its first record, or anything after that, until the transaction ends.
//
// Finding such transactions takes two steps. FindBlocked cheaply finds the affected partitions, and sets only Place,
// StartOffset and Waiting. Identify then looks up the producers and their coordinators.
type OpenTransaction struct {
	Place
	// StartOffset is the offset of the transaction's first record in the partition.
	StartOffset int64 `json:"start_offset"`
	// Waiting is the number of offsets that the transaction blocks. If StartOffset is 100 and the high watermark is
	// 130, Waiting is 30.
	Waiting    int64  `json:"waiting"`
	ProducerID *int64 `json:"producer_id"`
	// ID (the transactional id), AgeMs and TimeoutMs are set if a coordinator knows the transaction, and will therefore
	// commit or abort it.
	ID        *string `json:"transactional_id"`
	AgeMs     *int64  `json:"age_ms"`
	TimeoutMs *int32  `json:"timeout_ms"`
	// Hangs is set if no coordinator knows the transaction, so that an operator has to abort it (KIP-664). If ID is nil
	// and Hangs is false, the transaction has not been identified.
	Hangs bool `json:"hangs"`
}

// AbortCommand returns the command that aborts a transaction returned by Identify.
func (t OpenTransaction) AbortCommand() string {
	if t.ID == nil {
		return printable.Command("chronik txn abort --topic %s --partition %d --start-offset %d", t.Topic, t.Partition, t.StartOffset)
	}
	return printable.Command("chronik txn abort %s", *t.ID)
}

// FindBlocked returns an entry for each partition in which an open transaction blocks read_committed consumers: the
// last stable offset is below the high watermark. Two rounds of ListOffsets, each limited by timeout, cost far less
// than DescribeProducers for every partition, and need no READ ACL.
//
// If some partitions cannot be queried, FindBlocked returns the entries for the others, and the first error.
func FindBlocked(ctx context.Context, c *client.Cluster, timeout time.Duration) ([]OpenTransaction, error) {
	var firstErr error
	listOffsets := func(list func(context.Context, ...string) (kadm.ListedOffsets, error)) kadm.ListedOffsets {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		offsets, err := list(ctx)
		firstErr = cmp.Or(firstErr, err, offsets.Error())
		return offsets
	}
	// In the opposite order, records that arrive between the two requests would look blocked.
	highWatermarks := listOffsets(c.ListEndOffsets)
	lastStableOffsets := listOffsets(c.ListCommittedOffsets)
	blocked := []OpenTransaction{}
	lastStableOffsets.Each(func(stable kadm.ListedOffset) {
		end, ok := highWatermarks.Lookup(stable.Topic, stable.Partition)
		bothKnown := ok && end.Err == nil && stable.Err == nil
		if bothKnown && stable.Offset < end.Offset {
			at := Place{Topic: stable.Topic, Partition: stable.Partition}
			blocked = append(blocked, OpenTransaction{Place: at, StartOffset: stable.Offset, Waiting: end.Offset - stable.Offset})
		}
	})
	slices.SortFunc(blocked, compareByPartitionAndOffset)
	return blocked, firstErr
}

func compareByPartitionAndOffset(a, b OpenTransaction) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.StartOffset, b.StartOffset))
}

// Identify takes blocked partitions, such as FindBlocked returns, and describes each of their open transactions: its
// producer, and either its transactional id or that it hangs. The result is sorted by partition and offset. It omits
// transactions that have ended or begun since the partitions were listed.
func Identify(ctx context.Context, c *client.Cluster, blocked []OpenTransaction) ([]OpenTransaction, error) {
	var in kadm.TopicsSet
	ends := make(map[Place]int64)
	for _, t := range blocked {
		in.Add(t.Topic, t.Partition)
		ends[t.Place] = t.StartOffset + t.Waiting
	}
	open, err := FindOpen(ctx, c, in)
	if err != nil {
		return nil, err
	}
	hanging, known, err := FilterHanging(ctx, c, open)
	identified := []OpenTransaction{}
	for _, o := range open {
		t := OpenTransaction{
			Place: o.Place, StartOffset: o.StartOffset, Waiting: ends[o.Place] - o.StartOffset, ProducerID: &o.ProducerID,
		}
		if described := known[o.ProducerID]; known.WillEnd(o) {
			t.ID = &described.TxnID
			t.TimeoutMs = &described.TimeoutMillis
			if described.StartTimestamp >= 0 {
				t.AgeMs = new(max(time.Now().UnixMilli()-described.StartTimestamp, 0))
			}
		} else {
			t.Hangs = slices.Contains(hanging, o)
		}
		stillOpen := t.Hangs || t.ID != nil
		if t.Waiting > 0 && stillOpen {
			identified = append(identified, t)
		}
	}
	slices.SortFunc(identified, compareByPartitionAndOffset)
	return identified, err
}
