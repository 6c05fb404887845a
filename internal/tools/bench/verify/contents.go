package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// problemsMax bounds the problems that one check reports.
const problemsMax = 10

// Contents is the numbered records that some topics hold. See History.
type Contents struct {
	Records    int                    // how many were read
	partitions map[Partition][]stored // in order of offsets
}

// stored is a record as it was read back. number is -1 if its value is not a number.
type stored struct{ number, offset int64 }

// ReadContents reads topics of numbered records to their present ends.
func ReadContents(ctx context.Context, opts []kgo.Opt, topics ...string) (Contents, error) {
	c := Contents{partitions: map[Partition][]stored{}}
	err := ReadTopics(ctx, opts, topics, func(r *kgo.Record) {
		p := partitionOf(r)
		c.partitions[p] = append(c.partitions[p], stored{number: numberOf(r), offset: r.Offset})
		c.Records++
	})
	return c, err
}

// CheckAcknowledged returns an error unless each acknowledged record is at the offset that its acknowledgement named.
func (c Contents) CheckAcknowledged(acks []Ack) error {
	var found problems
	for _, a := range acks {
		records := c.partitions[a.Partition]
		i, exists := slices.BinarySearchFunc(records, a.Offset, func(r stored, offset int64) int {
			return cmp.Compare(r.offset, offset)
		})
		if exists && records[i].number == a.Number {
			continue
		}
		if i = slices.IndexFunc(records, func(r stored) bool { return r.number == a.Number }); i >= 0 {
			found.add(a.Partition, "record %d, acknowledged at offset %d, is at %d", a.Number, a.Offset, records[i].offset)
		} else {
			found.add(a.Partition, "record %d, acknowledged at offset %d at %s, is lost",
				a.Number, a.Offset, a.At.Format(time.TimeOnly+".000"))
		}
		if len(found) == problemsMax {
			break
		}
	}
	return errors.Join(found...)
}

// CheckOrder returns an error unless each partition holds only numbered records, each once and in ascending order. That
// is the guarantee for a partition with one idempotent producer.
func (c Contents) CheckOrder() error {
	var found problems
	for p, records := range c.partitions {
		offsets := make(map[int64]int64, len(records)) // by number
		highest := int64(-1)
		for _, r := range records {
			earlier, duplicate := offsets[r.number]
			switch {
			case r.number < 0:
				found.add(p, "offset %d has a value that nobody sent", r.offset)
			case duplicate:
				found.add(p, "record %d is duplicated, at offsets %d and %d", r.number, earlier, r.offset)
			case r.number < highest:
				found.add(p, "record %d, at offset %d, comes after %d", r.number, r.offset, highest)
			}
			offsets[r.number] = r.offset
			highest = max(highest, r.number)
		}
	}
	return errors.Join(found...)
}

// problems collects up to problemsMax findings of a check.
type problems []error

func (all *problems) add(p Partition, format string, args ...any) {
	if len(*all) < problemsMax {
		*all = append(*all, fmt.Errorf("%s-%d: %s", p.Topic, p.Index, fmt.Sprintf(format, args...)))
	}
}
