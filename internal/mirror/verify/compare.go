package verify

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// comparison does one round's work on a task, with readers of both logs. Each step advances the task's To towards its
// End.
type comparison struct {
	*task
	logs [2]logReader
}

// runWithin works on as much of the task as the local log has, until a difference is found or a read fails, or until
// stop returns true after a step. local has the local log's present bounds, and promotedAt the offset of its promotion,
// or 0.
func (c *comparison) runWithin(local bounds, promotedAt model.Offset, stop func() bool) error {
	for side := range c.logs {
		c.logs[side].side = side
		c.logs[side].bounds = c.Logs[side]
	}
	wanted, ours := c.Logs[here], &c.logs[here]
	ours.End = min(wanted.End, local.End)
	if local.Stable < wanted.Stable {
		ours.Stable, ours.End = local.Stable, local.Stable
	}
	if c.Stage == rechecking {
		return c.recheck(stop)
	}
	for c.To < c.End && c.Difference == "" {
		switch lacks := c.To >= ours.End && c.To < wanted.End; {
		case c.Stage == comparing && c.To >= c.Logs[atSource].End:
			c.Difference = "the source's log ends there, and the copy goes on: the source has lost records"
		case lacks && c.Stage == comparing && local.End >= wanted.End:
			// The copy has all the markers that the source had when its transactions below wanted.Stable had ended.
			c.Difference = "a transaction that has ended at the source is open here, and hides what follows"
			return nil
		case lacks:
			return fmt.Errorf("the copy has not reached offset %d; chronik mirror status shows why", wanted.End)
		default:
			if err := c.step(); err != nil || (c.Difference == "" && stop()) {
				return err
			}
		}
	}
	if c.Difference != "" && c.To < promotedAt && ours.hasOnlyMarkers(c.To, promotedAt) {
		// A failover has written these markers to end open transactions, so the source is not expected to have them.
		c.Difference, c.End, c.FailedOver = "", c.To, true
	}
	return nil
}

// step compares up to the next end of a batch, or the next bound.
func (c *comparison) step() error {
	var batches [2]record.Batch
	end := c.End
	for side := range c.logs {
		log := &c.logs[side]
		b, err := log.at(c.To)
		if err != nil {
			return err
		}
		if b != nil && c.To >= log.Start {
			batches[side] = b
			end = min(end, b.NextOffset())
		}
		for _, bound := range [...]model.Offset{log.Start, log.Stable, log.End} {
			if bound > c.To {
				end = min(end, bound)
			}
		}
	}
	sameBytes := batches[here] != nil && batches[atSource] != nil && batches[here].SameAs(batches[atSource])
	if sameBytes && !c.Compacted && c.logs[here].aborted == c.logs[atSource].aborted {
		c.To = end
		return nil
	}
	return c.compareRecords(batches, end)
}

// compareRecords compares the records of two batches in [c.To, end), and advances c.To to end or to the first
// difference. Either batch may be nil.
func (c *comparison) compareRecords(batches [2]record.Batch, end model.Offset) error {
	ours := openRecords(batches[here], c.To, end)
	theirs := openRecords(batches[atSource], c.To, end)
	defer ours.close()
	defer theirs.close()
	for ours.err == nil && theirs.err == nil {
		c.To = min(ours.Offset, theirs.Offset)
		if c.To == end {
			return nil
		}
		present := [2]bool{ours.Offset == c.To, theirs.Offset == c.To}
		visible := [2]bool{present[here] && c.isVisible(here), present[atSource] && c.isVisible(atSource)}
		if c.Stage == comparing {
			c.Difference = c.judge(ours, theirs, present, visible)
		}
		if c.Difference != "" {
			return nil
		}
		if visible[here] {
			c.noteKey(&ours.Record, visible)
		} else if visible[atSource] {
			c.noteKey(&theirs.Record, visible)
		}
		if present[here] {
			ours.next()
		}
		if present[atSource] {
			theirs.next()
		}
		c.To++
	}
	if ours.err != nil {
		return c.logs[here].failure(c.To, ours.err)
	}
	return c.logs[atSource].failure(c.To, theirs.err)
}

// isVisible reports whether a read_committed consumer gets the record that a log has at c.To.
func (c *comparison) isVisible(side int) bool {
	log := &c.logs[side]
	return c.To < log.Stable && !log.aborted && !log.batch.Attributes().Control()
}

// judge returns how the logs differ at c.To, or "". In a compacted topic, a record that only one log has is counted
// here, and judged later by its key.
func (c *comparison) judge(ours, theirs *recordCursor, present, visible [2]bool) string {
	switch {
	case present[here] && present[atSource]:
		if difference := differenceOf(ours, theirs); difference != "" || visible[here] == visible[atSource] {
			return difference
		}
		if visible[here] {
			return "the record is committed here, and aborted at the source"
		}
		return "the record is aborted here, and committed at the source"
	case c.Compacted && present[here]:
		c.OnlyHere++
	case c.Compacted:
		c.OnlyAtSource++
	case present[here]:
		return "the source has no record there"
	case c.To >= c.logs[here].Start:
		return "the source's record is missing here"
	case visible[atSource]:
		return "the source has a record there, but the copy starts later, which its retention does not explain"
	}
	return ""
}

// noteKey reports a visible record of a compacted topic to the controller, if its key is in the task's shard.
func (c *comparison) noteKey(r *record.Record, in [2]bool) {
	if !c.Compacted || r.Key == nil {
		return
	}
	if hash := c.Shard.hash(r.Key); c.Shard.has(hash) {
		c.Keys = append(c.Keys, keyEvent{Hash: hash, Offset: r.Offset, In: in, Tombstone: r.Value == nil})
	}
}

// recheck removes the task's suspects whose records are gone. The first that is still there is a difference.
func (c *comparison) recheck(stop func() bool) error {
	for len(c.Suspects) > 0 {
		s := c.Suspects[0]
		exists, err := c.logs[s.Side].has(s.Offset)
		if err != nil {
			return err
		}
		if exists {
			c.To = s.Offset
			c.Difference = "the record is its key's last value " + placeOf(s.Side) + ", and the key has another value or none " +
				placeOf(1-s.Side)
			break
		}
		c.Suspects = c.Suspects[1:]
		if stop() {
			break
		}
	}
	return nil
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
