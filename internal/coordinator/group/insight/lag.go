package insight

import (
	"cmp"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/model"
)

// Behind is what a group has not read yet. A figure is nil if it is not known, and never negative.
type Behind struct {
	Records *int64 `json:"lag_records"`
	// Seconds is the age of the first unread record, or 0 if there is none.
	Seconds *float64 `json:"lag_seconds"`
}

// PartitionLag is where a group is in a partition.
type PartitionLag struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	Offset    model.Offset    `json:"offset"`
	End       *model.Offset   `json:"end"`
	Behind
}

// Compare orders by topic, then by partition.
func (p PartitionLag) Compare(other PartitionLag) int {
	return cmp.Or(cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Partition, other.Partition))
}

// Lag has the partitions that a group has an offset of, in order. It is nil, and not merely empty,
// if the offsets are not known.
type Lag []PartitionLag

// Total adds up the records, and takes the greatest age. A figure is known only if all its parts are.
func (l Lag) Total() Behind {
	if l == nil {
		return Behind{}
	}
	var records int64
	var seconds float64
	total := Behind{&records, &seconds}
	for _, p := range l {
		if p.Records == nil {
			return Behind{}
		}
		if records += *p.Records; p.Seconds == nil {
			total.Seconds = nil
		} else {
			seconds = max(seconds, *p.Seconds)
		}
	}
	return total
}

// Topics yields the part of each topic.
func (l Lag) Topics(yield func(topic string, part Lag) bool) {
	for len(l) > 0 {
		n := 1
		for n < len(l) && l[n].Topic == l[0].Topic {
			n++
		}
		if !yield(l[0].Topic, l[:n]) {
			return
		}
		l = l[n:]
	}
}

// Words are the figures for a table: "-" where one is not known.
func (b Behind) Words() (records, age string) {
	records, age = "-", "-"
	if b.Records != nil {
		records = strconv.FormatInt(*b.Records, 10)
	}
	if b.Seconds != nil {
		age = time.Duration(*b.Seconds * float64(time.Second)).Round(100 * time.Millisecond).String()
	}
	return records, age
}
