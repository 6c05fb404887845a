package verify

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// side is one of the two logs.
type side struct {
	name string
	// read returns whole batches from an offset on; none if there are no more.
	read func(from model.Offset) ([]byte, error)

	batch record.Batch // the last one that was taken, with its CRC checked
	rest  []byte
	ended bool
}

// at returns the batch that has or follows an offset, or nil. Offsets must not decrease.
func (s *side) at(offset model.Offset) (_ record.Batch, err error) {
	for asked := false; !s.ended && (s.batch == nil || s.batch.NextOffset() <= offset); {
		switch {
		case len(s.rest) > 0:
			if s.batch, s.rest, err = record.Split(s.rest); err == nil {
				err = s.batch.CheckCRC()
			}
		case asked:
			err = fmt.Errorf("it has returned only earlier batches: %w", record.ErrCorrupt)
		default:
			s.rest, err = s.read(offset)
			s.batch, s.ended, asked = nil, len(s.rest) == 0, true
		}
		if err != nil {
			return nil, fmt.Errorf("read offset %d %s: %w", offset, s.name, err)
		}
	}
	return s.batch, nil
}

// comparison extends the range in which two logs are known to be equal.
type comparison struct {
	*mirrorjob.VerifiedPartition
	ours, theirs side
	end          model.Offset
	compacted    bool
}

// run compares until the end, a difference, an error, or until stop returns true after a step.
func (c *comparison) run(stop func() bool) error {
	for c.To < c.end && c.Difference == "" {
		ours, err := c.ours.at(c.To)
		if err != nil {
			return err
		}
		theirs, err := c.theirs.at(c.To)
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

// compareRecords compares what two batches, which may be nil, have from To up to end.
func (c *comparison) compareRecords(ours, theirs record.Batch, end model.Offset) error {
	a, b := openRecords(ours, c.To, end), openRecords(theirs, c.To, end)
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
		return fmt.Errorf("read offset %d %s: %w", c.To, c.ours.name, a.err)
	}
	return fmt.Errorf("read offset %d %s: %w", c.To, c.theirs.name, b.err)
}

// differenceOf names the first part in which two records differ. It never quotes them: the asker may not read the topic.
func differenceOf(a, b *records) string {
	x, y := a.batch.Attributes(), b.batch.Attributes()
	switch {
	case x.Control() != y.Control():
		return "only one side has a transaction marker there"
	case x.Control() && (!same(a.Key, b.Key) || !same(a.Value, b.Value)):
		return "the transaction markers differ"
	case !same(a.Key, b.Key):
		return "the keys differ"
	case !same(a.Value, b.Value):
		return "the values differ"
	case !slices.EqualFunc(a.Headers, b.Headers, func(g, h record.Header) bool { return g.Key == h.Key && same(g.Value, h.Value) }):
		return "the headers differ"
	case a.Timestamp != b.Timestamp:
		return "the timestamps differ"
	case a.batch.ProducerID() != b.batch.ProducerID() || a.batch.ProducerEpoch() != b.batch.ProducerEpoch() ||
		a.batch.BaseSequence() != b.batch.BaseSequence() || x.Transactional() != y.Transactional():
		return "the producers differ"
	}
	return ""
}

// same is bytes.Equal that tells null from empty.
func same(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// records reads the records of a batch below end. After the last one, Offset is end.
type records struct {
	record.Record
	batch  record.Batch
	reader *record.Reader
	end    model.Offset
	err    error
}

func openRecords(b record.Batch, from, end model.Offset) *records {
	r := &records{Record: record.Record{Offset: end}, batch: b, end: end}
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

func (r *records) next() {
	var more bool
	r.Record, more, r.err = r.reader.Next()
	if !more || r.err != nil || r.Offset > r.end {
		r.Offset = r.end
	}
}

func (r *records) close() {
	if r.reader != nil {
		r.reader.Close()
	}
}
