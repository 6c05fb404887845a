package verify

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// logReader reads the batches of the local log or the source's log in order.
type logReader struct {
	name string // for error messages: "here" or "at the source"
	// read returns complete batches from an offset on, or nothing at the end of the log.
	read func(from model.Offset) ([]byte, error)

	batch record.Batch // the current batch, whose CRC has been checked
	rest  []byte       // the buffered batches after the current one
	ended bool
}

// at returns the batch that contains an offset, or else the next batch, or nil at the end of the log. The offset must
// not decrease from call to call.
func (s *logReader) at(offset model.Offset) (_ record.Batch, err error) {
	for asked := false; !s.ended; {
		if s.batch != nil && s.batch.NextOffset() > offset {
			break
		}
		switch {
		case len(s.rest) > 0:
			if s.batch, s.rest, err = record.Split(s.rest); err == nil {
				err = s.batch.CheckCRC()
			}
		case asked:
			err = fmt.Errorf("the read has returned only earlier batches: %w", record.ErrCorrupt)
		default:
			s.rest, err = s.read(offset)
			s.batch = nil
			s.ended = len(s.rest) == 0
			asked = true
		}
		if err != nil {
			return nil, fmt.Errorf("read offset %d %s: %w", offset, s.name, err)
		}
	}
	return s.batch, nil
}

// comparison compares one partition's local log with the source's. Invariant: the logs are equal in [From, To), except
// for records that compaction has removed from one of them. Each step advances To towards end.
type comparison struct {
	*mirrorjob.VerifiedPartition
	local, source logReader
	end           model.Offset
	compacted     bool
}

// run compares batch by batch until it reaches c.end, finds a difference or fails, or until stop returns true after a
// step.
func (c *comparison) run(stop func() bool) error {
	for c.To < c.end && c.Difference == "" {
		ours, err := c.local.at(c.To)
		if err != nil {
			return err
		}
		theirs, err := c.source.at(c.To)
		if err != nil {
			return err
		}
		end := c.end
		for _, b := range [...]record.Batch{ours, theirs} {
			if b != nil {
				end = min(end, b.NextOffset())
			}
		}
		if ours != nil && theirs != nil && ours.SameAs(theirs) {
			c.To = end
		} else if err := c.compareRecords(ours, theirs, end); err != nil {
			return err
		}
		if stop() {
			break
		}
	}
	return nil
}

// compareRecords compares the records of two batches in [c.To, end), and advances c.To to end or to the first
// difference. Either batch may be nil. In a compacted topic, a record that only one batch has is counted, and is not a
// difference.
func (c *comparison) compareRecords(ours, theirs record.Batch, end model.Offset) error {
	a := openRecords(ours, c.To, end)
	b := openRecords(theirs, c.To, end)
	defer a.close()
	defer b.close()
	for a.err == nil && b.err == nil {
		switch c.To = min(a.Offset, b.Offset); {
		case c.To == end:
			return nil
		case a.Offset == b.Offset:
			c.Difference = differenceOf(a, b)
			a.next()
			b.next()
		case !c.compacted && a.Offset < b.Offset:
			c.Difference = "the source has no record there"
		case !c.compacted:
			c.Difference = "the source's record is missing here"
		case a.Offset < b.Offset:
			c.OnlyHere++
			a.next()
		default:
			c.OnlyAtSource++
			b.next()
		}
		if c.Difference != "" {
			return nil
		}
		c.To++
	}
	if a.err != nil {
		return fmt.Errorf("read offset %d %s: %w", c.To, c.local.name, a.err)
	}
	return fmt.Errorf("read offset %d %s: %w", c.To, c.source.name, b.err)
}

// differenceOf names the first part in which two records differ, or returns "". It never quotes their content, because
// the user who runs the command may lack permission to read the topic.
func differenceOf(a, b *recordCursor) string {
	x := a.batch.Attributes()
	y := b.batch.Attributes()
	switch {
	case x.Control() != y.Control():
		return "only one side has a transaction marker there"
	case x.Control() && !sameKeyAndValue(a, b):
		return "the transaction markers differ"
	case !equalNullable(a.Key, b.Key):
		return "the keys differ"
	case !equalNullable(a.Value, b.Value):
		return "the values differ"
	case !slices.EqualFunc(a.Headers, b.Headers, sameHeader):
		return "the headers differ"
	case a.Timestamp != b.Timestamp:
		return "the timestamps differ"
	case a.batch.ProducerID() != b.batch.ProducerID() || a.batch.ProducerEpoch() != b.batch.ProducerEpoch() ||
		a.batch.BaseSequence() != b.batch.BaseSequence() || x.Transactional() != y.Transactional():
		return "the producers differ"
	}
	return ""
}

func sameHeader(a, b record.Header) bool { return a.Key == b.Key && equalNullable(a.Value, b.Value) }

func sameKeyAndValue(a, b *recordCursor) bool {
	return equalNullable(a.Key, b.Key) && equalNullable(a.Value, b.Value)
}

// equalNullable reports whether two byte strings are equal. Null and empty are different.
func equalNullable(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// recordCursor iterates over a batch's records below the offset end. After the last record, Offset equals end.
type recordCursor struct {
	record.Record
	batch  record.Batch
	reader *record.Reader
	end    model.Offset
	err    error
}

// openRecords returns a cursor at the first record of b in [from, end). b may be nil.
func openRecords(b record.Batch, from, end model.Offset) *recordCursor {
	r := &recordCursor{Record: record.Record{Offset: end}, batch: b, end: end}
	if b == nil || b.BaseOffset() >= end {
		return r
	}
	r.reader, r.err = b.Records(record.Limits{})
	if r.err != nil {
		return r
	}
	for r.next(); r.Offset < from; {
		r.next()
	}
	return r
}

func (r *recordCursor) next() {
	var more bool
	r.Record, more, r.err = r.reader.Next()
	if !more || r.err != nil || r.Offset > r.end {
		r.Offset = r.end
	}
}

func (r *recordCursor) close() {
	if r.reader != nil {
		r.reader.Close()
	}
}
