package transactions

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
)

// OpenTransaction is an open transaction in one partition. It blocks read_committed consumers at its first record.
type OpenTransaction struct {
	Place
	StartOffset int64 `json:"start_offset"`
	// Waiting is the number of offsets from StartOffset to the end of the log.
	Waiting    int64  `json:"waiting"`
	ProducerID *int64 `json:"producer_id"`
	// ID, AgeMs and TimeoutMs are set if a coordinator will end the transaction, and Hangs if none will. If neither is
	// set, that is unknown.
	ID        *string `json:"transactional_id"`
	AgeMs     *int64  `json:"age_ms"`
	TimeoutMs *int32  `json:"timeout_ms"`
	Hangs     bool    `json:"hangs"`
}

// AbortArguments returns the arguments with which "chronik txn abort" ends an identified transaction.
func (h OpenTransaction) AbortArguments() []string {
	switch {
	case h.ID == nil:
		return []string{"--topic", h.Topic, "--partition", strconv.Itoa(int(h.Partition)),
			"--start-offset", strconv.FormatInt(h.StartOffset, 10)}
	case strings.HasPrefix(*h.ID, "-"):
		return []string{"--", *h.ID}
	}
	return []string{*h.ID}
}

// FindHeld finds the partitions whose last stable offset is below their end. That costs far less than DescribeProducers
// for every partition, and needs no READ ACL. It lists the ends first, so that records which arrive meanwhile do not
// look held. timeout bounds each of the two steps. An error says why partitions may be missing.
func FindHeld(ctx context.Context, c *client.Cluster, timeout time.Duration) ([]OpenTransaction, error) {
	var failed error
	ask := func(list func(context.Context, ...string) (kadm.ListedOffsets, error)) kadm.ListedOffsets {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		offsets, err := list(ctx)
		failed = cmp.Or(failed, err, offsets.Error())
		return offsets
	}
	held, ends := []OpenTransaction{}, ask(c.ListEndOffsets)
	ask(c.ListCommittedOffsets).Each(func(stable kadm.ListedOffset) {
		if end, ok := ends.Lookup(stable.Topic, stable.Partition); ok && end.Err == nil && stable.Err == nil && stable.Offset < end.Offset {
			at := Place{Topic: stable.Topic, Partition: stable.Partition}
			held = append(held, OpenTransaction{Place: at, StartOffset: stable.Offset, Waiting: end.Offset - stable.Offset})
		}
	})
	slices.SortFunc(held, compareHolds)
	return held, failed
}

func compareHolds(a, b OpenTransaction) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.StartOffset, b.StartOffset))
}

// Identify returns the transactions that are open in the held partitions, sorted by partition and offset. It omits those
// that have ended or begun meanwhile.
func Identify(ctx context.Context, c *client.Cluster, held []OpenTransaction) ([]OpenTransaction, error) {
	var in kadm.TopicsSet
	ends := make(map[Place]int64)
	for _, h := range held {
		in.Add(h.Topic, h.Partition)
		ends[h.Place] = h.StartOffset + h.Waiting
	}
	open, err := FindOpen(ctx, c, in)
	if err != nil {
		return nil, err
	}
	hanging, known, err := HangingOf(ctx, c, open)
	identified := []OpenTransaction{}
	for _, o := range open {
		h := OpenTransaction{Place: o.Place, StartOffset: o.StartOffset, Waiting: ends[o.Place] - o.StartOffset, ProducerID: &o.ProducerID}
		if t := known[o.ProducerID]; known.Ends(o) {
			h.ID, h.TimeoutMs = &t.TxnID, &t.TimeoutMillis
			if t.StartTimestamp >= 0 {
				h.AgeMs = new(max(time.Now().UnixMilli()-t.StartTimestamp, 0))
			}
		} else {
			h.Hangs = slices.Contains(hanging, o)
		}
		if h.Waiting > 0 && (h.Hangs || h.ID != nil) {
			identified = append(identified, h)
		}
	}
	slices.SortFunc(identified, compareHolds)
	return identified, err
}
